package project

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/schema"
	"github.com/remit-io/remit/index"
)

// A check can take a grant from one of the parents that it sends, and meet a requirement through another. A read that has no request's
// parents finds that requirement unmet, which proves nothing. Previews, explanations and lists ask a ParentSearch where that is so.

// maxParentSearch limits the grants that one search examines. A search that reaches it assumes that a parent can give access.
const maxParentSearch = 1000

// A ParentSearch finds the terms that the parents of a request can meet. It serves one read.
type ParentSearch struct {
	project     *Project
	isInherited map[Term]bool   // caches isInheritedWhereChecked
	isHeld      map[number]bool // caches holds, for the one subject of the read
}

// NewParentSearch returns a search in a project.
func NewParentSearch(p *Project) *ParentSearch {
	return &ParentSearch{project: p, isInherited: map[Term]bool{}, isHeld: map[number]bool{}}
}

// CanMeet reports whether a request's parents can meet a term for a grant on a pattern.
//
// They can for any term on the same resource. A term such as "plan on /ws/*" is met by the workspace, so it takes a grant outside of all
// workspaces, or a workspace that has parents. Requests are assumed to send no parent from another workspace.
func (s *ParentSearch) CanMeet(t Term, pattern string) bool {
	if t.Never {
		return false
	}
	if t.On == "" {
		return true
	}
	if _, overlaps := index.Meet(pattern, t.On); !overlaps {
		return true
	}
	is, known := s.isInherited[t]
	if !known {
		is = s.isInheritedWhereChecked(t)
		s.isInherited[t] = is
	}
	return is
}

// isInheritedWhereChecked reports whether the resources that match the pattern of a term may get it from a request's parent.
func (s *ParentSearch) isInheritedWhereChecked(t Term) bool {
	p := s.project
	if p.Schema() == nil {
		return s.isPublicOutside(t)
	}
	hasChildAbove := func(e schema.Edge) bool { return schema.IsOnOrAbove(e.Child, t.On) }
	return slices.ContainsFunc(p.Schema().Types(), func(one *schema.Type) bool { return slices.ContainsFunc(one.Edges, hasChildAbove) })
}

// isPublicOutside reports whether everyone has the permission of a term where only a link can make it meet the term, as on /plans/pro. It
// skips the subtree of the term's pattern, in which everyone can have grants in every tenant.
func (s *ParentSearch) isPublicOutside(t Term) bool {
	p, subtree := s.project, eval.Plain(t.On)
	if subtree == "/" {
		return false
	}
	examined := 0
	for _, after := range [...]string{"", subtree + "/\xff"} {
		for pattern := range p.grantsOf(base.Everyone).HeldBelow(base.Everyone, "/", nil, after) {
			if after == "" && pattern > subtree && index.Covers(subtree, pattern) {
				break
			}
			examined++
			if examined > maxParentSearch || !p.budget.Spend(HoldingSteps) {
				return true
			}
			if _, overlaps := index.Meet(pattern, t.On); !overlaps && p.givesOn(&AnyCondition, base.Everyone, pattern, t.Permission) {
				return true
			}
		}
	}
	return false
}

// holds reports whether a subject may have a required permission on any resource, which a request could then send as a parent.
func (s *ParentSearch) holds(who Subject, required *Permission) bool {
	is, known := s.isHeld[required.number]
	if known {
		return is
	}
	p := s.project
	who = who.Required()
	who.OnConditions = true
	for g := range Metered(p, HoldingSteps, p.GrantsOf(who, "/", required, index.Grant{})) {
		if p.givesOn(&who, g.Principal, g.Pattern, required) {
			is = true
			break
		}
	}
	s.isHeld[required.number] = is
	return is
}

