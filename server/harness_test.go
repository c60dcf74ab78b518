package server

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/codec"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/local"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/seed"
	"github.com/remit-io/remit/server/signin"
	"github.com/remit-io/remit/server/signin/signintest"
)

const (
	rootKey = "remit_key-of-the-tests-0123456789abcdef"
	project = "production"
	// stalenessBound is longer than any test may run, so that no state is too old because the machine is slow.
	stalenessBound = time.Hour
)

// A memoryLog is a Log that applies commands to a store at once, with hooks to
// fail as a cluster may.
type memoryLog struct {
	store *fsm.Store

	mu       sync.Mutex
	index    uint64
	attempts [][]byte // every command that came, sweeps aside
	sweeps   int
	rounds   int                                            // calls of ReadIndex
	before   func(ctx context.Context, kind fsm.Kind) error // an error stops the command
	after    func() error                                   // an error hides its result
	rewrite  func(*fsm.Command)                             // changes a command, as an earlier release would have written it
	onRead   func(ctx context.Context) (uint64, error)      // in place of ReadIndex
	onLeader func() (grpc.ClientConnInterface, bool, error) // in place of Leader
	replicas []*followerState
}

var errUnknown = errors.New("the leader went away")

func (l *memoryLog) Apply(ctx context.Context, command []byte) (any, uint64, error) {
	l.mu.Lock()
	before, after := l.before, l.after
	if l.rewrite != nil {
		command = rewritten(command, l.rewrite)
	}
	if kind := fsm.Kind(command[1]); kind == fsm.KindSweep || kind == fsm.KindSweepKeys {
		l.sweeps++
	} else {
		l.attempts = append(l.attempts, bytes.Clone(command))
	}
	l.mu.Unlock()
	if before != nil {
		if err := before(ctx, fsm.Kind(command[1])); err != nil {
			return nil, 0, err
		}
	}
	result, revision := l.apply(command)
	if after != nil {
		if err := after(); err != nil {
			return nil, 0, err
		}
	}
	return result, revision, nil
}

func rewritten(command []byte, rewrite func(*fsm.Command)) []byte {
	c, err := fsm.DecodeCommand(command)
	if err == nil {
		rewrite(c)
		command, err = c.Encode()
	}
	if err != nil {
		panic(err)
	}
	return command
}

func (l *memoryLog) apply(command []byte) (any, uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index += 3 // there are entries that are no commands
	entry := fsm.LogEntry{Index: l.index, Command: command}
	for _, r := range l.replicas {
		r.receive(entry)
	}
	return l.store.Apply(entry), l.index
}

// put applies a command behind the server's back.
func (l *memoryLog) put(t testing.TB, body fsm.Body) fsm.Result {
	t.Helper()
	data, err := (&fsm.Command{Envelope: fsm.Envelope{Request: seed.NewID()}, Body: body}).Encode()
	if err != nil {
		t.Fatal(err)
	}
	result, _ := l.apply(data)
	if r := result.(*fsm.Result); r.Err != nil {
		t.Fatalf("%T: %v", body, r.Err)
	}
	return *result.(*fsm.Result)
}

func (l *memoryLog) ReadIndex(ctx context.Context) (uint64, error) {
	l.mu.Lock()
	l.rounds++
	onRead := l.onRead
	index := l.index
	l.mu.Unlock()
	if onRead != nil {
		return onRead(ctx)
	}
	return index, ctx.Err()
}

// Leader is this node.
func (l *memoryLog) Leader(context.Context) (grpc.ClientConnInterface, bool, error) {
	l.mu.Lock()
	onLeader := l.onLeader
	l.mu.Unlock()
	if onLeader != nil {
		return onLeader()
	}
	return nil, true, nil
}

// hook changes the hooks while the server runs.
func (l *memoryLog) hook(change func(l *memoryLog)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(l)
}

// failing returns a hook that fails the next n times with the error.
func failing(n int, err error) func(context.Context, fsm.Kind) error {
	var mu sync.Mutex
	return func(context.Context, fsm.Kind) error {
		mu.Lock()
		defer mu.Unlock()
		if n--; n >= 0 {
			return err
		}
		return nil
	}
}

// commands returns every attempt to apply a command, decoded.
func (l *memoryLog) commands(t testing.TB) (all []*fsm.Command) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, data := range l.attempts {
		c, err := fsm.DecodeCommand(data)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
	}
	return all
}

