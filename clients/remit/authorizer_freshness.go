package remit

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/clients/remit/internal/fixture"
	"github.com/remit-io/remit/clients/remit/internal/token"
	"github.com/remit-io/remit/index"
)

// Reasons with which an [Authorizer] fails closed.
const (
	// RelayBehind means that remit may lack a committed revocation.
	RelayBehind = "RELAY_BEHIND"
	// FreshnessUnknown means that the database could not say whether it does.
	FreshnessUnknown = "FRESHNESS_UNKNOWN"
)

// freshnessSQL returns NULL where the function would abort the application's transaction. The options travel in the
// horizon. Every horizon has a snapshot, because the function of mapping format 1 fails open without one.
const freshnessSQL = `SELECT CASE WHEN current_setting('transaction_isolation') = 'read committed' THEN
	row_to_json("%s".freshness($1, $2, $3, '{"snapshot":"' || pg_current_snapshot()::text || '",' || $4))::text END`

var defaultFreshnessSQL = fmt.Sprintf(freshnessSQL, "remit_sync")

const (
	defaultWait = 2 * time.Second
	// briefWait lets a healthy relay deliver before MaxStaleness applies.
	briefWait = 250 * time.Millisecond
	firstPoll = 5 * time.Millisecond
	maxPoll   = 50 * time.Millisecond
	// minPoolWait leaves time for the query itself, however short Wait is.
	minPoolWait = time.Second
)

// A coverage says which changes a request waits for. Each includes the ones before it.
type coverage int

const (
	ownRevocations coverage = iota // enough to allow a check
	ownChanges                     // also new access: for a denial or a list
	allChanges                     // of all users: for Token and Refresh
)

// coveredScopes has the paths for which the request has finished waiting.
type coveredScopes map[string]coverage

// covering returns the nearest scope on or above a path that has reached a coverage.
func (s coveredScopes) covering(path string, needed coverage) (scope string, isFound bool) {
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '/') {
		if s.hasReached(path[:end], needed) {
			return path[:end], true
		}
	}
	return "/", s.hasReached("/", needed)
}

func (s coveredScopes) hasReached(scope string, needed coverage) bool {
	reached, isKnown := s[scope]
	return isKnown && reached >= needed
}

// A readPoint is the state that a call must see.
type readPoint struct {
	token   string
	rows    string // with a fixture, instead of the token
	mapping string // empty unless a result of the freshness query was accepted
}

