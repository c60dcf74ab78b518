// Package reconcile makes the data on and below a resource equal to the results of SQL queries.
package reconcile

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

// A Comparison says what to compare.
type Comparison struct {
	// Remit must be dialled.
	Remit *api.Connection
	// On is a canonical resource.
	On      string
	Tenants Tenants
	Queries map[planner.Kind]string
	// Reserved are the reserved permissions whose direct grants are compared even if the query returns none.
	Reserved []string
}

// Read runs the queries in a snapshot. It does not call remit.
func (c *Comparison) Read(ctx context.Context, snapshot pgx.Tx) (*Desired, error) {
	d := &Desired{Comparison: c, State: planner.NewState(), roles: map[string]*planner.Definition{}, failures: newFailures(c.Tenants)}
	d.mentioned = map[string]bool{}
	return d, d.read(ctx, snapshot)
}

// Plan validates the results of the queries, and compares them with what remit stores. It does not use the database.
func (d *Desired) Plan(ctx context.Context) (*Plan, error) {
	for r := range d.Records {
		if isCovered, err := d.covers(ctx, r); err != nil {
			return nil, err
		} else if !isCovered {
			d.rows.Outside++
			delete(d.Records, r)
		}
	}
	if err := d.validate(ctx); err != nil {
		return nil, err
	}
	stored, err := d.stored(ctx)
	if err != nil {
		return nil, err
	}
	d.completeRoles(stored)
	// remit is about to remove what has expired.
	maps.DeleteFunc(stored.Records, func(r planner.Record, v planner.Value) bool { return v.Until <= d.now && !d.Has(r) })
	p := newPlan(stored.State, d.State, d.On, d.failures, stored.types)
	p.comparison.UsesRequirements = stored.UsesRequirements
	p.Rows, p.NotCompared = d.rows, slices.Sorted(maps.Keys(stored.ignored))
	return p, nil
}

// covers reports whether a record is the application's, and on or below the resource. Both sides use it.
func (c *Comparison) covers(ctx context.Context, r planner.Record) (bool, error) {
	if !api.IsBelow(syncing.PlaceOf(r), c.On) {
		return false, nil
	}
	provider, err := c.Remit.ProviderOf(ctx, syncing.ColumnsOf(r).Group)
	return provider == "", err
}
