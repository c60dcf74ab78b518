package databases

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/remit-io/remit/index"
)

// A tableColumn is a column of the table docs.
type tableColumn struct {
	Name     string `json:"name"`
	Type     string `json:"type"`
	Postgres string `json:"postgres"`
	MySQL    string `json:"mysql"`
	SQLite   string `json:"sqlite"`
	values   []string
}

var (
	integers = []string{"7", "0", "1", "-7", "10", "2147483647"}
	bigints  = []string{"7", "0", "70", "9007199254740992", "9007199254740993", "9223372036854775807", "-9223372036854775808"}
	uuids    = []string{
		"0a1b2c3d-0000-4000-8000-00000000000a", "0a1b2c3d-0000-4000-8000-00000000000b", "00000000-0000-0000-0000-000000000000",
		"7fffffff-ffff-4fff-bfff-ffffffffffff",
	}
	latin = []string{"a", "A", "a ", "ä", "7", "007", "?", "ß", "ss", "a/b", "a%2Fb", "*", "", "..", "%", "_", `'"\`, "NULL", "{a,b}", "$1"}
	names = append([]string{"a", "A", "a\u0308", "日本", "😀", "😁"}, latin...)
	users = []string{"user:7", "USER:7", "user:7 ", "user:007", "agent:x", ""}
	// SQLite stores each of these exactly, or as a float that is printed so.
	decimals = []string{"0.1", "7", "500", "499.99", "-0.5", "0", "0.30000000000000004", "9007199254740993", "100000000000000000000000", "NaN"}
	paths    = []string{
		"/a", "/A", "/a ", "/a/b", "/a/B", "/a/b/c", "/a-/b", "/a0", "/ab/b", "/a_/b", "/a%/b", "/a!/b", "/ä/b", "/😀/b", "/😁/b", `/a/'"\/c`,
		"/ws/7/doc/7", "/ws/7/folder/7",
	}
)

var tableColumns = []tableColumn{
	{"pk", "INT", "integer", "INT", "INTEGER", nil},
	{"workspace_id", "INT", "integer", "INT", "INTEGER", integers},
	{"id", "INT", "bigint", "BIGINT", "INTEGER", bigints},
	{"folder_id", "INT", "integer", "INT", "INTEGER", integers},
	{"author_id", "INT", "smallint", "SMALLINT", "INTEGER", integers[:3]},
	{"uid", "UUID", "uuid", "UUID", "TEXT", uuids},
	{"folder_uid", "UUID", "uuid", "CHAR(36)", "TEXT", uuids},
	{"name", "TEXT", "text COLLATE ignoring_case", "VARCHAR(100) COLLATE utf8mb4_general_ci", "TEXT COLLATE NOCASE", names},
	{"label", "TEXT", "citext", "VARCHAR(100) CHARACTER SET latin1", "TEXT COLLATE RTRIM", latin},
	{"order", "TEXT", "varchar(100)", "VARCHAR(100) COLLATE utf8mb4_bin", "TEXT", append([]string{"a", "a\n", "\u0085", "a\x1fa"}, names...)},
	{"owner", "TEXT", "citext", "VARCHAR(100) COLLATE utf8mb4_unicode_ci", "TEXT COLLATE NOCASE", users},
	{"published", "BOOL", "boolean", "BOOLEAN", "BOOLEAN", []string{"true", "false"}},
	{"amount", "DECIMAL", "numeric", "DECIMAL(65, 30)", "NUMERIC", decimals},
	{"budget", "DECIMAL", "numeric", "DECIMAL(10, 2)", "REAL", append([]string{"NaN"}, decimals[:6]...)},
	{"path", "TEXT", "text", "VARCHAR(200) COLLATE utf8mb4_general_ci", "TEXT", paths},
	{"folder_path", "TEXT", "citext", "VARCHAR(200) COLLATE utf8mb4_unicode_ci", "TEXT COLLATE NOCASE", paths},
}

// A tableRow lacks the columns that are NULL.
type tableRow map[string]string

// tableRows is indexed by the primary key. Every value occurs, and the first ones of each column most often.
var tableRows = func() []tableRow {
	random, rows := rand.New(rand.NewPCG(5, 6)), make([]tableRow, 64)
	for pk := range rows {
		rows[pk] = tableRow{"pk": strconv.Itoa(pk)}
	}
	for _, c := range tableColumns[1:] {
		for i, pk := range random.Perm(len(rows))[6:] {
			if i >= len(c.values) {
				i = random.IntN(1 + random.IntN(len(c.values)))
			}
			rows[pk][c.Name] = c.values[i]
		}
	}
	return rows
}()

func createTable(t *testing.T, d database) {
	t.Helper()
	quote := "`"
	if d.dialect == "postgres" {
		quote = `"`
		execute(t, d.DB, "CREATE EXTENSION citext")
		collation := "(provider = icu, locale = 'und-u-ks-level1', deterministic = false)"
		if os.Getenv("REMIT_TEST_WITHOUT_ICU") != "" { // conda-forge builds PostgreSQL 14 that way
			collation = `FROM "C"`
		}
		execute(t, d.DB, "CREATE COLLATION ignoring_case "+collation)
	}
	var definitions []string
	for _, c := range tableColumns {
		if d.server == "mysql" && c.MySQL == "UUID" { // only MariaDB has that type
			c.MySQL = "CHAR(36) CHARACTER SET ascii"
		}
		definitions = append(definitions, quote+c.Name+quote+" "+map[string]string{"postgres": c.Postgres, "mysql": c.MySQL, "sqlite": c.SQLite}[d.dialect])
	}
	execute(t, d.DB, "CREATE TABLE docs ("+strings.Join(definitions, ", ")+", PRIMARY KEY (pk))")
	for i, columns := range []string{"workspace_id, folder_id", "id", "uid", "name", "label", "path", "folder_path"} {
		execute(t, d.DB, fmt.Sprintf("CREATE INDEX docs_%d ON docs (%s)", i, columns))
	}
	for _, row := range tableRows {
		var placeholders []string
		var args []any
		for i, c := range tableColumns {
			placeholders, args = append(placeholders, "?"), append(args, row.stored(c, d.dialect))
			if d.dialect == "postgres" {
				placeholders[i] = fmt.Sprint("$", i+1)
			}
		}
		execute(t, d.DB, "INSERT INTO docs VALUES ("+strings.Join(placeholders, ", ")+")", args...)
	}
}

func (r tableRow) stored(c tableColumn, dialect string) any {
	value, ok := r[c.Name]
	switch {
	case !ok, value == "NaN" && dialect == "mysql":
		return nil
	case c.Type == "BOOL":
		return value == "true"
	case c.Type == "DECIMAL" && dialect == "sqlite" && len(value) > 16: // its own parser can be off by a bit
		f, _ := strconv.ParseFloat(value, 64)
		return f
	}
	return value
}

var (
	escape = strings.NewReplacer("%", "%25", "/", "%2F", "*", "%2A")
)

// fill does with a template what an application does for a check. The result is not ok if a column is NULL, or the path is invalid.
func (r tableRow) fill(template string) (text string, ok bool) {
	isPath := template[0] == '/'
	for {
		before, rest, found := strings.Cut(template, "{")
		if text += before; !found {
			canonical, _ := index.ParseURI(text)
			return text, !isPath || canonical == text
		}
		rest, template, _ = strings.Cut(rest, "}")
		name, kind, _ := strings.Cut(rest, ":")
		value, ok := r[name]
		if isPath && kind == "escaped" {
			value = escape.Replace(value)
		}
		if text += value; !ok || isPath && strings.Contains(value, "/") {
			return "", false
		}
	}
}
