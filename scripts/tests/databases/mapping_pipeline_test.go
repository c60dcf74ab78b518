package databases

import (
	"fmt"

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
