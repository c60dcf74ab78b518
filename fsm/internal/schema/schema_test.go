package schema

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

const (
	team    = "/ws/{workspace_id}/team/{team_id:int}"
	anyUUID = "123e4567-e89b-12d3-a456-426614174000"
)

func tracker(t testing.TB) *Schema {
	s, err := New(Declarations{
		RequestValues: map[string]Kind{"ip": IP, "limit": Decimal},
		Types: []Declaration{
			{Name: "workspace", Path: "/ws/{id:int}"},
			{Name: "team", Path: "/ws/{workspace_id:int}/team/{id:int}", Links: []string{"team", "folder"}},
			{Name: "folder", Path: "/ws/{workspace_id:int}/folder/{id:int}"},
			{Name: "files", Path: "/files/{bucket:escaped}", Subpaths: true, Links: []string{"team"}},
			{Name: "report", Path: "/files/{bucket}/r-{id:uuid}.pdf"},
			{Name: "issue", Path: "/ws/{workspace_id:int}/issue/{id:int}", Parents: []Parent{{Parent: team}}, Values: map[string]string{
				"confidential": "{confidential:bool}", "reporter": "user:{reporter_id:int}", "status": "{status}", "cost": "{cost:decimal}",
			}},
			{Name: "comment", Path: "/ws/{workspace_id:int}/comment/{id:int}", Parents: []Parent{
				{Parent: "/ws/{workspace_id}/issue/{issue_id:int}"}, {Child: "/ws/{workspace_id}/issue/{issue_id}", Parent: team},
			}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// wantError wants no error for an empty text, and otherwise one that contains it.
func wantError(t *testing.T, s *Schema, what any, e *TypeError, want string) {
	t.Helper()
	if got := s.Explain(e); (got == nil) != (want == "") || got != nil && !strings.Contains(got.Error(), want) {
		t.Errorf("%v: got %v, want %q", what, got, want)
	}
}

func TestPaths(t *testing.T) {
	s := tracker(t)
	for pattern, want := range map[string]string{
		"/": "", "/ws": "", "/ws/1": "", "/ws/-1/issue": "", "/ws/1/issue/7": "", "/ws/*/folder/*": "", "/*/1/*/7": "", "/files/a/b/c": "",
		"/wss/1":              `did you mean "/ws/1"?`,
		"/ws/1/folders/7":     `did you mean "/ws/1/folder/7"?`,
		"/WS/1/isuse/*":       `did you mean "/ws/1/issue/*"?`,
		"/ws/undefined/doc/7": `expected an integer after "/ws", as in /ws/{id:int}, but found "undefined"`,
		"/ws/01":              `found "01"`,
		"/ws/1/invoice/7":     `expected comment, folder, issue or team after "/ws/1", but found "invoice"`,
		"/ws/1/issue/7/x":     "below a resource of type issue: declare a type for it, or set subpaths on issue",
		"/ws/*/*/*/*":         "below a resource of type",
		"/organisation":       `expected files or ws after "/"`,
	} {
		wantError(t, s, pattern, s.CheckPath(pattern), want)
	}
	for uri, want := range map[string]string{
		"/ws": "", "/ws/1": "workspace", "/ws/1/issue": "", "/ws/1/issue/7": "issue", "/files/a/b": "files",
		"/files/a/r-" + anyUUID + ".pdf": "report", "/files/a/r-" + anyUUID + ".pdf/1": "files", "/nothing": "",
	} {
		if got := nameOf(s.TypeOf(uri)); got != want {
			t.Errorf("%s has the type %q, want %q", uri, got, want)
		}
	}
}

func TestLinks(t *testing.T) {
	s := tracker(t)
	for _, c := range [][3]string{
		{"/ws/1/issue/7", "/ws/1/team/3", ""}, {"/ws/*/issue/*", "/ws/*/team/*", ""}, {"/ws/1/team/3", "/ws/2/folder/3", ""}, {"/files/a/b", "/ws/1/team/3", ""},
		{"/ws/1/issue/7", "/ws/10/team/3", "both must have the same workspace_id"}, {"/ws/1/issue/7", "/ws/1/team/3/4", "below a resource"},
		{"/ws/1/issue/7", "/ws/2/team/3", "both must have the same workspace_id"},
		{"/ws/1/issue/7", "/ws/1/folder/3", "the type issue expects a parent of type team; to allow this link, add folder to its links"},
		{"/ws/1/issue/7", "/ws/1/team", "the type issue expects a parent of type team"},
		{"/ws/1/folder/7", "/ws/1/folder/3", "the type folder has no parents"},
		{"/ws/1/issue", "/ws/1/team/3", "only a path above a type"},
		{"/ws/1/issue/7", "/ws/1/teams/3", `did you mean "/ws/1/team/3"?`},
		{"/ws/1/issues/7", "/ws/1/team/3", `did you mean "/ws/1/issue/7"?`},
	} {
		wantError(t, s, c, s.CheckLinks(eval.Link{Child: c[0], Parent: c[1]}), c[2])
		wantError(t, s, c, s.CheckResource(c[0], nil, eval.Link{Child: c[0], Parent: c[1]}), c[2])
	}
}

func TestConditionsAndValues(t *testing.T) {
	s := tracker(t)
	on := func(name string, o eval.Operator, operands ...string) eval.Condition {
		return eval.Condition{Name: name, Operator: o, Operands: operands}
	}
	for _, c := range []struct {
		eval.Condition
		want string
	}{
		{on("status", eval.In, "draft", "7"), ""}, {on("confidential", eval.Equal, "false"), ""}, {on("cost", eval.Less, "5.5"), ""},
		{on("ip", eval.Within, "10.0.0.0/8"), ""}, {eval.Condition{Name: "reporter", Operator: eval.Equal, IsPrincipal: true}, ""},
		{eval.Condition{Name: "cost", Operator: eval.AtMost, Other: "limit"}, ""},
		{on("stauts", eval.Equal, "published"), `there is no value "stauts": did you mean "status"?`},
		{on("region", eval.Equal, "eu"), "declare it in a type's values, or in request_values"},
		{on("confidential", eval.NotEqual, "True"), `confidential is true or false, and never "True"`},
		{on("reporter", eval.NotIn, "user:1", "2"), `reporter is "user:" followed by an integer, and never "2"`},
		{on("status", eval.AtMost, "3"), "only numbers can be compared with <="},
		{on("cost", eval.Within, "10.0.0.0/8"), "not an IP address"},
		{on("ip", eval.Equal, "10.0.0.0/8"), "use within or not within"},
		{on("cost", eval.NotEqual, "0"), "7 differs from 7.00"},
		{eval.Condition{Name: "status", Operator: eval.NotEqual, Other: "cost"}, "but cost is a number"},
		{eval.Condition{Name: "confidential", Operator: eval.Equal, IsPrincipal: true}, "not a principal"},
		{eval.Condition{Name: "cost", Operator: eval.AtMost, Other: "limti"}, `did you mean "limit"?`},
		{eval.Condition{Name: "reporter", Operator: eval.Equal, Other: "confidential"}, "but confidential is true or false"},
	} {
		wantError(t, s, c.Condition, CheckCondition(s, c.Condition), c.want)
	}
	for _, c := range [][4]string{
		{"/ws/1/issue/7", "confidential", "true", ""}, {"/ws/1/issue/7", "undeclared", "x", ""}, {"/ws/1", "confidential", "maybe", ""},
		{"/ws/1/issue/7", "confidential", "True", `the value confidential is "True": expected true or false`},
		{"/ws/1/issue/7", "reporter", "user:None", "followed by an integer"},
		{"/ws", "ip", "localhost", "expected an IP address"},
	} {
		wantError(t, s, c, s.CheckResource(c[0], map[string]string{c[1]: c[2]}), c[3])
	}
}

func TestInvalidDeclarations(t *testing.T) {
	const doc = `{"name":"doc","path":"/doc/{id:int}"}`
	many := func(format string) string {
		all := make([]string, 300)
		for i := range all {
			all[i] = fmt.Sprintf(`{"name":"t%d","path":"`+format+`"}`, i, i)
		}
		return strings.Join(all, ",")
	}
	for types, want := range map[string]string{
		many("/%d" + strings.Repeat("/a", 19)):                          "6000 different segments",
		`{"name":"doc","path":"/doc/:id"}`:                              "write a column as {id}",
		`{"name":"doc","path":"/doc","parents":[{"parent_uri":"doc"}]}`: "is not a template",
		many("/%d-{id}"):               "one path can match 300",
		`{"name":"Doc","path":"/doc"}`: "lowercase letters",
		doc + "," + doc:                "declared twice",
		doc + `,{"name":"page","path":"/doc/{other:int}"}`:                                                              `the same path as the type "doc"`,
		`{"name":"doc","path":"doc/{id}"}`:                                                                              "expected a path",
		`{"name":"doc","path":"/doc/*"}`:                                                                                `the segment "*" is not allowed`,
		`{"name":"doc","path":"/doc//x"}`:                                                                               `the segment "" is not allowed`,
		`{"name":"doc","path":"/doc/{id:integer}"}`:                                                                     `unknown type "integer"`,
		`{"name":"doc","path":"/doc/{id}/{id}"}`:                                                                        "in two segments",
		`{"name":"doc","path":"/doc/{docs.id}"}`:                                                                        "names a table",
		`{"name":"doc","path":"/doc/{id:path}"}`:                                                                        "holds a whole path",
		`{"name":"doc","path":"/doc/{id:decimal}"}`:                                                                     "cannot be in a segment",
		`{"name":"doc","path":"/doc/{id:int}","values":{"a":"{id:uuid}"}}`:                                              "has the types int and uuid",
		`{"name":"doc","path":"/doc","values":{"a":"b"}}`:                                                               "it has no {column}",
		`{"name":"doc","path":"/doc","values":{"a b":"{b}"}}`:                                                           "a name starts with a letter",
		`{"name":"doc","path":"/doc","values":{"ip":"{b}"}}`:                                                            "also a request value",
		`{"name":"doc","path":"/doc","links":["docs"]}`:                                                                 `did you mean "doc"?`,
		`{"name":"doc","path":"/doc","permissions":["a b"]}`:                                                            `"a b"`,
		`{"name":"doc","path":"/doc","rules":[]}`:                                                                       `unknown field "rules"`,
		`{"name":"doc","path":"/doc/{id:int}","parents":[{"parent_uri":"/docs/{up:int}"}]}`:                             `did you mean "/doc/{up:int}"?`,
		`{"name":"doc","path":"/doc/{id:int}","parents":[{"parent_uri":"/doc/{up}"}]}`:                                  "the column up must match /doc/{id:int}",
		`{"name":"doc","path":"/doc/{id:int}","parents":[{"resource_uri":"/doc/{a:int}","parent_uri":"/doc/{b:int}"}]}`: "an earlier parent",
		"":                                      "request values but no types",
		strings.Repeat(doc+",", maxTypes) + doc: "exceeds the limit of 500",
		`{"name":"doc","path":"/` + strings.Repeat("a", MaxBytes) + `"}`: "exceeds the limit of 262144",
	} {
		if _, err := Parse(`{"request_values":{"ip":"ip"},"types":[` + types + `]}`); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.200s: got %v, want %q", types, err, want)
		}
	}
}

func TestRows(t *testing.T) {
	s := tracker(t)
	for _, c := range []struct {
		typ  string
		row  Row
		want string
	}{
		{"issue", Row{"workspace_id": "1", "id": "7", "team_id": "3", "reporter_id": "5"}, "{/ws/1/issue/7 [{/ws/1/issue/7 /ws/1/team/3 }] map[reporter:user:5]} 0 [confidential cost status]"},
		{"issue", Row{"workspace_id": "1", "id": "7"}, "{/ws/1/issue/7 [] map[]} 1 [confidential cost reporter status]"},
		{"comment", Row{"workspace_id": "1", "id": "2", "issue_id": "7"}, "{/ws/1/comment/2 [{/ws/1/comment/2 /ws/1/issue/7 }] map[]} 1 []"},
		{"comment", Row{"workspace_id": "1", "id": "2", "issue_id": "7", "team_id": "3"}, "{/ws/1/issue/7 /ws/1/team/3 }] map[]} 0 []"},
		{"files", Row{"bucket": "a/*%"}, "{/files/a%2F%2A%25 [] map[]} 0 []"},
		{"issue", Row{"workspace_id": "1"}, "the column id is in the path"},
		{"report", Row{"bucket": "a/b", "id": anyUUID}, "the column bucket is in the path"},
		{"issue", Row{"workspace_id": "1", "id": "7", "teamid": "3"}, `did you mean "team_id"?`},
		{"issue", Row{"workspace_id": "1", "id": "7", "confidential": "no"}, "expected true or false"},
	} {
		typ, _ := s.Named(c.typ)
		b, err := typ.Bind(c.row)
		got := fmt.Sprint(err)
		if err == nil {
			links := slices.SortedFunc(slices.Values(b.Parents), eval.Link.Compare)
			got = fmt.Sprint(b, len(typ.OmittedParents(b.URI, links)), OmittedValues(typ.RowValues, b.Values))
			inPath := maps.Clone(c.row)
			maps.DeleteFunc(inPath, func(name, _ string) bool {
				return !slices.ContainsFunc(typ.Resource, func(p Part) bool { return p.Column == name })
			})
			if s.CheckResource(b.URI, b.Values) != nil || s.CheckLinks(links...) != nil || !maps.Equal(typ.RowOf(b.URI), inPath) {
				t.Errorf("%v does not fit its own type, or its path has the row %v", b, typ.RowOf(b.URI))
			}
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s %v: got %s, want %s", c.typ, c.row, got, c.want)
		}
	}
}

func TestCauses(t *testing.T) {
	s, causes := tracker(t), map[string][]string{}
	for _, uri := range []string{"/ws/1/folders/7", "/ws/2/folders/8", "/ws/1/teams/7", "/ws/null", "/ws/undefined/issue/1", "/wss/1", "/wss/2"} {
		cause := s.Cause(s.CheckPath(uri))
		causes[cause] = append(causes[cause], uri)
	}
	if len(causes) != 4 {
		t.Errorf("got %q", causes)
	}
}

func TestFittingAllocatesNothing(t *testing.T) {
	s, values := tracker(t), map[string]string{"confidential": "false", "reporter": "user:5", "ip": "10.0.0.1"}
	if n := testing.AllocsPerRun(10, func() {
		if s.CheckResource("/ws/1/issue/7", values) != nil || s.CheckLinks(eval.Link{Child: "/ws/1/issue/7", Parent: "/ws/1/team/3"}) != nil {
			t.Fatal("it does not fit")
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// TestPathsAgreeWithModel compares the trie with one regular expression for each segment of each type.
func TestPathsAgreeWithModel(t *testing.T) {
	forms := map[string]*regexp.Regexp{
		"a": regexp.MustCompile(`^a$`), "b": regexp.MustCompile(`^b$`), "1": regexp.MustCompile(`^1$`),
		"{c%d}": regexp.MustCompile(``), "{c%d:int}": regexp.MustCompile(`^[12]$`), "a{c%d:int}": regexp.MustCompile(`^a1$`),
	}
	parts, segments, verdicts := slices.Sorted(maps.Keys(forms)), []string{"a", "b", "1", "2", "a1", "c", "*"}, map[bool]int{}
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 26))
		var d Declarations
		var model [][]*regexp.Regexp
		for i := range 1 + r.IntN(4) {
			d.Types, model = append(d.Types, Declaration{Name: fmt.Sprint("t", i), Subpaths: r.IntN(4) == 0}), append(model, nil)
			for depth := range 1 + r.IntN(3) {
				part := parts[r.IntN(len(parts))]
				d.Types[i].Path, model[i] = d.Types[i].Path+"/"+strings.Replace(part, "%d", fmt.Sprint(depth), 1), append(model[i], forms[part])
			}
		}
		s, err := New(d)
		if err != nil {
			continue // two have one path
		}
		for range 50 {
			path := make([]string, 1+r.IntN(4))
			for i := range path {
				path[i] = segments[r.IntN(len(segments))]
			}
			var fitting, exact []string
			for i, forms := range model {
				matches := len(path) <= len(forms) || d.Types[i].Subpaths
				for j := range min(len(path), len(forms)) {
					matches = matches && (path[j] == "*" || forms[j].MatchString(path[j]))
				}
				if matches {
					if fitting = append(fitting, d.Types[i].Name); len(path) == len(forms) {
						exact = append(exact, d.Types[i].Name)
					}
				}
			}
			pattern := "/" + strings.Join(path, "/")
			e, typ := s.CheckPath(pattern), nameOf(s.TypeOf(pattern))
			if verdicts[e == nil]++; (e == nil) != (len(fitting) > 0) || len(exact) > 0 && !slices.Contains(exact, typ) || typ != "" && !slices.Contains(fitting, typ) {
				t.Fatalf("seed %d: %s in %s: %v of type %q, want one of %q", seed, pattern, s, s.Explain(e), typ, fitting)
			}
			_ = s.Explain(e)
		}
	}
	if min(verdicts[true], verdicts[false]) < 1000 {
		t.Errorf("the verdicts are one-sided: %v", verdicts)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(tracker(f).String(), "/ws/1/isue/7", "/ws/1/team/3")
	f.Add(`{"types":[{"name":"a","path":"/{{x{b}}}/c/","subpaths":true,"parents":[{"parent_uri":"/{{x{b}}}"}]}]}`, "/{x1}/c/d", "/{x}")
	f.Fuzz(func(t *testing.T, text, child, parent string) {
		s, _ := Parse(text)
		if again, err := Parse(s.String()); err != nil || again.String() != s.String() {
			t.Fatalf("%s parses as %s, %v", s, again, err)
		}
		child, badChild := index.ParsePattern(child)
		parent, badParent := index.ParsePattern(parent)
		if s == nil || badChild != nil || badParent != nil {
			return
		}
		link := eval.Link{Child: child, Parent: parent}
		for _, e := range []*TypeError{s.CheckResource(child, map[string]string{"ip": parent}), s.CheckLinks(link)} {
			if e != nil && (s.Explain(e).Error() == "" || s.Cause(e) == "") {
				t.Errorf("%+v has no message", e)
			}
		}
		if fast, plain := s.CheckResource(child, nil, link), s.CheckLinks(link); (fast == nil) != (plain == nil) {
			t.Errorf("%v has the error %v in a request, and %v alone", link, fast, plain)
		}
		if typ := s.TypeOf(child); typ != nil {
			typ.OmittedParents(child, []eval.Link{link})
			_, _ = typ.Bind(typ.RowOf(child))
		}
	})
}
