package mapping

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
)

// A Relation is a table, as PostgreSQL's catalog describes it.
type Relation struct {
	Schema, Name string
	Columns      map[string]*column
	// Keys are the unique keys without NULLs, with the primary key first.
	Keys [][]string
	// Indexed are the columns with which an index starts, and IndexedLowercase those whose lower() it starts with.
	Indexed, IndexedLowercase []string
	// IsRegular means that it and its partitions are logged tables, so that only statements change their rows.
	IsRegular bool
}

type column struct {
	Name     string
	Position int
	// Type is the base type of a domain, without a length.
	Type               string
	IsNullable, IsEnum bool
	// IsLoose means that different texts can be equal, as with citext.
	IsLoose bool
	// IsVirtual means that it is a virtual generated column, which a trigger cannot read.
	IsVirtual bool
	Storage   storage
}

func (c *column) isArray() bool { return strings.HasSuffix(c.Type, "[]") }

// storage is what decides how the values of a column are spelled and compared.
type storage struct {
	// Type and Schema are its names in pg_type below all domains. Declared is its SQL name with any length, such as numeric(9,2).
	Type, Schema, Declared string
	// Element is the name in pg_type of an array's elements, below all domains. It is empty for other types.
	Element string
	// Collation is its quoted name, if the type has one.
	Collation string
	// Locale is that of a nondeterministic collation, and otherwise empty.
	Locale string
	// IsLowercase means that a constraint allows only lowercase values.
	IsLowercase bool
	// Time is the built-in type for times below all its domains, arrays and ranges, if there is one.
	Time string
	// HasDefinedParts is true of a composite type and of a range of an enum, and of their arrays.
	HasDefinedParts bool
}

// storageSQL returns the storage of a row of pg_attribute. The column that has a collation's locale depends on PostgreSQL's version.
const storageSQL = `(
	WITH RECURSIVE chain (type, modifier) AS (
		SELECT atttypid, atttypmod
		UNION ALL
		SELECT d.typbasetype, d.typtypmod FROM chain JOIN pg_type d ON d.oid = chain.type WHERE d.typtype = 'd')
	SELECT json_build_object(
		'Type', base.typname,
		'Schema', (SELECT nspname FROM pg_namespace WHERE oid = base.typnamespace),
		'Declared', format_type(base.oid, chain.modifier),
		'Element', ` + elementTypeSQL + `,
		'Collation', (
			SELECT quote_ident(nspname) || '.' || quote_ident(collname)
			FROM pg_collation l JOIN pg_namespace n ON n.oid = l.collnamespace
			WHERE l.oid = attcollation),
		'Locale', (
			SELECT coalesce(to_json(l) ->> 'colllocale', to_json(l) ->> 'colliculocale', l.collcollate::text)
			FROM pg_collation l
			WHERE l.oid = attcollation AND NOT l.collisdeterministic),
		'Time', ` + timeTypeSQL + `,
		'HasDefinedParts', EXISTS (
			SELECT FROM pg_type part
			WHERE part.oid IN (base.oid, base.typelem) AND (part.typtype = 'c' OR part.typtype = 'r' AND EXISTS (
				SELECT FROM pg_range JOIN pg_type bound ON bound.oid = rngsubtype WHERE rngtypid = part.oid AND bound.typtype = 'e'))),
		'IsLowercase', EXISTS (
			SELECT FROM pg_constraint
			WHERE conrelid = attrelid AND contype = 'c' AND convalidated AND conkey = ARRAY[attnum] AND ` + isLowercaseSQL + `))
	FROM chain JOIN pg_type base ON base.oid = chain.type
	WHERE base.typtype <> 'd')`

// elementTypeSQL follows arrays as well as domains, because the elements can be of a domain over another array.
const elementTypeSQL = `(
	WITH RECURSIVE elements (type) AS (
		SELECT base.typelem WHERE base.typcategory = 'A'
		UNION ALL
		SELECT coalesce(nullif(e.typbasetype, 0), e.typelem)
		FROM elements JOIN pg_type e ON e.oid = elements.type
		WHERE e.typtype = 'd' OR e.typcategory = 'A')
	SELECT e.typname FROM elements JOIN pg_type e ON e.oid = elements.type WHERE e.typtype <> 'd' AND e.typcategory <> 'A')`

const timeTypeSQL = `(
	WITH RECURSIVE parts (type) AS (
		SELECT atttypid
		UNION
		SELECT coalesce(nullif(p.typbasetype, 0), nullif(p.typelem, 0), (SELECT rngsubtype FROM pg_range WHERE rngtypid = p.oid))
		FROM parts JOIN pg_type p ON p.oid = parts.type)
	SELECT min(p.typname::text)
	FROM parts JOIN pg_type p ON p.oid = parts.type
	WHERE p.typnamespace = 'pg_catalog'::regnamespace AND (p.typcategory IN ('D', 'T') OR p.typtype = 'm'))`

