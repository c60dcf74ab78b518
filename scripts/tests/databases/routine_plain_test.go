package databases

import (
	"fmt"
	"sync"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// routineMaxLag is below the default, so that an operation can exceed it, and above an idle relay's pause between moves of its cursor.
const routineMaxLag = 40 * time.Second

// A deliveryWatch knows when a relay has last delivered. It watches the mapping's cursor, which the lag bound does not depend on.
type deliveryWatch struct {
	mu      sync.Mutex
	cursor  string
	movedAt time.Time
	// resumedAt is the first move after a pause that has exceeded the bound.
	resumedAt time.Time
}

func watchDeliveries(r *routineRig) *deliveryWatch {
	w := &deliveryWatch{movedAt: time.Now()}
	client := changesv1.NewChangesServiceClient(r.sdk.Conn())
	request := &changesv1.GetCursorRequest{ProjectName: r.node.Project, Name: "mapping"}
	var running sync.WaitGroup
	r.t.Cleanup(running.Wait)
	running.Go(func() {
		for ctx := r.t.Context(); ctx.Err() == nil; time.Sleep(requestPause) {
			cursor, err := client.GetCursor(ctx, request)
			if err == nil {
				w.note(cursor.Value)
			}
		}
	})
	return w
}

func (w *deliveryWatch) note(cursor string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if cursor == w.cursor {
		return
	}
	if w.isSilent() {
		w.resumedAt = time.Now()
	}
	w.cursor = cursor
	w.movedAt = time.Now()
}

// isSilent allows for the delay with which the watch sees a move.
func (w *deliveryWatch) isSilent() bool { return time.Since(w.movedAt) > routineMaxLag-time.Second }

// excusesFailure reports whether no relay has delivered for the whole bound, or one has resumed after that within some time.
func (w *deliveryWatch) excusesFailure(recovery time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.isSilent() || time.Since(w.resumedAt) < recovery
}

// keepCheckingPlainly takes checks whose truth is a constant.
func (t *routineTraffic) keepCheckingPlainly(checks []routineCheck) {
	t.repeat(requestPause, func(n int) error {
		t.tally.add(plainChecks, t.checkPlainly(checks[n%len(checks)]))
		return nil
	})
}

func (t *routineTraffic) checkPlainly(c routineCheck) observation {
	resource := withUser(c.resource, c.user)
	allowed, err := t.client.Check(t.ctx, c.subject(), c.permission, resource)
	seen := observation{what: correct, detail: fmt.Sprintf("user:%d %s %s: %t, %v", c.user, c.permission, resource, allowed, err)}
	switch {
	case isStaleError(err) && t.deliveries.excusesFailure(t.recovery):
		seen.what = beyondBound
	case err != nil:
		seen.what = failed
	case allowed && c.truth != "true":
		seen.what = wronglyAllowed
	case !allowed && c.truth == "true":
		seen.what = wronglyDenied
	}
	return seen
}

// remitAllows checks without an authorizer, and claims the exemption from the lag bound.
func (t *routineTraffic) remitAllows(c routineCheck) bool {
	allowed, err := t.client.Check(t.ctx, c.subject(), c.permission, withUser(c.resource, c.user), sdk.FreshMapping("."))
	return err == nil && allowed
}
