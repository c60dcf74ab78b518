package e2e

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/cluster/clustertest"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

const (
	// patience is how long a test waits for what must happen.
	patience = harness.Timeout
	rootKey  = "remit_root_key_of_the_process_tests"
	// noRateLimits lets tests write as much as they like.
	noRateLimits = "REMIT_NO_RATE_LIMITS=true"
	// endAtOnce keeps a program with the race detector from sleeping a second before it
	// ends.
	endAtOnce = "GORACE=atexit_sleep_ms=20"
	// noDrain spares tests the time that nodes leave load balancers.
	noDrain = "REMIT_DRAIN=0s"
)

var buildDir string // of the binary that the tests start

func TestMain(m *testing.M) {
	if user := os.Getenv(browserUser); user != "" {
		if err := browse(os.Args[1], user, ""); err != nil {
			log.Fatal(err)
		}
		return
	}
	// The tests may run below nohup, and processes inherit what is ignored, but not what is handled.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	os.Exit(run(m))
}

func run(m *testing.M) int {
	var err error
	if buildDir, err = os.MkdirTemp("", "remit-test-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(buildDir)
	// No command finds the login of whoever runs the tests. Go has its settings in the same folder, and keeps them.
	if folder, err := os.UserConfigDir(); err == nil && os.Getenv("GOENV") == "" {
		os.Setenv("GOENV", filepath.Join(folder, "go", "env"))
	}
	os.Setenv("XDG_CONFIG_HOME", buildDir)
	_ = os.Setenv("XDG_STATE_HOME", filepath.Join(buildDir, "state")) // fails only for an invalid name
	return m.Run()
}

// binary builds the real remit, once.
var binary = sync.OnceValues(func() (string, error) {
	if err := harness.DependOnSources(context.Background(), "../../..", "./cmd/remit"); err != nil {
		return "", err
	}
	path := filepath.Join(buildDir, "remit")
	args := []string{"build", "-buildvcs=false", "-o", path}
	if testsize.HasRaceDetector {
		args = append(args, "-race")
	}
	output, err := exec.Command(harness.GoTool(), append(args, "../../../cmd/remit")...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, output)
	}
	return path, nil
})

// builtBinary returns the remit of this tree. Whatever needs it is slow.
func builtBinary(t testing.TB) string {
	t.Helper()
	testsize.Slow(t)
	path, err := binary()
	noError(t, err)
	return path
}

// noError fails the test with an error.
func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually waits until a condition holds.
func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	noError(t, harness.Until(context.Background(), patience, 10*time.Millisecond, "not true: "+what, func() (bool, error) { return holds(), nil }))
}

// awaitMore waits until each of some counters has grown by so much since the call. All grow at once, so the slowest decides how long
// that takes: to wait for one after the other would keep a cluster under load several times as long.
func awaitMore[T any](t testing.TB, what string, more int64, all []T, counter func(T) *atomic.Int64) {
	t.Helper()
	var targets []int64
	for _, one := range all {
		targets = append(targets, counter(one).Load()+more)
	}
	for i, one := range all {
		eventually(t, fmt.Sprintf("%s (number %d)", what, i), func() bool { return t.Failed() || counter(one).Load() >= targets[i] })
	}
}

// slowDown waits between two calls of a client that loads a cluster, except where REMIT_NIGHTLY is set. Without it, clients use all
// processors while their test waits for an election, and all that they have written has to be verified.
func slowDown() {
	if os.Getenv("REMIT_NIGHTLY") == "" {
		time.Sleep(rand.N(40 * time.Millisecond))
	}
}

// errDone ends a load without failing the test.
var errDone = errors.New("done")

// background starts a load, which ends with the test at the latest. Its error fails the test.
func background(t testing.TB, load harness.Load, call harness.Call) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	stopLoad := load.Start(ctx, call)
	stop = sync.OnceFunc(func() {
		if _, err := stopLoad(); err != nil && ctx.Err() == nil && !errors.Is(err, errDone) {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		cancel()
		stop()
	})
	return stop
}

// A process is a running remit.
type process struct {
	*harness.Node
	t              testing.TB
	stdout, stderr *harness.Output
}

// A launch says how to start remit: on free ports, unless the arguments name some.
type launch struct {
	env  []string // beside the test's own, without its REMIT_ variables
	args []string
	// binary is what is run, if not the remit of this tree.
	binary string
	// wrapper, if set, is a command that runs the command line behind it.
	wrapper []string
	// tls is how tests connect to the process, if it has TLS.
	tls *tls.Config
	// node has the settings of a member of a fleet.
	node harness.Node
}

// serve is the launch of a node on a data folder.
func serve(dataDir string, args ...string) launch {
	return launch{
		env:  []string{"REMIT_ROOT_KEY=" + rootKey, noRateLimits},
		args: append([]string{"serve", "--data-dir", dataDir, "--bootstrap-expect", "1"}, args...),
	}
}

