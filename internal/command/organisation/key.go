package organisation

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"

	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/proto/reason"
)

// NewKeyCommand returns the commands for project keys.
func NewKeyCommand(c *api.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "key",
		Short: "Create, list and invalidate API keys",
		Long: `Applications authenticate to remit with API keys. There are four kinds:

  project key       works in one project
  organisation key  works in all projects of its organisation
  cluster key       an organisation key that can also operate the cluster
  backup key        can take snapshots of the cluster, but not restore them

A new key can only run checks. To allow more, create it with --admin-role, or use remit admin grant.

These commands manage project keys. For the other kinds, use remit admin key.`,
		Example: `  remit key create my-app
  remit key list`,
	}
	c.AddFlags(cmd)
	return cli.CommandGroup(cmd,
		newKeyCreateCommand(c),
		newKeyListCommand(c),
		newKeyInvalidateCommand(c))
}

// keyCreateText and keyInvalidateText are for keys of all kinds.
const (
	keyCreateText = `

The secret is printed to standard output. It is shown only once and cannot be retrieved later.

A new key can only run checks. An admin role allows more:

  viewer   can read permissions, roles and grants
  editor   can also change them
  owner    can also manage projects and keys, and see who changed what
  auditor  can read everything, including who changed what, but cannot change anything

You can give the new key only admin permissions that your own key has.

--until sets an expiry. Without it, the key works until it is invalidated.

--format perms creates a key for the SDKs of perms.io, which reject other keys and write the
wildcard in a grant as _. Without --format, the new key has the format of your own key.`
	keyInvalidateText = `Invalidates (revokes) an API key by ID, or by name if no other valid key has that name. The key
stops working and cannot be made valid again. Invalidating a key that is already invalid is not an
error.

--at schedules the invalidation. It sets an expiry or brings one forward, but never extends one. If
you need a later expiry, create a new key.

A cluster key or a key with the owner admin role cannot invalidate itself; use another key of the
same kind. This ensures that at least one such key always works.`
)

