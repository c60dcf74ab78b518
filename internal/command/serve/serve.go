// Package serve has the command that runs a node.
package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/cli/nodeconfig"
	"github.com/remit-io/remit/internal/cli/profiling"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/node"
)

// serveOptions are the flags of remit serve.
type serveOptions struct {
	node         node.Config
	tls          wire.TLS
	gossipKey    string
	replicaKey   string
	clusterID    string
	rootKeyHash  string
	snapshotSize uint64 // MiB
	minFreeDisk  uint64 // MiB
	memoryLimit  uint64 // MiB
	dev          bool
	logLevel     string
	logFormat    string
	auditLog     string
	decisionLog  string
	pprofAddr    string
	backup       backupOptions
	stderr       *logOutput
	manager      *serviceManager

	resourceTemplates []string
	trustedProxies    []string
	privateIssuers    []string
	issuerCA          string
	issuerProxy       string

	isTemporary bool // the data is deleted when the node exits
	printsKey   bool // a generated root key is printed, and not written to a file
}

// NewCommand returns the command that runs a node.
func NewCommand() *cobra.Command {
	o := &serveOptions{}
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Run a node",
		Long: `Runs a node until it receives Ctrl-C or SIGTERM. The node stores all its data in the data directory.

To try remit, use --dev. For production, remit setup generates the configuration and certificates of
every node.

To bootstrap a three-node cluster by hand, start each node with --bootstrap-expect 3 and with --join set
to another node's gossip address. The nodes read the root key, which is the cluster's first API key,
from REMIT_ROOT_KEY. If it is not set, one node generates a key. It prints the key only to a terminal,
and otherwise writes it to the file root-key in its data directory.

To add a node to an existing cluster, start it without --bootstrap-expect and run remit join. If
REMIT_JOIN_KEY is set, the node joins automatically. A node that already has data resumes from it
and ignores these flags.

A data directory bootstraps only once, so that a node whose disk is not mounted does not start an
empty cluster. The node records that in $XDG_STATE_HOME/remit, by default ~/.local/state/remit. If it
cannot write there, it does not bootstrap.

Nodes on different machines require --tls-cert, --tls-key, --tls-ca and --gossip-key. You can create
certificates with remit cert. Alternatively, set --tls-ca and --tls-ca-key, and each node issues its
own certificate.

All listen addresses default to 127.0.0.1, so such nodes must set them too. You can keep these settings
in a YAML file for --config, like node1.yaml in the examples.`,
		Example: `  remit serve --dev
  remit serve --data-dir remit-data --bootstrap-expect 1
  remit serve --config node1.yaml --bootstrap-expect 3 --join 10.0.0.1:7603,10.0.0.2:7603,10.0.0.3:7603
  remit serve --config node4.yaml --replica --join 10.0.0.1:7603`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	host, _ := os.Hostname()
	flags := cmd.Flags()
	flags.String("config", "", "YAML configuration `file` whose keys are these flag names; flags and environment variables override it")
	flags.StringVar(&o.node.DataDir, "data-dir", "", "data `directory`; created if it does not exist")
	flags.StringVar(&o.node.NodeName, "node-name", host, "human-readable `name` of the node")
	flags.StringVar(&o.node.HTTPAddr, "http-addr", "127.0.0.1:7600", "listen `address` for REST and health checks")
	flags.StringVar(&o.node.GRPCAddr, "grpc-addr", "127.0.0.1:7601", "listen `address` for gRPC")
	flags.StringVar(&o.node.RaftAddr, "raft-addr", "127.0.0.1:7602", "listen `address` for Raft and other traffic between nodes")
	flags.StringVar(&o.node.GossipAddr, "gossip-addr", "127.0.0.1:7603", "listen `address` for gossip (node discovery), over UDP and TCP")
	flags.StringVar(&o.node.MetricsAddr, "metrics-addr", "127.0.0.1:7604", "listen `address` for unauthenticated Prometheus metrics; disabled if empty")
	profiling.AddFlag(flags, &o.pprofAddr)
	flags.StringVar(&o.node.AdvertiseAddr, "advertise-addr", "", "`host` at which others reach this node, if it differs from the listen address")
	flags.IntVar(&o.node.AdvertiseHTTPPort, "advertise-http-port", 0, "`port` to advertise for --http-addr, if it differs from the listen port, such as behind NAT")
	flags.IntVar(&o.node.AdvertiseGRPCPort, "advertise-grpc-port", 0, "`port` to advertise for --grpc-addr")
	flags.IntVar(&o.node.AdvertiseRaftPort, "advertise-raft-port", 0, "`port` to advertise for --raft-addr")
	flags.IntVar(&o.node.AdvertiseGossipPort, "advertise-gossip-port", 0, "`port` to advertise for --gossip-addr, over UDP and TCP")
	flags.StringSliceVar(&o.node.Seeds, "join", nil, "comma-separated gossip `addresses` of other nodes")
	flags.StringVar(&o.node.JoinKey, "join-key", "", "`secret` of a cluster key, which lets a new node join the cluster at --join automatically; prefer the environment variable, because other users can see flags")
	flags.IntVar(&o.node.Expect, "bootstrap-expect", 0, "bootstrap a new cluster with this `number` of nodes")
	flags.StringVar(&o.clusterID, "cluster-id", "", "`id` of the cluster that this node belongs to; prevents it from bootstrapping a new one")
	flags.BoolVar(&o.node.Replica, "replica", false, "run as a non-voting read replica, which writes never wait for")
	flags.BoolVar(&o.node.Disposable, "disposable", false, "run as a replica that joins the cluster at --join when it starts, and leaves when it shuts down")
	flags.DurationVar(&o.node.DisposableTimeout, "disposable-timeout", cluster.DefaultDisposableTimeout, "how long this disposable replica may be unreachable before the cluster removes it")
	flags.StringVar(&o.replicaKey, "replica-key", "", "`secret` that admits disposable replicas, the same on them and on all voters; voters accept several, separated by commas; prefer the environment variable")
	flags.StringVar(&o.node.BootstrapProject, "bootstrap-project", api.DefaultProject, "`name` of the first project in a new cluster")
	flags.StringVar(&o.node.RootKey, "root-key", "", "`secret` of the first API key in a new cluster, random by default; prefer the environment variable, because other users can see flags")
	flags.StringVar(&o.rootKeyHash, "root-key-hash", "",
		"SHA-256 `hash` of the root key in hexadecimal, instead of --root-key, so that the node's settings do not contain the key")
	flags.BoolVar(&o.node.NoRateLimits, "no-rate-limits", false, "bootstrap the cluster without rate limits; you can set them later with remit limits")
	flags.BoolVar(&o.dev, "dev", false, "run a single-node cluster for development; data is temporary unless you set --data-dir")
	flags.StringVar(&o.tls.CertFile, "tls-cert", "", "PEM `file` with the node's certificate; TLS files are reloaded when they change")
	flags.StringVar(&o.tls.KeyFile, "tls-key", "", "PEM `file` with the certificate's private key")
	flags.StringVar(&o.tls.CAFile, "tls-ca", "", "PEM `file` with the CA that signed all node certificates")
	flags.StringVar(&o.tls.CAKeyFile, "tls-ca-key", "", "PEM `file` with the CA's private key; the node then issues its own certificate instead of using --tls-cert and --tls-key")
	flags.StringSliceVar(&o.tls.Hosts, "tls-hosts", nil, "comma-separated extra host `names` and addresses that clients use, for the certificate that the node issues itself")
	flags.StringVar(&o.gossipKey, "gossip-key", "", "gossip encryption `key`, the same on all nodes: 32 bytes in base64 (openssl rand -base64 32); to rotate it, list several, separated by commas: the first encrypts, and all decrypt")
	flags.BoolVar(&o.node.Insecure, "insecure", false, "allow unencrypted connections to and from other machines")
	flags.DurationVar(&o.node.StalenessBound, "staleness-bound", server.DefaultStalenessBound, "maximum staleness of the data that a read is served from")
	flags.IntVar(&o.node.RaftMultiplier, "raft-multiplier", 1, "scale Raft's timeouts by this `factor`, from 1 to 10, for slow networks or busy machines; failover takes that much longer")
	flags.Var((*nodeconfig.MaxLevel)(&o.node.MaxLevel), "max-level", "keep the cluster from rising above this `level`, so that an upgrade can be rolled back; unlimited by default")
	flags.Uint64Var(&o.minFreeDisk, "min-free-disk", 256, "minimum free disk space in `MiB`; below it, the node does not lead or accept writes")
	flags.Uint64Var(&o.memoryLimit, "memory-limit", 0, "memory limit in `MiB`; defaults to what the machine, the cgroup and GOMEMLIMIT allow")
	flags.DurationVar(&o.node.HungStoreTimeout, "hung-store-timeout", 10*time.Second, "exit if a disk write takes longer than this")
	flags.DurationVar(&o.node.DrainDelay, "drain", 3*time.Second, "how long to keep accepting connections after a shutdown signal, so that load balancers notice that the node is not ready")
	flags.DurationVar(&o.node.MaxConnectionAge, "max-connection-age", 0, "ask clients to reconnect after this long, so that load balancers can rebalance connections; unlimited by default")
	flags.Uint64Var(&o.node.SnapshotThreshold, "snapshot-threshold", 8192, "take a snapshot after this `number` of new log entries")
	flags.Uint64Var(&o.snapshotSize, "snapshot-size", 64, "take a snapshot after this many `MiB` of new log entries")
	flags.DurationVar(&o.node.SnapshotInterval, "snapshot-interval", 30*time.Second, "how often to check whether a snapshot is due")
	flags.Uint64Var(&o.node.TrailingLogs, "trailing-logs", 10240, "`number` of log entries to keep after a snapshot")
	flags.StringSliceVar(&o.trustedProxies, "trusted-proxies", nil,
		"comma-separated `addresses` and networks of proxies whose X-Forwarded-For header is trusted; it is ignored from all others")
	flags.StringSliceVar(&o.privateIssuers, "private-issuers", nil,
		"comma-separated private `addresses` and networks where identity providers are allowed; any organisation can make the node send requests to them")
	flags.StringVar(&o.issuerCA, "issuer-ca", "", "PEM `file` with CAs to trust for identity providers, in addition to the system's")
	flags.StringVar(&o.issuerProxy, "issuer-proxy", "", "`URL` of a proxy for requests to identity providers, which do not use HTTPS_PROXY; the proxy must block private addresses")
	flags.StringVar(&o.logLevel, "log-level", "info", "minimum log `level`: debug, info, warn or error")
	flags.StringVar(&o.logFormat, "log-format", "text", "log `format`: text or json")
	flags.StringVar(&o.auditLog, "audit-log", "", "`target` of the audit log, one JSON line per change: a file, - for standard output, unix:PATH or tcp:HOST:PORT")
	flags.StringVar(&o.decisionLog, "decision-log", "", "`target` of the decision log, one JSON line per check; takes the same values as --audit-log")
	flags.BoolVar(&o.node.Decisions.DeniedOnly, "decision-log-denied", false, "log only denied checks")
	flags.StringSliceVar(&o.node.Decisions.Permissions, "decision-log-permissions", nil, "log only checks of these comma-separated `permissions`")
	flags.IntVar(&o.node.Decisions.OneIn, "decision-log-one-in", 1, "log a random sample of one in this `number` of checks")
	flags.StringVar(&o.node.TraceEndpoint, "otlp-endpoint", "",
		"`URL` of an OpenTelemetry collector that receives request traces over gRPC, such as http://localhost:4317; disabled by default")
	flags.StringSliceVar(&o.resourceTemplates, "authzen-resource", nil,
		"comma-separated URI `templates` for AuthZEN resources, such as /todo/by-owner/{ownerID}/{id}; must be the same on all nodes; defaults to /TYPE/ID")
	flags.StringVar(&o.node.ForwardAuthRoutes, "forward-auth-routes", "",
		"YAML `file` that maps the URLs of applications behind nginx, Caddy, Traefik or Envoy to permissions; reloaded when it changes")
	o.backup.addFlags(flags)
	flags.VisitAll(func(flag *pflag.Flag) { cli.OfferEnv(flags, flag.Name) })
	cli.MarkFiles(flags, "config", "tls-cert", "tls-key", "tls-ca", "tls-ca-key", "issuer-ca", "audit-log", "decision-log", "forward-auth-routes")
	cli.MarkDirectory(cmd, "data-dir")
	return cmd
}

