package tenantrestore

import (
	"fmt"
	"time"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

type eventQuery struct {
	path       string
	maxChanges uint32
	// withRequests includes the removals that found nothing. A list with filters omits those, so it covers all projects and paths.
	withRequests bool
}

// eachEvent visits the history of a path, newest first, until visit returns false. It returns the first page, whose token is that of the
// read. With maxChanges 0, events have all their changes.
func (r *restore) eachEvent(q eventQuery, visit func(*historyv1.Event) bool) (first *historyv1.ListEventsResponse, err error) {
	const pageEvents = 20
	request := &historyv1.ListEventsRequest{
		ProjectName: r.c.Project, ResourceUri: q.path, MaxChanges: q.maxChanges, Pagination: api.Page(2),
		Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	}
	if q.withRequests {
		request.ProjectName = ""
		request.IncludeRequests = new(true)
	}
	for {
		page, err := historyv1.NewHistoryServiceClient(r.c.Node()).ListEvents(r.cmd.Context(), request)
		if err != nil {
			return nil, err
		}
		if first == nil {
			first = page
		}
		for _, event := range page.Events {
			if !visit(event) {
				return first, nil
			}
		}
		request.Pagination = api.Page(pageEvents)
		if request.Pagination.Cursor = api.Given(page.GetPagination().GetNextCursor()); request.Pagination.Cursor == nil {
			return first, nil
		}
	}
}

// A watch notices when somebody else takes access away in the tenant, which the rest of the plan could give back. What others add
// meanwhile stays, as if they had added it after the restore.
//
// A precondition alone cannot do that: it would miss a write between two transactions that concerns a later one, and it fails for writes
// to other tenants that have the same principals. So each transaction follows a look at the history, and its precondition covers only the
// time since.
type watch struct {
	*restore
	token   string    // up to which the history is known
	checked time.Time // when that was
	own     map[uint64]bool
}

// check reads the history since the last check.
func (w *watch) check() error {
	since, err := api.ParsePosition(w.token)
	if err != nil {
		return err
	}
	var conflict *historyv1.Event
	started, hasOthers := time.Now(), false
	scan := func(maxChanges uint32) (*historyv1.ListEventsResponse, error) {
		return w.eachEvent(eventQuery{path: string(w.tenant), maxChanges: maxChanges}, func(event *historyv1.Event) bool {
			if event.Revision > since.Revision && !w.own[event.Revision] {
				if hasOthers = true; w.conflictsWith(event) {
					conflict = event
				}
			}
			return event.Revision > since.Revision && conflict == nil
		})
	}
	page, err := scan(1) // the restore's own events are large
	if err == nil && hasOthers && conflict == nil {
		page, err = scan(0)
	}
	if err != nil {
		return err
	}
	switch now, err := api.ParsePosition(page.Token); {
	case err != nil:
		return err
	case now.Epoch != since.Epoch:
		return &cli.Failure{Message: "the whole cluster was restored meanwhile"}
	case conflict != nil:
		return &cli.Failure{
			Message: fmt.Sprintf("revision %d changed the tenant meanwhile, and the restore could revert that", conflict.Revision),
			Hint:    w.c.Command("history", nil, "--on", string(w.tenant), "--revisions") + " shows it",
		}
	case page.Begins != nil && page.Begins.AsTime().After(w.checked) && len(w.own) == 0:
		return &cli.Failure{Message: "the history no longer shows whether the tenant has changed since the preview"}
	}
	w.token, w.checked = page.Token, started
	return nil
}

func (w *watch) conflictsWith(event *historyv1.Event) bool {
	for _, c := range event.Changes {
		until := c.GetRecord().GetUntil()
		isRemoval := c.Action == historyv1.Action_REVOKED || c.Action == historyv1.Action_UNLINKED
		switch {
		case !w.tenant.has(c.ResourceUri) && !w.tenant.hasScopeOf(c.GetRecord().GetName()):
		case c.Type == historyv1.RecordType_RESOURCE_STOP: // a restore lifts none
		case isRemoval && until != nil && !until.AsTime().After(event.Time.AsTime()): // it expired
		case planner.DirectionOfEvent(c).MayRemove,
			c.Action == historyv1.Action_OPENED,                                          // restored grants would reach further than the preview showed
			c.Action == historyv1.Action_UPDATED && c.Type == historyv1.RecordType_GROUP: // its description would be overwritten
			return true
		}
	}
	return false
}
