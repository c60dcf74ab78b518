package setup

import (
	"crypto/x509"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/internal/cli"
)

// A certifiedNode is a node that has a certificate in the directory.
type certifiedNode struct {
	id uuid.UUID
	// stems are the paths of its certificates without ".pem". There are several if remit cert node --id has issued one under another name.
	// All are renewed together, so that none from a retired CA remains.
	stems  []string
	hosts  []string  // of the latest certificate
	issued time.Time // and its start
}

func (n *certifiedNode) name() string { return filepath.Base(n.stems[0]) }

func (n *certifiedNode) isNamed(name string) bool {
	return name == n.id.String() || slices.ContainsFunc(n.stems, func(stem string) bool { return filepath.Base(stem) == name })
}

func newCertRenewCommand() *cobra.Command {
	var (
		dir   string
		days  int
		hosts []string
	)
	cmd := &cobra.Command{
		Use:   "renew [NODE...]",
		Short: "Renew node certificates",
		Long: `Replaces the certificates and private keys of nodes, in the directory of remit setup or remit cert.
NODE is a node's ID, or the name of its files. Without one, the command renews all nodes. Each keeps
its ID and hosts, and no certificate is valid for longer than the CA.

Copy the files over the old ones on each machine. The node reloads them within a second, without a
restart.`,
		Example: `  remit cert renew --dir cluster
  remit cert renew node1 --dir cluster --host 10.0.1.1 --host remit.example.com`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			if len(hosts) > 0 {
				if len(names) != 1 {
					return cli.Usagef("--host requires exactly one NODE")
				}
				if err := checkHosts(hosts); err != nil {
					return err
				}
			}
			d, err := openDirectory(dir)
			if err != nil {
				return err
			}
			a, err := d.readSigner(cmd)
			if err != nil {
				return err
			}
			nodes, err := d.selectNodes(names)
			if err != nil {
				return err
			}
			if len(hosts) > 0 {
				nodes[0].hosts = hosts
			}
			var files update
			out := &strings.Builder{}
			if err := d.copyToNodes(a, &files); err != nil {
				return err
			}
			if err := d.renew(a, nodes, days, &files, out); err != nil {
				return err
			}
			if err := files.apply(); err != nil {
				return err
			}
			return cli.Printf(cmd, "%s", out)
		},
	}
	addDirectoryFlag(cmd, &dir)
	cmd.Flags().IntVar(&days, "days", certificateDays, "`number` of days for which the certificates are valid")
	cmd.Flags().StringArrayVar(&hosts, "host", nil, "host `name` or IP address of the node, in place of all that it has; can be repeated")
	return cmd
}

// readSigner is readAuthority for a command that is no step of the CA's rotation.
func (d *directory) readSigner(cmd *cobra.Command) (*authority, error) {
	if d.state.CA.Incomplete {
		return nil, d.interrupted(caCommand, d.state.CA.progress)
	}
	return d.readAuthority(cmd)
}

// readNodes finds the node certificates: those of remit setup in the nodes' subdirectories, then those of remit cert node.
func (d *directory) readNodes() (nodes []*certifiedNode, err error) {
	for _, dir := range slices.Concat(d.nodeDirs, []string{d.path}) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			path := filepath.Join(dir, entry.Name())
			stem, isPEM := strings.CutSuffix(path, ".pem")
			if !isPEM {
				continue
			}
			chain, err := wire.ReadCertificates(path)
			hasKey := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == filepath.Base(stem)+"-key.pem" })
			if err != nil && hasKey {
				return nil, fmt.Errorf("%w: copy the file back from its node, or remove it", err)
			}
			if err != nil {
				continue // a key, or an unrelated file
			}
			if id, err := wire.NodeIDIn(path); err == nil {
				nodes = addCertificate(nodes, id, stem, chain[0])
			}
		}
	}
	return nodes, nil
}

func addCertificate(nodes []*certifiedNode, id uuid.UUID, stem string, certificate *x509.Certificate) []*certifiedNode {
	i := slices.IndexFunc(nodes, func(n *certifiedNode) bool { return n.id == id })
	if i < 0 {
		i = len(nodes)
		nodes = append(nodes, &certifiedNode{id: id})
	}
	n := nodes[i]
	n.stems = append(n.stems, stem)
	if !certificate.NotBefore.Before(n.issued) {
		n.issued = certificate.NotBefore
		n.hosts = hostsOf(certificate)
	}
	return nodes
}

// selectNodes returns the nodes with these names, or all without a name.
func (d *directory) selectNodes(names []string) ([]*certifiedNode, error) {
	nodes, err := d.readNodes()
	if err != nil {
		return nil, err
	}
	const hint = "remit cert node issues one; pass the node's ID with --id"
	if len(nodes) == 0 {
		return nil, &cli.Failure{Message: cli.Name(d.path) + " has no node certificate", Hint: hint}
	}
	if len(names) == 0 {
		return nodes, nil
	}
	var selected []*certifiedNode
	for _, name := range names {
		matches := slices.DeleteFunc(slices.Clone(nodes), func(n *certifiedNode) bool { return !n.isNamed(name) })
		switch {
		case len(matches) == 0:
			all := cli.NameList(cli.Map(nodes, (*certifiedNode).name))
			message := fmt.Sprintf("%s has no certificate of %s, only of %s", cli.Name(d.path), cli.Name(name), all)
			return nil, &cli.Failure{Message: message, Hint: hint}
		case len(matches) > 1:
			return nil, cli.Usagef("%s is the name of the nodes %s and %s: use an ID", cli.Name(name), matches[0].id, matches[1].id)
		case !slices.Contains(selected, matches[0]):
			selected = append(selected, matches[0])
		}
	}
	return selected, nil
}

// renewAll renews every node certificate. There are none if the nodes issue their own.
func (d *directory) renewAll(a *authority, files *update, out io.Writer) error {
	nodes, err := d.readNodes()
	if err != nil {
		return err
	}
	return d.renew(a, nodes, certificateDays, files, out)
}

func (d *directory) renew(a *authority, nodes []*certifiedNode, days int, files *update, out io.Writer) error {
	caEnd := a.signer.Leaf.NotAfter
	if time.Now().After(caEnd) {
		return &cli.Failure{
			Message: "the CA expired on " + day(caEnd),
			Hint:    "replace it with " + d.stepCommand(caCommand, d.state.CA.next()),
		}
	}
	for _, n := range nodes {
		template, err := (&certificateFiles{dir: d.path, days: days}).template(n.name())
		if err != nil {
			return err
		}
		if template.NotAfter.After(caEnd) {
			template.NotAfter = caEnd
		}
		wire.MakeNode(template, n.id, n.hosts)
		made, err := wire.Sign(template, a.signer)
		if err != nil {
			return err
		}
		key, err := encodeKey(&made)
		if err != nil {
			return err
		}
		for _, stem := range n.stems {
			files.addSecret(stem+"-key.pem", key)
			files.addPublic(stem+".pem", encodeCertificates(made.Leaf))
		}
		fmt.Fprintf(out, "wrote %s and %s, valid until %s: copy both to the node at %s\n",
			cli.Name(n.stems[0]+".pem"), cli.Name(n.stems[0]+"-key.pem"), day(template.NotAfter), strings.Join(n.hosts, ", "))
	}
	return nil
}
