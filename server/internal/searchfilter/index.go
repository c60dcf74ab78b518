// Package searchfilter renders a list filter as JSON for a search index. The result selects exactly the documents whose rows the filter
// selects, if their fields have the types that docs/reference/list-filter.md prescribes. What a store cannot express is an error.
package searchfilter

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/problem"
)

const (
	maxFieldBytes = 256
	// maxBytes is what clients expect of the largest list filter. JSON's escapes can make one longer than its values.
	maxBytes = 20 << 20
)

var stores = map[string]store{"opensearch": openSearch{}, "qdrant": qdrant{}}

// An Index is where an application searches: a store, and the fields of a table's columns in it.
type Index struct {
	name   string
	store  store
	fields map[string]string // by column
}

// ParseIndex validates the description of an index for a table with these columns.
func ParseIndex(described *accessv1.SearchIndex, columns []string) (*Index, error) {
	x := &Index{name: described.Store, store: stores[described.Store], fields: map[string]string{}}
	if x.store == nil {
		return nil, invalid("unknown store %.64q: expected opensearch or qdrant", described.Store)
	}
	for _, column := range slices.Sorted(maps.Keys(described.Fields)) {
		if !slices.Contains(columns, column) {
			return nil, invalid("no template has the column %.64q: name the fields of %s", column, strings.Join(columns, ", "))
		}
	}
	columnOf := map[string]string{}
	for _, column := range columns {
		name, isRenamed := described.Fields[column]
		if !isRenamed {
			name = column
		}
		if !isFieldName(name) {
			return nil, invalid("invalid field %.64q for the column %s: expected up to %d letters, digits, _ and -, with dots as in metadata.page_id",
				name, column, maxFieldBytes)
		}
		if name == "_id" && x.store == (openSearch{}) { // which fails for the empty string, and so only for some principals
			return nil, invalid("the column %s cannot use OpenSearch's _id: store it in a field of its own", column)
		}
		if other, isTaken := columnOf[name]; isTaken {
			return nil, invalid("the columns %s and %s both have the field %s: give each its own", other, column, name)
		}
		columnOf[name] = column
		x.fields[column] = name
	}
	return x, nil
}

func invalid(format string, values ...any) error {
	return problem.SearchIndexWrong.With(fmt.Sprintf(format, values...))
}

// isFieldName accepts only what both stores read literally. In OpenSearch, * is a wildcard. In Qdrant, [] selects an array's elements.
func isFieldName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
	for part := range strings.SplitSeq(name, ".") {
		if part == "" || strings.Trim(part, allowed) != "" {
			return false
		}
	}
	return len(name) <= maxFieldBytes
}

// Render returns the JSON of a filter on the table's columns. It fails with FILTER_TOO_LARGE if the store would not accept that.
func (x *Index) Render(filter *accessv1.Expression) (string, error) {
	r := &renderer{index: x, used: map[string]bool{}}
	rendered, err := r.expression(filter)
	if err != nil {
		return "", err
	}
	if limit := x.store.maxClauses(); rendered.clauses > limit {
		return "", problem.FilterTooLarge.With(limit, "clauses")
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(x.store.root(rendered, slices.Sorted(maps.Keys(r.used)))); err != nil {
		return "", err
	}
	if text.Len() > maxBytes {
		return "", problem.FilterTooLarge.With(maxBytes, "bytes")
	}
	return strings.TrimSuffix(text.String(), "\n"), nil
}

// Nothing returns the JSON of a filter that selects no document.
func (x *Index) Nothing() (string, error) {
	return x.Render(&accessv1.Expression{Operator: accessv1.Operator_NEVER})
}