// start starts remit; the process ends with the test at the latest.
func (l launch) start(t testing.TB) *process {
	t.Helper()
	n := l.node
	n.Binary, n.Wrapper, n.TLS, n.Env = l.binary, l.wrapper, l.tls, append([]string{endAtOnce, noDrain}, l.env...)
	if n.Binary == "" {
		n.Binary = builtBinary(t)
	}
	if len(l.args) > 0 && l.args[0] == "serve" {
		noError(t, n.Launch(context.Background(), l.args[1:]...))
	} else {
		noError(t, n.LaunchCommand(context.Background(), l.args...))
	}
	p := &process{Node: &n, t: t, stdout: &n.Stdout, stderr: &n.Stderr}
	t.Cleanup(func() {
		p.Kill()
		if _, report, found := strings.Cut(p.stderr.String(), "DATA RACE"); found {
			t.Errorf("the race detector found a race in the process:%.8000s", report)
		}
		if t.Failed() {
			t.Logf("process %d printed:\n%s\nand on stderr:\n%s", p.Cmd.Process.Pid, tail(p.stdout.String()), tail(p.stderr.String()))
		}
	})
	return p
}

func tail(text string) string {
	if len(text) > 4000 {
		return "…" + text[len(text)-4000:]
	}
	return text
}

func (p *process) kill() { p.Process.Kill() }

func (p *process) hasEnded() bool { return !p.Running() }

// signal sends a signal to the process.
func (p *process) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.Cmd.Process.Signal(s); err != nil {
		p.t.Fatalf("signal %s: %v", s, err)
	}
	if s == syscall.SIGSTOP {
		noError(p.t, p.Pause())
	}
}

// exits waits for the end of the process and returns its exit code.
func (p *process) exits() int {
	p.t.Helper()
	if !p.Wait(patience) {
		p.t.Fatalf("the process did not end within %s", patience)
	}
	return p.Cmd.ProcessState.ExitCode()
}

// endTimeout is how long a node may take to end when it is told to.
const endTimeout = 10 * time.Second

// endsCleanly waits until a node that was told to stop has ended.
func (p *process) endsCleanly() {
	p.t.Helper()
	began := time.Now()
	if code := p.exits(); code != 0 {
		p.t.Errorf("exit code %d: %s", code, p.stderr.String())
	}
	clustertest.Within(p.t, "the node has ended", time.Since(began), endTimeout)
}

// cannotStart waits for the end of a process that cannot serve, and returns what it says.
func (p *process) cannotStart() string {
	p.t.Helper()
	if code := p.exits(); code != 2 {
		p.t.Errorf("exit code %d", code)
	}
	if text := p.stdout.String(); text != "" {
		p.t.Errorf("it printed %q", text)
	}
	return p.stderr.String()
}

// create creates a permission.
func create(ctx context.Context, p *process, key, name string) error {
	_, err := p.client(key).CreatePermission(ctx, &permissionsv1.CreatePermissionRequest{ProjectName: project, Name: name})
	return err
}

// serves waits until the process says where it serves.
func (p *process) serves() *process {
	p.t.Helper()
	noError(p.t, p.AwaitServing(context.Background()))
	return p
}

// ready waits until the process serves and is ready.
func (p *process) ready() *process {
	p.t.Helper()
	noError(p.t, p.AwaitReady(context.Background()))
	return p
}

// awaitLog waits until stderr has a text. It comes through a pipe, so it can arrive after a response that the process sent later.
func (p *process) awaitLog(text string) {
	p.t.Helper()
	eventually(p.t, "the log says: "+text, func() bool { return strings.Contains(p.stderr.String(), text) })
}

// get asks the process over HTTP, without a key.
func (p *process) get(path string) (code int, body string) {
	p.t.Helper()
	request, err := http.NewRequest(http.MethodGet, p.URL(path), nil)
	if err != nil {
		p.t.Fatal(err)
	}
	code, _, body = p.do(request)
	return code, body
}

// do sends a request to the process, over a connection that is not kept.
func (p *process) do(request *http.Request) (code int, header http.Header, body string) {
	p.t.Helper()
	client := http.Client{Transport: &http.Transport{TLSClientConfig: p.TLS, DisableKeepAlives: true}, Timeout: patience}
	resp, err := client.Do(request)
	if err != nil {
		p.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return resp.StatusCode, resp.Header, string(text)
}

// dial connects to the process with a key.
func (p *process) dial(key string) *grpc.ClientConn {
	p.t.Helper()
	conn, err := harness.Dial(p.GRPC, p.TLS, grpc.WithPerRPCCredentials(bearer(key)))
	noError(p.t, err)
	p.t.Cleanup(func() { conn.Close() })
	return conn
}

// A bearer sends its key with each call, with TLS and without.
type bearer string

func (b bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Bearer " + string(b)}, nil
}

func (bearer) RequireTransportSecurity() bool { return false }

// client returns a client of the process with a key.
func (p *process) client(key string) permissionsv1.PermissionsServiceClient {
	return permissionsv1.NewPermissionsServiceClient(p.dial(key))
}
