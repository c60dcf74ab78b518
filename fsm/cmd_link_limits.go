package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// PutLink is LinkResource for a link that can have limits and expire. A zero ID stands for no such limit.
type PutLink struct {
	Scope
	URI    string `msgpack:"uri"`
	Parent string `msgpack:"parent"`
	Pass   ID     `msgpack:"pass"`
	Role   ID     `msgpack:"role"`
	// Previous is a link of the resource that the new one replaces. That keeps its expiry, unless the command has one.
	Previous *PreviousLink `msgpack:"previous,omitempty"`
}

// A PreviousLink identifies one of a resource's links.
type PreviousLink struct {
	Parent string `msgpack:"parent"`
	Pass   ID     `msgpack:"pass"`
	Role   ID     `msgpack:"role"`
}

// DeleteLink removes the link that has exactly these limits, if it exists. With an expiry, it makes the link expire then at the latest.
// Without one, it can also name a deleted role that is kept, as only an undo does.
type DeleteLink struct {
	Scope
	URI    string `msgpack:"uri"`
	Parent string `msgpack:"parent"`
	Pass   ID     `msgpack:"pass"`
	Role   ID     `msgpack:"role"`
}

// AnyLimits is the ID in the record of an UnlinkResource, which is about all links between two resources.
var AnyLimits = ID{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff}

func (c *PutLink) apply(b *batch) Result {
	o, p, link, err := b.link(c.Scope, c.URI, c.Parent)
	if err := base.FirstOf(b.requireLevel(base.LevelOfLimitedLinks), err); err != nil {
		return failed(err)
	}
	if err := b.mayLink(o, p, link); err != nil {
		return failed(err)
	}
	if link.Limits, err = b.newLimits(o, p, link, c.Pass, c.Role); err != nil {
		return failed(err)
	}
	if err := b.mayEdit(p, linkRecord(p.View, link), writing); err != nil {
		return failed(err)
	}
	if c.Previous == nil {
		return b.putLink(o, p, link, nil, b.until)
	}
	previous, err := project.CanonicalLink(link.Child, c.Previous.Parent)
	if err == nil {
		previous.Limits, err = limitsByID(p, c.Previous.Pass, c.Previous.Role)
	}
	if err == nil {
		err = base.FirstOf(b.mayUnlink(o, p, previous), b.mayEdit(p, linkRecord(p.View, previous), removing))
	}
	if err != nil {
		return failed(err)
	}
	if !p.HasLink(previous) {
		return failed(base.NoSuchLink.With(base.Excerpt(link.Child), base.Excerpt(previous.Parent)))
	}
	until := b.until
	if until == 0 {
		until = p.LinkEnd(previous)
	}
	return b.putLink(o, p, link, &previous, until)
}

func (c *DeleteLink) apply(b *batch) Result {
	o, p, link, err := b.link(c.Scope, c.URI, c.Parent)
	if err := base.FirstOf(b.requireLevel(base.LevelOfLimitedLinks), err); err != nil {
		return failed(err)
	}
	if err := b.mayUnlink(o, p, link); err != nil {
		return failed(err)
	}
	if _, exists := p.RoleTable().ByID(c.Role); !exists && b.until == 0 && c.Role != (ID{}) {
		return Result{Err: c.deleteHidden(b, p, link)}
	}
	if link.Limits, err = limitsByID(p, c.Pass, c.Role); err != nil {
		return failed(err)
	}
	if err := b.mayEdit(p, linkRecord(p.View, link), removing); err != nil {
		return failed(err)
	}
	switch exists := p.HasLink(link); {
	case exists && b.until == 0:
		b.unlink(c.Scope, p, []Link{link})
	case exists && project.IsLater(p.LinkEnd(link), b.until):
		if err := b.checkQuotas(o, Usage{Bytes: expiryGrowth(p, link, b.until)}); err != nil {
			return failed(err)
		}
		b.changeLinkExpiry(c.Scope, p, link, b.until)
	default:
		b.linkNoOp(p, link)
		b.requested(p, linkChange(p.View, link))
	}
	return Result{Until: p.LinkEnd(link)}
}

// deleteHidden removes a link whose role is deleted, so that it neither returns with that role nor keeps its pass in use.
func (c *DeleteLink) deleteHidden(b *batch, p *project.Draft, link Link) *Error {
	deletion := p.DeletionOf(c.Role, b.state.Epoch)
	if deletion == nil || !deletion.Number.IsRole() {
		return base.RoleNotFound.With(c.Role)
	}
	limits, err := limitsByID(p, c.Pass, ID{})
	if err != nil {
		return err
	}
	link.Limits = eval.WithRole(limits, deletion.Number)
	if err := b.mayEdit(p, linkRecord(p.View, link), removing); err != nil {
		return err
	}
	if slices.Contains(p.LinkIndex().Between(link.Child, link.Parent), link) {
		b.unlink(c.Scope, p, []Link{link})
	}
	b.noOp(p.ID, Record{Type: TypeLink, Who: link.Parent, On: link.Child, ID: c.Role, Pass: c.Pass}) // so that a search finds the entry
	return nil
}

