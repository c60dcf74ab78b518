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

// A Source is a grant that gives a subject access.
type Source struct {
	Grant           // only the permissions and roles that do; it belongs to the subject's principal or to one of its groups
	Groups []string // the membership chain: the principal is in the first, that one in the next, and so on
	Links  []Link   // through which the resource inherits it, if it does not apply by its path
	// Passes are the grants that give the subject the passes of those links. It is nil for a stored grant.
	Passes []index.Grant
	// Ways has the result of Project.Ways for each role that has one. It is nil for a stored grant.
	Ways map[*Role][]Way
}

// maxNamed is the approximate limit on the permissions and roles in the results of Giving.
const maxNamed = 10_000

// Giving yields the grants that give the subject a permission on the canonical URI, those of the nearest groups first. A nil permission
// matches any. It yields none that a stop or a link's limit blocks, or whose requirements are not met. If there are too many grants to
// examine or to return, it yields an error.
func (p *Project) Giving(who Subject, uri string, wanted *Permission) iter.Seq2[Source, error] {
	return func(yield func(Source, error) bool) {
		stopped := p.WithRestrictionsOf(who, wanted)
		if stopped.IsBlocked(uri) {
			return
		}
		isEffective := p.effectiveOn(who, uri, wanted)
		ancestry := stopped.ancestry(nil, uri, who.Parents)
		for by, err := range p.holdersOn(who, ancestry).giving(ancestry, wanted) {
			if !by.isRepeated && (err != nil || isEffective(&by.Source)) && !yield(by.Source, err) {
				return
			}
		}
	}
}

// A routedSource is a source with one of the routes by which it applies. A repeated one has no groups or links.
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
					by.Groups, by.Links = h.path(i), ancestry.Chain(r.ancestor, p.links)
					if wanted == nil {
						by.Links = p.widestChain(&h.who, ancestry[0].URI, &by.Source)
					}
					by.Passes = p.passesFor(&h.who, by.Links)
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

// giving returns a grant, reduced to the permissions and roles that give the subject a permission.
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

// Allows reports whether the subject's principal has a permission on the canonical URI. A nil permission matches any.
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

// mayGive returns a test for whether the value of a grant gives a permission, ignoring conditions. It returns nil for a nil permission.
func (p *Project) mayGive(wanted *Permission) index.Wanted {
	if wanted == nil {
		return nil
	}
	return p.evaluator(&AnyCondition).MayGive(wanted.number)
}

// GrantsOf yields the grants of the subject's principal and then those of each of its groups, in order of resource, starting after the
// given grant. It skips many grants that affect neither the canonical URI below nor anything under it, and many that do not give the wanted
// permission, if there is one.
func (p *Project) GrantsOf(who Subject, below string, wanted *Permission, after index.Grant) iter.Seq[index.Grant] {
	return func(yield func(index.Grant) bool) {
		mayGive := p.mayGive(wanted)
		for name := range p.HoldersNear(who, eval.Plain(below)) {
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

// A Grantee is a principal with a grant, either its own or that of one of its groups.
type Grantee struct {
	Principal  string
	Grant      index.Grant
	Membership // of the principal, if the grant belongs to one of its groups
	// InheritedOn is the resource that inherits the grant through links. It is empty if the grant applies by its path.
	InheritedOn string
}

// GranteesNear yields grants with their principals, in order of resource, starting after the given one. It skips many grants that have no
// effect on the canonical URI nor, if below is true, on anything below it, and many that do not give the wanted permission. If members is
// true, each group is followed by its members, provided that its grant gives the permission, or any.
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

// AsPermission returns a stand-in for the role, with which Holdings and GranteesNear find the grants of the role itself, and not those of
// its permissions. Their results have it in place of a permission.
func (r *Role) AsPermission() *Permission {
	return &Permission{ID: r.ID, Name: r.Name, number: r.number}
}

// A Pair combines a grant of a principal, or of one of its groups, with a grant of its actor.
type Pair struct {
	Principal   string
	Own, Acting index.Grant
	// OwnOn and ActingOn are the Grantee.InheritedOn of each.
	OwnOn, ActingOn string
}

// HasActing reports whether the actor's half of the pair is set.
func (p Pair) HasActing() bool { return p.Acting.Principal != "" || p.ActingOn != "" }

// BothHolding finds where a subject and its actor both hold a permission, for one page of a list. The result is the intersection of their
// holdings. An Intersection does the same, and also knows requirements and stops.
type BothHolding struct {
	project       *Project
	acting        Subject
	own, actors   *Holdings
	last          Pair // the last pair whose own grant was examined
	lastHolding   Holding
	lastIsHolding bool
	descendants   Descendants // of the actor, in the last holding
}

// BothHolding returns a BothHolding for the parent and everything below it. The subjects of its queries differ only in their principals.
func (p *Project) BothHolding(who Subject, parent string, wanted *Permission) *BothHolding {
	b := &BothHolding{project: p, acting: who.acting()}
	// Lists of holders leave out grants to everyone, and show conditional grants with their conditions. Neither applies to the actor.
	b.acting.WithoutEveryone, b.acting.OnConditions = false, false
	who.Actor = ""
	b.own, b.actors = p.Holdings(who, parent, wanted), p.Holdings(b.acting, parent, wanted)
	return b
}

// PairsOf yields the pairs that share the own grant of the given one, starting after it. The last pair has no actor's grant, so that a page
// can end there.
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

// holding is Holdings.Of for the own grant of a pair. It caches the result, since that grant repeats for each grant of the actor.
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

// Of returns where both hold the permission through a pair. Holding.By has the principal's sources.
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
