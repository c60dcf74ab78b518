package store

import (
	"context"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// A trigger cannot read a virtual generated column. Its arguments are the mapped names of those, and it takes every update for a change
// of them. Unlike a search of the catalog in the trigger, that costs other tables nothing, and does not depend on the writer's snapshot.

// isArgumentSQL returns the condition that a row of pg_trigger has a name among its arguments, each of which ends with a zero byte.
func isArgumentSQL(name string) string {
	const zero = "decode('00', 'hex')"
	return "(position(" + zero + " || convert_to(" + name + ", 'UTF8') || " + zero + " IN " + zero + " || tgargs) > 0)"
}

// namesSQL returns an array of some columns' names.
func namesSQL(columns []string) string {
	literals := make([]string, len(columns))
	for i, name := range columns {
		literals[i] = mapping.Literal(name)
	}
	return arraySQL(literals...)
}

// virtualColumns returns the mapped ones. The condition on the version saves older servers the search.
func (d *Database) virtualColumns(ctx context.Context) (all []schedule.VirtualColumn, err error) {
	var c schedule.VirtualColumn
	err = d.query(ctx, each(func() { all = append(all, c) }, &c.Table, &c.Name, &c.IsWatched), `
		SELECT concat(current_schema_name, '.', current_name), name::text,
			EXISTS (SELECT FROM pg_trigger WHERE tgrelid = root AND tgname = $1 AND `+isArgumentSQL("former")+`)
		FROM mapping_tables(), unnest(names, columns) c (former, name)
		WHERE current_setting('server_version_num')::integer >= 180000
			AND (SELECT attgenerated FROM pg_attribute WHERE attrelid = root AND attname = name) = 'v'`, d.schema)
	return all, err
}
