package mapping

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
)

func identityCatalog() Catalog {
	columns := map[string]*column{}
	for name, s := range map[string]storage{
		"id": {Type: "int4"}, "uid": {Type: "uuid"}, "slug": {Type: "text"}, "day": {Type: "date"}, "at": {Type: "timestamptz"},
		"email": {Type: "citext"}, "checked": {Type: "citext", IsLowercase: true}, "code": {Type: "bpchar", Declared: "character(8)"},
		"price": {Type: "numeric", Declared: "numeric(9,2)"}, "whole": {Type: "numeric", Declared: "numeric(9,0)"},
		"nocase": {Type: "text", Locale: "und-u-ks-level2"}, "noaccent": {Type: "text", Locale: "und-u-ks-level1"},
	} {
		columns[name] = &column{Name: name, Type: "text", Storage: s}
	}
	columns["emails"] = &column{Name: "emails", Type: "citext[]", Storage: storage{Type: "_citext", Element: "citext"}}
	columns["addresses"] = &column{Name: "addresses", Type: "address[]", Storage: storage{Type: "_address", Element: "citext"}}
	columns["names"] = &column{Name: "names", Type: "text[]", Storage: storage{Type: "_text", Element: "text", Locale: "und-u-ks-level2"}}
	return Catalog{"t": {Schema: "public", Name: "t", Keys: [][]string{{"id"}}, IsRegular: true, Columns: columns}}
}

func identitySources(t *testing.T, fields string) []*Source {
	t.Helper()
	m, err := Parse("tables: {t: {" + fields + "}}")
	if err != nil {
		t.Fatal(err)
	}
	s, err := m.Bind(m.Tables[0], identityCatalog())
	if err != nil {
		t.Fatal(err)
	}
	return []*Source{s}
}

