package namecheck

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/conditions"
)

// WarnOfMisfits warns of the changes that do not fit the project's resource types, unless the node is about to reject them for that.
func WarnOfMisfits(c *api.Connection, cmd *cobra.Command, changes ...*changesv1.Change) {
	var checks []func(*fsm.Schema) *fsm.TypeError
	for _, change := range changes {
		checks = append(checks, checksOf(change)...)
	}
	if len(checks) == 0 || c.Output == cli.AsJSON {
		return
	}
	if types := c.PeekAtTypes(cmd.Context()); !types.AreEnforced() {
		for _, check := range checks {
			WarnOfMisfit(cmd, types.Misfit(check(types.Schema)))
		}
	}
}

// WarnOfMisfitPath warns of a path that does not fit after a revocation or a stop, which enforced types accept too.
func WarnOfMisfitPath(c *api.Connection, cmd *cobra.Command, path string) {
	if c.Output != cli.AsJSON {
		types := c.PeekAtTypes(cmd.Context())
		WarnOfMisfit(cmd, types.Misfit(CheckPath(types.Schema, path)))
	}
}

// WarnOfMisfit prints the message of a type error, unless it is empty.
func WarnOfMisfit(cmd *cobra.Command, message string) {
	warn(cmd, cli.Printable(cli.InShellWords(message)))
}

// CheckPath is Schema.CheckPath for a path as the user wrote it. An invalid one passes, since the node has a better message for it.
func CheckPath(s *fsm.Schema, path string) *fsm.TypeError {
	pattern, err := index.ParsePattern(path)
	if err != nil {
		return nil
	}
	return s.CheckPath(pattern)
}

// checksOf returns a check for each path, link and condition that a change stores.
func checksOf(change *changesv1.Change) (checks []func(*fsm.Schema) *fsm.TypeError) {
	paths := []string{cmp.Or(
		change.GetGrant().GetResourceUri(), change.GetCloseResource().GetResourceUri(), change.GetMoveResource().GetNewResourceUri(),
		change.GetCreateScopedRole().GetScope(), change.GetCreateScopedGroup().GetScope(),
	)}
	if named := change.GetSetDisplayName(); named.GetDisplayName() != "" {
		paths = append(paths, named.GetResourceUri())
	}
	required := change.GetUpdatePermissionRules().GetAddRequirements()
	for _, r := range conditions.Permissions(required...) {
		paths = append(paths, r.GetOn())
	}
	for _, path := range paths {
		if path != "" {
			checks = append(checks, func(s *fsm.Schema) *fsm.TypeError { return CheckPath(s, path) })
		}
	}
	child := cmp.Or(change.GetLinkResource().GetResourceUri(), change.GetPutLink().GetResourceUri())
	parent := cmp.Or(change.GetLinkResource().GetParentUri(), change.GetPutLink().GetParentUri())
	if link, err := fsm.ParseLink(child, parent); err == nil {
		checks = append(checks, func(s *fsm.Schema) *fsm.TypeError { return s.CheckLinks(link) })
	}
	for _, text := range append(conditions.Required(required...), conditions.Unformat(change.GetSetRoleConditions().GetConditions())...) {
		if condition, err := fsm.ParseCondition(text); err == nil {
			checks = append(checks, func(s *fsm.Schema) *fsm.TypeError { return fsm.CheckCondition(s, condition) })
		}
	}
	return checks
}
