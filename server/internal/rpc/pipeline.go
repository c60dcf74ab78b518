// Package rpc is the request pipeline: authentication, rate and memory limits, consistency, forwarding to the leader, idempotency and paging.
// It names no request type: each service declares its methods as Operations.
package rpc

import (
	"cmp"
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/fairqueue"
	"github.com/remit-io/remit/server/internal/mux"
	"github.com/remit-io/remit/server/internal/shadow"
	"github.com/remit-io/remit/server/internal/typecheck"
	"github.com/remit-io/remit/server/internal/usage"
	"github.com/remit-io/remit/server/signin"
)

// A Log replicates commands.
type Log interface {
	// Apply replicates a command and returns when it is synced and applied on
	// this node, with its result and revision. It works on the leader only. An error with the
	// reason NotApplied or DiskLow means that the command will never be applied; any other
	// leaves that open.
	Apply(ctx context.Context, command []byte) (result any, revision uint64, err error)
	// ReadIndex returns a revision that is no older than any write acknowledged
	// before the call.
	ReadIndex(ctx context.Context) (revision uint64, err error)
	// Leader returns a connection to the leader's API, or self on the leader, once
	// that has applied all that earlier leaders committed. Its error says why there is
	// none.
	Leader(ctx context.Context) (conn grpc.ClientConnInterface, self bool, err error)
}

// A Store holds the states that commands lead to.
type Store interface {
	// State returns the newest state, which is immutable.
	State() *fsm.State
	// Wait returns a state with at least the revision, as soon as there is one. Its
	// errors are *fsm.Error.
	Wait(ctx context.Context, revision uint64) (*fsm.State, error)
	// Checkpoint returns the state of exactly the revision of a Checkpoint command, as
	// soon as there is one. Its errors are *fsm.Error.
	Checkpoint(ctx context.Context, revision uint64) (*fsm.State, error)
}

// Limits on a call's message, in bytes, and on how old a default read may be.
const (
	MaxRequestBytes       = 4 << 20
	DefaultStalenessBound = 10 * time.Second
)

// A Config is what a server stands on. Log, Store and Logger are required.
type Config struct {
	Log   Log
	Store Store
	// Cluster is the nodes around this one; nil for a server that stays alone, which
	// takes no operator's calls about them.
	Cluster Cluster
	Logger  *slog.Logger
	// Unconfirmed returns the state at the end of the node's own log, or nil if the node knows a leader. It is optional, and needs Cluster.
	Unconfirmed func(context.Context) *fsm.State
	// Observer hears of all calls; it may be nil.
	Observer Observer
	// Tracer makes a span of each call; nil for none.
	Tracer Tracer
	// People verifies the tokens of identity providers; nil if nobody can sign in.
	People *signin.Verifier
	// StalenessBound is how old the state of a default read may be;
	// DefaultStalenessBound if 0.
	StalenessBound time.Duration
	// Level is the highest level to which the node raises the cluster as its leader;
	// fsm.MaxLevel if 0.
	Level uint32
	// MinLevel is the lowest level at which the node serves requests; fsm.MinLevel if 0. Only tests set it, to write what a lower level
	// left behind, or to hold a level.
	MinLevel uint32
	// MemoryLimit is how many bytes of memory the node may use; 0 if it does not know.
	MemoryLimit uint64
	// Urgent, if it has room, gets a value after each write that a backup should have at once. It may be nil.
	Urgent chan<- struct{}
	// OnDownload hears of each snapshot that the node begins to send. It must not block, and may be nil.
	OnDownload DownloadFunc
}

// A DownloadFunc is told who downloads a snapshot, and what that is.
type DownloadFunc func(by *nodev1.Requester, description string)

// A Pipeline takes calls to their handlers and back. Each of its parts does one thing for a call; serve shows in which order.
type Pipeline struct {
	Operations    Operations     // says how each method runs
	Boundary      *boundary      // begins and ends a call
	Authenticator *authenticator // authenticates it
	rates         *rates         // limits how often a key calls
	Calls         callMemory     // limits the memory of calls
	States        *States        // picks the state that a call may see
	Reader        *Reader        // limits the work of a read
	Writer        *Writer        // puts writes into the log
	Peers         *Peers         // asks other nodes
	Relay         mux.Client     // forwards small writes to the leader
	Versions      *Versions      // keeps states for the next pages of lists
	Memory        *memoryWatch
	Clock         *Clock
	OnDownload    DownloadFunc // may be nil

	Reflections chan struct{}    // holds one for each reflection stream
	LargeWrites *fairqueue.Queue // which last until the write is applied

	minLevel   uint32
	lastHeader atomic.Pointer[tokenHeader]
}

