package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/internal/catalogue"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// maxRecords bounds the memory that a mistaken join can take.
const maxRecords = 2_000_000

// required lists the columns of each query. It needs at least one of each set.
var required = map[Kind][][]string{
	Grant:      {{"principal", "everyone"}, {"resource"}, {"role", "permission"}},
	Membership: {{"group"}, {"principal"}},
	Link:       {{"resource"}, {"parent"}},
}

// Rows counts the results of the queries.
type Rows struct {
	Read int `json:"read"`
	// Outside are not below the resource, or are memberships of an identity provider's group.
	Outside int `json:"outside"`
	Expired int `json:"expired"`
}

// Desired is the database's side.
type Desired struct {
	*Comparison
	records  records
	now      Expiry // by the database's clock
	rows     Rows
	problems problems
}

func (d *Desired) read(ctx context.Context, snapshot pgx.Tx) error {
	var now time.Time
	// Without row_security, a query fails instead of omitting the rows that a policy hides, whose records would be deleted.
	const prepare = `SELECT clock_timestamp(), set_config('DateStyle', 'ISO', true), set_config('row_security', 'off', true)`
	if err := snapshot.QueryRow(ctx, prepare).Scan(&now, nil, nil); err != nil {
		return fmt.Errorf("database: %w", err)
	}
	d.now = expiryAt(now)
	for _, kind := range Queried {
		if d.Queries[kind] == "" {
			continue
		}
		if err := d.query(ctx, snapshot.Conn(), kind); err != nil {
			return fmt.Errorf("--%s: %w", kind.Flag(), explainQuery(err, d.Queries[kind]))
		}
	}
	return nil
}

func explainQuery(err error, query string) error {
	const insufficientPrivilege, syntaxError = "42501", "42601"
	switch e, ok := errors.AsType[*pgconn.PgError](err); {
	case ok && e.Code == insufficientPrivilege:
		return fmt.Errorf("%w: the database user must see all rows, so grant it SELECT, and BYPASSRLS if the table has row-level security", err)
	case ok && e.Code == syntaxError && strings.HasSuffix(strings.ToLower(query), ".sql"):
		return fmt.Errorf("%w: to read the query from a file, put @ before its name", err)
	default:
		return err
	}
}

func (d *Desired) query(ctx context.Context, conn *pgx.Conn, kind Kind) error {
	ctx, cancel := context.WithCancel(ctx)
	// A parameter with a declared type may go unused. Results are text, so that integers, UUIDs and enums need no cast.
	result := conn.PgConn().ExecParams(ctx, d.Queries[kind], [][]byte{[]byte(d.On)}, []uint32{pgtype.TextOID}, nil, nil)
	defer func() {
		cancel() // so as not to read the remaining rows
		_, _ = result.Close()
	}()
	columns := result.FieldDescriptions()
	if len(columns) == 0 {
		if _, err := result.Close(); err != nil {
			return err
		}
	}
	if err := checkColumns(kind, columns, conn.TypeMap()); err != nil {
		return err
	}
	for number := 1; result.NextRow(); number++ {
		if r, until, err := parseRow(kind, columns, result.Values()); err != nil {
			d.problems.add(fmt.Errorf("--%s, row %d: %w", kind.Flag(), number, err))
		} else if err := d.add(r, until); err != nil {
			return err
		}
	}
	_, err := result.Close()
	return err
}

func (d *Desired) add(r Record, until Expiry) error {
	d.rows.Read++
	switch {
	case !api.IsBelow(r.place(), d.On):
		d.rows.Outside++
	case until <= d.now:
		d.rows.Expired++
	default:
		d.records.add(r, until)
	}
	if len(d.records) > maxRecords {
		return fmt.Errorf("the queries return more than %d records: reconcile one tenant at a time with --on", maxRecords)
	}
	return nil
}

