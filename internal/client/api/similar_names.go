package api

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/server/lookalike"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// proposeName adds to the error about a name that does not exist, or that the key may not use, the one that was probably meant.
func (c *Connection) proposeName(ctx context.Context, node grpc.ClientConnInterface, err error) {
	var failure *cli.Failure
	if !errors.As(err, &failure) || failure == c.advised {
		return
	}
	c.advised = failure
	ctx, end := Aside(ctx)
	defer end()
	if reason.Of(failure.Cause) == "PERMISSION_MISSING" && !c.Admin {
		c.adviseTenant(ctx, node, failure)
	}
	kind, isName := strings.CutSuffix(reason.Of(failure.Cause), "_NOT_FOUND")
	name := reason.Metadata(failure.Cause)[strings.ToLower(kind)]
	if !isName || name == "" || !slices.Contains([]string{"ROLE", "GROUP", "PERMISSION"}, kind) {
		return
	}
	if question := c.similarName(ctx, node, kind, name); question != "" {
		failure.Hint = question + " " + failure.Hint
	}
}

// HintAtFullName says which role or group may have been meant by one that does not exist, in a command for which that is no error. The
// kind is ROLE or GROUP.
func HintAtFullName(c *Connection, cmd *cobra.Command, kind, name string) {
	if c.Output == cli.AsJSON {
		return
	}
	ctx, end := Aside(cmd.Context())
	defer end()
	if question := c.similarName(ctx, c.node, kind, name); question != "" {
		cmd.PrintErrln("hint: " + question)
	}
}

// similarName asks whether another role, group or permission was meant. It returns "" if there is none.
func (c *Connection) similarName(ctx context.Context, node grpc.ClientConnInterface, kind, name string) string {
	hasScopes, on := kind != "PERMISSION" && c.Project != AdminProject, c.usedOn(name)
	if hasScopes {
		scopes := scopesAround(on)
		if on == "" {
			scopes = c.keyScopes(ctx, node)
		}
		if meant := c.existing(ctx, node, kind == "GROUP", name, scopes); len(meant) > 0 {
			return DidYouMean(meant)
		}
	}
	known, isCut := c.namesLike(ctx, node, kind, name, !hasScopes || on != "")
	if i := slices.IndexFunc(known, func(other string) bool { return lookalike.Are(other, name) }); i >= 0 {
		return fmt.Sprintf("did you mean %s?", cli.Apart(known[i], name))
	}
	if !hasScopes || on != "" { // those of other scopes cannot be used there
		return ""
	}
	isOther := func(other string) bool { return other == name || LocalName(other) != name }
	if isCut && !slices.ContainsFunc(known, func(other string) bool { return !isOther(other) }) {
		known, _ = c.namesLike(ctx, node, kind, name+"@/", false)
	}
	if known = slices.DeleteFunc(known, isOther); len(known) > 0 {
		return DidYouMean(known)
	}
	return ""
}

// namesLike returns, with one request, some names of a kind that may look like this one, and whether there were too many. For a scoped
// name, it reads only its scope. For another, it reads those of the tenants too, unless only shared ones are of use.
func (c *Connection) namesLike(
	ctx context.Context, node grpc.ClientConnInterface, kind, name string, onlyShared bool,
) (names []string, isCut bool) {
	client, catalogue := accessv1.NewAccessServiceClient(node), permissionsv1.NewPermissionsServiceClient(node)
	switch scope := ScopeInName(name); {
	case scope != "" && kind == "ROLE":
		found, _ := client.ListScopedRoles(ctx, &accessv1.ListScopedRolesRequest{ProjectName: c.Project, Scope: scope, Search: &name})
		return cli.Names(found.GetRoles()), false
	case scope != "" && kind == "GROUP":
		found, _ := Collect(ctx, First(MaxPage), client.ListScopedGroups, &accessv1.ListScopedGroupsRequest{ProjectName: c.Project, Scope: scope})
		return cli.Names(found.GetGroups()), false
	case kind == "PERMISSION":
		found, _ := catalogue.ListPermissions(ctx, &permissionsv1.ListPermissionsRequest{ProjectName: c.Project, Search: &name})
		return cli.Names(found.GetPermissions()), false
	case kind == "ROLE" && onlyShared:
		found, _ := catalogue.ListRoles(ctx, &permissionsv1.ListRolesRequest{ProjectName: c.Project, Search: &name})
		return cli.Names(found.GetRoles()), false
	}
	found, _ := client.Search(ctx, &accessv1.SearchRequest{ProjectName: c.Project, Search: name, LookAlikesOnly: onlyShared})
	names = map[string][]string{"ROLE": found.GetRoles(), "GROUP": found.GetGroups()}[kind]
	return names, found.GetMore() && len(names) > 0
}
