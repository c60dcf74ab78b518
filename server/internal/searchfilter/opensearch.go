package searchfilter

import (
	"slices"
	"strings"
	"unicode"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// maxTerms is the default of OpenSearch's index.max_terms_count.
const maxTerms = 65_536

// openSearch writes OpenSearch's query DSL. All values are strings, which it converts exactly, so no client's JSON parser can round one.
type openSearch struct{}

// maxClauses leaves room for the application's own query within Lucene's 1,024. A comparison counts twice there, because it can use either
// the index or the doc values.
func (openSearch) maxClauses() int { return 400 }

func (openSearch) constant(isTrue bool) condition {
	if isTrue {
		return comparison(object{"match_all": object{}})
	}
	return comparison(object{"match_none": object{}})
}

func (openSearch) allOf(conditions []condition) condition {
	bodies, clauses := bodiesOf(conditions)
	return condition{object{"bool": object{"filter": bodies}}, clauses}
}

func (openSearch) anyOf(conditions []condition) condition {
	if len(conditions) == 1 {
		return conditions[0]
	}
	bodies, clauses := bodiesOf(conditions)
	return condition{object{"bool": object{"should": bodies, "minimum_should_match": 1}}, clauses}
}

func (openSearch) except(required []condition, excluded condition) condition {
	bodies, clauses := bodiesOf(required)
	return condition{object{"bool": object{"filter": bodies, "must_not": []object{excluded.body}}}, clauses + excluded.clauses}
}

func (openSearch) exists(f field) condition {
	return comparison(object{"exists": object{"field": f.name}})
}

func (s openSearch) in(f field, values []string) condition {
	var lists []condition
	for chunk := range slices.Chunk(values, maxTerms) {
		lists = append(lists, comparison(object{"terms": object{f.name: chunk}}))
	}
	return s.anyOf(lists)
}

func (s openSearch) hasReserved(f field) condition {
	return s.matches(f, ".*[/*\u0000-\u001f\u007f-\u009f].*")
}

func (openSearch) hasPrefix(f field, prefix string) condition {
	return comparison(object{"prefix": object{f.name: prefix}})
}

func (s openSearch) underPattern(f field, pattern string) (condition, error) {
	var expression strings.Builder
	for _, r := range pattern {
		switch {
		case string(r) == index.Wildcard:
			expression.WriteString("[^/]+")
		case r == '/' || unicode.IsLetter(r) || unicode.IsDigit(r): // an escaped letter would be a class, such as \d
			expression.WriteRune(r)
		default:
			expression.WriteString(`\` + string(r))
		}
	}
	return s.matches(f, expression.String()+"(/.*)?"), nil
}

func (openSearch) matches(f field, expression string) condition {
	return comparison(object{"regexp": object{f.name: expression}})
}

func (openSearch) within(f field, b bound) (condition, error) {
	// Lucene sorts -0.0 before 0.0, so both must be on the same side of the bound.
	isBelowZeros := b.isUpper != b.isAllowed
	if f.kind == accessv1.ColumnType_DECIMAL && b.number == "0" && isBelowZeros {
		b.number = "-0.0"
	}
	return comparison(object{"range": object{f.name: object{b.operator(): b.number}}}), nil
}

// root adds a clause that selects everything, but makes the search fail if a field has the type text. OpenSearch gives that type to a string
// by default, and then compares its words: the folder "Legal-2" would match a filter for "legal". A random score needs a field's doc
// values, which text lacks. It is never computed, because filters are not scored.
func (openSearch) root(c condition, fields []string) object {
	if len(fields) == 0 {
		return c.body
	}
	functions := make([]object, len(fields))
	for i, name := range fields {
		functions[i] = object{"random_score": object{"seed": 0, "field": name}}
	}
	requireDocValues := object{"function_score": object{"functions": functions}}
	return object{"bool": object{"filter": []object{c.body, requireDocValues}}}
}
