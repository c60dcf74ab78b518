// Package unmanaged has the command that lists the access that no row and no file accounts for.
package unmanaged

import (
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
	"github.com/remit-io/remit/internal/planner/stored"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/owners"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

type options struct {
	on    cli.Resource
	path  string
	check bool
	// inFile has the records of the policy file, if there is one.
	inFile planner.State
}

// A record is a grant, a membership or a link that nothing accounts for.
type record struct {
	plantext.Record
	// IsHandMade means that a mapping's patterns match it, and remit sync confirm deletes it.
	IsHandMade bool `json:"hand_made,omitempty"`
}

// NewCommand returns remit unmanaged.
func NewCommand(c *api.Connection) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:        "unmanaged",
		SuggestFor: []string{"drift", "orphans"},
		Short:      "List the access that no row and no policy file accounts for",
		Long: `Lists the grants, memberships and links that somebody has made by hand or through the API. They stay
when your rows and files change, for example after a member has left.

The list omits what a mapping owns, the members that an identity provider has provisioned, and what
remit deploy has declared. If you use remit apply, pass the policy file with --file. Expiries are not
compared: remit diff does that. Records that a mapping has found and left in place are listed as
hand-made, until remit sync confirm deletes them.

--on lists only the grants and links on and below a resource, and the members of the groups that are
scoped or have grants there.

The command needs a key that can read the whole project, such as a viewer's, and no database.`,
		Example: `  remit unmanaged
  remit unmanaged --on /ws/1 -o json
  remit unmanaged -f policy.yaml --check`,
		Args: cli.ExactArgs(),
	}
	list := api.Dialled(c, changesv1.NewChangesServiceClient,
		api.OfProject(c, func(cmd *cobra.Command, client changesv1.ChangesServiceClient, _ []string) error {
			return o.run(cmd, c, client)
		}))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := o.prepare(cmd); err != nil {
			return err
		}
		return list(cmd, args)
	}
	c.AddFlags(cmd)
	cmd.Flags().Var(&o.on, "on", "list only the access on this resource and below it")
	cmd.Flags().StringVarP(&o.path, "file", "f", "", "also omit what this policy `file` has")
	cmd.Flags().BoolVar(&o.check, "check", false, "exit with 1 if there is any")
	cli.MarkFiles(cmd.Flags(), "file")
	return cmd
}

// prepare precedes the connection, because the policy file can name the project.
func (o *options) prepare(cmd *cobra.Command) error {
	if cmd.Flags().Changed("on") {
		path, err := index.ParseURI(string(o.on))
		if err != nil {
			return cli.Usagef("--on: %v", err)
		}
		o.on = cli.Resource(path)
	}
	if !cmd.Flags().Changed("file") {
		return nil
	}
	file, err := policy.ReadPolicy(cmd, o.path)
	if err != nil {
		return err
	}
	o.inFile = file.State
	return file.Choose(cmd)
}

func (o *options) run(cmd *cobra.Command, c *api.Connection, client changesv1.ChangesServiceClient) error {
	records, err := o.find(cmd.Context(), c, client)
	if api.IsDenied(err) {
		return cli.SetHint(err, "the command requires a key that can read the whole project, also with --on")
	}
	if err != nil {
		return err
	}
	if c.Output == cli.AsJSON {
		err = cli.WriteIndented(cmd.OutOrStdout(), map[string]plantext.List[record]{"records": records})
	} else {
		err = table.Print(cmd, records)
	}
	if err == nil && o.check && len(records) > 0 {
		return cli.ErrUnmanaged
	}
	return err
}

// find holds only its results in memory.
func (o *options) find(ctx context.Context, c *api.Connection, client changesv1.ChangesServiceClient) ([]record, error) {
	mappings, err := owners.Read(ctx, c, c.Project, "")
	if err != nil {
		return nil, err
	}
	deployments, err := policy.ReadDeployments(ctx, c.Node(), c.Project)
	if err != nil {
		return nil, err
	}
	isUnmanaged := func(e *stored.Entry) bool {
		isAccess := e.Kind == planner.Grant || e.Kind == planner.Membership || e.Kind == planner.Link
		return isAccess && !mappings.Keeps(e.Record) && deployments.Owner(policy.Declaration{Record: e.Record}) == "" && !o.inFile.Has(e.Record)
	}
	// An export omits provisioned members. A live one does not expire, however large the project is.
	request := &changesv1.ExportRequest{ProjectName: c.Project, WithDefinitions: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
	if o.on == "" || o.on == "/" {
		request.Live = true
	} else {
		request.ResourceUri = string(o.on)
		request.NeededOnly = true
	}
	found := stored.NewProject()
	if _, err := found.Read(ctx, client, stored.Query{Request: request, Keep: isUnmanaged}); err != nil {
		return nil, err
	}
	records := make([]record, 0, len(found.Records))
	for _, r := range slices.SortedFunc(maps.Keys(found.Records), planner.Record.Compare) {
		records = append(records, record{Record: plantext.RecordOf(r, found.Records[r].Until), IsHandMade: mappings.Has(r)})
	}
	return records, nil
}

var table = api.Table[record]{
	Header:  []string{"RECORD", "[NOTE]"},
	Nothing: "No unmanaged grants, memberships or links.",
	Row: func(r record) []string {
		if r.IsHandMade {
			return []string{r.String(), "hand-made: remit sync confirm deletes it"}
		}
		return []string{r.String(), ""}
	},
}
