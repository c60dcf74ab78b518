package deploy

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/policy"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// NewDeploymentCommand returns remit deployment.
func NewDeploymentCommand(c *api.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:        "deployment",
		SuggestFor: []string{"deployments", "teams"},
		Short:      "List, hand over and retire the deployments of a project",
		Long: `A deployment is the project's record of one team's policy file and mapping. remit deploy creates it,
with the name in remit.yaml, or else with the name default.

Each permission, role, group, resource type and mapping belongs to one deployment. Other deployments can
refer to it, but cannot change it, and it cannot be dropped while they do.`,
		Example: `  remit deployment list
  remit deployment show billing
  remit deployment release platform --role accountant`,
	}
	c.AddFlags(cmd)
	return cli.CommandGroup(cmd, newListCommand(c), newShowCommand(c), newReleaseCommand(c), newRetireCommand(c))
}

// withNode is a command's RunE with the connection itself, because these commands call several services.
func withNode(c *api.Connection, call api.Call[grpc.ClientConnInterface]) func(*cobra.Command, []string) error {
	asIs := func(node grpc.ClientConnInterface) grpc.ClientConnInterface { return node }
	return api.Dialled(c, asIs, api.OfProject(c, call))
}

func newListCommand(c *api.Connection) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List deployments",
		Long:  "Lists the deployments of a project, with how many definitions each declares, and who has deployed it last.",
		Example: `  remit deployment list
  remit deployment list -o json`,
		Args: cli.ExactArgs(),
		RunE: withNode(c, func(cmd *cobra.Command, node grpc.ClientConnInterface, _ []string) error {
			listed, err := listDeployments(cmd, c, node)
			if err != nil {
				return err
			}
			return c.Print(cmd, listed, func() error { return deploymentTable.Print(cmd, listed.Deployments) })
		}),
	}
}

func listDeployments(cmd *cobra.Command, c *api.Connection, node grpc.ClientConnInterface) (*changesv1.ListDeploymentsResponse, error) {
	request := &changesv1.ListDeploymentsRequest{ProjectName: c.Project, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
	return changesv1.NewChangesServiceClient(node).ListDeployments(cmd.Context(), request)
}

var deploymentTable = api.Table[*changesv1.Deployment]{
	Header:  []string{"NAME", "PERMISSIONS", "ROLES", "[GROUPS]", "[TYPES]", "[MAPPING]", "DEPLOYED", "BY", "[NOTE]"},
	Nothing: "No deployments yet. Create one: remit deploy",
	Row: func(d *changesv1.Deployment) []string {
		return []string{
			d.Name, strconv.Itoa(int(d.Permissions)), strconv.Itoa(int(d.Roles)), unlessZero(d.Groups), unlessZero(d.Types),
			strings.Join(mappingNames(d), ", "), deployedAt(d), authorOf(d), noteOf(d),
		}
	},
}

func unlessZero(n int32) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(int(n))
}

func mappingNames(d *changesv1.Deployment) []string {
	return cli.Map(d.Mappings, func(name string) string { return cmp.Or(cli.Printable(name), "(no name)") })
}

func deployedAt(d *changesv1.Deployment) string {
	if d.DeployedAt == nil {
		return ""
	}
	return d.DeployedAt.AsTime().Format(time.RFC3339)
}

func authorOf(d *changesv1.Deployment) string {
	if d.OnBehalfOf == "" {
		return cli.Printable(d.Author)
	}
	return cli.Printable(d.Author + " for " + d.OnBehalfOf)
}

func noteOf(d *changesv1.Deployment) string {
	switch {
	case d.Version == nil:
		return "from an earlier release: the next deployment records its version"
	case d.Version.Unfinished:
		return "running or interrupted"
	}
	return ""
}

// A description is a deployment as remit deployment show prints it.
type description struct {
	Name          string   `json:"name"`
	Author        string   `json:"author"`
	OnBehalfOf    string   `json:"on_behalf_of"`
	DeployedAt    string   `json:"deployed_at"`
	IsUnfinished  bool     `json:"unfinished"`
	PolicyDigest  string   `json:"policy_digest"`
	MappingDigest string   `json:"mapping_digest"`
	Mappings      []string `json:"mappings"`
	Permissions   []string `json:"permissions"`
	Roles         []string `json:"roles"`
	Groups        []string `json:"groups"`
	Types         []string `json:"types"`
	// Uses are the definitions of other deployments to which it refers, and UsedBy those of its own to which they do.
	Uses   []use `json:"uses"`
	UsedBy []use `json:"used_by"`
}

