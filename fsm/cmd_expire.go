package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

// changeExpiries gives permissions and roles of a grant another expiry, and reports it.
func (b *batch) changeExpiries(o *project.OrganisationDraft, d *project.Draft, principal, pattern string, numbers []number, escalates bool) {
	for expiry, moved := range d.GroupByExpiry(principal, pattern, numbers) {
		c := Change{
			Action: Updated, Type: TypeGrant, Scope: scopeIn(o, d), Grant: grantWith(d, principal, pattern, moved),
			Content: Content{Until: b.until}, Before: Content{Until: expiry}, Escalation: escalates && b.escalates(d, moved),
		}
		if b.hide(d, c, moved); c.Grant.HoldsAnything() || !b.state.HasExactHistory() {
			b.changed(c)
		}
	}
	for _, n := range numbers {
		d.SetExpiry(project.GrantExpiry(principal, pattern, n), b.until)
	}
	d.FollowSplit(principal, pattern) // every grant ends here, too
}

// validateExpiry fails if what the command gives cannot expire when it says.
func (b *batch) validateExpiry(c *Command) *Error {
	b.until = c.Envelope.Until
	if b.until == 0 {
		return nil
	}
	if !hasTrait(kindOf(c.Body), withExpiry) {
		return base.EndUnsupported.With()
	}
	if err := b.requireLevel(base.LevelOfExpiry); err != nil {
		return err
	}
	return b.mayExpireAt(b.until)
}

// mayExpireAt fails if nothing can expire at this time.
func (b *batch) mayExpireAt(until int64) *Error {
	if until <= max(b.time, 0) || until > project.MaxExpiry {
		return base.EndPassed.With(base.UTC(min(max(until, 0), project.MaxExpiry)), base.UTC(min(max(b.time, 0), project.MaxExpiry)))
	}
	return nil
}

// mayGiveUntil fails if the caller has these admin permissions itself, but loses them before what it gives expires.
func (b *batch) mayGiveUntil(uri string, set project.PermissionSet) *Error {
	if b.byCluster {
		return nil
	}
	if expiry := b.heldUntil(uri, set); project.IsLater(b.until, expiry) {
		return base.GivenTooLong.With(base.UTC(expiry))
	}
	return nil
}

// heldUntil returns when the caller loses the first of these admin permissions, or 0 if it keeps them.
func (b *batch) heldUntil(uri string, set project.PermissionSet) int64 {
	expiry := b.caller.Until
	o, err := b.organisationDraft(b.caller.Organisation)
	if err != nil {
		return expiry
	}
	d := o.EditBuiltIn()
	if d.Expiries().First() == 0 {
		return expiry
	}
	const never = project.MaxExpiry + 1
	var last [64]int64 // for each admin permission, when the last grant of it expires
	for _, principal := range b.holders {
		for pattern, value := range d.Builder.Covering(principal, uri) {
			for _, n := range packed.Set(value).Numbers() {
				until := cmp.Or(d.Expiries().Of(project.GrantExpiry(principal, pattern, n)), never)
				for place := range last {
					if project.Management.Granted[n]&set&(1<<place) != 0 {
						last[place] = max(last[place], until)
					}
				}
			}
		}
	}
	for place, until := range last {
		if set&(1<<place) != 0 && until != 0 && until != never && (expiry == 0 || until < expiry) {
			expiry = until
		}
	}
	return expiry
}

// EndAccess removes what has expired in a project, in steps of limited size. Only the cluster itself may do that: it says
// which time has come.
type EndAccess struct {
	Scope
	Time int64 `msgpack:"time"`
}

func (c *EndAccess) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfExpiry)); err != nil {
		return failed(err)
	}
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	b.expireDue(o, p, c.Time, base.MaxExpiredAtOnce)
	return Result{}
}

// EndAccessInProjects is EndAccess for projects of one organisation, which share one step in this order. Deleted projects are skipped. The
// history records it as an EndAccess.
type EndAccessInProjects struct {
	Organisation ID    `msgpack:"organisation"`
	Projects     []ID  `msgpack:"projects"`
	Time         int64 `msgpack:"time"`
}

// within makes the organisation's usage part of the running sum.
func (c *EndAccessInProjects) within() Scope { return Scope{Organisation: c.Organisation} }

func (c *EndAccessInProjects) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfScopes)); err != nil {
		return failed(err)
	}
	o, err := b.organisationDraft(c.Organisation)
	if err != nil {
		return failed(err)
	}
	left := base.MaxExpiredAtOnce
	for _, id := range c.Projects[:min(len(c.Projects), base.MaxExpiredAtOnce)] {
		if p, ok := o.ProjectByID(id); ok && left > 0 {
			left = b.expireDue(o, o.Edit(p), c.Time, left)
		}
	}
	return Result{}
}

// expireDue removes up to so many things that expire by a time, and returns what is left of that number.
func (b *batch) expireDue(o *project.OrganisationDraft, p *project.Draft, by int64, most int) (left int) {
	due, left := base.Take(p.Expiries().Due(by), most)
	for len(due) > 0 {
		switch due[0][0] {
		case project.GrantTag:
			due = b.expireGrant(o, p, due)
			continue
		case project.MembershipTag:
			member, group := due[0].Membership()
			b.leaveGroups(scopeIn(o, p), p, member, []string{group})
		case project.LinkTag:
			b.unlink(scopeIn(o, p), p, []Link{due[0].Link()})
		case project.KeyTag:
			b.invalidate(o, p, base.Must(p.KeyAt(due[0].KeyPlace())))
		}
		due = due[1:]
	}
	return left
}

// expireGrant removes the first permission or role, with others of the same grant that follow. It returns what is left.
func (b *batch) expireGrant(o *project.OrganisationDraft, p *project.Draft, due []project.ExpiryName) (left []project.ExpiryName) {
	principal, pattern, _ := due[0].Grant()
	var numbers []number
	for of := project.GrantExpiryPrefix(principal, pattern); len(due) > 0 && strings.HasPrefix(string(due[0]), of); due = due[1:] {
		_, _, n := due[0].Grant()
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	b.take(o, p, principal, pattern, numbers)
	return due
}
