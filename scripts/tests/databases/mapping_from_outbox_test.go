package databases

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestReleasedMappingReplacesOutbox follows the changelog's upgrade step with the previous release, while an application keeps changing
// access. Each acknowledged change must hold until the application makes the next one.
func TestReleasedMappingReplacesOutbox(t *testing.T) {
	released := releasedBinary(t)
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	for _, order := range []string{"global", "per-key"} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			m := &outboxMigration{mappingRig: newMappingRig(t, pg, startBinary(t, released).node), step: readUpgradeStep(t)}
			m.prints("ready", "sync init --order "+order)
			m.follow()
		})
	}
}

// An upgradeStep has the code blocks of the changelog's section.
type upgradeStep struct{ tables, mapping, fill, freeze, thaw, drop string }

func readUpgradeStep(t *testing.T) upgradeStep {
	text, err := os.ReadFile("../../../CHANGELOG.md")
	must(t, err)
	_, section, _ := strings.Cut(string(text), "\n#### Replace the outbox and reconcile\n")
	section, _, _ = strings.Cut(section, "\n##")
	blocks := regexp.MustCompile("(?s)```(?:sql|yaml)\n(.*?)```").FindAllStringSubmatch(section, -1)
	if len(blocks) != 6 {
		t.Fatalf("the upgrade step has %d blocks of SQL and YAML, want 6", len(blocks))
	}
	return upgradeStep{tables: blocks[0][1], mapping: blocks[1][1], fill: blocks[2][1], freeze: blocks[3][1], thaw: blocks[4][1], drop: blocks[5][1]}
}

// An appVersion is how far the application has come. Each includes the earlier changes.
type appVersion int

const (
	writesOutbox appVersion = iota
	writesBoth
	usesAuthorizer
	writesTables
)

// A switchedRecord is one that the application adds and removes, with a check that it alone decides.
type switchedRecord struct {
	// table is the changelog's. The application's own has the same columns.
	table, columns, values string
	add, remove            string // the outbox's changes
	restricts              bool
	user, resource         string
	exists                 bool
}

func (r *switchedRecord) allows() bool { return r.exists != r.restricts }

// newSwitchedRecord goes through the kinds of records.
func newSwitchedRecord(n int) *switchedRecord {
	user := fmt.Sprint("user:", n)
	r := &switchedRecord{user: user}
	var add, remove, fields string
	switch n % 5 {
	case 0:
		r.resource = fmt.Sprint("/ws/1/doc/", n)
		r.table, r.columns, r.values = "grants", "ws, user_id, role, path", fmt.Sprintf("1, '%d', 'viewer', 'doc/%[1]d'", n)
		add, remove, fields = "grant", "revoke", fmt.Sprintf(`"user_id": %q, "roles": ["viewer"], "resource_uri": %q`, user, r.resource)
	case 1:
		r.resource = "/ws/1/team"
		r.table, r.columns, r.values = "members", "ws, group_name, user_id", fmt.Sprintf("1, 'team', '%d'", n)
		add, remove, fields = "add_members", "remove_members", fmt.Sprintf(`"name": "group:team@/ws/1", "members": [%q]`, user)
	case 2:
		r.user, r.resource = "user:reader", fmt.Sprint("/ws/1/page/", n)
		r.table, r.columns, r.values = "links", "ws, path, parent", fmt.Sprintf("1, 'page/%d', 'root'", n)
		add, remove, fields = "link_resource", "unlink_resource", fmt.Sprintf(`"resource_uri": %q, "parent_uri": "/ws/1/root"`, r.resource)
	case 3:
		r.resource, r.restricts = "/ws/1/public", true
		r.table, r.columns, r.values = "stops", "ws, user_id", fmt.Sprintf("1, '%d'", n)
		add, remove, fields = "stop_on_resource", "start_on_resource", fmt.Sprintf(`"principal_id": %q, "resource_uri": "/ws/1"`, user)
	default:
		r.user, r.resource, r.restricts = "user:reader", fmt.Sprint("/ws/1/root/", n), true
		r.table, r.columns, r.values = "closed", "ws, path", fmt.Sprintf("1, 'root/%d'", n)
		add, remove, fields = "close_resource", "open_resource", fmt.Sprintf(`"resource_uri": %q`, r.resource)
	}
	r.add = fmt.Sprintf(`{%q: {%s}}`, add, fields)
	r.remove = fmt.Sprintf(`{%q: {%s}}`, remove, fields)
	return r
}

// sourceTables have the application's data from the start. The changelog's example copies shares.
var sourceTables = map[string]string{"grants": "shares", "members": "members", "links": "links", "stops": "stops", "closed": "closed"}