func checkColumns(kind Kind, columns []pgconn.FieldDescription, types *pgtype.Map) error {
	known, seen := slices.Concat(required[kind]...), map[string]bool{}
	if kind != Link {
		known = append(known, "until")
	}
	for _, c := range columns {
		switch t, isBuiltIn := types.TypeForOID(c.DataTypeOID); {
		case !slices.Contains(known, c.Name):
			return fmt.Errorf("unknown column %q: use AS to name it one of %s", c.Name, strings.Join(known, ", "))
		case seen[c.Name]:
			return fmt.Errorf("column %q appears twice", c.Name)
		case c.Name == "everyone":
			if c.DataTypeOID != pgtype.BoolOID {
				return errors.New(`column "everyone" must be a boolean`)
			}
		case isBuiltIn && strings.HasPrefix(t.Name, "_"):
			return fmt.Errorf("column %q is an array: use unnest to return one row for each value", c.Name)
		case isBuiltIn && slices.Contains([]string{"bool", "bytea", "json", "jsonb", "record"}, t.Name): // their text would pass for a name
			return fmt.Errorf("column %q has the type %s: convert it to text", c.Name, t.Name)
		}
		seen[c.Name] = true
	}
	for _, names := range required[kind] {
		if !slices.ContainsFunc(names, func(name string) bool { return seen[name] }) {
			return fmt.Errorf("the query must return a column named %s", strings.Join(names, " or "))
		}
	}
	return nil
}

func parseRow(kind Kind, columns []pgconn.FieldDescription, values [][]byte) (Record, Expiry, error) {
	row := map[string]string{}
	for i, c := range columns {
		if values[i] != nil && len(values[i]) == 0 {
			return Record{}, 0, fmt.Errorf("%s is empty", c.Name)
		}
		if text := string(values[i]); c.Name != "everyone" || text == "t" {
			row[c.Name] = text
		}
	}
	for _, names := range required[kind] {
		if len(names) == 1 && row[names[0]] == "" {
			return Record{}, 0, fmt.Errorf("%s is NULL", names[0])
		}
		if len(names) == 2 && (row[names[0]] == "") == (row[names[1]] == "") {
			return Record{}, 0, fmt.Errorf("exactly one of %s and %s must be set, and the other NULL", names[0], names[1])
		}
	}
	r := Record{
		Kind: kind, Group: row["group"], Principal: row["principal"], Everyone: row["everyone"] != "",
		Resource: row["resource"], Role: row["role"], Permission: row["permission"], Parent: row["parent"],
	}
	if err := r.canonicalize(); err != nil {
		return r, 0, err
	}
	until, err := parseExpiry(row["until"])
	return r, until, err
}

// canonicalize also validates what needs no other record.
func (r *Record) canonicalize() (err error) {
	switch r.Kind {
	case Grant:
		if r.Resource, err = index.ParsePattern(r.Resource); err != nil || r.Everyone {
			return err
		}
		return cmp.Or(checkPrincipal(r.Principal), catalogue.CheckPrincipalOn(r.Principal, r.Resource))
	case Membership:
		return cmp.Or(checkGroup(r.Group), checkPrincipal(r.Principal), catalogue.CheckMember(r.Principal, r.Group))
	default:
		for _, uri := range []*string{&r.Resource, &r.Parent} {
			if *uri, err = index.ParseURI(*uri); err != nil {
				return err
			}
			if *uri == "/" {
				return errors.New("the root resource / cannot be part of a link")
			}
		}
		return nil
	}
}

func checkPrincipal(name string) error {
	if fsm.IsGroup(name) {
		return checkGroup(name)
	}
	if err := fsm.ValidatePrincipal(name, fsm.MaxLevel); err != nil {
		return errors.New(err.Message)
	}
	return nil
}

func checkGroup(name string) error {
	if err := fsm.ValidateGroup(name, fsm.MaxLevel); err != nil {
		return errors.New(err.Message)
	}
	if strings.Contains(name, "@/") && (api.ScopeInName(name) == "" || api.LocalName(name) == fsm.GroupPrefix) {
		return fmt.Errorf("invalid scoped group %q: expected a name such as group:eng@/ws/1", name)
	}
	return nil
}
