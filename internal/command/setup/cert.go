package setup

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/internal/cli"
)

const (
	authorityName = "ca"
	defaultFolder = "certs"
	authorityDays = 3650
	// certificateDays is how long the certificates of nodes and clients are valid.
	certificateDays = 365
	maxDays         = 100 * 365
)

// certificateName is what a name may be: it becomes that of files.
var certificateName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// certificateFiles are the flags of all commands that make a certificate.
type certificateFiles struct {
	dir  string
	days int
}

func (f *certificateFiles) addFlags(cmd *cobra.Command, days int) {
	cmd.Flags().StringVar(&f.dir, "dir", defaultFolder, "output `directory`; created if it does not exist")
	cmd.Flags().IntVar(&f.days, "days", days, "`number` of days for which the certificate is valid")
	cli.MarkDirectory(cmd, "dir")
}

// sameFolder are the flags with which another command works in this folder.
func (f *certificateFiles) sameFolder() []string {
	if f.dir == defaultFolder {
		return nil
	}
	return []string{"--dir", f.dir}
}

// certificate and key are the paths of the two files of a name.
func (f *certificateFiles) certificate(name string) string { return filepath.Join(f.dir, name+".pem") }

func (f *certificateFiles) key(name string) string { return filepath.Join(f.dir, name+"-key.pem") }

// NewCertCommand returns the commands that make certificates.
func NewCertCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cert",
		Short: "Create TLS certificates for a cluster",
		Long: `Creates a certificate authority (CA) and certificates signed by it, as PEM files. Nodes that have
certificates use mutual TLS: they encrypt their connections, and accept only peers that also have a
certificate.

You can also use your own CA. A node certificate must be valid for both server and client
authentication, and must contain exactly one URI, remit://node/ID, where ID is the node's ID.`,
		Example: `  remit cert ca
  remit cert node --name node1 --host node1.example.com --host 192.0.2.1`,
	}
	return cli.CommandGroup(cmd, newCertAuthorityCommand(), newCertNodeCommand(), newCertClientCommand(), newCertRenewCommand())
}

func newCertAuthorityCommand() *cobra.Command {
	f := &certificateFiles{}
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Create a certificate authority (CA)",
		Long: `Creates a certificate authority: the certificate ca.pem and the private key ca-key.pem. Use a
separate CA for each cluster.

Store the key securely, because anyone who has it can add a node to the cluster. Nodes need it only
if they issue their own certificates (remit serve --tls-ca-key).`,
		Example: `  remit cert ca
  remit cert ca --dir /etc/remit/certs --days 1825`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			end, err := f.writeAuthority()
			if err != nil {
				return err
			}
			next := append([]string{"--name", "NAME", "--host", "HOST"}, f.sameFolder()...)
			return cli.Printf(cmd, `wrote %s, the CA certificate, valid until %s: every node and client needs it
wrote %s, its private key: store it securely, not on the nodes
next: %s, once for each node
`, cli.Name(f.certificate(authorityName)), day(end), cli.Name(f.key(authorityName)),
				cli.Command("cert node", nil, next...))
		},
	}
	f.addFlags(cmd, authorityDays)
	return cmd
}

