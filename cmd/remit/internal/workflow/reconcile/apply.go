package reconcile

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/outbox"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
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
func (p *Plan) Apply(ctx context.Context, session *outbox.Session, origin Origin) (applied syncing.Differences, err error) {
	w := &writer{Plan: p, session: session, origin: origin, limit: batchRecords, unlabelled: map[string]bool{}}
	first, rest := p.order()
	if len(p.Differences) <= batchRecords {
		first, rest = nil, slices.Concat(first, rest)
	}
	// The replacements start a batch, so that they are atomic together if they fit into one.
	if err = w.write(ctx, first); err == nil {
		err = w.write(ctx, rest)
	}
	p.Skipped, p.TypeErrors = p.failures.skipped(), p.failures.typeErrors
	return w.applied, err
}

// order returns what only takes access away, and the rest. Additions are for one tenant after another, so that a full quota leaves the earlier
// ones complete. Shared data is first, since they can use its groups.
func (p *Plan) order() (first, rest syncing.Differences) {
	o, byTenant := p.comparison.Order(p.Differences), map[string]syncing.Differences{}
	for _, d := range o.Additions {
		tenant := p.failures.tenantOf(d)
		byTenant[tenant] = append(byTenant[tenant], d)
	}
	rest = slices.Concat(o.NewRoles, o.Replacements)
	for _, tenant := range slices.Sorted(maps.Keys(byTenant)) {
		rest = append(rest, byTenant[tenant]...)
	}
	return o.Restrictions, append(rest, o.Labels...)
}

type writer struct {
	*Plan
	session    *outbox.Session
	origin     Origin
	limit      int
	passed     planner.Expiry // by the leader's clock
	applied    syncing.Differences
	unlabelled map[string]bool // the tenants of which remit has rejected a display name
}

func (w *writer) write(ctx context.Context, left syncing.Differences) error {
	for len(left) > 0 {
		n := w.next(left)
		batch := w.pending(left[:n])
		changes, sources := planner.Changes(batch, planner.Limits{planner.Membership: changeMembers})
		var err error
		if len(changes) > 0 {
			err = w.session.Apply(ctx, &changesv1.ApplyRequest{
				Changes: changes, Operation: w.origin.Operation, Reason: w.origin.Reason, OnBehalfOf: w.origin.OnBehalfOf,
			})
		}
		if err == nil {
			w.complete(left[:n])
			left, w.limit = left[n:], min(2*w.limit, batchRecords)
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
			now, _ := syncing.ParseExpiry(metadata["now"]) // in whole seconds
			w.passed = max(now, sources[number-1].Until)
		default:
			d, why := sources[number-1], strings.TrimPrefix(rejection.Error(), "change "+metadata["change"]+": ")
			if reason.Of(rejection.Err) == "TYPE_MISMATCH" && !d.Kind.IsName() { // the types or the stored data have changed since the plan
				w.failures.leaveOut(d, why)
			} else if err := w.reject(d, why); err != nil {
				return err
			}
		}
	}
	return nil
}

// reject leaves out what cannot be applied without a difference. It returns an error if that is everything.
func (w *writer) reject(d *planner.Difference, why string) error {
	switch tenant, err := w.failures.tenantOf(d), errors.New(failure(d)+why); {
	case d.Kind.IsName():
		w.unlabelled[tenant], w.Warnings = true, append(w.Warnings, "skipped the tenant's remaining display names: "+err.Error())
	case tenant == shared:
		return err
	default:
		w.failures.add(tenant, err)
		w.failures.contain(tenant)
	}
	return nil
}

func (w *writer) allows(d *planner.Difference) bool {
	return w.failures.allows(d) && (!d.Kind.IsName() || !w.unlabelled[w.failures.tenantOf(d)])
}

// complete notes the outcome of the differences of an applied batch.
func (w *writer) complete(batch syncing.Differences) {
	for _, d := range batch {
		if w.allows(d) {
			if w.applied = append(w.applied, d); d.Restricts() {
				w.failures.restrictions[w.failures.tenantOf(d)]--
			}
		} else if !d.Kind.IsName() {
			w.failures.drop(d)
		}
	}
}

func failure(d *planner.Difference) string {
	if d.Kind == planner.Membership { // its change can have other members
		return "cannot change the members of " + cli.Name(d.Name) + ": "
	}
	if d.Kind == planner.StoppedOn {
		return "cannot " + string(d.Action) + " " + syncing.DescribeRecord(d.Record) + ": "
	}
	return "cannot " + string(d.Action) + " the " + d.Kind.Noun() + " (" + syncing.DescribeRecord(d.Record) + "): "
}

// next returns how many differences the next batch covers: at least one.
func (w *writer) next(left syncing.Differences) int {
	records, bytes := 0, 0
	for i, d := range left {
		if !w.allows(d) {
			continue
		}
		if records, bytes = records+1, bytes+bytesOf(d); records > 1 && (records > w.limit || bytes > batchBytes) {
			return planner.Cut(i, len(left), func(i int) bool { return left[i].Joined })
		}
	}
	return len(left)
}

func bytesOf(d *planner.Difference) int {
	bytes := len(d.Principal) + len(d.Resource) + len(d.Name) + len(d.DisplayName)
	if role := d.Definition; role != nil {
		for _, text := range slices.Concat(role.Permissions, role.Includes, role.Conditions, planner.Set{role.Description}) {
			bytes += len(text) + referenceBytes
		}
	}
	return bytes
}

// pending returns what there is to send of some differences. Once an expiry has passed, nothing is left to add, and shortening is removing.
func (w *writer) pending(all syncing.Differences) (batch syncing.Differences) {
	for _, d := range all {
		switch hasExpired := !d.Until.IsZero() && d.Until <= w.passed; {
		case !w.allows(d):
		case !hasExpired:
			batch = append(batch, d)
		case d.Restricts():
			removal := *d
			removal.Until = 0
			batch = append(batch, &removal)
		}
	}
	return batch
}