func newKeyCreateCommand(c *api.Connection) *cobra.Command {
	var (
		role    string
		format  string
		cluster bool
		backup  bool
		until   cli.End
		actor   cli.Actor
		scope   api.ScopeFlag
		preview = api.Preview{Whole: true} // the grants of an id that the real key will not have say nothing
	)
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a project key and print its secret",
		Long: `Creates an API key that works only in this project.` + keyCreateText + `

--actor binds the key to an actor that works on behalf of others, such as an agent. A check made
with the key is allowed only if the actor is also allowed. Such a key cannot have an admin role.

--scope creates a tenant's key, which manages the grants, roles and groups on and below one
resource, and cannot see those of other tenants. It gets the admin role there (editor by default),
and can use all permissions and unscoped roles. This turns scopes on for the project, and requires
an organisation key.

To create a key that works in all projects, use remit admin key create.`,
		Example: `  remit key create my-app
  CI_KEY=$(remit key create ci --admin-role editor --project staging)
  remit key create acme --scope /ws/1
  remit key create migration --until 8h
  remit key create invoices --actor agent:invoices
  remit key create my-app --format perms --admin-role editor`,
		Args: cli.ExactArgs("NAME"),
		RunE: c.RunOrganisation(api.OfProject(c, func(cmd *cobra.Command, client organisationv1.OrganisationServiceClient, args []string) error {
			if cmd.Flags().Changed("admin-role") && role == "" {
				return cli.Usagef("--admin-role is empty: expected owner, editor, viewer or auditor")
			}
			switch {
			case cmd.Flags().Changed("format") && format != "remit" && format != "perms":
				return cli.Usagef("invalid --format %q: expected remit or perms", format)
			case backup && !c.Admin:
				return cli.Usagef("a backup key does not belong to a project: use remit admin key create NAME --backup")
			case backup && (cluster || role != "" || scope != "" || format == "perms"):
				return cli.Usagef("--backup cannot be combined with --cluster, --admin-role, --scope or --format perms: a backup key only takes snapshots")
			case actor != "" && c.Admin:
				return cli.Usagef("--actor applies only to project keys, because an actor's grants belong to one project: use remit key create")
			case scope != "" && actor != "":
				return cli.Usagef("--actor cannot be combined with --scope: a key that is bound to an actor has no admin role")
			case actor != "" && role != "":
				return cli.Usagef("--actor cannot be combined with --admin-role: a key that is bound to an actor has no admin role")
			}
			namecheck.WarnOfLookAlikes(c, cmd, "key", args[0], "", keysNamed(c, client))
			request := &organisationv1.CreateAPIKeyRequest{ProjectName: c.Project, Name: args[0], Role: role, Operator: cluster, Format: format}
			tenant, err := newTenantAccess(c, cmd, client, string(scope), role)
			if err != nil {
				return err
			}
			if tenant != nil {
				request.Role, role = "", tenant.describe()
			}
			kind := kindOf(&organisationv1.APIKey{ProjectName: c.Project, Operator: cluster, Backup: &backup})
			preview.Deed = "create " + describeKey(kind, cli.Name(args[0]), c.Project, role, string(actor), until)
			change := keyCreation(request, string(actor), backup, until)
			if done, err := preview.Only(c, cmd, change); done || err != nil {
				return adviseRole(err)
			}
			created, err := createKey(c, cmd, client, change)
			if err != nil {
				return adviseRole(err)
			}
			if tenant != nil {
				if created.Token, err = tenant.give(c, cmd, client, created.GetApiKey()); err != nil {
					return err
				}
			}
			return c.Print(cmd, created, func() error {
				key := created.GetApiKey()
				kind, undo := kindOf(key), cli.Command("admin key invalidate", []string{key.GetId()})
				if kind == projectKey {
					undo = cli.Command("key invalidate", []string{key.GetId()}, "--project", key.GetProjectName())
				}
				name := fmt.Sprintf("%s (%s)", cli.Name(key.GetName()), key.GetId())
				return cli.PrintSecret(cmd, key.GetKey(), "created "+describeKey(kind, name, key.GetProjectName(), role, key.GetActorId(), until), undo)
			})
		})),
	}
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	flags := cmd.Flags()
	flags.StringVar(&role, "admin-role", "", "admin `role`: owner, editor, viewer or auditor")
	flags.StringVar(&format, "format", "", "`format` of the secret: remit, or perms for the SDKs of perms.io")
	flags.BoolVar(&cluster, "cluster", false, "create a cluster key; requires a cluster key")
	flags.Lookup("cluster").Hidden = !c.Admin // a project key cannot be one
	flags.BoolVar(&backup, "backup", false, "create a backup key, which can take snapshots but not restore them; requires a cluster key")
	flags.Lookup("backup").Hidden = !c.Admin
	flags.Var(&actor, "actor", "bind the key to this `actor`, such as agent:invoices")
	flags.Lookup("actor").Hidden = c.Admin // it says why there is none
	scope.Add(c, cmd, "limit the key's admin role to one tenant, such as /ws/1")
	until.AddFlag(cmd, "until", "when the key expires")
	return cmd
}

// describeKey says what a new key is.
func describeKey(kind, name, project, role, actor string, until cli.End) string {
	about := fmt.Sprintf("%s key %s", kind, name)
	if kind == projectKey {
		about += " for project " + project
	}
	if actor != "" {
		about += ", bound to the actor " + cli.Name(actor)
	}
	about += until.Phrase()
	if role != "" {
		about += ", with the admin role " + role
	}
	return about
}

func keyCreation(r *organisationv1.CreateAPIKeyRequest, actor string, backup bool, until cli.End) *changesv1.Change {
	if backup {
		request := &organisationv1.CreateBackupKeyRequest{ProjectName: r.ProjectName, Name: r.Name}
		return &changesv1.Change{Until: until.InRequest(), Change: &changesv1.Change_CreateBackupKey{CreateBackupKey: request}}
	}
	if actor == "" {
		return &changesv1.Change{Until: until.InRequest(), Change: &changesv1.Change_CreateKey{CreateKey: r}}
	}
	bound := &organisationv1.CreateActorKeyRequest{ProjectName: r.ProjectName, Name: r.Name, ActorId: actor, Format: r.Format}
	return &changesv1.Change{Until: until.InRequest(), Change: &changesv1.Change_CreateActorKey{CreateActorKey: bound}}
}

