package table

import (
	"encoding/csv"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func score(cells []string) int {
	return len(slices.DeleteFunc(slices.Clone(cells), func(cell string) bool { return cell != "who" && cell != "where" }))
}

func TestCodePages(t *testing.T) {
	for _, tt := range []struct{ page, text, says string }{
		{"windows-1252", "Zoë", ""},
		{"windows-1252", "Müller Jörg März Straße GRÖßE", ""},
		{"windows-1252", "José", ""},
		{"windows-1252", "Émile", ""},
		{"windows-1252", "JOSÉ", ""},
		{"windows-1252", "François", ""},
		{"windows-1252", "ZoëMiller", ""},
		{"windows-1252", "O’Brien", ""},
		{"windows-1252", "Sales – 5 €", ""},
		{"windows-1252", "Zoë “Acme™”", ""},
		{"windows-1250", "Małgorzata", ""},
		{"windows-1251", "Вячеслав", ""},
		{"macintosh", "José Müller", ""},
		{"windows-1252", "Zoë Muñoz", "it reads Muñoz in windows-1252, Muńoz in windows-1250"},
		{"windows-1250", "Dvořák", "it reads Dvoøák in windows-1252, Dvořák in windows-1250"},
		{"windows-1254", "Yılmaz", "it reads Yýlmaz in windows-1252, Yılmaz in windows-1254"},
		{"windows-1252", "Acme™", "it reads Acme™ in windows-1252, Acmeô in macintosh"},
		{"cp850", "Jörg", "it reads Jîrg in macintosh, Jörg in cp850"},
		{"windows-1251", "docsабвд", "it reads docsàáâä in windows-1252, docsŕáâä in windows-1250"},
		{"windows-1251", "docsбвдз", "it reads docsáâäç in windows-1252"},
		{"windows-1252", "a¤b ZoË a÷b", `matches the whole file: it contains "a\xa4b"`},
	} {
		saved, err := encode("who,where\r\n"+tt.text+",/a\r\n", tt.page)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Read(saved, Options{IsHeader: isHeader})
		if tt.says != "" {
			if e := (*Error)(nil); !errors.As(err, &e) || e.Option != "encoding" || !strings.HasPrefix(e.Message, "line 2 ") || !strings.HasSuffix(e.Message, tt.says) {
				t.Errorf("%s: got %v, want %q", tt.text, err, tt.says)
			}
			got, err = Read(saved, Options{IsHeader: isHeader, Encoding: tt.page})
		} else if err == nil && (len(got.Notes) != 1 || !strings.Contains(got.Notes[0], "read as "+tt.page)) {
			t.Errorf("%s has the notes %q", tt.text, got.Notes)
		}
		if err != nil || got.Rows[0].Cells[0] != tt.text {
			t.Errorf("%s is read as %+v, %v", tt.text, got, err)
		}
	}
	for _, saved := range []string{"who,where\nJörg,/a\nZo\xeb,/b", "\ufeffwho,where\n\nZo\xeb Zo\xeb,/b"} {
		if _, err := Read([]byte(saved), Options{IsHeader: isHeader}); err == nil || !strings.Contains(err.Error(), `line 3 has an invalid UTF-8 byte in "Zo\xeb"`) {
			t.Errorf("%q: %v", saved, err)
		}
	}
}

func TestOtherFiles(t *testing.T) {
	for saved, says := range map[string]string{
		"# rules\np, alice, data1, read\ng, alice, admin\n":                                          "a Casbin policy: import needs a table",
		"p, who, where, read\np, bob, data, read\n":                                                  "a Casbin policy",
		"[request_definition]\nr = sub, obj, act\n":                                                  "a Casbin model",
		"{\n  \"id\" : \"1\",\n  \"realm\" : \"acme\",\n  \"roles\" : {}\n}":                         "a Keycloak export",
		`{"realm":"acme","users":[{"username":"a"}],"who":[{}],"where":{}}`:                          "a Keycloak export",
		`[{"id":"1","username":"a","emailVerified":true}]`:                                           "a list of Keycloak users",
		`[{"realm":"a","users":[{"username":"a","realmRoles":[]}]}]`:                                 "jq -c '.[].users[]? |",
		"---\napiVersion: rbac.authorization.k8s.io/v1\nkind: Role\n":                                "Kubernetes RBAC",
		"apiVersion: v1\nitems:\n- apiVersion: rbac.authorization.k8s.io/v1\nkind: List\n":           "Kubernetes RBAC",
		`{"apiVersion":"v1","items":[{"apiVersion":"rbac.authorization.k8s.io/v1"}]}`:                "Kubernetes RBAC",
		"{\r\n\"Version\": \"2012-10-17\",\r\n\"Statement\": [{}]\r\n}":                              "an AWS IAM policy",
		"{\n\"bindings\": [{\"members\": [\"user:a\"], \"role\": \"roles/owner\"}]}":                 "a Google Cloud IAM policy",
		"bindings:\n- members:\n  - user:a\n  role: roles/owner\n":                                   "a Google Cloud IAM policy",
		"# ours\nowns: [roles, who, where, /a]\r\n\r\nroles:\r\n  reader: [a]\r\n":                   "a remit policy file, not a table: use remit apply",
		"permissions: {doc.read: }\nroles: {reader: [doc.read]}":                                     "a remit policy file",
		"{\n\"permissions\": {\"a\": null}}":                                                         "a remit policy file",
		"name: CI\npermissions:\n  contents: read\n":                                                 "this is YAML",
		"- who: anna\n  where: /a\n":                                                                 "this is YAML",
		"version: 1\n\ndn: cn=a,dc=example\nmember: uid=b\n":                                         "LDIF",
		"INSERT INTO t (id, who, where, x) VALUES\n(1, 'a', '/a', 2);\n":                             "an SQL dump",
		"--\n-- PostgreSQL database dump\n--\nCOPY t (id, who, where, x) FROM stdin;\n":              "an SQL dump",
		"{\n  \"who\": \"a\"\n}\n{\n  \"who\": \"b\"\n}\n":                                           "convert it with jq -c . FILE",
		"{\"value\": [\n{\"who\": \"a\", \"where\": \"/\"},\n{\"who\": \"b\", \"where\": \"/\"}\n]}": "if the rows are in value",
		`{"value": [{"who": "a", "where": "/"}]}`:                                                    "if the rows are in value",
		"{\n\"a\": [" + strings.Repeat("1,\n", 30_000) + "1]}":                                       "an object that spans several lines",
		"{'who': 'a'}\n{'who': 'b'}\n":                                                               `no line is valid JSON Lines: line 1 is not a JSON object: invalid character '\''`,
		"Report: access\nOwner:\n\nname,phone\n":                                                     "no header row found",
	} {
		if _, err := Read([]byte(saved), Options{IsHeader: isHeader}); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%.80q: got %v, want %q", saved, err, says)
		}
	}
}

