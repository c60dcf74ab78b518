package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// A relay deletes a mapped role or group together with its hand-made grants, and a deployment cannot stop it once the new version is
// released. So the deployment reads from the history what was made between its last look at the project and such a deletion.

// watchLosses precedes that look. A key that may not read the history gets a warning.
func (r *run) watchLosses(ctx context.Context) error {
	if len(r.plan.mappedDeletion().deleted) == 0 {
		return nil
	}
	err := r.eachEvent(ctx, 1, func(e *historyv1.Event) bool {
		r.watchedSince = e.Revision
		return false
	})
	if api.IsDenied(err) {
		r.Say("this key cannot read the history, so grants that are made from now on go unreported with the roles and groups that the mapping deletes")
		return nil
	}
	return err
}

// requireNoLateLosses fails if a deletion has taken a record along that the plan has not shown.
func (r *run) requireNoLateLosses(ctx context.Context) error {
	if r.watchedSince == 0 {
		return nil
	}
	losses := lateLosses{isDeleted: map[planner.Record]bool{}, isSettled: map[planner.Record]bool{}}
	err := r.eachEvent(ctx, 100, func(e *historyv1.Event) bool {
		if e.Revision <= r.watchedSince {
			return false
		}
		losses.add(e)
		return true
	})
	if err != nil {
		return fmt.Errorf("the new version is in force, but the history does not tell whether it has deleted later grants: %w", err)
	}
	lost := planner.SetOf(losses.lost).Minus(planner.SetOf(r.plan.Unrestorable))
	if len(lost) == 0 {
		return nil
	}
	return &cli.Failure{
		Message: fmt.Sprintf("the new version is in force, but its deleted roles and groups have taken along %s made after the plan, such as %s",
			cli.Count(len(lost), "hand-made record"), lost[0]),
		Hint: "remit history lists them: grant that access through a role or group that still exists",
	}
}

// eachEvent visits the project's events, newest first, until the function returns false.
func (d *Deployer) eachEvent(ctx context.Context, pageSize int32, visit func(*historyv1.Event) bool) error {
	client := historyv1.NewHistoryServiceClient(d.Node)
	request := &historyv1.ListEventsRequest{
		ProjectName: d.project().Name,
		Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
		Pagination:  &paginationv1.PaginationRequest{Limit: &pageSize},
	}
	for {
		page, err := client.ListEvents(ctx, request)
		if err != nil {
			return err
		}
		for _, e := range page.Events {
			if !visit(e) {
				return nil
			}
		}
		next := page.GetPagination().GetNextCursor()
		if next == "" {
			return nil
		}
		request.Pagination.Cursor = &next
	}
}

// lateLosses takes events from the newest to the oldest.
type lateLosses struct {
	// isDeleted has the roles and groups that a relay has deleted later. isSettled has the records whose last change by hand is known.
	isDeleted, isSettled map[planner.Record]bool
	lost                 []string
}

func (l *lateLosses) add(e *historyv1.Event) {
	for _, c := range slices.Backward(e.Changes) {
		if e.GetMapped() {
			l.addMapped(c)
		} else {
			l.addHandMade(c)
		}
	}
}

func (l *lateLosses) addMapped(c *historyv1.Change) {
	if c.Action != historyv1.Action_DELETED {
		return
	}
	switch c.Type {
	case historyv1.RecordType_ROLE:
		l.isDeleted[planner.Record{Kind: planner.Role, Name: c.GetRecord().GetName()}] = true
	case historyv1.RecordType_GROUP:
		l.isDeleted[planner.Record{Kind: planner.Group, Name: c.GetRecord().GetName()}] = true
	}
}

func (l *lateLosses) addHandMade(c *historyv1.Change) {
	isDeleted := func(definition planner.Record) bool { return l.isDeleted[definition] }
	isRemoval := c.Action == historyv1.Action_REVOKED || c.Action == historyv1.Action_UNLINKED
	for _, r := range accessIn(c) {
		if !l.isSettled[r] && !isRemoval && slices.ContainsFunc(definitionsOf(r), isDeleted) {
			l.lost = append(l.lost, describe(r))
		}
		l.isSettled[r] = true
	}
}

// accessIn returns the grants, memberships and limited links that a change is about.
func accessIn(c *historyv1.Change) (all []planner.Record) {
	switch c.Type {
	case historyv1.RecordType_MEMBERSHIP:
		all = append(all, planner.Record{Kind: planner.Membership, Principal: c.PrincipalId, Name: c.GetRecord().GetName()})
	case historyv1.RecordType_LIMITED_LINK:
		link := c.GetRecord()
		all = append(all, planner.Record{
			Kind: planner.Link, Resource: c.ResourceUri, Name: link.GetParentUri(),
			HoldersOf: link.GetHoldersOf().GetName(), UpTo: link.GetUpTo().GetName(),
		})
	case historyv1.RecordType_GRANT:
		for _, role := range c.Roles {
			all = append(all, planner.Record{Kind: planner.Grant, IsRole: true, Principal: cli.HolderOf(c), Resource: c.ResourceUri, Name: role.Name})
		}
		for _, permission := range c.Permissions {
			all = append(all, planner.Record{Kind: planner.Grant, Principal: cli.HolderOf(c), Resource: c.ResourceUri, Name: permission.Name})
		}
	}
	return all
}
