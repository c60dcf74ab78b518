package databases

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// TestSyncRandom mixes valid and rejected rows with retries, skips and crashes in per-key order. It replays remit's history, and compares
// every revision with a model in which a rejected row simply blocks.
func TestSyncRandom(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	first := setting(t, "REMIT_TEST_SEED", rand.N(1_000_000))
	for seed := first; seed < first+testsize.Of(1, 6); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := &randomSync{
				syncRig: newSyncRig(t, pg, perKey, startRemit(t).node), Rand: rand.New(rand.NewPCG(uint64(seed), 0)),
				blocking: modelState{}, actual: modelState{}, queues: map[string]*randomQueue{},
			}
			r.run()
		})
	}
}

type randomSync struct {
	*syncRig
	*rand.Rand
	blocking, actual modelState
	queues           map[string]*randomQueue
	keys             []string
	revision         uint64 // of the last event replayed
	rows             int
	counts           struct{ early, retries, skips, kills, revisions int }
}

type randomQueue struct {
	*modelTenant
	rows []*randomRow // undelivered
	// hasSkipped means that a precondition may or may not see the revocations of a skipped row.
	hasSkipped bool
}

type randomRow struct {
	id, number   int
	changes      []modelChange
	missingRole  string // which a later fix creates
	wasFoundIdle bool   // so its restrictions must stay in effect
}

func (r *randomSync) run() {
	tenants := min(testsize.Of(8, 20), 20)
	for i := range tenants {
		q := &randomQueue{modelTenant: newModelTenant(r.Rand, fmt.Sprint("/ws/", i))}
		r.queues[q.key], r.keys = q, append(r.keys, q.key)
		r.add(q, &randomRow{changes: []modelChange{q.createGroup(), q.createRole(q.roles[0][0]), q.createRole(q.roles[1][0])}})
	}
	relays := []syncRelay{r.relay(), r.relay()}
	for range min(testsize.Of(3, 10), 10) {
		for _, key := range r.keys {
			r.operate(r.queues[key], false)
		}
		killAt := r.IntN(10 * tenants)
		for i := range 10 * tenants {
			if r.draw(r.queues[r.keys[r.IntN(len(r.keys))]]); i == killAt {
				for j := range relays {
					relays[j].Kill()
					relays[j] = r.relay()
				}
				r.counts.kills++
			}
		}
		r.settle()
	}
	for slices.ContainsFunc(r.keys, func(key string) bool { return len(r.queues[key].rows) > 0 }) {
		for _, key := range r.keys {
			r.operate(r.queues[key], true)
		}
		r.settle()
	}
	if !maps.Equal(r.actual, r.blocking) {
		r.t.Errorf("in the end, remit allows %v more and %v less than the rows in order", r.actual.beyond(r.blocking), r.blocking.beyond(r.actual))
	}
	if r.t.Logf("%d rows: %+v", r.rows, r.counts); r.counts.early == 0 || r.counts.retries == 0 || r.counts.skips == 0 {
		r.t.Error("the history is too simple")
	}
}

func (r *randomSync) draw(q *randomQueue) {
	row := new(randomRow)
	if r.IntN(12) == 0 {
		row.changes = append(row.changes, q.rename())
		r.add(q, row)
		return
	}
	for range 1 + r.IntN(3) {
		row.changes = append(row.changes, q.draw()...)
	}
	var bad []modelChange
	switch r.IntN(30) {
	case 0, 1:
		row.missingRole = fmt.Sprint("late", r.rows, "@", q.key)
		bad = append(bad, q.grant("guest", q.key, row.missingRole))
	case 2:
		bad = append(bad, modelChange{json: `{"grnat": {}}`, apply: func(modelState) bool { return false }})
	}
	row.changes = slices.Insert(row.changes, r.IntN(len(row.changes)+1), bad...)
	r.add(q, row)
}

