package project

import (
	"iter"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/membership"
	"github.com/remit-io/remit/index"
)

// A View gives the other layers of fsm read access to the internals of a project. Project is public API, so its methods cannot do that.
// Callers must not modify what a view returns.
type View struct{ *Project }

// ViewOf returns the view of a project.
func ViewOf(p *Project) View { return View{p} }

// PermissionTable returns the permissions by name, ID and number.
func (p View) PermissionTable() catalogue[*Permission] { return p.permissions }

// RoleTable returns the roles by name, ID and number.
func (p View) RoleTable() catalogue[*Role] { return p.roles }

// NextNumber returns how many numbers were assigned to permissions and roles.
func (p View) NextNumber() number { return p.nextNumber }

// SensitiveCount returns the number of sensitive permissions.
func (p View) SensitiveCount() int { return len(p.sensitive) }

// ComposedRoles returns the roles that include others.
func (p View) ComposedRoles() base.NumberSet[number] { return p.composed }

// GrantIndex returns all stored grants.
func (p View) GrantIndex() *index.Index { return &p.grants }

// Memberships returns the index from members to their groups, or nil if the project never had a group.
func (p View) Memberships() *membership.Set {
	if p.groups == nil {
		return nil
	}
	return &p.groups.memberships
}

// Expiries returns when grants, memberships, links and keys expire.
func (p View) Expiries() *expiries { return p.expiries }

// KeptDeletions returns the deleted permissions and roles that can be restored, or nil if there are none.
func (p View) KeptDeletions() *deletions { return p.deletions }

// ClosedSet returns the closed resources, or nil if there are none.
func (p View) ClosedSet() *eval.Closed { return p.closed }

// LinkIndex returns the stored links, or nil if there are none.
func (p View) LinkIndex() *eval.Links { return p.links }

// StopCount returns the number of stopped principals.
func (p View) StopCount() int { return p.stopped.Len() }

// KeyAt returns the API key with a KeyPlace.
func (p View) KeyAt(place string) (*Key, bool) { return p.keys.Get(place) }

// Cursors yields the cursors by name.
func (p View) Cursors() iter.Seq[CursorRecord] { return p.cursors.From("") }

// Budget returns the budget of the current read, or nil.
func (p View) Budget() *eval.Budget { return p.budget }

// NestedGroups yields the groups that are direct members of a group.
func (p View) NestedGroups(group string) iter.Seq[string] { return p.groupsIn(group) }

// GrantIndexOf returns the index with the grants of a principal.
func (p View) GrantIndexOf(principal string) *index.Index { return p.grantsOf(principal) }

// Evaluator returns an evaluator of the project's grants for a subject.
func (p View) Evaluator(who *Subject) *eval.Evaluator { return p.evaluator(who) }

// IsDeleted reports whether a permission or role no longer exists.
func (p View) IsDeleted(n number) bool { return p.isDeleted(n) }

// PatternsAbove yields the patterns on which anybody has a grant that applies to the URI by its path.
func (p View) PatternsAbove(uri string) iter.Seq[string] { return p.patternsAbove(uri) }

// Ancestry appends to an empty slice the canonical URI and the resources that it inherits from through links.
func (p View) Ancestry(space eval.Ancestry, uri string, requested *RequestLinks) eval.Ancestry {
	return p.ancestry(space, uri, requested)
}

// InheritedPatterns returns the patterns on which anybody has a grant that applies to the canonical URI only through links, in order.
func (p View) InheritedPatterns(uri string, requested *RequestLinks) []string {
	return p.inheritedPatterns(uri, requested)
}

// GroupRecords returns the project's own groups.
func (p View) GroupRecords() (records base.OrderedMap[*Group]) { return p.groupRecords() }

// GrantEntriesWithin yields the stored grants on the canonical URI and below it, as long as the budget lasts.
func (p View) GrantEntriesWithin(uri string) iter.Seq[index.Grant] { return p.grantsWithin(uri) }

// IsDeletedGroup reports whether a principal is a deleted group that still has members or grants.
func (p View) IsDeletedGroup(principal string) bool { return p.isDeletedGroup(principal) }

// IDsOf returns the IDs of permissions and roles, including kept deletions.
func (p View) IDsOf(numbers []number) (ids []ID) { return p.idsOf(numbers) }

// AboveIn returns a function that yields the groups whose grants apply directly to a member, including everyone unless the request excludes
// it.
func (p View) AboveIn(who *Subject) func(member string) iter.Seq[string] { return p.aboveIn(who, nil) }

// AboveNear is AboveIn for the grants that apply, by their path, to some patterns or to something in some subtrees.
func (p View) AboveNear(who *Subject, patterns, subtrees []string) func(member string) iter.Seq[string] {
	return p.aboveIn(who, p.areaOf(patterns, subtrees...))
}

// ProvidersOf returns the identity providers of an organisation.
func ProvidersOf(o *Organisation) providers { return o.providers }

// ProviderOf returns the identity provider that a principal belongs to, or nil.
func ProviderOf(o *Organisation, principal string) *Provider { return o.providers.Of(principal) }

// IsDeactivated reports whether an identity provider has deactivated a principal.
func IsDeactivated(o *Organisation, principal string) bool {
	return o.providers.HasDeactivated(principal)
}

// RenamingOf returns the user or group of a provider whose rename is unfinished, or nil.
func RenamingOf(p *Provider) *Pushed { return p.renaming }

// OwnRateLimits returns the rate limits that were set for an organisation.
func OwnRateLimits(o *Organisation) RateLimits { return o.rateLimits }

// ProjectNameOf returns the name of an organisation's project, or "".
func ProjectNameOf(o *Organisation, id ID) string {
	name, _ := o.names.Get(base.MapKey(id))
	return name
}

// NumberOf returns the number of a permission or role within its project.
func NumberOf[T CatalogueRecord](t T) number {
	_, _, n := t.identity()
	return n
}

// IdentityOf returns the ID and the name of a permission or role.
func IdentityOf[T CatalogueRecord](t T) (ID, string) {
	id, name, _ := t.identity()
	return id, name
}

// RuleOf returns the own permissions, included roles and conditions of a role.
func RuleOf(r *Role) eval.Role { return r.rule() }

// ContentOf returns what the history records of a permission, role, group, key or provider.
func ContentOf[T interface{ content() Content }](record T) Content { return record.content() }

// BytesOf returns what a record counts as in quotas.
func BytesOf[T interface{ bytes() int64 }](record T) int64 { return record.bytes() }

// IsRedacted reports whether the read may not see what is inherited from a linked resource, and if so notes that in its Redaction.
func (p View) IsRedacted(uri string) bool { return p.redaction.hides(uri) }
