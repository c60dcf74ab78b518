package store

import (
	"encoding/binary"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"
)

// A column is an array in the format of PostgreSQL's array_recv. pgx's encoder allocates for each element.
type column struct {
	oid  uint32
	data []byte
}

// columnOf takes a function that appends an element, or returns nil for NULL.
func columnOf[R any](oid, elementOID uint32, rows []R, appendTo func([]byte, R) []byte) column {
	const dimensions, mayHaveNulls, lowerBound, null = 1, 1, 1, 1<<32 - 1
	data := make([]byte, 0, 20*(1+len(rows)))
	for _, n := range []uint32{dimensions, mayHaveNulls, elementOID, uint32(len(rows)), lowerBound} {
		data = binary.BigEndian.AppendUint32(data, n)
	}
	for _, row := range rows {
		data = binary.BigEndian.AppendUint32(data, null)
		if longer := appendTo(data, row); longer != nil {
			binary.BigEndian.PutUint32(longer[len(data)-4:], uint32(len(longer)-len(data)))
			data = longer
		}
	}
	return column{oid, data}
}

func texts[R any](rows []R, value func(R) string) column {
	return columnOf(pgtype.TextArrayOID, pgtype.TextOID, rows, func(b []byte, row R) []byte { return append(b, value(row)...) })
}

func numbers[R any](rows []R, value func(R) int64) column {
	return columnOf(pgtype.Int8ArrayOID, pgtype.Int8OID, rows, func(b []byte, row R) []byte { return binary.BigEndian.AppendUint64(b, uint64(value(row))) })
}

func flags[R any](rows []R, value func(R) bool) column {
	return columnOf(pgtype.BoolArrayOID, pgtype.BoolOID, rows, func(b []byte, row R) []byte {
		if value(row) {
			return append(b, 1)
		}
		return append(b, 0)
	})
}

// ids has NULL for the zero ID.
func ids[R any](rows []R, value func(R) uuid.UUID) column {
	return columnOf(pgtype.UUIDArrayOID, pgtype.UUIDOID, rows, func(b []byte, row R) []byte {
		if id := value(row); id != uuid.Nil {
			return append(b, id[:]...)
		}
		return nil
	})
}

func uuids(all []uuid.UUID) column { return ids(all, func(id uuid.UUID) uuid.UUID { return id }) }

// bigints is empty for nil, which as a plain argument would be NULL.
func bigints(all []int64) column { return numbers(all, func(n int64) int64 { return n }) }
