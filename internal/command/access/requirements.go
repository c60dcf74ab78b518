package access

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/conditions"
)

// requiredWithin returns the required permissions that are checked on or below a resource, each with those that require it there, and
// whether one does so on the same resource.
func requiredWithin(rules *sources.Rules, uri string) (requiredBy map[string][]string, onSame map[string]bool) {
	requiredBy, onSame = map[string][]string{}, map[string]bool{}
	for _, p := range rules.All {
		for _, r := range conditions.Permissions(p.GetRequirements()...) {
			if name := r.GetPermission(); sources.IsCheckedWithin(r, uri) {
				requiredBy[name], onSame[name] = append(requiredBy[name], p.GetName()), onSame[name] || r.GetOn() == ""
			}
		}
	}
	return requiredBy, onSame
}

// warnOfCutRequirements names the required permissions whose grants a resource no longer inherits once it is closed. One that is checked on
// the same resource may also come from a parent that only requests supply.
func warnOfCutRequirements(c *api.Connection, cmd *cobra.Command, uri string) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	rules := sources.ReadRules(ctx, c)
	if rules.Err != nil && !api.IsDenied(rules.Err) {
		cmd.PrintErrf("warning: closing may also cut off required permissions, which could not be read: %v\n", rules.Err)
	}
	requiredBy, onSame := requiredWithin(rules, uri)
	names, shown := slices.Sorted(maps.Keys(requiredBy)), 0
	for i, name := range names {
		if shown == sources.MaxShown {
			cmd.PrintErrf("warning: the same may go for %s: remit permission list shows them\n", cli.Count(len(names)-i, "more required permission"))
			return
		}
		page, err := c.Access().ListHolders(ctx, &accessv1.ListHoldersRequest{
			ProjectName: c.Project, ResourceUri: uri, Permission: name, IncludeBelow: true, Stored: true, Pagination: api.Page(api.MaxPage),
		})
		var cuts string
		switch {
		case page.GetClosedResource() == uri:
			return
		case slices.ContainsFunc(page.GetHolders(), func(h *accessv1.Holder) bool {
			return slices.ContainsFunc(h.GetSources(), func(s *accessv1.Source) bool { return placeOfCopy(h, s, uri) != "" })
		}):
			cuts = "also cuts off grants of " + name + " above it"
		case err != nil || page.GetRedacted() || page.GetPagination().GetNextCursor() != "":
			cuts = "may also cut off grants of " + name
		case onSame[name] && !rules.IsOnlyAlternative(name):
			cuts = "may also cut off " + name + ", if requests supply it through a parent"
		default:
			continue
		}
		shown++
		outcome := "be denied"
		if rules.IsOnlyAlternative(name) {
			outcome = "need another alternative"
		}
		cmd.PrintErrf("warning: closing %s %s: without a grant of that there, %s will %s\n",
			cli.Name(uri), cuts, sources.FirstNames(cli.Distinct(requiredBy[name])), outcome)
	}
}

// warnOfPublic warns that a grant to everyone makes a resource public, and returns false, unless the grant only meets requirements.
func warnOfPublic(c *api.Connection, cmd *cobra.Command, r *rights) (onlyMeets bool) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	rules := sources.ReadRules(ctx, c)
	if given, ok := onlyRequired(ctx, rules, r.roles, r.permissions); ok {
		return !warnOfMet(ctx, c, cmd, rules, given, string(r.on))
	}
	cmd.PrintErrf("note: this makes %s and everything below it public, including to anonymous users\n", cli.Name(string(r.on)))
	return false
}

// onlyRequired returns the permissions that a grant gives, if all are known to exist as requirements.
func onlyRequired(ctx context.Context, rules *sources.Rules, roles, permissions []string) (given []string, ok bool) {
	if !rules.Exist() {
		return nil, false
	}
	given, ok = rules.Given(ctx, roles, permissions)
	return given, ok && !slices.ContainsFunc(given, func(name string) bool { return !rules.IsOnlyRequired(name) })
}

// warnOfMet says what anonymous users get once everyone has some required permissions on a resource. It reports whether that may include a
// permission that requires them.
func warnOfMet(ctx context.Context, c *api.Connection, cmd *cobra.Command, rules *sources.Rules, given []string, uri string) (isPublic bool) {
	if unreserved := slices.DeleteFunc(slices.Clone(given), rules.IsReserved); len(unreserved) > 0 {
		// The application may check these too, like a permission to read that the one to edit requires.
		cmd.PrintErrf("note: everyone will meet the requirement of %s on %s and below it. Anonymous users will also pass a direct check of %[1]s there\n",
			sources.FirstNames(unreserved), cli.Name(uri))
	}
	waiting := slices.DeleteFunc(rules.Requiring(given...), rules.IsOnlyRequired)
	below, _, _ := strings.Cut(uri+"/", "/"+index.Wildcard+"/") // a list takes no wildcards
	below = cmp.Or(strings.TrimSuffix(below, "/"), "/")
	held, err := c.Access().ListResources(ctx, &accessv1.ListResourcesRequest{
		ProjectName: c.Project, Everyone: true, Below: below, Stored: true, AcceptLimitedLinks: new(true), Pagination: api.Page(api.MaxPage),
	})
	_, onSame := requiredWithin(rules, below)
	parentCanMeet := slices.ContainsFunc(given, func(name string) bool { return onSame[name] })
	for _, h := range held.GetHolders() {
		on, overlaps := index.Meet(h.GetResourceUri(), uri)
		when := ""
		if !overlaps && !parentCanMeet {
			continue
		} else if !overlaps {
			on = h.GetResourceUri()
			when = ", in requests with a parent in " + cli.Name(uri)
		}
		for _, s := range h.GetSources() {
			has, _ := rules.Given(ctx, ids(s.GetRoles()), cli.Names(s.GetPermissions()))
			if has = slices.DeleteFunc(has, func(name string) bool { return !slices.Contains(waiting, name) }); len(has) > 0 {
				cmd.PrintErrf("warning: everyone is already granted %s on %s, so meeting its requirement makes that public, including to anonymous users%s\n",
					sources.FirstNames(has), cli.Name(on), when)
				return true
			}
		}
	}
	if len(waiting) > 0 && (err != nil || held.GetPagination().GetNextCursor() != "") {
		cmd.PrintErrf("note: not all grants to everyone could be read: any of %s will take effect, also for anonymous users\n", sources.FirstNames(waiting))
		return true
	}
	return false
}
