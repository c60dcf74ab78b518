package searchfilter

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
)

// maxExactInteger is the largest integer to which no other one rounds as a double.
const maxExactInteger = 1<<53 - 1

// qdrant writes the filters of Qdrant's REST API.
type qdrant struct{}

// maxClauses bounds the cost of a search. Qdrant has no such limit by default, but can test each clause for each point.
func (qdrant) maxClauses() int { return 2000 }

func (qdrant) constant(isTrue bool) condition {
	if isTrue {
		return comparison(object{"must": []object{}})
	}
	return comparison(object{"has_id": []int{}})
}

func (qdrant) allOf(conditions []condition) condition {
	bodies, clauses := bodiesOf(conditions)
	return condition{object{"must": bodies}, clauses}
}

func (qdrant) anyOf(conditions []condition) condition {
	if len(conditions) == 1 {
		return conditions[0]
	}
	bodies, clauses := bodiesOf(conditions)
	return condition{object{"should": bodies}, clauses}
}

func (qdrant) except(required []condition, excluded condition) condition {
	bodies, clauses := bodiesOf(required)
	return condition{object{"must": bodies, "must_not": []object{excluded.body}}, clauses + excluded.clauses}
}

// exists also tests the type where any Qdrant can. A payload has no schema, and "7" would pass a filter that excludes 7.
func (s qdrant) exists(f field) condition {
	switch f.kind {
	case accessv1.ColumnType_INT, accessv1.ColumnType_DECIMAL:
		return comparison(object{"key": f.name, "range": object{"gte": -math.MaxFloat64}})
	case accessv1.ColumnType_BOOL:
		return s.in(f, []string{"true", "false"})
	default:
		isEmpty := object{"is_empty": object{"key": f.name}}
		return comparison(object{"must_not": []object{isEmpty}})
	}
}

func (s qdrant) in(f field, values []string) condition {
	switch f.kind {
	case accessv1.ColumnType_BOOL: // which a list cannot have
		return s.anyOf(convert.All(values, func(value string) condition { return s.match(f, "value", value == "true") }))
	case accessv1.ColumnType_INT:
		return s.match(f, "any", convert.All(values, func(value string) json.Number { return json.Number(value) }))
	default:
		return s.match(f, "any", values)
	}
}

func (s qdrant) hasReserved(f field) condition {
	const lastControl = 0x9f
	var characters []condition
	for r := range rune(lastControl + 1) {
		if r == '/' || r == '*' || index.IsControl(r) {
			characters = append(characters, s.match(f, "substring", string(r)))
		}
	}
	// The empty prefix is that of all text. Without this, the number 7 would pass a filter that excludes "7".
	isNoText := comparison(object{"must_not": []object{s.hasPrefix(f, "").body}})
	return s.anyOf(append(characters, isNoText))
}

func (s qdrant) hasPrefix(f field, prefix string) condition {
	return s.match(f, "prefix", prefix)
}

func (qdrant) match(f field, kind string, value any) condition {
	return comparison(object{"key": f.name, "match": object{kind: value}})
}

func (qdrant) underPattern(f field, pattern string) (condition, error) {
	return condition{}, fmt.Errorf("a grant on %s has a wildcard, which cannot match the path in the field %s: "+
		"limit the filter with below, or give each segment its own column", pattern, f.name)
}

func (qdrant) within(f field, b bound) (condition, error) {
	if f.kind == accessv1.ColumnType_INT {
		n, err := strconv.ParseInt(b.number, 10, 64)
		if err != nil || n > maxExactInteger || n < -maxExactInteger {
			return condition{}, fmt.Errorf("a condition compares the field %s with %s, and ranges are exact only below 2^53: use a coarser unit",
				f.name, b.number)
		}
	}
	return comparison(object{"key": f.name, "range": object{b.operator(): json.Number(b.number)}}), nil
}

func (qdrant) root(c condition, _ []string) object {
	if _, isFilter := c.body["must"]; isFilter {
		return c.body
	}
	return object{"must": []object{c.body}}
}
