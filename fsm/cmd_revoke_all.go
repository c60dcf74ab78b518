package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// RevokeAll revokes all that a principal was granted on a pattern, including deleted permissions and roles. The history has the request
// itself, so neither an undo nor a recovery gives back a grant that was missing at the time.
//
// Admin permissions have safeguards that only Revoke applies. So in the built-in project, it fails while any such grant is left.
type RevokeAll struct {
	Scope
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
	// Below includes the patterns that begin with URI. A wildcard counts as text.
	Below bool `msgpack:"below,omitempty"`
}

func (c *RevokeAll) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err := base.FirstOf(err, b.requireLevel(base.LevelOfRequests)); err != nil {
		return failed(err)
	}
	pattern, err := base.ValidatePattern(c.URI)
	if err := base.FirstOf(project.ValidateGrantee(p.Project, c.Principal, b.state.Level), err); err != nil {
		return failed(err)
	}
	found, _, more := p.AtOnce(base.MaxRemovedAtOnce, c.remaining(p, pattern, b.until))
	if p.IsBuiltIn() && len(found) > 0 {
		return failed(base.AdminGrantsNotNamed.With(base.Excerpt(c.Principal), base.Excerpt(found[0].Pattern)))
	}
	for _, g := range found {
		if err := b.mayChangeReserved(o, p, p.FirstReserved(g.Numbers, false), c.Principal, true, false); err != nil {
			return failed(err)
		}
	}
	if err := c.mayRevoke(b, o, p, pattern, found, more); err != nil {
		return failed(err)
	}
	for _, g := range found {
		b.revoke(o, p, c.Principal, g.Pattern, g.Numbers)
	}
	b.addCause(Cause{Kind: c.causeKind(), Project: p.ID, From: c.Principal, To: pattern, More: more, First: len(b.changes)})
	b.requestedRemoval(p, c.Principal, pattern)
	return Result{Removed: len(found), More: more, isRemoval: true}
}

func (c *RevokeAll) causeKind() CauseKind {
	if c.Below {
		return GrantsRevokedBelow
	}
	return GrantsRevoked
}

// mayRevoke fails for a mapped grant. A request that revokes nothing fails where a rule could grant, since a relay may be about to do so.
func (c *RevokeAll) mayRevoke(b *batch, o *project.OrganisationDraft, p *project.Draft, pattern string, found []project.Share, more bool) *Error {
	if len(found) == 0 && !b.hasRevoked {
		return b.mayEdit(p, anyGrantRecord(c.Principal, pattern), removing)
	}
	records := base.FlatMapped(slices.Values(found), func(g project.Share) iter.Seq[MappedRecord] {
		return slices.Values(recordsOfGrant(p.View, g.Principal, g.Pattern, g.Numbers))
	})
	if more && b.looksAhead(Cause{Kind: c.causeKind(), Project: p.ID, From: c.Principal, To: pattern}) {
		records = recordsOfGrants(p.View, upTo(maxMoveLookahead, c.remaining(p, pattern, b.until)))
	}
	return b.mayEditAll(o, p, records, removing)
}

// remaining yields the parts of the selected grants that last beyond a time, or all of them for 0.
func (c *RevokeAll) remaining(p *project.Draft, pattern string, until int64) iter.Seq[index.Grant] {
	return func(yield func(index.Grant) bool) {
		if p.IsDeletedGroup(c.Principal) { // a sweep removes its grants
			return
		}
		offer := func(on, value string) bool {
			numbers := p.WithoutDeletedForGood(packed.Set(value))
			if until != 0 {
				numbers = p.ChangingExpiry(c.Principal, on, numbers, func(expiry int64) bool { return project.IsLater(expiry, until) })
			}
			return len(numbers) == 0 || yield(index.Grant{Principal: c.Principal, Pattern: on, Value: string(packed.Make(numbers))})
		}
		grants := p.Builder.Index()
		if value, ok := grants.Get(c.Principal, pattern); ok && !offer(pattern, value) {
			return
		}
		if !c.Below {
			return
		}
		prefix := strings.TrimSuffix(pattern, "/") + "/"
		for on, value := range grants.Held(c.Principal, prefix) {
			if !strings.HasPrefix(on, prefix) || !offer(on, value) {
				return
			}
		}
	}
}
