package harness

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/remit-io/remit/scripts/framework/freeport"
)

// Serving matches the line in which a node prints its HTTP, gRPC and metrics addresses. The oldest releases have no metrics.
var Serving = regexp.MustCompile(`(?m)^remit is serving: REST https?://(\S+), gRPC (\S+),(?: metrics https?://(\S+)/metrics,)? data in .+\n`)

// AnyPorts are the variables that make a node listen on free loopback ports, unless flags name others.
var AnyPorts = []string{"REMIT_HTTP_ADDR=127.0.0.1:0", "REMIT_GRPC_ADDR=127.0.0.1:0", "REMIT_RAFT_ADDR=127.0.0.1:0", "REMIT_GOSSIP_ADDR=127.0.0.1:0"}

// A Node is a remit serve. It can be started again after it has exited.
type Node struct {
	Binary     string
	Data, Name string   // the defaults of serve if empty
	Seeds      []string // --join
	Expect     int      // --bootstrap-expect
	Flags      []string // more flags of serve
	Env        []string // added to Environment
	Unset      []string // variables that are removed again, so that their defaults apply

	Wrapper     []string     // a command that runs the command line after it, such as nice
	Enter       func() error // see StartIn
	Out, Log    io.Writer    // receive stdout and stderr in place of the Process. With Out, the addresses have to be Fixed
	Detached    bool         // the node outlives this process. Out and Log have to be files
	Connections int          // of the Client; one by default

	// Addresses. Raft and Gossip are free loopback ports if empty. So are the others unless they are Fixed: they are set once it serves.
	Raft, Gossip, HTTP, GRPC, Metrics string
	Fixed                             bool

	CA  string       // the file of the CA that the command line trusts; see Trust
	TLS *tls.Config  // of clients; nil without TLS
	Web *http.Client // set by each launch

	*Process // the latest one; nil before the first start
	Client   // its Key is the root key, if there is one. It is connected once the node serves
}

// Reserve fixes all addresses at free ports, which the node then keeps over restarts.
func (n *Node) Reserve() (err error) {
	n.Fixed = true
	for _, addr := range []*string{&n.HTTP, &n.GRPC, &n.Raft, &n.Gossip, &n.Metrics} {
		if *addr, err = freeport.Addr(); err != nil {
			return err
		}
	}
	return nil
}

// Certify gives the node a certificate for some hosts, which a binary makes as dir/name.pem with the CA in dir. Clients then use TLS.
func (n *Node) Certify(ctx context.Context, binary, dir, name string, hosts ...string) error {
	args := []string{"cert", "node", "--dir", dir, "--name", name}
	for _, host := range hosts {
		args = append(args, "--host", host)
	}
	if _, err := Run(Command(ctx, nil, binary, args...)); err != nil {
		return err
	}
	ca, prefix := filepath.Join(dir, "ca.pem"), filepath.Join(dir, name)
	n.Flags = append(n.Flags, "--tls-ca", ca, "--tls-cert", prefix+".pem", "--tls-key", prefix+"-key.pem")
	return n.Trust(ca)
}

// Trust makes clients use TLS, with the CA in a file.
func (n *Node) Trust(ca string) error {
	pem, err := os.ReadFile(ca)
	n.CA, n.TLS = ca, TrustPEM(pem)
	return err
}

// TrustPEM returns the configuration of a client that trusts only these certificates.
func TrustPEM(pem []byte) *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(pem)
	return config
}

// Launch starts the process with some more flags, and does not wait for it. The context kills it.
func (n *Node) Launch(ctx context.Context, flags ...string) error {
	args := []string{"serve"}
	flag := func(name, value string, given bool) {
		if given && value != "" {
			args = append(args, name, value)
		}
	}
	flag("--data-dir", n.Data, true)
	flag("--http-addr", n.HTTP, n.Fixed)
	flag("--grpc-addr", n.GRPC, n.Fixed)
	flag("--raft-addr", n.Raft, true)
	flag("--gossip-addr", n.Gossip, true)
	flag("--join", strings.Join(n.Seeds, ","), true)
	flag("--bootstrap-expect", strconv.Itoa(n.Expect), n.Expect > 0)
	return n.LaunchCommand(ctx, slices.Concat(args, n.Flags, flags)...)
}

