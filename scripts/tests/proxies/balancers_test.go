package proxies

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const balancing = "../../../docs/operations/load-balancing.md"

// The load balancers connect to the node from this address, which the node trusts, and their clients from 127.0.0.1.
const balancerIP = "127.0.0.2"

// Their only argument is the node's gRPC address.
var balancers = []proxy{
	{name: "nginx", install: "apt-get install nginx", arguments: func(t *testing.T, dir, addr string, node []string) []string {
		return nginxArguments(t, dir, writeFile(t, dir, "remit.conf", fmt.Sprintf("server { listen %s http2; location / { %s grpc_bind %s; grpc_pass %s; } }",
			addr, documentedIn(t, balancing, "nginx, in the location"), balancerIP, node[0])))
	}},
	{name: "haproxy", install: "apt-get install haproxy", arguments: func(t *testing.T, dir, addr string, node []string) []string {
		return []string{"-db", "-n", "100", "-f", writeFile(t, dir, "haproxy.cfg", fmt.Sprintf("listen remit\nmode http\nbind %s proto h2\n%sserver node %s proto h2 source %s\n",
			addr, documentedIn(t, balancing, "HAProxy, in the frontend"), node[0], balancerIP))}
	}},
	{name: "envoy", install: "run make test-proxies", arguments: func(t *testing.T, dir, addr string, node []string) []string {
		setting := strings.ReplaceAll(documentedIn(t, balancing, "Envoy, in the HTTP connection manager"), "\n", "\n          ")
		return []string{"--disable-hot-restart", "--concurrency", "1", "-l", "error", "-c",
			writeFile(t, dir, "envoy.yaml", fmt.Sprintf(envoyConfig, envoyAddress(addr), setting, envoyAddress(balancerIP+":0"), envoyAddress(node[0])))}
	}},
}

const envoyConfig = `
static_resources:
  listeners:
  - address: {socket_address: %s}
    filter_chains:
    - filters:
      - name: http
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: remit
          %s
          route_config: {virtual_hosts: [{name: remit, domains: ["*"], routes: [{match: {prefix: /}, route: {cluster: remit}}]}]}
          http_filters: [{name: router, typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}}]
  clusters:
  - name: remit
    http2_protocol_options: {}
    upstream_bind_config: {source_address: %s}
    load_assignment: {cluster_name: remit, endpoints: [{lb_endpoints: [{endpoint: {address: {socket_address: %s}}}]}]}
`

func envoyAddress(addr string) string {
	host, port, _ := net.SplitHostPort(addr)
	return "{address: " + host + ", port_value: " + port + "}"
}

func TestLoadBalancers(t *testing.T) {
	binary := os.Getenv("REMIT_TEST_PROXIES")
	if binary == "" {
		t.Skip("run make test-proxies")
	}
	for _, p := range balancers {
		t.Run(p.name, func(t *testing.T) { testBalancer(t, binary, p) })
	}
}

func testBalancer(t *testing.T, binary string, p proxy) {
	ctx := t.Context()
	node := &harness.Node{Binary: binary, Data: t.TempDir(), Expect: 1, Flags: []string{"--trusted-proxies", balancerIP}}
	node.Key = harness.NewKey()
	must(t, node.Reserve())
	must(t, node.StartReady(ctx))
	t.Cleanup(node.Kill)
	addr, err := freeport.Addr()
	must(t, err)
	p.start(t, addr, node.GRPC)
	conn, err := harness.Dial(addr, nil)
	must(t, err)
	balanced := harness.NewClient(node.Key, conn)
	defer balanced.Close()
	const forged = "203.0.113.7"
	must(t, harness.Retry(ctx, harness.Timeout, 50*time.Millisecond, p.name+" does not serve", func() error {
		return balanced.CreatePermissions(metadata.AppendToOutgoingContext(ctx, "x-forwarded-for", forged), "doc.first")
	}))
	event, err := node.CLI(ctx, "history", "--limit", "1", "-o", "json")
	// Envoy replaces a client's loopback address with the machine's.
	if must(t, err); !regexp.MustCompile(`"address": *"\d`).MatchString(event) || strings.Contains(event, balancerIP) || strings.Contains(event, forged) {
		t.Errorf("the history does not have the client's address:\n%s", event)
	}

	follower, err := harness.Start(harness.Command(ctx, node.ClientEnv(), binary, "history", "--follow", "--addr", addr))
	must(t, err)
	t.Cleanup(follower.Kill)
	client, err := remit.New(remit.Config{Addresses: []string{addr}, Key: node.Key, Project: "production", LocalReplica: true})
	must(t, err)
	defer client.Close()
	for _, name := range []string{"doc.listed", "doc.streamed", "doc.resumed"} {
		if name == "doc.resumed" {
			node.Kill()
			must(t, node.StartReady(ctx))
		}
		loaded := client.ReplicaStatus().Token
		must(t, node.CreatePermissions(ctx, name))
		must(t, harness.Until(ctx, harness.Timeout, 20*time.Millisecond, name+" does not arrive", func() (bool, error) {
			if !follower.Running() {
				return false, fmt.Errorf("remit history has exited: %s", &follower.Stderr)
			}
			return strings.Count(follower.Stdout.String(), name) == 1 && client.ReplicaStatus().Token != loaded, nil
		}))
	}
}
