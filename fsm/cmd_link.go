package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// LinkResource makes a resource inherit from a parent. With Previous, it also unlinks that parent, which must be one.
type LinkResource struct {
	Scope
	URI      string  `msgpack:"uri"`
	Parent   string  `msgpack:"parent"`
	Previous *string `msgpack:"previous,omitempty"`
	// KeepsLimits makes it fail if the new link would lift the limits or the expiry of another one to the parent. From level 34 on.
	KeepsLimits bool `msgpack:"keeps_limits,omitempty"`
}

// UnlinkResource removes the links from a resource to a parent, whatever their limits are.
type UnlinkResource struct {
	Scope
	URI    string `msgpack:"uri"`
	Parent string `msgpack:"parent"`
}

func (c *LinkResource) apply(b *batch) Result {
	o, p, link, err := b.link(c.Scope, c.URI, c.Parent)
	if err == nil {
		err = base.FirstOf(b.mayLink(o, p, link), b.mayEdit(p, linkRecord(p.View, link), writing))
	}
	if err == nil && c.KeepsLimits {
		err = base.FirstOf(b.requireLevel(base.LevelOfLimitedLinks), requireNoLimitsLifted(p, link))
	}
	if err != nil {
		return failed(err)
	}
	if c.Previous == nil {
		return b.putLink(o, p, link, nil, 0)
	}
	previous, err := project.CanonicalLink(link.Child, *c.Previous)
	if err == nil {
		err = base.FirstOf(b.mayUnlink(o, p, previous), b.mayEdit(p, linkRecord(p.View, previous), removing))
	}
	if err := base.FirstOf(err, requirePlainLinks(p, previous.Child, previous.Parent)); err != nil {
		return failed(err)
	}
	if !p.HasLink(previous) {
		return failed(base.NotAParent.With(base.Excerpt(link.Child), base.Excerpt(previous.Parent)))
	}
	return b.putLink(o, p, link, &previous, 0)
}

// putLink stores an authorized link with an expiry, or 0, in place of an existing one unless that is nil. If the link exists, the later
// expiry wins, unless it replaces itself.
func (b *batch) putLink(o *project.OrganisationDraft, p *project.Draft, link Link, previous *Link, until int64) Result {
	var removed, added []Link
	if previous != nil && *previous != link {
		removed = []Link{*previous}
	}
	if !p.HasLink(link) {
		if err := b.requireRoomFor(o, p, link, removed); err != nil {
			return failed(err)
		}
		added = []Link{link}
	} else if replacesItself := previous != nil && *previous == link; !replacesItself && !project.IsLater(until, p.LinkEnd(link)) {
		until = p.LinkEnd(link)
	}
	expiryBytes := expiryGrowth(p, link, until)
	err := p.ChangeLinks(removed, added, func(growth Usage) *Error {
		growth.Bytes += expiryBytes
		return b.checkQuotas(o, growth)
	})
	if err != nil {
		return failed(err)
	}
	scope := scopeIn(o, p)
	if added == nil && until == p.LinkEnd(link) {
		b.linkNoOp(p, link)
	}
	b.linksChanged(Unlinked, scope, p, removed)
	p.ForgetLinkExpiries(removed)
	if added != nil && until != 0 {
		p.SetExpiry(project.LinkExpiry(link), until)
	}
	b.linksChanged(Linked, scope, p, added)
	if until != p.LinkEnd(link) {
		b.changeLinkExpiry(scope, p, link, until)
	}
	return Result{IsClosed: p.IsClosed(link.Child), Until: until}
}

// requireRoomFor fails if a new link, in place of at most one other, would exceed a limit or form a cycle.
func (b *batch) requireRoomFor(o *project.OrganisationDraft, p *project.Draft, link Link, removed []Link) *Error {
	links := p.LinkIndex()
	if between := links.Between(link.Child, link.Parent); len(between) > 0 {
		isReplacing := len(removed) > 0 && removed[0].Parent == link.Parent
		if len(between) >= MaxLinksBetween && !isReplacing {
			return base.TooManyLinksBetween.With(base.Excerpt(link.Child), MaxLinksBetween, base.Excerpt(link.Parent))
		}
		return nil
	}
	parents := links.CountParents(link.Child)
	if len(removed) > 0 && len(links.Between(link.Child, removed[0].Parent)) == 1 {
		parents--
	}
	if most := base.MaxParentsAt(b.state.Level); parents >= most {
		return base.TooManyParents.With(base.Excerpt(link.Child), most)
	}
	return b.requireNoCycle(o, p, link)
}

func (c *UnlinkResource) apply(b *batch) Result {
	o, p, link, err := b.link(c.Scope, c.URI, c.Parent)
	if err == nil {
		err = b.mayUnlink(o, p, link)
	}
	if err != nil {
		return failed(err)
	}
	visible := p.LinksBetween(link.Child, link.Parent)
	named := visible
	if len(named) == 0 {
		named = []Link{link}
	}
	for _, one := range named {
		if err := b.mayEdit(p, linkRecord(p.View, one), removing); err != nil {
			return failed(err)
		}
	}
	if !p.HasLink(link) {
		b.linkNoOp(p, link)
	}
	if b.state.Level >= base.LevelOfLimitedLinks {
		b.noOp(p.ID, Record{Type: TypeLink, Who: link.Parent, On: link.Child, ID: AnyLimits})
	}
	if !p.HasLink(link) { // so that a recovery repeats it for the links that a backup has
		b.requested(p, linkChange(p.View, link))
	}
	if all := p.LinkIndex().Between(link.Child, link.Parent); len(all) > 0 {
		b.unlink(c.Scope, p, all)
	}
	return Result{}
}

