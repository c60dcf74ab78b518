package databases

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// A routineRig is an installation as in the guide: three nodes, a relay, and the database users owner, app and relay.
type routineRig struct {
	*mappingRig // connects as the superuser

	nodes      harness.Cluster[*harness.Node]
	sdk        *sdk.Client
	endpoint   string // a link to the primary's socket directory, which moves like a virtual IP address
	owner, app *sql.DB
	running    syncRelay
	mapping    string
	unit       int           // a sixth of the mapped rows
	limit      time.Duration // for anything that reads all rows
	serial     int           // makes names unique
	traffic    *routineTraffic
	deliveries *deliveryWatch
}

const routinePrivileges = `
	GRANT USAGE ON SCHEMA remit_sync TO app, relay;
	GRANT EXECUTE ON FUNCTION remit_sync.freshness TO app;
	GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA remit_sync TO relay;
	GRANT SELECT ON users, members, pages, page_shares, doc_shares TO relay;
	GRANT SELECT, INSERT, UPDATE, DELETE ON users, members, pages, page_shares, doc_shares TO app;
	GRANT USAGE ON ALL SEQUENCES IN SCHEMA public TO app`

func newRoutineRig(t *testing.T, rows int) *routineRig {
	r := &routineRig{
		nodes:    startSyncCluster(t, memoryDir(t)),
		endpoint: filepath.Join(memoryDir(t), "primary"),
		unit:     rows / 6,
		limit:    harness.Timeout + time.Duration(rows)*2*time.Millisecond,
	}
	r.mappingRig = newMappingRig(t, newPostgres(t, memoryDir(t), routineSettings...), r.nodes...)
	must(t, r.db.Close())
	must(t, os.Symlink(r.pg.dir, r.endpoint))
	r.syncRig = r.at(r.pg.dir, r.endpoint)
	r.createUsers(r.pg)
	r.db = r.connect(r.endpoint, "postgres")
	r.owner = r.connect(r.endpoint, "owner")
	r.app = r.applicationPool(r.endpoint)
	r.sdk = r.client(sdk.Config{Addresses: []string{r.nodes[0].GRPC, r.nodes[1].GRPC, r.nodes[2].GRPC}})

	a := routineApplication(t, rows)
	r.migrate(a.schema + probedUsers)
	r.initialize(a.mapping)
	r.migrate(routinePrivileges)
	r.startRelay()
	r.settle()
	r.prints("", "sync max-lag "+routineMaxLag.String())
	r.deliveries = watchDeliveries(r)
	return r
}

func (r *routineRig) urlOf(dir, user string) string {
	return fmt.Sprintf("postgres://%s@/%s?port=5432&host=%s", user, r.name, dir)
}

// connect keeps no idle connection, which a restart would break.
func (r *routineRig) connect(dir, user string) *sql.DB {
	db := open(r.t, "pgx", r.urlOf(dir, user))
	db.SetMaxOpenConns(0)
	db.SetMaxIdleConns(0)
	return db
}

const applicationConnections = 10

func (r *routineRig) applicationPool(dir string) *sql.DB {
	db := r.connect(dir, "app")
	db.SetMaxIdleConns(applicationConnections)
	return db
}

func (r *routineRig) as(user string) *syncRig { return r.at("//postgres:", "//"+user+":") }

// migrate runs a statement as the tables' owner.
func (r *routineRig) migrate(statement string) {
	r.t.Helper()
	execute(r.t, r.owner, statement)
}

// sync runs a subcommand of remit sync as the tables' owner.
func (r *routineRig) sync(line string) (string, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), r.limit)
	defer cancel()
	return harness.Run(r.as("owner").command(ctx, "sync "+line))
}

// initialize tries again, because init gives up on a lock rather than block the application.
func (r *routineRig) initialize(mapping string) {
	r.mapping = mapping
	r.eventually(func() error {
		_, err := r.sync("init --mapping " + r.file(mapping))
		return err
	})
}

func (r *routineRig) startRelay() { r.running = r.as("relay").relay() }

func (r *routineRig) stopRelay() { must(r.t, r.running.Stop()) }

// settle waits until remit has everything that is committed now.
func (r *routineRig) settle() {
	r.t.Helper()
	r.settleWith(func() {})
}

