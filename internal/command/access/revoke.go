package access

import (
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/client/sources"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/lookalike"
)

// maxCallRights is how many permissions one call can have, and how many roles.
const maxCallRights = 1000

// NewRevokeCommand returns the command that revokes roles and permissions.
func NewRevokeCommand(c *api.Connection) *cobra.Command {
	var (
		r       rights
		who     subject
		at      cli.End
		below   bool
		preview api.Preview
		confirm = cli.Confirmation{Verb: "revoke"}
	)
	cmd := &cobra.Command{
		Use:   "revoke PRINCIPAL",
		Short: "Revoke roles and permissions on a resource",
		Long: `Revokes roles and permissions that were granted to a principal on exactly this resource. Revoking
something that was not granted is not an error, but the command prints a hint if a similar name has
grants.

The output shows what was revoked and what the principal still has on the resource, below it, and
through its ancestors. A note lists access that remains through groups, links and grants to everyone.

Without --role and --permission, the command revokes everything granted on the resource, and with
--below also everything below it. It asks for confirmation first; use --yes in scripts. If it fails
partway, it reports what it has revoked, and you can run it again to continue.

--at schedules the revocation. It sets an expiry or brings one forward, but never extends one. To
extend access, grant it again with a later --until.`,
		Example: `  remit revoke usr_123 --role document_editor --on /project/456/documents
  remit revoke usr_123 --permission document.share --on /project/456/documents/789
  remit revoke service:ci --role auditor --on '/project/*/documents'
  remit revoke usr_123 --on /project/456 --below
  remit revoke usr_123 --role reviewer --scope /ws/1 --on /ws/1/documents
  remit revoke --everyone --role reader --on /public
  remit revoke usr_123 --role document_editor --on /project/456 --at 2027-01-05T17:00`,
		Args: who.args(cli.ExactArgs),
		RunE: c.Run(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) (err error) {
			who.take(args)
			if err := r.complete(c); err != nil {
				return err
			}
			defer func() { // afterwards, so that it does not delay the revocation
				if err == nil {
					namecheck.WarnOfMisfitPath(c, cmd, string(r.on))
				}
			}()
			if c.Output != cli.AsJSON && c.Project != api.AdminProject && !who.everyone {
				defer func() {
					if err == nil {
						sources.NoteShared(c, cmd, who.principal, string(r.on))
					}
					noteGroups(c, cmd, who.principal)
				}()
			}
			if r.isEmpty() {
				return revokeAll(c, cmd, client, &who, string(r.on), below, at, &preview, &confirm)
			}
			if below {
				return cli.Usagef("--below revokes everything and cannot be combined with --role or --permission")
			}
			request := &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
				ProjectName: c.Project,
				UserId:      who.principal,
				Everyone:    who.everyone,
				ResourceUri: string(r.on),
				Permissions: r.permissions,
				Roles:       r.roles,
			}
			if done, err := preview.Only(c, cmd, revocation(request, at)); done || err != nil {
				return err
			}
			// With JSON nobody reads what was held. A key that may not look can still revoke.
			var before *grantsAround
			if c.Output != cli.AsJSON {
				var err error
				if before, err = readGrantsAround(c, cmd, client, &who, string(r.on), maxCallRights); err != nil && !api.IsDenied(err) && status.Code(err) != codes.ResourceExhausted {
					return err
				}
			}
			revoked, err := api.Change(c, cmd, revocation(request, at), client.RevokeUserPermissionsAndRolesOnResource, request, (*changesv1.Result).GetRevoke)
			if err != nil {
				return err
			}
			return c.Print(cmd, revoked, func() error {
				lines, found := before.afterRevoking(c, &who, &r, at)
				if !found {
					defer proposeLookAlikes(c, cmd, client, &who, &r, false)
				}
				return cli.WriteLines(cmd, lines)
			})
		}),
	}
	c.AddFlags(cmd)
	c.AddReasonFlags(cmd)
	r.addFlags(c, cmd, "revoke")
	who.addFlag(c, cmd, "revoke a grant to everyone instead of PRINCIPAL; principals keep their own grants")
	cmd.Flags().BoolVar(&below, "below", false, "also revoke grants below the resource; cannot be combined with --role or --permission")
	at.AddFlag(cmd, "at", "revoke at this time instead of now")
	c.AddEverywhereFlag(cmd)
	preview.AddFlag(cmd)
	confirm.AddFlag(cmd)
	return cmd
}

// revocation is a revoke as one of the changes of a call.
func revocation(request *permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest, at cli.End) *changesv1.Change {
	return &changesv1.Change{Until: at.InRequest(), Change: &changesv1.Change_Revoke{Revoke: request}}
}

// proposeLookAlikes says what a revoke that changed nothing was probably meant for: a principal or a resource that
// looks like the one that was given. That it changed nothing is no error, since scripts revoke again.
func proposeLookAlikes(
	c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, who *subject, r *rights, below bool,
) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	propose := func(who *subject, on string) {
		for _, name := range append(who.names(), r.roles...) {
			if scope := api.ScopeInName(name); scope != "" && !api.IsBelow(on, scope) && !below {
				return // it cannot have been granted there
			}
		}
		var more []string
		if below {
			more = append(more, "--below")
		}
		meant := &rights{on: cli.Resource(on), roles: r.roles, permissions: r.permissions}
		cmd.PrintErrln("hint: a similar name has grants: " + c.Command("revoke", who.names(), who.flags(meant.flags(c, more...)...)...))
	}
	if strings.HasPrefix(who.principal, fsm.GroupPrefix) && c.Project != api.AdminProject {
		if meant := c.FullNames(ctx, who.principal, string(r.on)); len(meant) > 0 {
			cmd.PrintErrln("hint: " + api.DidYouMean(meant))
			return
		}
	}
	request := &permissionsv1.GetAllAssignmentsForPrincipalRequest{ProjectName: c.Project, PrincipalId: who.principal, Everyone: who.everyone}
	all, _ := api.Collect(ctx, api.First(api.MaxPage), client.GetAllAssignmentsForPrincipal, request)
	if all.GetPagination().GetNextCursor() != "" && namecheck.HasLookAlike(ctx, c, string(r.on)) { // everyone can have grants in all tenants
		all, _ = api.Collect(ctx, api.First(namecheck.MaxNames), client.GetAllAssignmentsForPrincipal, request)
	}
	parents := map[string]bool{}
	for _, a := range all.Assignments {
		uri := a.GetResourceUri()
		if below {
			uri = namecheck.FirstSegments(uri, strings.Count(string(r.on), "/"))
		}
		if !parents[uri] && lookalike.Are(uri, string(r.on)) {
			parents[uri] = true
			propose(who, uri)
		}
	}
	if len(all.Assignments) > 0 || who.everyone {
		return
	}
	for _, other := range namecheck.SimilarPrincipals(ctx, c, who.principal, r.roles) {
		propose(&subject{principal: other}, string(r.on))
	}
}