// link validates the link of a command, and returns its canonical form.
func (b *batch) link(scope Scope, child, parent string) (o *project.OrganisationDraft, p *project.Draft, link Link, err *Error) {
	if o, p, err = b.linkableProject(scope); err == nil {
		link, err = project.CanonicalLink(child, parent)
	}
	return o, p, link, err
}

// linkableProject returns the draft of a project whose resources can have links and display names.
func (b *batch) linkableProject(scope Scope) (*project.OrganisationDraft, *project.Draft, *Error) {
	o, p, err := b.project(scope)
	if err = base.FirstOf(err, b.requireLevel(base.LevelOfLinks)); err == nil && p.IsBuiltIn() {
		err = base.LinksInBuiltIn.With(BuiltInProject)
	}
	return o, p, err
}

// mayLink fails unless the caller may grant everything on the child, since the link passes on whatever the parent gets later, and may
// grant on the parent.
func (b *batch) mayLink(o *project.OrganisationDraft, p *project.Draft, link Link) *Error {
	return base.FirstOf(
		b.requireOn("principal.assignment.create", o, p, link.Child), b.requireOn("principal.assignment.create", o, p, link.Parent),
		b.mayNameAny(o, p, link.Child), b.mayHandOutAll(p, func() project.CombinedGrants { return grantsThrough(p, link) }),
	)
}

// mayUnlink fails unless the caller may revoke on one end of the link.
func (b *batch) mayUnlink(o *project.OrganisationDraft, p *project.Draft, link Link) *Error {
	if b.requireOn("principal.assignment.delete", o, p, link.Parent) == nil {
		return nil
	}
	return b.requireOn("principal.assignment.delete", o, p, link.Child)
}

// requireNoCycle fails if the parent inherits from the child, by paths or links. It ignores closed resources, which can be reopened, and
// the limits of links. It looks only upwards, so its cost does not depend on the child's descendants.
func (b *batch) requireNoCycle(o *project.OrganisationDraft, p *project.Draft, link Link) *Error {
	if p.IsHarmless(link) {
		return nil
	}
	graph := eval.Graph{Stored: p.LinkIndex(), MaxFollowed: MaxAncestorLinks}
	all := graph.Ancestors(nil, link.Parent)
	if i := slices.IndexFunc(all, func(a eval.Ancestor) bool { return index.Covers(link.Child, a.URI) }); i >= 0 {
		return base.LinkCycle.With(base.Excerpt(link.Child), base.Excerpt(link.Parent), b.describeCycle(o, p, link, all.Chain(i, p.LinkIndex())))
	}
	if graph.Followed > MaxAncestorLinks {
		return base.TooManyAncestors.With(base.Excerpt(link.Parent), MaxAncestorLinks)
	}
	p.NoteAncestry(link.Parent, graph.Followed)
	return nil
}

// describeCycle lists the resources of a cycle, each of which inherits from the next. Of a long one it names both ends.
func (b *batch) describeCycle(o *project.OrganisationDraft, p *project.Draft, link Link, chain []Link) string {
	const atEachEnd = 6
	uris := []string{link.Parent}
	for _, l := range chain {
		uris = append(uris, l.Child, l.Parent)
	}
	uris = slices.Compact(append(uris, link.Child))
	names := []string{base.Excerpt(link.Child)}
	for i, uri := range uris {
		switch {
		case i > atEachEnd && i < len(uris)-atEachEnd:
		case i == atEachEnd && i < len(uris)-atEachEnd:
			names = append(names, "…")
		case uri == link.Child || uri == link.Parent || b.mayRead("principal.assignment.get", p.ResourceURI(o.ID, uri)):
			names = append(names, base.Excerpt(uri))
		default:
			names = append(names, base.HiddenValue)
		}
	}
	return strings.Join(names, " -> ")
}

func (b *batch) unlink(scope Scope, p *project.Draft, links []Link) {
	b.linksChanged(Unlinked, scope, p, links)
	p.RemoveLinks(links)
}

func (b *batch) linksChanged(action Action, scope Scope, p *project.Draft, links []Link) {
	for _, link := range links {
		c := linkChange(p.View, link)
		c.Action, c.Scope = action, scope
		if p.IsHiddenLink(link) { // it went with its role, so only an undo needs to know
			b.hideLink(p, c, link)
			continue
		}
		c.Escalation = action == Linked && p.SensitiveCount() > 0
		b.changed(c)
	}
}

// unlinkWithin removes the links that have an end on or below a resource, in at most so many changes, and reports whether more remain.
func (b *batch) unlinkWithin(scope Scope, p *project.Draft, uri string, left int) (more bool) {
	if p.LinkIndex() == nil {
		return false
	}
	var found []Link
	room := base.MaxEntryBytes / 8
	for link := range linksWithin(p, uri) {
		if more = len(found) >= left || room <= 0; more {
			break
		}
		found, room = append(found, link), room-len(link.Child)-len(link.Parent)
	}
	b.unlink(scope, p, found)
	return more
}

// linksWithin yields the links that have an end on or below a resource.
func linksWithin(p *project.Draft, uri string) iter.Seq[Link] {
	if p.LinkIndex() == nil {
		return slices.Values([]Link{})
	}
	fromOutside := base.Where(p.LinkIndex().To(uri, Link{}), func(l Link) bool { return !index.Covers(uri, l.Child) })
	return base.Chained(p.LinkIndex().From(uri, Link{}), fromOutside)
}
