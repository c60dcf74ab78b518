package undo

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// IsLinkMove reports whether two consecutive changes of one entry move a resource from one parent to another.
func IsLinkMove(first, second *historyv1.Change) bool {
	return first.Action == historyv1.Action_UNLINKED && second.Action == historyv1.Action_LINKED && first.ResourceUri == second.ResourceUri &&
		first.Record.GetParentUri() != second.Record.GetParentUri()
}

// linkTrackers index the trackers of links. Unlike other items, a link has two paths, and does not follow a path move.
type linkTrackers struct {
	ends []linkEnd // in order
	// later has the later changes of each tracked child's links, to any parent.
	later map[string][]parentChange
}

type linkEnd struct {
	uri string
	*tracker
}

func (e linkEnd) compare(other linkEnd) int { return strings.Compare(e.uri, other.uri) }

type parentChange struct {
	revision uint64
	parent   string
	isLinked bool
}

func (l *linkTrackers) add(t *tracker) {
	l.ends, l.later[t.on] = append(l.ends, linkEnd{t.on, t}, linkEnd{t.parent, t}), nil
}

func (l *linkTrackers) note(c *fsm.Change, revision uint64) {
	if changes, isTracked := l.later[c.Grant.URI]; isTracked && c.Type == fsm.TypeLink {
		l.later[c.Grant.URI] = append(changes, parentChange{revision, c.Parent, c.Action == fsm.Linked})
	}
}

// displace marks the links that have an end on or below a path that was removed, moved, or the destination of a move.
func (l *linkTrackers) displace(r *Request, cause *fsm.Cause, revision uint64) {
	if cause.Kind != fsm.ResourceMoved && cause.Kind != fsm.ResourceRemoved {
		return
	}
	for _, path := range []string{cause.From, cause.To} {
		i, _ := slices.BinarySearchFunc(l.ends, linkEnd{uri: path}, linkEnd.compare)
		for ; path != "" && i < len(l.ends) && strings.HasPrefix(l.ends[i].uri, path) && r.Budget.Spend(1); i++ {
			switch end := l.ends[i]; {
			case end.revision >= revision || !isWithin(end.uri, path):
			case cause.Kind == fsm.ResourceMoved:
				end.moved = revision
			default:
				end.removed = revision
			}
		}
	}
}

// reparented returns the revision of the last change to the other parents of a tracker's child, or 0 if all such changes cancel out.
func (l *linkTrackers) reparented(r *Request, t *tracker) (revision uint64) {
	standing := map[string]parentChange{}
	for _, c := range slices.Backward(l.later[t.on]) {
		if c.revision < t.revision || !r.Budget.Spend(1) {
			break
		}
		if next, ok := standing[c.parent]; ok && next.isLinked != c.isLinked {
			delete(standing, c.parent)
		} else if c.parent != t.parent {
			standing[c.parent] = c
		}
	}
	for _, c := range standing {
		revision = max(revision, c.revision)
	}
	return revision
}

// resolveLinks takes the steps about links out of the results, and returns their inverses.
func (ts *trackers) resolveLinks(r *Request, steps []Step, results []result) []Relink {
	net := newRelinks(r)
	for i := 0; i < len(steps); i++ {
		step, res := steps[i], &results[i]
		if step.Change.Type != historyv1.RecordType_LINK {
			continue
		}
		switch t := ts.ofStep[i][0]; {
		case i+1 < len(steps) && steps[i+1].Revision == step.Revision && IsLinkMove(steps[i+1].Change, step.Change):
			i++
			res.conflicts = net.moveBack(t, ts.ofStep[i][0], *res, results[i])
			results[i] = result{}
		case len(res.steps) == 0:
		case t.after.exists:
			net.add(t, t.parent, "")
		case net.has(t.on, t.parent):
		default:
			// The resource may have been put elsewhere, or made private.
			if later := ts.links.reparented(r, t); later == 0 {
				net.add(t, "", t.parent)
			} else if !t.undone {
				res.conflicts = append(res.conflicts, conflict(t.revision, ChangedSince, later,
					"%s cannot be restored, because the resource's parents were changed at revision %d: link it explicitly instead", describe(step.Change), later))
			}
		}
		res.steps = nil
	}
	return net.ordered()
}

// moveBack adds the inverse of a move, given the trackers and results of its halves, or returns its conflict. It never undoes only one half.
func (n *relinks) moveBack(linked, unlinked *tracker, ofLinked, ofUnlinked result) []*changesv1.Conflict {
	conflicts := slices.Concat(ofUnlinked.conflicts, ofLinked.conflicts)
	isThere, isBack := len(ofLinked.steps) > 0 && n.has(linked.on, linked.parent), n.has(linked.on, unlinked.parent)
	switch {
	case len(conflicts) == 0 && isThere && (isBack || len(ofUnlinked.steps) > 0):
		n.add(linked, linked.parent, unlinked.parent)
		return nil
	case linked.undone || unlinked.undone:
		return nil
	case len(conflicts) > 0:
		return conflicts[:1]
	case isBack:
		return nil
	}
	later := uint64(0)
	if len(linked.later) > 0 {
		later = linked.later[len(linked.later)-1].revision
	}
	return []*changesv1.Conflict{conflict(linked.revision, ChangedSince, later,
		"the move of %q to %q cannot be undone, because the resource has since been moved or unlinked: link it explicitly instead", linked.on, linked.parent)}
}