// limitsByID returns the limits with a pass and a role, unless their IDs are zero.
func limitsByID(p *project.Draft, passID, roleID ID) (LinkLimits, *Error) {
	pass, exists := p.PermissionTable().ByID(passID)
	if !exists && passID != (ID{}) {
		return LinkLimits{}, base.PermissionNotFound.With(passID)
	}
	role, exists := p.RoleTable().ByID(roleID)
	if !exists && roleID != (ID{}) {
		return LinkLimits{}, base.RoleNotFound.With(roleID)
	}
	return LimitsWith(pass, role), nil
}

// newLimits is limitsByID for a new link, and validates them.
func (b *batch) newLimits(o *project.OrganisationDraft, p *project.Draft, link Link, passID, roleID ID) (LinkLimits, *Error) {
	limits, err := limitsByID(p, passID, roleID)
	if err != nil {
		return limits, err
	}
	if !limits.IsZero() && link.Child != link.Parent && index.Covers(link.Parent, link.Child) {
		return limits, base.LimitBypassed.With(base.Excerpt(link.Child), base.Excerpt(link.Parent))
	}
	pass, role := p.LimitsOf(Link{Limits: limits})
	if pass != nil && len(p.Requirements(pass)) > 0 {
		return limits, base.PassWithRequirements.With(pass.Name)
	}
	if role == nil {
		return limits, nil
	}
	numbers := []number{project.NumberOf(role)}
	return limits, base.FirstOf(b.mayName(o, p, numbers), p.RequireGrantInScope("", link.Child, numbers))
}

// requirePlainLinks fails if a link between two resources has limits or expires. A command that knows neither would drop them.
func requirePlainLinks(p *project.Draft, child, parent string) *Error {
	isLimited := func(link Link) bool { return !link.Limits.IsZero() || p.LinkEnd(link) != 0 }
	if slices.ContainsFunc(p.LinksBetween(child, parent), isLimited) {
		return base.LinkLimited.With(base.Excerpt(child), base.Excerpt(parent))
	}
	return nil
}

// requireNoLimitsLifted fails if a permanent link without limits would join links that all have limits or expire.
func requireNoLimitsLifted(p *project.Draft, plain Link) *Error {
	if !p.HasLimitedLinks() && !p.HasEnds() {
		return nil
	}
	isPermanent := p.HasLink(plain) && p.LinkEnd(plain) == 0
	if !isPermanent && len(p.LinksBetween(plain.Child, plain.Parent)) > 0 {
		return base.LimitsLifted.With(base.Excerpt(plain.Child), base.Excerpt(plain.Parent))
	}
	return nil
}

// expiryGrowth returns how much memory it adds to give a link an expiry, unless that is 0.
func expiryGrowth(p *project.Draft, link Link, until int64) int64 {
	if until == 0 || p.LinkEnd(link) != 0 {
		return 0
	}
	return p.Expiries().Growth(project.LinkExpiry(link).Bytes())
}

// changeLinkExpiry gives a link another expiry, or none, and reports it.
func (b *batch) changeLinkExpiry(scope Scope, p *project.Draft, link Link, until int64) {
	c := linkChange(p.View, link)
	c.Action, c.Scope, c.Before = Updated, scope, c.Content
	c.Until = until
	c.Escalation = project.IsLater(until, c.Before.Until) && p.SensitiveCount() > 0
	p.SetExpiry(project.LinkExpiry(link), until)
	b.changed(c)
}

// linkChange describes a link, with its limits and expiry, for the history.
func linkChange(p project.View, link Link) Change {
	c := Change{Type: TypeLink, Grant: Grant{URI: link.Child}, Content: Content{Parent: link.Parent, Until: p.LinkEnd(link)}}
	pass, role := p.LimitsOf(link)
	if pass != nil {
		c.Grant.Permissions = []*Permission{pass}
	}
	if role != nil {
		c.Grant.Roles = []*Role{role}
	}
	return c
}

// linkNoOp records that a command has left a link as it was.
func (b *batch) linkNoOp(p *project.Draft, link Link) {
	c := linkChange(p.View, link)
	for record := range c.Records() {
		b.noOp(p.ID, record)
	}
}
