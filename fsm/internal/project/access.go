package project

import (
	"cmp"
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A Source is a grant that gives a subject something.
type Source struct {
	Grant           // with only that of it which does. It is that of the subject's principal, or of one of its groups
	Groups []string // through which the subject has it: the principal is in the first, that in the next, and so on
	Links  []Link   // through which the resource inherits it, if it does not apply by its path
	// Ways has the result of Project.Ways for each role that has one. It is nil for a stored grant.
	Ways map[*Role][]Way
}

// maxNamed is how many permissions and roles Giving names at most, or a few more.
const maxNamed = 10_000

// Giving yields the grants that give the subject a permission on the canonical URI, those of the nearest groups first.
// Without a permission, it is whatever they give. If there were too many to look at or to name, it yields an error.
func (p *Project) Giving(who Subject, uri string, wanted *Permission) iter.Seq2[Source, error] {
	return func(yield func(Source, error) bool) {
		for by, err := range p.holders(who).giving(p.ancestry(nil, uri, who.Parents), wanted) {
			if !by.isRepeated && !yield(by.Source, err) {
				return
			}
		}
	}
}

// A routedSource is a source with one of the ways in which it applies. If it is repeated, it has no groups or links.
type routedSource struct {
	Source
	entry      string // the linked resource that inherits it, on or above the requested one; empty if it applies by its path
	isRepeated bool
}

// giving is Project.Giving for holders that may be known already. It yields a grant again for each further route.
func (h *holders) giving(ancestry eval.Ancestry, wanted *Permission) iter.Seq2[routedSource, error] {
	return func(yield func(routedSource, error) bool) {
		p, named, goesOn := h.project, 0, true
		h.each(func(i int, name string) bool {
			p.walkAncestry(ancestry, name, func(r route, value string) bool {
				if r.pattern == "" || named > maxNamed {
					yield(routedSource{}, base.TooManyWildcards.With(h.all[0].name, base.Excerpt(ancestry[0].URI), index.MaxCovering))
					goesOn = false
					return false
				}
				by := routedSource{entry: ancestry.Entry(r.ancestor), isRepeated: r.isRepeated}
				if by.Grant = p.giving(&h.who, name, r.pattern, packed.Set(value), wanted); !by.HoldsAnything() {
					return true
				}
				if !r.isRepeated {
					by.Groups, by.Links = h.path(i), ancestry.Chain(r.ancestor)
					by.Ways = p.waysOf(&h.who, by.Roles, wanted)
					named += len(by.Permissions) + len(by.Roles) + len(by.Links)/8
					p.budget.Spend(len(by.Links))
				}
				goesOn = yield(by, nil)
				return goesOn
			})
			return goesOn
		})
	}
}

// giving returns a grant with only that of it which gives the subject a permission.
func (p *Project) giving(who *Subject, principal, uri string, r packed.Set, wanted *Permission) Grant {
	rules := p.evaluator(who)
	if wanted == nil {
		a := p.grant(principal, uri, r)
		a.Roles = slices.DeleteFunc(a.Roles, func(r *Role) bool { return !rules.ItemGives(r.number, eval.Any) })
		return a
	}
	a := Grant{Principal: principal, URI: uri}
	for n := number(0); r != "" && p.budget.Spend(1); {
		switch n, r = r.Next(n); {
		case !rules.ItemGives(n, wanted.target()):
		case n == wanted.number: // which can be a role: see Role.AsPermission
			a.Permissions = []*Permission{wanted}
		default:
			a.Roles = append(a.Roles, base.Must(p.roles.ByNumber(n)))
		}
	}
	return a
}

// Allows reports whether the subject's principal has a permission on the canonical URI. Without a permission, it is about any.
func (p *Project) Allows(who Subject, uri string, wanted *Permission) bool {
	for _, err := range p.Giving(who, uri, wanted) {
		return err == nil
	}
	return false
}

// gives reports whether a grant gives the subject a permission, or any, on the parent or, if below is true, anywhere below it.
func (p *Project) gives(who *Subject, grant index.Grant, parent string, below bool, wanted *Permission) bool {
	if !p.budget.Spend(HoldingSteps) || !eval.Overlaps(grant.Pattern, parent) || !below && !index.Covers(grant.Pattern, parent) {
		return false
	}
	return p.givesOn(who, grant.Principal, grant.Pattern, wanted)
}

// givesOn reports whether the grant of a principal on exactly this pattern gives a permission, or any.
func (p *Project) givesOn(who *Subject, principal, pattern string, wanted *Permission) bool {
	value, _ := p.grantsOf(principal).Get(principal, pattern)
	return p.evaluator(who).Gives(packed.Set(value), wanted.target())
}

// mayGive returns what tells whether the value of a grant gives a permission, on any condition. It is nil without a permission.
func (p *Project) mayGive(wanted *Permission) index.Wanted {
	if wanted == nil {
		return nil
	}
	return p.evaluator(&AnyCondition).MayGive(wanted.number)
}

// GrantsOf yields what the subject was granted where: first its principal and then each of its groups, in order of
// resource, starting after the given grant. It skips many grants that have no effect on the canonical URI below, nor on
// anything below it, and many that do not give the wanted permission, if there is one.
func (p *Project) GrantsOf(who Subject, below string, wanted *Permission, after index.Grant) iter.Seq[index.Grant] {
	return func(yield func(index.Grant) bool) {
		mayGive := p.mayGive(wanted)
		for name := range p.Holders(who) {
			if after.Principal != "" && name != after.Principal {
				continue
			}
			for pattern := range p.grantsOf(name).HeldBelow(name, below, mayGive, after.Pattern) {
				if !yield(index.Grant{Principal: name, Pattern: pattern}) {
					return
				}
			}
			after = index.Grant{}
		}
	}
}

// A Grantee is a principal with a grant that may be that of a group.
type Grantee struct {
	Principal  string
	Grant      index.Grant
	Membership // of the principal, if the grant is that of a group above it
	// InheritedOn is the resource that inherits the grant through links. It is empty if the grant applies by its path.
	InheritedOn string
}

// GranteesNear yields who was granted something where, in order of resource, starting after the given one. It skips many
// grants that have no effect on the canonical URI nor, if below is true, on anything below it, and many that do not give
// the wanted permission. If members is true, the members of a group follow it, as far as its grant gives the permission, or any.
func (p *Project) GranteesNear(uri string, below, members bool, wanted *Permission, after Grantee) iter.Seq[Grantee] {
	return func(yield func(Grantee) bool) {
		if after.InheritedOn != "" { // InheritedGrantees has taken over
			return
		}
		expand := func(grant index.Grant, after Grantee) bool {
			expands := members && IsGroup(grant.Principal) && p.gives(&AnyCondition, grant, uri, below, wanted)
			return !expands || p.yieldMembers(grant, "", after.Membership, yield)
		}
		if after.Principal != "" && !expand(after.Grant, after) {
			return
		}
		for grant := range p.grants.ByPattern(uri, below, p.mayGive(wanted), after.Grant) {
			if !yield(Grantee{Principal: grant.Principal, Grant: grant}) || !expand(grant, Grantee{}) {
				return
			}
		}
	}
}

// yieldMembers yields the members of a grant's group as grantees, starting after the given one, and reports whether to continue.
func (p *Project) yieldMembers(grant index.Grant, inheritedOn string, after Membership, yield func(Grantee) bool) bool {
	for m := range p.AllMembers(grant.Principal, after) {
		if !yield(Grantee{Principal: m.Member, Grant: grant, Membership: m, InheritedOn: inheritedOn}) {
			return false
		}
	}
	return true
}

// RolesWith yields the roles that have a permission, in order of name.
func (p *Project) RolesWith(wanted *Permission) iter.Seq[*Role] {
	return base.Where(Metered(p, 1, p.Roles("")), func(r *Role) bool { return p.roleHas(r, wanted.number) })
}

// AsPermission returns what stands for the role where Holdings and GranteesNear are to find its grants, and not those of what
// it has. Their results have it in place of a permission.
func (r *Role) AsPermission() *Permission {
	return &Permission{ID: r.ID, Name: r.Name, number: r.number}
}

// A Pair is a grant that a principal has a place by, its own or that of a group, and one of who acts for it.
type Pair struct {
	Principal   string
	Own, Acting index.Grant
	// OwnOn and ActingOn are the Grantee.InheritedOn of each.
	OwnOn, ActingOn string
}

// HasActing reports whether the pair has something of who acts.
func (p Pair) HasActing() bool { return p.Acting.Principal != "" || p.ActingOn != "" }

// BothHolding finds where a subject and who acts for it both hold a permission, as a page of a list has it: wherever a place of the one
// meets a place of the other.
type BothHolding struct {
	project       *Project
	acting        Subject
	own, actors   *Holdings
	last          Pair // whose own grant was looked at last
	lastHolding   Holding
	lastIsHolding bool
	descendants   Descendants // of the actor, in the last holding
}

// BothHolding returns one for subjects with an actor, on the parent and below it. They differ in their principals only.
func (p *Project) BothHolding(who Subject, parent string, wanted *Permission) *BothHolding {
	b := &BothHolding{project: p, acting: who.acting()}
	// Lists of holders leave out everyone, and show the conditions of what these have. Both is not so for who acts.
	b.acting.WithoutEveryone, b.acting.OnConditions = false, false
	who.Actor = ""
	b.own, b.actors = p.Holdings(who, parent, wanted), p.Holdings(b.acting, parent, wanted)
	return b
}

// PairsOf yields the pairs with the own grant of the given one, starting after that. The last has no second grant, so that whoever reads
// a page can stop there.
func (b *BothHolding) PairsOf(after Pair) iter.Seq[Pair] {
	return func(yield func(Pair) bool) {
		pair := after
		if held, ok := b.holding(pair); ok {
			plain := eval.Plain(held.URI)
			for pair.Acting = range b.project.GrantsOf(b.acting, plain, nil, after.Acting) {
				if after.ActingOn != "" {
					break
				}
				if !yield(pair) {
					return
				}
			}
			pair.Acting = index.Grant{}
			for pair.ActingOn = range b.inheritedNear(plain, after.ActingOn) {
				if !yield(pair) {
					return
				}
			}
		}
		pair.Acting, pair.ActingOn = index.Grant{}, ""
		yield(pair)
	}
}

// inheritedNear yields where the actor may inherit the permission above a resource, on it and below it, in order, after the given one.
func (b *BothHolding) inheritedNear(uri, after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		p, top := b.project, b.actors.parent
		if !p.followsLinks(b.acting.Parents) {
			return
		}
		for end := len(top); end < len(uri); end++ {
			above := uri[:end]
			if above > after && (above == top || uri[end] == '/' && len(p.parentsWith(above, b.acting.Parents)) > 0) && !yield(above) {
				return
			}
		}
		if b.descendants.URI != uri {
			b.descendants = Descendants{Subject: b.acting, URI: uri, Wanted: b.actors.wanted}
		}
		b.descendants.After(p, after)(yield)
	}
}

