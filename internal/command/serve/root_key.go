package serve

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/fileutil"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/cli/nodeconfig"
	"github.com/remit-io/remit/server/node"
)

// rootKeyFile is where in the data directory a node puts a generated root key that it cannot show on a terminal.
const rootKeyFile = "root-key"

// validateRootKey checks the root key or its hash, if one is given.
func (o *serveOptions) validateRootKey() error {
	switch {
	case o.node.RootKey != "" && o.rootKeyHash != "":
		return cli.Usagef("--root-key cannot be combined with --root-key-hash: remove one of them")
	case o.node.RootKey != "":
		return nodeconfig.ValidateRootKey(o.node.RootKey)
	case o.rootKeyHash == "":
		return nil
	}
	hash, err := hex.DecodeString(o.rootKeyHash)
	if err != nil || len(hash) != sha256.Size {
		return cli.Usagef(`invalid --root-key-hash: expected 64 hexadecimal digits, as from printf %%s "$KEY" | sha256sum`)
	}
	// The hash of an unset variable would give a cluster that no key opens.
	if [sha256.Size]byte(hash) == sha256.Sum256(nil) {
		return cli.Usagef("invalid --root-key-hash: it is the hash of an empty key")
	}
	o.node.RootKeyHash = [sha256.Size]byte(hash)
	return nil
}

// routeRootKey decides where a generated root key goes. Any output but a terminal may end up in a log that many people can read, so the
// key then goes to a file. The key of temporary data is always printed.
func (o *serveOptions) routeRootKey(cmd *cobra.Command) {
	o.printsKey = o.isTemporary || !o.greetsInLog() && cli.IsTerminal(cmd.OutOrStdout())
	if !o.printsKey {
		o.node.SaveRootKey = o.saveRootKey
	}
	if _, err := os.Stat(o.rootKeyPath()); err == nil {
		o.logRootKeyPath()
	}
}

func (o *serveOptions) rootKeyPath() string { return filepath.Join(o.node.DataDir, rootKeyFile) }

func (o *serveOptions) saveRootKey(key string) error {
	// With a random temporary name, the key cannot land in a leftover file that others can read.
	options := fileutil.Options{TempPrefix: "." + rootKeyFile}
	if err := fileutil.WriteFile(o.rootKeyPath(), []byte(key+"\n"), options); err != nil {
		return fmt.Errorf("cannot write the generated root key to %s: %w; fix that, or set REMIT_ROOT_KEY", o.rootKeyPath(), err)
	}
	o.logRootKeyPath()
	return nil
}

func (o *serveOptions) logRootKeyPath() {
	o.node.Logger.Warn("the generated root key is in a file: store the key elsewhere, and delete the file", "path", o.rootKeyPath())
}

// describeRootKey is the part of the greeting about a root key that this process has generated.
func (o *serveOptions) describeRootKey(n *node.Node) string {
	switch {
	case n.RootKey() == "":
		return ""
	case o.printsKey:
		return fmt.Sprintf("\nRoot key, shown this once: %s\n", n.RootKey())
	}
	return fmt.Sprintf("\nThe root key is in %s. Store it elsewhere, and delete that file.\n", cli.Name(o.rootKeyPath()))
}

// rescueRootKey keeps a key that nobody has seen, because printing it has failed.
func (o *serveOptions) rescueRootKey(key string, cause error) {
	if o.isTemporary {
		_, _ = fmt.Fprintf(o.stderr, "remit: cannot write to stdout: %v\nRoot key, shown this once: %s\n", cause, key) // it never fails
		return
	}
	if err := o.saveRootKey(key); err != nil {
		o.node.Logger.Error("the root key is lost, because neither the terminal nor a file took it: create another with remit recover key",
			"terminal", cause, "file", err)
	}
}
