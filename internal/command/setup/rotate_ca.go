package setup

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/internal/cli"
)

const caCommand = "ca"

// caRotation is the latest rotation of the CA. It has the new CA, as PEM text, until the last step is complete.
type caRotation struct {
	progress
	Certificate string `json:"certificate,omitempty"`
	Key         string `json:"key,omitempty"`
}

func newRotateCACommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   caCommand + " STEP",
		Short: "Replace the certificate authority (CA) in three steps",
		Long: `Runs one step of a CA rotation in the directory of remit setup or remit cert ca. Copy the changed
files to all nodes before you run the next step. Nodes reload them without a restart.

The step add creates a CA, and adds it to ca.pem. The step use replaces ca-key.pem, and gives every
node in the directory a certificate from the new CA, with the same ID and hosts. The step retire
removes the old CA from ca.pem. Clients need ca.pem after add and after retire.`,
		Example: `  remit rotate ca add --dir cluster
  remit rotate ca use --dir cluster
  remit rotate ca retire --dir cluster`,
		Args:      cli.ExactArgs("STEP"),
		ValidArgs: stepNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			wanted, err := parseStep(args[0])
			if err != nil {
				return err
			}
			d, err := openDirectory(dir)
			if err != nil {
				return err
			}
			return d.rotateCA(cmd, wanted)
		},
	}
	addDirectoryFlag(cmd, &dir)
	return cmd
}

func (d *directory) rotateCA(cmd *cobra.Command, wanted step) error {
	rotation := &d.state.CA
	if err := d.checkOrder(caCommand, rotation.progress, wanted); err != nil {
		return err
	}
	current, err := d.readAuthority(cmd)
	if err != nil {
		return err
	}
	if !rotation.isUnderWay() {
		if err := rotation.begin(wanted, current); err != nil {
			return err
		}
	}
	next, err := rotation.authorityAfter(wanted, current)
	if err != nil {
		return fmt.Errorf("the new CA in %s is damaged: %w: restore it from a copy of the directory", cli.Name(d.file(stateFile)), err)
	}

	var files update
	if err := d.updateClientSettings(cmd, current, &files); err != nil {
		return err
	}
	files.addPublic(d.file(caFile), encodeCertificates(next.trusted...))
	if err := d.copyToNodes(next, &files); err != nil {
		return err
	}
	out := &strings.Builder{}
	ca := cli.Name(d.file(caFile))
	switch wanted {
	case stepAdd:
		fmt.Fprintf(out, "wrote %s, with the old and the new CA: copy it to all nodes and clients\n", ca)
	case stepUse:
		files.addSecret(d.file(caKeyFile), []byte(rotation.Key))
		fmt.Fprintf(out, "wrote %s, the new CA's key: copy it only to nodes that issue their own certificates\n", cli.Name(d.file(caKeyFile)))
		if err := d.renewAll(next, &files, out); err != nil {
			return err
		}
	case stepRetire:
		fmt.Fprintf(out, "wrote %s, with only the new CA: copy it to all nodes and clients\n", ca)
	}

	rotation.progress = progress{Step: wanted, Incomplete: true}
	if err := d.commit(files); err != nil {
		return err
	}
	rotation.Incomplete = false
	if wanted == stepRetire {
		*rotation = caRotation{progress: rotation.progress}
	}
	if err := d.commit(nil); err != nil {
		return err
	}
	return cli.Printf(cmd, "%s%s", out, d.nextStep(caCommand, rotation.progress))
}

// begin chooses the new CA. When the last step of a finished rotation is repeated, that is the current one.
func (r *caRotation) begin(wanted step, current *authority) error {
	pair := current.signer
	if wanted == stepAdd {
		template, err := (&certificateFiles{dir: ".", days: authorityDays}).authorityTemplate()
		if err != nil {
			return err
		}
		made, err := wire.Sign(template, nil)
		if err != nil {
			return err
		}
		pair = &made
	}
	key, err := encodeKey(pair)
	r.Certificate = string(encodeCertificates(pair.Leaf))
	r.Key = string(key)
	return err
}

// authorityAfter returns the CA that signs after a step, and those that are trusted.
func (r *caRotation) authorityAfter(s step, current *authority) (*authority, error) {
	next, err := tls.X509KeyPair([]byte(r.Certificate), []byte(r.Key))
	if err != nil {
		return nil, err
	}
	both := append(slices.DeleteFunc(slices.Clone(current.trusted), next.Leaf.Equal), next.Leaf)
	switch s {
	case stepAdd:
		return &authority{signer: current.signer, trusted: both}, nil
	case stepUse:
		return &authority{signer: &next, trusted: both}, nil
	}
	return &authority{signer: &next, trusted: []*x509.Certificate{next.Leaf}}, nil
}