// last returns the newest command.
func (l *memoryLog) last(t testing.TB) *fsm.Command {
	t.Helper()
	all := l.commands(t)
	if len(all) == 0 {
		t.Fatal("no command was proposed")
	}
	return all[len(all)-1]
}

// A safeBuffer collects log lines of many goroutines.
type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *safeBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *safeBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// A node is a server over a store and a log in memory, after bootstrap.
type node struct {
	t      testing.TB
	log    *memoryLog
	store  *fsm.Store
	server *Server
	local  *local.Local
	init   *fsm.Init
	output *safeBuffer
	// cluster is the nodes around it.
	cluster *fakeCluster
}

// newNode returns a node that is not ready yet.
func newNode(t testing.TB) *node {
	t.Helper()
	return newNodeAt(t, fsm.MaxLevel)
}

// newNodeAt returns one of a cluster at this level. It serves requests even below fsm.MinLevel, so that a test can write the data that
// an earlier release left behind. Its first command may be changed.
func newNodeAt(t testing.TB, level uint32, change ...func(*fsm.Init)) *node {
	t.Helper()
	return newNodeServing(t, min(level, fsm.MinLevel), level, change...)
}

// newNodeServing is newNodeAt for a node that serves requests from a level on.
func newNodeServing(t testing.TB, minLevel, level uint32, change ...func(*fsm.Init)) *node {
	t.Helper()
	n := &node{t: t, store: fsm.NewStore(func(err error) { t.Errorf("halted: %v", err) })}
	n.log = &memoryLog{store: n.store}
	n.init = &fsm.Init{
		Cluster: seed.NewID(), Epoch: seed.NewID(), Secret: [32]byte(bytes.Repeat([]byte{7}, 32)), Level: level,
		CreateOrganisation: fsm.CreateOrganisation{
			Organisation: seed.NewID(), Name: fsm.BootstrapOrganisation, BuiltIn: seed.NewID(), Project: seed.NewID(), ProjectName: project,
			Key: seed.NewID(), KeyName: "root", KeyHash: sha256.Sum256([]byte(rootKey)),
		},
	}
	for _, c := range change {
		c(n.init)
	}
	n.log.put(t, n.init)
	n.output = &safeBuffer{}
	n.cluster = newFakeCluster(level)
	n.server = New(rpc.Config{
		Log: n.log, Store: n.store, Cluster: n.cluster, People: signin.New(signin.Config{PrivateIssuers: signintest.Loopback}),
		Logger: slog.New(slog.NewTextHandler(n.output, &slog.HandlerOptions{Level: slog.LevelDebug})), StalenessBound: stalenessBound,
		MinLevel: minLevel,
	})
	n.local = local.NewLocal(n.server.LocalInterceptor).WithStreams(n.server.LocalStreamInterceptor)
	n.server.Register(n.local)
	t.Cleanup(func() {
		if lines := n.output.String(); strings.Contains(lines, rootKey) || strings.Contains(lines, strings.TrimPrefix(rootKey, seed.KeyPrefix)) {
			t.Error("the key was logged")
		}
	})
	return n
}

// ready makes the one round that a server needs before it answers.
func (n *node) ready() *node {
	n.t.Helper()
	if err := n.server.pipeline.States.Fresh.Round(context.Background(), n.log, n.store); err != nil {
		n.t.Fatal(err)
	}
	return n
}

// run runs the server's background work until the test ends.
func (n *node) run() *node {
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() { n.server.Run(ctx) })
	n.t.Cleanup(func() {
		cancel()
		done.Wait()
	})
	await(n.t, "the server is ready", func() bool { return n.server.Ready() == nil })
	return n
}

// listen serves gRPC and returns a connection to it.
func (n *node) listen(more ...func(*grpc.Server)) *grpc.ClientConn {
	n.t.Helper()
	listener := bufconn.Listen(1 << 20)
	return n.listenOn(listener, listener, more...)
}

