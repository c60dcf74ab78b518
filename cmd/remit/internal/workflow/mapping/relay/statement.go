package relay

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
)

// A statement writes to several tables, if its first part has updated the state. Parts without rows are left out, which saves planning them.
type statement struct {
	sql  string
	args []any
}

const (
	// guarded is the condition of each further part.
	guarded = ` EXISTS (TABLE state) `
	// durably is true, and overrides synchronous_commit = off: remit must not get ahead of the database's disk. lazily is its opposite.
	durably = ` set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true) <> '' `
	lazily  = ` set_config('synchronous_commit', 'off', true) <> '' `
)

// add appends a part, in which each "?" stands for an argument: a string, a number or a column.
func (s *statement) add(sql string, args ...any) {
	for _, arg := range args {
		s.args = append(s.args, arg)
		sql = strings.Replace(sql, "?", fmt.Sprint("$", len(s.args)), 1)
	}
	if s.sql == "" {
		s.sql = "WITH state AS (" + sql + " RETURNING 1)"
	} else {
		s.sql += fmt.Sprintf(", part%d AS (%s)", len(s.sql), sql)
	}
}

// A column is an array that is sent in binary. Parsing the same rows as JSON would take PostgreSQL as long as inserting them.
type column struct {
	oid    uint32
	values any
}

func columnOf[R, V any](oid uint32, rows []R, value func(R) V) column {
	values := make(pgtype.FlatArray[V], len(rows))
	for i, row := range rows {
		values[i] = value(row)
	}
	return column{oid, values}
}

func texts[R any](rows []R, value func(R) string) column {
	return columnOf(pgtype.TextArrayOID, rows, value)
}
func numbers[R any](rows []R, value func(R) int64) column {
	return columnOf(pgtype.Int8ArrayOID, rows, value)
}
func flags[R any](rows []R, value func(R) bool) column {
	return columnOf(pgtype.BoolArrayOID, rows, value)
}

// ids has NULL for the zero ID.
func ids[R any](rows []R, value func(R) uuid.UUID) column {
	return columnOf(pgtype.UUIDArrayOID, rows, func(row R) pgtype.UUID { return pgtype.UUID{Bytes: value(row), Valid: value(row) != uuid.Nil} })
}

// errStale means that the state, the catalog or remit's cursor has changed since a term began.
var errStale = errors.New("another process has changed the mapping's state: try again")

// write is query for a statement. Only pgconn can send binary parameters without another round trip.
func (d *Database) write(ctx context.Context, s *statement) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var results []*pgconn.Result
	err := d.pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) (err error) {
		values, oids, formats := make([][]byte, len(s.args)), make([]uint32, len(s.args)), make([]int16, len(s.args))
		for i, arg := range s.args {
			c, isColumn := arg.(column)
			if !isColumn {
				values[i] = fmt.Append([]byte{}, arg)
				continue
			}
			oids[i], formats[i] = c.oid, pgtype.BinaryFormatCode
			if values[i], err = conn.Conn().TypeMap().Encode(c.oid, formats[i], c.values, nil); err != nil {
				return err
			}
		}
		var b pgconn.Batch
		b.ExecParams(begin, nil, nil, nil, nil)
		b.ExecParams(d.settings, nil, nil, nil, nil)
		b.ExecParams(s.sql+" TABLE state", values, oids, formats, nil)
		b.ExecParams(`COMMIT`, nil, nil, nil, nil)
		results, err = conn.Conn().PgConn().ExecBatch(ctx, &b).ReadAll()
		return err
	})
	if err == nil && len(results[2].Rows) == 0 {
		return errStale
	}
	return d.explain(err)
}
