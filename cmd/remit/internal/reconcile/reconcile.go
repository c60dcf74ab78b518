// Package reconcile makes the data on and below a resource equal to the results of SQL queries.
package reconcile

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/cmd/remit/api"
)

// A Comparison says what to compare.
type Comparison struct {
	// Remit must be dialled.
	Remit *api.Connection
	// On is a canonical resource.
	On      string
	Tenants Tenants
	Queries map[Kind]string
}

// Read runs the queries in a snapshot. It does not call remit.
func (c *Comparison) Read(ctx context.Context, snapshot pgx.Tx) (*Desired, error) {
	d := &Desired{Comparison: c, side: newSide(), failures: newFailures(c.Tenants)}
	return d, d.read(ctx, snapshot)
}

// Plan validates the results of the queries, and compares them with what remit stores. It does not use the database.
func (d *Desired) Plan(ctx context.Context) (*Plan, error) {
	for r := range d.records {
		if isCovered, err := d.covers(ctx, r); err != nil {
			return nil, err
		} else if !isCovered {
			d.rows.Outside++
			delete(d.records, r)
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
	p := newPlan(stored.side, d.side, d.now, d.failures)
	p.Rows, p.NotCompared = d.rows, stored.notCompared()
	return p, nil
}

// covers reports whether a record is the application's, and on or below the resource. Both sides use it.
func (c *Comparison) covers(ctx context.Context, r Record) (bool, error) {
	if !api.IsBelow(r.place(), c.On) {
		return false, nil
	}
	provider, err := c.Remit.ProviderOf(ctx, r.Group)
	return provider == "", err
}
