package deploy

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/remote"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
)

// One deployment at a time changes a project. Two cursors make a lease for that, without any clock: the holder keeps changing its heartbeat,
// and another deployment takes over once that has stood still. Each write includes a compare-and-set of the holder, so one that was only
// paused cannot go on.
const (
	holderCursor    = "deployment.holder"
	heartbeatCursor = "deployment.heartbeat"

	heartbeatInterval = 500 * time.Millisecond
	takeoverDelay     = 8 * heartbeatInterval
)

// errOutdated means that something has changed since the plan was made, so that it must be made again.
var errOutdated = errors.New("another deployment, or somebody else, keeps changing the project or the mapping: try again")

// errOvertaken is errOutdated because another deployment has taken the lock since this one found it free.
var errOvertaken = fmt.Errorf("%w", errOutdated)

func outdatedIfMoved(err error) error {
	if reason.Of(err) == "CURSOR_MOVED" {
		return errOutdated
	}
	return err
}

func readCursor(ctx context.Context, project *remote.Project, name string) (string, error) {
	request := &changesv1.GetCursorRequest{ProjectName: project.Name, Name: name, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
	cursor, err := project.Changes().GetCursor(ctx, request)
	return cursor.GetValue(), err
}

func apply(ctx context.Context, project *remote.Project, changes ...*changesv1.Change) error {
	_, err := project.Changes().Apply(ctx, &changesv1.ApplyRequest{ProjectName: project.Name, Changes: changes})
	return outdatedIfMoved(err)
}

// A lockState is that of the two cursors. The holder is empty between deployments, and the heartbeat differs after each.
type lockState struct{ holder, heartbeat string }

func readLock(ctx context.Context, project *remote.Project) (s lockState, err error) {
	if s.heartbeat, err = readCursor(ctx, project, heartbeatCursor); err != nil {
		return s, err
	}
	s.holder, err = readCursor(ctx, project, holderCursor)
	return s, err
}

// awaitIdle returns the state once no deployment is running. It calls a function before it first waits.
func awaitIdle(ctx context.Context, project *remote.Project, onWait func()) (lockState, error) {
	onWait = sync.OnceFunc(onWait)
	var latest lockState
	var changedAt time.Time
	for {
		readAt := time.Now()
		s, err := readLock(ctx, project)
		if err != nil || s.holder == "" {
			return s, err
		}
		if s != latest {
			latest = s
			changedAt = time.Now()
		} else if readAt.Sub(changedAt) > takeoverDelay {
			return s, nil
		}
		onWait()
		if err := cli.Sleep(ctx, heartbeatInterval/5); err != nil {
			return s, err
		}
	}
}

// isOvertaken reports whether a deployment has begun since awaitIdle returned the state. If that is unknown, acquire still finds out.
func isOvertaken(ctx context.Context, project *remote.Project, idle lockState) bool {
	current, err := readLock(ctx, project)
	return err == nil && current != idle
}

// A lock is held by this deployment.
type lock struct {
	project *remote.Project
	holder  string
	stop    func()
}

// acquire fails with errOvertaken if a deployment has run since awaitIdle returned the state.
func acquire(ctx context.Context, project *remote.Project, idle lockState) (*lock, error) {
	l := &lock{project: project, holder: rand.Text()}
	err := apply(ctx, project, delivery.SetCursor(holderCursor, idle.holder, l.holder), delivery.SetCursor(heartbeatCursor, idle.heartbeat, rand.Text()))
	if errors.Is(err, errOutdated) {
		return nil, errOvertaken
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var beating sync.WaitGroup
	beating.Go(func() {
		for cli.Sleep(ctx, heartbeatInterval) == nil {
			l.beat(ctx)
		}
	})
	l.stop = func() {
		cancel()
		beating.Wait()
	}
	return l, nil
}

// awaitLock returns once it has the lock.
func awaitLock(ctx context.Context, project *remote.Project, onWait func()) (*lock, error) {
	for {
		idle, err := awaitIdle(ctx, project, onWait)
		if err != nil {
			return nil, err
		}
		l, err := acquire(ctx, project, idle)
		if !errors.Is(err, errOvertaken) {
			return l, err
		}
	}
}

// abandon releases the lock after a failure, even if the context has ended. Otherwise the next deployment waits a few seconds.
func (l *lock) abandon(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	_ = l.release(ctx, false)
}

// beat ignores errors. If they last, another deployment can take over, and then this one's next write fails.
func (l *lock) beat(ctx context.Context) {
	if current, err := readCursor(ctx, l.project, heartbeatCursor); err == nil {
		_ = apply(ctx, l.project, l.guard(), delivery.SetCursor(heartbeatCursor, current, rand.Text()))
	}
}

// guard returns a change that fails its transaction unless the lock is still held.
func (l *lock) guard() *changesv1.Change { return delivery.SetCursor(holderCursor, l.holder, l.holder) }

// verify precedes a write to the database, which has no such guard.
func (l *lock) verify(ctx context.Context) error {
	holder, err := readCursor(ctx, l.project, holderCursor)
	if err == nil && holder != l.holder {
		return errOutdated
	}
	return err
}

// release returns once no node answers without the deployment's changes, if everywhere is set.
func (l *lock) release(ctx context.Context, everywhere bool) error {
	l.stop()
	request := &changesv1.ApplyRequest{ProjectName: l.project.Name, Everywhere: everywhere}
	request.Changes = []*changesv1.Change{delivery.SetCursor(holderCursor, l.holder, "")}
	_, err := l.project.Changes().Apply(ctx, request)
	return outdatedIfMoved(err)
}