func (o *serveOptions) run(cmd *cobra.Command) (err error) {
	// Another node on this machine may have the port, and answers count for more than metrics.
	o.node.MetricsOptional = true
	if o.logFormat != "text" && o.logFormat != "json" {
		return cli.Usagef("invalid --log-format %q: expected text or json", o.logFormat)
	}
	o.stderr = newLogOutput(cmd.ErrOrStderr(), o.logFormat == "json")
	defer o.stderr.end("")
	cmd.SetErr(lastWords{o.stderr}) // for the error that this returns
	var level slog.Level
	if err := level.UnmarshalText([]byte(o.logLevel)); err != nil {
		return cli.Usagef("invalid --log-level %q: expected debug, info, warn or error", o.logLevel)
	}
	o.node.Logger = o.stderr.logger(level)
	o.manager = newServiceManager()
	defer o.manager.end()
	defer func() {
		if err != nil {
			o.manager.tell(status(err.Error()))
		}
	}()
	if err := rejectHoldVariable(cmd.Context()); err != nil {
		return err
	}
	if err := checkVariables(cmd, o.node.Logger); err != nil {
		return err
	}
	if err := o.validate(); err != nil {
		return err
	}
	o.tls.Logger = o.node.Logger
	o.node.Version = cli.ReadBuild().Version
	o.node.MemoryLimit = nodeconfig.LimitMemory(o.memoryLimit<<20, o.node.Logger)
	cli.LeaveHeadroom(o.node.MemoryLimit)
	o.node.Halt = func(err error) {
		o.manager.tell(status(fmt.Sprintf("this node cannot continue: %v", err)))
		o.stderr.end(fmt.Sprintf("remit: this node cannot continue: %v\n", err))
		o.manager.end()
		os.Exit(cli.ExitError)
	}
	ctx, stop := o.outliveSignals(cmd.Context())
	defer stop()
	o.isTemporary = o.node.DataDir == ""
	if o.isTemporary {
		if o.node.DataDir, err = os.MkdirTemp("", "remit-dev-"); err != nil {
			return err
		}
		defer os.RemoveAll(o.node.DataDir)
	}

	if err := o.requireDisk(); err != nil {
		return err
	}
	if err := o.bootstrapOnlyOnce(); err != nil {
		return err
	}
	o.routeRootKey(cmd)
	started := sync.OnceFunc(o.manager.starting())
	defer started()
	if err := o.awaitAddresses(ctx); err != nil {
		return nil // told to end
	}
	if err := o.awaitFolder(ctx); err != nil {
		return nil // told to end
	}
	stopProfiling, err := profiling.Serve(o.pprofAddr, o.node.Logger) // before the data is loaded, so that this can be profiled too
	if err != nil {
		return err
	}
	defer stopProfiling()
	if o.tls.CAKeyFile != "" {
		o.tls.Hosts = o.certifiedHosts()
	}
	o.manager.tell(status("loading data"))
	loaded := preferHugePages(o.node.DataDir, o.node.MemoryLimit)
	n, err := node.Open(ctx, o.node)
	loaded()
	if err != nil {
		if ctx.Err() != nil {
			return nil // told to end while it opened
		}
		// Gossip's error has only the text.
		if errors.Is(err, syscall.EADDRINUSE) || strings.Contains(err.Error(), syscall.EADDRINUSE.Error()) {
			return &cli.Failure{
				Message: err.Error(),
				Hint:    "another process is using this port: stop it, or choose another port with --http-addr, --grpc-addr, --raft-addr or --gossip-addr",
				Cause:   err,
			}
		}
		return o.explainDenied(err)
	}
	go returnMemory(ctx) // not earlier: the heap that is reserved for loading would count as spare
	if certified := o.tls.Strange(o.certifiedHosts()); len(certified) > 0 {
		o.node.Logger.Warn("the certificate matches none of this node's addresses, so clients will reject it: check that it is not another node's",
			"certificate", o.tls.CertFile, "for", certified)
	}
	started()
	o.manager.started()
	stopWatching := o.manager.watch(n.Ready)
	o.greet(cmd, n, o.welcome(n))
	err = o.attend(ctx, cmd, n)
	stopWatching()
	stopProfiling() // a successor takes the port as soon as the data directory is free
	o.manager.ending(endTimeout + o.node.DrainDelay)
	if closeErr := n.Close(); err == nil {
		err = closeErr
	}
	return err
}

