package main

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/replay"
)

// examples has a value for each flag of remit serve. Where nodes listen and keep their data is always given.
var examples = map[string]string{
	"advertise-addr": "127.0.0.1", "audit-log": "$dir/audit.log", "authzen-resource": "/todo/by-owner/{ownerID}/{id}", "bootstrap-expect": "1", "bootstrap-project": "first",
	"cluster-id": "$cluster_id", "decision-log": "$dir/decisions.log", "decision-log-denied": "true", "decision-log-one-in": "2", "decision-log-permissions": "document.read",
	"gossip-key": gossipKey, "hung-store-timeout": "1s", "insecure": "true", "join": "127.0.0.1:1", "log-level": "debug", "memory-limit": "1000", "min-free-disk": "1",
	"no-rate-limits": "true", "node-name": "Knoten 1", "root-key": rootKey, "snapshot-interval": "1s", "snapshot-size": "1", "snapshot-threshold": "1",
	"staleness-bound": "2s", "tls-ca": "$authority", "tls-cert": "$certificates/node.pem", "tls-key": "$certificates/node-key.pem", "trailing-logs": "1",
	"advertise-gossip-port": "$port", "advertise-grpc-port": "$port", "advertise-http-port": "$port", "advertise-raft-port": "$port",
	"config": "$dir/remit.yaml", "drain": "0s", "issuer-ca": "$authority", "issuer-proxy": "http://127.0.0.1:$port", "join-key": rootKey,
	"log-format": "json", "max-connection-age": "10m", "otlp-endpoint": "http://127.0.0.1:$port", "private-issuers": "127.0.0.1",
	"tls-ca-key": "$certificates/ca-key.pem", "tls-hosts": "remit.example.com", "trusted-proxies": "127.0.0.1",
	"forward-auth-routes": "$dir/routes.yaml", "raft-multiplier": "2", "max-level": "33",
	"backup-url": "$dir", "backup-public-key": "age1x0sf5f25jlfvjrk5tg8hws6qvpn0te35qkzve553tcgg2hytwg0qvsr2le",
	"backup-retention": "2d", "backup-snapshot-interval": "1h", "backup-buffer": "8",
	"disposable": "false", "disposable-timeout": "30s", "replica-key": gossipKey, "pprof-addr": "127.0.0.1:0",
	"root-key-hash": "", // empty, because it cannot be combined with --root-key
}

// exclusive are groups of flags that cannot be combined: a node is given its certificate, or makes its own.
var exclusive = [][]string{{"tls-cert", "tls-key"}, {"tls-ca-key", "tls-hosts"}}

// variantsOf returns the flags once for each exclusive group, without the other groups.
func variantsOf(given map[string]string) (variants []map[string]string) {
	for _, group := range exclusive {
		variant := maps.Clone(given)
		maps.DeleteFunc(variant, func(flag, _ string) bool {
			return !slices.Contains(group, flag) && slices.Contains(slices.Concat(exclusive...), flag)
		})
		variants = append(variants, variant)
	}
	return variants
}

var always = []string{"help", "data-dir", "http-addr", "grpc-addr", "raft-addr", "gossip-addr", "metrics-addr"}

