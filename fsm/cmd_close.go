package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// MaxClosed limits the closed resources of a project below level 18. It is a part of level 14, so it never changes.
const MaxClosed = 10_000

// CloseResource closes a resource, or opens it again.
type CloseResource struct {
	Scope
	URI    string `msgpack:"uri"`
	Opened bool   `msgpack:"opened,omitempty"`
}

func (c *CloseResource) apply(b *batch) Result {
	o, p, uri, err := b.resource(c.Scope, c.URI, base.LevelOfEveryone, base.RootNotClosed)
	if err != nil {
		return failed(err)
	}
	record := closed(uri)
	switch {
	case c.Opened:
		return Result{Err: c.open(b, o, p, uri)}
	case p.IsClosed(uri) && (p.TracksPlacers() || b.isTenant(p)):
		b.placeAgain(o, p, record)
		return Result{}
	case p.IsClosed(uri):
		b.noOp(p.ID, historyRecordOf(p, record))
		b.requested(p, restrictionChange(o, p, record, Requested))
	}
	if err := b.close(o, p, MaxClosed, uri); err != nil {
		return failed(err)
	}
	b.placeFirst(p, record)
	return Result{}
}

func (c *CloseResource) open(b *batch, o *project.OrganisationDraft, p *project.Draft, uri string) *Error {
	record := closed(uri)
	if !p.IsClosed(uri) {
		b.noOp(p.ID, historyRecordOf(p, record))
	}
	if err := b.mayOpen(o, p, uri); err != nil {
		return err
	}
	if err := base.FirstOf(b.mayLift(p, record), b.mayWithdraw(p, record)); err != nil {
		return err
	}
	if b.isKept(p, record) {
		b.withdraw(o, p, record)
	} else {
		b.open(o, p, uri)
	}
	return nil
}

// close closes canonical URIs, all or none. Below level 18, a project can have up to most closed resources.
func (b *batch) close(o *project.OrganisationDraft, p *project.Draft, most int, uris ...string) *Error {
	all := slices.Clone(uris)
	uris = slices.DeleteFunc(uris, p.IsClosed)
	var bytes int64
	for _, uri := range uris {
		bytes += project.BytesOfClosed(uri)
	}
	if b.state.Level < base.LevelOfScopes && len(uris) > 0 && p.ClosedSet().Len()+len(uris) > most {
		return base.TooManyClosed.With(p.Name, MaxClosed)
	}
	if err := b.checkQuotas(o, Usage{Bytes: bytes}); err != nil {
		return err
	}
	for _, uri := range all {
		if p.IsClosed(uri) {
			p.ReleaseClaim("", uri, "")
		}
	}
	for _, uri := range uris {
		p.SetClosed(uri, true)
		b.changed(Change{Action: Closed, Type: TypeResource, Scope: scopeIn(o, p), Grant: Grant{URI: uri}})
	}
	return nil
}

// open opens canonical URIs. That gives access to those who were granted it above.
func (b *batch) open(o *project.OrganisationDraft, p *project.Draft, uris ...string) {
	for _, uri := range uris {
		if !p.IsClosed(uri) {
			continue
		}
		p.SetClosed(uri, false)
		p.ReleaseClaim("", uri, "")
		b.changed(Change{Action: Opened, Type: TypeResource, Scope: scopeIn(o, p), Grant: Grant{URI: uri}, Escalation: p.SensitiveCount() > 0})
	}
}

// maxMovedClosed limits the closed resources that move together.
const maxMovedClosed = 500

// moveClosed closes on a resource and below it what is closed on another one and below that. Those are opened once all grants are gone
// from there, so that nobody has access between two calls.
func (b *batch) moveClosed(o *project.OrganisationDraft, p *project.Draft, from, to string, more bool) *Error {
	if err := b.mayMoveOut(o, p, from, to); err != nil {
		return err
	}
	if err := b.mayEscape(p, slices.Values(closedLeftBy(p, from, to))); err != nil {
		return err
	}
	var left, moved []string
	for uri := range p.ClosedBelow(from, "") {
		if len(moved) == maxMovedClosed {
			return base.TooManyMoved.With(base.Excerpt(from), maxMovedClosed)
		}
		there, err := index.ParseURI(to + strings.TrimPrefix(uri, from))
		if err != nil {
			return b.hideMoved(o, p, base.InvalidURI(err), from)
		}
		left, moved = append(left, uri), append(moved, there)
	}
	if len(moved) == 0 {
		return nil
	}
	if err := base.FirstOf(b.requireOn("principal.assignment.delete", o, p, to), b.requireOn("principal.assignment.create", o, p, from)); err != nil {
		return err
	}
	var placers []project.Placers
	for i := 0; i < len(moved) && p.TracksPlacers(); i++ {
		placers = append(placers, b.placersOfCopy(p, closed(left[i]), closed(moved[i])))
	}
	if err := b.close(o, p, MaxClosed+maxMovedClosed, slices.Clone(moved)...); err != nil { // for a moment, both are closed
		return err
	}
	for i := range placers {
		p.SetPlacers(closed(moved[i]), placers[i])
	}
	if !more {
		for _, uri := range left {
			b.noteLostClaims(p, closed(uri))
		}
		b.open(o, p, left...)
	}
	return nil
}
