package transfer

import (
	"slices"

	"github.com/remit-io/remit/internal/planner"
)

// linkLimits are the pass and the role of a link. An import can have millions of links, mostly without any, so nil stands for none.
type linkLimits struct{ holdersOf, upTo string }

func limitsOf(r planner.Record) *linkLimits {
	if !r.HasLimits() {
		return nil
	}
	return &linkLimits{holdersOf: r.HoldersOf, upTo: r.UpTo}
}

// between returns the record of the link with these limits.
func (l *linkLimits) between(child, parent string) planner.Record {
	r := planner.Record{Kind: planner.Link, Resource: child, Name: parent}
	if l != nil {
		r.HoldersOf = l.holdersOf
		r.UpTo = l.upTo
	}
	return r
}

// A linkSet has links by their child, in the order of their arrival. It takes much less memory than a planner.State.
type linkSet map[string][]parentLink

// A parentLink is a link without its child.
type parentLink struct {
	parent string
	limits *linkLimits
	until  planner.Expiry
	line   int // in the file, or 0
}

func (l parentLink) from(child string) planner.Record { return l.limits.between(child, l.parent) }

func (s linkSet) index(r planner.Record) int {
	return slices.IndexFunc(s[r.Resource], func(l parentLink) bool { return l.parent == r.Name && l.from(r.Resource) == r })
}

// until returns the expiry of a link, or 0 if it is missing.
func (s linkSet) until(r planner.Record) planner.Expiry {
	if i := s.index(r); i >= 0 {
		return s[r.Resource][i].until
	}
	return 0
}

// hasLimited reports whether any link between the ends of one has limits or expires.
func (s linkSet) hasLimited(r planner.Record) bool {
	return slices.ContainsFunc(s[r.Resource], func(l parentLink) bool {
		return l.parent == r.Name && (l.limits != nil || l.until != planner.Never)
	})
}

// add keeps the later expiry of a duplicate, as a node does.
func (s linkSet) add(r planner.Record, until planner.Expiry, line int) {
	link := parentLink{parent: r.Name, limits: limitsOf(r), until: until, line: line}
	if i := s.index(r); i < 0 {
		s[r.Resource] = append(s[r.Resource], link)
	} else if until > s[r.Resource][i].until {
		s[r.Resource][i] = link
	}
}

// parentsOf names each parent once, however many links lead to it.
func parentsOf(links []parentLink) []string {
	parents := make([]string, len(links))
	for i, l := range links {
		parents[i] = l.parent
	}
	slices.Sort(parents)
	return slices.Compact(parents)
}
