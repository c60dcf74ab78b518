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

	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// maxRecords bounds the memory that a mistaken join can take.
const maxRecords = 2_000_000

// required lists the columns of each query. It needs at least one of each set.
var required = map[planner.Kind][][]string{
	planner.Grant:         {{"principal", "everyone"}, {"resource"}, {"role", "permission"}},
	planner.Membership:    {{"group"}, {"principal"}},
	planner.Link:          {{"resource"}, {"parent"}},
	planner.Group:         {{"group"}},
	planner.Role:          {{"role"}, {"permissions", "includes"}},
	planner.Closed:        {{"resource"}},
	planner.Stopped:       {{"principal"}},
	planner.StoppedOn:     {{"principal", "everyone"}, {"resource"}},
	planner.DisplayName:   {{"resource"}, {"display_name"}},
	planner.PrincipalName: {{"principal"}, {"display_name"}},
}

var (
	optional = map[planner.Kind][]string{
		planner.Grant: {"until"}, planner.Membership: {"until"}, planner.Role: {"conditions", "description"}, planner.StoppedOn: {"permission"},
	}
	// A list is an array or a single value. Neither a list nor a label needs a value.
	lists, labels = []string{"permissions", "includes", "conditions"}, []string{"display_name", "description"}
)

// Rows counts the results of the queries.
type Rows struct {
	Read int `json:"read"`
	// Outside are not below the resource, or are memberships of an identity provider's group.
	Outside int `json:"outside"`
	Expired int `json:"expired"`
	// Ignored are display names of invalid resources or principals.
	Ignored int `json:"ignored,omitempty"`
}

// Desired is the database's side.
type Desired struct {
	*Comparison
	planner.State
	roles    map[string]*planner.Definition // by name, until they are complete
	now      planner.Expiry                 // by the database's clock
	rows     Rows
	failures *failures
	// mentioned has the permissions that --reserved names or a row grants, even one that is expired or outside the resource.
	mentioned map[string]bool

	grantsEveryone bool // the query has that column
	roleColumns    map[string]bool
	stopColumns    planner.StopColumns
	otherRoles     map[string]*permissionsv1.Role // those that the queries refer to
}

func (d *Desired) read(ctx context.Context, snapshot pgx.Tx) error {
	var now time.Time
	// Without row_security, a query fails instead of omitting the rows that a policy hides, whose records would be deleted.
	const prepare = `SELECT clock_timestamp(), set_config('DateStyle', 'ISO', true), set_config('row_security', 'off', true)`
	if err := snapshot.QueryRow(ctx, prepare).Scan(&now, nil, nil); err != nil {
		return fmt.Errorf("database: %w", err)
	}
	d.now = planner.ExpiryAt(now)
	for _, kind := range Kinds {
		if d.Queries[kind] == "" {
			continue
		}
		if err := d.query(ctx, snapshot.Conn(), kind); err != nil {
			return fmt.Errorf("--%s: %w", Flag(kind), explainQuery(err, d.Queries[kind]))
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

func (d *Desired) query(ctx context.Context, conn *pgx.Conn, kind planner.Kind) error {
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
	has := map[string]bool{}
	for _, c := range columns {
		has[c.Name] = true
	}
	switch kind {
	case planner.Grant:
		d.grantsEveryone = has["everyone"]
	case planner.Role:
		d.roleColumns = has
	case planner.StoppedOn:
		d.stopColumns = planner.StopColumns{Principal: has["principal"], Everyone: has["everyone"], Permission: has["permission"]}
	}
	for number := 1; result.NextRow(); number++ {
		switch row, err := parseRow(kind, columns, result.Values(), conn.TypeMap()); {
		case err == nil:
			d.add(row)
		case d.isOutside(row.path):
			d.rows.Read, d.rows.Outside = d.rows.Read+1, d.rows.Outside+1
		case kind.IsName():
			d.rows.Ignored++
		default:
			d.failures.add(row.path, fmt.Errorf("--%s, row %d: %w", Flag(kind), number, err))
			if kind == planner.Closed || kind == planner.StoppedOn {
				d.failures.restrictions[d.Tenants.of(row.path)]++
			}
		}
		if len(d.Records)+len(d.roles)+len(d.Names)+len(d.PrincipalNames)+len(d.mentioned) > maxRecords {
			return fmt.Errorf("the queries return more than %d records: reconcile one tenant at a time with --on", maxRecords)
		}
	}
	_, err := result.Close()
	return err
}

// isOutside reports whether an invalid row certainly belongs elsewhere.
func (d *Desired) isOutside(path string) bool {
	canonical, err := index.ParsePattern(path)
	return err == nil && !api.IsBelow(canonical, d.On)
}

func (d *Desired) add(r row) {
	if d.rows.Read++; r.IsDirectGrant() {
		d.mentioned[r.Name] = true
	}
	switch {
	case !api.IsBelow(syncing.PlaceOf(r.Record), d.On):
		d.rows.Outside++
	case r.until <= d.now:
		d.rows.Expired++
	case r.Kind == planner.DisplayName: // the greatest of duplicates, so that every run picks the same
		d.Names[r.Resource] = planner.Label{Text: max(d.Names[r.Resource].Text, fsm.CleanDisplayName(r.label, fsm.MaxLevel))}
	case r.Kind == planner.PrincipalName:
		d.PrincipalNames[r.Principal] = planner.Label{Text: max(d.PrincipalNames[r.Principal].Text, fsm.CleanDisplayName(r.label, fsm.MaxLevel))}
	case r.Kind == planner.Role:
		role := cmp.Or(d.roles[r.Name], &planner.Definition{})
		d.roles[r.Name] = &planner.Definition{
			Permissions: planner.SetOf(role.Permissions, r.lists["permissions"]), Includes: planner.SetOf(role.Includes, r.lists["includes"]),
			Conditions: planner.SetOf(role.Conditions, r.lists["conditions"]), Description: max(role.Description, fsm.CleanDescription(r.label)),
		}
	default:
		d.Add(r.Record, planner.Value{Until: r.until})
	}
}

func checkColumns(kind planner.Kind, columns []pgconn.FieldDescription, types *pgtype.Map) error {
	known, seen := append(slices.Concat(required[kind]...), optional[kind]...), map[string]bool{}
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
		case isArray(c, types) && !slices.Contains(lists, c.Name):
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