// serve starts nodes as the earlier release was started.
func (c *comparison) serve(ctx context.Context) error {
	for path, flags := range c.tree {
		for flag, value := range flags {
			if now, listed := c.treeToday[path][flag]; listed && now != value {
				c.breaks("defaults", "remit %s --%s: the default is %s, was %s", path, flag, now, value)
			}
			c.count("defaults of flags", 1)
		}
	}
	certificates := filepath.Dir(c.authority)
	if _, err := harness.Exec(ctx, "", c.remit, "cert", "node", "--dir", certificates, "--host", "127.0.0.1"); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(c.dir, "remit.yaml"), []byte("log-level: info\n"), 0o600); err != nil {
		return err
	}
	routes := "applications: {wiki: {project: production, provider: corp, routes: [{match: GET /healthz, public: true}]}}\n"
	if err := os.WriteFile(filepath.Join(c.dir, "routes.yaml"), []byte(routes), 0o600); err != nil {
		return err
	}
	// It stands in for collectors, proxies and NAT: a sole node starts without them.
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	port := strconv.Itoa(other.Listener.Addr().(*net.TCPAddr).Port)
	given := map[string]string{}
	for flag := range c.tree["serve"] {
		if slices.Contains(append(always, "dev", "replica"), flag) {
			continue
		}
		if _, remains := c.treeToday["serve"][flag]; !remains { // the part "commands" reports it
			continue
		}
		value, ok := examples[flag]
		if !ok {
			c.breaks("serve", "remit serve --%s is not tried: add a value to scripts/tests/compat/serve.go", flag)
			continue
		}
		given[flag] = replay.Memory{"dir": c.dir, "authority": c.authority, "certificates": certificates, "port": port}.Fill(value)
	}
	for _, way := range []string{"flags", "variables"} {
		for _, variant := range variantsOf(given) {
			if err := c.startWith(ctx, c.remit, way, variant); err != nil { // it shows that the examples are right
				return err
			}
			if err := c.startWith(ctx, c.today, way, variant); err != nil {
				c.breaks("serve", "with all %s: %v", way, err)
			}
		}
		c.count("flags of remit serve", len(given))
	}
	for flag, start := range map[string]func(*node, context.Context, ...string) error{"--dev": (*node).StartReady, "--replica": (*node).Start} {
		n, err := c.newNode(c.today, flag)
		if err != nil {
			return err
		}
		if err := start(n, ctx); err != nil {
			c.breaks("serve", "%s: %v", flag, err)
		}
		if err := n.stop(); err != nil {
			return err
		}
	}
	return c.twoNodes(ctx)
}

// startWith starts a node with all flags twice: the cluster has an id only after the first time.
func (c *comparison) startWith(ctx context.Context, remit, way string, given map[string]string) error {
	n, err := c.newNode(remit)
	if err != nil {
		return err
	}
	if err := n.Trust(c.authority); err != nil {
		return err
	}
	said := replay.Memory{}
	for range 2 {
		n.Flags, n.Env = nil, []string{"REMIT_NO_RATE_LIMITS=true"}
		for _, flag := range slices.Sorted(maps.Keys(given)) {
			value := said.Fill(given[flag])
			if value == examples["cluster-id"] {
				continue
			}
			if flag == "join" { // with a join key, a node forms no cluster until a seed has answered
				value = n.Gossip
			}
			if way == "flags" {
				n.Flags = append(n.Flags, "--"+flag+"="+value)
			} else {
				n.Env = append(n.Env, "REMIT_"+strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))+"="+value)
			}
		}
		if err := n.StartReady(ctx); err != nil {
			return err
		}
		caller := c.newClient(n)
		if _, err := caller.call(ctx, "GetStatus {}"); err != nil {
			return err
		}
		said = caller.said
		if err := askAsProxies(ctx, n); err != nil {
			return err
		}
		if err := n.stop(); err != nil {
			return err
		}
	}
	return nil
}

// twoNodes starts two nodes on this machine that both have the default address for metrics.
func (c *comparison) twoNodes(ctx context.Context) error {
	for range 2 {
		c.count("nodes beside each other", 1)
		if _, err := c.startSingle(ctx, c.today, func(n *node) { n.Unset = []string{"REMIT_METRICS_ADDR"} }); err != nil {
			c.breaks("serve", "two nodes on one machine: %v", err)
		}
	}
	return nil
}

// askAsProxies asks about the public route of the example's route table in each dialect, and at the explain endpoint.
func askAsProxies(ctx context.Context, n *node) error {
	for _, path := range []string{"nginx/wiki", "traefik/wiki", "caddy/wiki", "envoy/wiki/healthz", "explain/wiki?path=/healthz"} {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.URL("/forward-auth/v1/"+path), nil)
		if err != nil {
			return err
		}
		request.Header = http.Header{
			"Remit-Proxy-Key": {rootKey}, "Authorization": {"Bearer " + rootKey},
			"X-Original-Method": {"GET"}, "X-Original-Uri": {"/healthz"}, "X-Forwarded-Method": {"GET"}, "X-Forwarded-Uri": {"/healthz"},
		}
		response, err := n.Web.Do(request)
		if err != nil {
			return err
		}
		_ = response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("GET %s: status %d, want 200", request.URL.Path, response.StatusCode)
		}
	}
	return nil
}
