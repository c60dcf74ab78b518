//go:build !windows

package deploy_test

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A devRun is remit dev for the team in the directory app. The test's other commands use its node.
type devRun struct {
	t    *testing.T
	dir  string
	stop func()

	mu     sync.Mutex
	output strings.Builder
}

func startDev(t *testing.T, dir string) *devRun {
	testsize.Slow(t)
	r := &devRun{t: t, dir: dir}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { clitest.Run(ctx, t, r.command(), strings.NewReader(""), io.Discard, r) })
	r.stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(func() {
		r.stop()
		if t.Failed() {
			t.Log(r.printed())
		}
	})
	r.await("source ", 0)
	settings, err := os.ReadFile(filepath.Join(dir, "app/.remit/env"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(settings)) {
		if setting, isOne := strings.CutPrefix(strings.TrimSpace(line), "export "); isOne {
			name, value, _ := strings.Cut(setting, "=")
			clitest.Setenv(t, name, strings.Trim(value, "'"))
		}
	}
	return r
}

func (r *devRun) command() []string { return inDirectory(filepath.Join(r.dir, "app"), "dev --port 0") }

func (r *devRun) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.output.Write(p)
}

func (r *devRun) printed() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.output.String()
}

func (r *devRun) await(text string, from int) {
	r.t.Helper()
	clustertest.WaitFor(r.t, "remit dev prints "+text, func() bool { return strings.Contains(r.printed()[from:], text) })
}

// save changes files, and waits for a message. It deletes those without content.
func (r *devRun) save(files tree, message string) {
	r.t.Helper()
	from := len(r.printed())
	for name, content := range files {
		path := filepath.Join(r.dir, name)
		var err error
		if content == "" {
			err = os.Remove(path)
		} else {
			err = os.WriteFile(path, []byte(content), 0o600)
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
	r.await(message, from)
}

// awaitCode waits until a command ends with an exit code.
func (r *devRun) awaitCode(code int, args ...string) {
	r.t.Helper()
	clustertest.WaitFor(r.t, strings.Join(args, " "), func() bool { return clitest.Remit(r.t, args...).Code == code })
}

// matches waits until the node is as each team's own deployment would leave it.
func (r *devRun) matches(teams ...string) {
	r.t.Helper()
	for _, team := range teams {
		r.awaitCode(cli.ExitOK, inDirectory(filepath.Join(r.dir, team), "deploy --check")...)
	}
}

func TestDevKeepsLastGoodState(t *testing.T) {
	t.Parallel()
	const tests = "tests: [anna may not edit on /a]"
	wider := with("viewer: [read]", "viewer: [read, edit]")
	r := startDev(t, write(t, tree{"app/remit.yaml": "policy: rules.yaml", "app/rules.yaml": base + tests, "app/policy.yaml": wider}))
	r.save(tree{"app/rules.yaml": wider + tests}, "1 of 1 assertion")
	r.save(tree{"app/remit.yaml": ""}, "remit.yaml has disappeared")
	clitest.ExpectAccess(t, "anna read /a; !anna edit /a")
	r.stop()
	clitest.Says(t, cli.ExitError, r.command(), "remit.yaml has disappeared")

	if err := os.WriteFile(filepath.Join(r.dir, "app/remit.yaml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	startDev(t, r.dir)
	clitest.ExpectAccess(t, "anna edit /a")
}

func TestDevWithDependencies(t *testing.T) {
	t.Parallel()
	// Each file refers to the other's definitions and types.
	const (
		app = `
owns: [/org/1/doc]
permissions: {doc.read: }
roles: {reader: {permissions: [doc.read], includes: [member]}, mover: [doc.read]}
grants: {/org/1/doc: {anna: reader}}
types: {doc: {path: "/org/{org:int}/doc/{id:int}", parents: ["/org/{org}/team/{team:int}"]}}
`
		platform = `
permissions: {org.read: }
roles: {member: [org.read], admin: {includes: [reader]}}
types: {team: {path: "/org/{org:int}/team/{id:int}", links: [doc]}}
`
	)
	r := startDev(t, write(t, tree{
		"app/remit.yaml":       "{deployment: app, depends_on: [../platform]}",
		"app/policy.yaml":      app,
		"platform/remit.yaml":  "{deployment: platform, depends_on: [../app]}",
		"platform/policy.yaml": platform,
	}))
	r.matches("app", "platform")
	clitest.ExpectAccess(t, "anna org.read /org/1/doc/2")
	misfit := strings.Fields("check anna doc.read --on /elsewhere")
	r.awaitCode(cli.ExitError, misfit...)
	clitest.Says(t, cli.ExitOK, command(t, "", "remit.yaml", "deployment: by-hand", "policy.yaml", "permissions: {other: }"), "deployed")

	narrowed := strings.Replace(platform, "member: [org.read]", "member: []", 1) + "enforce_types: false\n"
	r.save(tree{"platform/policy.yaml": narrowed}, "platform/policy.yaml\n  ~ role member")
	clitest.ExpectAccess(t, "!anna org.read /org/1/doc/2")
	r.awaitCode(cli.ExitDenied, misfit...)

	// A role moves, and keeps its grants.
	clitest.Stage(t, "grant ben --role mover --on /org/1/team/1")
	current := tree{
		"app/policy.yaml":      strings.Replace(app, ", mover: [doc.read]", "", 1),
		"platform/policy.yaml": strings.Replace(platform, "roles: {", "roles: {mover: [doc.read], ", 1),
	}
	r.stop() // so that both files change at once
	r.save(current, "")
	r = startDev(t, r.dir)
	r.matches("app", "platform")
	clitest.ExpectAccess(t, "ben doc.read /org/1/team/1")

	// Each drops what the other has used, and the types change together.
	for name, text := range current {
		current[name] = strings.NewReplacer("member", "colleague", "reader", "viewer", "/team/", "/squad/").Replace(text)
	}
	r.save(current, "- role member")
	r.matches("app", "platform")
	clitest.ExpectAccess(t, "anna org.read /org/1/doc/2")

	r.save(tree{"app/remit.yaml": "deployment: renamed", "app/policy.yaml": "permissions: {doc.read: }"}, "to remove the deployment platform")
	r.matches("app")
	r.awaitCode(cli.ExitError, "deployment", "show", "app")
	clitest.Says(t, cli.ExitOK, []string{"deployment", "list"}, "renamed", "by-hand")
	clitest.Says(t, cli.ExitError, []string{"role", "get", "colleague"})
}