// add inserts a row with a display name, which shows in the history when the row is delivered.
func (r *randomSync) add(q *randomQueue, row *randomRow) {
	r.rows++
	row.number = r.rows
	changes := []string{fmt.Sprintf(`{"set_display_name": {"resource_uri": "%s/row/%d", "display_name": "%[2]d"}}`, q.key, row.number)}
	for _, c := range row.changes {
		changes = append(changes, c.json)
		c.apply(q.app)
	}
	request := syncRequest(changes...)
	if r.IntN(2) == 0 { // the others can share a transaction
		request = syncWith(request, "on_behalf_of", fmt.Sprint("author", row.number))
	}
	row.id, _ = strconv.Atoi(r.value(syncInsert, q.key, request))
	q.rows = append(q.rows, row)
}

// operate retries or skips the rejected row of a queue, or leaves it.
func (r *randomSync) operate(q *randomQueue, mustProceed bool) {
	if len(q.rows) == 0 || !q.rows[0].wasFoundIdle {
		return
	}
	switch row, choice := q.rows[0], r.IntN(4); {
	case choice == 0 && !mustProceed:
	case choice == 1 && !mustProceed, row.missingRole != "":
		if short, _, _ := strings.Cut(row.missingRole, "@"); short != "" && (choice != 1 || mustProceed) {
			r.prints("", fmt.Sprintf("role create %s --scope %s --permission document.read", short, q.key))
			r.blocking[modelFact{kind: "role", what: row.missingRole}], row.missingRole = true, ""
		}
		r.unblock("retry", `UPDATE remit_outbox SET error = NULL, error_reason = NULL WHERE id = $1`, row.id)
		r.counts.retries++
	default:
		r.unblock("skip --yes", `DELETE FROM remit_outbox WHERE id = $1`, row.id)
		row.restrict(r.blocking)
		q.rows, q.hasSkipped = q.rows[1:], true
		r.counts.skips++
	}
}

// unblock mostly uses SQL, which is faster than a command, and leaves the blocked rows parked.
func (r *randomSync) unblock(command, statement string, id int) {
	if r.IntN(4) == 0 {
		r.prints("", fmt.Sprint("sync ", command, " ", id))
	} else {
		r.exec(statement, id)
	}
}

func (row *randomRow) restrict(m modelState) {
	for _, c := range row.changes {
		if c.restrict != nil {
			c.restrict(m)
		}
	}
}

// applied returns the state after the row, or nil if it must be rejected.
func (row *randomRow) applied(before modelState, ignoresConditions bool) modelState {
	after := maps.Clone(before)
	for _, c := range row.changes {
		if !c.apply(after) && (!c.isCondition || !ignoresConditions) {
			return nil
		}
	}
	return after
}

func (row *randomRow) String() string {
	text := fmt.Sprint("row ", row.id, ":")
	for _, c := range row.changes {
		text += " " + c.json
	}
	return text + "\n"
}

// settle waits until the relays are idle, and checks all revisions since the last time.
func (r *randomSync) settle() {
	r.awaitValue("0", `SELECT count(*) FROM remit_outbox_status WHERE state = 'pending'`)
	for _, event := range r.newEvents() {
		r.replay(event)
	}
	undelivered := 0
	for _, q := range r.queues {
		for _, row := range q.rows {
			row.wasFoundIdle = true
		}
		r.requireRestrictions(q, "when the relays are idle")
		if undelivered += len(q.rows); len(q.rows) == 0 {
			q.hasSkipped = false
			continue
		}
		head := q.rows[0]
		r.settles(fmt.Sprint(head.id), "rejected")
		if head.applied(r.blocking, false) != nil && (!q.hasSkipped || !slices.ContainsFunc(head.changes, func(c modelChange) bool { return c.isCondition })) {
			r.t.Fatalf("a valid row was rejected with %s: %v", r.value(`SELECT error FROM remit_outbox WHERE id = $1`, head.id), q.rows)
		}
	}
	r.awaitValue(fmt.Sprint(undelivered), `SELECT count(*) FROM remit_outbox_status WHERE state <> 'delivered'`)
}

func (r *randomSync) requireRestrictions(q *randomQueue, when string) {
	restricted := maps.Clone(r.actual)
	for _, row := range q.rows {
		if row.wasFoundIdle {
			row.restrict(restricted)
		}
	}
	if more := r.actual.beyond(restricted); len(more) > 0 {
		r.t.Fatalf("%s, %v is allowed although a queued row revokes it: %v", when, more, q.rows)
	}
}

