package replica

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	replicav1 "github.com/remit-io/remit/proto/replica/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
	"github.com/remit-io/remit/server/internal/wait"
)

const (
	// streamAge spreads replicas over new nodes, and keeps the allowance for clock drift small.
	streamAge = time.Minute
	// clockDrift is how much slower a replica's clock may run, as a part of the time. NTP slews by half of this at most.
	clockDrift = 1000
	// heartbeat is the longest time between updates. A new revision without changes is sent after tokenDelay.
	heartbeat, tokenDelay = 500 * time.Millisecond, 100 * time.Millisecond
	// Updates are paced by the number of streams, so a few replicas get each write at once, and many get several together.
	pacePerStream, maxPace = 500 * time.Microsecond, 250 * time.Millisecond
	// sendTimeout is for one chunk, and transferTimeout for all chunks of an update.
	sendTimeout, transferTimeout = 30 * time.Second, 10 * time.Minute
)

// A feed is one call of Follow.
type feed struct {
	*Service
	stream      grpc.ServerStreamingServer[replicav1.FollowResponse]
	request     *replicav1.FollowRequest
	call        *rpc.Call
	began, sent time.Time
	position    fsm.Since // up to which the replica has all changes; zero before it has loaded
	told        uint64    // the revision that it knows of
}

// Follow streams a project, and then its changes.
func (s *Service) Follow(req *replicav1.FollowRequest, stream grpc.ServerStreamingServer[replicav1.FollowResponse]) error {
	ctx := stream.Context()
	f := &feed{Service: s, stream: stream, request: req, call: rpc.CallOf(ctx), began: time.Now()}
	done, err := s.Streams.Take(f.call.Caller)
	if err != nil {
		return err
	}
	defer done()
	if err := f.start(ctx); err != nil {
		return err
	}
	end := f.began.Add(streamAge - rand.N(streamAge/4))
	if closes := rpc.ConnectionOf(ctx).Ends(); !closes.IsZero() && closes.Before(end) {
		end = closes
	}
	for {
		looked := time.Now()
		if err := f.update(ctx); err != nil || !looked.Before(end) {
			return err
		}
		pace := min(time.Duration(s.Streams.Len())*pacePerStream, maxPace, s.Fresh.Bound/8)
		if !wait.Sleep(ctx, pace-time.Since(looked)) {
			return ctx.Err()
		}
		f.awaitRevision(ctx)
	}
}

// start makes sure that this node is not behind the replica, or behind what was acknowledged before a load.
func (f *feed) start(ctx context.Context) error {
	state := f.call.State
	after, isValid := tokens.Parse(f.request.After)
	switch {
	case f.call.Caller.Person() != nil || f.request.ProjectName == fsm.BuiltInProject:
		return problem.ReplicaUnsupported.With(fsm.BuiltInProject)
	case f.request.After != "" && !isValid:
		return problem.TokenMalformed.With(f.request.After)
	case f.request.After != "" && (after.Cluster != state.Cluster || after.Revision == 0):
		return problem.ReplicaReload.With()
	}
	if f.position = (fsm.Since{Epoch: after.Epoch, Revision: after.Revision}); after.Epoch != state.Epoch || after.Revision > state.Revision {
		if _, err := f.ReadNewest(ctx); err != nil {
			return err
		}
	}
	return nil
}

// due returns when an update has to be sent even if it has no changes.
func (f *feed) due() time.Time {
	interval := heartbeat
	if f.position.Revision > f.told {
		interval = tokenDelay
	}
	return f.sent.Add(min(interval, f.Fresh.Bound/8))
}

func (f *feed) awaitRevision(ctx context.Context) {
	if f.Store.State().Revision == f.position.Revision {
		ctx, cancel := context.WithDeadline(ctx, f.due())
		defer cancel()
		if _, err := f.Store.Wait(ctx, f.position.Revision+1); err != nil {
			<-ctx.Done() // a store that fails at once must not make the stream spin
		}
	}
}