func TestNearestHeader(t *testing.T) {
	for saved, want := range map[string]string{
		"a,b,c,d\nwho;Ort\nanna;/a\n": "who Ort",
		"Title\nWer\tWo\nanna,/a\n":   "Wer Wo",
		`{"who":"a","Ort":"/a"}`:      "who Ort",
	} {
		_, err := Read([]byte(saved), Options{IsHeader: isHeader, Score: score})
		if e := (*Error)(nil); !errors.As(err, &e) || !e.NoHeader || strings.Join(e.Header, " ") != want {
			t.Errorf("%q: got %#v, want %s", saved, err, want)
		}
	}
}

func TestJSONValues(t *testing.T) {
	got, err := Read([]byte(`{"who": ["a,]\"", 12345678901234567890, true], "where": [], "x": {"a":[1]}, "y": [[1]]}`), Options{IsHeader: isHeader})
	if err != nil {
		t.Fatal(err)
	}
	lists := map[int][]string{0: {`a,]"`, "12345678901234567890", "true"}, 1: {}}
	if row := got.Rows[0]; !reflect.DeepEqual(row.Lists, lists) || row.Cells[1] != "" || !reflect.DeepEqual(row.Unreadable, map[int]string{2: nestedObject, 3: nestedList}) {
		t.Errorf("read %+v", row)
	}
	const want = `{"cause":"why","where":[],"who":["a,]\"",12345678901234567890,true],"x":{"a":[1]},"y":[[1]]}` + "\n"
	if saved, err := got.Extract(got.Rows, []string{"why"}); err != nil || string(saved) != want {
		t.Errorf("extracted %s, %v", saved, err)
	}
	saved, _ := got.For("x.csv").Extract(got.Rows, []string{"why"})
	if again, err := Read(saved, Options{IsHeader: isHeader}); err != nil || len(again.Rows[0].Unreadable) != 3 {
		t.Errorf("a list must not become one name in %s: %v", saved, err)
	}
}

// The splitter accepts what encoding/csv accepts, with the same cells in the same lines.
func FuzzSplitter(f *testing.F) {
	for i, text := range []string{"a,,b\r\n\r\n \"c\"\"\r\nd\",\re", "a;\"b\" ;c", "\t\"a\"\t\t b\n", "a  b \n \"c\"", "a§\u00a0\"b\"§¢", "a\"b", "\"a", "a, \n"} {
		f.Add(text, uint8(i))
	}
	f.Fuzz(func(t *testing.T, text string, choice uint8) {
		if !utf8.ValidString(text) || strings.Contains(text, "\ufeff") {
			return
		}
		rows := csv.NewReader(strings.NewReader(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)))
		rows.Comma, rows.FieldsPerRecord = []rune(",;\t §")[choice%5], -1
		rows.TrimLeadingSpace = rows.Comma != '\t'
		s := splitter{rest: text, line: 1, separator: string(rows.Comma)}
		for {
			want, wantErr := rows.Read()
			if more := s.next(); more == errors.Is(wantErr, io.EOF) {
				t.Fatalf("another record: %t, want %v", more, wantErr)
			} else if !more {
				return
			}
			line, got := s.line, map[int]string{}
			count, err := s.record(func(column int, cell string) bool { got[column] = cell; return true })
			if (err == nil) != (wantErr == nil) {
				t.Fatalf("got %v, want %v", err, wantErr)
			} else if err != nil {
				return
			}
			if wantLine, _ := rows.FieldPos(0); count != len(want) || line != wantLine {
				t.Fatalf("%d cells in line %d, want %q in line %d", count, line, want, wantLine)
			}
			for i := range want {
				if got[i] != trim(want[i]) {
					t.Fatalf("got %v, want %q", got, want)
				}
			}
		}
	})
}
