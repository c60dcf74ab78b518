package proxies

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/pages"
)

const guide = "../../../docs/guides/reverse-proxy.md"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// documented returns the guide's block that starts with the comment "# NAME". Each pair replaces a text that the block must have.
func documented(t *testing.T, name string, pairs ...string) string {
	t.Helper()
	return documentedIn(t, guide, name, pairs...)
}

func documentedIn(t *testing.T, guide, name string, pairs ...string) string {
	t.Helper()
	page, err := os.ReadFile(guide)
	must(t, err)
	for _, block := range pages.Blocks(guide, string(page)) {
		if len(block.Lines) == 0 || block.Lines[0] != "# "+name {
			continue
		}
		text := strings.Join(block.Lines, "\n") + "\n"
		for i := 0; i < len(pairs); i += 2 {
			if !strings.Contains(text, pairs[i]) {
				t.Fatalf("%s: the block has no %q", block.At(0), pairs[i])
			}
		}
		return strings.NewReplacer(pairs...).Replace(text)
	}
	t.Fatalf("%s has no block that starts with # %s", guide, name)
	return ""
}

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// A proxy is a program and how to run it with the guide's configuration, on a loopback address and without any other network access.
type proxy struct {
	name, install string
	optional      bool
	// arguments writes the configuration into dir. The pairs replace the key, and the addresses of remit and the application.
	arguments func(t *testing.T, dir, addr string, pairs []string) []string
}

var proxies = []proxy{
	{name: "nginx", install: "apt-get install nginx", arguments: func(t *testing.T, dir, addr string, pairs []string) []string {
		site := writeFile(t, dir, "wiki.conf", documented(t, "/etc/nginx/conf.d/wiki.conf", append(pairs,
			"listen 8000", "listen "+addr, "location / {", "location / { client_max_body_size 100m;")...))
		return nginxArguments(t, dir, site)
	}},
	{name: "caddy", install: "apt-get install caddy", arguments: func(t *testing.T, dir, addr string, pairs []string) []string {
		host, port, _ := strings.Cut(addr, ":")
		global := "{\nadmin off\nauto_https off\ndefault_bind " + host + "\n}\n"
		return []string{"run", "--config", writeFile(t, dir, "Caddyfile", global+documented(t, "Caddyfile", append(pairs, ":8000", ":"+port)...))}
	}},
	{name: "traefik", install: "install micromamba, and run make test-proxies again", optional: true,
		arguments: func(t *testing.T, dir, addr string, pairs []string) []string {
			dynamic := writeFile(t, dir, "traefik-dynamic.yaml", documented(t, "traefik-dynamic.yaml", pairs...))
			static := "global: {checkNewVersion: false, sendAnonymousUsage: false}\n" +
				"entryPoints: {web: {address: '" + addr + "'}}\nproviders: {file: {filename: '" + dynamic + "', watch: false}}\n"
			return []string{"--configFile", writeFile(t, dir, "static.yaml", static)}
		}},
}

// binary returns the proxy's program.
func (p proxy) binary(t *testing.T) string {
	t.Helper()
	path, err := exec.LookPath(p.name)
	if err != nil && p.optional {
		t.Skipf("%s is not installed: %s", p.name, p.install)
	}
	if err != nil {
		t.Fatalf("%s is not installed: %s", p.name, p.install)
	}
	return path
}

// start starts the proxy, which stops with the test.
func (p proxy) start(t *testing.T, addr string, pairs ...string) *harness.Process {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.Command(p.binary(t), p.arguments(t, dir, addr, pairs)...)
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir} // no HTTP_PROXY, and no state outside the directory
	process, err := harness.Start(cmd)
	must(t, err)
	t.Cleanup(func() {
		process.Kill()
		if t.Failed() {
			t.Logf("%s printed:\n%s%s", p.name, &process.Stdout, &process.Stderr)
		}
	})
	return process
}

func nginxArguments(t *testing.T, dir, site string) []string {
	main := "daemon off;\nmaster_process off;\npid nginx.pid;\nevents {}\nhttp {\naccess_log off;\ninclude " + site + ";\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		main += kind + "_temp_path " + kind + ";\n"
	}
	return []string{"-p", dir, "-e", "stderr", "-c", writeFile(t, dir, "nginx.conf", "error_log stderr;\n"+main+"}\n")}
}
