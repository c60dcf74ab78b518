// Package root assembles all commands into the remit command line, and runs it.
package root

import (
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/command/access"
	"github.com/remit-io/remit/internal/command/dbsync"
	"github.com/remit-io/remit/internal/command/deploy"
	"github.com/remit-io/remit/internal/command/generate"
	"github.com/remit-io/remit/internal/command/group"
	"github.com/remit-io/remit/internal/command/history"
	"github.com/remit-io/remit/internal/command/lint"
	"github.com/remit-io/remit/internal/command/login"
	"github.com/remit-io/remit/internal/command/operate"
	"github.com/remit-io/remit/internal/command/organisation"
	"github.com/remit-io/remit/internal/command/policy"
	"github.com/remit-io/remit/internal/command/resourcetype"
	"github.com/remit-io/remit/internal/command/restore"
	"github.com/remit-io/remit/internal/command/role"
	"github.com/remit-io/remit/internal/command/setup"
	"github.com/remit-io/remit/internal/command/stop"
	"github.com/remit-io/remit/internal/command/transfer"
	"github.com/remit-io/remit/internal/command/undo"
	"github.com/remit-io/remit/internal/command/unmanaged"
)

// commands are constructors, by the name of their command.
type commands map[string]func() *cobra.Command

// A section is a part of the help of the root.
type section struct {
	title    string
	commands commands
}

// sections has all top-level commands, with nothing shared between two calls.
func sections() []section {
	type constructor = func(*api.Connection) *cobra.Command
	with := func(f constructor) func() *cobra.Command {
		return func() *cobra.Command { return f(&api.Connection{}) }
	}
	patient := func(f constructor) func() *cobra.Command {
		return func() *cobra.Command { return f(&api.Connection{Patient: true}) }
	}
	return []section{
		{"Server setup:", commands{
			"serve": newServeCommand, "setup": setup.NewCommand, "cert": setup.NewCertCommand, "rotate": setup.NewRotateCommand,
		}},
		{"Development and deployment:", commands{
			"dev": newDevCommand, "deploy": func() *cobra.Command { return deploy.NewCommand(&api.Connection{}, generate.File) },
			"deployment": with(deploy.NewDeploymentCommand),
		}},
		{"Permissions and roles:", commands{
			"permission": with(role.NewPermissionCommand), "role": with(role.NewCommand), "type": with(resourcetype.NewCommand),
		}},
		{"Access management:", commands{
			"grant": with(access.NewGrantCommand), "revoke": with(access.NewRevokeCommand), "group": with(group.NewCommand),
			"principal": with(access.NewPrincipalCommand), "resource": with(access.NewResourceCommand),
			"import": with(transfer.NewImportCommand), "export": with(transfer.NewExportCommand), "sync": with(dbsync.NewCommand),
			"undo": with(undo.NewUndoCommand), "stop": with(stop.NewStopCommand), "start": with(stop.NewStartCommand),
			"restore": with(restore.NewCommand),
		}},
		{"Policy files:", commands{
			"diff": with(policy.NewDiffCommand), "apply": with(policy.NewApplyCommand), "test": policy.NewTestCommand,
			"generate": generate.NewCommand,
		}},
		{"Checks and queries:", commands{
			"check": with(access.NewCheckCommand), "who": with(access.NewWhoCommand), "where": with(access.NewWhereCommand),
			"people": with(access.NewPeopleCommand), "unmanaged": with(unmanaged.NewCommand),
			"filter": with(access.NewFilterCommand), "grants": with(access.NewGrantsCommand), "principals": with(access.NewPrincipalsCommand),
			"history": history.NewCommand, "usage": with(organisation.NewUsageCommand), "mismatches": with(access.NewMismatchesCommand),
			"whoami": with(organisation.NewWhoAmICommand),
		}},
		{"Single sign-on:", commands{"login": login.NewCommand, "logout": login.NewLogoutCommand}},
		{"Administration:", commands{
			"key": with(organisation.NewKeyCommand), "project": with(organisation.NewProjectCommand), "organisation": with(organisation.NewCommand),
			"limits": with(organisation.NewLimitsCommand), "admin": newAdminCommand, "lint": with(lint.NewCommand),
		}},
		{"Cluster operations:", commands{
			"health": operate.NewHealthCommand, "members": with(operate.NewMembersCommand), "status": with(operate.NewStatusCommand),
			"join": patient(operate.NewJoinCommand), "leave": patient(operate.NewLeaveCommand),
			"transfer-leadership": patient(operate.NewTransferCommand), "promote": patient(operate.NewPromoteCommand),
			"demote": patient(operate.NewDemoteCommand), "snapshot": patient(operate.NewSnapshotCommand),
			"verify": patient(operate.NewVerifyCommand), "backup": patient(operate.NewBackupCommand), "recover": with(newRecoverCommand),
			"hold": patient(operate.NewHoldCommand), "release": patient(operate.NewReleaseCommand),
		}},
		{"", commands{"version": newVersionCommand}},
	}
}

