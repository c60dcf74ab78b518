package databases

import "testing"

// TestMappingNameInHorizon covers each way in which freshness returns: authorizers send that name to be exempt from the lag bound.
func TestMappingNameInHorizon(t *testing.T) {
	t.Parallel()
	s := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startRemit(t).node)
	s.exec(`CREATE TABLE members (ws int, id int, PRIMARY KEY (ws, id)); INSERT INTO members VALUES (1, 1), (2, 2)`)
	s.install(`
name: billing
tenant: /ws/{ws}
tables: {members: [{grant: {to: "user:{id}", permission: read, on: .}}]}`)
	expectName := func(state string) {
		for _, tenant := range []string{"/", "/ws/1", "/ws/2"} {
			for _, options := range []string{`{"own": true}`, `{"mapping": "other"}`, ""} {
				got := s.value(`SELECT coalesce(horizon::jsonb ->> 'mapping', '') FROM remit_sync.freshness($1, 'user:2', '',
					coalesce((jsonb_build_object('snapshot', pg_current_snapshot()) || nullif($2, '')::jsonb)::text, ''))`, tenant, options)
				if got != "billing" {
					t.Errorf("%s, in %s with the options %q: got the name %q", state, tenant, options, got)
				}
			}
		}
	}
	expectName("before the first load")
	relay := s.relay()
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	expectName("with nothing pending")
	must(t, relay.Stop())
	s.exec(`DELETE FROM members WHERE ws = 1`)
	expectName("with a pending revocation")
}
