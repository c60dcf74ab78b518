package access

import (
	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// blockingLinkMessage describes the link whose limit blocks a grant, as far as the caller may see it.
func (e *explanation) blockingLinkMessage(c *rpc.Call, v convert.View, blocking *fsm.BlockingLink) *accessv1.BlockingLink {
	redaction := c.Redaction(v.Project)
	if blocking == nil || !redaction.MayRead(blocking.Link.Child) {
		return nil
	}
	m := &accessv1.BlockingLink{Link: v.LinkMessage(blocking.Link), PassMissing: blocking.IsPassMissing}
	if blocking.Source.HoldsAnything() && !redaction.Hides(blocking.Source) {
		m.Source = v.SourceMessage(e.who.Principal, blocking.Source, e.wanted)
	}
	return m
}

// linkLimited explains a denial by the link that blocks. It suggests no grant of the permission, which would go around the limit.
func (d diagnosis) linkLimited() finding {
	blocking := d.response.Denial.BlockingLink
	link := blocking.Link
	f := d.newFinding(causeRoleLimit)
	f.facts.On = link.ResourceUri
	f.facts.ParentUri = link.ParentUri
	if blocking.Source != nil {
		f.facts.Holder = d.holderOf(blocking.Source)
	}
	if d.loss.isDueTo(link) {
		f.facts.Event = d.response.Denial.Revoked
	}
	child, parent := d.names.resource(link.ResourceUri), d.names.resource(link.ParentUri)
	if blocking.PassMissing {
		f.code = causePassMissing
		f.facts.Pass = link.GetHoldersOf()
		f.clause = child + " inherits from " + parent + " only for holders of " + f.facts.Pass + ", which " + d.subjectInClause() + " does not have there"
		f.advice = "Access needs " + f.facts.Pass + " on " + child + ", or on a path above it."
		return f
	}
	f.facts.Role = link.GetUpTo()
	f.clause = child + " inherits from " + parent + " at most role " + quoted(f.facts.Role) + ", which does not pass on " + d.permission
	return f
}

// lostLink explains the removal or the expiry of a link.
func (d diagnosis) lostLink(event *historyv1.Event, change *historyv1.Change) finding {
	f := d.newFinding(causeUnlinked)
	f.facts.On = change.ResourceUri
	f.facts.ParentUri = change.Record.GetParentUri()
	had := d.subject() + " had " + d.permission + " through " + d.names.resource(f.facts.ParentUri)
	f.clause = had + ", from which " + d.names.resource(f.facts.On) + " was unlinked"
	if at, hasExpired := expiredAt(event, change); hasExpired {
		f.code = causeLinkExpired
		f.clause = had + ", whose link from " + d.names.resource(f.facts.On) + " expired at " + at
	}
	return f
}