// holding is Holdings.Of for the own grant of a pair, which comes again with each grant of who acts.
func (b *BothHolding) holding(pair Pair) (Holding, bool) {
	if pair.Acting, pair.ActingOn = (index.Grant{}), ""; pair != b.last {
		b.last = pair
		b.lastHolding, b.lastIsHolding = b.own.OfGrantee(Grantee{Principal: pair.Principal, Grant: pair.Own, InheritedOn: pair.OwnOn})
	}
	if users := b.own.users; b.lastIsHolding && users.Class(pair.Principal) != users.Class(b.acting.actsFor) { // the actor meets other conditions
		b.acting.actsFor = pair.Principal
		b.actors, b.descendants = b.project.Holdings(b.acting, b.actors.parent, b.actors.wanted), Descendants{}
	}
	return b.lastHolding, b.lastIsHolding
}

// Of returns where both hold the permission by a pair. What gives it is that of the principal.
func (b *BothHolding) Of(pair Pair) (h Holding, ok bool) {
	if !pair.HasActing() {
		return h, false
	}
	h, ok = b.holding(pair)
	if !ok {
		return h, false
	}
	other, ok := b.actors.OfGrantee(Grantee{Principal: b.acting.Principal, Grant: pair.Acting, InheritedOn: pair.ActingOn})
	if !ok {
		return h, false
	}
	h.ActorBy = other.By
	h.URI, ok = index.Meet(h.URI, other.URI)
	closed := b.project.ClosedAbove(h.URI)
	return h, ok && eval.Counts(cmp.Or(pair.OwnOn, pair.Own.Pattern), closed) && eval.Counts(cmp.Or(pair.ActingOn, pair.Acting.Pattern), closed)
}
