package remit

import (
	"context"
	"errors"
	"iter"
	"time"

	"google.golang.org/grpc"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// A WatchFilter selects events. The zero value selects all that the API key can see.
type WatchFilter struct {
	Principal        string // changes that can affect this principal's access
	Resource         string // changes that can affect access on or below this resource
	Role, Permission string // changes to it, and grants of it
	Key, OnBehalfOf  string // changes made with this API key, by name or ID, or for this person
	Escalations      bool   // only privilege escalations
}

// An Event is one write that changed something.
type Event struct {
	Token    string // the position to resume after, and a revision token for [AtLeast]
	Revision uint64
	Time     time.Time
	Changes  []EventChange
	// These are set only if the API key has the admin permission audit.get.
	Call, KeyName, Person, Reason, OnBehalfOf, Operation string
}

// An EventChange says what happened to one record.
type EventChange struct {
	Action             historyv1.Action
	Type               historyv1.RecordType
	Name               string // of the permission, role or group, or the display name of the resource or principal
	Principal          string
	Everyone           bool
	Resource           string
	Parent             string            // of a link
	Permissions, Roles []string          // those granted, revoked or added to a role, or to which a stop is limited
	Until              time.Time         // zero for no expiry
	Details            *historyv1.Change // everything that the API reports, such as the record before an update
	HoldersOf, UpTo    string            // the limits of a LIMITED_LINK
}

func eventOf(m *historyv1.Event) Event {
	return Event{
		Token: m.Token, Revision: m.Revision, Time: timeOf(m.Time),
		Call: m.Call, KeyName: m.KeyName, Person: m.Person, Reason: m.Reason, OnBehalfOf: m.OnBehalfOf, Operation: m.Operation,
		Changes: mapSlice(m.Changes, eventChangeOf),
	}
}

func eventChangeOf(c *historyv1.Change) EventChange {
	return EventChange{
		Action: c.Action, Type: c.Type, Name: c.Record.GetName(), Principal: c.PrincipalId, Everyone: c.Everyone,
		Resource: c.ResourceUri, Parent: c.Record.GetParentUri(), Permissions: namesOf(c.Permissions), Roles: namesOf(c.Roles),
		Until: timeOf(c.Record.GetUntil()), Details: c,
		HoldersOf: c.Record.GetHoldersOf().GetName(), UpTo: c.Record.GetUpTo().GetName(),
	}
}

const (
	// pollTime is how long a node holds a poll without events.
	pollTime = 20 * time.Second
	// maxEventBytes allows for the event of the largest transaction.
	maxEventBytes = 64 << 20
)

// Watch yields the events after a revision token, in order and exactly once, also across node failures. With an
// empty token, it starts when the loop does.
//
// It retries through outages, and ends with an error when the context ends, or when the history no longer reaches
// back to its position. To resume, pass the token of the last event. A hung node delays events by up to 21 seconds.
func (c *Client) Watch(ctx context.Context, filter WatchFilter, after string) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		history := historyv1.NewHistoryServiceClient(c.Conn())
		request := &historyv1.PollEventsRequest{
			After: after, PrincipalId: filter.Principal, ResourceUri: filter.Resource, Role: filter.Role, Permission: filter.Permission,
			Key: filter.Key, OnBehalfOf: filter.OnBehalfOf, Escalations: filter.Escalations,
		}
		if after == "" { // a retried poll "from now" would skip the events between its attempts
			now, err := history.AwaitChange(ctx, &historyv1.AwaitChangeRequest{})
			if err != nil {
				yield(Event{}, err)
				return
			}
			request.After = now.Token
		}
		for request.After != "" {
			response, err := history.PollEvents(ctx, request, grpc.MaxCallRecvMsgSize(maxEventBytes))
			if failed, ok := errors.AsType[*Error](err); ok && isTransient(failed) && ctx.Err() == nil {
				c.sleep(ctx, maxPause, nil)
				continue
			}
			if err != nil {
				yield(Event{}, err)
				return
			}
			for _, event := range response.Events {
				if !yield(eventOf(event), nil) {
					return
				}
			}
			if request.After = response.Token; len(response.Events) == 0 {
				c.sleep(ctx, firstPause, nil) // near the context's deadline, a node does not wait
			}
		}
		yield(Event{}, unexpected("it has no revision token"))
	}
}