// lastingChanges are never reverted. lastingRows are the same for the tables, except for the grant to everyone, which stays unmapped.
const (
	lastingChanges = `
		{"create_scoped_role": {"scope": "/ws/1", "name": "reviewer", "permissions": ["read"]}},
		{"create_scoped_group": {"scope": "/ws/1", "name": "group:team"}},
		{"grant": {"user_id": "group:team@/ws/1", "roles": ["reviewer@/ws/1"], "resource_uri": "/ws/1/team"}},
		{"grant": {"user_id": "user:reader", "roles": ["viewer"], "resource_uri": "/ws/1/root"}},
		{"grant": {"user_id": "user:admin", "roles": ["editor"], "resource_uri": "/ws/1"}, "until": "2101-01-01T00:00:00Z"},
		{"grant": {"everyone": true, "roles": ["viewer"], "resource_uri": "/ws/1/public"}}`
	lastingRows = `
		INSERT INTO access_roles VALUES (1, 'reviewer', '{read}');
		INSERT INTO access_groups VALUES (1, 'team');
		INSERT INTO access_grants (ws, group_name, custom_role, path) VALUES (1, 'team', 'reviewer', 'team');
		INSERT INTO access_grants (ws, user_id, role, path, until)
		VALUES (1, 'reader', 'viewer', 'root', NULL), (1, 'admin', 'editor', NULL, '2101-01-01 00:00+00')`
	enqueue = `INSERT INTO remit_outbox (ordering_key, request) VALUES ('/ws/1', $1) RETURNING id`
)

type outboxMigration struct {
	*mappingRig
	step upgradeStep
	sdk  *sdk.Client

	// rollout is held for reading during each request, so that a version ends on all instances before the next step.
	rollout sync.RWMutex
	version appVersion

	requests, revocations, frozen atomic.Int64
}

func (m *outboxMigration) follow() {
	m.sdk = m.client(sdk.Config{Timeout: harness.Timeout})
	oldRelay := m.relay("--poll-interval 200ms", noRepairs) // a slow one widens the races
	records := m.populate()
	stop := m.startTraffic(records)
	defer stop()

	m.exec(m.step.tables)
	m.rollOut(writesBoth)
	m.fill()

	m.exec(m.step.freeze)
	revocations := m.revocations.Load()
	m.prints("", "sync status --wait 1m")
	m.prints("", "deploy --dir "+m.directory(standardPolicy, m.step.mapping))
	m.prints("", "sync status --wait 1m")
	m.exec(m.step.thaw)
	m.awaitRequests()
	m.rollOut(usesAuthorizer)
	stall := m.begin(`SELECT FROM remit_outbox_state FOR UPDATE`) // the outbox falls behind the mapping
	m.awaitRequests()
	m.rollOut(writesTables)
	must(m.t, stall.Rollback())
	m.awaitRequests()
	m.prints("", "sync status --wait 1m")
	if m.revocations.Load() == revocations || m.frozen.Load() == 0 {
		m.t.Error("the freeze has not met both a revocation and a change that it must reject")
	}

	late := m.value(`INSERT INTO remit_outbox (ordering_key, request, error) VALUES ('/ws/2', '{}', 'rejected') RETURNING id`)
	m.rejects(m.step.drop, "has undelivered rows")
	m.exec(`DELETE FROM remit_outbox WHERE id = $1`, late)
	m.eventually(func() error { // it can deadlock with a relay
		_, err := m.db.Exec(m.step.drop)
		return err
	})
	m.awaitRequests()

	current := m.using(currentBinary(m.t))
	newRelay := current.relay(noRepairs)
	must(m.t, oldRelay.Stop())
	m.awaitRequests()
	stop()
	m.awaitMetrics(newRelay, "up 1", "undrained_outboxes 0")
	current.prints("", "sync status --wait 1m")
	current.prints("no differences", "sync diff")
	for _, r := range records {
		must(m.t, m.verify(r))
	}
	m.t.Logf("%d requests, %d revocations, %d frozen changes", m.requests.Load(), m.revocations.Load(), m.frozen.Load())

	// The mapping has taken over all that the outbox has written, including the restrictions.
	m.exec(`DELETE FROM access_grants; DELETE FROM access_members; DELETE FROM access_groups; DELETE FROM access_roles;
		DELETE FROM access_links; DELETE FROM access_stops; DELETE FROM access_closed`)
	m.gets("grant /ws/1/public viewer")
}

// populate returns the records, of which two in three allow their check.
func (m *outboxMigration) populate() (records []*switchedRecord) {
	m.exec(`CREATE TABLE shares (ws int, user_id text, role text, path text); CREATE TABLE members (ws int, group_name text, user_id text);
		CREATE TABLE links (ws int, path text, parent text); CREATE TABLE stops (ws int, user_id text); CREATE TABLE closed (ws int, path text)`)
	changes := lastingChanges
	for n := range 600 {
		r := newSwitchedRecord(n)
		r.exists = (n%3 > 0) != r.restricts
		if r.exists {
			m.exec(r.statement(sourceTables[r.table], true))
			changes += "," + r.add
		}
		records = append(records, r)
	}
	must(m.t, m.awaitRow(m.value(enqueue, `{"changes": [`+changes+`]}`)))
	return records
}

func (r *switchedRecord) statement(table string, adds bool) string {
	if adds {
		return fmt.Sprintf(`INSERT INTO %s (%s) VALUES (%s)`, table, r.columns, r.values)
	}
	return fmt.Sprintf(`DELETE FROM %s WHERE (%s) = (%s)`, table, r.columns, r.values)
}

