package databases

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// bulkRows need at least three rounds, of which the later ones overlap.
const bulkRows = 1500

// testShiftedRecords moves each record to a later row in one transaction. So each round adds records again whose deletion the previous one
// has postponed.
func (s *mappingRig) testShiftedRecords() {
	const shift = 50
	s.exec(`CREATE TABLE folders (id int PRIMARY KEY, ws int, number int)`)
	s.exec(`INSERT INTO folders SELECT n, 1, n + $1 FROM generate_series(1, $2::int) n`, shift, bulkRows)
	s.install(`{tenant: "/ws/{ws}", tables: {folders: [link: {from: "./folder/{number}", to: ./root}]}}`)
	s.relay(noRepairs)
	s.awaitRounds()
	s.exec(`UPDATE folders SET number = id`)
	var want []string
	for n := 1; n <= bulkRows; n++ {
		want = append(want, fmt.Sprintf("link /ws/1/folder/%d /ws/1/root", n))
	}
	s.has(want...)
}

// testBulkAdditionsWait requires that no postponed link overtakes a stop that comes last in the same transaction.
func (s *mappingRig) testBulkAdditionsWait() {
	s.exec(`CREATE TABLE folders (id int PRIMARY KEY, ws int); CREATE TABLE bans (ws int, user_id int PRIMARY KEY)`)
	s.install(`{tenant: "/ws/{ws}", tables: {folders: [link: {from: "./folder/{id}", to: ./root}], bans: [stop: {who: "user:{user_id}", on: .}]}}`)
	s.relay(noRepairs)
	s.awaitRounds()
	_, token := s.stored()
	s.exec(fmt.Sprintf(`INSERT INTO folders SELECT generate_series(1, %d), 1; INSERT INTO bans VALUES (1, 1)`, bulkRows))
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	page, err := historyv1.NewHistoryServiceClient(s.node).PollEvents(s.t.Context(), &historyv1.PollEventsRequest{ProjectName: s.node.Project, After: token})
	must(s.t, err)
	for _, event := range page.GetEvents() {
		state := facts{}
		for _, c := range event.GetChanges() {
			state.replay(c)
		}
		if _, isStopped := state[fact{kind: "stop", who: "user:1", on: "/ws/1"}]; isStopped {
			return
		}
		if len(state) > 0 {
			s.t.Fatalf("%d links precede the stop", len(state))
		}
	}
	s.t.Fatal("the history lacks the stop")
}

// TestMappingOverlappingRounds commits large and small transactions while earlier large ones are being delivered, and kills the relay.
// Each one makes some members editors and bans them, or reverses both. So no revision may have an editor without a stop.
func TestMappingOverlappingRounds(t *testing.T) {
	t.Parallel()
	seed := setting(t, "REMIT_TEST_SEED", rand.IntN(1e9))
	t.Logf("REMIT_TEST_SEED=%d", seed)
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	s := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startRemit(t).node)
	s.exec(`CREATE TABLE members (user_id int PRIMARY KEY, ws int, role text); CREATE TABLE bans (user_id int PRIMARY KEY, ws int)`)
	s.exec(`INSERT INTO members SELECT n, 1 + n % 2, 'viewer' FROM generate_series(1, $1::int) n`, bulkRows)
	s.install(`{tenant: "/ws/{ws}", tables: {
		members: [grant: {to: "user:{user_id}", role: "{role}", on: ./root}], bans: [stop: {who: "user:{user_id}", on: .}]}}`)
	relay := s.relay(noRepairs)
	s.awaitRounds()
	state, token := s.stored()

	for phase := range max(2, 20*setting(t, "REMIT_NIGHTLY", 0)) {
		for step := range 20 {
			first := 1 + random.IntN(bulkRows)
			last := first
			if step%10 == 0 {
				first = 1 + random.IntN(bulkRows/4)
				last = first + bulkRows*3/4
			}
			s.toggleEditors(first, last, random.IntN(2) == 0)
			if step == 5 && phase%2 == 1 {
				relay.Kill()
				relay = s.relay(noRepairs)
			}
			round := s.value(`SELECT round FROM remit_sync.mapping_state`)
			s.awaitValue("true", `SELECT round > $1 OR NOT (remit_sync.freshness()).pending FROM remit_sync.mapping_state`, round)
		}
		s.has(s.editorsAndBans()...)
		token = s.requireBannedEditors(state, token)
	}
}

// toggleEditors changes a range of users in one transaction.
func (s *mappingRig) toggleEditors(first, last int, bansFirst bool) {
	const (
		roles = `UPDATE members SET role = CASE role WHEN 'viewer' THEN 'editor' ELSE 'viewer' END WHERE user_id BETWEEN %[1]d AND %[2]d;`
		bans  = `WITH lifted AS (DELETE FROM bans WHERE user_id BETWEEN %[1]d AND %[2]d RETURNING user_id)
			INSERT INTO bans SELECT user_id, ws FROM members WHERE user_id BETWEEN %[1]d AND %[2]d AND user_id NOT IN (TABLE lifted);`
	)
	both := roles + bans
	if bansFirst {
		both = bans + roles
	}
	s.exec(fmt.Sprintf(both, first, last))
}

func (s *mappingRig) editorsAndBans() []string {
	return strings.Split(s.value(`SELECT string_agg(line, ',') FROM (
		SELECT format('grant user:%s /ws/%s/root %s', user_id, ws, role) FROM members
		UNION ALL SELECT format('stop user:%s /ws/%s', user_id, ws) FROM bans) l (line)`), ",")
}

// requireBannedEditors replays the revisions after a token, and returns that of the last one.
func (s *mappingRig) requireBannedEditors(state facts, token string) string {
	end := fmt.Sprint("end", rand.Int()) // a change of its own tells where the history ends
	must(s.t, s.node.CreatePermissions(s.t.Context(), end))
	for isEnd := false; !isEnd; {
		page, err := historyv1.NewHistoryServiceClient(s.node).PollEvents(s.t.Context(), &historyv1.PollEventsRequest{ProjectName: s.node.Project, After: token})
		must(s.t, err)
		for _, event := range page.GetEvents() {
			for _, c := range event.GetChanges() {
				state.replay(c)
				isEnd = isEnd || c.GetRecord().GetName() == end
			}
			for f := range state {
				_, isStopped := state[fact{kind: "stop", who: f.who, on: strings.TrimSuffix(f.on, "/root")}]
				if f.name == "editor" && !isStopped {
					s.t.Fatalf("%s is an editor without a stop after %.500s", f.who, event)
				}
			}
		}
		token = page.GetToken()
	}
	return token
}
