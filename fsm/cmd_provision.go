package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// Push adds a user or a group of the provider whose key sends it, or changes one. If its principal changes, its grants move first: until
// they all have, the result has More, and nothing else changes but that a user is deactivated. If its sender gives up before that, the
// provider's next commands finish the move first. Otherwise the next one with the new name would get what has moved.
type Push struct {
	Organisation ID            `msgpack:"organisation"`
	ID           ID            `msgpack:"id"`
	IsGroup      bool          `msgpack:"is_group"`
	IsNew        bool          `msgpack:"is_new"`
	Fields       *PushedFields `msgpack:"fields"`  // nil leaves them as they are
	Version      int64         `msgpack:"version"` // that it has to have; 0 for any
	Join         []ID          `msgpack:"join"`    // users; those that do not exist are left out
	Leave        []ID          `msgpack:"leave"`
}

// DeletePushed deletes such a user or group, once its grants are gone. Until then, it removes some of these, and deactivates a user.
type DeletePushed struct {
	Organisation ID   `msgpack:"organisation"`
	ID           ID   `msgpack:"id"`
	IsGroup      bool `msgpack:"is_group"`
}

func (c *Push) within() Scope         { return Scope{Organisation: c.Organisation} }
func (c *DeletePushed) within() Scope { return Scope{Organisation: c.Organisation} }

// ErrSCIMKeyRequired is the error of a caller who is not the key with which a provider provisions.
func ErrSCIMKeyRequired() *Error { return scimKeyRequired.with() }

// provisioner returns the provider whose key the caller is.
func (b *batch) provisioner(organisation ID) (*organisationDraft, *Provider, *Error) {
	o, err := b.organisationDraft(organisation)
	if err := firstOf(err, b.requireLevel(levelOfPeople)); err != nil {
		return nil, nil, err
	}
	p, ok := o.PushingProvider(b.sender)
	if !ok || b.person != nil {
		return nil, nil, scimKeyRequired.with()
	}
	return o, p, nil
}

// wanted returns the user or group as it is, which is nil if it is new, and as it is to be.
func (c *Push) wanted(b *batch, p *Provider) (old, next *Pushed, err *Error) {
	old, exists := p.PushedWithID(c.IsGroup, c.ID)
	most := MaxPushedUsers
	if c.IsGroup {
		most = MaxGroups
	}
	switch members := len(c.Join) + len(c.Leave); {
	case members > MaxPushedMembers || members > 0 && !c.IsGroup:
		return nil, nil, pushedMembersWrong.with(members, MaxPushedMembers)
	case c.IsNew && exists:
		return nil, nil, idTaken.with(c.ID, old.Name)
	case c.IsNew && p.Count(c.IsGroup) >= most:
		return nil, nil, tooManyPushed.with(most)
	case c.IsNew:
		next = &Pushed{ID: c.ID, IsGroup: c.IsGroup, Created: b.time}
	case !exists:
		return nil, nil, pushedNotFound.with(c.ID)
	case c.Version != 0 && c.Version != old.Version:
		return nil, nil, pushedChanged.with(c.ID, old.Version)
	default:
		next = new(*old)
		next.Becoming = nil
	}
	if c.Fields != nil && *c.Fields != next.PushedFields {
		next.PushedFields, next.Updated, next.Version = *c.Fields, b.time, next.Version+1
	}
	return old, next, p.validateEntry(next, b.state.Level)
}

func (c *Push) apply(b *batch) Result {
	o, provider, err := b.provisioner(c.Organisation)
	if err != nil {
		return failed(err)
	}
	if r := provider.renaming; r != nil && (c.ID != r.ID || c.IsGroup != r.IsGroup || c.Fields == nil || *c.Fields != *r.Becoming) {
		return b.continueRename(o, provider)
	}
	return c.change(b, o, provider)
}

// continueRename makes the next step of a move that was given up, in place of the command that has come.
func (b *batch) continueRename(o *organisationDraft, provider *Provider) Result {
	r := provider.renaming
	step := (&Push{ID: r.ID, IsGroup: r.IsGroup, Fields: r.Becoming}).change(b, o, provider)
	return Result{Err: step.Err, More: step.Err == nil}
}

func (c *Push) change(b *batch, o *organisationDraft, provider *Provider) Result {
	old, e, err := c.wanted(b, provider)
	if err != nil {
		return failed(err)
	}
	next, principal, former := *provider, provider.Principal(e), ""
	if old != nil && provider.Principal(old) != principal {
		former = provider.Principal(old)
	}
	// Many memberships are not moved for each of the steps.
	holding := (*Project)(nil)
	if former != "" {
		if holding, _ = o.firstHolding(only(former)); holding == nil {
			next.moveMemberships(former, principal)
		}
	}
	joined, left, err := next.changeMembers(principal, c.Join, c.Leave)
	if err != nil {
		return failed(err)
	}
	if len(joined)+len(left) > 0 {
		e.Updated = b.time
	}
	next.replace(old, e)
	// Quotas keep nobody from being deactivated, and no move from ending.
	isFree := old != nil && (e.Deactivated && !old.Deactivated || old.Becoming != nil && len(joined) == 0)
	if err := b.checkQuotas(o, next.usage().minus(provider.usage())); err != nil && !isFree {
		return failed(err)
	}
	if err := o.mayMerge(former, principal); err != nil && old.Becoming == nil && !isFree {
		return failed(err)
	}
	first, rename := len(b.changes), Cause{Kind: PrincipalRenamed, From: former, To: principal}
	if former != "" && !e.IsGroup {
		b.copyStops(o, former, principal)
	}
	if holding != nil {
		// Members go by a command of their own: one entry of the history has no room for both.
		if more := b.cascade(o, only(former), principal); more || len(c.Join)+len(c.Leave) > 0 {
			rename.More = true
			b.caused(first, rename)
			b.savePending(o, provider, old, e.Deactivated, new(e.PushedFields))
			return Result{More: true}
		}
		next.moveMemberships(former, principal)
	}
	b.provisionedChanged(o, provider, old, e)
	if former != "" {
		b.caused(first, rename)
	}
	b.membersChanged(o, principal, joined, left)
	o.replaceProvider(provider, &next)
	return Result{Pushed: e}
}