// fill adapts the changelog's example to each table.
func (m *outboxMigration) fill() {
	example := newSwitchedRecord(0)
	for n := range len(sourceTables) {
		r := newSwitchedRecord(n)
		m.exec(strings.NewReplacer("access_grants", "access_"+r.table, example.columns, r.columns, "shares", sourceTables[r.table]).Replace(m.step.fill))
	}
	m.exec(lastingRows)
}

func (m *outboxMigration) rollOut(version appVersion) {
	m.rollout.Lock()
	m.version = version
	m.rollout.Unlock()
	m.awaitRequests()
}

func (m *outboxMigration) awaitRequests() {
	const step = 5
	for range 6 {
		want := m.requests.Load() + step
		must(m.t, harness.Until(m.t.Context(), harness.Timeout, 20*time.Millisecond, "the application is stuck", func() (bool, error) {
			return m.requests.Load() >= want || m.t.Failed(), nil
		}))
	}
	if m.t.Failed() {
		m.t.FailNow()
	}
}

// startTraffic gives each instance of the application its own records, so that it knows what their checks must return.
func (m *outboxMigration) startTraffic(records []*switchedRecord) (stop func()) {
	const instances = 3
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	for own := range slices.Chunk(records, len(records)/instances) {
		running.Go(func() {
			for harness.Sleep(ctx, 50*time.Millisecond) == nil {
				if err := m.request(own); err != nil {
					m.t.Error(err)
					return
				}
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// request switches a record up to three times without a pause, and moves it to the front. It then checks the latest ones, and some others.
func (m *outboxMigration) request(own []*switchedRecord) error {
	const latest = 8
	m.rollout.RLock()
	defer m.rollout.RUnlock()
	defer m.requests.Add(1)
	i := rand.N(len(own))
	if rand.N(2) == 0 { // races need several changes of one record
		i = rand.N(2 * latest)
	}
	r := own[i]
	copy(own[1:], own[:i])
	own[0] = r
	if err := m.change(r, 1+rand.N(3)); err != nil {
		return err
	}
	for i := range latest {
		if err := errors.Join(m.verify(own[i]), m.verify(own[rand.N(len(own))])); err != nil {
			return err
		}
	}
	return nil
}

// change returns when the application may rely on the result.
func (m *outboxMigration) change(r *switchedRecord, times int) error {
	lastRow := ""
	for range times {
		row, err := m.commitSwitch(r)
		if err != nil && strings.Contains(err.Error(), "access is frozen") {
			m.frozen.Add(1)
			break
		}
		if err != nil {
			return err
		}
		lastRow = row
		r.exists = !r.exists
		if !r.allows() {
			m.revocations.Add(1)
		}
	}
	switch {
	case m.version < usesAuthorizer && lastRow != "":
		return m.awaitRow(lastRow)
	case m.version >= usesAuthorizer && r.allows(): // an authorizer waits only for revocations
		return harness.Retry(m.t.Context(), harness.Timeout, 20*time.Millisecond, "new access does not arrive", func() error { return m.verify(r) })
	default:
		return nil
	}
}

func (m *outboxMigration) commitSwitch(r *switchedRecord) (outboxRow string, _ error) {
	tx, err := m.db.Begin()
	if err != nil {
		return "", err
	}
	defer func() { _ = tx.Rollback() }()
	statements := r.statement(sourceTables[r.table], !r.exists)
	if m.version >= writesBoth {
		statements += ";" + r.statement("access_"+r.table, !r.exists)
	}
	if _, err := tx.Exec(statements); err != nil {
		return "", err
	}
	change := r.add
	if r.exists {
		change = r.remove
	}
	if m.version < writesTables {
		if err := tx.QueryRow(enqueue, `{"changes": [`+change+`]}`).Scan(&outboxRow); err != nil {
			return "", err
		}
	}
	return outboxRow, tx.Commit()
}

func (m *outboxMigration) awaitRow(id string) error {
	return harness.Retry(m.t.Context(), harness.Timeout, 20*time.Millisecond, "an outbox row is not delivered", func() error {
		var state string
		err := m.db.QueryRow(`SELECT concat_ws(' ', state, error) FROM remit_outbox_status WHERE id = $1`, id).Scan(&state)
		if err == nil && state != "delivered" {
			return errors.New(state)
		}
		return err
	})
}

// verify needs no token for an outbox, because there is only one node.
func (m *outboxMigration) verify(r *switchedRecord) error {
	var allowed bool
	var err error
	if m.version < usesAuthorizer {
		allowed, err = m.sdk.Check(m.t.Context(), sdk.Principal(r.user), "read", r.resource)
	} else {
		config := sdk.AuthorizerConfig{Tenant: "/ws/1", Wait: harness.Timeout}
		allowed, err = sdk.NewAuthorizer(m.sdk, sdk.SQL(m.db), sdk.Principal(r.user), config).Check(m.t.Context(), "read", r.resource)
	}
	if err != nil || allowed != r.allows() {
		return fmt.Errorf("version %d: %s on %s, by access_%s: got %t, %v, want %t", m.version, r.user, r.resource, r.table, allowed, err, r.allows())
	}
	return nil
}
