// Package policy has the commands for policy files: diff, apply and test.
package policy

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/deploy"
	"github.com/remit-io/remit/internal/policy"
)

// NewDiffCommand returns the command that shows what a file would change.
func NewDiffCommand(c *api.Connection) *cobra.Command {
	var (
		path, out string
		prune     bool
	)
	cmd := &cobra.Command{
		Use:        "diff",
		SuggestFor: []string{"plan", "compare"},
		Short:      "Preview the changes that a policy file would make",
		Long: `Compares a project with a policy file, without changing anything. It shows what remit apply would
change, and who would gain or lose access. To preview a deployment, use remit deploy --dry-run.

--out also saves the changes as a plan. remit apply then applies exactly that plan, or rejects it if
anything in it, or its effect on access, has changed since it was saved.

The exit code is 0 if there are no changes, 1 if there are changes, and 2 on error.`,
		Example: `  remit diff -f tenant.yaml
  remit diff -f grants.yaml --prune --project staging
  remit diff -f grants.yaml --out plan.json`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error { return policy.Diff(cmd, c, path, out, prune) },
	}
	c.AddFlags(cmd)
	addFileFlag(cmd, &path)
	cmd.Flags().BoolVar(&prune, "prune", false, pruneUsage)
	cmd.Flags().StringVar(&out, "out", "", "save a plan for remit apply to this `file`")
	cli.MarkFiles(cmd.Flags(), "out")
	cli.AddDetailsFlag(cmd)
	return cmd
}

// NewApplyCommand returns the command that applies a policy file to a project.
func NewApplyCommand(c *api.Connection) *cobra.Command {
	o := policy.ApplyOptions{Confirm: cli.Confirmation{Verb: "apply"}}
	cmd := &cobra.Command{
		Use:        "apply [PLAN]",
		SuggestFor: []string{"import", "sync"},
		Short:      "Apply a policy file to a project",
		Long: `Updates a project to match a policy file. The changes are atomic: if one fails, none is applied. If
the project already matches, nothing changes.

Use it for bulk files, one-off changes, and the file of a tenant's key. To ship an application's policy,
use remit deploy.

Everything that the file declares is set to exactly what the file says. Anything else is kept,
unless the file owns it and you use --prune. Scoped roles and groups are pruned only if the file has
a scopes section and owns their scope. Links, display names and stops likewise need their sections.
A permission keeps its requirements unless it has a requires list, and a reserved permission keeps its
direct grants unless the file has one or owns them. Resource types that the file lacks are pruned only
if it has a types section and owns permissions or /.

What a deployment declares is never pruned, and a file that would change it is rejected.

If a missing section or list would keep access, the command fails without changing anything. Add it,
even empty, or list what others manage under managed_elsewhere.

PLAN is a plan saved by remit diff --out. The command then applies exactly that plan. It applies
nothing if anything in the plan, or the plan's effect on access, has changed since it was saved.

With --max-deletions, nothing is applied if the number of deletions would exceed the limit. Use it
for unattended runs.

In a terminal, the command asks for confirmation if anyone would lose access.`,
		Example: `  remit apply -f tenant.yaml
  remit apply -f grants.yaml --prune --max-deletions 50 --project staging
  remit apply plan.json --reason "reviewed by anna"`,
		Args: cli.LastOptional("PLAN"),
		RunE: func(cmd *cobra.Command, args []string) error { return policy.Apply(cmd, c, &o, args) },
	}
	c.AddFlags(cmd)
	addFileFlag(cmd, &o.Path)
	cmd.Flags().BoolVar(&o.Prune, "prune", false, pruneUsage)
	cmd.Flags().UintVar(&o.MaxDeletions, "max-deletions", 0, "apply nothing if more than this `number` of grants, memberships, links, restrictions and definitions would be deleted (default: no limit)")
	c.AddReasonFlags(cmd)
	o.Preview.AddFlag(cmd)
	o.Confirm.AddFlag(cmd)
	c.AddEverywhereFlag(cmd)
	return cmd
}

// NewTestCommand returns the command that runs the tests of a policy file.
func NewTestCommand() *cobra.Command {
	var (
		paths []string
		dir   string
	)
	cmd := &cobra.Command{
		Use:        "test",
		SuggestFor: []string{"validate", "verify"},
		Short:      "Run the tests in a policy file, offline",
		Long: `Runs the checks in the tests section of a policy file, and reports each unexpected result with an
explanation. It needs no node or API key: it evaluates checks the same way a node does, using only
the contents of the files. It also validates the file against the resource types.

Without -f, the command finds the policy as remit deploy does: in remit.yaml, or else as policy.yaml.
The tests then also see the policies that remit.yaml lists under depends_on. With -f, remit.yaml is
not read. If you repeat -f, the files can refer to each other, and the tests of all of them run.

The exit code is 0 if all tests pass, 1 if a test fails, and 2 if a file is invalid.`,
		Example: `  remit test
  remit test -f policy.yaml
  remit test -f billing.yaml -f platform.yaml`,
		Args: cli.ExactArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(paths) == 0 {
				return testApplication(cmd, dir)
			}
			if cmd.Flags().Changed("dir") {
				return cli.Usagef("-f and --dir cannot be combined: omit one")
			}
			return policy.Test(cmd, paths...)
		},
	}
	cmd.Flags().StringArrayVarP(&paths, "file", "f", nil, "policy `file`, such as policy.yaml, or - for standard input; can be repeated")
	cli.MarkFiles(cmd.Flags(), "file")
	cmd.Flags().StringVar(&dir, "dir", ".", "`directory` that contains policy.yaml, or remit.yaml")
	cli.MarkDirectory(cmd, "dir")
	return cmd
}

func testApplication(cmd *cobra.Command, dir string) error {
	layout, err := deploy.ReadLayout(cmd, dir)
	if err != nil {
		return err
	}
	file, err := layout.ReadPolicy(cmd)
	if err != nil {
		return err
	}
	return file.Test(cmd)
}

func addFileFlag(cmd *cobra.Command, path *string) {
	cmd.Flags().StringVarP(path, "file", "f", "", "policy `file`, such as policy.yaml, or - for standard input")
	cli.MarkFiles(cmd.Flags(), "file")
}

const pruneUsage = "also delete everything that the file owns but does not declare, regardless of who created it"