const (
	// endTimeout is how long a node takes to end at most, beside --drain.
	endTimeout = 10 * time.Second
	// folderInterval is the wait between two looks at the data folder.
	folderInterval = 50 * time.Millisecond
)

// awaitFolder waits until another process has ended that uses the data folder, such as this node before its
// restart. If that takes longer than a node needs to end, node.Open says who has the folder.
func (o *serveOptions) awaitFolder(ctx context.Context) error {
	within := endTimeout + o.node.DrainDelay
	for began, said := time.Now(), false; time.Since(began) < within; {
		used := disk.InUse(o.node.DataDir)
		if used == nil {
			return nil
		}
		if !said {
			o.node.Logger.Warn("waiting for another process to exit", "reason", used, "at_most", within)
			said = true
		}
		if err := cli.Sleep(ctx, folderInterval); err != nil {
			return err
		}
	}
	return nil
}

// checkVariables rejects a misspelling of a setting that is unset, because the node would run without its backup or audit log, for example.
// It only logs other unknown variables, which can be a script's own or those of a later release. It comes before the settings are
// checked, since one may be missing for that reason.
func checkVariables(cmd *cobra.Command, log *slog.Logger) error {
	for _, unknown := range cli.UnknownVariables(cmd, cmd.Root()) {
		if unknown.IsTypo() {
			return cli.Usagef("unknown environment variable %s: did you mean %s? Correct or unset it", cli.Printable(unknown.Name), unknown.Meant)
		}
		about := []any{"variable", unknown.Name} // the value may be a secret
		if unknown.Meant != "" {
			about = append(about, "did_you_mean", unknown.Meant)
		}
		log.Warn("ignoring an unknown environment variable", about...)
	}
	return nil
}

