package server

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// This file teaches the accessModel links. A modelLink is a child and its parent.
type modelLink = [2]string

// linkable has "/a-b" because it sorts between "/a" and what is below that.
var linkable = slices.Concat(randomResources[1:], []string{"/a-b", "/c", "/c/a", "/d"})

func isWithin(uri, above string) bool { return strings.HasPrefix(uri+"/", above+"/") }

// passes reports whether the links of a child count on a resource.
func (m *accessModel) passes(child, uri string, ignoringClosed bool) bool {
	if !isWithin(uri, child) {
		return false
	}
	for closed := range m.closed {
		if !ignoringClosed && isWithin(uri, closed) && isWithin(closed, child) {
			return false
		}
	}
	return true
}

// ancestors returns a resource and all that it inherits from through links.
func (m *accessModel) ancestors(uri string, requested []modelLink, ignoringClosed bool) []string {
	all, links := []string{uri}, slices.Concat(m.links, requested)
	for i := 0; i < len(all); i++ {
		for _, link := range links {
			if m.passes(link[0], all[i], ignoringClosed) && !slices.Contains(all, link[1]) {
				all = append(all, link[1])
			}
		}
	}
	return all
}

func (m *accessModel) clone() *accessModel {
	return &accessModel{maps.Clone(m.grants), maps.Clone(m.closed), maps.Clone(m.groups), maps.Clone(m.stopped), m.conditions, m.isIndirect, slices.Clone(m.links)}
}

func (m *accessModel) unlink(link modelLink) {
	m.links = slices.DeleteFunc(m.links, func(other modelLink) bool { return other == link })
}

// drawLink favours short paths, which have more below them.
func drawLink(r *rand.Rand) (link modelLink) {
	for i := range link {
		if link[i] = linkable[r.IntN(len(linkable))]; len(link[i]) > 4 {
			link[i] = linkable[r.IntN(len(linkable))]
		}
	}
	return link
}

// changeWithLinks is change with links. It also returns the reason if the change has to be rejected.
func (m *accessModel) changeWithLinks(r *rand.Rand) (_ *changesv1.Change, rejected string) {
	link, old := drawLink(r), drawLink(r)
	if len(m.links) > 0 && r.IntN(8) > 0 {
		old = m.links[r.IntN(len(m.links))]
	}
	switch n := r.IntN(40); {
	case n < 21:
		return m.change(r), ""
	case n < 23:
		m.unlink(old)
		return changeWith(&changesv1.UnlinkResourceRequest{ResourceUri: old[0], ParentUri: old[1]}), ""
	case n < 24:
		m.links = slices.DeleteFunc(m.links, func(l modelLink) bool { return isWithin(l[0], link[0]) || isWithin(l[1], link[0]) })
		maps.DeleteFunc(m.grants, func(g [3]string, _ bool) bool { return isWithin(g[1], link[0]) })
		return changeWith(&changesv1.RemoveResourceRequest{ResourceUri: link[0]}), ""
	case n < 29:
		return m.link(modelLink{old[0], link[1]}, &old[1])
	case n < 35: // a chain
		link[1] = old[0]
	}
	return m.link(link, nil)
}

func (m *accessModel) link(link modelLink, previous *string) (_ *changesv1.Change, rejected string) {
	change := changeWith(&changesv1.LinkResourceRequest{ResourceUri: link[0], ParentUri: link[1], PreviousParentUri: previous})
	if previous != nil && !slices.Contains(m.links, modelLink{link[0], *previous}) {
		return change, "LINK_NOT_FOUND"
	}
	if slices.ContainsFunc(m.ancestors(link[1], nil, true), func(uri string) bool { return isWithin(uri, link[0]) }) {
		return change, "LINK_CYCLE"
	}
	m.unlink(modelLink{link[0], *cmp.Or(previous, &link[1])})
	m.unlink(link)
	m.links = append(m.links, link)
	return change, ""
}

// parentMessages returns the parents of a request about a resource, which they then need not name.
func (q *randomQuestion) parentMessages(uri string) (all []*permissionsv1.Link) {
	for _, link := range q.parents {
		if link[0] == uri {
			link[0] = ""
		}
		all = append(all, &permissionsv1.Link{ResourceUri: link[0], ParentUri: link[1]})
	}
	return all
}