// onlyNeeded returns the one top-level command that a command line needs, or "" if it needs all. Building all takes longer than
// most calls do.
func onlyNeeded(args []string) string {
	if len(args) == 0 || args[0] == "serve" || args[0] == "health" { // these two read the flags of other commands
		return ""
	}
	if slices.ContainsFunc(sections(), func(s section) bool { return s.commands[args[0]] != nil }) {
		return args[0]
	}
	return ""
}

// NewCommand returns the command line with only one top-level command, or with all if only is empty.
func NewCommand(only string, stdin io.Reader, stdout, stderr io.Writer) *cobra.Command {
	root := &cobra.Command{
		Use:   "remit",
		Short: "A distributed authorization service",
		Long: `remit is a distributed authorization service. You grant roles on resources, and your applications
call it to check permissions. This binary is both the server and the CLI.

A permission is a single action, such as document.read. A role is a set of permissions. A grant
gives roles and permissions to a principal (a user, service or group) on a resource. Resources are
paths, and a grant also applies to everything below its resource. All of these belong to a project,
such as production.

To try remit, run remit serve --dev. In another terminal, set REMIT_KEY to the key that it prints,
and run the examples below. To build an application, use remit dev on your machine and remit deploy
to ship its policy. To set up a production cluster, start with remit setup.

A flag marked (env ...) can also be set with that environment variable. Secrets can also be read
from files: for example, set REMIT_KEY_FILE to the path of a file that contains the API key.

Names with invisible or ambiguous characters are printed in shell quotes, such as
$'Anna\xc2\xa0Berg'. To use such a name in a command, copy it with its quotes.`,
		Example: `  remit permission create document.read --description "Read documents"
  remit permission create document.write --description "Edit documents"
  remit role create document_editor --permission document.read --permission document.write
  remit grant usr_123 --role document_editor --on /project/456/documents
  remit check usr_123 document.read --on /project/456/documents/789`,
		Version:       cli.ReadBuild().Version,
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			endWithTerminal(cmd)
			if cmd.Name() == cobra.ShellCompRequestCmd {
				cli.CompleteOutputFlags(cmd.Root())
			}
			if err := cli.BindFlags(cmd); err != nil {
				return err
			}
			warnOfVariables(cmd)
			return nil
		},
	}
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetFlagErrorFunc(cli.FlagError)
	// Aliases are other spellings: they work, and nobody has to learn them.
	root.SetUsageTemplate(strings.Replace(root.UsageTemplate(), "{{if gt (len .Aliases) 0}}", "{{if false}}", 1))
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)

	cli.CommandGroup(root)
	for i, section := range sections() {
		id := ""
		if section.title != "" {
			id = strconv.Itoa(i)
			root.AddGroup(&cobra.Group{ID: id, Title: section.title})
		}
		for name, newCommand := range section.commands {
			if only == "" || only == name {
				cmd := newCommand()
				cmd.GroupID = id
				root.AddCommand(cmd)
			}
		}
	}
	addStandardCommands(root)
	cli.RefuseRepeatedFlags(root)
	cli.RefuseLongDashes(root)
	return root
}

// warnOfVariables says which setting was probably meant by a variable that no flag has. A node logs
// them itself.
func warnOfVariables(cmd *cobra.Command) {
	if cmd.Name() == "serve" || len(cli.UnknownVariables(cmd, cmd.Root())) == 0 {
		return
	}
	all := NewCommand("", nil, nil, nil) // the root of cmd may lack the command that reads them
	for _, unknown := range cli.UnknownVariables(cmd, all) {
		if unknown.Meant != "" { // others may be for the caller's own script
			cmd.PrintErrf("warning: unknown environment variable %s: did you mean %s?\n", cli.Printable(unknown.Name), unknown.Meant)
		}
	}
}

// addStandardCommands adds cobra's help and completion, and makes them refuse what
// they do not know.
func addStandardCommands(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "completion":
			cli.CommandGroup(cmd)
		case "help":
			cmd.Args = func(_ *cobra.Command, args []string) error {
				found, unknown, err := root.Find(args)
				if err == nil && len(unknown) > 0 && found.HasSubCommands() {
					return found.Args(found, unknown)
				}
				return err
			}
		}
	}
}