// requireDisk refuses to start a new cluster, or to join one by itself, where a disk should be mounted and is not.
func (o *serveOptions) requireDisk() error {
	if o.node.Expect == 0 && o.node.JoinKey == "" {
		return nil
	}
	if _, err := disk.ClusterOf(o.node.DataDir); err == nil {
		return nil
	}
	if point := unmounted(o.node.DataDir); point != "" {
		return &cli.Failure{
			Message: fmt.Sprintf("data directory %s contains no cluster, and the disk that /etc/fstab lists for %s is not mounted: nothing was started", o.node.DataDir, point),
			Hint:    "mount the disk, or choose another data directory for a new cluster",
		}
	}
	return nil
}

// attend waits until the node has to end, and forms its cluster in the meantime.
func (o *serveOptions) attend(ctx context.Context, cmd *cobra.Command, n *node.Node) error {
	forming, stop := context.WithCancel(ctx)
	formed := make(chan error, 1)
	go func() {
		defer close(formed)
		if !n.Formed() {
			formed <- n.Form(forming)
		}
	}()
	defer func() {
		stop()
		for range formed {
		}
	}()
	for outcome := formed; ; {
		select {
		case err, ok := <-outcome:
			outcome = nil
			switch {
			case ok && err != nil && ctx.Err() == nil:
				return err
			case ok && err == nil:
				o.greet(cmd, n, o.welcomeMember(n))
			}
		case <-ctx.Done():
			o.node.Logger.Info("draining")
			return nil
		case <-n.Left():
			o.node.Logger.Info("the node has left its cluster; its data directory is no longer needed")
			return nil
		case err := <-n.Failed():
			return err
		}
	}
}