// Prepare makes the tenant's freshness query now, so that checks in a later transaction normally need no second
// connection of the pool. Middleware calls it before the handler. If it fails, so do those checks, until [Authorizer.Refresh].
func (a *Authorizer) Prepare(ctx context.Context) {
	if a.client.shadow != nil { // which leaves the database alone
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	usesRelay := a.unusable == nil && a.client.fixture == nil && !a.db.isNoMapping
	if usesRelay && a.config.Tenant == "/" {
		a.failure = a.prepareAllTenants(ctx)
		return
	}
	a.failure = a.cover(ctx, []string{a.config.Tenant}, ownRevocations)
}

// prepareAllTenants does not wait, because a revocation may be in a tenant that the request never checks.
func (a *Authorizer) prepareAllTenants(ctx context.Context) error {
	if len(a.scopes) > 0 || a.failure != nil {
		return a.failure
	}
	if err := a.config.validate(); err != nil {
		return err
	}
	if err := a.rejection(ctx); err != nil {
		return err
	}
	f, err := a.query(ctx, "/", ownRevocations, a.client.timeout)
	if err != nil || f.revoking {
		return err
	}
	a.horizon = f.horizon
	return a.conclude(ctx, f, ownRevocations)
}

// pointFor waits for a state that is fresh for some paths.
func (a *Authorizer) pointFor(ctx context.Context, paths []string, needed coverage) (readPoint, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := a.cover(ctx, paths, needed)
	return readPoint{token: a.token, rows: a.rows, mapping: a.mapping}, err
}

// readAt makes a call that sends the point's token, and rejects its result if remit has been restored since then.
func readAt[T any](ctx context.Context, a *Authorizer, point readPoint, call func(context.Context) (T, error)) (none T, _ error) {
	ctx = context.WithValue(ctx, fixture.RowsKey{}, point.rows)
	ctx = context.WithValue(ctx, authorizerKey{}, a)
	result, err := call(ctx)
	if err != nil {
		return none, err
	}
	// After a restore, the client has replaced the token with a consistent read, and has kept the token of that.
	sent := token.Parse(point.token)
	own := a.client.newest.Load()
	isRestored := !sent.Includes(own) && !own.Includes(sent)
	if isRestored && !a.config.AllowStale {
		return none, relayBehind("has not repaired remit since a restore")
	}
	return result, nil
}

// cover waits for the tenants that it has not yet waited for.
func (a *Authorizer) cover(ctx context.Context, paths []string, needed coverage) error {
	if a.unusable != nil {
		return a.unusable
	}
	if err := a.config.validate(); err != nil {
		return err
	}
	if a.client.fixture != nil {
		return a.readFixture(ctx)
	}
	if a.db.isNoMapping {
		return nil
	}
	for _, path := range paths {
		if _, isCovered := a.scopes.covering(path, needed); isCovered {
			continue
		}
		isInTenant := a.config.Tenant == "/" || strings.HasPrefix(path+"/", a.config.Tenant+"/")
		if a.failure != nil && isInTenant { // another query could wait for a connection while it holds one
			return a.failure
		}
		if _, err := index.ParsePattern(path); err != nil { // which would abort the application's transaction
			return invalidArgument("INVALID_RESOURCE_URI", "%v", err)
		}
		if err := a.rejection(ctx); err != nil && needed != allChanges { // Token and Refresh make no call
			return err
		}
		if err := a.extend(ctx, path, needed); err != nil {
			return err
		}
	}
	return nil
}

// rejection returns the error of a call that would fail at once, so that the authorizer takes no connection for it.
func (a *Authorizer) rejection(ctx context.Context) *Error {
	mayDecideLocally := a.client.cache != nil || a.client.replica != nil
	if mayDecideLocally {
		return nil
	}
	return a.outageError(ctx)
}

// outageError returns the latest error of a confirmed outage, if the authorizer fails fast.
func (a *Authorizer) outageError(ctx context.Context) *Error {
	if !a.failsFast {
		return nil
	}
	latest := a.client.outage.rejection(time.Now())
	if latest == nil {
		return nil
	}
	return a.client.giveUp(ctx, &call{last: latest})
}

// extend covers a path. A query that is only for new access may fail, because the application's transaction may have ended.
func (a *Authorizer) extend(ctx context.Context, path string, needed coverage) error {
	err := a.await(ctx, path, needed)
	if needed != ownChanges || Reason(err) != FreshnessUnknown || ctx.Err() != nil {
		return err
	}
	earlier, isCovered := a.scopes.covering(path, ownRevocations)
	if !isCovered {
		return err
	}
	a.scopes[earlier] = ownChanges
	return nil
}

func (a *Authorizer) await(ctx context.Context, path string, needed coverage) error {
	deadline := time.Now().Add(max(a.config.Wait, 0) + a.client.timeout)
	for pause := firstPoll; ; pause = min(2*pause, maxPoll) {
		began := time.Now()
		f, err := a.query(ctx, path, needed, deadline.Sub(began))
		if err != nil {
			return err
		}
		a.horizon = f.horizon
		remaining := a.config.waitLimit(f, needed) - a.waited
		if remaining <= 0 {
			return a.conclude(ctx, f, needed)
		}
		a.client.sleep(ctx, min(pause, remaining), nil)
		a.waited += time.Since(began)
	}
}

// waitLimit returns the request's total wait after which a result is final.
func (c AuthorizerConfig) waitLimit(f freshnessAnswer, needed coverage) time.Duration {
	switch {
	case c.isWithinBound(f):
		return min(c.Wait, briefWait)
	case f.revoking && !c.AllowStale:
		return c.Wait
	case f.recent && (f.revoking || needed >= ownChanges):
		return c.Wait / 2 // the rest is for revocations in other tenants
	}
	return 0
}

func (c AuthorizerConfig) isWithinBound(f freshnessAnswer) bool {
	return c.MaxStaleness > 0 && f.staleSeconds <= c.MaxStaleness.Seconds()
}

// conclude accepts or rejects the final result for a scope.
func (a *Authorizer) conclude(ctx context.Context, f freshnessAnswer, reached coverage) error {
	if a.config.isWithinBound(f) {
		age := time.Duration(f.staleSeconds * float64(time.Second))
		a.staleness = max(a.staleness, age)
		a.client.warnOfStaleness(ctx, f.scope, age)
	} else if f.revoking && !a.config.AllowStale {
		return relayBehind("has not delivered a change that may revoke access in " + f.scope + a.config.exceededBound(f))
	}
	if a.waited >= a.config.waitLimit(f, ownChanges) { // a denial has nothing more to wait for
		reached = max(reached, ownChanges)
		if f.coversAllUsers {
			reached = allChanges
		}
	}
	// A pool can spread queries over standbys that lag by different amounts.
	found := token.Parse(f.token)
	if found == nil || !token.Parse(a.token).Includes(found) {
		a.token = f.token
	}
	a.mapping = f.mapping
	if a.scopes == nil {
		a.scopes = coveredScopes{}
	}
	a.scopes[f.scope] = max(a.scopes[f.scope], reached)
	a.isPending = a.isPending || f.pending
	return nil
}

// exceededBound explains why MaxStaleness does not accept a result.
func (c AuthorizerConfig) exceededBound(f freshnessAnswer) string {
	if c.MaxStaleness == 0 {
		return ""
	}
	age := "unknown"
	if f.staleSeconds != unbounded {
		age = fmt.Sprintf("up to %.1f s", f.staleSeconds)
	}
	return fmt.Sprintf(" (its age is %s, and MaxStaleness is %g s)", age, c.MaxStaleness.Seconds())
}

func (c *Client) warnOfStaleness(ctx context.Context, scope string, age time.Duration) {
	if c.stalenessWarnings.isDue() {
		slog.WarnContext(ctx, "remit: the relay is behind, and MaxStaleness accepts decisions that may lack a revocation", "scope", scope, "age", age)
	}
}

func (a *Authorizer) query(ctx context.Context, path string, needed coverage, timeout time.Duration) (freshnessAnswer, error) {
	query := defaultFreshnessSQL
	if a.config.Schema != "" {
		query = fmt.Sprintf(freshnessSQL, strings.ReplaceAll(a.config.Schema, `"`, `""`))
	}
	principal := cmp.Or(a.who.Principal, "*")
	db := a.databaseFor(ctx)
	isPool := db.begin != nil
	if a.isOfAuthorization && isPool { // requests that hold all of its connections could be waiting for each other
		timeout = min(timeout, max(a.config.Wait, minPoolWait))
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	result, err := db.readCommitted(ctx, a.config.AllowStandby, query, path, principal, a.who.Actor, a.horizonTail(needed))
	if err != nil {
		message := fmt.Sprintf("cannot ask the database whether the relay has caught up: %v (%s)", err, a.config.adviceFor(err))
		return freshnessAnswer{}, &Error{Code: codes.Unavailable, Reason: FreshnessUnknown, Message: message, cause: err}
	}
	return parseFreshness(result)
}

// horizonTail completes the JSON object that the query begins. The last duplicate key wins, so the request's first snapshot stays.
func (a *Authorizer) horizonTail(needed coverage) string {
	isOwn, isBounded := needed != allChanges, a.config.MaxStaleness > 0
	if len(a.horizon) == 0 { // as in most requests, which make only one query
		return `"own":` + strconv.FormatBool(isOwn) + `,"staleness":` + strconv.FormatBool(isBounded) +
			`,"standby":` + strconv.FormatBool(a.config.AllowStandby) + "}"
	}
	members := maps.Clone(a.horizon)
	members["own"] = isOwn
	members["standby"] = a.config.AllowStandby
	members["staleness"] = isBounded
	object, _ := json.Marshal(members) // it cannot fail for decoded JSON
	return strings.TrimPrefix(string(object), "{")
}

func (c AuthorizerConfig) adviceFor(queryErr error) string {
	switch {
	case errors.Is(queryErr, context.DeadlineExceeded):
		return "the pool may be exhausted: inside a transaction, pass a context from remit.WithTransaction"
	case !strings.Contains(queryErr.Error(), "not a standby"):
		return "a test without a relay needs the mapping fixture"
	case c.AllowStandby:
		return "AllowStandby needs a newer schema: run remit sync init --mapping FILE on the primary"
	}
	return "AllowStandby accepts decisions that are only as fresh as the standby"
}

func relayBehind(problem string) *Error {
	return &Error{Code: codes.Unavailable, Reason: RelayBehind, Message: "the relay " + problem + ": run remit sync status"}
}

// scopeOf returns the part of a list's path that the parents of all its rows share.
func (t Table) scopeOf(below string) string {
	if len(t.Parents) == 0 && len(t.Links) == 0 {
		return cmp.Or(below, "/")
	}
	withoutKinds := func(template string) []string { return strings.Split(columnKind.ReplaceAllString(template, "}"), "/") }
	own, scope := withoutKinds(t.Resource), strings.Split(below, "/")
	for _, link := range t.links() {
		shared, parent := 0, withoutKinds(link.Parent)
		for shared < min(len(own), len(parent), len(scope)) && own[shared] == parent[shared] {
			shared++
		}
		scope = scope[:shared]
	}
	return cmp.Or(strings.Join(scope, "/"), "/")
}

var columnKind = regexp.MustCompile(`:\w+\}`)
