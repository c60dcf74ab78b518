package fsm

import (
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A view gives the other layers of fsm read access to the internals of a project. Project is public API, so its methods cannot do that.
// Callers must not modify what a view returns.
type view struct{ *Project }

// viewOf returns the view of a project.
func viewOf(p *Project) view { return view{p} }

// PermissionTable returns the permissions by name, ID and number.
func (p view) PermissionTable() catalogue[*Permission] { return p.permissions }

// RoleTable returns the roles by name, ID and number.
func (p view) RoleTable() catalogue[*Role] { return p.roles }

// NextNumber returns how many numbers were given to permissions and roles.
func (p view) NextNumber() number { return p.nextNumber }

// SensitiveCount returns the number of sensitive permissions.
func (p view) SensitiveCount() int { return len(p.sensitive) }

// ComposedRoles returns the roles that include others.
func (p view) ComposedRoles() orderedSet[number] { return p.composed }

// GrantIndex returns all stored grants.
func (p view) GrantIndex() *index.Index { return &p.grants }

// Memberships returns the index from members to their groups, or nil if the project never had a group.
func (p view) Memberships() *index.Index {
	if p.groups == nil {
		return nil
	}
	return &p.groups.memberships
}

// Expiries returns when grants, memberships and keys expire.
func (p view) Expiries() *expiries { return p.expiries }

// KeptDeletions returns the deleted permissions and roles that can be restored, or nil if there are none.
func (p view) KeptDeletions() *deletions { return p.deletions }

// ClosedSet returns the closed resources, or nil if there are none.
func (p view) ClosedSet() *eval.Closed { return p.closed }

// LinkIndex returns the stored links, or nil if there are none.
func (p view) LinkIndex() *eval.Links { return p.links }

// StopCount returns the number of stopped principals.
func (p view) StopCount() int { return p.stopped.len() }

// KeyAt returns the API key with a KeyPlace.
func (p view) KeyAt(place string) (*Key, bool) { return p.keys.get(place) }

// Cursors returns the cursors by name.
func (p view) Cursors() []cursorRecord { return p.cursors }

// Budget returns the budget of the current read, or nil.
func (p view) Budget() *eval.Budget { return p.budget }

// onlyClosed returns a project that has nothing but some closed resources.
func onlyClosed(closed *eval.Closed, budget *eval.Budget) *Project {
	return &Project{closed: closed, budget: budget}
}

// providersOf returns the identity providers of an organisation.
func providersOf(o *Organisation) providers { return o.providers }

// ownRateLimits returns the rate limits that were set for an organisation.
func ownRateLimits(o *Organisation) RateLimits { return o.rateLimits }

// renamingOf returns the user or group of a provider whose rename is unfinished, or nil.
func renamingOf(p *Provider) *Pushed { return p.renaming }

// numberOf returns the number of a permission or role within its project.
func numberOf[T catalogueRecord](t T) number {
	_, _, n := t.identity()
	return n
}

// projectNameOf returns the name of an organisation's project, or "".
func projectNameOf(o *Organisation, id ID) string {
	name, _ := o.names.get(id.mapKey())
	return name
}

// ruleOf returns the own permissions, included roles and conditions of a role.
func ruleOf(r *Role) eval.Role { return r.rule() }

// contentOf returns what the history records of a permission, role, group, key or provider.
func contentOf[T interface{ content() Content }](record T) Content { return record.content() }

// bytesOf returns what a record counts as in quotas.
func bytesOf[T interface{ bytes() int64 }](record T) int64 { return record.bytes() }
