package main

import (
	"context"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/remit-io/remit/scripts/framework/checker"
	"github.com/remit-io/remit/scripts/framework/workload"
)

const (
	// faultTime is how long new rounds of faults begin.
	faultTime = 5 * time.Second
	// electionRounds is how many elections are disturbed in a schedule that has only such faults.
	electionRounds = 6
	// callPause is the mean time between two calls of a client, and callTimeout how long it waits for a node.
	callPause, callTimeout = 150 * time.Millisecond, 700 * time.Millisecond
)

// runSchedule forms a cluster, lets clients call while faults come and go, waits until it is well again, and checks
// the clients' record. It ends by calling end, maybe from another goroutine.
func runSchedule(seed uint64, end func(outcome)) {
	d := &diary{began: time.Now(), out: os.Stderr}
	w := newWorld(seed, d)
	var o outcome
	d.end = func(problem string) {
		o.Problem, o.Virtual, o.Checked = problem, time.Since(d.began), w.invariants.checked
		o.Messages, o.Trace = w.network.Trace()
		end(o)
	}
	pause, harm := callPause, func(f *faults) { f.run(faultTime) }
	if w.random.IntN(3) == 0 { // elections take long, so fewer calls keep the cost of a schedule the same
		pause, harm = 4*callPause, func(f *faults) { f.disturbElections(electionRounds) }
	}
	clients := w.newClients(seed, pause)

	w.startAll()
	d.withPatience("the cluster does not form", w.awaitReady)
	d.withPatience("the clients cannot begin", clients.Prepare)

	calling, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		var restoring sync.WaitGroup
		if seed%restoreEvery == 0 {
			restoring.Go(func() { w.backUpAndRestore(seed, clients) })
		}
		harm(&faults{world: w, clients: clients})
		restoring.Wait()
		d.withPatience("the cluster is not well again after the last fault", w.awaitHealth)
	}()
	clients.Run(calling)

	var record *checker.Record
	d.withPatience("the clients cannot end", func(ctx context.Context) (err error) {
		record, err = clients.Finish(ctx)
		return err
	})
	d.withPatience("the members differ", w.awaitAgreement)
	report := checker.Verify(record)
	o.Calls, o.Guarantees = len(record.Calls), report.Checked
	for _, finding := range report.Findings {
		d.say("%s", finding)
	}
	if len(report.Findings) > 0 {
		d.fail("%s", report.Findings[0])
	}
	d.end("")
}

// newClients makes clients that call all nodes, also those that have yet to join.
func (w *world) newClients(seed uint64, pause time.Duration) *workload.Workload {
	config := workload.Config{
		Seed: seed, Key: rootKey, StalenessBound: w.settings.StalenessBound,
		Writers: 3, Readers: 3, Watchers: 1, Pause: pause, Timeout: callTimeout,
	}
	process := w.network.Start(clientsAddress)
	web := &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return process.Dial(ctx, address, 0) },
	}}
	withREST := w.random.IntN(4) == 0 // it takes more of the processor
	for _, m := range w.machines {
		node := workload.Node{Name: m.name, GRPC: connect(process, m.config.GRPCAddr), Down: func() bool { return m.running == nil }}
		if withREST {
			node.REST = workload.REST(web, "http://"+m.config.HTTPAddr)
		}
		config.Nodes = append(config.Nodes, node)
	}
	return workload.New(config)
}
