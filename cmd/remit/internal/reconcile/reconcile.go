// Package reconcile makes the grants, memberships and links below a resource equal to the results of SQL queries.
package reconcile

import (
	"cmp"
	"context"
	"math"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// A Kind is a type of record.
type Kind string

// Groups have no query. They are created for their members, and never deleted.
const (
	Grant      Kind = "grant"
	Membership Kind = "membership"
	Link       Kind = "link"
	Group      Kind = "group"
)

// Queried are the kinds that can have a query.
var Queried = []Kind{Grant, Membership, Link}

// Flag is the name of the flag that has the query.
func (k Kind) Flag() string { return string(k) + "s" }

// A Record is one granted role or permission, a membership, a link or a group.
type Record struct {
	Kind       Kind   `json:"kind"`
	Group      string `json:"group,omitempty"`
	Principal  string `json:"principal,omitempty"`
	Everyone   bool   `json:"everyone,omitempty"`
	Resource   string `json:"resource,omitempty"`
	Role       string `json:"role,omitempty"`
	Permission string `json:"permission,omitempty"`
	Parent     string `json:"parent,omitempty"`
}

func (r Record) String() string {
	switch r.Kind {
	case Membership:
		return cli.Name(r.Principal) + " in " + cli.Name(r.Group)
	case Link:
		return cli.Name(r.Resource) + " to " + cli.Name(r.Parent)
	case Group:
		return cli.Name(r.Group)
	default:
		granted := "role " + cli.Name(r.Role)
		if r.Role == "" {
			granted = "permission " + cli.Name(r.Permission)
		}
		return granted + " to " + cli.Principal(&changesv1.Row{PrincipalId: r.Principal, Everyone: r.Everyone}, cli.Name) + " on " + cli.Name(r.Resource)
	}
}

// place is the resource that a record belongs to.
func (r Record) place() string { return cmp.Or(r.Resource, api.ScopeInName(r.Group), "/") }

func (r Record) compare(other Record) int {
	return cmp.Or(cmp.Compare(r.Kind, other.Kind), cmp.Compare(r.Group, other.Group), cmp.Compare(r.Principal, other.Principal),
		cmp.Compare(r.Resource, other.Resource), cmp.Compare(r.Role, other.Role), cmp.Compare(r.Permission, other.Permission), cmp.Compare(r.Parent, other.Parent))
}

// records are one side of the comparison.
type records map[Record]Expiry

// add keeps the later expiry of duplicates, as remit does.
func (all records) add(r Record, until Expiry) { all[r] = max(all[r], until) }

// A Comparison says what to compare.
type Comparison struct {
	// Remit must be dialled.
	Remit *api.Connection
	// On is a canonical resource.
	On      string
	Queries map[Kind]string
}

// Read runs the queries in a snapshot. It does not call remit.
func (c *Comparison) Read(ctx context.Context, snapshot pgx.Tx) (*Desired, error) {
	d := &Desired{Comparison: c, records: records{}}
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
	p := newPlan(stored, d.records, d.now)
	p.Rows = d.rows
	return p, nil
}

// covers reports whether a record is part of the comparison. Both sides use it.
func (c *Comparison) covers(ctx context.Context, r Record) (bool, error) {
	if c.Queries[r.Kind] == "" || !api.IsBelow(r.place(), c.On) {
		return false, nil
	}
	provider, err := c.Remit.ProviderOf(ctx, r.Group)
	return provider == "", err
}

func (c *Comparison) stored(ctx context.Context) (records, error) {
	var requests []*changesv1.ExportRequest
	if c.Queries[Membership] != "" {
		requests = append(requests, &changesv1.ExportRequest{NeededOnly: true})
	} else if c.Queries[Grant] != "" {
		requests = append(requests, &changesv1.ExportRequest{GrantsOnly: true})
	}
	if c.Queries[Link] != "" {
		requests = append(requests, &changesv1.ExportRequest{LinksOnly: true})
	}
	stored := records{}
	for _, req := range requests {
		exported, err := c.export(ctx, req)
		if err != nil {
			return nil, err
		}
		for r, until := range exported {
			if ok, err := c.covers(ctx, r); err != nil {
				return nil, err
			} else if ok {
				stored[r] = until
			}
		}
	}
	return stored, nil
}

func (c *Comparison) export(ctx context.Context, req *changesv1.ExportRequest) (records, error) {
	req.ProjectName, req.ResourceUri, req.Consistency = c.Remit.Project, c.On, organisationv1.Consistency_FULLY_CONSISTENT
	all, paging := records{}, api.Paging{Limit: math.MaxInt32}
	_, err := paging.EachKept(func() { clear(all) }, func(page *paginationv1.PaginationRequest) (int, *paginationv1.PaginationResponse, error) {
		req.Pagination = page
		resp, err := changesv1.NewChangesServiceClient(c.Remit.Node()).Export(ctx, req)
		for _, link := range resp.GetDefinitions().GetLinks() {
			all.add(Record{Kind: Link, Resource: link.ResourceUri, Parent: link.ParentUri}, never)
		}
		for _, row := range resp.GetRows() {
			all.addExported(row)
		}
		return 0, resp.GetPagination(), err
	})
	return all, err
}

func (all records) addExported(row *changesv1.Row) {
	until := never
	if row.Until != nil {
		until = expiryAt(row.Until.AsTime())
	}
	if row.Group != "" {
		all.add(Record{Kind: Membership, Group: row.Group, Principal: row.PrincipalId}, until)
	}
	for _, name := range row.Roles {
		all.add(Record{Kind: Grant, Principal: row.PrincipalId, Everyone: row.Everyone, Resource: row.ResourceUri, Role: name}, until)
	}
	for _, name := range row.Permissions {
		all.add(Record{Kind: Grant, Principal: row.PrincipalId, Everyone: row.Everyone, Resource: row.ResourceUri, Permission: name}, until)
	}
}
