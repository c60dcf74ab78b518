package fsm

import (
	"cmp"
	"iter"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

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

// A Pair is a grant that a principal has a place by, its own or that of a group, and one of who acts for it.
type Pair struct {
	Principal   string
	Own, Acting index.Grant
	// OwnOn and ActingOn are the Grantee.InheritedOn of each.
	OwnOn, ActingOn string
}

// HasActing reports whether the pair has something of who acts.
func (p Pair) HasActing() bool { return p.Acting.Principal != "" || p.ActingOn != "" }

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
