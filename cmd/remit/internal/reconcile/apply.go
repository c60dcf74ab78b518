package reconcile

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/internal/outbox"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// A batch stays within these, because other writes wait for it.
	batchRecords, batchBytes = 1000, 512 << 10
	// changeMembers keeps a change within the number of memberships that remit searches for it.
	changeMembers = 40
	// referenceBytes is charged for each name in a role, which keeps a batch within the 20,000 references of a transaction.
	referenceBytes = 32
)

// An Origin is what the history records with each batch.
type Origin struct{ Operation, Reason, OnBehalfOf string }

// Apply applies the plan in batches. It returns what is known to be applied, also with an error. If remit rejects a tenant's change, the
// tenant is added to Skipped and the others continue.
func (p *Plan) Apply(ctx context.Context, session *outbox.Session, origin Origin) (applied []*Difference, err error) {
	w := &writer{Plan: p, session: session, origin: origin, limit: batchRecords, applied: []*Difference{}, unlabelled: map[string]bool{}}
	first, rest := p.order()
	if len(p.Differences) <= batchRecords {
		first, rest = nil, slices.Concat(first, rest)
	}
	// The replacements start a batch, so that they are atomic together if they fit into one.
	if err = w.write(ctx, first); err == nil {
		err = w.write(ctx, rest)
	}
	p.Skipped = p.failures.skipped()
	return w.applied, err
}

type writer struct {
	*Plan
	session    *outbox.Session
	origin     Origin
	limit      int
	passed     Expiry // by the leader's clock
	applied    []*Difference
	unlabelled map[string]bool // the tenants of which remit has rejected a display name
}

func (w *writer) write(ctx context.Context, steps []step) error {
	for len(steps) > 0 {
		batch, n := w.next(steps)
		changes, sources := w.changes(batch)
		var err error
		if len(changes) > 0 {
			err = w.session.Apply(ctx, &changesv1.ApplyRequest{
				Changes: changes, Operation: w.origin.Operation, Reason: w.origin.Reason, OnBehalfOf: w.origin.OnBehalfOf,
			})
		}
		if err == nil {
			w.complete(steps[:n])
			steps, w.limit = steps[n:], min(2*w.limit, batchRecords)
			continue
		}
		rejection, ok := errors.AsType[*outbox.Rejection](err)
		if !ok {
			return err
		}
		metadata := reason.Metadata(rejection.Err)
		switch number, _ := strconv.Atoi(metadata["change"]); {
		case metadata["took"] != "" && w.limit > 0 && len(batch) > 1:
			w.limit = len(batch) / 2
		case number < 1 || number > len(sources):
			return rejection.Err
		case reason.Of(rejection.Err) == "INVALID_END" && metadata["now"] != "":
			now, _ := parseExpiry(metadata["now"]) // in whole seconds
			w.passed = max(now, sources[number-1].Until)
		default:
			if err := w.reject(sources[number-1], strings.TrimPrefix(rejection.Error(), "change "+metadata["change"]+": ")); err != nil {
				return err
			}
		}
	}
	return nil
}

// reject leaves out what cannot be applied without a difference. It returns an error if that is everything.
func (w *writer) reject(d *Difference, why string) error {
	switch tenant, err := w.failures.tenantOf(d), errors.New(d.failure()+why); {
	case d.Kind == DisplayName:
		w.unlabelled[tenant], w.Warnings = true, append(w.Warnings, "skipped the tenant's remaining display names: "+err.Error())
	case tenant == shared:
		return err
	default:
		w.failures.add(tenant, err)
		w.failures.contain(tenant)
	}
	return nil
}

func (w *writer) allows(d *Difference) bool {
	return w.failures.allows(d) && (d.Kind != DisplayName || !w.unlabelled[w.failures.tenantOf(d)])
}

// complete notes the outcome of the steps of an applied batch.
func (w *writer) complete(steps []step) {
	for _, d := range slices.Concat(steps...) {
		if w.allows(d) {
			if w.applied = append(w.applied, d); d.restricts() {
				w.failures.restrictions[w.failures.tenantOf(d)]--
			}
		} else if d.Kind != DisplayName {
			w.failures.drop(d)
		}
	}
}

func (d *Difference) failure() string {
	if d.Kind == Membership { // its change can have other members
		return "cannot change the members of " + Record{Kind: Group, Group: d.Group}.String() + ": "
	}
	return "cannot " + string(d.Action) + " the " + d.Kind.Noun() + " (" + d.Record.String() + "): "
}

// next returns a batch, and how many steps it covers: at least one.
func (w *writer) next(steps []step) (batch []*Difference, n int) {
	bytes := 0
	for i, s := range steps {
		before := len(batch)
		for _, d := range s {
			if w.allows(d) {
				batch, bytes = append(batch, d), bytes+d.bytes()
			}
		}
		if before > 0 && (len(batch) > w.limit || bytes > batchBytes) {
			return batch[:before], i
		}
	}
	return batch, len(steps)
}

func (d *Difference) bytes() int {
	bytes := len(d.Group) + len(d.Principal) + len(d.Resource) + len(d.Role) + len(d.Permission) + len(d.Parent) + len(d.DisplayName)
	if role := d.Definition; role != nil {
		for _, text := range slices.Concat(role.Permissions, role.Includes, role.Conditions, set{role.Description}) {
			bytes += len(text) + referenceBytes
		}
	}
	return bytes
}

// changes returns the changes of a batch, and the first difference of each.
func (w *writer) changes(batch []*Difference) (changes []*changesv1.Change, sources []*Difference) {
	for _, d := range batch {
		canExpire := d.Kind == Grant || d.Kind == Membership
		if d.isImplied || canExpire && d.Until <= w.passed && !d.restricts() {
			continue
		}
		// remit inspects a group's grants for each change that adds members.
		if last := len(changes) - 1; last >= 0 && d.Kind == Membership && !d.restricts() && d.Until == sources[last].Until {
			if add := changes[last].GetAddMembers(); add.GetName() == d.Group && len(add.Members) < changeMembers {
				add.Members = append(add.Members, d.Principal)
				continue
			}
		}
		for _, change := range d.changes() {
			if d.Until > w.passed {
				change.Until = api.Given(d.Until.String())
			}
			changes, sources = append(changes, change), append(sources, d)
		}
	}
	return changes, sources
}
