package fsm

import (
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A projectDraft is a private copy of a project, through which commands change it. Package fsm has no alias for it.
type projectDraft struct {
	view                       // of own
	builder     *index.Builder // has the grants: those of the view are out of date
	estimate    index.Estimate // of the organisation
	firstExpiry int64          // the earliest expiry when the draft was made

	own       Project
	linkAdder eval.LinkAdder
	before    Usage // of the project, as it is counted in the organisation's usage
	// These say that the expiries, the closed resources, the deletions and the display names are the draft's own copies.
	ownsExpiries, ownsClosed, ownsDeletions, ownsDisplayNames bool
}

// limitReads makes reads of the draft spend a budget. Such a draft must not be published.
func (d *projectDraft) limitReads(budget *Budget) { d.own = *d.WithBudget(budget) }

// setClosed closes an open resource, or opens a closed one.
func (d *projectDraft) setClosed(uri string, isClosed bool) {
	if !d.ownsClosed {
		d.closed, d.ownsClosed = d.closed.Clone(), true
	}
	if isClosed {
		d.closed, d.resourceBytes = d.closed.Add(uri), d.resourceBytes+bytesOfClosed(uri)
	} else {
		d.closed, d.resourceBytes = d.closed.Remove(uri), d.resourceBytes-bytesOfClosed(uri)
	}
}

// setStopped stops or starts a principal.
func (d *projectDraft) setStopped(principal string, isStopped bool) {
	d.stopped = d.stopped.with(principal, isStopped)
}

// setDisplayName sets the display name of a resource, or removes it if the name is empty.
func (d *projectDraft) setDisplayName(r NamedResource) {
	if !d.ownsDisplayNames {
		d.displayNames, d.ownsDisplayNames = d.displayNames.copy(), true
	}
	if d.resourceBytes += d.growthBy(r); r.Name == "" {
		d.displayNames.tree.Delete(r.URI)
	} else {
		d.displayNames.tree.Set(r.URI, r.Name)
	}
}

// putKey adds or replaces an API key, and removes another one unless that is nil.
func (d *projectDraft) putKey(k, removed *Key) {
	if d.keys = d.keys.copy(); removed != nil {
		d.keys.remove(removed)
	}
	d.keys.put(k)
}

// setMemberships replaces all memberships.
func (d *projectDraft) setMemberships(next *index.Builder) { d.editGroups().memberships = next.Index() }

// changeLinks removes and adds links, unless admit rejects the growth.
func (d *projectDraft) changeLinks(removed, added []Link, admit func(growth Usage) *Error) *Error {
	if len(removed) == 0 && len(added) == 1 { // as in an import or an undo of thousands
		err := admit(Usage{Bytes: d.linkAdder.Growth(d.links, added[0], d.estimate)})
		if err == nil {
			d.links = d.linkAdder.Add(d.links, added[0])
		}
		return err
	}
	links := d.links.Change(removed, added)
	err := admit(Usage{Bytes: links.Bytes(d.estimate) - d.links.Bytes(d.estimate)})
	if err == nil {
		d.links = links
	}
	return err
}

// removeLinks removes stored links.
func (d *projectDraft) removeLinks(links []Link) { d.links = d.links.Change(links, nil) }
