// Package workload runs clients that read and write one small project concurrently, through all nodes of a cluster, and record their
// requests and responses for package checker. They know nothing of faults, or of whether time and network are real.
package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/checker"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	// Project is the one that a new cluster has.
	Project = "production"
	// Permission is the only one that clients grant.
	Permission = "book.read"
	// historyBytes is enough for all events of a run: the checker needs them.
	historyBytes = 512 << 20
)

// A Node is where clients can call.
type Node struct {
	Name string
	GRPC grpc.ClientConnInterface
	REST grpc.ClientConnInterface // made by the function REST; nil if it is not to be used
	// Down, if it is set, says that calls would be refused. Clients then mostly choose another node.
	Down func() bool
}

// Config says which clients there are.
type Config struct {
	Seed           uint64
	Nodes          []Node
	Key            string // the root key
	StalenessBound time.Duration

	Writers, Readers, Watchers int
	Replicas                   []Replica
	// Pause is the mean time between two calls of a client, and Timeout how long it waits for one node.
	Pause, Timeout time.Duration
	// LargeImports lets some imports have two parts, which takes 10,000 rows.
	LargeImports bool
	// Contended makes the writers change few facts and undo often, so that long chains of undos and redos are common.
	Contended bool
}

// A Workload is all clients of one cluster. Call Prepare, Run and Finish, in this order.
type Workload struct {
	Config
	watchers []*watcher
	calm     atomic.Bool   // a call of Calm is running
	restores atomic.Uint64 // how many have come to their last step

	mu       sync.Mutex
	record   checker.Record
	newest   token     // that any client has heard
	backup   *backup   // the last one
	restored time.Time // when a restore was last asked for its last step
}

// New makes clients that have not called yet.
func New(config Config) *Workload {
	return &Workload{Config: config, record: checker.Record{
		Began: time.Now(), StalenessBound: config.StalenessBound, Replicas: len(config.Replicas), Removed: map[string]time.Duration{},
	}}
}

// Now is the time as the record has it.
func (w *Workload) Now() time.Duration { return time.Since(w.record.Began) }

func (w *Workload) newestToken() token {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.newest
}

// Newest returns the newest revision that any client has seen.
func (w *Workload) Newest() uint64 { return w.newestToken().Revision }

// A client makes one call after the other. Its choices come from the seed and its name alone.
type client struct {
	*Workload
	name   string
	random *rand.Rand
	calls  int
}

func (w *Workload) client(name string) *client {
	var seed [32]byte
	copy(seed[:], fmt.Sprintf("%x %s", w.Seed, name))
	return &client{Workload: w, name: name, random: rand.New(rand.NewChaCha8(seed))}
}

func (c *client) oneIn(n int) bool { return c.random.IntN(n) == 0 }

// route chooses a node and a protocol for a call.
func (c *client) route(call *checker.Call) grpc.ClientConnInterface {
	var node Node
	for range 3 { // always as many, so that later choices do not depend on faults
		if next := c.Nodes[c.random.IntN(len(c.Nodes))]; node.GRPC == nil || node.Down != nil && node.Down() {
			node = next
		}
	}
	rest := c.oneIn(3)
	if call.Node, call.REST = node.Name, rest && node.REST != nil; call.REST {
		return node.REST
	}
	return node.GRPC
}

// rest waits between two calls, and reports whether to go on.
func (c *client) rest(ctx context.Context) bool {
	return harness.Sleep(ctx, time.Duration(c.random.ExpFloat64()*float64(c.Pause))) == nil
}

func (w *Workload) withKey(ctx context.Context) context.Context { return harness.WithKey(ctx, w.Key) }

// insist tries one node after the other, until one does what is asked or the context ends.
func (c *client) insist(ctx context.Context, timeout time.Duration, do func(context.Context, grpc.ClientConnInterface) error) error {
	for turn := 0; ; turn++ {
		attempt, cancel := context.WithTimeout(c.withKey(ctx), timeout)
		err := do(attempt, c.Nodes[turn%len(c.Nodes)].GRPC)
		cancel()
		if err == nil || !c.rest(ctx) {
			return err
		}
	}
}