// settleWith calls a function after each poll that finds something pending.
func (r *routineRig) settleWith(meanwhile func()) {
	r.t.Helper()
	horizon := ""
	err := harness.Retry(r.t.Context(), r.limit, 100*time.Millisecond, "remit has not caught up", func() error {
		var isPending bool
		err := r.app.QueryRow(`SELECT pending, horizon FROM remit_sync.freshness('/', '', '', $1)`, horizon).Scan(&isPending, &horizon)
		if err != nil || !isPending {
			return err
		}
		meanwhile()
		return fmt.Errorf("changes are pending at %s", horizon)
	})
	if err != nil {
		status, _ := r.sync("status")
		r.t.Fatalf("%v\n%s", err, status)
	}
}

// settleAsOperator runs remit sync confirm if the status asks for it. A relay that starts on a copy of its database exits,
// so this also restarts it, as systemd would.
func (r *routineRig) settleAsOperator() {
	r.t.Helper()
	r.serve()
	look := time.Tick(time.Second)
	r.settleWith(func() {
		<-look
		if !r.running.Running() {
			r.startRelay()
		}
		if !strings.Contains(r.problems(), "remit sync confirm") {
			return
		}
		if _, err := r.sync("confirm --yes"); err == nil { // the status can be older than an earlier confirmation
			r.traffic.note("needs sync confirm")
		}
	})
}

func (r *routineRig) problems() string {
	out, err := r.sync("status -o json")
	must(r.t, err)
	var status struct{ Mapping struct{ Problems []string } }
	must(r.t, json.Unmarshal([]byte(out), &status))
	return strings.Join(status.Mapping.Problems, "\n")
}

// awaitTraffic waits until each event has happened that many more times.
func (r *routineRig) awaitTraffic(more map[event]int) {
	r.t.Helper()
	goals := map[event]int{}
	for e, n := range more {
		goals[e] = r.traffic.tally.count(e) + n
	}
	for e, goal := range goals {
		failure := fmt.Sprintf("%s: too few were %s", e.who, e.what)
		must(r.t, harness.Until(r.t.Context(), r.limit, 10*time.Millisecond, failure, func() (bool, error) {
			return r.traffic.tally.count(e) >= goal, nil
		}))
	}
}

// serve exposes the current state to every kind of write and revocation. Each bystander then makes a whole request, in addition to
// the one in flight, so that the operation's next step cannot rescue a request that waits.
func (r *routineRig) serve() {
	r.t.Helper()
	r.awaitTraffic(map[event]int{{ownSQL, correct}: len(ordinaryWrites), {revokedUsers, attempted}: len(routineRevocations)})
	r.awaitTraffic(map[event]int{{otherTenant, attempted}: 2, {sameTenant, attempted}: 2})
}

// awaitEveryRevocation requires denials rather than errors, which shows that each trigger and the relay still work.
func (r *routineRig) awaitEveryRevocation() {
	r.t.Helper()
	more := map[event]int{{otherTenant, correct}: 4, {sameTenant, correct}: 4, {plainChecks, correct}: 4}
	for _, kind := range routineRevocations {
		more[event{kind.name, correct}] = 1
	}
	r.awaitTraffic(more)
}

// revokes runs a change that takes access away, and checks a sample of that from its commit until the operation is over.
// The query selects the user, the permission and the resource.
func (r *routineRig) revokes(query string, change func()) {
	r.t.Helper()
	rows, err := r.owner.Query(query + ` ORDER BY random() LIMIT 50`)
	must(r.t, err)
	defer rows.Close()
	var sample []routineCheck
	for rows.Next() {
		c := routineCheck{truth: "false"}
		must(r.t, rows.Scan(&c.user, &c.permission, &c.resource))
		if r.traffic.remitAllows(c) {
			sample = append(sample, c)
		}
	}
	must(r.t, rows.Err())
	if len(sample) == 0 {
		r.t.Fatalf("nobody has the access that is to be revoked: %s", query)
	}
	change()
	r.traffic.keepChecking(revokedUsers, sample, sdk.AuthorizerConfig{})
	r.traffic.keepChecking(revokedUsers, sample, hasty) // gets through the sample while the other waits
}
