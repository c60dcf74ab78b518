package console

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// served is the handler of all tests: making one reads all files.
var served = sync.OnceValue(func() http.Handler {
	return Handler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
})

// get asks as a browser does that reached the node at an address.
func get(address, method, host, path string, header http.Header) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://"+host+path, nil)
	for name, values := range header {
		r.Header[name] = values
	}
	r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(address), Port: 7600}))
	w := httptest.NewRecorder()
	served().ServeHTTP(w, r)
	return w
}

func TestHandler(t *testing.T) {
	for _, c := range []struct {
		address, method, host, path string
		status                      int
		contains                    string
	}{
		{"127.0.0.1", "GET", "localhost:7600", "/console", 301, ""},
		{"127.0.0.1", "GET", "localhost:7600", "/console/", 200, `src="static/console.js"`},
		{"127.0.0.1", "GET", "127.0.0.1:7600", "/console/resource?uri=/a", 200, `src="static/console.js"`},
		{"::1", "GET", "[::1]:7600", "/console/static/icon.svg", 200, "<svg"},
		{"::1", "GET", "remit.localhost", "/console/static/console.css", 200, "color-scheme"},
		{"127.0.0.1", "GET", "localhost", "/console/static/nothing.js", 404, ""},
		{"127.0.0.1", "GET", "localhost", "/console/static/../console.go", 404, ""},
		{"127.0.0.1", "POST", "localhost", "/console/", 405, ""},
		{"127.0.0.1", "HEAD", "localhost", "/console/", 200, ""},
		// A page from elsewhere lets its own name point to this machine.
		{"127.0.0.1", "GET", "attacker.example:7600", "/console/", 421, ""},
		{"127.0.0.1", "GET", "127.0.0.1.attacker.example", "/console/static/console.js", 421, ""},
		{"10.0.0.1", "GET", "remit.example.com", "/console/", 200, "<!doctype html>"},
		{"127.0.0.1", "GET", "localhost", "/consoles", 418, ""},
		{"127.0.0.1", "GET", "attacker.example", "/permissions-service/v1/roles", 418, ""},
	} {
		w := get(c.address, c.method, c.host, c.path, nil)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.contains) {
			t.Errorf("%s %s%s: %d %q, want %d %q", c.method, c.host, c.path, w.Code, w.Body.String()[:min(w.Body.Len(), 200)], c.status, c.contains)
		}
		if policy := w.Header().Get("Content-Security-Policy"); c.status != 418 && !strings.Contains(policy, "frame-ancestors 'none'") {
			t.Errorf("%s: the policy is %q", c.path, policy)
		}
	}
}

// A proxy may serve the console below another path. So a browser has to get from each address to the page, and from there
// to its files, by relative addresses alone.
func TestBelowAnotherPath(t *testing.T) {
	for _, root := range []string{"", "/remit", "/tools/remit"} {
		for from, want := range map[string]string{
			"/console?project=a":               "/console/?project=a",
			"/console/":                        "/console/",
			"/console/resource?uri=/a/b":       "/console/resource?uri=/a/b",
			"/console/roles/?project=a":        "/console/roles?project=a",
			"/console/a/b/c":                   "/console/a",
			"/console//attacker.example":       "/console/",
			"/console/https:/attacker.example": "/console/https:",
		} {
			at, err := url.Parse("https://remit.example.com:8443" + root + from)
			if err != nil {
				t.Fatal(err)
			}
			ask := func(at *url.URL) *httptest.ResponseRecorder {
				return get("10.0.0.1", "GET", "remit", strings.TrimPrefix(at.RequestURI(), root), nil)
			}
			w := ask(at)
			if w.Code == http.StatusMovedPermanently {
				if at, err = at.Parse(w.Header().Get("Location")); err != nil {
					t.Fatal(err)
				}
				w = ask(at)
			}
			if got := at.String(); w.Code != http.StatusOK || got != "https://remit.example.com:8443"+root+want {
				t.Errorf("%s%s leads to %s: %d, want %s", root, from, got, w.Code, want)
			}
			for _, m := range regexp.MustCompile(`(?:src|href)="([^"]*)"`).FindAllStringSubmatch(w.Body.String(), -1) {
				file, err := at.Parse(m[1])
				if err != nil {
					t.Fatal(err)
				}
				if w := ask(file); w.Code != http.StatusOK || w.Header().Get("Content-Type") == "text/html; charset=utf-8" {
					t.Errorf("%s%s needs %s: %d %s", root, from, file, w.Code, w.Header().Get("Content-Type"))
				}
			}
		}
	}
}

// TestFiles: the files are small, are sent only when they have changed, and need nothing from elsewhere.
func TestFiles(t *testing.T) {
	const most = 125_000 // catches an accident, such as bundling a whole icon set; raise it when a feature needs more
	sum := 0
	for name, f := range load() {
		sum += len(f.packed)
		path := "/console/static/" + name
		w := get("127.0.0.1", "GET", "localhost", path, http.Header{"Accept-Encoding": {"gzip, br"}})
		unpacked, err := gzip.NewReader(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(unpacked)
		if plain := get("127.0.0.1", "GET", "localhost", path, nil); err != nil || !bytes.Equal(text, plain.Body.Bytes()) || w.Header().Get("Content-Type") == "" {
			t.Errorf("%s is not the same when it is compressed: %v, %v", name, err, w.Header())
		}
		if w := get("127.0.0.1", "GET", "localhost", path, http.Header{"If-None-Match": {w.Header().Get("ETag")}}); w.Code != http.StatusNotModified || w.Body.Len() > 0 {
			t.Errorf("%s comes again: %d", name, w.Code)
		}
		if name == page && (bytes.Contains(text, []byte("<script>")) || bytes.Contains(text, []byte("http"))) {
			t.Errorf("the page has a script inside, or something from elsewhere: %s", text)
		}
	}
	if sum > most {
		t.Errorf("all files take %d bytes compressed, and may take %d", sum, most)
	}
}
