package remit

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/clients/remit/internal/token"
	"github.com/remit-io/remit/fsm"
	replicav1 "github.com/remit-io/remit/proto/replica/v1"
)

const (
	// maxSilence is four missed heartbeats. Giving up a load costs more, so it gets maxLoadSilence.
	maxSilence, maxLoadSilence = 2 * time.Second, 10 * time.Second
	// maxRejectedPause is how seldom a replica asks a cluster that rejects it.
	maxRejectedPause = 10 * time.Second

	reloadRequired = "REPLICA_RELOAD_REQUIRED"

	// Reports count against the rate limit of the key, which hundreds of replicas may share. Only a full one skips the pause.
	reportPause  = time.Second
	reportGrants = 5000
)

// isRejection reports whether an error will last until somebody changes something.
func isRejection(err *Error) bool { return !isTransient(err) && err.Reason != reloadRequired }

// follow keeps the replica up to date, from one node after the other.
func (r *replica) follow(ctx context.Context) {
	var (
		tried     []*node
		rejection *Error // by one of them
		warned    string
	)
	for c, pause := r.client, firstPause; ctx.Err() == nil; {
		node, looking := c.nodes.next(time.Now(), tried)
		if node == nil {
			most := maxPause
			if rejection != nil {
				next := *r.current.Load()
				next.err, next.isRejected = rejection, true
				r.publish(next)
				if most = maxRejectedPause; rejection.Reason != warned {
					slog.Warn("remit: the local replica is not in use, so checks go to a node", "reason", rejection.Reason, "error", rejection.Message)
					warned = rejection.Reason
				}
			}
			if looking == nil {
				_ = c.nodes.doubt() // calls report a name that is not found
			}
			c.sleep(ctx, pause/2+rand.N(pause/2), looking)
			tried, rejection, pause = nil, nil, min(2*pause, most)
			continue
		}
		began, before := time.Now(), r.current.Load().token
		err := r.stream(ctx, node)
		if tried = append(tried, node); r.current.Load().token != before { // each update has a new one
			if rejection = nil; time.Since(began) >= maxPause { // it has worked for a while
				tried, pause, warned = nil, firstPause, ""
			}
		}
		if err != nil && ctx.Err() == nil {
			if r.fail(node, err); isRejection(err) {
				rejection = err
			}
		}
	}
}

// fail keeps the data only if the error says nothing about it, or about the key.
func (r *replica) fail(node *node, err *Error) {
	next := replicaState{}
	if isTransient(err) {
		next = *r.current.Load()
	}
	if next.err, next.isRejected = err, false; err.Reason == "" {
		err.Code, err.Reason, err.Message = codes.Unavailable, NoAnswer, node.address+": "+err.Message
		r.client.nodes.note(node, false)
	}
	r.publish(next)
}

// stream applies the updates of one call.
func (r *replica) stream(ctx context.Context, node *node) *Error {
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(ctx, r.client.headers))
	defer cancel()
	state, request := *r.current.Load(), &replicav1.FollowRequest{ProjectName: r.client.project, MaxLevel: fsm.MaxLevel}
	if state.data != nil {
		request.After = state.token.Text
	}
	sent, watchdog := time.Now(), time.AfterFunc(maxSilence, cancel)
	defer watchdog.Stop()
	stream, err := replicav1.NewReplicaServiceClient(node.conn).Follow(ctx, request)
	if err != nil {
		return streamError(err)
	}
	for update := state.data.Update(); ; {
		resp, err := stream.Recv()
		if watchdog.Stop(); err != nil {
			return streamError(err)
		}
		if clocksDisagree(sent) { // the bound counts from then
			return nil
		}
		if err := update.Add(resp.Data); err != nil {
			return updateError(err)
		}
		if resp.Token == "" {
			watchdog.Reset(maxLoadSilence)
			continue
		}
		if state.data == nil {
			r.used.Forget()
		}
		if state.data, err = update.Finish(); err != nil {
			return updateError(err)
		}
		if state.token = token.Parse(resp.Token); state.token == nil {
			return unexpected("invalid revision token %q", resp.Token)
		}
		// The data is at least as new as before, so a node with an older confirmation does not shorten its life.
		if until := sent.Add(time.Duration(resp.FreshUntilMs) * time.Millisecond); until.After(state.freshUntil) {
			state.freshUntil = until
		}
		state.actor, state.err, state.isRejected, update = resp.Actor, nil, false, state.data.Update()
		state.hasStaleMapping = resp.HasStaleMapping
		state.exemptMappings = resp.ExemptMappings
		r.used.Renew(time.Now(), state.data.Grants())
		r.publish(state)
		watchdog.Reset(maxSilence)
	}
}

// clocksDisagree reports whether the machine was suspended, or its clock was set, since a time.
func clocksDisagree(since time.Time) bool {
	now := time.Now()
	return (now.Round(0).Sub(since) - now.Sub(since)).Abs() > time.Second
}

// streamError is nil at the regular end of a stream. As in a call, the error has no reason unless a node has responded.
func streamError(failure error) *Error {
	if errors.Is(failure, io.EOF) {
		return nil
	}
	switch err := errorOf(failure); err.Code {
	case codes.Unimplemented:
		return olderNode()
	case codes.Canceled, codes.DeadlineExceeded:
		return &Error{Message: "the node has stopped responding"}
	default:
		if err.Reason == "PERMISSION_MISSING" {
			err.Message += "; a local replica needs a key with the admin role viewer"
		}
		return err
	}
}

func updateError(err error) *Error {
	switch {
	case errors.Is(err, fsm.ErrReload):
		return &Error{Code: codes.Aborted, Reason: reloadRequired, Message: fsm.ErrReload.Error()}
	case errors.Is(err, fsm.ErrUpgrade):
		return &Error{Code: codes.FailedPrecondition, Reason: "REPLICA_TOO_OLD", Message: "the cluster's level is newer than this SDK: upgrade the SDK"}
	}
	return unexpected("%v", err)
}

// reportUse tells a node which grants were used and which checks did not fit the resource types, and retries until one has recorded them.
func (r *replica) reportUse(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.used.Ready:
		case <-r.mismatches.Ready:
		}
		for pause := maxPause; r.flushUse(ctx) != nil && ctx.Err() == nil; pause = min(2*pause, maxRejectedPause) {
			r.client.sleep(ctx, pause, nil)
		}
		for i := 0; i < 10 && r.used.Len() < reportGrants; i++ {
			r.client.sleep(ctx, reportPause/10, nil)
		}
	}
}

func (r *replica) flushUse(ctx context.Context) *Error {
	typeErrors, dropTypeErrors := r.mismatches.Peek()
	for left := r.used.Len(); left > 0 || typeErrors != nil; {
		request := &replicav1.ReportUseRequest{ProjectName: r.client.project, TypeErrors: typeErrors}
		for _, g := range r.used.Peek(reportGrants, maxBytes) {
			request.Grants = append(request.Grants, &replicav1.UsedGrant{Holder: g.Holder, Pattern: g.Pattern})
		}
		// A node that is behind the replica would ignore a new grant.
		read := reading{client: r.client, token: r.current.Load().token}
		read.consistent = read.token == nil
		if err := read.ask(ctx, replicav1.ReplicaService_ReportUse_FullMethodName, request, &request.Consistency, &request.Token, new(replicav1.ReportUseResponse)); err != nil {
			return err
		}
		if typeErrors != nil {
			dropTypeErrors()
			typeErrors = nil
		}
		r.used.Drop(len(request.Grants))
		left -= len(request.Grants)
	}
	return nil
}
