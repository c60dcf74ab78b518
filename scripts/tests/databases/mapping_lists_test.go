package databases

import (
	"os"
	"strings"

	sdk "github.com/remit-io/remit/clients/remit"
)

// listsDuringInsert requires a member's list to have some pages. Before the filter, page 1 is public and page 2 private. Between the filter
// and the query, the private page 3 and the public page 4 are committed and delivered. It returns what validate has printed.
func (s *mappingRig) listsDuringInsert(policy, mapping, want string) (validated string) {
	s.t.Helper()
	s.exec(`CREATE TABLE members (workspace_id int, user_id int PRIMARY KEY); INSERT INTO members VALUES (1, 1);
		CREATE TABLE pages (workspace_id int, id int PRIMARY KEY, private boolean NOT NULL); INSERT INTO pages VALUES (1, 1, false), (1, 2, true)`)
	policyFile := s.file(policy + "\nroles: {reader: [page.read]}")
	mapping = "tenant: /ws/{workspace_id}\n" + mapping
	s.prints("", "apply --yes -f "+policyFile)
	validated = s.prints("is valid", "sync validate --mapping "+s.file(mapping)+" --policy "+policyFile)
	s.install(mapping)
	s.relay()
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)

	pages := sdk.Table{Resource: "/ws/{workspace_id:int}/page/{id:int}", Values: map[string]string{"private": "{private:bool}"}}
	filter, err := s.authorizer(s.client(sdk.Config{}), 1, patient).ListFilter(s.t.Context(), "page.read", pages)
	must(s.t, err)
	s.exec(`INSERT INTO pages VALUES (1, 3, true), (1, 4, false)`)
	s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
	where, args, err := filter.Postgres("$1")
	must(s.t, err)
	if got := s.value(`SELECT string_agg(id::text, ' ' ORDER BY id) FROM pages WHERE `+where, args...); got != want {
		s.t.Errorf("the list has the pages %s, want %s", got, want)
	}
	return validated
}

// privateRowsExample returns the example of the mapping guide that starts with a comment.
func (s *mappingRig) privateRowsExample(comment string) string {
	s.t.Helper()
	guide, err := os.ReadFile("../../../docs/guides/mapping.md")
	must(s.t, err)
	_, section, _ := strings.Cut(string(guide), "## Keep rows private")
	_, rest, found := strings.Cut(section, comment+"\n")
	if !found {
		s.t.Fatalf("no example of private rows starts with %s", comment)
	}
	example, _, _ := strings.Cut(rest, "```")
	return example
}

const (
	plainPagePolicy = "permissions: {page.read: }"
	tenantReaders   = "tables:\n  members: [grant: {to: 'user:{user_id}', role: reader, on: .}]\n"
)

func (s *mappingRig) testPrivateByLink() {
	validated := s.listsDuringInsert(plainPagePolicy, s.privateRowsExample("# mapping.yaml"), "1")
	if strings.Contains(validated, "warning") {
		s.t.Error(validated)
	}
}

func (s *mappingRig) testPrivateByCondition() {
	validated := s.listsDuringInsert(s.privateRowsExample("# policy.yaml"), tenantReaders, "1 4")
	if strings.Contains(validated, "warning") {
		s.t.Error(validated)
	}
}

// testPrivateByClose shows that the other two tests provoke the race.
func (s *mappingRig) testPrivateByClose() {
	s.listsDuringInsert(plainPagePolicy, tenantReaders+`  pages: [close: {on: "./page/{id}", if: private, safe_in_lists: true}]`, "1 3 4")
	s.fails("comes too late for lists", "sync validate --mapping "+s.file(`tables: {pages: [close: {on: "/page/{id}", if: private}]}`))
}
