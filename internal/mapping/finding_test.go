package mapping

import (
	"fmt"
	"strings"
	"testing"
)

// examineFile binds the tables t and u, which have the columns of identityCatalog.
func examineFile(t *testing.T, text string, e Examination) Findings {
	t.Helper()
	m, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	e.Catalog = twoTables()
	for _, table := range m.Tables {
		if _, err := m.Bind(table, e.Catalog); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
	}
	return m.Examine(e)
}

func twoTables() Catalog {
	u := identityCatalog()["t"]
	u.Name = "u"
	return Catalog{"t": identityCatalog()["t"], "u": u}
}

func TestUnsafeSpellings(t *testing.T) {
	const (
		lowercase = `let: {x: "lower(email::text)"}, `
		grantTo   = `grant: {role: a, on: /a, to: `
	)
	for _, c := range []struct {
		table string
		want  Severity
	}{
		{`rules: [` + grantTo + `"user:{email}"}]`, Doubtful},
		{`rules: [stop: {who: "user:{email}"}]`, Unsafe},
		{`rules: [stop: {who: "user:{emails}"}]`, Unsafe},
		{`rules: [stop: {who: "user:{addresses}"}]`, Unsafe},
		{`rules: [stop: {who: "user:{names}"}]`, Unsafe},
		{`each: {x: "array_remove(addresses, '')"}, rules: [stop: {who: "user:{x}"}]`, Unsafe},
		{lowercase + `rules: [` + grantTo + `"user:{slug}"}, stop: {who: "user:{x}"}]`, Unsafe},
		{lowercase + `rules: [` + grantTo + `"user:{x}"}, stop: {who: "user:{slug}"}]`, Unsafe},
		{`each: {x: "string_to_array(email::text, ',')"}, rules: [stop: {who: "user:{x}"}]`, Unsafe},
		{`rules: [stop: {who: "user:{price}"}]`, Unsafe},
		{`rules: [stop: {who: "user:{nocase}"}]`, Unsafe},
		{`rules: [stop: {who: "user:{at}"}]`, Unsafe},
		{lowercase + `rules: [` + grantTo + `"user:{email}"}, stop: {who: "user:{x}"}]`, Unsafe},
		{lowercase + `rules: [member: {who: "user:{email}", of: "group:a"}, stop: {who: "user:{x}"}]`, Unsafe},
		{`rules: [` + grantTo + `"user:{id}"}, ` + grantTo + `"guest:{email}"}, stop: {who: "user:{id}"}]`, Doubtful},
		{`rules: [member: {who: "user:{id}", of: "group:{email}"}, stop: {who: "user:{id}"}]`, Doubtful},
		{`tenant: "/ws/{email}", rules: [stop: {who: "user:{id}", on: .}]`, Unsafe},
		{`tenant: "/ws/{email}", rules: [grant: {to: "user:{id}", role: a, on: .}, stop: {who: "user:{id}"}]`, Doubtful},
		{`rules: [grant: {to: a, role: a, on: "/ws/{email}"}, close: {on: "/ws/{checked}/billing", safe_in_lists: true}]`, Unsafe},
		{`rules: [role: {name: "{email}@/a", conditions: mfa = true}]`, Unsafe},
		{`rules: [role: {name: "role:{email}", permissions: a}, role: {name: "role:{checked}", conditions: mfa = true}]`, Unsafe},
		{`rules: [role: {name: "{email}@/a", permissions: a}]`, Doubtful},
		{`rules: [grant: {to: a, role: "{email}@/a", on: /a}, role: {name: "{checked}@/a", conditions: mfa = true}]`, Doubtful},
		{`rules: [` + grantTo + `"user:{id}"}, stop: {who: "usr:{id}"}]`, Unsafe},
		{`rules: [` + grantTo + `"user:{id}"}, stop: {who: "User_{whole}"}]`, Unsafe},
		{`rules: [` + grantTo + `"user:{id}"}, stop: {who: "usr:{whole}"}]`, Unsafe},
		{`rules: [` + grantTo + `"user:{id}"}, stop: {who: "users:{whole}"}]`, Unsafe},
		{`rules: [` + grantTo + `"user:{id}"}, stop: {who: "uesr:{whole}"}]`, Unsafe},
		{`rules: [` + grantTo + `"user:{id}"}, stop: {who: "usar:{whole}"}]`, Unsafe},
		{`rules: [` + grantTo + `"u:{id}"}, stop: {who: "s:{whole}"}]`, Doubtful},
		{`rules: [` + grantTo + `"user:{id}"}, stop: {who: "service:{uid}"}]`, Doubtful},
		{`each: {x: "string_to_array(slug, ',')"}, rules: [role: {name: "r@/a", conditions: "region in {x}"}]`, Unsafe},
		{`rules: [role: {name: "r@/a", conditions: "ip not in 10.0.0.0/8"}]`, Unsafe},
		{`rules: [role: {name: "r@/a", conditions: "email != *@{slug}"}]`, Unsafe},
		{`rules: [stop: {who: "group:{id}"}]`, Unsafe},
		{`rules: [` + grantTo + `"key:{uid}"}]`, Broken},
	} {
		findings := examineFile(t, "tables: {t: {"+c.table+"}}", Examination{})
		if len(findings) == 0 || findings[0].Severity != c.want {
			t.Errorf("%s: want the severity %d, got %v", c.table, c.want, findings)
		}
	}
}