// update sends what has changed, if the caller may still read it.
func (f *feed) update(ctx context.Context) error {
	if err := f.ready(); err != nil {
		return err
	}
	freshUntil := time.Since(f.began) + f.Fresh.Left() // first: an earlier state may be older than this says
	c, err := f.call.At(f.Store.State())
	if err != nil {
		return err
	}
	*f.call = *c // which lasts: it must not keep the state that it began with
	delta, err := f.delta(ctx, c)
	if err != nil {
		return err
	}
	if f.position = (fsm.Since{Epoch: c.State.Epoch, Revision: c.State.Revision}); delta.IsEmpty() && time.Now().Before(f.due()) {
		return nil
	}
	t := transfer{feed: f}
	last, err := t.encode(ctx, delta)
	if err != nil {
		return err
	}
	f.told, f.sent = c.State.Revision, time.Now()
	resp := &replicav1.FollowResponse{
		Data: last, Token: f.TokenOf(c.State), FreshUntilMs: (freshUntil - freshUntil/clockDrift).Milliseconds(), Actor: c.Caller.Actor(),
	}
	if p, exists := c.Caller.Organisation.Project(f.request.ProjectName); exists && p.HasStaleMapping() {
		resp.HasStaleMapping = true
		resp.ExemptMappings = exemptMappings(p)
	}
	return f.send(resp)
}

// exemptMappings returns the names of which one is enough for a check to pass the lag bounds.
func exemptMappings(p *fsm.Project) []string {
	names := []string{fsm.DefaultMappingName}
	for m := range p.Mappings() {
		names = append(names, m.Name())
	}
	return slices.DeleteFunc(names, func(name string) bool { return p.StaleMapping([]string{name}) != nil })
}

func (f *feed) delta(ctx context.Context, c *rpc.Call) (*fsm.Delta, error) {
	if _, err := c.Authorize(); err != nil {
		return nil, err
	}
	v, err := c.Project(f.request.ProjectName)
	switch {
	case err != nil:
		return nil, err
	case c.State.Level > f.request.MaxLevel:
		return nil, problem.ReplicaTooOld.With(c.State.Level, f.request.MaxLevel)
	case c.State.IsHeld() && f.position != fsm.Since{}: // a replica keeps serving from its data after an UNAVAILABLE
		return nil, problem.ReplicaReload.With()
	case c.State.IsHeld():
		return nil, problem.ClusterOnHold.With()
	case f.position == fsm.Since{}:
		return c.State.WholeDelta(v.Project), nil
	}
	w := f.Work(ctx, c)
	defer w.Done()
	delta, err := c.State.DeltaSince(c.Caller.Organisation.ID, v.Project, f.position, w.Budget)
	if errors.Is(err, fsm.ErrReload) || problem.ReadTooExpensive.Is(err) {
		return nil, problem.ReplicaReload.With()
	}
	return delta, err
}

// send gives up on a replica that does not read. gRPC unblocks Send only when the handler returns.
func (f *feed) send(resp *replicav1.FollowResponse) error {
	return wait.Within(sendTimeout, problem.ReplicaTooSlow.With, func() error { return f.stream.Send(resp) })
}

// A transfer sends the chunks of an update but the last. Each after the first is encoded in a turn of the fair queue.
type transfer struct {
	feed    *feed
	began   time.Time
	release func() // its slot
	hasTurn bool
}

func (t *transfer) encode(ctx context.Context, delta *fsm.Delta) (last []byte, err error) {
	defer func() {
		if t.endTurn(); t.release != nil {
			t.release()
		}
	}()
	return delta.Encode(func(chunk []byte) error { return t.flush(ctx, chunk) })
}

func (t *transfer) flush(ctx context.Context, chunk []byte) (err error) {
	f := t.feed
	if t.endTurn(); t.release == nil {
		t.began = time.Now()
		if t.release, err = f.transfers.Take(f.call.Caller); err != nil {
			return err
		}
	}
	if time.Since(t.began) > transferTimeout {
		return problem.ReplicaTooSlow.With(transferTimeout)
	}
	if err := cmp.Or(f.ready(), f.call.AllowedAt(f.Store.State())); err != nil { // a transfer can take minutes
		return err
	}
	if f.Store.State().IsHeld() {
		return problem.ReplicaReload.With()
	}
	if err := f.send(&replicav1.FollowResponse{Data: chunk}); err != nil {
		return err
	}
	err = f.Turns.Wait(ctx, f.call.Caller.Organisation.ID, false)
	t.hasTurn = err == nil
	return err
}

func (t *transfer) endTurn() {
	if t.hasTurn {
		t.hasTurn = false
		t.feed.Turns.Give()
	}
}
