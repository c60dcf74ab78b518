package mapping

import (
	"strings"
	"testing"
)

// TestWhichChangesMayRevoke has what a trigger says about a change, before the relay has evaluated it.
func TestWhichChangesMayRevoke(t *testing.T) {
	const grant = `grant: {to: "user:{id}", role: viewer, on: .}`
	const stop = `stop: {who: "user:{id}", on: ., if: "name = 'x'"}`
	const label = `display_name: {of: ., is: "{title}"}`
	type verdict struct {
		insert, delete bool
		update         string // of these columns
		tellsTenant    bool
	}
	for table, want := range map[string]verdict{
		`[` + grant + `]`:                {false, true, "id ws", true},
		`[` + stop + `]`:                 {true, false, "id name ws", true},
		`[` + grant + `, ` + stop + `]`:  {true, true, "id name ws", true},
		`[` + label + `]`:                {false, false, "", false},
		`[` + grant + `, ` + label + `]`: {false, true, "id ws", true},
		`[close: {on: "/doc/{id}"}]`:     {true, false, "id", false},

		`[role: {name: buyer@., description: "{title}"}]`:      {false, true, "id ws", true},
		`[role: {name: buyer@., conditions: "amount < {id}"}]`: {true, true, "id ws", true},

		// For these, the verdict is about the table that is looked up.
		`{with: {o: t.id = id}, rules: [` + grant + `]}`:               {true, true, "id", false},
		`{with: {o: t.id = id and t.ws = ws}, rules: [` + grant + `]}`: {true, true, "id ws", true},
	} {
		m, err := Parse(`{tenant: "/ws/{ws}", tables: {t: ` + table + `}}`)
		if err != nil {
			t.Fatal(err)
		}
		s, err := m.Bind(m.Tables[0], sampleCatalog)
		if err != nil {
			t.Fatal(err)
		}
		w := s.Watches[len(s.Watches)-1]
		if got := (verdict{w.InsertRevokes, w.DeleteRevokes, strings.Join(w.AccessColumns, " "), w.tenant != nil}); got != want {
			t.Errorf("%s: got %+v, want %+v", table, got, want)
		}
	}
}