// isLowercaseSQL recognizes CHECK (c::text = lower(c::text)). It reads the stored expression, because pg_get_constraintdef would lock the table.
const isLowercaseSQL = `
	ARRAY(SELECT node[1] FROM regexp_matches(conbin::text, '([{][A-Z]+|funcid [0-9]+)', 'g') node WHERE node[1] <> '{RELABELTYPE') =
	ARRAY['{OPEXPR', 'funcid ' || 'texteq'::regproc::oid, '{VAR', '{FUNCEXPR', 'funcid ' || 'lower(text)'::regprocedure::oid, '{VAR']`

// SQL returns its quoted name.
func (r *Relation) SQL() string { return pgx.Identifier{r.Schema, r.Name}.Sanitize() }

// find takes a name as it is written or, as SQL does, in lowercase.
func (r *Relation) find(name string) (*column, error) {
	for _, spelling := range []string{name, strings.ToLower(name)} {
		if c := r.Columns[spelling]; c != nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("table %s has no column %q", r.Name, name)
}

// A Catalog has the tables that a mapping reads, by their names in it.
type Catalog map[string]*Relation

// ReadCatalog takes no locks on the tables.
func (m *Mapping) ReadCatalog(ctx context.Context, tx pgx.Tx) (c Catalog, err error) {
	err = tx.QueryRow(ctx, m.CatalogSQL()).Scan(&c)
	m.addFormerNames(c)
	return c, err
}

// CatalogSQL returns a query for the Catalog as JSON.
func (m *Mapping) CatalogSQL() string {
	tables := []string{"('', '', '')"}
	for _, t := range m.Tables {
		for _, written := range t.Reads() {
			schema, name := m.Qualify(written)
			tables = append(tables, "("+Literal(written)+", "+Literal(schema)+", "+Literal(name)+")")
		}
	}
	return `
		SELECT coalesce(json_object_agg(w.written, json_build_object('Schema', w.schema, 'Name', w.name,
			'Columns', (
				SELECT json_object_agg(attname, json_build_object('Name', attname, 'Type', format_type(b.oid, -1), 'IsNullable', NOT attnotnull,
					'Position', attnum, 'IsEnum', b.typtype = 'e', 'IsVirtual', attgenerated = 'v', 'Storage', ` + storageSQL + `,
					'IsLoose', b.typname = 'citext' OR EXISTS (SELECT FROM pg_collation WHERE oid = attcollation AND NOT collisdeterministic)))
				FROM pg_attribute JOIN pg_type t ON t.oid = atttypid JOIN pg_type b ON b.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
				WHERE attrelid = c.oid AND attnum > 0),
			'Keys', (
				SELECT json_agg(k.names ORDER BY indisprimary DESC, k.names) FROM pg_index, LATERAL (
					SELECT array_agg(attname ORDER BY n) AS names FROM unnest(indkey) WITH ORDINALITY u (number, n)
					JOIN pg_attribute ON attrelid = c.oid AND attnum = number AND attnotnull WHERE n <= indnkeyatts) k
				WHERE indrelid = c.oid AND indisunique AND indisvalid AND indpred IS NULL AND cardinality(k.names) = indnkeyatts),
			'Indexed', ARRAY(SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = c.oid AND attnum = indkey[0] WHERE indrelid = c.oid),
			'IndexedLowercase', ARRAY(
				SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = c.oid AND attnum = substring(indexprs::text, 'varattno ([0-9]+)')::int
				WHERE indrelid = c.oid AND indkey[0] = 0 AND substring(indexprs::text, 'funcid ([0-9]+)')::oid = 'lower(text)'::regprocedure::oid),
			'IsRegular', (
				WITH RECURSIVE tree (oid) AS (SELECT c.oid UNION SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = tree.oid)
				SELECT bool_and(p.relkind IN ('r', 'p') AND p.relpersistence = 'p' AND (p.relispartition OR p.oid = c.oid))
				FROM tree JOIN pg_class p USING (oid)))), '{}')
		FROM (VALUES ` + strings.Join(tables, ", ") + `) w (written, schema, name)
		JOIN pg_namespace s ON s.nspname = w.schema::name JOIN pg_class c ON c.relnamespace = s.oid AND c.relname = w.name::name`
}

// Qualify returns the current schema and name of a table of the file.
func (m *Mapping) Qualify(table string) (schema, name string) {
	if rename, isRenamed := m.Renamed[m.writtenName(table)]; isRenamed {
		return rename.Schema, rename.Name
	}
	return m.split(table)
}

func (m *Mapping) split(table string) (schema, name string) {
	if schema, name, isQualified := strings.Cut(table, "."); isQualified {
		return schema, name
	}
	return m.Schema, table
}

// Reads returns the names of the table, and of those that it looks up.
func (t *Table) Reads() []string {
	all := []string{t.Name}
	for _, d := range t.With {
		if table, _, err := parseLookup(d.SQL); err == nil {
			all = append(all, table)
		}
	}
	return all
}

func (c Catalog) relation(name string) (*Relation, error) {
	switch r := c[name]; {
	case r == nil:
		return nil, fmt.Errorf("table %q does not exist: check its case and its schema", name)
	case !r.IsRegular:
		return nil, fmt.Errorf("%s can change without a trigger: views, unlogged and foreign tables, and inheritance are not supported", name)
	default:
		return r, nil
	}
}
