package remittest

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/seed"
)

const (
	fakeProject = "production"
	// neverStale is the staleness bound: the only copy of the state is always current.
	neverStale = 100 * 365 * 24 * time.Hour
	sweepLimit = 500
)

// A memoryConn calls a server in this process. It does the leader's background jobs before each call, so that
// expiry is exact in virtual time and nothing has to be stopped.
type memoryConn struct {
	*server.Local
	server *server.Server
	log    *memoryLog
}

func newMemoryConn(keyHash [32]byte) (*memoryConn, error) {
	log := &memoryLog{store: fsm.NewStore(func(err error) { panic("remittest: the state machine halted: " + err.Error()) })}
	err := log.propose(&fsm.Init{
		Cluster: seed.NewID(), Epoch: seed.NewID(), Secret: seed.New(), Level: fsm.MaxLevel,
		CreateOrganisation: fsm.CreateOrganisation{
			Organisation: seed.NewID(), Name: fsm.BootstrapOrganisation, BuiltIn: seed.NewID(), Project: seed.NewID(), ProjectName: fakeProject,
			Key: seed.NewID(), KeyName: "root", KeyHash: keyHash,
		},
	})
	if err != nil {
		return nil, err
	}
	s := server.New(server.Config{Log: log, Store: log.store, Logger: slog.New(slog.DiscardHandler), StalenessBound: neverStale})
	conn := &memoryConn{server.NewLocal(s.LocalInterceptor).WithStreams(s.LocalStreamInterceptor), s, log}
	s.Register(conn)
	conn.refresh()
	return conn, s.Ready()
}

// refresh makes the server confirm that its state is current, which Run does once even if it is canceled.
func (c *memoryConn) refresh() {
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	c.server.Run(canceled)
}

func (c *memoryConn) Invoke(ctx context.Context, method string, request, response any, options ...grpc.CallOption) error {
	if _, err := proto.Marshal(request.(proto.Message)); err != nil { // as a real connection would
		return err
	}
	if c.server.Age() > time.Minute { // a paged list expires some minutes after the last confirmation
		c.refresh()
	}
	for job := c.dueJob(); job != nil; job = c.dueJob() {
		if err := c.log.propose(job); err != nil {
			return err
		}
	}
	return c.Local.Invoke(ctx, method, request, response, options...)
}

// dueJob returns a command that expires access or cleans up after a deletion, or nil.
func (c *memoryConn) dueJob() fsm.Body {
	state, now := c.log.store.State(), time.Now().UnixMilli()
	for organisation, projects := range state.EndingTogether(now) {
		return &fsm.EndAccess{Scope: fsm.Scope{Organisation: organisation, Project: projects[0]}, Time: now}
	}
	for scope := range state.Sweeping() {
		return &fsm.Sweep{Scope: scope, Limit: sweepLimit}
	}
	return nil
}

// A memoryLog is a [server.Log] that commits each command immediately.
type memoryLog struct {
	mu    sync.Mutex
	store *fsm.Store
}

func (l *memoryLog) commit(command []byte) (*fsm.Result, uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	revision := l.store.State().Revision + 1
	return l.store.Apply(fsm.LogEntry{Index: revision, Command: command}), revision
}

// propose commits a command of the cluster itself.
func (l *memoryLog) propose(body fsm.Body) error {
	command, err := (&fsm.Command{Envelope: fsm.Envelope{Request: seed.NewID(), Time: time.Now().UnixMilli()}, Body: body}).Encode()
	if err != nil {
		return err
	}
	if result, _ := l.commit(command); result.Err != nil {
		return result.Err
	}
	return nil
}

func (l *memoryLog) Apply(_ context.Context, command []byte) (any, uint64, error) {
	result, revision := l.commit(command)
	return result, revision, nil
}

func (l *memoryLog) ReadIndex(context.Context) (uint64, error) { return l.store.State().Revision, nil }

func (l *memoryLog) Leader(context.Context) (grpc.ClientConnInterface, bool, error) {
	return nil, true, nil
}
