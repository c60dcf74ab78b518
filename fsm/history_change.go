package fsm

import (
	"iter"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

// changed adds a change of the current command. It does not count if the command fails.
func (b *batch) changed(c Change) { b.changes = append(b.changes, c) }

// grantChanged reports permissions and roles, by number, that were granted or are to be revoked: one change for each expiry.
func (b *batch) grantChanged(action Action, o *project.OrganisationDraft, d *project.Draft, principal, pattern string, numbers []number) {
	for expiry, numbers := range d.GroupByExpiry(principal, pattern, numbers) {
		what := grantWith(d, principal, pattern, numbers)
		c := Change{Action: action, Type: TypeGrant, Scope: scopeIn(o, d), Grant: what, Content: Content{Until: expiry}}
		if d.KeptDeletions() != nil {
			b.hide(d, c, numbers)
		}
		if what.HoldsAnything() { // what was deleted is gone already
			c.Escalation = action == Granted && b.escalates(d, numbers)
			b.changed(c)
		}
	}
}

// grantWith returns a grant with those of the permissions and roles that exist.
func grantWith(d *project.Draft, principal, pattern string, numbers []number) Grant {
	return Grant{Principal: principal, URI: pattern, Permissions: d.PermissionTable().Existing(numbers), Roles: d.RoleTable().Existing(numbers)}
}

// permissionChanged reports a permission that is new, if old is nil, or that replaced the old one.
func (b *batch) permissionChanged(scope Scope, d *project.Draft, old, permission *Permission) {
	c := Change{Action: Created, Type: TypePermission, Scope: scope, ID: permission.ID, Content: d.PermissionContent(permission)}
	if old != nil {
		c.Action, c.Before = Updated, d.PermissionContent(old)
		// Somebody could give the old name to a permission that is not sensitive.
		c.Escalation = old.Sensitive && (!permission.Sensitive || permission.Name != old.Name)
	}
	if c.Content != c.Before {
		b.changed(c)
	} else {
		b.noOp(scope.Project, Record{Type: TypePermission, ID: c.ID})
	}
}

// roleChanged reports a role that is new, if old is nil, or that replaced the old one.
func (b *batch) roleChanged(scope Scope, d *project.Draft, old, role *Role) {
	c := Change{Action: Created, Type: TypeRole, Scope: scope, ID: role.ID, Content: project.ContentOf(role)}
	if old == nil {
		old = &Role{}
	} else {
		c.Action, c.Before, c.Escalation = Updated, project.ContentOf(old), d.Widens(old, role)
	}
	c.Added = d.PermissionTable().Existing(packed.Without(project.RuleOf(role).Permissions, project.RuleOf(old).Permissions))
	c.Removed = d.PermissionTable().Existing(packed.Without(project.RuleOf(old).Permissions, project.RuleOf(role).Permissions))
	c.Included = d.RoleTable().Existing(packed.Without(project.RuleOf(role).Includes, project.RuleOf(old).Includes))
	c.Excluded = d.RoleTable().Existing(packed.Without(project.RuleOf(old).Includes, project.RuleOf(role).Includes))
	if c.Content != c.Before || len(c.Added)+len(c.Removed)+len(c.Included)+len(c.Excluded) > 0 {
		b.changed(c)
	} else {
		b.noOp(d.ID, Record{Type: TypeRole, ID: c.ID})
	}
}

// caused records the cause of the current command's changes, from the one at index first on.
func (b *batch) caused(first int, c Cause) {
	if c.First, c.Count = first, len(b.changes)-first; c.Count > 0 || b.hidden.IsUncaused() || c.Kind == ResourceRemoved && b.state.HasExactHistory() {
		b.addCause(c)
	}
}

func (b *batch) addCause(c Cause) {
	if b.state.Level >= base.LevelOfCauses {
		b.causes = append(b.causes, c)
	}
	for h := &b.hidden; h.IsUncaused(); h.Settled++ {
		h.Places[h.Settled][1] = len(b.causes)
	}
}

// maxNoOps limits the no-ops of one entry. A request can name half as many records.
const maxNoOps = 1 << 16

// HasExactHistory reports whether the cluster's level is high enough for ChangeDeletedGrant and Envelope.Redundant.
func (s *State) HasExactHistory() bool { return s.Level >= base.LevelOfExactUndo }

func (b *batch) noOp(project ID, r Record) {
	if b.state.HasExactHistory() && len(b.hidden.NoOps) < maxNoOps {
		b.hidden.NoOps = append(b.hidden.NoOps, NoOp{Project: project, Record: r})
	}
}

// grantNoOps is noOp for permissions and roles of a grant.
func (b *batch) grantNoOps(p *project.Draft, principal, pattern string, numbers []number) {
	if !b.state.HasExactHistory() || len(b.hidden.NoOps) == maxNoOps {
		return
	}
	for _, id := range p.IDsOf(numbers) {
		b.noOp(p.ID, Record{Type: TypeGrant, Who: principal, On: pattern, ID: id})
	}
}

// hide records a change of a grant for those of the numbers that are deleted and kept.
func (b *batch) hide(p *project.Draft, c Change, numbers []number) {
	c.Grant = Grant{Principal: c.Grant.Principal, URI: c.Grant.URI}
	if b.addDeleted(p, &c.Grant, numbers); c.Grant.HoldsAnything() {
		b.hidden.Add(c, len(b.changes))
	}
}

// hideLink records the change of a link whose role is deleted, if that is kept.
func (b *batch) hideLink(p *project.Draft, c Change, link Link) {
	role, _ := link.Limits.Role()
	b.addDeleted(p, &c.Grant, []number{role})
	if len(c.Grant.Roles) > 0 {
		b.hidden.Add(c, len(b.changes))
	}
}

// hideRoleChange records the deleted permissions and roles that a role has gained and lost.
func (b *batch) hideRoleChange(scope Scope, p *project.Draft, old, role *Role) {
	onlyIn := func(one, other *Role) (g Grant) {
		b.addDeleted(p, &g, packed.Without(project.RuleOf(one).Permissions, project.RuleOf(other).Permissions))
		b.addDeleted(p, &g, packed.Without(project.RuleOf(one).Includes, project.RuleOf(other).Includes))
		return g
	}
	if gained, lost := onlyIn(role, old), onlyIn(old, role); gained.HoldsAnything() || lost.HoldsAnything() {
		b.hidden.Add(Change{
			Action: Updated, Type: TypeRole, Scope: scope, ID: role.ID, Content: project.ContentOf(role), Before: project.ContentOf(old),
			Added: gained.Permissions, Included: gained.Roles, Removed: lost.Permissions, Excluded: lost.Roles,
		}, len(b.changes))
	}
	b.noOp(p.ID, Record{Type: TypeRole, ID: role.ID}) // so that a search for the record finds the entry
}

// addDeleted adds those of the numbers to a grant that are deleted and kept. They have no names.
func (b *batch) addDeleted(p *project.Draft, g *Grant, numbers []number) {
	if p.KeptDeletions() == nil || !b.state.HasExactHistory() {
		return
	}
	for _, n := range numbers {
		if d := p.KeptDeletions().Of(n); d != nil && n.IsRole() {
			g.Roles = append(g.Roles, &Role{ID: d.ID})
		} else if d != nil {
			g.Permissions = append(g.Permissions, &Permission{ID: d.ID})
		}
	}
}

// NoOps returns what the history would record of a dry run that changed nothing: records, and removals that found nothing.
func (t *Trial) NoOps() (records []NoOp, causes []Cause) {
	if b := t.batch; t.commands == 1 && len(t.changes)+len(b.hidden.Changes) == 0 && b.state.HasExactHistory() {
		return b.hidden.NoOps, b.causes
	}
	return nil, nil
}

// maxKeptBytes limits what the history keeps of the groups that one command deletes: some 50,000 members and grants.
const maxKeptBytes = base.MaxEntryBytes / 2

// had yields what a group has, each as what the history would say if that was revoked: its members, the groups that it is in, and its
// grants. What all of them have in common is left out.
func (b *batch) had(d *project.Draft, group string) iter.Seq[*Change] {
	return func(yield func(*Change) bool) {
		for member := range d.Members(group, "") {
			if !yield(&Change{Type: TypeMembership, Grant: Grant{Principal: member}, Content: Content{Until: d.Expiries().Of(project.MembershipExpiry(member, group))}}) {
				return
			}
		}
		for other := range d.GroupsOf(group, "") {
			if !yield(&Change{Type: TypeMembership, Content: Content{Name: other, Until: d.Expiries().Of(project.MembershipExpiry(group, other))}}) {
				return
			}
		}
		for pattern, value := range d.Builder.Held(group) {
			for expiry, numbers := range d.GroupByExpiry(group, pattern, packed.Set(value).Numbers()) {
				what := grantWith(d, "", pattern, numbers)
				if b.addDeleted(d, &what, numbers); what.HoldsAnything() && !yield(&Change{Type: TypeGrant, Grant: what, Content: Content{Until: expiry}}) {
					return
				}
			}
		}
	}
}

// keep returns what a group has that is deleted, for whoever undoes that. It returns nothing if that is too much.
func (b *batch) keep(d *project.Draft, group string) []byte {
	if b.state.Level < base.LevelOfOperations {
		return nil
	}
	_, exists := d.Group(group)
	kept := journal.EncodeKept(b.had(d, group), exists, maxKeptBytes-b.kept)
	b.kept += len(kept)
	return kept
}