// createKey makes such a change.
func createKey(
	c *api.Connection, cmd *cobra.Command, client organisationv1.OrganisationServiceClient, change *changesv1.Change,
) (*organisationv1.CreateAPIKeyResponse, error) {
	if request := change.GetCreateKey(); request != nil {
		return api.Change(c, cmd, change, client.CreateAPIKey, request, (*changesv1.Result).GetCreateKey)
	}
	if request := change.GetCreateBackupKey(); request != nil {
		created, err := api.Change(c, cmd, change, client.CreateBackupKey, request, (*changesv1.Result).GetCreateBackupKey)
		return &organisationv1.CreateAPIKeyResponse{ApiKey: created.GetApiKey(), Token: created.GetToken()}, err
	}
	created, err := api.Change(c, cmd, change, client.CreateActorKey, change.GetCreateActorKey(), (*changesv1.Result).GetCreateActorKey)
	return &organisationv1.CreateAPIKeyResponse{ApiKey: created.GetApiKey(), Token: created.GetToken()}, err
}

// The kinds of keys.
const (
	projectKey      = "project"
	organisationKey = "organisation"
	clusterKey      = "cluster"
	backupKey       = "backup"
)

func kindOf(key *organisationv1.APIKey) string {
	switch {
	case key.GetOperator():
		return clusterKey
	case key.GetBackup():
		return backupKey
	case key.GetProjectName() == api.AdminProject:
		return organisationKey
	}
	return projectKey
}

// adviseRole says which admin roles there are, if the one that was given does not exist.
func adviseRole(err error) error {
	if reason.Of(err) == "ROLE_NOT_FOUND" {
		return cli.SetHint(err, "--admin-role must be owner, editor, viewer or auditor")
	}
	return err
}

func newKeyListCommand(c *api.Connection) *cobra.Command {
	list := api.Listing{Searched: "key's name"}
	cmd := &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"get", "show"},
		Short:      "List a project's API keys",
		Long: `Lists a project's API keys, without their secrets, and shows what each can do. A key's state is valid,
stopped, unverified (after a restore), expired or invalidated.

To list organisation keys and cluster keys, use remit admin key list.`,
		Example: `  remit key list
  remit key list --search ci --project staging
  remit key list --limit 1000 -o json`,
		Args: cli.ExactArgs(),
		RunE: c.RunOrganisation(api.OfProject(c, func(cmd *cobra.Command, client organisationv1.OrganisationServiceClient, _ []string) error {
			return api.List(c, cmd, &list, client.ListAPIKeys, &organisationv1.ListAPIKeysRequest{ProjectName: c.Project}, api.Table[*organisationv1.APIKey]{
				Header:  []string{"NAME", "KIND", "STATE", "CREATED", "ID", "[UNTIL]", "[CAN DO]"},
				Nothing: "No keys yet. Create one: " + c.Command("key create", []string{"my-app"}),
				Row:     keyRow,
			})
		})),
	}
	list.AddFlags(cmd)
	return cmd
}

func keyRow(key *organisationv1.APIKey) []string {
	kind := kindOf(key)
	if key.GetActorId() != "" {
		kind += " of " + cli.Name(key.GetActorId())
	}
	return []string{
		cli.Cell(key.GetName()), kind, stateOf(key), cli.Instant(key.GetCreatedAt()), key.GetId(), cli.Until(key.GetUntil()),
		cli.Printable(key.GetCapabilities().GetSummary()),
	}
}

