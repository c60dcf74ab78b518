package databases

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const searchGuideData = "testdata/search/guide"

// guideFileName matches the comment with which a code block names its file.
var guideFileName = regexp.MustCompile(`^(?:#|--|//) ([\w-]+\.\w+)\n`)

// A searchGuide has the application of docs/guides/search.md, with a node, a relay and all three stores.
type searchGuide struct {
	*mappingRig
	dir string // has the guide's files and the drivers
	// commands are the guide's shell commands, without the word remit.
	commands           []string
	opensearch, qdrant *storeProxy
	python, typescript *guideDriver
}

func newSearchGuide(t *testing.T, rows string) *searchGuide {
	opensearch := os.Getenv("REMIT_TEST_OPENSEARCH")
	if opensearch == "" {
		t.Skip("run make test-search")
	}
	g := &searchGuide{mappingRig: newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startRemit(t).node), dir: t.TempDir()}
	g.writeFiles()
	tables, err := os.ReadFile(g.path("tables.sql"))
	must(t, err)
	g.exec(string(tables))
	g.exec(rows)
	g.validatesCleanly(g.path("mapping.yaml"), g.path("policy.yaml"))
	g.prints("", "deploy --yes --dir "+g.dir)
	g.relay()
	g.build(g.node.Binary, "generate")
	g.build("node_modules/.bin/tsc")

	python := os.Getenv("REMIT_TEST_SEARCH_PYTHON")
	g.opensearch = newStoreProxy(t, opensearch)
	g.qdrant = newStoreProxy(t, g.startQdrant(python))
	env := g.applicationEnv()
	g.python = startGuideDriver(t, "Python", g.program(env, python, "driver.py"))
	g.typescript = startGuideDriver(t, "TypeScript", g.program(env, "node", "driver.js"))
	return g
}

func (g *searchGuide) path(name string) string { return filepath.Join(g.dir, name) }

func (g *searchGuide) absolute(path string) string {
	path, err := filepath.Abs(path)
	must(g.t, err)
	return path
}

// writeFiles fails for a code block that the test would not run.
func (g *searchGuide) writeFiles() {
	must(g.t, os.CopyFS(g.dir, os.DirFS(searchGuideData)))
	must(g.t, os.Symlink(g.absolute("../../../bin/search-guide/node_modules"), g.path("node_modules")))
	page, err := os.ReadFile("../../../docs/guides/search.md")
	must(g.t, err)
	for _, block := range cookbookStep.FindAllStringSubmatch(string(page), -1) {
		language, code := block[1], block[2]
		name := guideFileName.FindStringSubmatch(code)
		switch {
		case language == "": // a row of a table
		case language == "sh":
			g.commands = append(g.commands, strings.TrimPrefix(code, "remit "))
		case name != nil:
			must(g.t, os.WriteFile(g.path(name[1]), []byte(code), 0o600))
		default:
			g.t.Fatalf("this block does not name its file:\n%s", code)
		}
	}
}

func (g *searchGuide) program(env []string, name string, args ...string) *exec.Cmd {
	command := harness.Command(g.t.Context(), env, name, args...)
	command.Dir = g.dir
	return command
}

func (g *searchGuide) build(name string, args ...string) {
	if out, err := g.program(nil, name, args...).CombinedOutput(); err != nil {
		g.t.Fatalf("%s: %v: %s", name, err, out)
	}
}

// startQdrant returns the URL of Qdrant's embedded engine.
func (g *searchGuide) startQdrant(python string) string {
	env := []string{"PYTHONPATH=" + g.absolute("testdata/search"), "PYTHONDONTWRITEBYTECODE=1"}
	server, err := harness.Start(g.program(env, python, "qdrant_rest.py", memoryDir(g.t)))
	must(g.t, err)
	g.t.Cleanup(func() {
		server.Kill()
		if g.t.Failed() {
			g.t.Logf("Qdrant printed: %s", &server.Stderr)
		}
	})
	address, err := server.AwaitOutput(g.t.Context(), regexp.MustCompile(`(http://\S+)\n`))
	must(g.t, err)
	return address[1]
}

func (g *searchGuide) applicationEnv() []string {
	return []string{
		"DATABASE_URL=" + g.url,
		"REMIT_URL=" + g.node.URL(""),
		g.projectKey("viewer"),
		"OPENSEARCH_URL=" + g.opensearch.url,
		"QDRANT_URL=" + g.qdrant.url,
		"PYTHONPATH=" + g.absolute("../../../clients/remit-python/src"),
		"PGOPTIONS=" + likeALargeTable,
	}
}

// likeALargeTable makes PostgreSQL use the HNSW index on few rows too, and give up long before it has scanned them all.
const likeALargeTable = "-c enable_sort=off -c hnsw.max_scan_tuples=100"

// A storeProxy passes requests on to a store, and records their bodies.
type storeProxy struct {
	url    string
	mu     sync.Mutex
	bodies []string
}

func newStoreProxy(t *testing.T, store string) *storeProxy {
	target, err := url.Parse(store)
	must(t, err)
	p := &storeProxy{}
	forward := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		p.mu.Lock()
		p.bodies = append(p.bodies, string(body))
		p.mu.Unlock()
		r.Body = io.NopCloser(bytes.NewReader(body))
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

// take returns the bodies since its last call.
func (p *storeProxy) take() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	bodies := p.bodies
	p.bodies = nil
	return bodies
}

// A guideDriver is a process that calls the guide's functions in one language.
type guideDriver struct {
	t         *testing.T
	language  string
	requests  *json.Encoder
	responses *json.Decoder
}

type guideRequest struct {
	Call   string `json:"call"`
	Login  string `json:"login"`
	Size   int    `json:"size"`
	Offset int    `json:"offset"`
	Pages  []int  `json:"pages"`
}

func startGuideDriver(t *testing.T, language string, command *exec.Cmd) *guideDriver {
	command.Stderr = os.Stderr
	requests, err := command.StdinPipe()
	must(t, err)
	responses, err := command.StdoutPipe()
	must(t, err)
	must(t, command.Start())
	t.Cleanup(func() { _ = command.Wait() }) // the end of the test's context kills it
	return &guideDriver{t: t, language: language, requests: json.NewEncoder(requests), responses: json.NewDecoder(responses)}
}

// call returns the IDs of pages, or the texts of chunks.
func (d *guideDriver) call(request guideRequest) (found []string) {
	d.t.Helper()
	must(d.t, d.requests.Encode(request))
	if err := d.responses.Decode(&found); err != nil {
		d.t.Fatalf("%s has not responded to %+v: %v", d.language, request, err)
	}
	return found
}
