package mapping

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/planner"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// Settings must apply to a transaction that reads sources. Values then have the same text as in triggers, only built-in operators are visible,
// and a query fails instead of omitting the rows that a policy hides.
const Settings = `SET LOCAL search_path = pg_catalog; SET LOCAL row_security = off; SET LOCAL DateStyle = 'ISO, MDY'; SET LOCAL TimeZone = UTC;
	SET LOCAL jit = off; SET LOCAL enable_seqscan = off; SET LOCAL enable_mergejoin = off; SET LOCAL enable_hashjoin = on;
	SET LOCAL enable_sort = on; SET LOCAL enable_bitmapscan = on; SET LOCAL max_parallel_workers_per_gather = 0`

// maxResults bounds what the lookups of one row can multiply to.
const maxResults = 50_000

var errTooMany = fmt.Errorf("its lookups match more than %d rows and list elements: put the rule on the table that has them", maxResults)

// query runs a statement, whose failure leaves the transaction usable.
func query(ctx context.Context, tx pgx.Tx, read func(pgx.Rows) error, sql string, args ...any) error {
	return queryBatch(ctx, tx, func(b *pgx.Batch) { b.Queue(sql, args...).Query(read) })
}

func queryBatch(ctx context.Context, tx pgx.Tx, queue func(*pgx.Batch)) error {
	var b pgx.Batch
	b.Queue(`SAVEPOINT source`)
	queue(&b)
	err := tx.SendBatch(ctx, &b).Close()
	if err != nil && !tx.Conn().IsClosed() {
		if _, err := tx.Exec(ctx, `ROLLBACK TO source; RELEASE source`); err != nil {
			return err
		}
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == "42883" {
		err = fmt.Errorf("%w: add a cast; the elements of JSON are text, so compare them as in x = 'true'", err)
	} else if ok && e.Code == "42501" {
		err = fmt.Errorf("%w: grant the database user SELECT, and BYPASSRLS if the table has row-level security", err)
	}
	return err
}

// Keys returns the keys of the next rows after one, or of the first rows. A key that several rows have is repeated. Pass it to Evaluate
// only once, or that reads all those rows for each repetition.
func (s *Source) Keys(ctx context.Context, tx pgx.Tx, after string, limit int) (keys []string, err error) {
	err = query(ctx, tx, func(rows pgx.Rows) (err error) {
		keys, err = pgx.CollectRows(rows, pgx.RowTo[string])
		return err
	}, s.page(s.Watches[0].KeySQL("t"), after, limit))
	return keys, err
}

// Skim is a quicker Keys and Evaluate in one query. The row that visit gets is valid only during the call. It is nil if only Evaluate can
// tell: for the last key, which further rows may have too, and from where a value has made the query fail.
func (s *Source) Skim(ctx context.Context, tx pgx.Tx, after string, limit int, visit func(key string, row *Row)) error {
	var key string
	row := &Row{Records: map[planner.Record]Value{}, Probes: map[Probe]bool{}}
	from := " FROM (" + s.page(s.columnList(), after, limit) + ") t" + s.joins + " ORDER BY " + s.keyList()
	err := s.readResults(ctx, tx, from, nil, func(r *result) {
		isFirst := string(r.values[0]) != key
		if isFirst {
			if key != "" {
				row.finish()
				visit(key, row)
				after = key
				limit--
			}
			key = string(r.values[0])
			row.reset()
		}
		r.merge(row, isFirst)
	})
	var unread []string
	if isDataError(err) {
		unread, err = s.Keys(ctx, tx, after, max(limit, 1))
	} else if key != "" {
		unread = []string{key}
	}
	for _, key := range unread {
		visit(key, nil)
	}
	return err
}

// Evaluate returns those of the first n rows that exist, by key. It stops early at many bad or large rows, but always makes progress.
// A key that its type cannot have gets a nil row. An error concerns the whole source, so without keys it validates the rules.
func (s *Source) Evaluate(ctx context.Context, tx pgx.Tx, keys []string) (all map[string]*Row, n int, err error) {
	if all, err = s.read(ctx, tx, keys); len(keys) == 0 || !isDataError(err) {
		return all, len(keys), err
	}
	all, err = s.read(ctx, tx, nil) // which fails if a constant is invalid, such as a renamed enum label
	const maxQueries = 100
	entries := 0
	// A binary search isolates the rows whose values make the query fail, as in a cast.
	for size, queries := (len(keys)+1)/2, maxQueries; err == nil && n < len(keys) && (n == 0 || queries > 0 && entries < maxResults); queries-- {
		size = min(size, len(keys)-n)
		switch rows, cause := s.read(ctx, tx, keys[n:n+size]); {
		case !isDataError(cause):
			for key, row := range rows {
				all[key], entries = row, entries+len(row.Records)+len(row.Probes)
			}
			n, size, err = n+size, 2*size, cause
		case size > 1:
			size /= 2
		default:
			n, err = n+1, s.addUnreadable(ctx, tx, keys[n], cause, all)
		}
	}
	return all, n, err
}

func (s *Source) addUnreadable(ctx context.Context, tx pgx.Tx, key string, cause error, all map[string]*Row) error {
	row, err := s.readWithoutLabels(ctx, tx, key)
	if err != nil {
		return err
	}
	if row != nil { // it is a bad row all the same, but its restrictions are known
		row.Err = cmp.Or(row.Err, cause)
		all[key] = row
		return nil
	}
	from, args := s.from([]string{key})
	err = query(ctx, tx, func(rows pgx.Rows) error {
		for rows.Next() {
			values := rows.RawValues()
			tenant := s.mapping.TenantAt(string(values[0]))
			if all[key] == nil {
				all[key] = &Row{Tenant: tenant, Err: cause}
			} else if all[key].Tenant != tenant { // several rows can have one key
				all[key].Tenant = ""
			}
			if s.Restricts() {
				all[key].hold(string(values[1]))
			}
		}
		return rows.Err()
	}, "SELECT "+s.Watches[0].TenantSQL("t")+", "+s.Watches[0].UserSQL("t")+from, args...)
	if isDataError(err) { // the key itself does not fit its type any more
		all[key] = nil
		return nil
	}
	return err
}

func isDataError(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	const dataException, limitExceeded = "22", "54"
	return ok && (strings.HasPrefix(e.Code, dataException) || strings.HasPrefix(e.Code, limitExceeded)) || errors.Is(err, errTooMany)
}

func (s *Source) read(ctx context.Context, tx pgx.Tx, keys []string) (map[string]*Row, error) {
	all := map[string]*Row{}
	from, args := s.from(keys)
	err := s.readResults(ctx, tx, from+s.joins, args, func(r *result) { r.addTo(all) })
	for _, row := range all {
		row.finish()
	}
	return all, err
}

func (s *Source) readResults(ctx context.Context, tx pgx.Tx, from string, args []any, visit func(*result)) error {
	var invalid error
	err := s.mapping.Times.query(ctx, tx, func(rows pgx.Rows) error {
		if rows.Err() != nil || len(rows.FieldDescriptions()) == 0 { // the statement has failed
			rows.Close()
			return rows.Err()
		}
		r := result{Source: s, fields: rows.FieldDescriptions(), types: tx.Conn().TypeMap()}
		invalid = r.checkTypes()
		for n := 0; invalid == nil && rows.Next(); n++ {
			if r.values = rows.RawValues(); n == maxResults {
				invalid = errTooMany
			}
			visit(&r)
		}
		rows.Close()
		return rows.Err()
	}, fmt.Sprint("SELECT ", strings.Join(s.selected, ", "), from, " LIMIT ", maxResults+1), args...)
	return cmp.Or(err, invalid)
}

// typeAt returns the name of an output's type. Those that the application has defined, such as enums, count as text.
func (r *result) typeAt(i int) string {
	if t, isBuiltIn := r.types.TypeForOID(r.fields[i].DataTypeOID); isBuiltIn {
		return t.Name
	}
	isOfOwnType := func(c reference) bool { return c.isArray() && families[strings.TrimSuffix(c.Type, "[]")] == "" }
	if slices.ContainsFunc(r.outputs[i].reads, isOfOwnType) {
		return "_text"
	}
	return "text"
}

func (r *result) isArray(p part) bool { return r.typeAt(r.placeholders[p.name])[0] == '_' }

func (r *result) isJSON(name string) bool {
	return strings.HasPrefix(r.typeAt(r.placeholders[name]), "json")
}

func (r *result) checkTypes() error {
	if err := cmp.Or(r.checkLookupTypes(), r.checkListTypes()); err != nil {
		return err
	}
	for _, rule := range r.rules {
		if i, ok := r.ifs[rule]; ok && r.fields[i].DataTypeOID != pgtype.BoolOID {
			return at(rule.line, fmt.Errorf("if %q has the type %s: expected a boolean", rule.If, r.typeAt(i)))
		}
		for _, t := range slices.Concat(rule.templates[:]...) {
			for i, p := range t.parts {
				switch name := r.typeAt(r.placeholders[p.name]); {
				case r.isArray(p) && (!t.slot.isList() || i > 0):
					return at(rule.line, fmt.Errorf("%s is an array: name its elements under each, and use that name", p.name))
				case p.isList() && !r.isArray(p) && !r.isJSON(p.name):
					return at(rule.line, fmt.Errorf("%s has the type %s: expected an array or JSON, as from string_to_array under let", p.name, name))
				case p.isList():
				case t.slot == untilSlot && !slices.Contains([]string{"date", "timestamp", "timestamptz", "text", "varchar"}, name):
					return at(rule.line, fmt.Errorf("until %s has the type %s: convert it to a time under let, as with to_timestamp", p.name, name))
				case slices.Contains([]string{"bool", "bytea", "json", "jsonb", "record", "float4", "float8"}, name): // its text would pass for a name
					return at(rule.line, fmt.Errorf("%s has the type %s: convert it to text under let, or name its elements under each", p.name, name))
				}
			}
		}
	}
	return nil
}