// New returns a pipeline that has no operations yet.
func New(cfg Config) *Pipeline {
	cores := max(runtime.GOMAXPROCS(0)-1, 1) // one stays free for what is cheap
	counted, started, all := usage.New(cfg.MemoryLimit), time.Now(), Operations{adminauth.Reflection: {}}
	p := &Pipeline{
		Operations: all, minLevel: cmp.Or(cfg.MinLevel, fsm.MinLevel),
		Boundary: &boundary{
			operations: all, Logger: cfg.Logger, observer: cfg.Observer, tracer: cfg.Tracer, usage: counted, Compared: shadow.New(cfg.MemoryLimit),
		},
		rates:       &rates{logger: cfg.Logger, started: started},
		Calls:       callMemory{Most: callMemoryOf(cfg.MemoryLimit)},
		States:      &States{Log: cfg.Log, Store: cfg.Store, Fresh: &freshness{Bound: cmp.Or(cfg.StalenessBound, DefaultStalenessBound), start: started}},
		Peers:       &Peers{Cluster: cfg.Cluster, Usage: counted},
		Clock:       &Clock{cluster: cfg.Cluster, logger: cfg.Logger, Read: clocksSince(started)},
		Reflections: make(chan struct{}, maxReflections),
		LargeWrites: fairqueue.New(largeWrites * cores),
		OnDownload:  cfg.OnDownload,
	}
	if cfg.Cluster != nil {
		p.Peers.self = cfg.Cluster.ID()
		p.States.Fresh.compare = cfg.Cluster.Compare
		cfg.Cluster.DeclareStalenessBound(p.States.Fresh.Bound)
	}
	p.Authenticator = &authenticator{
		States: p.States, Peers: p.Peers, People: &People{Verifier: cfg.People, logger: cfg.Logger, started: started},
		UnknownKeys: make(chan struct{}, maxUnknownKeys), Unconfirmed: cfg.Unconfirmed,
	}
	p.Reader = &Reader{States: p.States, Turns: fairqueue.New(cores), TypeErrors: typecheck.NewRecorder()}
	p.Memory = &memoryWatch{states: p.States, cluster: cfg.Cluster, logger: cfg.Logger}
	p.Memory.Least.Store(cfg.MemoryLimit)
	p.Writer = &Writer{
		reader: p.Reader, States: p.States, Memory: p.Memory, Logger: cfg.Logger, Swept: make(chan struct{}, 1), usage: counted, typeErrors: p.Reader.TypeErrors,
		urgent: cfg.Urgent,
	}
	p.Versions = &Versions{Reader: p.Reader, memory: p.Memory, node: p.Peers.self, started: started}
	return p
}

// Maintain keeps the state fresh and frees what calls have left, until the context ends. It calls onRound after each round of freshness.
func (p *Pipeline) Maintain(ctx context.Context, onRound func()) {
	var background sync.WaitGroup
	background.Go(func() { p.rates.forget(ctx) })
	background.Go(func() { p.Versions.clean(ctx) })
	if p.Peers.Cluster != nil {
		background.Go(func() { p.Memory.watch(ctx) })
	}
	p.States.Fresh.run(ctx, p.States.Log, p.States.Store, onRound)
	background.Wait()
}

// Ready says why the node may not answer default reads, or nil if it may.
func (p *Pipeline) Ready() error {
	if err := p.Peers.stateMismatch(); err != nil {
		return err
	}
	if err := p.States.Fresh.check(); err != nil {
		return err
	}
	return p.CheckLevel()
}

// ForClients returns a registrar whose handlers authenticate a call before they read its message.
func (p *Pipeline) ForClients(r grpc.ServiceRegistrar) grpc.ServiceRegistrar { return admitting{r, p} }
