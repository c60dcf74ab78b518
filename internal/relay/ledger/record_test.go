package ledger

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
)

var (
	grant  = Record{planner.Record{Kind: planner.Grant, IsRole: true, Principal: "user:1", Resource: "/ws/1", Name: "viewer"}}
	member = Record{planner.Record{Kind: planner.Membership, Principal: "user:1", Name: "group:eng@/ws/1"}}
	group  = Record{planner.Record{Kind: planner.Group, Name: "group:eng@/ws/1"}}
	role   = Record{planner.Record{Kind: planner.Role, Name: "buyer@/ws/1"}}
	link   = Record{planner.Record{Kind: planner.Link, Resource: "/ws/1/doc/1", Name: "/ws/2/root"}}
	stop   = Record{planner.Record{Kind: planner.StoppedOn, Principal: "user:1", Resource: "/ws/1"}}
	ban    = Record{planner.Record{Kind: planner.Stopped, Principal: "user:1"}}
	closed = Record{planner.Record{Kind: planner.Closed, Resource: "/ws/1/doc/1"}}
	label  = Record{planner.Record{Kind: planner.DisplayName, Resource: "/ws/1"}}

	none    = mapping.Value{}
	early   = mapping.Value{Until: 100_000}
	late    = mapping.Value{Until: 200_000}
	forever = mapping.Value{Until: planner.Never}

	revokes = Effect{Revokes: true}
	adds    = Effect{Adds: true}
	both    = Effect{Revokes: true, Adds: true}
)

func roleWith(permissions ...string) mapping.Value {
	return mapping.RoleValue(&planner.Definition{Permissions: permissions})
}

func sampleMapping(t *testing.T) *mapping.Mapping {
	t.Helper()
	m, err := mapping.Parse(`{tenant: "/ws/{ws}", tables: {members: [
		grant: {to: "user:{id}", role: viewer, on: .}, stop: {who: "user:{id}", on: ., if: banned}, role: {name: buyer@.}]}}`)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// Installed ledgers have these texts and IDs.
func TestStoredForm(t *testing.T) {
	public := Record{planner.Record{Kind: planner.Grant, Principal: fsm.Everyone, Resource: "/a", Name: "re\tad"}}
	limited := func(pass, role string) Record {
		return Record{planner.Record{Kind: planner.Link, Resource: "/a", Name: "/b", HoldersOf: pass, UpTo: role}}
	}
	for record, text := range map[Record]string{
		limited("pass", ""):       "limited_link\t\t/a\t/b\tpass\t",
		limited("", "viewer"):     "limited_link\t\t/a\t/b\t\tviewer",
		limited("pass", "viewer"): "limited_link\t\t/a\t/b\tpass\tviewer",

		{}:     "",
		grant:  "role_grant\tuser:1\t/ws/1\tviewer",
		public: "grant\t\t/a\tre\tad",
		link:   "link\t\t/ws/1/doc/1\t/ws/2/root",
	} {
		parsed, err := ParseRecord(text)
		if record.Text() != text || parsed != record || err != nil {
			t.Errorf("%+v is stored as %q, and %q is %+v, %v", record, record.Text(), text, parsed, err)
		}
	}
	if got := RowID("members", `["1"]`).String(); got != "2c1a4b09-f68d-68c7-ea5b-1d492c925eee" {
		t.Errorf("got the row ID %s", got)
	}
	for _, text := range []string{"grant", "unknown\t\t\t", "limited_link\t\t/a\t/b", "limited_link\t\t/a\t/b\t\t"} {
		if _, err := ParseRecord(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestTenantsOf(t *testing.T) {
	inner := link
	inner.Name = "/ws/1/root"
	wildcard := grant
	wildcard.Resource = "/ws/*"
	for record, want := range map[Record][2]string{
		grant: {"/ws/1"}, member: {"/ws/1"}, inner: {"/ws/1"}, link: {"/ws/1", "/ws/2"}, ban: {AnyTenant}, wildcard: {AnyTenant}, label: {NoAccessEffect},
	} {
		if tenant, parent := TenantsOf(sampleMapping(t), record); [2]string{tenant, parent} != want {
			t.Errorf("%s: got %q and %q, want %q", record, tenant, parent, want)
		}
	}
}

func TestEffectOf(t *testing.T) {
	conditional := mapping.RoleValue(&planner.Definition{Permissions: []string{"read"}, Conditions: []string{"amount < 5"}})
	described := mapping.RoleValue(&planner.Definition{Permissions: []string{"read"}, Description: "Buys"})
	for _, c := range []struct {
		name            string
		record          Record
		from, to        mapping.Value
		effect, inverse Effect
	}{
		{"no change", grant, early, early, Effect{}, Effect{}},
		{"new grant", grant, none, forever, adds, revokes},
		{"later expiry", grant, early, late, adds, revokes},
		{"new expiry", grant, forever, late, revokes, adds},
		{"new member", member, none, early, adds, revokes},
		{"new group", group, none, forever, adds, revokes},
		{"new link", link, none, forever, adds, revokes},
		{"new stop", stop, none, forever, revokes, adds},
		{"new global stop", ban, none, forever, revokes, adds},
		{"closing", closed, none, forever, revokes, adds},
		{"new display name", label, none, mapping.Value{Until: planner.Never, Content: "Acme"}, adds, adds},
		{"new role", role, none, roleWith("read"), adds, revokes},
		{"one more permission", role, roleWith("read"), roleWith("read", "write"), adds, revokes},
		{"another permission", role, roleWith("read"), roleWith("write"), both, both},
		{"new condition", role, roleWith("read"), conditional, revokes, adds},
		{"new description", role, roleWith("read"), described, adds, adds},
	} {
		if got := EffectOf(c.record, c.from, c.to); got != c.effect {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.effect)
		}
		if got := EffectOf(c.record, c.to, c.from); got != c.inverse {
			t.Errorf("inverse of %s: got %+v, want %+v", c.name, got, c.inverse)
		}
	}
}

func FuzzNote(f *testing.F) {
	for _, text := range []string{"", "Dana Berg", "Dana\tBerg", "a\r\nb\r", "\u202ea", "a\u200b", "\xff", "\x00", strings.Repeat("ä", 256)} {
		f.Add(text, text)
	}
	f.Fuzz(func(t *testing.T, author, why string) {
		const lowestLevel = 30 // that a mapping accepts
		note := NewNote(author, why)
		for _, level := range []uint32{lowestLevel, fsm.MaxLevel} {
			if err := fsm.ValidateOrigin(note.Reason, note.Author, level); err != nil {
				t.Errorf("level %d rejects %q: %v", level, note, err)
			}
		}
		if again := NewNote(note.Author, note.Reason); again != note {
			t.Errorf("the valid note %q becomes %q", note, again)
		}
	})
}
