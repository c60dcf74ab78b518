package tenantrestore

import (
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// requestedRemovals are those that found nothing, perhaps because the records had gone with their resource. They count as revocations.
type requestedRemovals map[requestedRemoval]bool

// A requestedRemoval is that of one record or, with a cause, of what a principal has at a resource.
type requestedRemoval struct {
	cause  historyv1.CauseType
	record planner.Record
}

func removalAt(cause historyv1.CauseType, principal, resource string) requestedRemoval {
	return requestedRemoval{cause, planner.Record{Principal: principal, Resource: resource}}
}

func (b *builder) readRequestedRemovals(names currentNames) requestedRemovals {
	all := requestedRemovals{}
	b.eachEventSince(eventQuery{withRequests: true}, func(event *historyv1.Event) {
		for _, c := range event.Changes {
			if c.Action == historyv1.Action_REQUESTED && c.ProjectName == b.c.Project {
				all.add(c, names)
			}
		}
	})
	return all
}

func (all requestedRemovals) add(c *historyv1.Change, names currentNames) {
	switch cause := c.GetCause().GetType(); cause {
	case historyv1.CauseType_CAUSE_TYPE_UNSPECIFIED:
		for _, r := range recordsOf(c, names) {
			all[requestedRemoval{record: r}] = true
		}
	case historyv1.CauseType_GRANTS_REVOKED, historyv1.CauseType_GRANTS_REVOKED_BELOW:
		all[removalAt(cause, cli.HolderOf(c), c.ResourceUri)] = true
	case historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE:
		all[removalAt(cause, c.Cause.From, c.Cause.To)] = true
	case historyv1.CauseType_PRINCIPAL_REMOVED:
		all[removalAt(historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE, c.Cause.From, "/")] = true
	}
}

func (all requestedRemovals) covers(r planner.Record) bool {
	if all[requestedRemoval{record: r}] {
		return true
	}
	switch r.Kind {
	case planner.Grant:
		return all[removalAt(historyv1.CauseType_GRANTS_REVOKED, r.Principal, r.Resource)] ||
			all.hasAtOrAbove(historyv1.CauseType_GRANTS_REVOKED_BELOW, r.Principal, r.Resource) ||
			all.hasAtOrAbove(historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE, r.Principal, r.Resource)
	case planner.Link: // the history has the removal of all links to a parent as that of the one without limits
		return all[requestedRemoval{record: endsOf(r)}]
	case planner.Membership:
		return all.hasAtOrAbove(historyv1.CauseType_PRINCIPAL_REMOVED_FROM_RESOURCE, r.Principal, api.ScopeInName(r.Name))
	}
	return false
}

func (all requestedRemovals) hasAtOrAbove(cause historyv1.CauseType, principal, resource string) bool {
	for uri := resource; strings.HasPrefix(uri, "/"); uri = uri[:strings.LastIndexByte(uri, '/')] {
		if all[removalAt(cause, principal, uri)] {
			return true
		}
	}
	return all[removalAt(cause, principal, "/")]
}
