package undo

import (
	"sort"

	"github.com/remit-io/remit/fsm"
)

// relocations are the later moves and renames so far. They tell where an item is that has no tracker.
type relocations struct {
	bySource    map[selection][]relocation // in order
	count       int
	lastTracked uint64 // the revision of the last one with a tracker at either end
}

type relocation struct {
	number   int
	revision uint64
	target   func(item) item
}

// endsOf returns the two ends of a move or a rename, and where it takes an item of the source.
func endsOf(cause fsm.Cause) (source, destination selection, target func(item) item) {
	if cause.Kind == fsm.PrincipalRenamed {
		return selection{principal: cause.From}, selection{principal: cause.To}, func(it item) item {
			it.principal = cause.To
			return it
		}
	}
	return selection{on: cause.From}, selection{on: cause.To}, func(it item) item {
		it.on = cause.To + it.on[len(cause.From):]
		return it
	}
}

// relocationsBefore returns the moves and renames before a revision, except those that are known to be undone.
func (t *timeline) relocationsBefore(r *Request, revision uint64) *relocations {
	all := &relocations{bySource: map[selection][]relocation{}}
	for _, e := range t.caused {
		if e.Revision >= revision || !r.Budget.Spend(len(e.Causes)) {
			break
		}
		for _, cause := range e.Causes {
			if (cause.Kind == fsm.ResourceMoved || cause.Kind == fsm.PrincipalRenamed) && r.concerns(&cause) && !t.undone[e.Revision] {
				source, _, target := endsOf(cause)
				all.add(source, e.Revision, target)
			}
		}
	}
	return all
}

func (l *relocations) add(source selection, revision uint64, target func(item) item) {
	l.count++
	l.bySource[source] = append(l.bySource[source], relocation{l.count, revision, target})
}

// follow returns where the relocations after a revision have taken an item.
func (l *relocations) follow(r *Request, it item, revision uint64) item {
	if l.count == 0 {
		return it
	}
	for done := 0; ; {
		sources := []selection{{principal: it.principal}}
		if !fsm.IsGroup(it.on) {
			for path := range pathsUp(it.on) {
				sources = append(sources, selection{on: path})
			}
		}
		var next *relocation
		for _, source := range sources {
			all := l.bySource[source]
			i := sort.Search(len(all), func(i int) bool { return all[i].revision > revision && all[i].number > done })
			if i < len(all) && (next == nil || all[i].number < next.number) {
				next = &all[i]
			}
		}
		if !r.Budget.Spend(len(sources)) || next == nil {
			return it
		}
		it, done = next.target(it), next.number
	}
}
