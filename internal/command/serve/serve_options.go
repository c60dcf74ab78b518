package serve

import (
	"cmp"
	"net"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/cli/nodeconfig"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/server/auditlog"
	"github.com/remit-io/remit/server/authzen"
	"github.com/remit-io/remit/server/ingress"
	"github.com/remit-io/remit/server/tracing"
)

// maxExpect is the largest --bootstrap-expect. With more voters, writes wait for more nodes.
const maxExpect = 9

const (
	// minSnapshotInterval is the shortest that Raft takes.
	minSnapshotInterval = 5 * time.Millisecond
	// minStalenessBound is more than a healthy node can be behind: it asks the leader at least
	// twice in that time.
	minStalenessBound = 2 * time.Second
	// minDisposableTimeout covers many heartbeats.
	minDisposableTimeout = 2 * time.Second
	minReplicaKey        = 32
	// minConnectionAge keeps clients from opening connections all the time.
	minConnectionAge = time.Second
	// minHungStoreTimeout is longer than a slow disk takes.
	minHungStoreTimeout = time.Second
)

// validate checks the flags, and completes the node's settings.
func (o *serveOptions) validate() error {
	if o.node.DataDir == "" && !o.dev {
		return cli.Usagef("--data-dir is required: specify a directory, or use --dev to try remit with temporary data")
	}
	if err := o.validateForming(); err != nil {
		return err
	}
	if err := fsm.ValidateProjectName(o.node.BootstrapProject); err != nil {
		return cli.Usagef("--bootstrap-project: %s", err.Message)
	}
	if err := o.validateRootKey(); err != nil {
		return err
	}
	for _, count := range []struct {
		flag  string
		value uint64
	}{
		{"snapshot-threshold", o.node.SnapshotThreshold}, {"snapshot-size", o.snapshotSize},
		{"trailing-logs", o.node.TrailingLogs}, {"min-free-disk", o.minFreeDisk},
	} {
		if count.value == 0 {
			return cli.Usagef("--%s 0: must be at least 1", count.flag)
		}
	}
	if err := nodeconfig.ValidateMemoryLimit(o.memoryLimit); err != nil {
		return err
	}
	o.node.SnapshotBytes, o.node.MinFreeDisk = o.snapshotSize<<20, o.minFreeDisk<<20
	for _, atLeast := range []struct {
		flag         string
		value, least time.Duration
	}{
		{"snapshot-interval", o.node.SnapshotInterval, minSnapshotInterval},
		{"staleness-bound", o.node.StalenessBound, minStalenessBound},
		{"hung-store-timeout", o.node.HungStoreTimeout, minHungStoreTimeout},
		{"disposable-timeout", o.node.DisposableTimeout, minDisposableTimeout},
		{"drain", o.node.DrainDelay, 0},
	} {
		if atLeast.value < atLeast.least {
			return cli.Usagef("--%s %s: must be at least %s", atLeast.flag, atLeast.value, atLeast.least)
		}
	}
	if factor := o.node.RaftMultiplier; factor < 1 || factor > cluster.MaxRaftMultiplier {
		return cli.Usagef("--raft-multiplier %d: must be from 1 to %d", factor, cluster.MaxRaftMultiplier)
	}
	if age := o.node.MaxConnectionAge; age != 0 && age < minConnectionAge {
		return cli.Usagef("--max-connection-age %s: must be at least %s, or 0 for no limit", age, minConnectionAge)
	}
	if err := o.validateSecurity(); err != nil {
		return err
	}
	if err := o.validateIssuers(); err != nil {
		return err
	}
	if err := o.validateLogs(); err != nil {
		return err
	}
	if err := o.backup.configure(&o.node); err != nil {
		return err
	}
	if o.node.TraceEndpoint != "" {
		if err := tracing.ValidateEndpoint(o.node.TraceEndpoint); err != nil {
			return cli.Usagef("--otlp-endpoint %s", err)
		}
	}
	var err error
	if o.node.TrustedProxies, err = ingress.ParseProxies(o.trustedProxies); err != nil {
		return cli.Usagef("--trusted-proxies: %s", err)
	}
	if o.node.ResourceTemplates, err = authzen.ParseTemplates(o.resourceTemplates); err != nil {
		return cli.Usagef("--authzen-resource: %s", err)
	}
	return o.validateAddresses()
}

// validateForming checks the flags by which nodes form a cluster.
func (o *serveOptions) validateForming() error {
	switch expect := o.node.Expect; {
	case expect < 0 || expect > maxExpect:
		return cli.Usagef("--bootstrap-expect %d: a new cluster has 1 to %d voters, ideally 3 or 5; add more nodes as replicas", expect, maxExpect)
	case o.dev && expect > 1:
		return cli.Usagef("--dev starts a single-node cluster and cannot be combined with --bootstrap-expect %d", expect)
	case o.dev:
		o.node.Expect, o.node.NoRateLimits, o.node.DrainDelay = 1, true, 0
	case expect > 1 && len(o.node.Seeds) == 0:
		return cli.Usagef("--bootstrap-expect %d requires --join with the gossip address of at least one other node", expect)
	case expect > 0 && o.node.Replica:
		return cli.Usagef("--replica cannot be combined with --bootstrap-expect, because a new cluster has only voters: omit --bootstrap-expect, and run remit join")
	}
	if err := cmp.Or(o.validateDisposable(), o.validateJoinKey()); err != nil {
		return err
	}
	if o.clusterID != "" {
		id, err := uuid.Parse(o.clusterID)
		if err != nil || id == uuid.Nil {
			return cli.Usagef("invalid --cluster-id %q: remit status shows the cluster's ID", o.clusterID)
		}
		o.node.ClusterID, o.node.Expect = id, 0 // that cluster has begun
	}
	for _, seed := range o.node.Seeds {
		if host, port, err := net.SplitHostPort(seed); err != nil || host == "" || port == "" || port == "0" {
			return cli.Usagef("invalid --join %q: expected HOST:PORT, the gossip address of another node%s", seed, cli.AddressAdvice(seed))
		}
	}
	return nil
}