// greet prints a text, which may have the root key.
func (o *serveOptions) greet(cmd *cobra.Command, n *node.Node, text string) {
	if o.greetsInLog() {
		_, _ = o.stderr.Write(o.stderr.words(slog.LevelInfo, text))
		return
	}
	_, err := fmt.Fprint(cmd.OutOrStdout(), text)
	if err != nil && o.printsKey && n.RootKey() != "" {
		o.rescueRootKey(n.RootKey(), err)
	}
}

// greetsInLog reports whether texts for people go to the log. If the audit or decision log has stdout, no other text goes there. With a
// log of JSON, the text is part of it: many read both outputs together.
func (o *serveOptions) greetsInLog() bool {
	return o.stderr.json || o.node.AuditLog.IsStandardOutput() || o.node.Decisions.Target.IsStandardOutput()
}

// welcome says where the node is and what to do next. It is printed in one piece, with the root
// key, so that nobody sees one without the other.
func (o *serveOptions) welcome(n *node.Node) string {
	var w strings.Builder
	scheme := "http"
	if o.node.TLS != nil {
		scheme = "https"
	}
	metrics := ""
	if addr := n.MetricsAddr(); addr != "" {
		metrics = fmt.Sprintf("metrics %s://%s/metrics, ", scheme, addr)
	}
	fmt.Fprintf(&w, "remit is serving: REST %s://%s, gRPC %s, %sdata in %s\n",
		scheme, n.HTTPAddr(), n.GRPCAddr(), metrics, cli.Name(o.node.DataDir))
	switch {
	case !n.HasState() && (o.node.JoinKey != "" || o.node.Disposable):
		w.WriteString("\nThis node is not in a cluster yet. It automatically joins the one at --join")
		if o.node.Expect > 0 {
			fmt.Fprintf(&w, ", or bootstraps a cluster of %d if there is none", o.node.Expect)
		}
		w.WriteString(".\n")
		return w.String()
	case !n.HasState() && (o.clusterID != "" || o.node.BootstrapRecord != ""):
		fmt.Fprintf(&w, "\nThis node is not ready: %s.\n", n.Waiting())
		return w.String()
	case !n.HasState() && o.node.Expect > 1:
		fmt.Fprintf(&w, "\nThis node is waiting for the others to bootstrap a cluster of %d nodes.\n", o.node.Expect)
		return w.String()
	case !n.HasState():
		fmt.Fprintf(&w, "\nThis node is not in a cluster yet, so it is not ready. To add it to one:\n"+
			"  export REMIT_KEY=<a cluster key>\n  %s   (the gossip address of a member)\n"+
			"To start a new cluster instead, stop it and add --bootstrap-expect 1.\n",
			cli.Command("join", []string{"HOST:PORT"}, "--addr", n.GRPCAddr()))
		return w.String()
	}
	w.WriteString(o.describeRootKey(n))
	if !o.dev {
		if n.StartedCluster() {
			w.WriteString(o.newCluster(n))
		}
		return w.String()
	}
	key := n.RootKey()
	switch {
	case key != "" && o.printsKey:
	case key != "":
		key = "$(cat " + cli.ShellPath(o.rootKeyPath()) + ")"
	case o.node.RootKey != "" && n.HasKey(o.node.RootKey):
		key = "$REMIT_ROOT_KEY"
	default:
		// Shown when the folder was new; another one given now is ignored.
		key = "<the root key that this data directory was created with>"
	}
	const addr = "127.0.0.1:7601"
	at := ""
	if n.GRPCAddr() != addr {
		at = " REMIT_ADDR=" + cli.ShellWord(n.GRPCAddr())
	}
	if o.node.BootstrapProject != api.DefaultProject {
		at += " REMIT_PROJECT=" + o.node.BootstrapProject
	}
	console := fmt.Sprintf("%s://%s/console/", scheme, n.HTTPAddr())
	fmt.Fprint(&w, strings.NewReplacer("$KEY", key, "$AT", at, "$CONSOLE", console).Replace(`
Open $CONSOLE and sign in with this key.

Or try the command line, in another terminal:
  export REMIT_KEY=$KEY$AT
  remit permission create document.read --description "Read documents"
  remit role create reader --permission document.read
  remit grant usr_123 --role reader --on /project/456/documents
  remit check usr_123 document.read --on /project/456/documents/789
`))
	return w.String()
}

// welcomeMember is printed once the node is a member of a cluster that is ready.
func (o *serveOptions) welcomeMember(n *node.Node) string {
	text := fmt.Sprintf("\nThis node is ready, as a member of cluster %s.\n", n.ClusterID())
	text += o.describeRootKey(n)
	if n.StartedCluster() {
		text += o.newCluster(n)
	}
	return text
}

// newCluster is printed by the node that has started a cluster. The log has it too, for a later investigation.
func (o *serveOptions) newCluster(n *node.Node) string {
	o.node.Logger.Info("a new, empty cluster was started", "data_dir", o.node.DataDir)
	return fmt.Sprintf("\nThis node has started a new, empty cluster, with the ID %s.\n", n.ClusterID())
}
