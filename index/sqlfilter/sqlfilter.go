// Package sqlfilter renders a principal's access as one condition of a database query, so that an application reads exactly the rows
// that the principal may see. A [Filter] renders the result of GetListFilter, which is in terms of the table's own columns:
//
//	where, args, err := sqlfilter.Filter{Tree: response.Filter}.Postgres("$1")
//
// # Lists of paths
//
// The rest of the package is for a column with the whole path:
//
//	list := sqlfilter.List{Resources: resources, Closed: closed}
//	where, args := list.Postgres("documents.path", "$2")
//	rows, err := db.Query("SELECT title FROM documents WHERE year = $1 AND "+where, append([]any{year}, args...)...)
//
// [List] is what the call ListResources returns. [Postgres], [SQLite] and [Ltree] take its resources alone, as patterns.
// They are enough if you do not set accept_closed_resources. Without a pattern, the condition selects no row. A text that
// is no valid pattern adds none.
//
// The column holds the resource of each row, such as "/project/456", without a slash at the end. Its name becomes part
// of the query as it is, so never take it from a user. If the column ignores case, give an expression that does not:
// "path::text" for citext, or "path COLLATE BINARY" for NOCASE in SQLite. With COLLATE, SQLite 3.54 uses no index and
// reads the whole table, so give a large table a column without NOCASE.
//
// The placeholder is that of the first argument: "$2" is followed by "$3", and "?" by "?".
//
// The database finds the rows of up to 200 patterns in an index of the column. For more, it reads the rows below the resource that
// they have in common, and looks each one up in the list, unless it has the expression index that the list filtering guide describes.
// [Ltree] uses its index for any list.
package sqlfilter

// Postgres returns a condition on a text column of PostgreSQL, and its arguments. For an index, declare the column with
// COLLATE "C", or index it with text_pattern_ops.
func Postgres(column string, patterns []string, placeholder string) (where string, args []any) {
	return List{Resources: patterns}.Postgres(column, placeholder)
}

// SQLite returns a condition on a text column of SQLite, and its arguments. Any index of the column serves it. The
// database must be in UTF-8, as it is by default.
//
// If the query also has a range of another index, such as "id > ?", SQLite may prefer that, and read all of its
// rows. "+id > ?" keeps it from that.
func SQLite(column string, patterns []string, placeholder string) (where string, args []any) {
	return List{Resources: patterns}.SQLite(column, placeholder)
}
