package clitest

import (
	"context"
	"flag"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
)

// environments has the variables that each test has set, by the name of the test.
var environments = struct {
	sync.Mutex
	of map[string]map[string]string
}{of: map[string]map[string]string{}}

// Setenv is t.Setenv for the commands of one test and its subtests. They see no variables of the process, so tests can run in parallel.
func Setenv(t *testing.T, name, value string) {
	environments.Lock()
	defer environments.Unlock()
	if environments.of[t.Name()] == nil {
		environments.of[t.Name()] = map[string]string{}
		t.Cleanup(func() {
			environments.Lock()
			defer environments.Unlock()
			delete(environments.of, t.Name())
		})
	}
	environments.of[t.Name()][name] = value
}

func Getenv(t *testing.T, name string) string { return cli.Getenv(InEnvironment(t.Context(), t), name) }

// InEnvironment adds the variables of a test to a context.
func InEnvironment(ctx context.Context, t *testing.T) context.Context {
	environments.Lock()
	defer environments.Unlock()
	all, path := map[string]string{}, strings.Split(t.Name(), "/")
	for i := range path {
		maps.Copy(all, environments.of[strings.Join(path[:i+1], "/")])
	}
	var variables []string
	for name, value := range all {
		variables = append(variables, name+"="+value)
	}
	return cli.WithEnvironment(ctx, variables)
}

// Main keeps the login and the time zone of whoever runs the tests from the commands. The user is in India, so that local time
// cannot pass for UTC.
func Main(m *testing.M) {
	directory, err := os.MkdirTemp("", "remit-config-")
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(directory) }()
	for _, name := range []string{"XDG_CONFIG_HOME", "XDG_STATE_HOME"} {
		if err := os.Setenv(name, directory); err != nil {
			panic(err)
		}
	}
	time.Local = time.FixedZone("IST", int((5*time.Hour + 30*time.Minute).Seconds()))
	cli.MeterInterval, api.AsideTime = time.Hour, clustertest.Patience // a slow machine prints the same
	debug.SetGCPercent(400)                                            // the heap is small, and thousands of commands fill it
	// Most tests wait for their node more than they compute. The command line is parsed later, and overrides this.
	if err := flag.Set("test.parallel", strconv.Itoa(4*runtime.GOMAXPROCS(0))); err != nil {
		panic(err)
	}
	m.Run()
}
