package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// routineTraffic is the application during one operation: its requests, its writes and its revocations.
type routineTraffic struct {
	ctx        context.Context
	client     *sdk.Client
	primary    *sql.DB
	unit       int
	tally      *routineTally
	deliveries *deliveryWatch
	notes      []string // for the operation's row in the table
	// recovery is how long a stale mapping can stay so once a relay has resumed.
	recovery time.Duration
	backAt   time.Time // when the latest primary got the address

	standby          atomic.Pointer[sql.DB] // serves the requests if it is set
	onlyTenantWrites atomic.Bool
	writing          sync.RWMutex // locking it pauses the writes
	isOver           atomic.Bool
	loops            sync.WaitGroup
}

const (
	requestPause = 100 * time.Millisecond
	writePause   = 50 * time.Millisecond
)

// errUndecided means that hand-written SQL has given no single result to compare with.
var errUndecided = errors.New("the rows have changed during the request")

func startTraffic(r *routineRig, promise routinePromise) *routineTraffic {
	t := &routineTraffic{ctx: r.t.Context(), client: r.sdk, primary: r.app, unit: r.unit, tally: newRoutineTally(), deliveries: r.deliveries}
	t.recovery = maxOutage
	if promise == onlyFailsClosed { // the load of a copy must end first
		t.recovery = r.limit
	}
	for who, checks := range map[party][]routineCheck{
		otherTenant: bystanderChecks(otherTenantUser, "/ws/2"),
		sameTenant:  bystanderChecks(sameTenantUser, "/ws/1"),
		editors:     editorChecks(r.unit),
	} {
		t.keepChecking(who, checks, sdk.AuthorizerConfig{})
		if promise == servesWithMaxStaleness {
			t.keepChecking(boundedUsers, checks, sdk.AuthorizerConfig{MaxStaleness: time.Minute})
		}
	}
	t.keepCheckingPlainly(slices.Concat(bystanderChecks(otherTenantUser, "/ws/2"), bystanderChecks(sameTenantUser, "/ws/1")))
	t.repeat(writePause, t.write)
	t.repeat(writePause, t.revoke)
	return t
}

// stop lets the requests in flight finish, because they may be about to fail.
func (t *routineTraffic) stop() {
	t.isOver.Store(true)
	t.loops.Wait()
}

func (t *routineTraffic) note(text string) {
	if !slices.Contains(t.notes, text) {
		t.notes = append(t.notes, text)
	}
}

// repeat runs a step until the operation is over. A step returns the errors of the application's own SQL.
func (t *routineTraffic) repeat(pause time.Duration, step func(n int) error) {
	t.loops.Go(func() {
		for n := 0; !t.isOver.Load(); n++ {
			if err := step(n); err != nil && !errors.Is(err, errUndecided) {
				t.tally.add(ownSQL, observation{what: failed, detail: err.Error()})
			}
			time.Sleep(pause)
		}
	})
}

func (t *routineTraffic) keepChecking(who party, checks []routineCheck, config sdk.AuthorizerConfig) {
	t.repeat(requestPause, func(n int) error { return t.request(checks[n%len(checks)], config, who) })
}

// request compares an authorizer with hand-written SQL before and after it. All three share a connection, so a request that fails
// because the database is down does not count against remit.
func (t *routineTraffic) request(c routineCheck, config sdk.AuthorizerConfig, parties ...party) error {
	db := t.primary
	if standby := t.standby.Load(); standby != nil {
		db = standby
		config.AllowStandby = true
	}
	conn, err := db.Conn(t.ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	truth := withUser("SELECT "+c.truth, c.user)
	var before, after bool
	if err := conn.QueryRowContext(t.ctx, truth).Scan(&before); err != nil {
		return err
	}
	seen := t.authorize(sdk.NewAuthorizer(t.client, sdk.SQL(conn), c.subject(), config), c, before)
	if err := conn.QueryRowContext(t.ctx, truth).Scan(&after); err != nil {
		return err
	}
	if before != after {
		return errUndecided
	}
	for _, who := range parties {
		t.tally.add(who, seen)
	}
	return nil
}

func (c routineCheck) subject() sdk.Subject { return sdk.Principal(fmt.Sprint("user:", c.user)) }

func (t *routineTraffic) authorize(a *sdk.Authorizer, c routineCheck, want bool) observation {
	resource := withUser(c.resource, c.user)
	began := time.Now()
	allowed, err := a.Check(t.ctx, c.permission, resource)
	seen := observation{what: correct, took: time.Since(began), detail: fmt.Sprintf("user:%d %s %s", c.user, c.permission, resource)}
	switch {
	case err != nil:
		seen.what = failed
		seen.detail += ": " + err.Error()
	case want && !allowed:
		seen.what = wronglyDenied
	case allowed && !want && a.Staleness() == 0: // MaxStaleness may miss a revocation, but must say so
		seen.what = wronglyAllowed
	}
	return seen
}

// beginWrite reports whether the operation lets a statement run now. If so, the caller releases the read lock.
func (t *routineTraffic) beginWrite(statement string) bool {
	if t.onlyTenantWrites.Load() && !namesTenant(statement) {
		return false
	}
	return t.writing.TryRLock()
}

func (t *routineTraffic) write(n int) error {
	statement := ordinaryWrites[n%len(ordinaryWrites)]
	if !t.beginWrite(statement) {
		return nil
	}
	defer t.writing.RUnlock()
	began := time.Now()
	if err := t.exec(statement, t.unit-rand.N(t.unit-reservedRows)); err != nil {
		return err
	}
	t.tally.add(ownSQL, observation{what: correct, took: time.Since(began)})
	return nil
}

func (t *routineTraffic) exec(statement string, user int) error {
	_, err := t.primary.ExecContext(t.ctx, withUser(statement, user))
	return err
}

// revoke takes away access that remit has, checks it at once, and gives it back. The short wait gives more probes while no relay runs.
func (t *routineTraffic) revoke(n int) error {
	kind := routineRevocations[n%len(routineRevocations)]
	c := routineCheck{firstLeaver + n%leavers, "read", kind.resource, kind.truth}
	if !t.remitAllows(c) { // a denial would prove nothing
		return nil
	}
	if !t.beginWrite(kind.revoke) {
		return nil
	}
	defer t.writing.RUnlock()
	if err := t.exec(kind.revoke, c.user); err != nil {
		return err
	}
	if err := t.awaitStandby(c); err != nil {
		return err
	}
	err := t.request(c, sdk.AuthorizerConfig{Wait: 150 * time.Millisecond}, revokedUsers, kind.name)
	return errors.Join(err, t.exec(kind.restore, c.user))
}

// awaitStandby waits until a revocation has reached the standby, if requests use one.
func (t *routineTraffic) awaitStandby(c routineCheck) error {
	standby := t.standby.Load()
	if standby == nil {
		return nil
	}
	return harness.Until(t.ctx, harness.Timeout, time.Millisecond, "the standby lags", func() (isRevoked bool, err error) {
		err = standby.QueryRowContext(t.ctx, withUser("SELECT NOT "+c.truth, c.user)).Scan(&isRevoked)
		return isRevoked, err
	})
}
