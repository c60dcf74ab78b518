package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// Preflight fails if Install would, and lists why. It reads only the catalog, because a trial run would block the application's writes.
//
// A user that is evidently not meant to install the mapping, such as a read-only one in CI, gets warnings about its privileges instead.
func (d *Database) Preflight(ctx context.Context, in *Installation) (warnings []string, err error) {
	problems, err := d.conflicts(ctx, in)
	if err != nil {
		return nil, err
	}
	who, err := d.readInstaller(ctx, in)
	if err != nil {
		return nil, err
	}
	missing, err := d.missingPrivileges(ctx, in, who.role)
	if err != nil {
		return nil, err
	}
	if !who.isCurrentUser {
		warnings = append(warnings, fmt.Sprintf("this user lacks the privileges to install the mapping: do that as %s, the owner of the installed mapping", who.role))
	}
	for _, privilege := range missing {
		message := fmt.Sprintf("the user %s lacks privileges to install the mapping: %s", who.role, privilege)
		if who.isMeant {
			problems = append(problems, message)
		} else {
			warnings = append(warnings, message)
		}
	}
	if len(problems) > 0 {
		return warnings, errors.New(strings.Join(problems, "\n"))
	}
	return warnings, nil
}

// withTables starts a query in which tables has each table that gets a trigger, with its partitions. $1 are the triggers as JSON.
const withTables = `
	WITH RECURSIVE tables (oid) AS (
		SELECT format('%I.%I', schema, name)::regclass::oid FROM jsonb_to_recordset($1::jsonb) t (schema text, name text)
		UNION ALL
		SELECT inhrelid FROM pg_inherits JOIN tables ON inhparent = tables.oid)`

// conflicts lists what keeps any user from installing the mapping.
func (d *Database) conflicts(ctx context.Context, in *Installation) (all []string, err error) {
	err = d.query(ctx, into(&all), withTables+`
		SELECT ARRAY(
			SELECT format('%s is mapped both by itself and as a partition: use only the partitioned table, or only its partitions', oid::regclass)
			FROM tables
			GROUP BY oid
			HAVING count(*) > 1
			UNION
			SELECT format('%s already has a trigger with the name %I: rename it, or change --mapping-schema', tgrelid::regclass, tgname)
			FROM pg_trigger
			JOIN pg_proc p ON p.oid = tgfoid
			WHERE tgrelid IN (TABLE tables) AND tgname = $2 AND NOT starts_with(p.proname, 'mapping_mark_'))`, asJSON(in.triggers), d.schema)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(d.schema, "pg_") {
		all = append(all, fmt.Sprintf("PostgreSQL reserves the name of the schema %s: change --mapping-schema", d.schema))
	}
	installed, err := d.installedMappings(ctx)
	if own := installed[d.schema]; own.isReadable && own.name != in.mapping.Name {
		all = append(all, fmt.Sprintf("the schema %s has a mapping with another name, %q: keep that name, or use another --mapping-schema", d.schema, own.name))
	}
	return all, err
}

// An installer is the role that would run Install: the current user, unless another one owns the installed mapping.
type installer struct {
	role          string
	isCurrentUser bool
	// isMeant is false if nothing is installed, and the role neither owns a mapped table nor can create anything for the mapping.
	isMeant bool
}

func (d *Database) readInstaller(ctx context.Context, in *Installation) (who installer, err error) {
	err = d.query(ctx, into(&who.role, &who.isCurrentUser, &who.isMeant), withTables+`,
		installed (owner) AS (
			SELECT c.relowner
			FROM pg_class c
			JOIN pg_namespace s ON s.oid = c.relnamespace
			WHERE s.nspname = $2 AND c.relname = 'mapping_file'),
		other (name) AS (SELECT pg_get_userbyid(owner) FROM installed WHERE NOT pg_has_role(owner, 'USAGE'))
		SELECT coalesce((TABLE other), current_user)::text,
			NOT EXISTS (TABLE other),
			EXISTS (TABLE installed)
				OR has_database_privilege(current_database(), 'CREATE')
				OR EXISTS (SELECT FROM pg_namespace WHERE nspname = $2 AND has_schema_privilege(oid, 'CREATE'))
				OR EXISTS (SELECT FROM tables JOIN pg_class USING (oid) WHERE pg_has_role(relowner, 'USAGE'))`, asJSON(in.triggers), d.schema)
	return who, err
}