type use struct {
	Kind       string `json:"kind"`
	Name       string `json:"name"`
	Deployment string `json:"deployment"`
}

func (u use) String() string { return u.Kind + " " + cli.Name(u.Name) + " (" + u.Deployment + ")" }

func newShowCommand(c *api.Connection) *cobra.Command {
	return &cobra.Command{
		Use:        "show NAME",
		SuggestFor: []string{"get", "describe"},
		Short:      "Show a deployment",
		Long: `Shows the digests and the author of a deployment, the definitions that it declares, and those that it
shares with other deployments.`,
		Example: `  remit deployment show billing
  remit deployment show default -o json`,
		Args: cli.ExactArgs("NAME"),
		RunE: withNode(c, func(cmd *cobra.Command, node grpc.ClientConnInterface, args []string) error {
			all, err := policy.ReadDeployments(cmd.Context(), node, c.Project)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(all, func(d policy.Deployed) bool { return d.Name == args[0] })
			if i < 0 {
				return fsm.ErrDeploymentNotFound(args[0])
			}
			described := describeDeployment(all[i], all)
			if c.Output == cli.AsJSON {
				return cli.WriteIndented(cmd.OutOrStdout(), described)
			}
			return cli.WriteFields(cmd.OutOrStdout(),
				cli.Line("Name", described.Name),
				cli.Line("Deployed", described.DeployedAt),
				cli.Line("By", authorOf(all[i].Deployment)),
				cli.Optional("Note", noteOf(all[i].Deployment)),
				cli.Line("Policy digest", cli.Printable(described.PolicyDigest)),
				cli.Optional("Mapping", mappingNames(all[i].Deployment)...),
				cli.Optional("Mapping digest", cli.Printable(described.MappingDigest)),
				cli.OptionalNamed("Permissions", described.Permissions...),
				cli.OptionalNamed("Roles", described.Roles...),
				cli.OptionalNamed("Groups", described.Groups...),
				cli.OptionalNamed("Types", described.Types...),
				cli.Optional("Uses", cli.Map(described.Uses, use.String)...),
				cli.Optional("Used by others", cli.Map(described.UsedBy, use.String)...))
		}),
	}
}

func describeDeployment(d policy.Deployed, all policy.Deployments) description {
	names := func(kind string) []string {
		found := []string{}
		for declared := range d.Declares {
			if stored := declared.Stored(); stored.Kind == kind && stored.IsExclusive() {
				found = append(found, stored.Name)
			}
		}
		slices.Sort(found)
		return found
	}
	described := description{
		Name:          d.Name,
		Author:        d.Author,
		OnBehalfOf:    d.OnBehalfOf,
		DeployedAt:    deployedAt(d.Deployment),
		IsUnfinished:  d.Version.GetUnfinished(),
		PolicyDigest:  d.Version.GetPolicyDigest(),
		MappingDigest: d.Version.GetMappingDigest(),
		Mappings:      names(fsm.DeclaredMapping),
		Permissions:   names(fsm.DeclaredPermission),
		Roles:         names(fsm.DeclaredRole),
		Groups:        names(fsm.DeclaredGroup),
		Types:         names(fsm.DeclaredType),
		Uses:          []use{},
		UsedBy:        []use{},
	}
	for _, other := range all {
		if other.Name != d.Name {
			described.Uses = append(described.Uses, usesOf(d, other, other.Name)...)
			described.UsedBy = append(described.UsedBy, usesOf(other, d, other.Name)...)
		}
	}
	return described
}

// usesOf returns the owner's definitions to which the user refers, labelled with the name of one of the two.
func usesOf(user, owner policy.Deployed, label string) (all []use) {
	for declared := range user.Declares {
		if declared.Part == fsm.UsedPart && owner.Declares[policy.Declaration{Record: declared.Record}] {
			all = append(all, use{Kind: declared.Kind.String(), Name: declared.Name, Deployment: label})
		}
	}
	slices.SortFunc(all, func(a, b use) int { return strings.Compare(a.String(), b.String()) })
	return all
}