// awaited returns a requirement that a request's parent has to meet for a grant of a permission on a place to take effect. It returns nil
// if stored data meets them all, or if no parent could.
func (s *ParentSearch) awaited(who Subject, place string, wanted *Permission) (first *Permission) {
	p := s.project
	canMeet := func(t Term) bool { return s.CanMeet(t, place) && s.holds(who, t.Permission) }
	isCheckedBelow := func(t Term) bool {
		_, overlaps := index.Meet(place, t.On)
		return t.On != "" && !t.Never && overlaps && depthOf(place) < depthOf(t.On)
	}
	for _, clause := range p.Clauses(wanted) {
		if clause.isMet(p, who.Required(), place) {
			continue
		}
		i := slices.IndexFunc(clause, canMeet)
		if i < 0 && !slices.ContainsFunc(clause, isCheckedBelow) {
			return nil
		}
		if i >= 0 && first == nil {
			first = clause[i].Permission
		}
	}
	return first
}

// heldWithParents returns some resources on which the subject has a permission only with a request's parents, and a requirement that those
// have to meet.
func (s *ParentSearch) heldWithParents(who Subject, subtree, uri string, wanted *Permission, most int) (all []string, unmet *Permission) {
	for _, place := range s.project.WithoutRequirements().heldOn(who, subtree, uri, wanted, maxParentSearch) {
		required := s.awaited(who, place, wanted)
		if required == nil || unmet != nil && required != unmet {
			continue
		}
		unmet = required
		all = append(all, place)
		if len(all) == most {
			break
		}
	}
	return all, unmet
}

// DependsOnParents reports whether a subject may have a permission, or any, on or below the canonical URI where a list of its access has
// none: it has a grant there, and a request's parent can meet a requirement that stored data does not.
func (p *Project) DependsOnParents(who Subject, below string, wanted *Permission) bool {
	if !p.IsRequiring(wanted) || p.isStopped(&who) {
		return false
	}
	who.OnConditions = true // a list accounts for values in its own way
	s, granting := NewParentSearch(p), p.WithoutRequirements()
	examined := 0
	for g, place := range p.grantsReaching(who, below, wanted) {
		for permission := range p.requiringIn(g, wanted) {
			examined++
			if examined > maxParentSearch {
				return true
			}
			if s.awaited(who, place, permission) != nil && granting.Allows(who, place, permission) {
				return true
			}
		}
	}
	return p.budget.Err() != nil
}

// grantsReaching yields at least the subject's grants of a permission that apply on or below a resource by their paths, or that the resource
// inherits through links. Each comes with where it applies.
func (p *Project) grantsReaching(who Subject, uri string, wanted *Permission) iter.Seq2[index.Grant, string] {
	return func(yield func(index.Grant, string) bool) {
		for g := range Metered(p, HoldingSteps, p.GrantsOf(who, uri, wanted, index.Grant{})) {
			if place, applies := p.Narrow(g.Pattern, uri); applies && !yield(g, place) {
				return
			}
		}
		for by, err := range p.WithoutRequirements().Giving(who, uri, wanted) {
			if err == nil && len(by.Links) > 0 && !yield(index.Grant{Principal: by.Principal, Pattern: by.URI}, uri) {
				return
			}
		}
	}
}

// requiringIn yields the permissions of a grant that require another: the wanted one, or all if that is nil.
func (p *Project) requiringIn(g index.Grant, wanted *Permission) iter.Seq[*Permission] {
	return func(yield func(*Permission) bool) {
		value, _ := p.grantsOf(g.Principal).Get(g.Principal, g.Pattern)
		for item := range p.evaluator(&AnyCondition).Expand(packed.Set(value)) {
			if !p.budget.Spend(ResolveSteps + len(item.Permissions)/4) {
				return
			}
			for _, n := range item.Permissions {
				if wanted != nil && n != wanted.number || !p.requirements.of(n).takesGrants() {
					continue
				}
				if permission, exists := p.permissions.ByNumber(n); exists && !yield(permission) {
					return
				}
			}
		}
	}
}

// takesGrants reports whether a rule has a term other than conditions. A nil rule has none.
func (r *rule) takesGrants() bool {
	return r != nil && slices.ContainsFunc(r.terms, func(t term) bool { return t.conditions == nil })
}
