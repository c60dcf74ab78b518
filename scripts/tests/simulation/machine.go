package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/scripts/tests/simulation/network"
	"github.com/remit-io/remit/server/node"
)

const httpPort, grpcPort, raftPort, gossipPort = 7600, 7601, 7602, 7603

// A machine has an address and a data folder, and runs one node at a time.
type machine struct {
	*world
	name     string
	address  netip.Addr
	config   node.Config
	operator *grpc.ClientConn // which no fault touches
	folders  int              // how many it has had
	spare    bool             // it has yet to join
	running  *process         // nil while it is stopped
}

// A process is one life of a node.
type process struct {
	*network.Process
	stop   context.CancelFunc
	killed context.Context // from then on nothing that it says counts
	kill   context.CancelFunc
	ready  chan struct{} // closed when it answers for the first time
	ended  chan struct{}
}

func (m *machine) String() string { return m.name }

func (m *machine) at(port uint16) string { return netip.AddrPortFrom(m.address, port).String() }

// newFolder gives the machine a data folder that no node has had.
func (m *machine) newFolder() {
	m.folders++
	m.config.DataDir = fmt.Sprintf("%s-%d", m.name, m.folders)
}

// hasLeft reports whether its node has left the cluster, and so cannot start again.
func (m *machine) hasLeft() bool {
	_, err := os.Stat(filepath.Join(m.config.DataDir, disk.LeftFile))
	return err == nil
}

// start starts the node, unless it runs, has left or is spare.
func (m *machine) start() {
	if m.running != nil || m.spare || m.hasLeft() {
		return
	}
	m.say("%s starts", m)
	p := &process{Process: m.network.Start(m.address), ready: make(chan struct{}), ended: make(chan struct{})}
	p.killed, p.kill = context.WithCancel(context.Background())
	ctx, stop := context.WithCancel(p.killed)
	p.stop, m.running = stop, p

	fail := func(err error) {
		if err != nil && p.killed.Err() == nil {
			m.fail("%s ends: %v", m, err)
		}
	}
	config := m.config
	config.Logger = m.nodeLogger(m.name, p.killed)
	config.Network = &probe{
		Process: p.Process, member: member{name: m.name}, invariants: m.invariants, killed: p.killed,
		fail: func(violation error) { m.fail("%v", violation) }, announce: m.announce,
	}
	config.Halt = func(err error) {
		fail(err)
		runtime.Goexit() // of a node that was killed
	}
	go func() {
		defer close(p.ended)
		fail(serve(ctx, config, p.ready))
	}()
	synctest.Wait() // it has its folder now
}

// serve does what remit serve does.
func serve(ctx context.Context, config node.Config, ready chan<- struct{}) error {
	n, err := node.Open(ctx, config)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // a node can leave before it is ready
		select {
		case <-n.Left():
			cancel()
		case <-ctx.Done():
		}
	}()
	if !n.Formed() {
		err = n.Form(ctx)
	}
	if err == nil {
		close(ready)
		select {
		case <-ctx.Done():
		case err = <-n.Failed():
		}
	}
	return errors.Join(unlessEnded(ctx, err), n.Close())
}

func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// stop ends the node in good order, and waits for that.
func (m *machine) stop() {
	m.running.stop()
	select {
	case <-m.running.ended:
	case <-time.After(patience):
		m.fail("%s does not end", m)
	}
	m.running.Kill()
	m.running = nil
}

// crash ends the node at once. Goroutines cannot be killed. So the node loses its network, and ends unseen, while the
// machine goes on with a copy of the data folder as it is now.
func (m *machine) crash(offTheNetwork func(*network.Process)) {
	synctest.Wait()
	old := m.config.DataDir
	m.newFolder()
	if err := os.CopyFS(m.config.DataDir, os.DirFS(old)); err != nil {
		m.fail("copy the data folder: %v", err)
	}
	offTheNetwork(m.running.Process)
	m.running.kill()
	m.running = nil
}
