//go:build !windows

package operate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/cli/nodeconfig"
	"github.com/remit-io/remit/internal/recovery/impact"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/node"
	"github.com/remit-io/remit/server/seed"
)

// A restoring is one run of remit recover snapshot.
type restoring struct {
	node        node.RestoreConfig
	certFile    string
	memoryLimit uint64 // MiB
	output      cli.Format
	source      backupsource.Source
	backupURL   string
	dryRun      bool
	hold        bool
	regained    *impact.Report
}

// NewRecoverSnapshotCommand returns the command that prepares a data directory from a backup. It shares its settings with remit serve.
func NewRecoverSnapshotCommand() *cobra.Command {
	r := &restoring{}
	cmd := &cobra.Command{
		Use:   "snapshot FILE",
		Short: "Start a new cluster from a snapshot or a continuous backup",
		Long: `Prepares the data directory of the first node of a new cluster from a snapshot. Unlike remit snapshot
restore, it has no size limit, and needs only as much memory as the node will. If FILE is -, the
snapshot is read from standard input. FILE can also be the URL or directory of a continuous backup,
which is restored to its newest state, or to the time or revision in --at.

1. Run this command on the new node's machine, with an empty data directory.
2. Start the node. The cluster is on hold: run remit recover revocations, and then remit release.
3. Start the other nodes with empty data directories, and add them with remit join.

The cluster gets a new ID, so earlier revision tokens are invalid. A cluster key is added: the one in
REMIT_ROOT_KEY, or else a random one, which is printed to standard output and is shown only once. The
other API keys in the snapshot may have been invalidated since, so they can only take access away
until remit recover revocations has run.

The command first prints the time after which writes are lost. If the continuous backup has later
writes, it lists the revoked access that would come back. To revoke that access again, run remit recover
revocations.

If the snapshot is corrupt or does not fit in memory, nothing is written.`,
		Example: `  remit recover snapshot backup.remit --data-dir /var/lib/remit
  remit recover snapshot backup.remit --data-dir /var/lib/remit --tls-cert /etc/remit/node1.pem
  remit recover snapshot s3://bucket/remit --private-key backup.key --data-dir /var/lib/remit
  gunzip < backup.remit.gz | remit recover snapshot - --data-dir /var/lib/remit`,
		Args: cli.ExactArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error { return r.run(cmd, args[0]) },
	}
	flags := cmd.Flags()
	flags.StringVar(&r.node.DataDir, "data-dir", "", "data `directory` of the new node; created if it does not exist")
	flags.StringVar(&r.certFile, "tls-cert", "", "PEM `file` with the certificate that the node will use, which determines its ID")
	flags.StringVar(&r.node.RootKey, "root-key", "", "`secret` of the cluster key to add, random by default; prefer the environment variable, because other users can see flags")
	flags.BoolVar(&r.node.NoRateLimits, "no-rate-limits", false, "start the cluster without the snapshot's cluster-wide rate limits")
	flags.Uint64Var(&r.memoryLimit, "memory-limit", 0, "memory limit in `MiB`; defaults to what the machine, the cgroup and GOMEMLIMIT allow")
	flags.Var((*nodeconfig.MaxLevel)(&r.node.MaxLevel), "max-level", "start the cluster at this `level` instead of the highest; set it for remit serve too")
	flags.StringVar(&r.backupURL, "backup-url", "", "compare a snapshot file with the continuous backup at this `URL` or directory")
	flags.BoolVar(&r.dryRun, "dry-run", false, "show who would regain access, without writing anything")
	addHoldFlag(cmd, &r.hold)
	cli.OfferEnv(flags, "backup-url", "tls-cert", "root-key", "no-rate-limits", "memory-limit", "max-level")
	cli.MarkFiles(flags, "tls-cert")
	r.source.AddFlags(cmd)
	cli.AddOutputFlag(cmd, &r.output)
	cli.MarkDirectory(cmd, "data-dir")
	return cmd
}

// complete validates the flags, and derives the rest of the configuration from them.
func (r *restoring) complete(cmd *cobra.Command) (err error) {
	if r.node.DataDir == "" && !r.dryRun {
		return cli.Usagef("--data-dir is required: specify the new node's data directory")
	}
	if err := nodeconfig.ValidateMemoryLimit(r.memoryLimit); err != nil {
		return err
	}
	if r.node.RootKey != "" {
		if err := nodeconfig.ValidateRootKey(r.node.RootKey); err != nil {
			return err
		}
	}
	if r.certFile != "" {
		if r.node.NodeID, err = wire.NodeIDIn(r.certFile); err != nil {
			return cli.Usagef("--tls-cert: %v", err)
		}
	}
	r.node.NoHold = !r.hold
	r.node.Logger = slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	r.node.MemoryLimit = nodeconfig.LimitMemory(r.memoryLimit<<20, r.node.Logger)
	return nil
}

