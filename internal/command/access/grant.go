// Package access has the commands that grant and revoke, and that say who may do what, where and why.
package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// rights is what is granted or revoked, and where, as the flags say.
type rights struct {
	on          cli.Resource
	roles       []string
	scope       api.ScopeFlag // of the roles
	permissions cli.PermissionNames
	ends        []end // of what was granted
}

// An end says when a role or permission ends by itself; nil if it does not.
type end struct {
	name  string
	until *timestamppb.Timestamp
}

// until says when the rights end, if some do: once if all end together, and otherwise with their names.
func (r *rights) until() string {
	names := map[string][]string{}
	for _, e := range r.ends {
		if e.until != nil {
			names[cli.Until(e.until)] = append(names[cli.Until(e.until)], e.name)
		}
	}
	var all []string
	for _, time := range slices.Sorted(maps.Keys(names)) {
		if len(names[time]) == len(r.ends) {
			return time
		}
		all = append(all, fmt.Sprintf("%s (%s)", time, cli.CellList(names[time])))
	}
	return strings.Join(all, ", ")
}

func (r *rights) addFlags(c *api.Connection, cmd *cobra.Command, verb string) {
	cmd.Flags().Var(&r.on, "on", "resource path, such as /project/456/documents")
	cmd.Flags().StringArrayVar(&r.roles, "role", nil, "`role` to "+verb+", by name or ID; can be repeated")
	r.scope.Add(c, cmd, "scope of the roles, such as /ws/1; the same as their full names ROLE@/ws/1")
	cmd.Flags().Var(&r.permissions, "permission", "`permission` to "+verb+"; can be repeated")
}

func (r *rights) isEmpty() bool { return len(r.roles)+len(r.permissions) == 0 }

// complete checks the flags, and makes the resource and the roles ones that the API knows.
func (r *rights) complete(c *api.Connection) (err error) {
	if slices.Contains(r.roles, "") {
		return cli.Usagef("--role must not be empty")
	}
	if r.on == "" {
		return cli.Usagef("--on is required: specify a resource")
	}
	if r.scope != "" && len(r.roles) == 0 {
		return cli.Usagef("--scope applies only to --role: specify a scoped group by its full name, such as group:eng@/ws/1")
	}
	for i, role := range r.roles {
		if r.roles[i], err = r.scope.Qualify(role); err != nil {
			return err
		}
	}
	r.on = cli.Resource(c.Resource(string(r.on)))
	c.UsedOn = string(r.on)
	return nil
}

// flags are those that name these rights, and more.
func (r *rights) flags(c *api.Connection, more ...string) (flags []string) {
	for _, role := range r.roles {
		flags = append(flags, "--role", role)
	}
	for _, permission := range r.permissions {
		flags = append(flags, "--permission", permission)
	}
	return append(append(flags, "--on", c.Shown(string(r.on))), more...)
}

// String names the rights and where they are, as a sentence does.
func (r *rights) String() string { return fmt.Sprintf("%s on %s", r.names(), cli.Name(string(r.on))) }

func (r *rights) names() string {
	var parts []string
	for _, role := range r.roles {
		parts = append(parts, "role "+cli.Name(role))
	}
	for _, permission := range r.permissions {
		parts = append(parts, "permission "+cli.Name(permission))
	}
	return strings.Join(parts, ", ")
}

// NewGrantCommand returns the command that grants roles and permissions.
func NewGrantCommand(c *api.Connection) *cobra.Command {
	var (
		r       rights
		who     subject
		until   cli.End
		preview api.Preview
	)
	cmd := &cobra.Command{
		Use:   "grant PRINCIPAL",
		Short: "Grant roles and permissions on a resource",
		Long: `Grants roles and permissions to a principal on a resource and everything below it. The principal's
existing grants are kept.

--until sets an expiry; without it, the grant does not expire. Granting never shortens existing
access. To bring an expiry forward, use remit revoke --at.

Scoped roles and groups can be used only on or below their scope. Specify them by their full names,
such as reviewer@/ws/1 and group:eng@/ws/1, or add --scope to the short names of roles.

A * in the resource path is a wildcard that matches any one segment.

--everyone makes the grant public: it applies to all current and future principals, and to anonymous
users. Applications can then check access for visitors who are not signed in. A permission that
serves only as a requirement of others makes nothing public, unless everyone has those too or your
application checks it directly.

If the principal or resource is new and looks like one that already has grants, such as Usr_123 and
usr_123, the command prints a warning, except with -o json.`,
		Example: `  remit grant usr_123 --role document_editor --on /project/456/documents
  remit grant usr_123 --permission document.read --permission document.share --on /project/456/documents/789
  remit grant service:ci --role auditor --on '/project/*/documents'
  remit grant contractor-7 --role document_editor --on /project/456 --until 14d
  remit grant group:eng@/ws/1 --role reviewer --scope /ws/1 --on /ws/1/documents
  remit grant --everyone --role reader --on /public`,
		Args: who.args(cli.ExactArgs),
		RunE: c.Run(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) error {
			if r.isEmpty() {
				return cli.Usagef("nothing to grant: specify --role or --permission")
			}
			if err := r.complete(c); err != nil {
				return err
			}
			if who.take(args); who.everyone {
				preview.MeetsRequirement = warnOfPublic(c, cmd, &r)
			} else {
				namecheck.WarnOfGrant(c, cmd, client, who.principal, string(r.on), r.roles)
			}
			request := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
				ProjectName: c.Project,
				UserId:      who.principal,
				Everyone:    who.everyone,
				ResourceUri: string(r.on),
				Permissions: r.permissions,
				Roles:       r.roles,
			}
			change := &changesv1.Change{Until: until.InRequest(), Change: &changesv1.Change_Grant{Grant: request}}
			namecheck.WarnOfMisfits(c, cmd, change)
			if done, err := preview.Only(c, cmd, change); done || err != nil {
				return err
			}
			granted, err := api.Change(c, cmd, change, client.GrantUserPermissionsAndRolesOnResource, request, (*changesv1.Result).GetGrant)
			if err != nil {
				return err
			}
			return c.Print(cmd, granted, func() error {
				done := "granted %s: %s" + until.Phrase()
				shorten := "hint: to bring the expiry forward, run: " + c.Command("revoke", who.names(), who.flags(r.flags(c, "--at", until.String())...)...)
				mayLastLonger := !until.IsZero() && (granted.Until == nil || granted.Until.AsTime().After(until.Time))
				switch changed := granted.Changed == nil || granted.GetChanged(); {
				case !changed && !until.IsZero():
					done = "%s already has %s until that time or later: nothing changed"
					defer cmd.PrintErrln(shorten)
				case !changed:
					done = "%s already has %s: nothing changed"
				case mayLastLonger:
					done += " or later, because a grant never shortens existing access"
					defer cmd.PrintErrln(shorten)
				}
				return cli.Printf(cmd, done+"\n", &who, &r)
			})
		}),
	}
	c.AddFlags(cmd)
	c.AddReasonFlags(cmd)
	r.addFlags(c, cmd, "grant")
	who.addFlag(c, cmd, "grant to everyone, including anonymous users, instead of PRINCIPAL")
	until.AddFlag(cmd, "until", "when the grant expires")
	preview.AddFlag(cmd)
	return cmd
}