// LaunchCommand is Launch with exactly these arguments, which need not be those of serve.
func (n *Node) LaunchCommand(ctx context.Context, args ...string) (err error) {
	env := slices.Clone(AnyPorts)
	for name, value := range map[string]string{"REMIT_NODE_NAME": n.Name, "REMIT_ROOT_KEY": n.Key} {
		if value != "" {
			env = append(env, name+"="+value)
		}
	}
	if n.Data != "" { // a later run may reuse the path, so the bootstrap record must not outlive the test's directory
		env = append(env, "XDG_STATE_HOME="+n.Data+"-state")
	}
	if n.Fixed && n.Metrics != "" {
		env = append(env, "REMIT_METRICS_ADDR="+n.Metrics) // the oldest releases have no such flag
	}
	line := slices.Concat(n.Wrapper, []string{n.Binary}, args)
	cmd := Command(ctx, append(env, n.Env...), line[0], line[1:]...)
	cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains(n.Unset, name)
	})
	cmd.Stdout, cmd.Stderr = n.Out, n.Log
	cmd.SysProcAttr = DieWithParent()
	cmd.SysProcAttr.Setpgid = true // Ctrl-C reaches only this process, which stops the node
	if n.Detached {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	}
	n.Close()
	n.conns, n.Web = nil, &http.Client{Timeout: Timeout, Transport: &http.Transport{TLSClientConfig: n.TLS.Clone()}}
	n.Process, err = StartIn(n.Enter, cmd)
	return err
}

// Start launches the node and waits until it serves. It may not be ready yet.
func (n *Node) Start(ctx context.Context, flags ...string) error {
	if err := n.Launch(ctx, flags...); err != nil {
		return err
	}
	return n.AwaitServing(ctx)
}

// StartReady launches the node and waits until it is ready.
func (n *Node) StartReady(ctx context.Context, flags ...string) error {
	if err := n.Launch(ctx, flags...); err != nil {
		return err
	}
	return n.AwaitReady(ctx)
}

// AwaitServing waits until a launched node serves, and kills it if it does not.
func (n *Node) AwaitServing(ctx context.Context) (err error) {
	if n.conns != nil {
		return nil
	}
	var match []string
	if n.Fixed {
		err = n.awaitOK(ctx, "/livez")
	} else if match, err = n.AwaitOutput(ctx, Serving); err == nil {
		n.HTTP, n.GRPC, n.Metrics = match[1], match[2], match[3]
	}
	if err != nil {
		n.Kill()
		return err
	}
	return n.Connect()
}

// Connect points the Client at the gRPC address.
func (n *Node) Connect() error {
	n.Client = NewClient(n.Key)
	for range max(n.Connections, 1) {
		conn, err := Dial(n.GRPC, n.TLS)
		if err != nil {
			return err
		}
		n.conns = append(n.conns, conn)
	}
	return nil
}

// AwaitReady waits until a launched node is ready.
func (n *Node) AwaitReady(ctx context.Context) error {
	if err := n.AwaitServing(ctx); err != nil {
		return err
	}
	return n.awaitOK(ctx, "/readyz")
}

func (n *Node) awaitOK(ctx context.Context, path string) error {
	defer n.Web.CloseIdleConnections()
	// If the node exits because another process has its port, that one may never respond.
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	go func(exited <-chan struct{}) {
		select {
		case <-exited:
			cancel()
		case <-running.Done():
		}
	}(n.Exited)
	return n.await(ctx, "no status 200 from "+n.URL(path), func() bool {
		_, err := Request(running, n.Web, http.MethodGet, n.URL(path), "", "")
		return err == nil
	})
}

// URL returns where the node serves a path.
func (n *Node) URL(path string) string {
	if n.TLS != nil {
		return "https://" + n.HTTP + path
	}
	return "http://" + n.HTTP + path
}

// ClientEnv returns the variables by which the command line reaches the node with the root key.
func (n *Node) ClientEnv() []string {
	env := []string{"REMIT_ADDR=" + n.GRPC, "REMIT_KEY=" + n.Key}
	if n.CA != "" {
		env = append(env, "REMIT_TLS_CA="+n.CA)
	}
	return env
}

// CLI runs a command of the node's binary against it, and returns its stdout.
func (n *Node) CLI(ctx context.Context, args ...string) (string, error) {
	return Run(Command(ctx, n.ClientEnv(), n.Binary, args...))
}

// Kill kills the node if it is running, and closes the Client.
func (n *Node) Kill() {
	n.Process.Kill()
	n.Close()
}

// LimitFiles returns a Wrapper that limits open files, or none for a limit of 0.
func LimitFiles(limit int) []string {
	if limit == 0 {
		return nil
	}
	return []string{"sh", "-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, limit)}
}

// NewKey returns a random root key.
func NewKey() string { return "remit_" + rand.Text() + rand.Text() }

// NewGossipKey returns a random key for --gossip-key.
func NewGossipKey() string {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	return base64.StdEncoding.EncodeToString(key)
}

// Environment returns the environment of this process without remit's variables, plus more. Several nodes can run in it at once.
func Environment(more ...string) []string {
	own := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "REMIT_") })
	return append(append(own, "REMIT_METRICS_ADDR=127.0.0.1:0"), more...)
}
