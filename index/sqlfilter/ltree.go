package sqlfilter

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
)

// maxLabel is how long a label can be. From PostgreSQL 16 on, it is 1,000.
const maxLabel = 255

// Ltree returns a condition on an ltree column of PostgreSQL that holds what [LtreePath] returns. It has one argument,
// however many patterns there are. An index with gist serves it, also for wildcards.
func Ltree(column string, patterns []string, placeholder string) (where string, args []any) {
	where = matches(column, valid(patterns), func(queries string) string {
		args = []any{queries}
		return placeholder
	})
	return where, args
}

// matches returns a condition that is true if one of the patterns covers the column's resource.
func matches(column string, patterns []string, bind func(string) string) string {
	var queries []string
	for _, pattern := range patterns {
		query := ""
		for _, segment := range segments(pattern) {
			if segment == index.Wildcard {
				query += "*{1}."
			} else {
				query += label(segment) + "."
			}
		}
		queries = append(queries, `"`+query+`*"`)
	}
	return column + " ~ ANY(" + bind("{"+strings.Join(queries, ",")+"}") + "::lquery[])"
}

// isBelow returns conditions of which one is true if the column's resource is on or below one of the resources. They
// compare texts, since PostgreSQL looks for an ltree in a list one by one.
func isBelow(column string, resources []string, bind func(string) string) (parts []string) {
	lists := map[int][]string{} // by the number of segments
	for _, resource := range resources {
		n := len(segments(resource))
		lists[n] = append(lists[n], LtreePath(resource))
	}
	for _, n := range slices.Sorted(maps.Keys(lists)) {
		list, _ := json.Marshal(lists[n]) // texts never fail
		// No label is "_". With it, the root has one, too: subltree takes no path without any.
		above := fmt.Sprintf("subltree(%s || '_', 0, %d)::text", column, n)
		parts = append(parts, above+" IN (SELECT json_array_elements_text("+bind(string(list))+"::json))")
	}
	return parts
}

// LtreePath returns what an ltree column has to hold for a resource: "/project/4-5" becomes "project.4_2d5". No two
// resources have the same path.
//
// Letters and digits of ASCII stay as they are. "_" becomes "__", and any other byte "_" and its two hexadecimal
// digits. If that makes a segment longer than 255 characters, it becomes "_h" and its SHA-256 in hexadecimal digits. An
// index refuses paths of more than about 4,000 characters.
func LtreePath(resource string) string {
	labels := segments(resource)
	for i, segment := range labels {
		labels[i] = label(segment)
	}
	return strings.Join(labels, ".")
}

func label(segment string) string {
	var b strings.Builder
	for _, c := range []byte(segment) {
		switch {
		case '0' <= c && c <= '9', 'A' <= c && c <= 'Z', 'a' <= c && c <= 'z':
			b.WriteByte(c)
		case c == '_':
			b.WriteString("__")
		default:
			fmt.Fprintf(&b, "_%02x", c)
		}
	}
	if b.Len() > maxLabel {
		return fmt.Sprintf("_h%x", sha256.Sum256([]byte(segment)))
	}
	return b.String()
}
