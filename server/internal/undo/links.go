package undo

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// hasLimits reports whether a record is a link with a pass or a role.
func hasLimits(r fsm.Record) bool {
	return r.Type == fsm.TypeLink && (r.Pass != fsm.ID{} || r.ID != fsm.ID{})
}

// limitIDs returns the pass and the role of a link, as far as it has them.
func limitIDs(r fsm.Record) []fsm.ID {
	return slices.DeleteFunc([]fsm.ID{r.Pass, r.ID}, func(id fsm.ID) bool { return id == fsm.ID{} })
}

// anyLinkBetween returns the record under which the history has the removal of all links between the ends of one.
func anyLinkBetween(link fsm.Record) fsm.Record {
	return fsm.Record{Type: fsm.TypeLink, Who: link.Who, On: link.On, ID: fsm.AnyLimits}
}

// trailsOf returns those of the records that a no-op is about.
func (p *Plan) trailsOf(noOp uint64) []*trail {
	if t := p.trails[noOp]; t != nil {
		return []*trail{t}
	}
	return p.between[noOp]
}

func describeLink(r fsm.Record) string {
	kind := "link"
	if hasLimits(r) {
		kind = "limited link"
	}
	return fmt.Sprintf("the %s from %q to %q", kind, r.On, r.Who)
}

// dropHiddenLinks leaves out the links that would return while their role is deleted, as it was before the selected changes. No command
// can add them, and they would give nothing.
func (p *Plan) dropHiddenLinks() {
	for _, t := range p.all {
		u := t.unit
		if t.Type != fsm.TypeLink || t.ID == (fsm.ID{}) || u == nil || u.stays || !u.gives() || p.definitions[t.ID] || p.existsLater(t.ID) {
			continue
		}
		u.want = u.have
		if p.Warning == "" {
			p.Warning = fmt.Sprintf("%s is not restored, because its role is deleted: if you undelete that role, link it again", u.describe())
		}
	}
}

// separateRemovals takes a removal out of the unit that restores the parents of a resource, if the undo deletes or undeletes its pass or
// role. It has to precede the deletion, and the role must not return with the link.
func (p *Plan) separateRemovals() {
	isSeparate := func(u *unit) bool {
		return !u.gives() && slices.ContainsFunc(limitIDs(u.Record), func(id fsm.ID) bool { return !p.exists(id) || !p.existsLater(id) })
	}
	for _, t := range p.all {
		if t.Type != fsm.TypeLink || t.unit == nil || t.unit.stays {
			continue
		}
		var together []*unit
		for _, other := range t.unit.with {
			if isSeparate(other) {
				other.phase = 0
			} else {
				together = append(together, other)
			}
		}
		t.unit.with = together
	}
}

// scheduleLink handles a link whose role is deleted. It can be removed while the deletion is kept, but its expiry can change only once
// the role is back. It returns false if there is nothing to write.
func (p *Plan) scheduleLink(u *unit) bool {
	if u.gives() || u.ID == (fsm.ID{}) || p.exists(u.ID) {
		return true
	}
	_, isKept := p.State.Deletion(p.Project, u.ID)
	switch {
	case isKept && !u.want.exists():
	case p.existsLater(u.ID):
		u.phase = linking
	default:
		p.mark(u)
		return false
	}
	return true
}

// linkSteps writes the links of one resource, the removals first. It pairs those that it loses with those that it gets, as moves, which
// need no room in a quota.
func (p *Plan) linkSteps(u *unit) (steps []Step) {
	var lost, given []*unit
	for _, link := range u.all() {
		switch want := p.live(link.want); {
		case link.gives() && want.exists():
			given = append(given, link)
		case link.gives(): // it has expired since the plan was made
		case !want.exists() && link.have.until == never: // a move would hand an expiry on
			lost = append(lost, link)
		default:
			steps = append(steps, p.deleteLinkStep(link))
		}
	}
	for ; len(lost) > len(given); lost = lost[1:] {
		steps = append(steps, p.deleteLinkStep(lost[0]))
	}
	for i, link := range given {
		var previous *unit
		if i < len(lost) {
			previous = lost[i]
		}
		steps = append(steps, p.putLinkStep(link, previous))
	}
	return steps
}

// deleteLinkStep removes one link, or gives it its earlier expiry.
func (p *Plan) deleteLinkStep(u *unit) Step {
	if p.State.Level < fsm.LevelOfLimitedLinks {
		return Step{Request: &changesv1.UnlinkResourceRequest{ResourceUri: u.On, ParentUri: u.Who, KeepLimited: new(true)}}
	}
	request := &changesv1.DeleteLinkRequest{ResourceUri: u.On, ParentUri: u.Who, HoldersOf: limitText(u.Pass), UpTo: limitText(u.ID)}
	step := Step{Request: request, Until: p.live(u.want).until}
	if u.ID != (fsm.ID{}) && !p.exists(u.ID) { // which no request can name
		scope := fsm.Scope{Organisation: p.Viewer.Organisation.ID, Project: p.Project.ID}
		step.Body = &fsm.DeleteLink{Scope: scope, URI: u.On, Parent: u.Who, Pass: u.Pass, Role: u.ID}
	}
	return step
}

// putLinkStep restores one link, in place of another unless that is nil.
func (p *Plan) putLinkStep(u, previous *unit) Step {
	if p.State.Level < fsm.LevelOfLimitedLinks { // so no link has limits or expires
		request := &changesv1.LinkResourceRequest{ResourceUri: u.On, ParentUri: u.Who}
		if previous != nil {
			request.PreviousParentUri = &previous.Who
		}
		return Step{Request: request}
	}
	request := &changesv1.PutLinkRequest{ResourceUri: u.On, ParentUri: u.Who, HoldersOf: limitText(u.Pass), UpTo: limitText(u.ID)}
	if previous != nil {
		request.Previous = &changesv1.PreviousLink{ParentUri: previous.Who, HoldersOf: limitText(previous.Pass), UpTo: limitText(previous.ID)}
	}
	return Step{Request: request, Until: u.want.until % never}
}

// limitText returns a limit as a request has it.
func limitText(id fsm.ID) *string {
	if id == (fsm.ID{}) {
		return nil
	}
	return new(id.String())
}
