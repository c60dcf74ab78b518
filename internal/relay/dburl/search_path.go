package dburl

import (
	"strings"

	"github.com/remit-io/remit/server/lazyregexp"
)

// pathParameters are those of Prisma, of JDBC and Django, of Rails, and of PostgreSQL.
var pathParameters = []string{"schema", "currentschema", "schema_search_path", "search_path"}

// A SearchPath is where a URL makes the application look for a table whose name has no schema.
type SearchPath struct {
	// Parameter is the one that has it.
	Parameter string
	// Schemas can have "$user".
	Schemas []string
	// IsDeclaration means that a framework keeps its tables there. PostgreSQL's own setting says less: it can be meant for other objects.
	IsDeclaration bool
}

// SearchPaths returns one for each parameter that has any.
func (u *URL) SearchPaths() (paths []SearchPath) {
	if schema := u.settings["schema"]; schema != "" { // Prisma quotes it
		paths = append(paths, SearchPath{Parameter: "schema", Schemas: []string{schema}, IsDeclaration: true})
	}
	add := func(parameter, list string, isDeclaration bool) {
		if schemas := splitIdentifiers(list); len(schemas) > 0 {
			paths = append(paths, SearchPath{Parameter: parameter, Schemas: schemas, IsDeclaration: isDeclaration})
		}
	}
	_, inOptions := cutSearchPath(u.settings["options"])
	add("currentSchema", u.settings["currentschema"], true)
	add("schema_search_path", u.settings["schema_search_path"], true)
	add("search_path", u.settings["search_path"], false)
	add("options", inOptions, false)
	return paths
}

// OutboxSearchPath returns the parameter by which an earlier release selected an outbox, or nothing.
func (u *URL) OutboxSearchPath() string { return u.settings["search_path"] }

// identifier also takes single quotes, because Rails puts its value into a SET statement.
var identifier = lazyregexp.New(`"((?:[^"]|"")*)"|'([^']*)'|([^,\s]+)`)

func splitIdentifiers(list string) (names []string) {
	for _, match := range identifier.FindAllStringSubmatch(list, -1) {
		names = append(names, strings.ReplaceAll(match[1], `""`, `"`)+match[2]+strings.Map(lowerASCII, match[3]))
	}
	return names
}

// lowerASCII folds a letter as PostgreSQL does in a UTF-8 database.
func lowerASCII(r rune) rune {
	if 'A' <= r && r <= 'Z' {
		return r - 'A' + 'a'
	}
	return r
}

// searchPathOption has the three spellings that the server accepts. A backslash escapes a space.
var searchPathOption = lazyregexp.New(`(?s)(?:^|\s)(?:-c\s*|--)(?i:search[_-]path)=((?:[^\s\\]|\\.)*)`)

// cutSearchPath returns the other options, and the value that counts.
func cutSearchPath(options string) (rest, path string) {
	for _, match := range searchPathOption.FindAllStringSubmatch(options, -1) {
		path = backslashEscape.ReplaceAllString(match[1], "$1")
	}
	return strings.TrimSpace(searchPathOption.ReplaceAllString(options, "")), path
}
