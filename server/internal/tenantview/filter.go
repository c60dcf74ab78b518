package tenantview

import (
	"slices"

	"github.com/remit-io/remit/index"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// A Filter selects changes by what the view shows of them. Empty fields stand for all.
type Filter struct {
	Principal        string
	Resource         string // canonical
	Role, Permission string // ID or name
	OnBehalfOf       string
	Escalations      bool
	// MaxChanges is how many changes of an event the caller wants. The others are only counted.
	MaxChanges int
}

func (f *Filter) matches(c *historyv1.Change) bool {
	isRole := c.Type == historyv1.RecordType_ROLE
	ofGroup := c.Type == historyv1.RecordType_GROUP || c.Type == historyv1.RecordType_MEMBERSHIP
	name, scope := c.Record.GetName(), ""
	if isRole || ofGroup {
		_, scope = index.SplitScopedName(name)
	}
	isBelow := func(path string) bool { return path != "" && index.Covers(f.Resource, path) }
	return c.Action == historyv1.Action_RESTORED ||
		(f.Principal == "" || f.Principal == c.PrincipalId || ofGroup && f.Principal == name) &&
			(f.Resource == "" || isBelow(c.ResourceUri) || isBelow(c.Record.GetParentUri()) || isBelow(scope)) &&
			(f.Role == "" || names(f.Role, c.Record.GetUpTo(), c.Roles, c.RemovedRoles) ||
				isRole && (f.Role == c.Id || f.Role == name || f.Role == c.Before.GetName())) &&
			(f.Permission == "" || names(f.Permission, c.Record.GetHoldersOf(), c.Permissions, c.RemovedPermissions)) &&
			(!f.Escalations || c.Escalation)
}

// names reports whether a role or permission is the limit of a link, which may be nil, or among those that a change adds or removes.
func names(idOrName string, limit *historyv1.NamedRecord, added, removed []*historyv1.NamedRecord) bool {
	is := func(r *historyv1.NamedRecord) bool { return r.GetId() == idOrName || r.GetName() == idOrName }
	return is(limit) || slices.ContainsFunc(added, is) || slices.ContainsFunc(removed, is)
}