// missingPrivileges has a clause for each kind of statement in install.sql.tmpl, and for the reads of Prepare.
func (d *Database) missingPrivileges(ctx context.Context, in *Installation, role string) (all []string, err error) {
	err = d.query(ctx, into(&all), withTables+`,
		own_schema (oid) AS (SELECT oid FROM pg_namespace WHERE nspname = $2::name),
		mapped AS (
			SELECT c.oid::regclass AS name, c.relowner::regrole AS owner, c.relispartition, c.relrowsecurity AND c.relforcerowsecurity AS hides_rows,
				g.tgenabled
			FROM tables
			JOIN pg_class c USING (oid)
			LEFT JOIN pg_trigger g ON g.tgrelid = c.oid AND g.tgname = $2)
		SELECT ARRAY(
			SELECT format('it must own the table %s to enable its trigger, so connect as %s or as a member of that role', name, owner)
			FROM mapped
			WHERE tgenabled IS DISTINCT FROM 'A' AND NOT pg_has_role($3::name, owner, 'USAGE')
			UNION ALL
			SELECT format('run GRANT TRIGGER ON %s TO %I', name, $3)
			FROM mapped
			WHERE tgenabled IS NULL AND pg_has_role($3, owner, 'USAGE') AND NOT has_table_privilege($3, name, 'TRIGGER')
			UNION ALL
			SELECT format('to let it lock the table, run GRANT UPDATE ON %s TO %I', name, $3)
			FROM mapped
			WHERE (tgenabled = 'A' OR pg_has_role($3, owner, 'USAGE'))
				AND NOT relispartition AND NOT has_table_privilege($3, name,
					'UPDATE, DELETE, TRUNCATE' || CASE WHEN current_setting('server_version_num')::int >= 170000 THEN ', MAINTAIN' ELSE '' END)
			UNION ALL
			SELECT format('run CREATE SCHEMA %I AUTHORIZATION %I, or grant it CREATE on the database', $2, $3)
			WHERE NOT EXISTS (TABLE own_schema) AND NOT has_database_privilege($3, current_database(), 'CREATE')
			UNION ALL
			SELECT format('run GRANT USAGE, CREATE ON SCHEMA %I TO %I', $2, $3)
			FROM own_schema
			WHERE NOT (has_schema_privilege($3, oid, 'USAGE') AND has_schema_privilege($3, oid, 'CREATE'))
			UNION ALL
			SELECT format('run ALTER FUNCTION %I.%I OWNER TO %I', $2, proname, $3)
			FROM pg_proc
			WHERE pronamespace IN (TABLE own_schema) AND (starts_with(proname, 'mapping_') OR proname = 'freshness')
				AND NOT pg_has_role($3, proowner, 'USAGE')
			UNION ALL
			SELECT format('run ALTER TABLE %I.%I OWNER TO %I', $2, relname, $3)
			FROM pg_class
			WHERE relnamespace IN (TABLE own_schema) AND NOT pg_has_role($3, relowner, 'USAGE')
				AND (relname = 'mapping_links' OR (relname = 'mapping_state' AND NOT has_table_privilege($3, oid, 'INSERT')))
			UNION ALL
			SELECT format('run GRANT SELECT ON %s TO %I', name, $3)
			FROM mapped
			WHERE NOT relispartition AND NOT has_any_column_privilege($3, name, 'SELECT')
			UNION ALL
			SELECT format('%s forces row-level security, so run ALTER ROLE %I BYPASSRLS', name, $3)
			FROM mapped, pg_roles
			WHERE NOT relispartition AND hides_rows AND rolname = $3 AND NOT (rolbypassrls OR rolsuper)
			UNION ALL
			SELECT format('run GRANT USAGE ON LANGUAGE plpgsql TO %I', $3)
			WHERE NOT has_language_privilege($3, 'plpgsql', 'USAGE'))`, asJSON(in.triggers), d.schema, role)
	return all, err
}
