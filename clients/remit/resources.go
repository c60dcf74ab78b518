package remit

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/index/sqlfilter"
)

var escape = strings.NewReplacer("%", "%25", "/", "%2F", "*", "%2A")

// Resource builds a resource path with one segment for each name, escaping special characters:
// Resource("files", "a/b") is /files/a%2Fb. If a name is empty, "." or "..", the result is a path that every
// call rejects, never the parent resource.
func Resource(names ...string) string {
	var path strings.Builder
	for _, name := range names {
		path.WriteString("/" + escape.Replace(name))
	}
	if len(names) == 0 || names[len(names)-1] == "" { // remit ignores one slash at the end
		path.WriteByte('/')
	}
	return path.String()
}

// A List describes the resources on which a subject has a permission. Its Postgres, SQLite and Ltree methods
// convert it to an SQL condition:
//
//	where, args := list.Postgres("documents.path", "$1")
//	rows, err := db.QueryContext(ctx, "SELECT title FROM documents WHERE "+where, args...)
type List struct{ sqlfilter.List }

// Covers reports whether the subject has the permission on a resource. It reads the whole list, so for many resources, use [List.Matcher].
func (l List) Covers(resource string) bool {
	uri, err := index.ParseURI(resource)
	if err != nil {
		return false
	}
	nearest := ""
	for _, closed := range l.Closed {
		if len(closed) > len(nearest) && index.Covers(closed, uri) {
			nearest = closed
		}
	}
	return slices.ContainsFunc(l.Resources, func(pattern string) bool {
		return index.Covers(pattern, uri) && strings.HasPrefix(pattern+"/", nearest+"/")
	})
}