// Prepare creates what the clients name. It waits for the cluster until the context ends.
func (w *Workload) Prepare(ctx context.Context) error {
	c := w.client("prepare")
	return c.insist(ctx, w.Timeout, func(ctx context.Context, conn grpc.ClientConnInterface) error {
		_, err := clusterv1.NewClusterServiceClient(conn).UpdateHistoryLimits(ctx, &clusterv1.UpdateHistoryLimitsRequest{
			Limits: &clusterv1.HistoryLimits{MaxBytes: historyBytes},
		})
		for group := 0; group < checker.Groups && err == nil; group++ {
			_, err = accessv1.NewAccessServiceClient(conn).CreateGroup(ctx, &accessv1.CreateGroupRequest{ProjectName: Project, Name: checker.Principal(checker.Users + group)})
		}
		if err != nil {
			return err
		}
		created, err := permissionsv1.NewPermissionsServiceClient(conn).CreatePermission(ctx, &permissionsv1.CreatePermissionRequest{ProjectName: Project, Name: Permission})
		if err == nil {
			w.newest, err = parseToken(created.Token)
		}
		return err
	})
}

// Run lets all clients call until the context ends.
func (w *Workload) Run(ctx context.Context) {
	var running sync.WaitGroup
	ctx = w.withKey(ctx)
	for i := range w.Watchers {
		w.watchers = append(w.watchers, &watcher{client: w.client(fmt.Sprint("watcher", i)), at: w.newest})
	}
	for _, watcher := range w.watchers {
		running.Go(func() { watcher.run(ctx) })
	}
	for i := range w.Writers {
		running.Go(func() { (&writer{client: w.client(fmt.Sprint("writer", i))}).run(ctx) })
	}
	for i := range w.Readers {
		running.Go(func() { w.client(fmt.Sprint("reader", i)).readOn(ctx) })
	}
	for _, r := range w.Replicas {
		running.Go(func() { (&replicaReader{client: w.client(r.Name), replica: r}).run(ctx) })
	}
	running.Go(func() { w.client("operator").endHolds(ctx) })
	running.Wait()
}

// Finish reads the history, and lets the watchers catch up with it. The cluster has to be well again.
func (w *Workload) Finish(ctx context.Context) (*checker.Record, error) {
	c := w.client("finish")
	history := &watcher{client: c}
	if err := c.writeOnce(ctx); err != nil {
		return &w.record, fmt.Errorf("the cluster takes no write: %w", err)
	}
	if err := c.settle(ctx); err != nil {
		return &w.record, fmt.Errorf("the cluster does not come to rest: %w", err)
	}
	if err := history.catchUp(ctx, w.newest.Revision); err != nil {
		return &w.record, fmt.Errorf("the history cannot be read: %w", err)
	}
	w.record.History = history.Events
	for _, watcher := range w.watchers {
		if err := watcher.catchUp(ctx, w.newest.Revision); err != nil {
			watcher.Problem = err.Error()
		}
		watcher.Name, watcher.Whole = watcher.name, true
		w.record.Watchers = append(w.record.Watchers, watcher.Feed)
	}
	return &w.record, nil
}

// Calm waits, and tells the checkers that there was no fault in that time.
func (w *Workload) Calm(ctx context.Context, lasts time.Duration) error {
	from := w.Now()
	w.calm.Store(true)
	err := harness.Sleep(ctx, lasts)
	w.calm.Store(false)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.record.Calm = append(w.record.Calm, checker.Span{From: from, To: w.Now()})
	return err
}

// Removing tells the checker that a node may be no member from now on, although it runs.
func (w *Workload) Removing(node string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, before := w.record.Removed[node]; !before {
		w.record.Removed[node] = w.Now()
	}
}

// ended records a call that has got a response with a token, or an error.
func (w *Workload) ended(call *checker.Call, text string, err error) {
	call.End = w.Now()
	var t token
	if err == nil && text != "" {
		t, err = parseToken(text)
		call.Token = t.Token
	}
	if err == nil {
		call.Outcome = checker.Done
	} else if call.Reason = reasonOf(err); call.Reason != "" {
		call.Error = status.Convert(err).Message()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.record.Calls = append(w.record.Calls, call)
	if t.Revision > w.newest.Revision {
		w.newest = t
	}
}

// reasonOf returns the reason that a node gave, "" for an error of the network, or else the code.
func reasonOf(err error) string {
	switch code := status.Code(err); {
	case reason.Of(err) != "":
		return reason.Of(err)
	case code == codes.Unavailable, code == codes.DeadlineExceeded, code == codes.Canceled, code == codes.Internal: // a stream that breaks
		return ""
	default:
		return code.String()
	}
}
