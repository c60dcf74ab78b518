package setup

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/internal/cli"
)

const caVariable = "REMIT_TLS_CA"

// An authority is the CA of a directory.
type authority struct {
	signer  *tls.Certificate    // the CA of ca-key.pem
	trusted []*x509.Certificate // all of ca.pem
}

// readAuthority reads the CA, and fails if there is a sign that it was replaced on the machines but not in the directory.
func (d *directory) readAuthority(cmd *cobra.Command) (*authority, error) {
	signer, err := wire.ReadAuthority(d.file(caFile), d.file(caKeyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, &cli.Failure{
			Message: fmt.Sprintf("no CA found in %s: %v", cli.Name(d.path), err),
			Hint:    "specify the directory that has ca.pem and ca-key.pem with --dir",
			Cause:   err,
		}
	}
	if err != nil {
		return nil, d.outdated(err.Error())
	}
	trusted, err := wire.ReadCertificates(d.file(caFile))
	if err != nil {
		return nil, err
	}
	a := &authority{signer: signer, trusted: trusted}
	if d.state.CA.isUnderWay() {
		return a, nil // its first step has passed these checks
	}

	if slices.ContainsFunc(trusted, func(c *x509.Certificate) bool { return !a.isSigner(c) }) {
		return nil, d.outdated(cli.Name(d.file(caFile)) + " contains several CAs, and one of them may have been retired")
	}
	for _, dir := range d.nodeDirs {
		path := filepath.Join(dir, caFile)
		copied, _ := wire.ReadCertificates(path) // a missing or damaged copy is replaced
		if slices.ContainsFunc(copied, a.isSuccessor) {
			return nil, d.outdated(cli.Name(path) + " contains a newer CA than " + cli.Name(d.file(caFile)))
		}
	}
	client, err := d.readClientSettings()
	if err != nil {
		return nil, err
	}
	return a, d.checkClientCA(a, clientCAPath(cmd, client), cli.Name(d.file(clientFile)))
}

// checkClientCA compares the CA with the file that a client trusts. An operator who has rotated the CA by hand had to change that file.
func (d *directory) checkClientCA(a *authority, path, source string) error {
	trusted, _ := wire.ReadCertificates(path) // a path that is unset, or from another workstation, proves nothing
	isCurrent := slices.ContainsFunc(trusted, a.isSigner) && !slices.ContainsFunc(trusted, a.isSuccessor)
	if len(trusted) == 0 || isCurrent {
		return nil
	}
	failure := d.outdated(fmt.Sprintf("%s in %s names %s, which has another CA than %s, so that one may have been retired",
		caVariable, source, cli.Name(path), cli.Name(d.file(caFile))))
	failure.Hint += "; if they are there already, correct " + caVariable
	return failure
}

func (d *directory) outdated(message string) *cli.Failure {
	return &cli.Failure{
		Message: message,
		Hint: fmt.Sprintf("put only the cluster's current CA certificate in %s, and its key in %s",
			cli.Name(d.file(caFile)), cli.Name(d.file(caKeyFile))),
	}
}

func (a *authority) isSigner(c *x509.Certificate) bool {
	return bytes.Equal(c.RawSubjectPublicKeyInfo, a.signer.Leaf.RawSubjectPublicKeyInfo)
}

// isSuccessor reports whether a certificate is that of a later CA with the same name, as remit cert ca creates them.
func (a *authority) isSuccessor(c *x509.Certificate) bool {
	own := a.signer.Leaf
	return !a.isSigner(c) && bytes.Equal(c.RawSubject, own.RawSubject) && c.NotBefore.After(own.NotBefore)
}

// readClientSettings returns client.env, which is empty if the directory has none.
func (d *directory) readClientSettings() (envFile, error) {
	text, err := os.ReadFile(d.file(clientFile))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return envFile(text), err
}

// clientCAPath returns the CA file of client.env, with the home directory expanded as a shell does.
func clientCAPath(cmd *cobra.Command, client envFile) string {
	path := client.get(caVariable)
	for _, home := range []string{"~/", "$HOME/", "${HOME}/"} {
		if below, ok := strings.CutPrefix(path, home); ok {
			return filepath.Join(cli.Getenv(cmd.Context(), "HOME"), below)
		}
	}
	return path
}

// updateClientSettings points client.env at this directory's CA, if the directory was moved or copied. A file with other content is the
// operator's own, and stays in use.
func (d *directory) updateClientSettings(cmd *cobra.Command, a *authority, files *update) error {
	client, err := d.readClientSettings()
	if err != nil {
		return err
	}
	own, err := filepath.Abs(d.file(caFile))
	if err != nil {
		return err
	}
	path := clientCAPath(cmd, client)
	if path == "" || path == own {
		return nil
	}
	trusted, _ := wire.ReadCertificates(path) // a file that cannot be read is of no use to the CLI
	if len(trusted) == 0 || slices.EqualFunc(trusted, a.trusted, (*x509.Certificate).Equal) {
		files.addSecret(d.file(clientFile), []byte(client.set(caVariable, own)))
	}
	return nil
}

// copyToNodes updates each node's copy of the CA certificates, and of the key if the node issues its own certificate.
func (d *directory) copyToNodes(a *authority, files *update) error {
	key, err := encodeKey(a.signer)
	if err != nil {
		return err
	}
	for _, dir := range d.nodeDirs {
		files.addPublic(filepath.Join(dir, caFile), encodeCertificates(a.trusted...))
		if _, err := os.Stat(filepath.Join(dir, caKeyFile)); err == nil {
			files.addSecret(filepath.Join(dir, caKeyFile), key)
		}
	}
	return nil
}
