// Package setup has the commands that write what a new node starts with: its settings and certificates.
package setup

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/internal/cli"
)

// NewCommand returns the command that writes all files of a new cluster.
func NewCommand() *cobra.Command {
	var (
		dir     string
		more    []string
		backups backupSettings
	)
	cmd := &cobra.Command{
		Use:   "setup HOST...",
		Short: "Generate the configuration and certificates for a new cluster",
		Long: `Generates all the files that the nodes of a new cluster need: configuration, secrets and
certificates. Pass the address of each node, usually three. The command does not contact them.

The output directory has one subdirectory per node. Copy its files to /etc/remit on that machine,
and start the service. client.env contains the CLI settings and the root key. Store the output
directory securely, because it gives full access to the cluster.

Each node writes an audit log to /var/log/remit/audit.jsonl. Copy it off the machines continuously,
because a recovery repeats lost revocations from it.

--backup-url turns on continuous backups. Unless you pass --backup-public-key, the command generates
a key pair. Nodes get only the public key. Keep a copy of backup-private-key.txt, because backups
cannot be restored without it.`,
		Example: `  remit setup 10.0.0.1 10.0.0.2 10.0.0.3
  remit setup node1.example.com node2.example.com node3.example.com --host remit.example.com
  remit setup 10.0.0.1 10.0.0.2 10.0.0.3 --backup-url s3://bucket/remit`,
		Args: cli.MinArgs("HOST"),
		RunE: func(cmd *cobra.Command, hosts []string) error {
			hosts, err := setupHosts(hosts)
			if err != nil {
				return err
			}
			if len(more) > 0 {
				if err := checkHosts(more); err != nil {
					return err
				}
			}
			if err := backups.prepare(cmd); err != nil {
				return err
			}
			if dir == "" {
				return cli.Usagef("--dir must not be empty")
			}
			if err := os.Mkdir(dir, 0o700); errors.Is(err, fs.ErrExist) {
				return &cli.Failure{
					Message: fmt.Sprintf("%s already exists and was not overwritten", cli.Name(dir)),
					Hint:    "use another --dir; to add a node to a cluster, see remit cert node and remit join",
					Cause:   err,
				}
			} else if err != nil {
				return err
			}
			if err := writeCluster(dir, hosts, more, &backups); err != nil {
				return errors.Join(err, os.RemoveAll(dir)) // it is new, so there is nothing else in it
			}
			out := &strings.Builder{}
			for i, host := range hosts {
				fmt.Fprintf(out, "wrote %s: copy its files to /etc/remit on %s\n", cli.Name(filepath.Join(dir, setupName(i))), host)
			}
			client := filepath.Join(dir, "client.env")
			fmt.Fprintf(out, "wrote %s, which contains the root key: it gives full access\n", cli.Name(client))
			fmt.Fprintf(out, "wrote %s: anyone who has it can add nodes\n", cli.Name(filepath.Join(dir, authorityName+"-key.pem")))
			backups.describe(out, dir)
			fmt.Fprintf(out, "next, once the nodes are running: . %s && %s\n", cli.ShellPath(client), cli.Command("members", nil))
			return cli.Printf(cmd, "%s", out)
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "cluster", "output `directory` to create")
	cmd.Flags().StringArrayVar(&more, "host", nil, "additional host `name` or address that clients use for all nodes, such as a load balancer's; can be repeated")
	backups.addFlags(cmd)
	cli.MarkDirectory(cmd, "dir")
	return cmd
}

func setupName(i int) string { return fmt.Sprintf("node%d", i+1) }

// setupHosts checks the addresses of the nodes. Each node listens at its own, so no two can be the same.
func setupHosts(args []string) (hosts []string, err error) {
	for _, arg := range args {
		host := cli.BareHost(arg)
		if err := wire.CheckHost(host); err != nil {
			return nil, cli.Usagef("%s", err)
		}
		if slices.Contains(hosts, host) {
			return nil, cli.Usagef("HOST %s is listed twice: each node needs its own address", host)
		}
		hosts = append(hosts, host)
	}
	return hosts, nil
}

// nodeSettings are the settings of one node, in the order in which somebody reads them.
var nodeSettings = template.Must(template.New("").Parse(`# Configuration of the remit node on this machine. After a change, run: systemctl restart remit
# All settings: https://github.com/remit-io/remit/blob/main/docs/reference/configuration.md
# Error messages refer to settings by flag name: --grpc-addr is REMIT_GRPC_ADDR.

# Specific to this node
REMIT_NODE_NAME={{.Name}}
REMIT_HTTP_ADDR={{.Host}}:7600
REMIT_GRPC_ADDR={{.Host}}:7601
REMIT_RAFT_ADDR={{.Host}}:7602
REMIT_GOSSIP_ADDR={{.Host}}:7603
REMIT_TLS_CERT=/etc/remit/{{.Name}}.pem
REMIT_TLS_KEY=/etc/remit/{{.Name}}-key.pem

# The same on all nodes
REMIT_TLS_CA=/etc/remit/ca.pem
REMIT_JOIN={{range $i, $host := .Hosts}}{{if $i}},{{end}}{{$host}}:7603{{end}}
REMIT_GOSSIP_KEY={{.GossipKey}}
# A recovery repeats lost revocations from this file. Have a log collector copy it off the machine.
# The package creates its directory. Without the package, create it for the user that runs the node.
REMIT_AUDIT_LOG=/var/log/remit/audit.jsonl
{{.Backups}}
# A node ignores these two once it has belonged to a cluster. The root key itself is only in client.env.
REMIT_BOOTSTRAP_EXPECT={{len .Hosts}}
REMIT_ROOT_KEY_HASH={{printf "%x" .RootKeyHash}}
`))

// writeCluster fills the folder of a new cluster. Clients may call any node by the names in more, too.
func writeCluster(dir string, hosts, more []string, backups *backupSettings) error {
	all := &certificateFiles{dir: dir, days: authorityDays}
	if _, err := all.writeAuthority(); err != nil {
		return err
	}
	authority, err := wire.ReadAuthority(all.certificate(authorityName), all.key(authorityName))
	if err != nil {
		return err
	}
	authorityPEM, err := os.ReadFile(all.certificate(authorityName))
	if err != nil {
		return err
	}

	var secrets [2][32]byte
	for i := range secrets {
		rand.Read(secrets[i][:])
	}
	settings := struct {
		Name, Host, GossipKey, RootKey, Backups string
		Hosts                                   []string
		RootKeyHash                             [sha256.Size]byte
	}{GossipKey: base64.StdEncoding.EncodeToString(secrets[0][:]), RootKey: hex.EncodeToString(secrets[1][:])}
	settings.RootKeyHash = sha256.Sum256([]byte(settings.RootKey))
	settings.Backups = backups.nodeSettings()
	for _, host := range hosts {
		settings.Hosts = append(settings.Hosts, strings.TrimSuffix(net.JoinHostPort(host, ""), ":")) // IPv6 in brackets
	}
	for i, host := range hosts {
		settings.Name, settings.Host = setupName(i), settings.Hosts[i]
		node := &certificateFiles{dir: filepath.Join(dir, settings.Name), days: certificateDays}
		certificate, err := node.signedTemplate(settings.Name)
		if err != nil {
			return err
		}
		wire.MakeNode(certificate, uuid.New(), append([]string{host}, more...))
		if err := node.write(settings.Name, certificate, authority); err != nil {
			return err
		}
		if err := os.WriteFile(node.certificate(authorityName), authorityPEM, 0o644); err != nil {
			return err
		}
		text := &bytes.Buffer{}
		if err := nodeSettings.Execute(text, settings); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(node.dir, "remit.env"), text.Bytes(), 0o600); err != nil {
			return err
		}
	}

	ca, err := filepath.Abs(all.certificate(authorityName)) // for use in any folder
	if err != nil {
		return err
	}
	client := fmt.Sprintf("export REMIT_ADDR=%s\nexport REMIT_TLS_CA=%s\nexport REMIT_KEY=%s\n",
		cli.ScriptWord(strings.Join(settings.Hosts, ":7601,")+":7601"), cli.ScriptWord(ca), settings.RootKey)
	if backups.privateKey != nil {
		path := filepath.Join(filepath.Dir(ca), privateKeyFile)
		if err := os.WriteFile(path, backups.privateKey, 0o600); err != nil {
			return err
		}
		client += "export REMIT_BACKUP_PRIVATE_KEY_FILE=" + cli.ScriptWord(path) + "\n"
	}
	return os.WriteFile(filepath.Join(dir, "client.env"), []byte(client), 0o600)
}
