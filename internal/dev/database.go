package dev

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay/dburl"
	"github.com/remit-io/remit/internal/relay/store"
)

const (
	probeTimeout = 5 * time.Second
	// quietTime is how long the catalog must stand still, so that a restore or a series of migrations is likely to be over.
	quietTime = 600 * time.Millisecond
	// unknownCatalog differs from every real one. So the quiet time also follows a new connection, as between createdb and pg_restore.
	unknownCatalog = "unknown"
)

var (
	// errNotYet means that the database cannot be used for the moment, which needs no message.
	errNotYet      = errors.New("the database is busy")
	errNotAdmitted = errors.New("the connection has reached another database than remit dev has checked")
)

// A rejection says why a database must not be used.
type rejection struct{ *cli.Failure }

func (r rejection) Unwrap() error { return r.Failure }

// Consent says how the developer agrees to a database. The flags hold only for the first one, so that they cannot cover a later surprise.
type Consent struct {
	// Yes agrees to one that is new to this application. TakesOver also agrees to one that another cluster has followed, at the start.
	Yes, TakesOver bool
	// Ask asks at the terminal. It is nil if that is not possible.
	Ask func(question string) bool
}

// A watcher connects to the application's database, as long as that is one to which the developer has agreed.
type watcher struct {
	url *dburl.URL
	// resolvedURL leads another terminal to the same database.
	resolvedURL string
	urlSource   string

	state   stateDir
	own     owner
	consent *Consent

	// probe only reads. Each connection of pool must be covered by admitted, because the address can lead elsewhere at any time.
	probe, pool *pgxpool.Pool
	admitted    atomic.Pointer[admission]
	// suspect is the latest finding with another relay's heartbeat. A copy has those of its original, but they do not advance.
	suspect finding

	catalog   string
	changedAt time.Time
}

// look returns the version of the catalog once the database may be used. After errNotYet, open connections can stay in use.
func (w *watcher) look(ctx context.Context) (catalog string, _ error) {
	if w.probe == nil {
		probe, err := store.OpenPool(ctx, w.url, store.PoolOptions{ApplicationName: applicationName})
		if err != nil {
			return "", invalidURL(err, w.urlSource)
		}
		w.probe = probe
	}
	activity, found, err := w.read(ctx)
	if err != nil {
		return "", err
	}
	if activity.IsWanted {
		return "", errors.New("another session is dropping, renaming or copying the database")
	}
	if err := w.admit(found); err != nil {
		return "", err
	}
	if w.catalog != "" && activity.Catalog != w.catalog || activity.IsMigrating {
		w.changedAt = time.Now()
	}
	w.catalog = activity.Catalog
	if time.Since(w.changedAt) < quietTime {
		return "", errNotYet
	}
	if w.pool == nil {
		options := store.PoolOptions{Writable: true, Admit: w.admitConnection, ApplicationName: applicationName}
		w.pool, err = store.OpenPool(context.WithoutCancel(ctx), w.url, options)
	}
	return w.catalog, err
}

func (w *watcher) read(ctx context.Context) (a store.Activity, f finding, _ error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := w.probe.AcquireFunc(ctx, func(conn *pgxpool.Conn) (err error) {
		if a, err = store.ReadActivity(ctx, conn.Conn()); err != nil || a.IsWanted {
			return err
		}
		occupancy, err := store.ReadOccupancy(ctx, conn.Conn())
		f = w.own.examine(occupancy)
		return err
	})
	return a, f, err
}

// isWanted reports whether another session waits for all to leave. It does not cancel its query, which would close the probe's connection:
// a new one has to wait for that session.
func (w *watcher) isWanted(ctx context.Context) bool {
	if w.probe == nil {
		return false
	}
	activity, _, err := w.read(context.WithoutCancel(ctx))
	return err == nil && activity.IsWanted
}

// endTakeover follows a deployment. Until the next look, the consent would otherwise also cover the original of a physical copy.
func (w *watcher) endTakeover() {
	if admitted := w.admitted.Load(); admitted != nil {
		w.admitted.Store(&admission{database: admitted.database})
	}
}

// noteOwnChanges keeps a deployment's DDL from passing for a migration in progress.
func (w *watcher) noteOwnChanges() { w.catalog = "" }

func (w *watcher) admitConnection(ctx context.Context, conn *pgx.Conn) error {
	occupancy, err := store.ReadOccupancy(ctx, conn)
	if err != nil {
		return err
	}
	if admitted := w.admitted.Load(); admitted == nil || !admitted.covers(w.own.examine(occupancy)) {
		return errNotAdmitted
	}
	// A development database fits in memory. With the default cost, each of a deployment's queries for the mapped columns takes ten times as long.
	_, err = conn.Exec(ctx, `SET random_page_cost = 1.1`)
	return err
}

func (w *watcher) admit(f finding) error {
	if admitted := w.admitted.Load(); admitted != nil && admitted.covers(f) {
		w.admitted.Store(&admission{f.database, f.foreign}) // so that a takeover is agreed to only once
		return nil
	}
	w.admitted.Store(nil)
	host := w.probe.Config().ConnConfig.Host
	name := fmt.Sprintf("the database %s at %s (server %s)", cli.Name(f.database.name), cli.Name(host), f.database.server)
	if f.relay != "" {
		return w.rejectIfLive(f, name)
	}
	isTrusted, err := w.state.isTrusted(f.database)
	if err != nil {
		return err
	}
	needed := w.consent.needs(f, isTrusted)
	w.consent.Yes = false
	w.consent.TakesOver = false
	switch needed {
	case noQuestion:
	case takeoverQuestion:
		risk := "another cluster has followed " + name + ", so it may be in production"
		if !w.consent.asks("Warning: " + risk + ". Taking it over ends that cluster's deliveries.") {
			return rejection{&cli.Failure{
				Message: "not using the database: " + risk,
				Hint:    "if it is a copy, or that cluster was an earlier remit dev, start remit dev in a terminal, or once with --take-over",
			}}
		}
	case firstUseQuestion:
		if !w.consent.asks("This command installs triggers in " + name + ". Never use it in production.") {
			return rejection{&cli.Failure{
				Message: "not using the database: you have not agreed to " + name,
				Hint:    "if it is for development, start remit dev in a terminal, or once with --yes",
			}}
		}
	}
	if !isTrusted {
		if err := w.state.trust(f.database); err != nil {
			return err
		}
	}
	w.admitted.Store(&admission{f.database, f.foreign})
	return nil
}

// asks reports whether the developer agrees. After a no, it stops asking, because each look at the database would repeat the question.
func (c *Consent) asks(question string) bool {
	if c.Ask == nil {
		return false
	}
	isAgreed := c.Ask(question)
	if !isAgreed {
		c.Ask = nil
	}
	return isAgreed
}

func (w *watcher) rejectIfLive(f finding, name string) error {
	if w.suspect.database != f.database || w.suspect.relay == "" {
		w.suspect = f
	}
	if !f.heartbeat.After(w.suspect.heartbeat) {
		return errSuspect
	}
	return rejection{&cli.Failure{
		Message: "not using the database: another relay is running on " + name,
		Hint:    "check the URL; if that relay is yours, stop it: its name is " + cli.Printable(f.relay),
	}}
}

// errSuspect is errNotYet while nothing may be written.
var errSuspect = fmt.Errorf("%w, and may have another relay", errNotYet)

// disconnect closes all connections.
func (w *watcher) disconnect() {
	for _, db := range []*pgxpool.Pool{w.pool, w.probe} {
		if db != nil {
			db.Close()
		}
	}
	w.pool, w.probe = nil, nil
	w.catalog = unknownCatalog
}