// changeMembers changes a group of a provider that is not published yet. It returns who has left, and who has joined after that.
func (p *Provider) changeMembers(group string, join, leave []ID) (joined, left []string, err *Error) {
	next := p.memberships.Build()
	for i, id := range slices.Concat(leave, join) {
		user, ok := p.PushedWithID(false, id)
		if !ok {
			continue
		}
		member := p.Principal(user)
		switch _, isIn := next.Get(member, group); {
		case isIn && i < len(leave):
			next.Delete(member, group)
			left = append(left, member)
		case !isIn && i >= len(leave):
			if _, room := take(p.Related(member, ""), MaxMemberships); room == 0 && !slices.Contains(left, member) {
				return nil, nil, tooManyMemberships.with(member, MaxMemberships)
			}
			next.Put(member, group, "")
			joined = append(joined, member)
		}
	}
	p.memberships = next.Index()
	return joined, left, nil
}

// savePending notes what holds while a change takes more commands. The version stays, so that these still fit.
func (b *batch) savePending(o *organisationDraft, provider *Provider, old *Pushed, deactivates bool, becoming *PushedFields) {
	next, e := *provider, *old
	e.Deactivated, e.Becoming = old.Deactivated || deactivates, becoming
	next.replace(old, &e)
	b.provisionedChanged(o, provider, old, &e)
	o.replaceProvider(provider, &next)
}

func (c *DeletePushed) apply(b *batch) Result {
	o, provider, err := b.provisioner(c.Organisation)
	if err != nil {
		return failed(err)
	}
	if provider.renaming != nil {
		return b.continueRename(o, provider)
	}
	old, exists := provider.PushedWithID(c.IsGroup, c.ID)
	if !exists {
		return Result{}
	}
	next, principal := *provider, provider.Principal(old)
	if b.cascade(o, only(principal), "") {
		b.savePending(o, provider, old, !old.IsGroup, nil)
		return Result{More: true}
	}
	next.moveMemberships(principal, "")
	next.replace(old, nil)
	b.changed(provisionedChange(&o.Organisation, Deleted, provider, old))
	o.replaceProvider(provider, &next)
	return Result{}
}

func provisionedChange(o *Organisation, action Action, p *Provider, e *Pushed) Change {
	c := providerChange(o, action, TypePushedUser, Content{Name: p.Principal(e), Description: e.Name})
	if c.ID, c.Grant.Principal = e.ID, c.Name; e.IsGroup {
		c.Type = TypePushedGroup
	}
	return c
}

// provisionedChanged reports a user or group that is new, if old is nil, or that replaces the old one. Attributes are none of its business.
func (b *batch) provisionedChanged(o *organisationDraft, p *Provider, old, e *Pushed) {
	c := provisionedChange(&o.Organisation, Created, p, e)
	if old != nil {
		c.Action, c.Before = Updated, provisionedChange(&o.Organisation, Updated, p, old).Content
	}
	if c.Content != c.Before {
		c.Escalation = c.Name != c.Before.Name && o.givesEscalation(c.Name)
		b.changed(c)
	}
	if wasDeactivated := old != nil && old.Deactivated; e.Deactivated && !wasDeactivated {
		b.changed(provisionedChange(&o.Organisation, Stopped, p, e))
	} else if wasDeactivated && !e.Deactivated {
		b.changed(provisionedChange(&o.Organisation, Started, p, e))
	}
}

func (b *batch) membersChanged(o *organisationDraft, group string, joined, left []string) {
	c := providerChange(&o.Organisation, Revoked, TypePushedMembership, Content{Name: group})
	for _, c.Grant.Principal = range left {
		b.changed(c)
	}
	c.Action, c.Escalation = Granted, len(joined) > 0 && o.givesEscalation(group)
	for _, c.Grant.Principal = range joined {
		b.changed(c)
	}
}

// givesEscalation reports whether a principal has an admin permission or a sensitive permission, or too much to tell.
func (o *organisationDraft) givesEscalation(principal string) bool {
	inspected := 0
	for p := range o.current() {
		if !p.IsBuiltIn() && len(p.sensitive) == 0 {
			continue
		}
		for _, value := range p.grants.Held(principal, "") {
			numbers := packed.Set(value).Numbers()
			if inspected += 1 + len(numbers); inspected > maxInspected || p.escalates(numbers) {
				return true
			}
		}
	}
	return false
}
