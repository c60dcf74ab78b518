package mapping

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
	_ "time/tzdata" // a container may have no zone files

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/server/lazyregexp"
)

// The expressions of a mapping are evaluated as in a session with the file's time_zone and date_order, whatever the database's are.

const defaultDateOrder = "MDY"

var (
	dateOrders = []string{"DMY", "MDY", "YMD"}
	// utcName matches PostgreSQL's ways to write a zone whose offset is always zero.
	utcName = lazyregexp.New(`(?i)^((posix/)?(etc/)?(utc|uct|gmt|universal|zulu|greenwich|z)|<[+-]?00>)?([+-]?0+([:.]0+)*)?$`)
	// textOffset matches a zone such as +09:00 or UTC+9, in Go and in PostgreSQL. As in POSIX, those are west of Greenwich.
	textOffset = lazyregexp.New(`^[A-Za-z ]*[-+]? *[0:.]*[1-9][0-9:. ]*$`)
)

// isUTC reports whether a time zone is UTC under any name. The empty name is.
func isUTC(zone string) bool { return utcName.MatchString(zone) }

// TimeSettings are what a file states about its times. An empty field is not stated.
type TimeSettings struct {
	Zone  string `json:"zone,omitempty"`
	Order string `json:"order,omitempty"`
}

// withoutDefaults omits the fields that change no record.
func (t TimeSettings) withoutDefaults() TimeSettings {
	if isUTC(t.Zone) {
		t.Zone = ""
	}
	if t.Order == defaultDateOrder {
		t.Order = ""
	}
	return t
}

func (t TimeSettings) areDefault() bool { return t.withoutDefaults() == TimeSettings{} }

// loadZone accepts only IANA names, which mean the same to Go and to PostgreSQL. An offset such as +02 is west of Greenwich in PostgreSQL.
func loadZone(name string) (*time.Location, error) {
	if isUTC(name) {
		return time.UTC, nil
	}
	zone, err := time.LoadLocation(name)
	isOfMachine := name == "Local" || name == "localtime"
	if err != nil || isOfMachine {
		return nil, fmt.Errorf("invalid time_zone %q: expected UTC, or a name such as America/Denver", name)
	}
	return zone, nil
}

func checkDateOrder(order string) error {
	if order != "" && !slices.Contains(dateOrders, order) {
		return fmt.Errorf("invalid date_order %q: expected DMY, MDY or YMD", order)
	}
	return nil
}

// applySQL returns an expression that applies them until the transaction ends.
func (t TimeSettings) applySQL() string {
	zone := cmp.Or(t.withoutDefaults().Zone, "UTC")
	return setTimesSQL(Literal(zone), Literal("ISO, "+cmp.Or(t.Order, defaultDateOrder)))
}

func setTimesSQL(zone, style string) string {
	return "set_config('TimeZone', " + zone + ", true) || set_config('DateStyle', " + style + ", true)"
}

// query runs a statement under them, and then restores Settings. The same transaction can read another version of the mapping next.
func (t TimeSettings) query(ctx context.Context, tx pgx.Tx, read func(pgx.Rows) error, sql string, args ...any) error {
	if t.areDefault() {
		return query(ctx, tx, read, sql, args...)
	}
	return queryBatch(ctx, tx, func(b *pgx.Batch) {
		b.Queue("SELECT " + t.applySQL())
		b.Queue(sql, args...).Query(read)
		b.Queue("SELECT " + TimeSettings{}.applySQL())
	})
}

// around returns one query that evaluates an expression under them, and then restores the session's own settings. PostgreSQL evaluates a
// subquery in a CASE only once it gets to that branch, and OFFSET keeps the three levels apart.
func (t TimeSettings) around(value string) string {
	return fmt.Sprintf(`
		SELECT CASE WHEN %s IS NOT NULL THEN value END
		FROM (
			SELECT zone, style, CASE WHEN %s IS NOT NULL THEN (%s) END AS value
			FROM (SELECT current_setting('TimeZone') AS zone, current_setting('DateStyle') AS style OFFSET 0) own
			OFFSET 0) evaluated`, setTimesSQL("zone", "style"), t.applySQL(), value)
}

// utcTextSQL returns the text that a timestamptz has in a trigger, whatever the session's zone is.
func utcTextSQL(value string) string {
	const timeOfDay, withOffset = `[0-9:.]{8,}`, `\&+00`
	return "regexp_replace(concat(" + value + " AT TIME ZONE 'UTC'), " + Literal(timeOfDay) + ", " + Literal(withOffset) + ")"
}

// inZone returns the instant at which a zone's clocks show a time, which is given as UTC. Where daylight saving skips or repeats that
// time, it takes the later instant, as PostgreSQL does.
func inZone(clock time.Time, zone *time.Location) time.Time {
	offsetAt := func(t time.Time) time.Duration {
		_, seconds := t.In(zone).Zone()
		return time.Duration(seconds) * time.Second
	}
	const day = 24 * time.Hour
	before := offsetAt(clock.Add(-day))
	after := offsetAt(clock.Add(day))
	if offsetAt(clock.Add(-after)) == after {
		return clock.Add(-after)
	}
	return clock.Add(-before)
}
