package relay

import (
	"cmp"
	"context"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/client/catalogue"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/planner/stored"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
)

// deliver sends the next revocations and, for the tenants that then lack none, the next additions.
func (r *round) deliver(ctx context.Context) error {
	items, err := r.take(ctx, true, nil)
	if err != nil {
		return err
	}
	held, err := r.findHolds(ctx, items)
	if err != nil {
		return err
	}
	additions, err := r.take(ctx, false, held)
	if items = append(items, additions...); err != nil || len(items) == 0 {
		return err
	}
	slices.SortStableFunc(items, func(a, b *item) int { return cmp.Or(cmp.Compare(a.Rank, b.Rank), cmp.Compare(a.Lane, b.Lane)) })
	for _, it := range items {
		it.isHeld = held.covers(it.Tenant)
		it.plan(r.now)
	}
	if err := r.planRoles(ctx, items); err != nil {
		return err
	}
	if err := r.planClaims(ctx, items); err != nil {
		return err
	}
	if err := r.send(ctx, items); err != nil {
		return err
	}
	return r.acknowledge(ctx, items)
}

// plan chooses changes that lead to the value from whatever remit stores: a revocation never extends an expiry, and a grant never shortens one.
func (it *item) plan(now planner.Expiry) {
	difference := func(action planner.Action, until planner.Expiry) *planner.Difference {
		return &planner.Difference{Action: action, Record: it.Record.Record, Value: planner.Value{Until: until}, DisplayName: it.Content}
	}
	switch kind := it.Record.Kind; {
	case kind == planner.Closed:
		it.narrowing, it.widening = difference(planner.Close, 0), difference(planner.Open, 0)
	case kind.IsRestriction():
		it.narrowing, it.widening = difference(planner.Stop, 0), difference(planner.Start, 0)
	case kind.IsName():
		it.widening = difference(planner.Update, 0)
	case it.Until <= now:
		it.narrowing, it.Widen = difference(planner.Remove, 0), false
	default:
		it.narrowing, it.widening = difference(planner.Shorten, it.Until), difference(planner.Add, it.Until)
	}
}

// planRoles compares roles with what remit stores, because narrowing one takes the intersection with that.
func (r *round) planRoles(ctx context.Context, items []*item) error {
	items = slices.DeleteFunc(slices.Clone(items), func(it *item) bool { return it.Record.Kind != planner.Role })
	if len(items) == 0 {
		return nil
	}
	roles, names := catalogue.New(ctx, r.Remit, r.Project).Roles, make([]string, len(items))
	for i, it := range items {
		names[i] = it.Record.Name
	}
	if err := roles.FindAll(names); err != nil {
		return err
	}
	for _, it := range items {
		var was mapping.Value
		if role := roles.Known[it.Record.Name]; role != nil {
			was = mapping.RoleValue(stored.In(role)[0].Definition)
		}
		halves := it.Record.roleHalves(was, it.Value)
		if len(halves) > 0 && halves[0].Action == planner.Narrow && it.Attempts > 0 {
			// remit has rejected its new conditions, so it gives nothing until they are accepted.
			empty := mapping.RoleValue(&planner.Definition{Conditions: was.Role().Conditions, Description: was.Role().Description})
			halves = append(it.Record.roleHalves(was, empty), &planner.Difference{
				Action: planner.Widen, Record: it.Record.Record, Value: planner.Value{Definition: it.Role()}, StoredDefinition: empty.Role(),
			})
		}
		it.Narrow, it.Widen = false, false
		for _, d := range halves {
			if d.Restricts() {
				it.Narrow, it.narrowing = true, d
			} else {
				it.Widen, it.widening = true, d
			}
		}
	}
	return nil
}