func (r *randomSync) newEvents() (events []*historyv1.Event) {
	request := &historyv1.ListEventsRequest{ProjectName: r.node.Project, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
	for more := true; more; more = request.Pagination.GetCursor() != "" {
		page, err := historyv1.NewHistoryServiceClient(r.node).ListEvents(r.t.Context(), request)
		must(r.t, err)
		request.Pagination = &paginationv1.PaginationRequest{Cursor: new(page.Pagination.GetNextCursor())}
		for _, event := range page.Events {
			if event.Revision <= r.revision {
				request.Pagination = nil
				break
			}
			events = append(events, event)
		}
	}
	slices.Reverse(events)
	return events
}

// replay applies an event to the actual state, and the rows that it delivers to the model.
func (r *randomSync) replay(event *historyv1.Event) {
	r.revision, r.counts.revisions = event.Revision, r.counts.revisions+1
	var delivering *randomQueue
	for _, c := range event.Changes {
		if r.actual.replay(c); c.Type != historyv1.RecordType_DISPLAY_NAME {
			continue
		}
		key, _, _ := strings.Cut(c.ResourceUri, "/row/")
		q := r.queues[key]
		if len(q.rows) == 0 || c.Record.Name != fmt.Sprint(q.rows[0].number) || delivering != nil && delivering != q {
			r.t.Fatalf("revision %d delivers %s out of order, or with another tenant's row", event.Revision, c.ResourceUri)
		}
		if author := event.OnBehalfOf; author != "" && author != "author"+c.Record.Name {
			r.t.Fatalf("revision %d delivers %s on behalf of %s", event.Revision, c.ResourceUri, author)
		}
		if r.blocking = q.rows[0].applied(r.blocking, q.hasSkipped); r.blocking == nil {
			r.t.Fatalf("revision %d delivers a row that must be rejected: %v", event.Revision, q.rows)
		}
		q.rows, delivering = q.rows[1:], q
	}
	if more := r.actual.beyond(r.blocking); len(more) > 0 {
		r.t.Fatalf("revision %d allows %v, which blocking would not: %v", event.Revision, more, event)
	}
	if delivering != nil {
		r.requireRestrictions(delivering, fmt.Sprint("at revision ", event.Revision))
	} else if event.Call == "Apply" {
		r.counts.early++
	}
}

func (m modelState) replay(c *historyv1.Change) {
	set := func(f modelFact, by historyv1.Action) {
		if delete(m, f); c.Action == by {
			m[f] = true
		}
	}
	switch name := c.Record.GetName(); c.Type {
	case historyv1.RecordType_GRANT:
		for _, role := range c.Roles {
			set(modelFact{"grant", c.PrincipalId, c.ResourceUri, role.Name}, historyv1.Action_GRANTED)
		}
	case historyv1.RecordType_MEMBERSHIP:
		set(modelFact{kind: "member", who: c.PrincipalId, what: name}, historyv1.Action_GRANTED)
	case historyv1.RecordType_LINK:
		set(modelFact{kind: "link", where: c.ResourceUri, what: c.Record.GetParentUri()}, historyv1.Action_LINKED)
	case historyv1.RecordType_RESOURCE:
		set(modelFact{kind: "closed", where: c.ResourceUri}, historyv1.Action_CLOSED)
	case historyv1.RecordType_PRINCIPAL:
		set(modelFact{kind: "stopped", who: c.PrincipalId}, historyv1.Action_STOPPED)
	case historyv1.RecordType_GROUP:
		if set(modelFact{kind: "group", what: name}, historyv1.Action_CREATED); c.Action == historyv1.Action_DELETED {
			m.deleteGroup(name)
		}
	case historyv1.RecordType_ROLE:
		if m[modelFact{kind: "role", what: name}] = true; c.Action == historyv1.Action_DELETED {
			m.deleteRole(name)
		} else if c.Before.GetName() != "" {
			m.renameRole(c.Before.Name, name)
		}
	}
}
