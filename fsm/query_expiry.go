package fsm

import (
	"iter"
	"slices"
)

// An Ending is something that expires: a permission or role of a grant, a membership, or a key.
type Ending struct {
	Time       int64 // in Unix milliseconds
	Principal  string
	URI        string      // of the grant
	Permission *Permission // of the grant, unless it is a role
	Role       *Role
	Group      string // of the membership
	Key        *Key
	Place      string // in the list
}

// Endings yields what expires in the project by a time, the earliest first, starting after a place. It leaves out what was deleted.
func (p *Project) Endings(after string, by int64) iter.Seq[Ending] {
	return func(yield func(Ending) bool) {
		if p.expiries == nil {
			return
		}
		p.expiries.queue.tree.Ascend(after, func(place string, e expiryName) bool {
			if timeOf(place) > by || !p.budget.Spend(expirySteps) {
				return false
			}
			found, ok := p.resolveExpiry(e)
			found.Time, found.Place = timeOf(place), place
			return place == after || !ok || yield(found)
		})
	}
}

// expirySteps is the cost of finding what expires.
const expirySteps = 6

func (p *Project) resolveExpiry(name expiryName) (e Ending, ok bool) {
	switch name[0] {
	case grantTag:
		var n number
		e.Principal, e.URI, n = name.grant()
		if n.IsRole() {
			e.Role, ok = p.roles.byNumber(n)
		} else {
			e.Permission, ok = p.permissions.byNumber(n)
		}
		return e, ok && !p.isDeletedGroup(e.Principal)
	case membershipTag:
		e.Principal, e.Group = name.membership()
		return e, !p.isDeletedGroup(e.Principal) && !p.isDeletedGroup(e.Group)
	}
	e.Key = must(p.keys.get(name.keyPlace()))
	e.Principal = KeyPrincipal(e.Key.ID)
	return e, true
}

// RoleEnd returns when a role expires that a principal was granted on exactly this canonical URI, in Unix milliseconds, or 0.
func (p *Project) RoleEnd(principal, uri string, r *Role) int64 {
	return p.expiries.of(grantExpiry(principal, uri, r.number))
}

// PermissionEnd returns the same of a permission.
func (p *Project) PermissionEnd(principal, uri string, x *Permission) int64 {
	return p.expiries.of(grantExpiry(principal, uri, x.number))
}

// MembershipEnd returns when a membership expires, or 0 if it does not expire.
func (p *Project) MembershipEnd(member, group string) int64 {
	return p.expiries.of(membershipExpiry(member, group))
}

// GrantEnd returns when the first of what a grant has expires, or 0 if nothing does.
func (p *Project) GrantEnd(g Grant) (first int64) {
	for _, expiry := range p.expiriesOf(g) {
		first = earlier(first, expiry)
	}
	return first
}

// expiriesOf returns the expiries of all that a grant has.
func (p *Project) expiriesOf(g Grant) (all []int64) {
	if !p.HasEnds() {
		return nil
	}
	for _, x := range g.Permissions {
		all = append(all, p.PermissionEnd(g.Principal, g.URI, x))
	}
	for _, r := range g.Roles {
		all = append(all, p.RoleEnd(g.Principal, g.URI, r))
	}
	return all
}

// earlier returns the earlier one of two expiries, of which 0 is none.
func earlier(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// SourceEnd returns when what a source gives a principal expires, or 0 if it does not: with the last of what the
// grant has, or with a membership through which the principal has it.
func (p *Project) SourceEnd(principal string, by Source) (expiry int64) {
	if !p.HasEnds() {
		return 0
	}
	if all := p.expiriesOf(by.Grant); len(all) > 0 && slices.Min(all) > 0 {
		expiry = slices.Max(all)
	}
	for _, group := range by.Groups {
		expiry = earlier(expiry, p.MembershipEnd(principal, group))
		principal = group
	}
	return expiry
}

// HasEnds reports whether anything in the project expires.
func (p *Project) HasEnds() bool { return p.expiries.first() != 0 }

// FirstEnd returns when something expires next, in Unix milliseconds, or 0 if nothing does.
func (s *State) FirstEnd() int64 { return firstIn(s.expiring) }

// EndingBy yields the projects in which something expires by a time.
func (s *State) EndingBy(time int64) iter.Seq[Scope] { return dueIn(s.expiring, time) }

// EndingTogether yields the projects in which something expires by a time. Those of one organisation come together if one
// EndAccessInProjects can remove all that is due in them. A project that comes alone may need several commands.
func (s *State) EndingTogether(by int64) iter.Seq2[ID, []ID] {
	type step struct {
		projects []ID
		due      int
	}
	return func(yield func(organisation ID, projects []ID) bool) {
		var organisations []ID
		steps := map[ID]*step{}
		for scope := range s.EndingBy(by) {
			due, _ := take(s.projectIn(scope).expiries.due(by), maxExpiredAtOnce)
			if s.Level < levelOfScopes || len(due) == maxExpiredAtOnce {
				if !yield(scope.Organisation, []ID{scope.Project}) {
					return
				}
				continue
			}
			next := steps[scope.Organisation]
			if next == nil {
				next = &step{}
				organisations, steps[scope.Organisation] = append(organisations, scope.Organisation), next
			} else if next.due+len(due) > maxExpiredAtOnce {
				if !yield(scope.Organisation, next.projects) {
					return
				}
				*next = step{}
			}
			next.projects, next.due = append(next.projects, scope.Project), next.due+len(due)
		}
		for _, organisation := range organisations {
			if !yield(organisation, steps[organisation].projects) {
				return
			}
		}
	}
}

// EndsBy reports whether something expires in a project by a time.
func (s *State) EndsBy(scope Scope, time int64) bool {
	first := s.projectIn(scope).expiries.first()
	return first != 0 && first <= time
}

// KnowsEnds reports whether the cluster's level is high enough for things to expire.
func (s *State) KnowsEnds() bool { return s.Level >= levelOfExpiry }

// CountEndings counts what expires by a time, in all projects. It stops at a limit.
func (s *State) CountEndings(by int64, limit int) (n int) {
	for scope := range s.EndingBy(by) {
		for range s.projectIn(scope).expiries.due(by) {
			if n++; n >= limit {
				return n
			}
		}
	}
	return n
}
