package remit

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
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

// freshnessSQL returns NULL where the function would abort the application's transaction, or cannot tell.
const freshnessSQL = `SELECT CASE WHEN current_setting('transaction_isolation') = 'read committed' THEN
	(SELECT to_json(f)::text FROM "%s".freshness($1::text, $2::text, $3::text, $4::text) f WHERE scope IS NOT NULL) END`

const defaultWait, firstPoll, maxPoll = 2 * time.Second, 5 * time.Millisecond, 50 * time.Millisecond

// read calls remit with a token that is fresh for some paths. In shadow mode, it leaves the database alone.
func (a *Authorizer) read(ctx context.Context, paths []string, isShadow bool, call func(ctx context.Context, token string) error) error {
	if isShadow && a.client.fixture == nil {
		return call(ctx, "")
	}
	a.mu.Lock()
	err := a.cover(ctx, paths)
	fresh, rows := a.token, a.rows
	if a.mu.Unlock(); err == nil {
		err = call(context.WithValue(ctx, fixture.RowsKey{}, rows), fresh)
	}
	if err != nil || a.config.AllowStale {
		return err
	}
	// After a restore, the client has replaced the token with a consistent read, and has kept the token of that.
	if sent, own := token.Parse(fresh), a.client.newest.Load(); !sent.Includes(own) && !own.Includes(sent) {
		return relayBehind("has not repaired remit since a restore")
	}
	return nil
}

// cover waits for the tenants that it has not yet waited for.
func (a *Authorizer) cover(ctx context.Context, paths []string) (err error) {
	if f := a.client.fixture; f != nil {
		if a.rows == "" { // a driver closes the connection of a query that times out, as it could in shadow mode
			a.rows, err = f.Read(func(sql string) (string, error) { return a.db.text(context.WithoutCancel(ctx), sql) })
		}
		return err
	}
	for _, path := range paths {
		if slices.ContainsFunc(a.scopes, func(scope string) bool { return scope == "/" || strings.HasPrefix(path+"/", scope+"/") }) {
			continue
		}
		if _, err := index.ParsePattern(path); err != nil { // which would abort the application's transaction
			return invalidArgument("INVALID_RESOURCE_URI", "%v", err)
		}
		if err := a.await(ctx, path); err != nil {
			return err
		}
	}
	return nil
}

func (a *Authorizer) await(ctx context.Context, path string) error {
	wait, query := cmp.Or(a.config.Wait, defaultWait), fmt.Sprintf(freshnessSQL, strings.ReplaceAll(cmp.Or(a.config.Schema, "remit_sync"), `"`, `""`))
	ctx, cancel := context.WithTimeout(ctx, max(wait, 0)+a.client.timeout)
	defer cancel()
	for pause := firstPoll; ; pause = min(2*pause, maxPoll) {
		began := time.Now()
		result, err := a.db.readCommitted(ctx, query, path, cmp.Or(a.who.Principal, "*"), a.who.Actor, a.horizon)
		if err != nil {
			return &Error{Code: codes.Unavailable, Reason: FreshnessUnknown, cause: err, Message: "cannot ask the database whether the relay " +
				"has caught up: " + err.Error() + " (a test without a relay needs the mapping fixture)"}
		}
		f, err := parseFreshness(result)
		if err != nil {
			return err
		}
		a.horizon = f.horizon
		switch mustWait := f.revoking && !a.config.AllowStale; {
		case mustWait && a.waited < wait, f.recent && a.waited < wait/2: // the rest is for revocations in other tenants
			a.client.sleep(ctx, min(pause, wait-a.waited), nil)
			a.waited += time.Since(began)
		case mustWait:
			return relayBehind("has not delivered a change that may revoke access in " + f.scope)
		default:
			a.token = f.token
			a.scopes = append(a.scopes, f.scope)
			a.isPending = a.isPending || f.pending
			return nil
		}
	}
}

func relayBehind(problem string) *Error {
	return &Error{Code: codes.Unavailable, Reason: RelayBehind, Message: "the relay " + problem + ": run remit sync status"}
}

// scopeOf returns the part of a list's path that the parents of all its rows share.
func (t Table) scopeOf(below string) string {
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
