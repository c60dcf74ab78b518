package undo

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// A Relink atomically unlinks a resource from one parent and links it to another. One of the two may be empty.
type Relink struct {
	Child, From, To string
	Revisions       []uint64 // that it undoes
}

// relinks add up the inverses of link changes. One by one, they could pass through a cycle, or too many parents, that the result does not have.
type relinks struct {
	*Request
	children []string
	byChild  map[string][]Relink
}

// parentsSteps is the cost of looking up the parents of a resource.
const parentsSteps = 6

func newRelinks(r *Request) *relinks { return &relinks{Request: r, byChild: map[string][]Relink{}} }

// has reports whether a link exists after the inverses so far.
func (n *relinks) has(child, parent string) bool {
	n.Budget.Spend(parentsSteps + len(n.byChild[child]))
	for _, l := range n.byChild[child] {
		if l.From == parent || l.To == parent {
			return l.To == parent
		}
	}
	return n.Project.HasLink(fsm.Link{Child: child, Parent: parent})
}

// add adds the inverse of a tracker's step, and merges it with those that it continues.
func (n *relinks) add(t *tracker, from, to string) {
	l := Relink{Child: t.on, Revisions: []uint64{t.revision}}
	if from != "" && n.has(l.Child, from) {
		l.From = from
	}
	if to != "" && !n.has(l.Child, to) {
		l.To = to
	}
	all, isKnown := n.byChild[l.Child]
	if !isKnown {
		n.children = append(n.children, l.Child)
	}
	if i := slices.IndexFunc(all, func(other Relink) bool { return other.To == l.From }); i >= 0 && l.From != "" {
		l.From, l.Revisions = all[i].From, append(all[i].Revisions, l.Revisions...)
		all = slices.Delete(all, i, i+1)
	}
	if i := slices.IndexFunc(all, func(other Relink) bool { return other.From == l.To }); i >= 0 && l.To != "" {
		l.To, l.Revisions = all[i].To, append(all[i].Revisions, l.Revisions...)
		all = slices.Delete(all, i, i+1)
	}
	if l.From != l.To {
		all = append(all, l)
	}
	n.byChild[l.Child] = all
}

// ordered returns the unlinks, and then the others from the top of the resulting hierarchy down. So everything above a new parent is final
// when its link is made, and only a real cycle is rejected.
func (n *relinks) ordered() []Relink {
	var unlinks, links []Relink
	visited := map[string]bool{}
	var visit func(uri string)
	visit = func(uri string) {
		for path := range pathsUp(uri) {
			if visited[path] || !n.Budget.Spend(parentsSteps) {
				continue
			}
			visited[path] = true
			for _, parent := range n.Project.Parents(path) {
				if n.has(path, parent) {
					visit(parent)
				}
			}
			for _, l := range n.byChild[path] {
				if l.To == "" {
					unlinks = append(unlinks, l)
				} else {
					visit(l.To)
					links = append(links, l)
				}
			}
		}
	}
	for _, child := range n.children {
		visit(child)
	}
	return append(unlinks, links...)
}
