package project

import (
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/membership"
	"github.com/remit-io/remit/index"
)

// A Draft is a private copy of a project, through which commands change it. Package fsm has no alias for it.
type Draft struct {
	View                       // of own
	Builder     *index.Builder // has the current grants; those of the view are stale
	Estimate    index.Estimate // of the organisation
	FirstExpiry int64          // the earliest expiry when the draft was made

	own       Project
	linkAdder eval.LinkAdder
	before    Usage // of the project, as it is counted in the organisation's usage
	// These say which parts the draft has already copied.
	ownsExpiries, ownsClosed, ownsDeletions, ownsDisplayNames, ownsCatalogues bool
}

// LimitReads makes reads of the draft spend a budget. Such a draft must not be published.
func (d *Draft) LimitReads(budget *Budget) { d.own = *d.WithBudget(budget) }

// SetClosed closes an open resource, or opens a closed one.
func (d *Draft) SetClosed(uri string, isClosed bool) {
	if !d.ownsClosed {
		d.closed, d.ownsClosed = d.closed.Clone(), true
	}
	if isClosed {
		d.closed, d.resourceBytes = d.closed.Add(uri), d.resourceBytes+BytesOfClosed(uri)
	} else {
		d.closed, d.resourceBytes = d.closed.Remove(uri), d.resourceBytes-BytesOfClosed(uri)
	}
}

// SetStopped stops or starts a principal.
func (d *Draft) SetStopped(principal string, isStopped bool) {
	d.stopped = d.stopped.with(principal, isStopped)
}

// SetDisplayName sets the display name of a resource, or removes it if the name is empty.
func (d *Draft) SetDisplayName(r NamedResource) {
	if !d.ownsDisplayNames {
		d.displayNames, d.ownsDisplayNames = d.displayNames.Copy(), true
	}
	if d.resourceBytes += d.GrowthBy(r); r.Name == "" {
		d.displayNames.Delete(r.URI)
	} else {
		d.displayNames.Set(r.URI, r.Name)
	}
}

// PutKey adds or replaces an API key, and removes another one unless that is nil.
func (d *Draft) PutKey(k, removed *Key) {
	if d.keys = d.keys.copy(); removed != nil {
		d.keys.remove(removed)
	}
	d.keys.put(k)
}

// SetMemberships replaces all memberships.
func (d *Draft) SetMemberships(next *membership.Builder) { d.editGroups().memberships = next.Set() }

// ChangeLinks removes and adds links, unless admit rejects the growth.
func (d *Draft) ChangeLinks(removed, added []Link, admit func(growth Usage) *Error) *Error {
	if len(removed) == 0 && len(added) == 1 { // as in an import or an undo of thousands
		err := admit(Usage{Bytes: d.linkAdder.Growth(d.links, added[0], d.Estimate)})
		if err == nil {
			d.links = d.linkAdder.Add(d.links, added[0])
		}
		return err
	}
	links := d.links.Change(removed, added)
	err := admit(Usage{Bytes: links.Bytes(d.Estimate) - d.links.Bytes(d.Estimate)})
	if err == nil {
		d.links = links
	}
	return err
}

// IsHarmless reports whether an earlier search of this batch shows that a new link forms no cycle, and has few enough ancestors.
func (d *Draft) IsHarmless(link Link) bool { return d.linkAdder.IsHarmless(d.links, link) }

// NoteAncestry records that so many links lead upwards from a resource, which is within the limit.
func (d *Draft) NoteAncestry(uri string, links int) { d.linkAdder.NoteAncestry(d.links, uri, links) }

// RemoveLinks removes stored links, with their expiries.
func (d *Draft) RemoveLinks(links []Link) {
	d.links = d.linkAdder.Remove(d.links, links)
	d.ForgetLinkExpiries(links)
}

// ForgetLinkExpiries removes the expiries of links that are gone.
func (d *Draft) ForgetLinkExpiries(links []Link) {
	for i := 0; i < len(links) && d.HasEnds(); i++ {
		d.SetExpiry(LinkExpiry(links[i]), 0)
	}
}