// validateDisposable checks the flags of disposable replicas.
func (o *serveOptions) validateDisposable() error {
	if o.replicaKey != "" {
		o.node.ReplicaKeys = splitKeys(o.replicaKey)
	}
	switch {
	case slices.ContainsFunc(o.node.ReplicaKeys, func(key string) bool { return len(key) < minReplicaKey || !nodeconfig.IsSendable(key) }):
		return cli.Usagef("invalid --replica-key: expected at least %d random ASCII characters; generate them with openssl rand -hex 32", minReplicaKey)
	case !o.node.Disposable:
		return nil
	case o.node.Expect > 0:
		return cli.Usagef("--disposable cannot be combined with --bootstrap-expect or --dev, because such a replica never starts a cluster")
	case o.node.JoinKey != "":
		return cli.Usagef("--disposable cannot be combined with --join-key, which has full access: use --replica-key")
	case len(o.node.Seeds) == 0 || o.replicaKey == "":
		return cli.Usagef("--disposable requires --join with the voters' gossip addresses, and the same --replica-key as they have")
	}
	return nil
}

// validateJoinKey checks the key with which a new node joins by itself.
func (o *serveOptions) validateJoinKey() error {
	switch {
	case o.node.JoinKey == "":
		return nil
	case o.dev:
		return cli.Usagef("--dev starts a single-node cluster and cannot be combined with --join-key")
	case len(o.node.Seeds) == 0:
		return cli.Usagef("--join-key requires --join with the gossip address of at least one node in the cluster")
	case !nodeconfig.IsSendable(o.node.JoinKey):
		return cli.Usagef("invalid --join-key: a key contains only printable ASCII characters, without spaces")
	}
	return nil
}

// validateSecurity checks the certificates and the gossip keys.
func (o *serveOptions) validateSecurity() error {
	if err := o.validateOwnCertificate(); err != nil {
		return err
	}
	switch given := o.tls.CertFile != ""; {
	case o.tls.CAKeyFile != "":
		o.node.TLS = &o.tls
	case given != (o.tls.KeyFile != ""), given && o.tls.CAFile == "":
		return cli.Usagef("--tls-cert, --tls-key and --tls-ca must be used together")
	case given: // an authority alone is that of the user commands, in the same environment
		o.node.TLS = &o.tls
	}
	return o.validateGossipKeys()
}

// validateOwnCertificate checks the flags of a node that makes its certificate itself.
func (o *serveOptions) validateOwnCertificate() error {
	switch makes := o.tls.CAKeyFile != ""; {
	case makes && (o.tls.CertFile != "" || o.tls.KeyFile != ""):
		return cli.Usagef("--tls-ca-key makes the node issue its own certificate, so it cannot be combined with --tls-cert and --tls-key")
	case makes && o.tls.CAFile == "":
		return cli.Usagef("--tls-ca-key requires --tls-ca, the certificate of the same CA")
	case !makes && len(o.tls.Hosts) > 0:
		return cli.Usagef("--tls-hosts applies only to a certificate that the node issues itself, with --tls-ca and --tls-ca-key: create a new certificate with remit cert node --host, or omit --tls-hosts")
	}
	for i, host := range o.tls.Hosts {
		o.tls.Hosts[i] = cli.BareHost(host)
		if err := wire.CheckHost(o.tls.Hosts[i]); err != nil {
			return cli.Usagef("--tls-hosts: %s", err)
		}
	}
	return nil
}

// validateLogs checks where changes and checks are written.
func (o *serveOptions) validateLogs() (err error) {
	if o.node.AuditLog, err = o.logTarget("audit-log", o.auditLog, "changes"); err != nil {
		return err
	}
	if o.node.Decisions.Target, err = o.logTarget("decision-log", o.decisionLog, "checks"); err != nil {
		return err
	}
	if o.decisionLog == o.auditLog && o.decisionLog != "" {
		return cli.Usagef("--audit-log and --decision-log are both %s, so their lines would be interleaved: use separate targets", o.auditLog)
	}
	if d := o.node.Decisions; o.decisionLog == "" && (d.DeniedOnly || len(d.Permissions) > 0 || d.OneIn != 1) {
		return cli.Usagef("--decision-log is required: the other --decision-log flags only filter it")
	}
	if o.node.Decisions.OneIn < 1 {
		return cli.Usagef("--decision-log-one-in %d: must be at least 1; 1 logs every check, and 100 logs one in a hundred", o.node.Decisions.OneIn)
	}
	return nil
}

func (o *serveOptions) logTarget(flag, text, what string) (target auditlog.Target, err error) {
	if text == "" {
		return target, nil
	}
	if target, err = auditlog.ParseTarget(text); err != nil {
		return target, cli.Usagef("--%s: %s", flag, err)
	}
	if host := target.Host(); host != "" && !o.node.Insecure && !api.IsLoopback(host) {
		return target, cli.Usagef("--%s %q sends all %s to another machine without encryption: send them to a local process "+
			"that encrypts them, or allow it with --insecure", flag, text, what)
	}
	return target, nil
}
