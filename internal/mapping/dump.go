package mapping

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// A Dump is all that the rules of a source read, for a connection that belongs to another process.
type Dump struct {
	Types []uint32
	Rows  [][]*string
}

// DumpSQL returns a query for the source's Dump as JSON.
func (s *Source) DumpSQL() string {
	var outputs, types, texts []string
	for i, sql := range s.selected {
		if sql == nowSQL { // a test's transaction can be long
			sql = strings.Replace(nowSQL, "now()", "statement_timestamp()", 1)
		}
		outputs = append(outputs, fmt.Sprintf("%s AS c%d", sql, i))
		// As in a result's description, coalesce has the base type of a domain, and concat writes a boolean as t or f.
		types = append(types, fmt.Sprintf("pg_typeof(coalesce(c%d, NULL))::oid::bigint", i))
		texts = append(texts, fmt.Sprintf(`CASE WHEN num_nonnulls(c%d) > 0 THEN concat(c%[1]d) COLLATE "C" END`, i))
	}
	dump := fmt.Sprintf("SELECT json_build_object('Types', min(ARRAY[%s]), 'Rows', json_agg(ARRAY[%s])) FROM (SELECT %s FROM %s t%s) r",
		strings.Join(types, ", "), strings.Join(texts, ", "), strings.Join(outputs, ", "), s.Watches[0].Relation.SQL(), s.joins)
	if s.hasAmbiguousLiteral() {
		dump = parsedLater(dump)
	}
	return s.mapping.Times.around(dump)
}

func (s *Source) hasAmbiguousLiteral() bool {
	return slices.ContainsFunc(s.outputs, func(e expression) bool {
		return slices.ContainsFunc(e.needs, func(need *timeNeed) bool { return need.isOfLiteral })
	})
}

// parsedLater has PostgreSQL parse a query for JSON only when it is evaluated, and so under the settings of that moment. query_to_xml is
// the only way to do that within a SELECT. The result is in hex, which XML does not escape.
func parsedLater(query string) string {
	inHex := "SELECT encode(convert_to((" + query + ")::text, 'UTF8'), 'hex') AS hex"
	document := "query_to_xml(" + Literal(inHex) + ", false, true, '')::text"
	return "convert_from(decode(split_part(split_part(" + document + ", '<hex>', 2), '</hex>', 1), 'hex'), 'UTF8')::json"
}

// EvaluateDump returns all rows by key.
func (s *Source) EvaluateDump(d Dump) (map[string]*Row, error) {
	r, all := result{Source: s, types: pgtype.NewMap()}, map[string]*Row{}
	for _, oid := range d.Types {
		r.fields = append(r.fields, pgconn.FieldDescription{DataTypeOID: oid})
	}
	for n, texts := range d.Rows {
		if len(texts) != len(s.outputs) || len(r.fields) != len(s.outputs) {
			return nil, fmt.Errorf("got %d values of %d types: expected %d", len(texts), len(r.fields), len(s.outputs))
		}
		if n == 0 {
			if err := r.checkTypes(); err != nil {
				return nil, err
			}
		}
		r.values = make([][]byte, len(texts))
		for i, text := range texts {
			if text != nil {
				r.values[i] = []byte(*text)
			}
		}
		r.addTo(all)
	}
	for _, row := range all {
		row.finish()
	}
	return all, nil
}