func TestRemediesAreAccepted(t *testing.T) {
	for _, table := range []string{
		`let: {x: "lower(email::text)"}, rules: [grant: {to: "user:{x}", role: a, on: /a}, stop: {who: "user:{x}"}]`,
		`each: {x: emails}, let: {y: "lower(x::text)"}, rules: [stop: {who: "user:{y}"}]`,
		`let: {x: "lower(email::text)"}, rules: [grant: {to: "user:{checked}", role: a, on: /a}, stop: {who: "user:{x}"}]`,
		`let: {x: "lower(slug)", y: "lower(coalesce(slug, email::text))"}, rules: [grant: {to: "user:{y}", role: a, on: /a}, stop: {who: "user:{x}"}]`,
		`rules: [grant: {to: "user:{id}", role: a, on: /a}, grant: {to: "users:{id}", role: a, on: /a}, stop: {who: "users:{id}"}]`,
		`let: {x: "trim_scale(price)"}, rules: [grant: {to: "user:{x}", role: a, on: /a}, stop: {who: "user:{x}"}]`,
		`let: {x: "code::text"}, rules: [grant: {to: "user:{slug}", role: a, on: /a}, stop: {who: "user:{x}"}]`,
		`let: {x: "slug::bigint"}, rules: [grant: {to: "user:{id}", role: a, on: /a}, stop: {who: "user:{x}"}]`,
		`tenant: "/ws/{checked}", rules: [grant: {to: "user:{checked}", role: a, on: .}, stop: {who: "user:{checked}", on: .}]`,
	} {
		if findings := examineFile(t, "tables: {t: {"+table+"}}", Examination{}); len(findings) > 0 {
			t.Errorf("%s: %v", table, findings)
		}
	}
}

