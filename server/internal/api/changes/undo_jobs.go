package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/undo"
)

const (
	// undoJobTime is how long planning may take, and how long a plan is kept without a call: as long as the history holds its entries.
	undoJobTime = 10 * time.Minute
	// undoWait is how long a call waits for a plan before it returns only a cursor.
	undoWait = 2 * time.Second
	// A node keeps up to maxUndoJobs plans. Those with more than largeUndoRecords are made one at a time.
	maxUndoJobs, largeUndoRecords = 256, MaxChanges
	// undoRecordBytes is what planning takes for a record, and maxUndoRecords the limit if a node does not know its memory.
	undoRecordBytes, maxUndoRecords = 800, 20_000_000
)

// An undoJob makes the plan of an undo, and has it between the calls. It is only a cache: another leader plans what remains from the history.
type undoJob struct {
	key      string
	request  fsm.ID // that started it
	revision uint64 // at that time
	records  atomic.Int64
	cancel   context.CancelFunc
	timer    *time.Timer

	free     chan struct{} // has a value while neither the planner nor a call uses the following
	plan     *undo.Plan
	err      error
	panicked string
	isLarge  bool
	hasParts bool // more than one; an undo that fits into one stays atomic
	divisor  int  // of the size of a part
}

// lock waits until the plan is ready, and no other call uses it. It returns false if the context ends first, or if it may give up.
func (j *undoJob) lock(ctx context.Context, givesUp bool) bool {
	var late <-chan time.Time
	if deadline, ok := ctx.Deadline(); givesUp && ok {
		late = time.After(min(undoWait, time.Until(deadline)/2))
	}
	select {
	case <-j.free:
		return true
	case <-late:
	case <-ctx.Done():
	}
	return false
}

func (j *undoJob) unlock() { j.free <- struct{}{} }

type undoJobs struct {
	mu       sync.Mutex
	all      []*undoJob    // the last used comes last
	planning chan struct{} // has a value while a large plan is made
}

// keep drops all jobs but those for which a function, which gets the last used first, returns true.
func (js *undoJobs) keep(stays func(*undoJob) bool) {
	js.mu.Lock()
	defer js.mu.Unlock()
	for i, j := range slices.Backward(js.all) {
		if !stays(j) {
			j.cancel()
			j.timer.Stop()
			js.all = slices.Delete(js.all, i, i+1)
		}
	}
}

func (js *undoJobs) drop(j *undoJob) { js.keep(func(other *undoJob) bool { return other != j }) }

// undoJob returns the job of a call, whose plan may not be ready yet. A new undo takes over that of its dry run if nothing has happened since.
func (s *Service) undoJob(ctx context.Context, c *rpc.Call, u *undoCall) *undoJob {
	js, key := &s.undoJobs, c.Caller.ID().String()+u.list.Project.String()+u.list.About
	js.mu.Lock()
	if i := slices.IndexFunc(js.all, func(j *undoJob) bool { return j.key == key }); i >= 0 {
		if j := js.all[i]; u.Cursor != "" || j.request == c.Origin.Request || j.revision == c.State.Revision {
			defer js.mu.Unlock()
			js.all = append(slices.Delete(js.all, i, i+1), j)
			j.timer.Reset(undoJobTime)
			return j
		} else if len(j.free) == 0 && j.records.Load() <= largeUndoRecords {
			j.key = "" // another call waits for it, which would cancel this one's in turn
		}
	}
	j := &undoJob{key: key, request: c.Origin.Request, revision: c.State.Revision, free: make(chan struct{}, 1), divisor: 1}
	ctx, j.cancel = context.WithTimeout(context.WithoutCancel(ctx), s.UndoPlanTime)
	j.timer, js.all = time.AfterFunc(undoJobTime, func() { js.drop(j) }), append(js.all, j)
	js.mu.Unlock()
	count := 0
	js.keep(func(other *undoJob) bool { count++; return count <= maxUndoJobs && (other == j || other.key != key) })
	go func(c rpc.Call, u undoCall) {
		defer j.unlock()
		defer func() {
			if v := recover(); v != nil { // outside a call, it would end the node
				j.panicked = fmt.Sprintf("%v\n%s", v, debug.Stack())
			}
		}()
		if j.plan, j.err = s.planUndo(ctx, &c, &u, j); errors.Is(ctx.Err(), context.DeadlineExceeded) {
			j.err = problem.UndoNeedsTime.With(int64(s.UndoPlanTime / time.Second)) // a stale plan would be retried without end
		} else if ctx.Err() != nil {
			j.err = undo.ErrStale
		}
	}(*c, *u)
	return j
}

// planUndo plans an undo, and verifies it on a copy of the call's state.
func (s *Service) planUndo(ctx context.Context, c *rpc.Call, u *undoCall, j *undoJob) (*undo.Plan, error) {
	w, limit := s.reader.LongWork(ctx, c), int64(maxUndoRecords)
	if mark := s.Memory.Mark(); mark > 0 { // which is half of what a node may use
		limit = min(limit, max(2*mark-c.State.Bytes(), mark/2)/undoRecordBytes)
	}
	defer func() {
		if w.Done(); j.isLarge {
			<-s.undoJobs.planning
		}
	}()
	request, failure := s.undoRequest(ctx, c, u, w)
	request.Reserve = func(records int) error {
		if j.records.Store(int64(records)); int64(records) > limit {
			return problem.UndoNeedsMemory.With(limit)
		} else if records <= largeUndoRecords {
			return nil
		}
		if !j.isLarge {
			w.Pause()
			select {
			case s.undoJobs.planning <- struct{}{}:
				j.isLarge = true
			case <-ctx.Done():
			}
		}
		room := limit // the plans that were not used for longest make way
		s.undoJobs.keep(func(other *undoJob) bool { room -= other.records.Load(); return other == j || room >= 0 })
		return ctx.Err()
	}
	plan, err := request.Plan()
	if after := c; err == nil && failure() == nil {
		err = plan.Verify(s.partSize(request, true, 1), func(steps []undo.Step) (map[int]string, error) {
			if w.Pause(); ctx.Err() != nil || len(steps) == 0 {
				return nil, ctx.Err()
			}
			after.Now = c.Now
			t, impossible, err := s.dryRunSteps(ctx, after, u.ProjectName, steps, undoJobTime)
			if err == nil && len(impossible) == 0 {
				after, err = after.At(t.dryRun.Next())
			}
			return impossible, err
		})
	}
	return plan, cmp.Or(failure(), err)
}

func (s *Service) partSize(r *undo.Request, inParts bool, divisor int) (size undo.Size) {
	if inParts {
		if size = s.UndoPartSize; !r.State.CanChangeGrants(r.Project) {
			size.Grants = size.Others
		}
		size = undo.Size{Grants: (size.Grants + divisor - 1) / divisor, Others: (size.Others + divisor - 1) / divisor}
	}
	return size
}
