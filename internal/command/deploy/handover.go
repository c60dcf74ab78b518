package deploy

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/deploy"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/remote"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A selection is what remit deployment release names.
type selection struct {
	permissions, roles, groups, types []string
	mapping                           bool
}

func newReleaseCommand(c *api.Connection) *cobra.Command {
	var s selection
	cmd := &cobra.Command{
		Use:        "release NAME",
		SuggestFor: []string{"transfer", "move", "handover"},
		Short:      "Take definitions out of a deployment, to hand them over",
		Long: `Takes permissions, roles, groups, resource types or the mapping out of a deployment. They stay in the
project as they are, and nobody's access changes. The next deployment that declares one takes it over.

To hand a role over, release it, move it from the first team's policy file to the other team's, and deploy
the other team's files first. To rename a role or permission, or to split a permission, release it, make
the change, and deploy the changed file. Deploying the unchanged file takes a definition back.`,
		Example: `  remit deployment release platform --role accountant --permission invoice.pay
  remit deployment release default --mapping`,
		Args: cli.ExactArgs("NAME"),
		RunE: withNode(c, func(cmd *cobra.Command, node grpc.ClientConnInterface, args []string) error {
			released, err := s.declarations(cmd, c, node, args[0])
			if err != nil {
				return err
			}
			if err := deploy.Release(cmd.Context(), &remote.Project{Conn: node, Name: c.Project}, args[0], released); err != nil {
				return err
			}
			names := cli.Map(released, policy.Declaration.String)
			if c.Output == cli.AsJSON {
				return cli.WriteIndented(cmd.OutOrStdout(), map[string]any{"deployment": args[0], "released": names})
			}
			return cli.WriteLines(cmd, cli.Map(names, func(name string) string { return "released " + name + " from deployment " + cli.Name(args[0]) }))
		}),
	}
	c.AddReasonFlags(cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&s.permissions, "permission", nil, "release the permission with this `name`, with its rules (repeatable)")
	flags.StringArrayVar(&s.roles, "role", nil, "release the role with this `name` (repeatable)")
	flags.StringArrayVar(&s.groups, "group", nil, "release the group with this `name`, with its members (repeatable)")
	flags.StringArrayVar(&s.types, "type", nil, "release the resource type with this `name` (repeatable)")
	flags.BoolVar(&s.mapping, "mapping", false, "release the deployment's mapping")
	return cmd
}

func (s *selection) declarations(cmd *cobra.Command, c *api.Connection, node grpc.ClientConnInterface, deployment string) ([]policy.Declaration, error) {
	definitions := func(kind planner.Kind, names []string) []policy.Declaration {
		return cli.Map(names, func(name string) policy.Declaration {
			return policy.Declaration{Record: planner.Record{Kind: kind, Name: name}}
		})
	}
	all := slices.Concat(
		definitions(planner.Permission, s.permissions),
		definitions(planner.Role, s.roles),
		definitions(planner.Group, cli.Map(s.groups, cli.GroupName)),
		cli.Map(s.types, policy.TypeDeclaration),
	)
	if !s.mapping && len(all) == 0 {
		return nil, cli.Usagef("nothing to release: specify --permission, --role, --group, --type or --mapping")
	}
	if !s.mapping {
		return all, nil
	}
	record, err := findDeployment(cmd, c, node, deployment)
	if err != nil {
		return nil, err
	}
	if len(record.Mappings) == 0 {
		return nil, fmt.Errorf("nothing was changed: the deployment %s has no mapping", cli.Name(deployment))
	}
	return append(all, cli.Map(record.Mappings, policy.MappingDeclaration)...), nil
}