func TestOnlyNewFindingsReject(t *testing.T) {
	const (
		closing = `{tenant: "/ws/{id}", tables: {t: {with: {o: u.id = id}, each: {l: "string_to_array(o.slug, ',')"}, let: {x: l, y: id}, ` +
			`rules: [close: {on: "./page/{x}", if: id > 0}]}}}`
		stated  = "id > 0, safe_in_lists: true"
		banning = `{tables: {t: [grant: {to: "user:{id}", role: a, on: /a}], u: [stop: {who: "user:{slug}"}]}}`
		granted = `{tables: {t: [grant: {to: "user:{email}", role: a, on: /a}]}}`
		linking = `{tables: {t: [grant: {to: a, role: a, on: /a/root}, link: {from: "/a/{id}", to: /a/root, if: id > 0}]}}`
	)
	change := func(text, from, to string) string {
		if !strings.Contains(text, from) {
			t.Fatalf("%s has no %s", text, from)
		}
		return strings.Replace(text, from, to, 1)
	}
	// banBy has a grant to an expression, and a stop of a column.
	banBy := func(granted, stopped string) string {
		return fmt.Sprintf(`{tables: {t: {let: {x: %q}, rules: [grant: {to: "user:{x}", role: a, on: /a}]}, u: [stop: {who: "user:{%s}"}]}}`,
			granted, stopped)
	}
	halfFolded := banBy("lower(email::text)", "email")
	closingUser := change(closing, "{x}", "{email}")
	for _, c := range []struct {
		name, installed, file string
		renames               Renames
		isRejected            bool
	}{
		{name: "the same", installed: closing, file: closing},
		{name: "spaces", installed: closing, file: change(closing, "id > 0", "id>0")},
		{name: "another rule", installed: closing, file: change(closing, "rules: [", "rules: [grant: {to: a, role: a, on: .}, ")},
		{name: "an unused let", installed: closing, file: change(closing, "y: id", "y: uid")},
		{name: "if", installed: closing, file: change(closing, "id > 0", "id > 1"), isRejected: true},
		{name: "tenant", installed: closing, file: change(closing, "/ws/{id}", "/ws/{whole}"), isRejected: true},
		{name: "let", installed: closing, file: change(closing, "x: l,", "x: l.key,"), isRejected: true},
		{name: "list", installed: closing, file: change(closing, "','", "';'"), isRejected: true},
		{name: "lookup", installed: closing, file: change(closing, "u.id = id", "u.id = id + 1"), isRejected: true},
		{name: "a copy in another table", installed: `tables: {t: [close: {on: "/a/{id}"}]}`, file: `tables: {u: [close: {on: "/a/{id}"}]}`, isRejected: true},
		{name: "statement removed", installed: change(closing, "id > 0", stated), file: closing, isRejected: true},
		{name: "statement beside another finding", installed: closingUser, file: change(closingUser, "id > 0", stated)},
		{name: "a peer has changed", installed: banning, file: change(banning, "role: a", "role: b")},
		{name: "a peer makes it unsafe", installed: change(banning, "{id}", "{slug}"), file: banning, isRejected: true},
		{name: "a new stop that an old grant escapes", installed: granted, file: change(granted, "]", `, stop: {who: "user:{checked}"}]`), isRejected: true},
		{name: "only the grant is folded", installed: banBy("email", "email"), file: halfFolded, isRejected: true},
		{name: "only the grant was folded", installed: halfFolded, file: halfFolded},
		{name: "only the grant ignores the collation", installed: banBy("nocase", "nocase"), file: banBy("lower(nocase::text)", "nocase"), isRejected: true},
		{name: "only the grant is trimmed", installed: banBy("price", "price"), file: banBy("trim_scale(price)", "price"), isRejected: true},
		{name: "grants bypass an old link", installed: linking, file: change(linking, "on: /a/root", "on: /a"), isRejected: true},
		{name: "a column is gone", installed: change(closing, "y: id", "y: gone"), file: closing},
		{
			name: "a column is renamed", installed: change(closing, "id > 0", "former > 0"), file: closing,
			renames: Renames{"public.t": {Schema: "public", Name: "t", Columns: map[string]string{"former": "id"}}},
		},
	} {
		installed, err := Parse(c.installed)
		if err != nil {
			t.Fatal(err)
		}
		versions := InstalledVersions(*installed.File, c.renames)
		versions[0].Catalog = twoTables()
		versions[0].addFormerNames(versions[0].Catalog)
		warnings, err := examineFile(t, c.file, Examination{Deployed: Deployed{Installed: versions}}).Verdict(Broken)
		if (err != nil) != c.isRejected || err == nil && !strings.Contains(fmt.Sprint(warnings), "accepted only because") {
			t.Errorf("%s: got %q, %v", c.name, warnings, err)
		}
	}
}
