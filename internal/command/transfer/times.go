package transfer

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/server/lazyregexp"
	"github.com/remit-io/remit/server/moment"
)

// An expiry is what a cell for it comes to.
type expiry struct {
	time time.Time // zero if there is none
	err  error
}

// errPassed is the error of an expiry in the past.
var errPassed = errors.New("is in the past")

// maxExpiries bounds the cache of expiries. Most tables have a few different ones, and some have one for each row.
const maxExpiries = 10_000

// expiryOf reads when the access expires.
func (r *reader) expiryOf(cell string) expiry {
	if cell == "" {
		return expiry{}
	}
	known, ok := r.expiries[cell]
	if !ok {
		if len(r.expiries) == maxExpiries {
			clear(r.expiries)
		}
		known.time, known.err = r.parseExpiry(cell)
		r.expiries[cell] = known
	}
	return known
}

var (
	// otherZone matches a zone in the name of a column. Abbreviations are ambiguous, so remit does not look them up.
	otherZone = lazyregexp.New(`\b([PMCE][SD]?T|[CEW]ES?T|[BIJ]ST|AE[SD]T|MES?Z)\b|(UTC|GMT) ?[+-]0?[1-9]`)
	hasOffset = lazyregexp.New(`T.*[Z+-]`)
)

func (r *reader) parseExpiry(cell string) (time.Time, error) {
	if isNever(cell) {
		return time.Time{}, nil
	}
	if moment.IsAge(cell) { // it would mean another time with each import
		return time.Time{}, fmt.Errorf("the expiry %s is not a date: use a date such as 2027-01-05, or never", quoted(cell))
	}
	day, err := table.Date(cell, r.dates)
	if err != nil {
		return time.Time{}, r.withOrder(err)
	}
	zone, column := time.Local, r.header[r.places[until][0]]
	if name := plain(column); strings.HasSuffix(name, "utc") || strings.HasSuffix(name, "gmt") {
		zone = time.UTC
	}
	at, err := moment.ParseEnd(day, r.now, zone)
	switch {
	case err == nil && strings.Contains(day, "T") && otherZone.MatchString(column) && !hasOffset.MatchString(day):
		return time.Time{}, fmt.Errorf("the column %s names a time zone: use offsets, as in 17:00-08:00, or rename it and set TZ to that zone", quoted(column))
	case errors.Is(err, moment.ErrPassed):
		return time.Time{}, fmt.Errorf("the expiry %s %w", quoted(cell), errPassed)
	case errors.Is(err, moment.ErrUnknown):
		return time.Time{}, fmt.Errorf("the expiry %s is not a date: use a date such as 2027-01-05, or never", quoted(cell))
	case err != nil:
		return time.Time{}, fmt.Errorf("the expiry %s %w", quoted(cell), err)
	}
	return at.Truncate(time.Millisecond), nil // as nodes store it
}

// isNever reports whether a cell for a time says that there is none.
func isNever(cell string) bool {
	if moment.IsNever(cell) {
		return true
	}
	if !strings.Contains(cell, "9999") {
		return false
	}
	readings, _ := table.ReadingsOf(cell)
	days := readings.Different()
	return len(days) > 0 && moment.IsNever(days[0])
}

// timestamp matches a time as exports write it.
var timestamp = lazyregexp.New(`^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d|^\d{10}`)

// hasExpired reports whether a row has expired since the file was written, and is left out. In a file that only adds, that holds for a
// timestamp as exports write it. A past day there is more likely a typing mistake, and rejected.
func (r *reader) hasExpired(row table.Row) bool {
	if len(r.places[until]) == 0 {
		return false
	}
	place := r.places[until][0]
	cell := row.Cells[place]
	return row.Unreadable[place] == "" && errors.Is(r.expiryOf(cell).err, errPassed) && (r.replaces || timestamp.MatchString(cell))
}

// nearYears is how far in the future a year of two digits can lie, unless it is an expiry. Dates of hire are in the last century otherwise.
const nearYears = 10

// laterDays counts the days that a date can mean, and those among them after today.
func (r *reader) laterDays(readings table.Readings) (days, later int) {
	for _, order := range table.Orders {
		day := readings.Days[order]
		if day == "" || readings.Days[r.dates] != "" && order != r.dates || order == "ymd" && !readings.IsFixed && r.dates != "ymd" && len(readings.Days) > 1 {
			continue
		}
		days++
		later += one(day > r.today && (readings.HasCentury || day < r.nearFuture))
	}
	return days, later
}

var (
	fullYear = lazyregexp.New(`\b(?:19|20)\d\d\b`)
	// zeroTime matches what MySQL, Go, .NET, Windows and Unix have for a time that was never set.
	zeroTime = lazyregexp.New(`^(0000-00-00|(0001|1601|1970)-01-01|0?1[./]0?1[./](0001|1601|1970))`)
	// mayBeTime matches a date with a full or a short year, and Unix time.
	mayBeTime = lazyregexp.New(`[ ./-](19|20)\d\d\b|^(19|20)\d\d[./-]|^\d\d?[./-]\w+[./-]\d\d\b|^[12]\d{9}(\d{3})?$|^20\d{6}$`)
)