// listenOn is listen with a listener that wraps the one that the client dials.
func (n *node) listenOn(listener *bufconn.Listener, wrapped net.Listener, more ...func(*grpc.Server)) *grpc.ClientConn {
	n.t.Helper()
	s := grpc.NewServer(grpc.ForceServerCodecV2(codec.Codec()), grpc.UnknownServiceHandler(rpc.UnknownMethod), grpc.UnaryInterceptor(n.server.Interceptor),
		grpc.StreamInterceptor(n.server.StreamInterceptor), grpc.MaxRecvMsgSize(rpc.MaxRequestBytes))
	n.server.RegisterForClients(s)
	RegisterReflection(s)
	for _, register := range more {
		register(s)
	}
	go func() { _ = s.Serve(wrapped) }() // it returns when the test stops the server
	n.t.Cleanup(s.Stop)
	// With a window of its own the client takes no more of an answer that is not read.
	conn, err := grpc.NewClient("passthrough:///node", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithInitialWindowSize(64<<10),
		grpc.WithUnaryInterceptor(n.interceptReasons), grpc.WithStreamInterceptor(n.interceptStreamReasons),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { conn.Close() })
	return conn
}

// view is the project at the newest state.
func (n *node) view() convert.View {
	state := n.store.State()
	o, _ := state.Organisation(n.init.Organisation)
	p, _ := o.Project(project)
	return convert.View{State: state, Organisation: o.ID, Project: p}
}

// sameContent reports whether two states hold the same, but for what commands came to: that
// a call was refused is remembered, and changes nothing else.
func sameContent(a, b *fsm.State) bool { return a == b || digestOf(a) == digestOf(b) }

func digestOf(s *fsm.State) [32]byte {
	h := sha256.New()
	fmt.Fprintln(h, s.Cluster, s.Epoch, s.Secret, s.Level)
	for o := range s.Organisations(fsm.ID{}) {
		fmt.Fprintf(h, "%v %q %d %d\n", o.ID, o.Name, o.Created, o.Updated)
		for p := range o.Projects("") {
			fmt.Fprintf(h, "%v %q %d\n", p.ID, p.Name, p.Created)
			for k := range p.Keys("") {
				fmt.Fprintf(h, "%+v %v\n", *k, s.IsOperator(k.ID))
			}
			for x := range p.Permissions("") {
				fmt.Fprintf(h, "%v %q %q\n", x.ID, x.Name, x.Description)
			}
			for r := range p.Roles("") {
				fmt.Fprintf(h, "%v %q %q", r.ID, r.Name, r.Description)
				for _, x := range p.RolePermissions(r) {
					fmt.Fprintf(h, " %v", x.ID)
				}
				fmt.Fprintln(h)
			}
			for principal := range p.Principals("") {
				for a := range p.Grants(principal, "") {
					fmt.Fprintf(h, "%q %q", principal, a.URI)
					for _, x := range a.Permissions {
						fmt.Fprintf(h, " %v", x.ID)
					}
					for _, r := range a.Roles {
						fmt.Fprintf(h, " %v", r.ID)
					}
					fmt.Fprintln(h)
				}
			}
		}
	}
	return [32]byte(h.Sum(nil))
}

func (n *node) scope() fsm.Scope { return n.view().Scope() }

func wantCode(t testing.TB, err error, code codes.Code) {
	t.Helper()
	if got := status.Code(err); got != code {
		t.Errorf("got %v, want %v", err, code)
	}
}

// problemOfTest stands for any that the cluster has.
var problemOfTest = reason.New(codes.FailedPrecondition, "TEST_PROBLEM", "%s", "problem")

// wantReason wants an error with this reason, or one of several with a "|" between them, and
// with these among its values.
func wantReason(t testing.TB, err error, want string, values ...string) {
	t.Helper()
	metadata := slices.Collect(maps.Values(reason.Metadata(err)))
	if got := reason.Of(err); !slices.Contains(strings.Split(want, "|"), got) {
		t.Errorf("the reason is %q with %q, want %s: %v", got, metadata, want, err)
	}
	for _, value := range values {
		if value != "" && !slices.ContainsFunc(metadata, func(has string) bool { return names(has, value) }) {
			t.Errorf("the values %q lack %q: %v", metadata, value, err)
		}
	}
	if strings.Contains(fmt.Sprint(err), rootKey) {
		t.Errorf("the error tells the key: %v", err)
	}
}

// names reports whether an error's value is the text, or its beginning if that is long or
// has bytes that are no text.
func names(value, text string) bool {
	cut, isCut := strings.CutSuffix(value, "…")
	text = strings.ToValidUTF8(text, "\ufffd")
	return value == text || isCut && len(cut) >= 250 && strings.HasPrefix(text, cut)
}

// await waits until a condition holds.
func await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}