func newCertNodeCommand() *cobra.Command {
	f := &certificateFiles{}
	var (
		name, id string
		hosts    []string
	)
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Create a node certificate",
		Long: `Creates a certificate for one node, signed by the CA in the output directory. The certificate
contains the node's ID, and a new node adopts that ID. For a node that already has data, pass its
existing ID with --id; remit members shows it.

With --id and without --host, the certificate has the hosts of that node's latest certificate in --dir
or its subdirectories. To replace a certificate that is in --dir, use remit cert renew.`,
		Example: `  remit cert node --name node1 --host node1.example.com --host 192.0.2.1
  remit cert node --name node2 --host 192.0.2.2 --id 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			template, err := f.signedTemplate(name)
			if err != nil {
				return err
			}
			node := uuid.New()
			if cmd.Flags().Changed("id") {
				if node, err = uuid.Parse(id); err != nil || node.String() != id || node == uuid.Nil {
					return cli.Usagef("invalid --id %q: expected a node ID, which is a UUID such as %s", id, uuid.New())
				}
			}
			previousFile, previousHosts := f.latestHosts(node)
			if len(hosts) == 0 {
				hosts = previousHosts
			}
			if err := checkHosts(hosts); err != nil {
				return err
			}
			wire.MakeNode(template, node, hosts)
			if err := f.sign(name, template); err != nil {
				return err
			}
			for _, host := range previousHosts {
				if template.VerifyHostname(host) != nil {
					fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s is also valid for %s, and the new certificate is not: if clients use it, create another with --host %s added\n",
						cli.Name(previousFile), cli.Name(host), cli.ShellWord(host))
				}
			}
			authority, certificate, key := f.certificate(authorityName), f.certificate(name), f.key(name)
			return cli.Printf(cmd, `wrote %s, the certificate of node %s for %s, valid until %s
wrote %s, its private key: copy it only to this node
next: %s
Clients reach the node as %s, with --tls-ca %s.
`, cli.Name(certificate), node, strings.Join(hosts, ", "), day(template.NotAfter), cli.Name(key),
				cli.Command("serve", nil, "--tls-cert", certificate, "--tls-key", key, "--tls-ca", authority),
				strings.Join(hosts, " or "), cli.ShellWord(authority))
		},
	}
	cmd.Flags().StringVar(&name, "name", "node", "`name` to use for the files and in the certificate")
	cmd.Flags().StringArrayVar(&hosts, "host", nil, "host `name` or IP address that clients use to reach the node; can be repeated")
	cmd.Flags().StringVar(&id, "id", "", "node `id`; random by default")
	f.addFlags(cmd, certificateDays)
	return cmd
}

func newCertClientCommand() *cobra.Command {
	f := &certificateFiles{}
	var name string
	cmd := &cobra.Command{
		Use:   "client",
		Short: "Create a client certificate",
		Long: `Creates a client certificate, signed by the CA in the output directory. Nodes do not request client
certificates, but a proxy in front of them might. A client certificate cannot be used to
authenticate as a node.`,
		Example: `  remit cert client --name ci
  remit cert client --name ci --days 30`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if name == "" {
				return cli.Usagef("--name is required: specify the client's name")
			}
			template, err := f.signedTemplate(name)
			if err != nil {
				return err
			}
			template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
			if err := f.sign(name, template); err != nil {
				return err
			}
			return cli.Printf(cmd, "wrote %s, the client certificate, valid until %s\nwrote %s, its private key: give it only to %s\n",
				cli.Name(f.certificate(name)), day(template.NotAfter), cli.Name(f.key(name)), name)
		},
	}
	cmd.Flags().StringVar(&name, "name", "", "`name` to use for the files and the client")
	f.addFlags(cmd, certificateDays)
	return cmd
}

// latestHosts finds the latest certificate of a node in the directory, or one level below, where remit setup puts it.
func (f *certificateFiles) latestHosts(node uuid.UUID) (file string, hosts []string) {
	var latest *x509.Certificate
	dir := os.DirFS(f.dir)
	below, _ := fs.Glob(dir, "*/*.pem") // only a malformed pattern is an error
	beside, _ := fs.Glob(dir, "*.pem")
	for _, name := range slices.Concat(below, beside) {
		if strings.HasSuffix(name, "-key.pem") {
			continue
		}
		text, _ := fs.ReadFile(dir, name) // an unrelated file must not prevent a renewal
		block, _ := pem.Decode(text)
		if block == nil {
			continue
		}
		found, err := x509.ParseCertificate(block.Bytes)
		if err != nil || len(found.URIs) != 1 || found.URIs[0].String() != wire.NodeURI(node).String() {
			continue
		}
		if latest == nil || !found.NotBefore.Before(latest.NotBefore) {
			latest, file = found, filepath.Join(f.dir, name)
		}
	}
	if latest == nil {
		return "", nil
	}
	return file, hostsOf(latest)
}

func hostsOf(certificate *x509.Certificate) (hosts []string) {
	for _, ip := range certificate.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return append(hosts, certificate.DNSNames...)
}

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// template is what all certificates have in common.
func (f *certificateFiles) template(subject string) (*x509.Certificate, error) {
	if f.days < 1 || f.days > maxDays {
		return nil, cli.Usagef("--days %d: must be from 1 to %d", f.days, maxDays)
	}
	if f.dir == "" {
		return nil, cli.Usagef("--dir must not be empty")
	}
	return wire.NewTemplate(subject, time.Now().AddDate(0, 0, f.days))
}

// writeAuthority makes the authority of the folder, and says until when it is valid.
func (f *certificateFiles) writeAuthority() (end time.Time, err error) {
	template, err := f.authorityTemplate()
	if err != nil {
		return end, err
	}
	return template.NotAfter, f.write(authorityName, template, nil)
}

func (f *certificateFiles) authorityTemplate() (*x509.Certificate, error) {
	template, err := f.template("remit authority")
	if err != nil {
		return nil, err
	}
	template.IsCA = true
	template.BasicConstraintsValid = true
	template.MaxPathLenZero = true // it signs no other authority
	template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	return template, nil
}

// signedTemplate is template for a certificate that the authority signs.
func (f *certificateFiles) signedTemplate(name string) (*x509.Certificate, error) {
	if !certificateName.MatchString(name) {
		return nil, cli.Usagef("invalid --name %q: it is used in file names, so it must be 1 to 64 characters from A-Z a-z 0-9 . _ - and start with a letter or digit", name)
	}
	if name == authorityName {
		return nil, cli.Usagef("--name %s is reserved for the CA's files", name)
	}
	template, err := f.template(name)
	if err == nil {
		template.KeyUsage = x509.KeyUsageDigitalSignature
	}
	return template, err
}

// checkHosts checks the hosts by which clients reach the node.
func checkHosts(hosts []string) error {
	if len(hosts) == 0 {
		return cli.Usagef("--host is required: specify the host name or IP address that clients use to reach the node")
	}
	for i, host := range hosts {
		hosts[i] = cli.BareHost(host)
		if err := wire.CheckHost(hosts[i]); err != nil {
			return cli.Usagef("--host: %s", err)
		}
	}
	return nil
}

// sign makes a certificate signed by the authority of the folder.
func (f *certificateFiles) sign(name string, template *x509.Certificate) error {
	authority, err := wire.ReadAuthority(f.certificate(authorityName), f.key(authorityName))
	if errors.Is(err, fs.ErrNotExist) {
		return &cli.Failure{
			Message: fmt.Sprintf("no CA found in %s: %v", cli.Name(f.dir), err),
			Hint: cli.Command("cert ca", nil, f.sameFolder()...) +
				" creates one; if you already have one, specify its directory with --dir",
			Cause: err,
		}
	}
	if err != nil {
		return err
	}
	if template.NotAfter.After(authority.Leaf.NotAfter) {
		hint := "remit cert ca creates a new CA in another --dir"
		if left := int(time.Until(authority.Leaf.NotAfter).Hours() / 24); left > 0 {
			hint = fmt.Sprintf("use --days %d or less; ", left) + hint
		}
		return &cli.Failure{
			Message: fmt.Sprintf("the certificate would be valid until %s, but its CA is valid only until %s", day(template.NotAfter), day(authority.Leaf.NotAfter)),
			Hint:    hint,
		}
	}
	return f.write(name, template, authority)
}

// write makes a key and its certificate and puts both into files of their own.
// Without an authority the certificate is signed by the key itself.
func (f *certificateFiles) write(name string, template *x509.Certificate, authority *tls.Certificate) error {
	made, err := wire.Sign(template, authority)
	if err != nil {
		return err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(made.PrivateKey)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return err
	}
	if err := writeNew(f.key(name), 0o600, &pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}); err != nil {
		return err
	}
	if err := writeNew(f.certificate(name), 0o644, &pem.Block{Type: "CERTIFICATE", Bytes: made.Certificate[0]}); err != nil {
		return errors.Join(err, os.Remove(f.key(name)))
	}
	return nil
}

// writeNew writes a file where there is none.
func writeNew(path string, mode fs.FileMode, block *pem.Block) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return &cli.Failure{
			Message: fmt.Sprintf("%s already exists and was not overwritten", cli.Name(path)),
			Hint:    "use another --dir, or move the existing file",
			Cause:   err,
		}
	}
	if err != nil {
		return err
	}
	err = pem.Encode(file, block)
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
