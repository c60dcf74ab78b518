package transfer

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// held is one role or permission that a principal was granted on a resource.
type held struct {
	principal, role, permission, resource string
}

// holdings are all grants on a resource and below it, with their ends.
type holdings map[held]time.Time

// readHoldings reads all stored grants on a resource and below it, as of one revision: also those that allow nothing now.
func readHoldings(cmd *cobra.Command, c *api.Connection, client clients, parent string) (holdings, error) {
	all := holdings{}
	_, err := (&api.Paging{Limit: math.MaxInt32}).EachKept(func() { clear(all) }, func(page *paginationv1.PaginationRequest) (int, *paginationv1.PaginationResponse, error) {
		page.Limit = new(int32(exportPage))
		answer, err := client.changes.Export(cmd.Context(), &changesv1.ExportRequest{
			ProjectName: c.Project, ResourceUri: parent, GrantsOnly: true, Pagination: page, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
		})
		for _, row := range answer.GetRows() {
			if row.Group != "" { // a node of an earlier release ignores grants_only
				continue
			}
			for _, role := range row.Roles {
				all[held{principal: cli.HolderOf(row), role: role, resource: row.ResourceUri}] = asTime(row.Until)
			}
			for _, permission := range row.Permissions {
				all[held{principal: cli.HolderOf(row), permission: permission, resource: row.ResourceUri}] = asTime(row.Until)
			}
		}
		return 0, answer.GetPagination(), err
	})
	return all, err
}

// asTime is when a grant ends: the zero time if it does not.
func asTime(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}

// A plan is what makes the entries the whole truth below a resource.
type plan struct {
	missing []entry // what is to be given
	revoked []entry
	wanted  int // grants of the file below the resource
	// How the stored grants below the resource differ from the file, one role or permission each.
	added, removed, moved []entry
}

// replaceBelow compares the entries with what there is. What is right already stays.
func replaceBelow(parent string, entries []entry, existing holdings) (p plan) {
	wanted := holdings{}
	for _, e := range entries {
		if e.resource == "" || !api.IsBelow(e.resource, parent) {
			p.missing = append(p.missing, e)
			continue
		}
		p.wanted++
		e.until = e.until.Truncate(time.Millisecond) // as it is stored
		isMissing := false
		for _, h := range []held{{principal: e.principal, role: e.role, resource: e.resource}, {principal: e.principal, permission: e.permission, resource: e.resource}} {
			if h.role+h.permission == "" {
				continue
			}
			before, twice := wanted[h]
			if !twice || lasts(e.until, before) {
				wanted[h] = e.until
			}
			switch now, has := existing[h]; {
			case !has:
				if isMissing = true; !twice {
					p.added = append(p.added, h.entry(e.until))
				}
			case lasts(e.until, now):
				isMissing, e.stored = true, now
				p.moved = append(p.moved, h.entry(e.until))
			}
		}
		if isMissing {
			p.missing = append(p.missing, e)
		}
	}
	byResource := func(a, b held) int {
		return cmp.Or(cmp.Compare(a.resource, b.resource), cmp.Compare(a.principal, b.principal), cmp.Compare(a.role, b.role), cmp.Compare(a.permission, b.permission))
	}
	for _, h := range slices.SortedFunc(maps.Keys(existing), byResource) {
		if end, keeps := wanted[h]; !keeps || lasts(existing[h], end) {
			e := h.entry(end)
			e.revoked, e.stored = true, existing[h]
			if p.revoked = append(p.revoked, e); keeps {
				p.moved = append(p.moved, e)
			} else {
				p.removed = append(p.removed, e)
			}
		}
	}
	return p
}

func (h held) entry(until time.Time) entry {
	return entry{principal: h.principal, role: h.role, permission: h.permission, resource: h.resource, until: until}
}

// lasts reports whether one end comes after another. None is the latest.
func lasts(end, other time.Time) bool {
	return !other.IsZero() && (end.IsZero() || end.After(other))
}