func newRetireCommand(c *api.Connection) *cobra.Command {
	o := &deployOptions{connection: c, confirm: cli.Confirmation{Verb: "retire"}}
	var keeps bool
	cmd := &cobra.Command{
		Use:        "retire NAME",
		SuggestFor: []string{"delete", "remove", "destroy"},
		Short:      "Remove a deployment, and what it has declared",
		Long: `Removes all that a deployment has declared, as deploying an empty policy would, and then the deployment
itself. It prints the plan and asks first. It fails without a change while another deployment uses one of
the definitions, or while the deployment's mapping exists: retire that with remit sync remove.

With --keep, it removes only the project's record of the deployment. Nobody's access changes, and the
next deployment that declares a definition takes it over. Use that to rename a deployment.`,
		Example: `  remit deployment retire billing --dry-run
  remit deployment retire billing --yes
  remit deployment retire default --keep`,
		Args: cli.ExactArgs("NAME"),
		RunE: withNode(c, func(cmd *cobra.Command, node grpc.ClientConnInterface, args []string) error {
			if keeps {
				return o.forget(cmd, node, args[0])
			}
			d := &deploy.Deployer{
				Cmd: cmd, Connection: c, Node: node, Files: deploy.RetiredFiles(args[0]), Retires: true, Say: func(line string) { cmd.PrintErrln(line) },
			}
			return o.retire(cmd, d)
		}),
	}
	c.AddReasonFlags(cmd)
	flags := cmd.Flags()
	flags.BoolVar(&keeps, "keep", false, "leave the definitions and grants in the project, where they then belong to no deployment")
	flags.BoolVar(&o.dryRun, "dry-run", false, "show the plan, and who would lose access, without changing anything")
	cli.AddDetailsFlag(cmd)
	o.confirm.AddFlag(cmd)
	flags.BoolVar(&o.acceptsDataLoss, "accept-data-loss", false, "allow deletions that deploying the files again cannot restore, such as manual grants of a deleted role")
	return cmd
}

func (o *deployOptions) retire(cmd *cobra.Command, d *deploy.Deployer) error {
	name := cli.Name(d.Files.Deployment)
	if o.dryRun {
		p, err := d.Plan(cmd.Context(), deploy.DryRun)
		if err != nil {
			return err
		}
		return o.conclude(cmd, o.describe(cmd, p, nil), "would retire deployment "+name)
	}
	var report *deploy.Report
	_, err := d.Run(cmd.Context(), func(p *deploy.Plan) error {
		report = o.describe(cmd, p, nil)
		if err := o.reviewLosses(cmd, p); err != nil {
			return err
		}
		return o.confirm.Agree(cmd, "Retire deployment "+name+"?", "this removes all that deployment "+name+" has declared")
	})
	if err != nil {
		return err
	}
	report.IsDeployed = true
	return o.conclude(cmd, report, "retired deployment "+name)
}

func (o *deployOptions) forget(cmd *cobra.Command, node grpc.ClientConnInterface, deployment string) error {
	c := o.connection
	if _, err := findDeployment(cmd, c, node, deployment); err != nil {
		return err
	}
	name := cli.Name(deployment)
	summary := "would retire deployment " + name + ", and keep what it has declared"
	if !o.dryRun {
		deed := "no later deployment removes what deployment " + name + " has declared, unless it declares that first"
		if err := o.confirm.Agree(cmd, "Retire deployment "+name+", although "+deed+"?", deed); err != nil {
			return err
		}
		if err := deploy.Forget(cmd.Context(), &remote.Project{Conn: node, Name: c.Project}, deployment); err != nil {
			return err
		}
		summary = "retired deployment " + name + ", and kept what it has declared"
	}
	if c.Output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), map[string]any{"project": c.Project, "deployment": deployment, "deployed": !o.dryRun})
	}
	return cli.WriteLines(cmd, []string{summary})
}

func findDeployment(cmd *cobra.Command, c *api.Connection, node grpc.ClientConnInterface, name string) (*changesv1.Deployment, error) {
	listed, err := listDeployments(cmd, c, node)
	if err != nil {
		return nil, err
	}
	for _, d := range listed.Deployments {
		if d.Name == name {
			return d, nil
		}
	}
	return nil, fsm.ErrDeploymentNotFound(name)
}
