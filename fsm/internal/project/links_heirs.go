package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// maxHeirBytes ends the search for a permission that is not rare, after about 10,000 paths. Then a page fills quickly without it.
const maxHeirBytes = 1 << 20

// Heirs returns the Descendants of all principals together: the linked resources in a subtree on which anybody may inherit a permission.
// It returns nil for a nil permission.
func Heirs(uri string, requested *RequestLinks, wanted *Permission) *Descendants {
	if wanted == nil {
		return nil
	}
	return &Descendants{Subject: Subject{Parents: requested}, URI: uri, Wanted: wanted, isOfAnybody: true}
}

// An heirSearch follows links down from the grants of one permission. It gives up when testing each linked resource is less work.
type heirSearch struct {
	descent
	wanted *Permission
}

func (d *Descendants) findHeirs(p *Project) *descendants {
	search := heirSearch{descent{project: p, uri: d.URI, requested: d.Subject.Parents, most: maxSurveyed}, d.Wanted}
	found, ok := search.fromGrantsNear(d.URI)
	if ok && !p.mayRead("/") {
		found, ok = search.withAllFromOutside(found)
	} else if ok && search.mayInheritFromOutside() {
		found, ok = search.fromGrantsNear("/")
	}
	if ok {
		found, ok = search.withLinkedBelow(found)
	}
	if !ok {
		return &descendants{}
	}
	return &descendants{eval.SortPaths(append(found, d.URI), p.budget), search.bytes}
}

func (s *heirSearch) goesOn(kept int) bool {
	return s.descent.goesOn(kept) && s.bytes <= maxHeirBytes
}

// fromGrantsNear returns the resources that inherit the grants above, on and below a resource, and those that have a request's links.
func (s *heirSearch) fromGrantsNear(uri string) (found []string, ok bool) {
	p := s.project
	var patterns []string
	for grant := range p.grants.ByPattern(uri, true, p.mayGive(s.wanted), index.Grant{}) {
		kept := 0
		isNew := len(patterns) == 0 || patterns[len(patterns)-1] != grant.Pattern
		if isNew && eval.Overlaps(grant.Pattern, uri) && p.givesOn(&AnyCondition, grant.Principal, grant.Pattern, s.wanted) {
			patterns = append(patterns, grant.Pattern)
			kept = len(grant.Pattern)
		}
		if !s.goesOn(kept) {
			return nil, false
		}
	}
	linked := s.requested.children()
	found, ok = p.graph(nil).Descendants(append(patterns, linked...), s.goesOn)
	return append(found, linked...), ok
}

// mayInheritFromOutside reports whether a stored link leaves the subtree. If none does, the grants of other tenants need not be read.
func (s *heirSearch) mayInheritFromOutside() bool {
	if s.uri == "/" {
		return false
	}
	if ViewOf(s.project).IsLinkedBelow(eval.Parent(s.uri), "") {
		return true
	}
	for link := range s.project.links.From(s.uri, Link{}) {
		if !index.Covers(s.uri, link.Parent) || !s.goesOn(0) {
			return true
		}
	}
	return false
}

// withAllFromOutside adds the resources that inherit anything through a stored link that leaves the subtree. It is for a redacted list,
// whose cost and whose flag must not depend on the hidden grants.
func (s *heirSearch) withAllFromOutside(found []string) (all []string, ok bool) {
	p := s.project
	if ViewOf(p).IsLinkedBelow(eval.Parent(s.uri), "") {
		return nil, false
	}
	var leaving []string
	for link := range p.links.From(s.uri, Link{}) {
		kept := 0
		if !index.Covers(s.uri, link.Parent) {
			leaving = append(leaving, link.Child)
			kept = len(link.Child)
		}
		if !s.goesOn(kept) {
			return nil, false
		}
	}
	below, ok := p.graph(nil).Descendants(leaving, s.goesOn)
	return slices.Concat(found, leaving, below), ok
}

// withLinkedBelow returns the linked resources of the subtree that are on or below some resources. A descent omits many of those below,
// but a conditional grant can be listed there again. ok is false if that is the whole subtree.
func (s *heirSearch) withLinkedBelow(uris []string) (all []string, ok bool) {
	if slices.ContainsFunc(uris, func(uri string) bool { return index.Covers(uri, s.uri) }) {
		return nil, false
	}
	for _, uri := range uris {
		if !index.Covers(s.uri, uri) {
			continue
		}
		for linked := range s.project.LinkedWithin(uri, s.requested, "") {
			all = append(all, linked)
			if !s.descent.goesOn(len(linked)) {
				return nil, false
			}
		}
	}
	return all, true
}
