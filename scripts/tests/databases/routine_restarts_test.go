package databases

import (
	"syscall"
	"time"
)

func (r *routineRig) restartRelay() {
	r.stopRelay()
	r.serve()
	r.startRelay()
}

func (r *routineRig) replaceRelay(endFirst func()) {
	second := r.as("relay").relay()
	r.awaitLog(second, "the relay is running")
	r.serve()
	endFirst()
	r.running = second
	r.serve()
}

// stopRelayForMinute needs real time: heartbeats expire, pending changes cease to be recent, and the lag bound is exceeded.
func (r *routineRig) stopRelayForMinute() {
	r.stopRelay()
	for stopped := time.Now(); time.Since(stopped) < time.Minute; {
		r.serve()
	}
	r.awaitTraffic(map[event]int{{plainChecks, beyondBound}: 1})
	r.serve()
	r.startRelay()
}

func (r *routineRig) restartRelayWithTenantWrites() {
	r.traffic.onlyTenantWrites.Store(true)
	defer r.traffic.onlyTenantWrites.Store(false)
	r.serve()
	r.settle()
	r.restartRelay()
}

func (r *routineRig) transferLeadership() {
	r.prints("", "transfer-leadership")
	r.serve()
}

func (r *routineRig) killLeader() {
	ctx := r.t.Context()
	leader, err := r.nodes.AwaitHealthy(ctx, r.node.Client)
	must(r.t, err)
	leader.Kill()
	r.awaitEveryRevocation()
	must(r.t, r.nodes.Start(ctx))
	_, err = r.nodes.AwaitHealthy(ctx, r.node.Client)
	must(r.t, err)
}

const (
	fastShutdown      = syscall.SIGINT
	immediateShutdown = syscall.SIGQUIT // the next start recovers from the WAL
)

func (r *routineRig) restartPostgres(shutdown syscall.Signal) {
	r.pg.End(shutdown, r.limit)
	r.pg.start(r.t)
	r.dropIdleConnections()
	r.serve()
}

// dropIdleConnections keeps a broken connection from failing in a later operation.
func (r *routineRig) dropIdleConnections() {
	r.app.SetMaxIdleConns(0)
	r.app.SetMaxIdleConns(applicationConnections)
}
