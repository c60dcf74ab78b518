package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/dburl"
)

// A URL never changes what a mapping means, because its digest and its relays would then depend on who has installed it. So where the URL
// leads the application to other tables than the mapping's, the file must say which are meant.

// CheckDeclaredSchemas fails if the URL puts the application's tables into another schema than the mapping does. It needs no database.
func CheckDeclaredSchemas(m *mapping.Mapping, paths []dburl.SearchPath) error {
	tables := unqualifiedTables(m)
	if len(tables) == 0 {
		return nil
	}
	for _, path := range paths {
		mayHaveSchema := slices.Contains(path.Schemas, m.Schema) || slices.Contains(path.Schemas, "$user")
		if path.IsDeclaration && !mayHaveSchema {
			return otherSchemaError(m, path, path.Schemas[0], tables[0])
		}
	}
	return nil
}

// CheckSearchPaths is CheckDeclaredSchemas, and also fails if a path leads to another table with the name of a mapped one.
func (d *Database) CheckSearchPaths(ctx context.Context, m *mapping.Mapping, paths []dburl.SearchPath) error {
	if err := CheckDeclaredSchemas(m, paths); err != nil {
		return err
	}
	for _, path := range paths {
		var schema, table string
		err := d.query(ctx, into(&schema, &table), `
			SELECT nspname::text, relname::text
			FROM (
				SELECT DISTINCT ON (c.relname) s.nspname, c.relname
				FROM json_array_elements_text($1::json) WITH ORDINALITY path (schema, place)
				JOIN pg_namespace s ON s.nspname = CASE path.schema WHEN '$user' THEN current_user ELSE path.schema::name END
				JOIN pg_class c ON c.relnamespace = s.oid
				WHERE c.relname IN (SELECT json_array_elements_text($2::json)::name)
				ORDER BY c.relname, path.place) found
			WHERE nspname <> $3::name
			ORDER BY relname
			LIMIT 1`, asJSON(path.Schemas), asJSON(unqualifiedTables(m)), m.Schema)
		if err != nil {
			return err
		}
		if schema != "" {
			return otherSchemaError(m, path, schema, table)
		}
	}
	return nil
}

func unqualifiedTables(m *mapping.Mapping) []string {
	names := []string{} // an array in JSON
	for _, table := range m.Tables {
		for _, name := range table.Reads() {
			if !strings.Contains(name, ".") {
				names = append(names, name)
			}
		}
	}
	return names
}

func otherSchemaError(m *mapping.Mapping, path dburl.SearchPath, schema, table string) error {
	return fmt.Errorf("the database URL's parameter %s selects the schema %q, but the mapping reads %s from the schema %q: "+
		`put "schema: %s" into the mapping, write its tables as SCHEMA.TABLE, or correct the URL`, path.Parameter, schema, table, m.Schema, schema)
}
