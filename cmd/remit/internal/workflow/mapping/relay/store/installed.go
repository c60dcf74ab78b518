package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
)

// OneMappingAdvice completes every warning about a second mapping of a project.
const OneMappingAdvice = "an authorizer covers only one mapping, and can allow what another has just revoked: " +
	"merge them into one, or check their resources with an authorizer for each"

// An installedMapping is one of the mappings in the database.
type installedMapping struct {
	// isReadable is false if the user lacks the privileges to read the other fields.
	isReadable bool
	name       string
	// project is empty until the file or a first load names it.
	project string
}

// installedMappings returns them by schema.
func (d *Database) installedMappings(ctx context.Context) (map[string]installedMapping, error) {
	var schemas []string
	err := d.query(ctx, into(&schemas), `
		SELECT ARRAY(
			SELECT s.nspname::text
			FROM pg_proc p
			JOIN pg_namespace s ON s.oid = p.pronamespace
			WHERE p.proname = 'mapping_fingerprint')`)
	if err != nil {
		return nil, err
	}
	all := map[string]installedMapping{}
	for _, schema := range schemas {
		var m installedMapping
		err := New(d.pool, schema).query(ctx, into(&m.isReadable, &m.name, &m.project), `
			SELECT true, coalesce(content ->> 'name', ''), coalesce(nullif(content ->> 'project', ''), progress ->> 'project', '')
			FROM mapping_file, mapping_state`)
		if err != nil && code(err) != insufficientPrivilege && code(err) != undefinedTable {
			return nil, err
		}
		all[schema] = m
	}
	return all, nil
}

// coverageWarnings says whether a file that is installed into a schema may be the second mapping of its project.
func coverageWarnings(schema string, f *mapping.File, installed map[string]installedMapping) (warnings []string) {
	project := cmp.Or(f.Project, installed[schema].project)
	for _, name := range slices.Sorted(maps.Keys(installed)) {
		other := installed[name]
		switch {
		case name == schema:
		case project == "" || other.project == "":
			warnings = append(warnings, fmt.Sprintf("the schema %s has another mapping; if both feed one project, %s", name, OneMappingAdvice))
		case project == other.project:
			warnings = append(warnings, fmt.Sprintf("the schema %s has another mapping of project %q, but %s", name, project, OneMappingAdvice))
		}
	}
	// A name only serves to tell the mappings of a project apart. From the first load on, the relay knows whether there are several.
	if len(warnings) == 0 && f.Name != "" && installed[schema].project == "" {
		return []string{fmt.Sprintf("the mapping has the name %q; if another database feeds its project too, %s", f.Name, OneMappingAdvice)}
	}
	return warnings
}
