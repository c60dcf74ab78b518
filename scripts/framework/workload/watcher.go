package workload

import (
	"context"
	"errors"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/scripts/framework/checker"
)

// A watcher follows the history, and goes on at another node whenever one fails or has answered for a while.
type watcher struct {
	*client
	checker.Feed
	at token
}

func (w *watcher) run(ctx context.Context) {
	for w.rest(ctx) && w.Problem == "" {
		var call checker.Call
		conn := w.route(&call)
		turn, cancel := context.WithTimeout(ctx, w.Timeout)
		var err error
		if call.REST {
			err = w.poll(turn, conn)
		} else {
			err = w.stream(turn, conn, 0)
		}
		cancel()
		switch status.Code(err) {
		case codes.InvalidArgument, codes.OutOfRange, codes.DataLoss:
			w.Problem = call.Node + ": " + err.Error()
		}
	}
}

func (w *watcher) poll(ctx context.Context, conn grpc.ClientConnInterface) error {
	response, err := historyv1.NewHistoryServiceClient(conn).PollEvents(ctx, &historyv1.PollEventsRequest{ProjectName: Project, After: w.at.text})
	if err != nil {
		return err
	}
	return w.hear(response.Events, response.Token)
}

// stream listens up to a revision, or without one until it fails.
func (w *watcher) stream(ctx context.Context, conn grpc.ClientConnInterface, upTo uint64) error {
	stream, err := historyv1.NewHistoryServiceClient(conn).WatchEvents(ctx, &historyv1.WatchEventsRequest{ProjectName: Project, After: w.at.text, FromOldest: w.at.text == ""})
	for err == nil && (upTo == 0 || w.at.Revision < upTo) {
		var response *historyv1.WatchEventsResponse
		if response, err = stream.Recv(); err == nil {
			err = w.hear(response.Events, response.Token)
		}
	}
	return err
}

// catchUp hears all up to a revision, and forgets what came later.
func (w *watcher) catchUp(ctx context.Context, revision uint64) error {
	if w.Problem != "" {
		return errors.New(w.Problem)
	}
	err := w.insist(ctx, w.Timeout, func(ctx context.Context, conn grpc.ClientConnInterface) error { return w.stream(ctx, conn, revision) })
	for len(w.Events) > 0 && w.Events[len(w.Events)-1].Revision > revision {
		w.Events = w.Events[:len(w.Events)-1]
	}
	return err
}

func (w *watcher) hear(events []*historyv1.Event, text string) (err error) {
	for _, event := range events {
		e := checker.Event{Revision: event.Revision, Label: event.Reason, Operation: event.Operation}
		for _, change := range event.Changes {
			if err := Add(&e, change); err != nil {
				return nonsense(err.Error())
			}
		}
		if e.Restored || len(e.Steps) > 0 {
			w.Events = append(w.Events, e)
		}
	}
	w.at, err = parseToken(text)
	return err
}

// Add adds a change of the history to an event, if it is one that the checker knows.
func Add(e *checker.Event, change *historyv1.Change) error {
	subject, object := change.PrincipalId, change.ResourceUri
	switch {
	case change.Action == historyv1.Action_RESTORED:
		e.Restored, e.Label = true, change.Id
		return nil
	case change.Type == historyv1.RecordType_MEMBERSHIP:
		object = change.Record.GetName()
	case change.Type == historyv1.RecordType_LINK:
		subject, object = change.ResourceUri, change.Record.GetParentUri()
	case change.Type != historyv1.RecordType_GRANT:
		return nil
	}
	f, err := checker.FactOf(subject, object)
	step := checker.Step{Fact: f, WasHeld: change.Action != historyv1.Action_GRANTED && change.Action != historyv1.Action_LINKED}
	if change.Action != historyv1.Action_REVOKED && change.Action != historyv1.Action_UNLINKED {
		step.Now = untilOf(change.Record.GetUntil())
	}
	e.Steps = append(e.Steps, step)
	return err
}
