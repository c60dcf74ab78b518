package fsm

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// changingExpiry returns those permissions and roles of a grant whose expiry would change, each once. The numbers must be sorted.
func (d *projectDraft) changingExpiry(principal, pattern string, numbers []number, changes func(expiry int64) bool) []number {
	return slices.DeleteFunc(slices.Compact(slices.Clone(numbers)), func(n number) bool {
		return !changes(d.expiries.of(grantExpiry(principal, pattern, n)))
	})
}

// isLater reports whether something that was given until one expiry lasts longer if it is given again. No expiry is the latest.
func isLater(until, expiry int64) bool { return expiry != 0 && (until == 0 || until > expiry) }

// changeExpiries gives permissions and roles of a grant another expiry, and reports it.
func (b *batch) changeExpiries(o *organisationDraft, d *projectDraft, principal, pattern string, numbers []number, escalates bool) {
	for expiry, moved := range d.groupByExpiry(principal, pattern, numbers) {
		c := Change{
			Action: Updated, Type: TypeGrant, Scope: Scope{o.ID, d.ID},
			Grant:   Grant{principal, pattern, d.permissions.existing(moved), d.roles.existing(moved)},
			Content: Content{Until: b.until}, Before: Content{Until: expiry}, Escalation: escalates && b.escalates(d, moved),
		}
		if b.hide(d, c, moved); c.Grant.HoldsAnything() || !b.state.HasExactHistory() {
			b.changed(c)
		}
	}
	for _, n := range numbers {
		d.setExpiry(grantExpiry(principal, pattern, n), b.until)
	}
}

// groupByExpiry yields permissions and roles of a grant in groups with the same expiry, the earliest first.
func (d *projectDraft) groupByExpiry(principal, pattern string, numbers []number) iter.Seq2[int64, []number] {
	return func(yield func(int64, []number) bool) {
		if len(numbers) == 0 {
			return
		}
		if d.expiries.first() == 0 {
			yield(0, numbers)
			return
		}
		if len(numbers) == 1 { // as most that expire
			yield(d.expiries.of(grantExpiry(principal, pattern, numbers[0])), numbers)
			return
		}
		groups := map[int64][]number{}
		for _, n := range numbers {
			expiry := d.expiries.of(grantExpiry(principal, pattern, n))
			groups[expiry] = append(groups[expiry], n)
		}
		for _, expiry := range slices.Sorted(maps.Keys(groups)) {
			if !yield(expiry, groups[expiry]) {
				return
			}
		}
	}
}

// validateExpiry fails if what the command gives cannot expire when it says.
func (b *batch) validateExpiry(c *Command) *Error {
	b.until = c.Envelope.Until
	if b.until == 0 {
		return nil
	}
	if !kindOf(c.Body).is(withExpiry) {
		return endUnsupported.with()
	}
	if err := b.requireLevel(levelOfExpiry); err != nil {
		return err
	}
	return b.mayExpireAt(b.until)
}

// mayExpireAt fails if nothing can expire at this time.
func (b *batch) mayExpireAt(until int64) *Error {
	if until <= max(b.time, 0) || until > maxExpiry {
		return endPassed.with(utc(min(max(until, 0), maxExpiry)), utc(min(max(b.time, 0), maxExpiry)))
	}
	return nil
}

// mayGiveUntil fails if the caller has these admin permissions itself, but loses them before what it gives expires.
func (b *batch) mayGiveUntil(uri string, set permissionSet) *Error {
	if b.byCluster {
		return nil
	}
	if expiry := b.heldUntil(uri, set); expiry != 0 && (b.until == 0 || b.until > expiry) {
		return givenTooLong.with(utc(expiry))
	}
	return nil
}

// heldUntil returns when the caller loses the first of these admin permissions, or 0 if it keeps them.
func (b *batch) heldUntil(uri string, set permissionSet) int64 {
	expiry := b.caller.Until
	o, err := b.organisationDraft(b.caller.Organisation)
	if err != nil {
		return expiry
	}
	d := o.editBuiltIn()
	if d.expiries.first() == 0 {
		return expiry
	}
	const never = maxExpiry + 1
	var last [64]int64 // for each admin permission, when the last grant of it expires
	for _, principal := range b.holders {
		for pattern, value := range d.builder.Covering(principal, uri) {
			for _, n := range packed.Set(value).Numbers() {
				until := d.expiries.of(grantExpiry(principal, pattern, n))
				if until == 0 {
					until = never
				}
				for place := range last {
					if management.granted[n]&set&(1<<place) != 0 {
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
	if err := firstOf(b.requireOperator(), b.requireLevel(levelOfExpiry)); err != nil {
		return failed(err)
	}
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	b.expireDue(o, p, c.Time, maxExpiredAtOnce)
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
	if err := firstOf(b.requireOperator(), b.requireLevel(levelOfScopes)); err != nil {
		return failed(err)
	}
	o, err := b.organisationDraft(c.Organisation)
	if err != nil {
		return failed(err)
	}
	left := maxExpiredAtOnce
	for _, id := range c.Projects[:min(len(c.Projects), maxExpiredAtOnce)] {
		if p, ok := o.ProjectByID(id); ok && left > 0 {
			left = b.expireDue(o, o.edit(p), c.Time, left)
		}
	}
	return Result{}
}

// expireDue removes up to so many things that expire by a time, and returns what is left of that number.
func (b *batch) expireDue(o *organisationDraft, p *projectDraft, by int64, most int) (left int) {
	due, left := take(p.expiries.due(by), most)
	for len(due) > 0 {
		switch due[0][0] {
		case grantTag:
			due = b.expireGrant(o, p, due)
			continue
		case membershipTag:
			b.expireMembership(o, p, due[0])
		case keyTag:
			b.invalidate(o, p, must(p.KeyAt(due[0].keyPlace())))
		}
		due = due[1:]
	}
	return left
}

// expireGrant removes the first permission or role, with others of the same grant that follow. It returns what is left.
func (b *batch) expireGrant(o *organisationDraft, p *projectDraft, due []expiryName) (left []expiryName) {
	principal, pattern, _ := due[0].grant()
	var numbers []number
	for of := grantExpiryPrefix(principal, pattern); len(due) > 0 && strings.HasPrefix(string(due[0]), of); due = due[1:] {
		_, _, n := due[0].grant()
		numbers = append(numbers, n)
	}
	slices.Sort(numbers)
	b.take(o, p, principal, pattern, numbers)
	return due
}

func (b *batch) expireMembership(o *organisationDraft, p *projectDraft, e expiryName) {
	member, group := e.membership()
	next := p.Memberships().Build()
	b.removeMember(Scope{o.ID, p.ID}, p, next, member, group)
	p.setMemberships(next)
}