// isDate reports whether a cell has something like a date, even in a form that remit cannot read.
func isDate(cell string) bool { return mayBeTime.MatchString(cell) }

// isLater reports whether the date or time in a cell is still to come. An ambiguous date is an error only if its readings disagree on that.
func (r *reader) isLater(cell string) (bool, error) {
	if readings, ok := table.ReadingsOf(cell); ok {
		days, later := r.laterDays(readings)
		isNear := slices.ContainsFunc(readings.Different(), func(day string) bool { return r.yesterday <= day && day <= r.tomorrow })
		if days > 0 && (later == 0 || later == days) && !isNear { // otherwise the time of day and its zone count
			return later > 0, nil
		}
	}
	text, err := table.Date(cell, r.dates)
	if err == nil {
		if _, err := time.Parse(time.DateOnly, text); err == nil {
			return text > r.today, nil
		}
		if _, err := moment.ParseEnd(text, r.now, time.Local); !moment.IsAge(text) && (err == nil || errors.Is(err, moment.ErrPassed)) {
			return err == nil, nil
		}
		err = fmt.Errorf("%s is not a date", quoted(cell))
	}
	if years := fullYear.FindAllString(cell, 2); len(years) == 1 && years[0] < r.today[:4] || zeroTime.MatchString(cell) { // past, in any form or language
		return false, nil
	}
	return false, r.withOrder(err)
}

// isFutureDate reports whether a cell of an unknown column is a date in the future, in any of its readings.
func (r *reader) isFutureDate(cell string) bool {
	if len(cell) >= len(time.DateOnly) && cell[4] == '-' && cell[:len(time.DateOnly)] <= r.tomorrow { // the usual timestamp, without parsing it
		return false
	}
	readings, ok := table.ReadingsOf(cell)
	if !ok || !readings.HasCentury && !readings.IsFixed && strings.Count(cell, ".") == 2 && len(cell) < len("01.02.27") { // such as version 1.2.30
		return false
	}
	days, later := r.laterDays(readings)
	return days > 0 && later == days && strings.ContainsAny(cell, "./- ") // eight digits may be a staff number
}

// A proof is a date that is valid in one order only.
type proof struct {
	where, cell, order string
}

// checkOrder compares --dates with the dates of the table. If one contradicts it, those that depend on it would be misread, so skipping
// that row does not help. Without the flag, it notes the order that the dates suggest.
func (r *reader) checkOrder(t *table.Table) (warning string, err error) {
	places := slices.Clone(r.places[until])
	for _, q := range r.qualifiers {
		if q.kind == from || q.kind == disabled {
			places = append(places, q.place)
		}
	}
	against, isAmbiguous := r.contradiction(t, places)
	if r.suggested = against; r.dates == "" {
		return "", nil
	}
	isProof := against != nil
	if !isProof && isAmbiguous { // an unused column may come from another source
		against, _ = r.contradiction(t, r.others)
	}
	if against == nil {
		return "", nil
	}
	message := fmt.Sprintf("%s: %s does not match --dates %s: its order is %s", against.where, against.cell, r.dates, against.order)
	switch {
	case !isProof:
		return message + "; that column is not used, but check the flag", nil
	case !isAmbiguous:
		return message + "; no date depends on the flag", nil
	}
	return "", &cli.Failure{
		Message: "nothing changed: " + message,
		Hint:    fmt.Sprintf("use --dates %s if all dates are in that order; otherwise write them as 2027-01-05", against.order),
	}
}

// contradiction returns the first date in some columns that is not in the order of --dates, and whether any date there depends on the flag.
func (r *reader) contradiction(t *table.Table, places []int) (against *proof, isAmbiguous bool) {
	for _, place := range places {
		for _, row := range t.Rows {
			if row.Problem != "" || len(row.Cells[place]) > 4 && row.Cells[place][4] == '-' && strings.Count(row.Cells[place][:4], "-") == 0 {
				continue
			}
			readings, ok := table.ReadingsOf(row.Cells[place])
			if !ok || readings.IsFixed || len(readings.Days) == 0 {
				continue
			}
			isAmbiguous = isAmbiguous || len(readings.Different()) > 1
			if against == nil && readings.Days[r.dates] == "" && (r.dates != "" || len(readings.Days) == 1) {
				order := table.Orders[slices.IndexFunc(table.Orders, func(order string) bool { return readings.Days[order] != "" })]
				against = &proof{fmt.Sprintf("%s %d", t.Place(), row.Line), quoted(row.Cells[place]), order}
			}
		}
	}
	return against, isAmbiguous
}

// withOrder adds to the error about an ambiguous date the flag that settles it, and what another date suggests.
func (r *reader) withOrder(err error) error {
	if unclear, ok := errors.AsType[*table.Error](err); !ok || unclear.Option == "" {
		return err
	}
	if p := r.suggested; p != nil {
		return fmt.Errorf("%w: choose with --dates; %s in %s is %s", err, p.cell, p.where, p.order)
	}
	return fmt.Errorf("%w: choose with --dates", err)
}
