package frameworks

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// An application says how to start the server of one framework.
type application struct {
	name    string   // such as python-django
	dir     string   // of both commands, relative to the repository
	prepare []string // installs or builds it; applications with the same command and directory run it once
	command []string // runs the server; a program with a slash is relative to dir
	env     []string
}

// selectApplications returns those whose names match a regular expression, ready to start.
func selectApplications(t *testing.T, pattern string) (selected []application) {
	wanted, err := regexp.Compile(pattern)
	must(t, err)
	prepared := map[string]bool{}
	for _, a := range slices.Concat(goApplications, javaApplications, pythonApplications, typescriptApplications) {
		if !wanted.MatchString(a.name) {
			continue
		}
		selected = append(selected, a)
		key := fmt.Sprint(a.dir, a.prepare)
		if len(a.prepare) == 0 || prepared[key] {
			continue
		}
		prepared[key] = true
		command := exec.CommandContext(t.Context(), a.prepare[0], a.prepare[1:]...)
		command.Dir = inRepository(t, a.dir)
		output, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %v\n%s", a.name, a.prepare, err, output)
		}
	}
	if len(selected) == 0 {
		t.Fatalf("no application matches %q: see the lists in go_test.go, java_test.go, python_test.go and typescript_test.go", pattern)
	}
	return selected
}

func inRepository(t *testing.T, path string) string {
	absolute, err := filepath.Abs(filepath.Join("../../..", path))
	must(t, err)
	return absolute
}

// A server is a running application.
type server struct {
	name, address string
	process       *harness.Process
}

// start runs the application until the test ends. It does not wait until that listens.
func (a application) start(t *testing.T, env []string) server {
	address, err := freeport.Addr()
	must(t, err)
	_, port, err := net.SplitHostPort(address)
	must(t, err)
	command := harness.Command(context.Background(), slices.Concat(env, a.env, []string{"PORT=" + port}), a.command[0], a.command[1:]...)
	command.Dir = inRepository(t, a.dir)
	command.WaitDelay = time.Second // a worker process can keep the output open
	process, err := harness.Start(command)
	must(t, err)
	s := server{name: a.name, address: address, process: process}
	t.Cleanup(func() {
		process.End(syscall.SIGTERM, 5*time.Second)
		if t.Failed() {
			output := s.output()
			t.Logf("%s printed:\n%s", a.name, output[max(0, len(output)-3000):])
		}
	})
	return s
}

func (s server) output() string { return s.process.Stdout.String() + s.process.Stderr.String() }

func (s server) awaitHealthy(t *testing.T) {
	err := harness.Until(t.Context(), 2*harness.Timeout, 100*time.Millisecond, s.name+" is not healthy", func() (bool, error) {
		if !s.process.Running() {
			return false, fmt.Errorf("%s has exited", s.name)
		}
		return s.get(anonymous, "/health").status == http.StatusOK, nil
	})
	must(t, err)
}

// A response has the status 0, and the error as its body, if the request has failed.
type response struct {
	request string
	status  int
	body    string
	took    time.Duration
}

// web follows no redirects, and reuses no connection that a server could close meanwhile.
var web = &http.Client{
	Timeout:       harness.Timeout,
	Transport:     &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

func (s server) get(user, path string) response {
	began := time.Now()
	status, body, err := s.send(user, path)
	if err != nil {
		body = err.Error()
	}
	return response{request: fmt.Sprintf("GET %s as user %q", path, user), status: status, body: body, took: time.Since(began)}
}

func (s server) send(user, path string) (status int, body string, err error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+s.address+path, nil)
	if err != nil {
		return 0, "", err
	}
	if user != anonymous {
		request.Header.Set("X-User", user)
	}
	received, err := web.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer received.Body.Close()
	content, err := io.ReadAll(received.Body)
	if err != nil {
		return 0, "", err
	}
	return received.StatusCode, string(content), nil
}

// is returns an error unless the response has one of some statuses.
func (r response) is(statuses ...int) error {
	if slices.Contains(statuses, r.status) {
		return nil
	}
	return fmt.Errorf("%s: got %d after %v, want %v: %.300s", r.request, r.status, r.took.Round(time.Millisecond), statuses, r.body)
}

// has returns an error unless the response is 200 with some JSON, apart from white space.
func (r response) has(body string) error {
	if r.status == http.StatusOK && strings.Join(strings.Fields(r.body), "") != body {
		return fmt.Errorf("%s: got %.300s, want %s", r.request, r.body, body)
	}
	return r.is(http.StatusOK)
}

// isQuickly is like is, with a time limit.
func (r response) isQuickly(limit time.Duration, status int) error {
	if r.took > limit {
		return fmt.Errorf("%s: got %d after %v, want %d within %v", r.request, r.status, r.took.Round(time.Millisecond), status, limit)
	}
	return r.is(status)
}
