package outbox

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
	"text/template"
)

//go:embed schema.sql.tmpl
var schemaTemplate string

// ValidateSchema fails unless a text is empty, or can be the name of the schema that has the tables.
func ValidateSchema(name string) error {
	const maxIdentifier = 63
	if len(name) > maxIdentifier || strings.ContainsAny(name, "$\\\x00") {
		return fmt.Errorf("invalid schema name %q: expected up to %d bytes, without $ or backslashes", name, maxIdentifier)
	}
	return nil
}

// SQL returns the statement that creates or upgrades the tables. The schema must be valid. Tables that have per-key order keep it.
func SQL(schema string, perKey bool) string {
	if schema != "" {
		schema = "'" + strings.ReplaceAll(schema, "'", "''") + "'"
	}
	var sql strings.Builder
	if err := template.Must(template.New("").Parse(schemaTemplate)).Execute(&sql, map[string]any{"Schema": schema, "PerKey": perKey}); err != nil {
		panic(err)
	}
	return sql.String()
}

// Init creates or upgrades the tables. It returns the roles that default privileges would have let into new ones.
func (d *Database) Init(ctx context.Context, perKey bool) (lockedOut []string, err error) {
	var isNew bool
	if err := d.query(ctx, into(&isNew), `SELECT to_regclass(quote_ident(current_schema) || '.remit_outbox') IS NULL`); err != nil {
		return nil, err
	}
	// The application's inserts queue behind a statement that waits for a lock on the table.
	if err := d.run(ctx, settings{"lock_timeout": "3s"}, ignore, SQL(d.schema, perKey)); err != nil || !isNew {
		return nil, err
	}
	err = d.query(ctx, into(&lockedOut), `SELECT ARRAY(SELECT `+roleName+` FROM (`+defaultGrantees+`) a ORDER BY 1)`)
	return lockedOut, err
}

// IsUsed reports whether the database should have an outbox: its tables are there, or their schema was named.
func (d *Database) IsUsed(ctx context.Context) (found bool, err error) {
	err = d.query(ctx, into(&found), `SELECT to_regclass('remit_outbox') IS NOT NULL OR $1 <> ''`, d.schema)
	return found, err
}

// NamesSchema reports whether an option or the URL selects one of possibly several outboxes.
func (d *Database) NamesSchema() bool { return d.schema != "" || d.searchPath != "" }

// A Layout says which features the tables have, and what is wrong with them.
type Layout struct {
	// PerKey means that order holds only within an ordering key, and that blocked rows' revocations are applied early.
	PerKey bool
	// IsCurrent means that the tables have the columns for warnings and heartbeats.
	IsCurrent bool
	// Hidden are the tables in which row-level security may hide rows from this user.
	Hidden []string
	// OpenTo are the roles that can insert rows because of default privileges.
	OpenTo []string
	isUTF8 bool
}

const (
	roleName = `CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END`
	// defaultGrantees are the roles that get privileges on new tables in the outbox's schema.
	defaultGrantees = `
		SELECT DISTINCT a.grantee FROM pg_class c, pg_default_acl d, aclexplode(d.defaclacl) a
		WHERE c.oid = 'remit_outbox'::regclass AND d.defaclobjtype = 'r' AND d.defaclnamespace IN (0, c.relnamespace)
			AND d.defaclrole = c.relowner AND a.grantee <> c.relowner`
	// ownPolicies are the policies on the table c that apply to this user for the command cmd.
	ownPolicies = `
		SELECT FROM pg_policy p WHERE p.polrelid = c.oid AND p.polcmd::text IN ('*', cmd)
			AND EXISTS (SELECT FROM unnest(p.polroles) r WHERE CASE r WHEN 0 THEN true ELSE pg_has_role(r, 'USAGE') END)`
)

// Inspect reads the layout, which later statements then use.
func (d *Database) Inspect(ctx context.Context) (*Layout, error) {
	l := new(Layout)
	err := d.run(ctx, nil, into(&l.PerKey, &l.IsCurrent, &l.isUTF8, &l.Hidden, &l.OpenTo), `
		SELECT bool_or(attname = 'in_flight_per_key'), bool_or(attname = 'relays'), current_setting('server_encoding') = 'UTF8',
			ARRAY(
				SELECT DISTINCT c.relname::text FROM pg_class c, unnest('{r,w}'::text[]) cmd
				WHERE c.oid IN ('remit_outbox'::regclass, 'remit_outbox_tokens'::regclass, 'remit_outbox_state'::regclass) AND row_security_active(c.oid)
					AND (NOT EXISTS (`+ownPolicies+` AND p.polpermissive AND pg_get_expr(p.polqual, c.oid) = 'true')
						OR EXISTS (`+ownPolicies+` AND NOT p.polpermissive AND pg_get_expr(p.polqual, c.oid) <> 'true'))
				ORDER BY 1),
			ARRAY(
				SELECT DISTINCT `+roleName+` FROM pg_class c, aclexplode(c.relacl) a
				WHERE c.oid = 'remit_outbox'::regclass AND a.privilege_type = 'INSERT' AND (a.grantee = 0 OR a.grantee IN (`+defaultGrantees+`))
				ORDER BY 1)
		FROM pg_attribute WHERE attrelid = 'remit_outbox_state'::regclass`)
	if err != nil {
		return nil, err
	}
	d.layout.Store(l)
	return l, nil
}

func (l *Layout) inFlightColumn() string {
	if l.PerKey {
		return "in_flight_per_key"
	}
	return "in_flight"
}

// Blindness returns an error if row-level security may hide rows.
func (l *Layout) Blindness() error {
	if len(l.Hidden) == 0 {
		return nil
	}
	return fmt.Errorf("row-level security may hide rows of %s from this database user, so they would never be delivered: "+
		"give the user BYPASSRLS, or run CREATE POLICY relay ON %s TO USER_NAME USING (true)", strings.Join(l.Hidden, ", "), l.Hidden[0])
}

// Exposure returns a message if roles can insert rows that were probably never meant to.
func (l *Layout) Exposure() string {
	if len(l.OpenTo) == 0 {
		return ""
	}
	roles := strings.Join(l.OpenTo, ", ")
	return "default or public privileges let " + roles + " insert into remit_outbox, and so grant any access: run REVOKE ALL ON remit_outbox, " +
		"remit_outbox_state, remit_outbox_tokens, remit_outbox_status FROM " + roles + ", and grant the application and the relay only what they need"
}

// Risk returns a message about global order, unless the outbox has per-key order.
func (l *Layout) Risk() string {
	if l.PerKey {
		return ""
	}
	return "the outbox has global order: a rejected row holds back the later revocations of its ordering key, one tenant's backlog delays all " +
		"others, and an undo can revert several tenants' rows; remit sync init --order per-key fixes that"
}

// storable returns a message that the database accepts, in one line.
func (l *Layout) storable(message string) string {
	const maxMessage = 2000
	var out strings.Builder
	for _, r := range strings.ToValidUTF8(message[:min(len(message), maxMessage)], "") {
		if r < ' ' || r > '~' && !l.isUTF8 {
			fmt.Fprintf(&out, `\u%04x`, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}