func TestSpellingOfExpressions(t *testing.T) {
	for text, want := range map[string][]spelling{
		"email::text":                           {caseless},
		"LOWER(btrim(email::text))":             {anyText},
		"lower(slug) || email::text":            {anyText, caseless},
		"md5(email::text)":                      {caseless},
		"md5(slug)":                             {knownText},
		"lower(nocase::text)":                   {anyText},
		"lower(noaccent::text)":                 {collated},
		"checked":                               {anyText},
		"split_part(slug, ')', 2)::bigint":      {integerText},
		"coalesce(uid::text, slug)::uuid":       {uuidText, uuidText},
		"price::text || whole || slug::numeric": {scaled, integerText, scaled},
		"at::date || at::text":                  {knownText, formatted},
		"case price when 1.5 then id when case when at is null then 1 end then uid else slug end": {integerText, uuidText, anyText},
	} {
		var got []spelling
		s := identitySources(t, fmt.Sprintf(`let: {x: %q}, rules: [close: {on: /a}]`, text))[0]
		for _, in := range s.inputsOf(s.lets["x"]) {
			got = append(got, in.result)
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

func TestIdentityWarnings(t *testing.T) {
	const grantToID = `grant: {to: "user:{id}", role: a, on: /a}, `
	// always is the warning for an empty table, and byRow the one if rows have all the evidence.
	for _, c := range []struct{ rules, let, path, parent, always, byRow string }{
		{rules: `close: {on: "/a/{id}/{uid}/{slug}/{whole}"}`, path: "/a/{a:int}/{b:uuid}/{c:escaped}/{d}"},
		{rules: `grant: {to: "user:{slug}", role: "{email}", on: /a, until: "{at}"}, display_name: {of: /a, is: "{email}"}`},
		{rules: `close: {on: "/a/{slug}"}`, path: "/b/{slug}"},
		{rules: `close: {on: "/a/{slug}"}`, path: "/a/{name}/b/{id:int}", always: "write {name:escaped}"},
		{rules: `close: {on: "/a/p-{id}-{slug}/b"}`, path: "/a/{name}", always: "write {name:escaped}"},
		{rules: `close: {on: "/a/{slug}"}`, path: "/a/{slug:escaped}/b", parent: "/a/{other}", always: "write {other:escaped}"},
		{rules: `group: {name: "group:{id}@/a/{slug}"}`, path: "/a/{ws}", always: "write {ws:escaped}"},
		{rules: `close: {on: "/a/{slug:path}"}`, path: "/a/{slug}"},
		{rules: `close: {on: "/a/{slug:path}"}`, path: "/a/{slug:escaped}", byRow: "without :path"},
		{rules: `close: {on: "/a/{slug}", if: id = 1}`, path: "/a/{id:int}", always: "case when (id = 1) is not false then slug::bigint end"},
		{rules: `close: {on: "/a/{slug}"}`, path: "/a/{id:uuid}", always: `TYPE uuid USING "slug"::uuid`},
		{rules: `close: {on: "/a/{id}"}`, path: "/a/{id:uuid}", byRow: "is not a UUID"},
		{rules: `close: {on: "/a/{x}"}`, let: "lower(email::text)", path: "/a/{email:escaped}", always: "ADD CHECK"},
		{rules: `close: {on: "/a/{x}"}`, let: "code::text", path: "/a/{code:escaped}", byRow: "TYPE text"},
		{rules: `member: {who: a, of: "group:{email}"}`, always: "lower(email::text)"},
		{rules: `role: {name: "{email}@/a"}`, always: "is citext"},
		{rules: `group: {name: "group:{at}"}`},
		{rules: `grant: {to: "/users/{id}", role: a, on: /a}`, path: "/ws/{id:int}"},
		{rules: `close: {on: "/a/{code}"}`, byRow: "padding"},
		{rules: `member: {who: "user:{slug}", of: "group:a"}, stop: {who: "user:{code}"}`, always: "padding"},
		{rules: `member: {who: "user:{x}", of: "group:a"}`, let: "lower(nocase::text)", byRow: "Unicode forms"},
		{rules: grantToID + `stop: {who: "user:{slug}"}`, always: "slug::bigint"},
		{rules: grantToID + `member: {who: "user:{slug}", of: "group:a"}`, byRow: "slug::bigint"},
		{rules: grantToID + `member: {who: "link:{slug}", of: "group:a"}`},
		{rules: `stop: {who: "user:{checked}"}, member: {who: "user:{slug}", of: "group:a"}`, byRow: "lower(slug::text)"},
	} {
		fields := "rules: [" + c.rules + "]"
		if c.let != "" {
			fields += fmt.Sprintf(", let: {x: %q}", c.let)
		}
		sources := identitySources(t, fields)
		conflicts := Conflicts(sources, typeWith(t, c.path, c.parent))
		for example, want := range map[string]string{"": c.always, "a value": c.always + c.byRow} {
			e := Examination{FindExample: func(string, bool) (string, error) { return example, nil }}
			unsafe, others := e.confirm(identityFindings(sources, conflicts)).Messages()
			if got := strings.Join(append(unsafe, others...), "\n"); (got == "") != (want == "") || !strings.Contains(got, want) {
				t.Errorf("%s with the example %q: got %q, want %q", fields, example, got, want)
			}
		}
	}
}

func typeWith(t *testing.T, path, parent string) []*fsm.ResourceType {
	t.Helper()
	if path == "" {
		return nil
	}
	d := fsm.TypeDeclaration{Name: "a", Path: path}
	if parent != "" {
		d.Parents = []fsm.ParentTemplate{{Parent: parent}}
	}
	schema, err := fsm.NewSchema(fsm.TypeDeclarations{Types: []fsm.TypeDeclaration{d}})
	if err != nil {
		t.Fatal(err)
	}
	return schema.Types()
}

func TestUnreadableTableHidesNoWarning(t *testing.T) {
	locked := errors.New("locked")
	sources := identitySources(t, `rules: [close: {on: "/a/{code}/b/{price}"}]`)
	e := Examination{FindExample: func(string, bool) (string, error) { return "", locked }}
	unsafe, others := e.confirm(identityFindings(sources, nil)).Messages()
	if len(unsafe) != 1 || len(others) != 1 || !strings.Contains(others[0], "locked") {
		t.Errorf("got %q and %q", unsafe, others)
	}
}

// FuzzWarnings looks for panics. A relay computes warnings for whatever is installed, so one would stop all deliveries.
func FuzzWarnings(f *testing.F) {
	f.Add("/users/{id}", "./doc/{name}", "r@.")
	f.Add("group:{name}@/ws/{ws}", "{name:path}/a-{id}", "{name}@/{title:path}")
	f.Fuzz(func(t *testing.T, principal, resource, role string) {
		m, err := Parse(fmt.Sprintf(`{tenant: "/ws/{ws}", tables: {t: [grant: {to: %q, on: %q, role: %q}, stop: {who: %[1]q, on: %[2]q},
			link: {from: %[2]q, to: ./root, if: id > 0}]}}`, principal, resource, role))
		if err != nil {
			return
		}
		sources := m.Sources(sampleCatalog)
		conflicts := Conflicts(sources, typeWith(t, "/ws/{ws:int}/doc/{id:uuid}", "/ws/{ws:int}/doc/{parent:uuid}"))
		m.Examine(Examination{
			Catalog: sampleCatalog, Conflicts: conflicts, FindExample: func(string, bool) (string, error) { return "a value", nil },
		})
	})
}
