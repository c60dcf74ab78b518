package organisation

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
)

// NewAdminKeyCommand returns the commands for organisation keys and cluster keys.
func NewAdminKeyCommand(c *api.Connection) *cobra.Command {
	cmd := cli.ForAdmins(&cobra.Command{Use: "key"}, "Create, list and invalidate organisation keys and cluster keys",
		`An organisation key works in all projects of its organisation. A cluster key can also operate the
cluster. To manage project keys, use remit key.`,
		`  remit admin key create ops --admin-role owner
  remit admin key list`)
	c.AddFlags(cmd)
	return cli.CommandGroup(cmd,
		cli.ForAdmins(newKeyCreateCommand(c), "Create an organisation key or a cluster key",
			`Creates an organisation key, or a cluster key with --cluster.`+keyCreateText,
			`  remit admin key create ops --admin-role owner
  BACKUP_KEY=$(remit admin key create backup --cluster)`),
		cli.ForAdmins(newKeyListCommand(c), "List organisation keys and cluster keys",
			"Lists organisation keys and cluster keys, without their secrets.",
			`  remit admin key list
  remit admin key list --search ops`),
		cli.ForAdmins(newKeyInvalidateCommand(c), "Permanently invalidate an organisation key or a cluster key",
			keyInvalidateText,
			`  remit admin key invalidate 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11
  remit admin key invalidate 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11 -o json`))
}
