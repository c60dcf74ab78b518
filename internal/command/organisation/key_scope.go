package organisation

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// tenantAccess is what key create --scope gives a key.
type tenantAccess struct {
	scope, role  string
	organisation string // its path in admin grants
	usesScopes   bool   // whether the project does already
}

// newTenantAccess returns nil without a scope. It fails for what can be known before the key exists.
func newTenantAccess(c *api.Connection, cmd *cobra.Command, client organisationv1.OrganisationServiceClient, scope, role string) (*tenantAccess, error) {
	switch scope {
	case "":
		return nil, nil
	case "/":
		return nil, cli.Usagef("--scope /: a scope must be below the root, such as /ws/1; for the whole project, use --admin-role without --scope")
	}
	one := api.Page(1)
	me, err := client.WhoAmI(cmd.Context(), &organisationv1.WhoAmIRequest{Pagination: one})
	if err != nil {
		return nil, err
	}
	if me.GetProjectName() != api.AdminProject {
		return nil, &cli.Failure{
			Message: "--scope requires an organisation key, because a project key cannot grant admin permissions",
			Hint:    "an owner can create one with remit admin key create NAME --admin-role owner",
		}
	}
	project, err := changesv1.NewChangesServiceClient(c.Node()).Export(cmd.Context(), &changesv1.ExportRequest{
		ProjectName: c.Project, ResourceUri: scope, GrantsOnly: true, Pagination: one,
	})
	if err != nil {
		return nil, api.ExplainLook(err, "--scope has to find out whether the project uses scopes")
	}
	t := &tenantAccess{scope, cmp.Or(role, "editor"), "/organisation/" + me.GetOrganisation().GetId(), project.GetUsesScopes()}
	switch t.role {
	case "owner", "editor", "viewer", "auditor":
		return t, nil
	}
	return nil, cli.Usagef("invalid --admin-role %q: expected owner, editor, viewer or auditor", role)
}

func (t *tenantAccess) describe() string { return t.role + " on " + cli.Name(t.scope) }

// give grants a new key its admin permissions in one transaction, and returns the revision token. If that fails, it invalidates the key.
func (t *tenantAccess) give(c *api.Connection, cmd *cobra.Command, client organisationv1.OrganisationServiceClient, key *organisationv1.APIKey) (string, error) {
	applied, err := c.Together(cmd, t.changes(key)...)
	if err == nil {
		if !t.usesScopes {
			cmd.PrintErrf("note: project %s now uses scopes\n", cli.Name(c.Project))
		}
		warnIfUnconfined(cmd, client, key, applied.GetToken())
		return applied.GetToken(), nil
	}
	outcome := fmt.Sprintf("the new key %s did not get its admin permissions, so it was invalidated", key.GetId())
	request := &organisationv1.InvalidateAPIKeyRequest{ProjectName: key.GetProjectName(), Id: key.GetId()}
	if _, err := client.InvalidateAPIKey(context.WithoutCancel(cmd.Context()), request); err != nil {
		outcome = "the new key may lack its admin permissions, and its secret is lost: " + c.Command("key invalidate", []string{key.GetId()})
	}
	if errors.As(err, new(*cli.Failure)) {
		return "", cli.AddHint(err, outcome)
	}
	return "", fmt.Errorf("%w; %s", err, outcome)
}

func (t *tenantAccess) changes(key *organisationv1.APIKey) []*changesv1.Change {
	grant := func(on string, permissions, roles []string) *changesv1.Change {
		return &changesv1.Change{Change: &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			ProjectName: api.AdminProject, UserId: "key:" + key.GetId(), ResourceUri: t.organisation + on, Permissions: permissions, Roles: roles,
		}}}
	}
	changes := []*changesv1.Change{
		grant("/project/"+key.GetProjectName()+"/resource"+t.scope, nil, []string{t.role}),
		grant("/permission", []string{"permission.get"}, nil),
		grant("/role", []string{"role.get"}, nil),
	}
	if t.usesScopes {
		return changes
	}
	// A project's first scoped record turns scopes on, for good. Until then, the key could not list or read the history in its subtree.
	const name = "group:enable-scopes"
	return append(changes,
		&changesv1.Change{Change: &changesv1.Change_CreateScopedGroup{CreateScopedGroup: &accessv1.CreateScopedGroupRequest{Scope: t.scope, Name: name}}},
		&changesv1.Change{Change: &changesv1.Change_DeleteGroup{DeleteGroup: &accessv1.DeleteGroupRequest{Name: index.ScopedName(name, t.scope)}}})
}

// warnIfUnconfined is for a key that was created during a rolling upgrade. It says nothing if it cannot list the keys.
func warnIfUnconfined(cmd *cobra.Command, client organisationv1.OrganisationServiceClient, key *organisationv1.APIKey, token string) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	all, err := api.Collect(ctx, api.All(), client.ListAPIKeys, &organisationv1.ListAPIKeysRequest{
		ProjectName: key.GetProjectName(), Id: new(key.GetId()), Search: new(key.GetName()), // older nodes filter only by the search
		Consistency: organisationv1.Consistency_AT_LEAST_AS_FRESH, Token: token,
	})
	if err != nil {
		return
	}
	for _, listed := range all.GetApiKeys() {
		if listed.GetId() == key.GetId() && !listed.GetConfined() {
			cmd.PrintErrln("warning: the cluster is below level 34, so the key is not confined to its tenant: replace it after the upgrade")
		}
	}
}