func (r *restoring) run(cmd *cobra.Command, path string) error {
	if err := r.complete(cmd); err != nil {
		return err
	}
	generated := ""
	if r.node.RootKey == "" {
		generated, _ = seed.NewSecret()
		r.node.RootKey = generated
	}
	isContinuous, err := r.source.IsContinuous(path)
	if err != nil {
		return err
	}
	if isContinuous {
		r.backupURL = path
	}
	if r.dryRun {
		return r.preview(cmd, path)
	}
	var name string
	var loadErr error
	state, err := node.RestoreState(cmd.Context(), func() (state *fsm.State, _ error) {
		state, name, loadErr = r.load(cmd, path)
		return state, loadErr
	}, r.node)
	if err != nil {
		return cmp.Or(loadErr, r.explain(cmp.Or(name, nameOfSource(path, isContinuous)), err))
	}
	if r.output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), struct {
			DataDir   string                        `json:"data_dir"`
			ClusterID string                        `json:"cluster_id"`
			Epoch     string                        `json:"epoch"`
			Revision  uint64                        `json:"revision"`
			Key       string                        `json:"key,omitempty"`
			Regained  *clusterv1.LiftedRestrictions `json:"regained,omitempty"`
			*impact.Report
		}{r.node.DataDir, state.Cluster.String(), state.Epoch.String(), state.Revision, generated, r.lifted(), r.regained})
	}
	done := fmt.Sprintf("restored %s as cluster %s, whose only member is the node in %s", name, state.Cluster, cli.Name(r.node.DataDir))
	const next = "Start the node on this data directory. Then start the others, and add each with remit join THIS_NODE:GOSSIP_PORT --addr NEW_NODE:GRPC_PORT."
	if generated == "" {
		cmd.PrintErrln(done + "\n" + next)
		return nil
	}
	keys := "The API keys in the backup work again, with the secrets that they had.\nA new cluster key was also added."
	if r.hold {
		keys = "The API keys in the backup can only take access away until the revocations are repeated.\nUse this new cluster key until then."
	}
	return cli.PrintSecret(cmd, generated, done+"\n"+keys, "rm -r "+cli.ShellPath(r.node.DataDir), next)
}

func (r *restoring) preview(cmd *cobra.Command, path string) error {
	_, name, err := r.load(cmd, path)
	if err != nil {
		return err
	}
	if r.output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), struct {
			Regained *clusterv1.LiftedRestrictions `json:"regained,omitempty"`
			*impact.Report
		}{r.lifted(), r.regained})
	}
	return cli.Printf(cmd, "dry run: would restore %s\n", name)
}

// lifted returns the flat list of the access that returns, or nil if nothing was compared.
func (r *restoring) lifted() *clusterv1.LiftedRestrictions {
	if r.regained == nil {
		return nil
	}
	return r.regained.Lifted
}

func nameOfSource(path string, isContinuous bool) string {
	if isContinuous {
		return "the backup" // a URL may contain a secret
	} else if path == "-" {
		return "standard input"
	}
	return cli.Name(path)
}

// load reads and compares the state to restore. It also returns a description of the source.
func (r *restoring) load(cmd *cobra.Command, path string) (state *fsm.State, name string, err error) {
	if isContinuous, _ := r.source.IsContinuous(path); isContinuous { // run has seen its error
		loaded, err := r.source.Load(cmd, path, fsm.ID{})
		if err != nil {
			return nil, "", err
		}
		state, name = loaded.State, loaded.String()
	} else {
		name = nameOfSource(path, false)
		if state, err = r.readFile(cmd, path, name); err != nil {
			return nil, "", err
		}
	}
	r.regained = r.compareRestored(cmd, r.backupURL, state)
	return state, name, nil
}

func (r *restoring) readFile(cmd *cobra.Command, path, name string) (*fsm.State, error) {
	in := cmd.InOrStdin()
	if path != "-" {
		file, err := cli.Await(cmd, cli.PipeNotice(path, "writes to", path), func() (*os.File, error) { return os.Open(path) })
		if err != nil {
			return nil, &cli.Failure{Message: fmt.Sprintf("cannot read the snapshot: %v", err), Cause: err}
		}
		defer func() { _ = file.Close() }() // it is only read
		in = file
	}
	if cli.IsTerminal(in) {
		return nil, &cli.Failure{Message: fmt.Sprintf("a snapshot is binary data, and %s is a terminal", name), Hint: "specify a file name, or use a pipe"}
	}
	state, err := node.ReadBackup(cmd.Context(), &meteredReader{in, cli.NewMeter(cmd, "read", 0)}, r.node.MemoryLimit)
	if err != nil {
		return nil, r.explain(name, err)
	}
	return state, nil
}

func (r *restoring) explain(name string, err error) error {
	failed := &cli.Failure{Message: fmt.Sprintf("%s was not restored: %v", name, err), Cause: err}
	switch {
	case errors.Is(err, fsm.ErrNoRoom):
		failed.Message = fmt.Sprintf("%s was not restored: its data does not fit in %d MiB of memory", name, r.node.MemoryLimit>>20)
		failed.Hint = "use a machine with more memory, or raise --memory-limit"
	case errors.Is(err, fsm.ErrUpgrade):
		failed.Hint = "use the version of remit that wrote the snapshot, or a newer one; remit snapshot inspect tells whether it is corrupt"
	}
	return failed
}

// A meteredReader reports its progress.
type meteredReader struct {
	r     io.Reader
	meter *cli.Meter
}

// Read implements io.Reader.
func (m *meteredReader) Read(to []byte) (int, error) {
	n, err := m.r.Read(to)
	m.meter.Add(n)
	return n, err
}
