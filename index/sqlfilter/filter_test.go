package sqlfilter

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

func parseFilter(t *testing.T, text string) Filter {
	t.Helper()
	f := Filter{Tree: new(accessv1.Expression)}
	if err := prototext.Unmarshal([]byte(text), f.Tree); err != nil {
		t.Fatal(err)
	}
	return f
}

// What a filter selects is tested in scripts/tests/databases.
func TestFilterPlaceholders(t *testing.T) {
	const tagText = `CASE WHEN octet_length(concat("tag")) <> octet_length("tag"::text) AND pg_typeof("tag") <> 'bool'::regtype ` +
		`OR pg_typeof("tag") IN ('json'::regtype, 'jsonb'::regtype) AND ascii("tag"::text) IN (34, 110) THEN concat('` + castDiffers +
		`', pg_typeof("tag"))::int::text ELSE "tag"::text END COLLATE "C"`
	f := parseFilter(t, `operator: OR operands: [
		{operator: IN columns {name: "d.id" type: INT} values: ["7", "8"]}, {operator: IN columns {name: "tag" type: TEXT} values: "'?"}]`)
	for got, want := range map[string]string{
		fmt.Sprintln(f.Postgres("$9")): `("d"."id" = ANY($9::bigint[]) OR "tag"::text = $10::text AND COALESCE(` + tagText + ` = $10::text, false)) [{"7","8"} '?]`,
		fmt.Sprintln(f.Postgres("?")):  `("d"."id" = ANY(?::bigint[]) OR "tag"::text = ?::text AND COALESCE(` + tagText + ` = ?::text, false)) [{"7","8"} '? '?]`,
		fmt.Sprintln(f.MySQL()):        "(`d`.`id` IN (?, ?) OR `tag` = ? AND CAST(CONVERT(CONCAT(`tag`) USING utf8mb4) AS BINARY) = ?) [7 8 '? '?]",
		fmt.Sprintln(f.SQLite("?2")):   "(`d`.`id` IN (?2, ?3) OR `tag` = ?4 AND (CAST(`tag` AS TEXT) COLLATE BINARY = ?5) IS TRUE) [7 8 '? '?]",
	} {
		if got != want+" <nil>\n" {
			t.Errorf("got  %swant %s", got, want)
		}
	}
}

func TestFilterRejectsWhatItDoesNotKnow(t *testing.T) {
	const id, tag = ` columns {name: "id" type: INT} `, ` columns {name: "tag" type: TEXT} `
	for tree, want := range map[string]string{
		``: "unknown operator",
		`operator: OR operands: [{operator: ALWAYS}, {operator: 99}]`:    "unknown operator 99",
		`operator: NOT_NULL columns {name: "id" type: 99}`:               "unknown type 99",
		`operator: NOT_NULL columns {name: "a\"b" type: INT}`:            "invalid column name",
		`operator: LESS columns {name: "n" type: DECIMAL} values: "NaN"`: `invalid value "NaN"`,
		`operator: AND`:                                 "malformed AND",
		`operator: NOT_IN` + id:                         "malformed NOT_IN",
		`operator: NOT_IN values: "1"` + id + tag:       "malformed NOT_IN",
		`operator: LESS values: "1"` + tag:              "malformed LESS",
		`operator: EQUAL` + id:                          "malformed EQUAL",
		`operator: IN values: "x"` + id:                 `invalid value "x"`,
		`operator: IN values: ["1", "\x1f"]` + id + tag: "invalid value",
		`operator: NOT_UNDER values: "a"` + tag:         `invalid value "a"`,
	} {
		if where, _, err := parseFilter(t, tree).MySQL(); where != "" || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %q and %v, want %s", tree, where, err, want)
		}
	}
}