// stateOf returns the node's word for whether a key works.
func stateOf(key *organisationv1.APIKey) string {
	switch {
	case key.GetCapabilities() != nil:
		return strings.ToLower(strings.TrimPrefix(key.GetCapabilities().GetState().String(), "KEY_STATE_"))
	case key.GetInvalidated():
		return "invalidated"
	}
	return "valid" // which is all that a node of the previous release says
}

func newKeyInvalidateCommand(c *api.Connection) *cobra.Command {
	var (
		at      cli.End
		preview = api.Preview{Whole: true}
	)
	cmd := &cobra.Command{
		Use:        "invalidate ID",
		SuggestFor: []string{"delete", "remove", "revoke"},
		Short:      "Permanently invalidate an API key",
		Long:       keyInvalidateText,
		Example: `  remit key invalidate 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11
  remit key invalidate 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11 --project staging
  remit key invalidate 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11 --at 2027-01-05T17:00`,
		Args: cli.ExactArgs("ID"),
		RunE: c.RunOrganisation(api.OfProject(c, func(cmd *cobra.Command, client organisationv1.OrganisationServiceClient, args []string) error {
			request := &organisationv1.InvalidateAPIKeyRequest{ProjectName: c.Project, Id: args[0]}
			preview.Deed = "invalidate key " + cli.Name(args[0])
			if !at.IsZero() {
				preview.Deed += " at " + at.String()
			}
			change := &changesv1.Change{Until: at.InRequest(), Change: &changesv1.Change_InvalidateKey{InvalidateKey: request}}
			var invalidated *organisationv1.InvalidateAPIKeyResponse
			invalidate := func() (done bool, err error) {
				if done, err = preview.Only(c, cmd, change); !done && err == nil {
					invalidated, err = api.Change(c, cmd, change, client.InvalidateAPIKey, request, (*changesv1.Result).GetInvalidateKey)
				}
				return done, err
			}
			done, err := invalidate()
			if reason.Of(err) == "INVALID_ID" { // it may be a name
				if id := idOfKey(cmd.Context(), client, c.Project, args[0]); id != "" {
					request.Id = id
					done, err = invalidate()
				}
			}
			if done || err != nil {
				return err
			}
			line := "invalidated key " + cli.Name(args[0])
			switch end := invalidated.GetUntil(); {
			case at.IsZero():
			case end == nil:
				line = "key " + cli.Name(args[0]) + " is already invalid: nothing changed"
			case end.AsTime().Before(at.Time):
				line = fmt.Sprintf("key %s already expires earlier, at %s: nothing changed", cli.Name(args[0]), cli.Until(end))
			default:
				line = fmt.Sprintf("key %s expires at %s", cli.Name(args[0]), cli.Until(end))
			}
			return c.Say(cmd, invalidated, "%s", line)
		})),
	}
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	c.AddEverywhereFlag(cmd)
	at.AddFlag(cmd, "at", "invalidate the key at this time instead of now")
	return cmd
}

// idOfKey returns the id of the only valid key with a name. It is empty if there is none, or if there may be several.
func idOfKey(ctx context.Context, client organisationv1.OrganisationServiceClient, project, name string) (id string) {
	answer, err := client.ListAPIKeys(ctx, &organisationv1.ListAPIKeysRequest{
		ProjectName: project, Name: &name, Search: &name, Pagination: api.Page(100),
	})
	if err != nil || answer.GetPagination().GetNextCursor() != "" {
		return ""
	}
	for _, key := range answer.GetApiKeys() {
		switch {
		case key.GetName() != name || key.GetInvalidated():
		case id != "":
			return ""
		default:
			id = key.GetId()
		}
	}
	return id
}

func keysNamed(c *api.Connection, client organisationv1.OrganisationServiceClient) namecheck.NameSearch {
	return func(ctx context.Context, text string, page *paginationv1.PaginationRequest) ([]string, *paginationv1.PaginationResponse, error) {
		request := &organisationv1.ListAPIKeysRequest{ProjectName: c.Project, Name: &text, Search: &text, Pagination: page}
		answer, err := client.ListAPIKeys(ctx, request)
		return cli.Names(answer.GetApiKeys()), answer.GetPagination(), err
	}
}
