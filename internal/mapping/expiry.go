package mapping

import (
	"errors"
	"fmt"
	"time"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/lazyregexp"
	"github.com/remit-io/remit/server/moment"
)

var (
	// Applications use the year 9999 for "never". A time zone can turn its last day into the year 10000.
	farFuture = lazyregexp.New(`^(infinity$|(9999|[1-9]\d{4,})-\d\d-\d\d)`)
	// Before a zone had standard time, its offset has seconds. It can also turn the first day of the year 1 into one before that.
	farPast = lazyregexp.New(`^(-infinity|[01]\d{3}-[-\d]+ [\d:.]+[+-]\d\d:\d\d:\d\d( BC)?)$`)
)

// ParseExpiry parses PostgreSQL's text for a time or a date. NULL is empty. The zone is for a text without an offset.
func ParseExpiry(text string, zone *time.Location) (planner.Expiry, error) {
	switch {
	case text == "" || farFuture.MatchString(text):
		return planner.Never, nil
	case farPast.MatchString(text):
		return 0, nil
	}
	t, err := moment.ParseEnd(text, time.Time{}, time.UTC)
	if errors.Is(err, moment.ErrAmbiguous) {
		return 0, fmt.Errorf("invalid until %.60q: expected the year first; for another order, cast it under let, and state date_order", text)
	}
	if err != nil && !errors.Is(err, moment.ErrPassed) || moment.IsAge(text) { // every run would extend a duration
		return 0, fmt.Errorf("invalid until %.60q: expected a timestamp, a date or NULL", text)
	}
	if t.IsZero() { // which would pass for no expiry
		return 0, nil
	}
	if zone != time.UTC && !endsWithOffset(text, t) {
		t = inZone(t, zone)
	}
	return planner.ExpiryAt(t), nil
}

var otherZone = time.FixedZone("", -3600)

// endsWithOffset reports whether a text means the same in another zone as in UTC.
func endsWithOffset(text string, inUTC time.Time) bool {
	t, _ := moment.ParseEnd(text, time.Time{}, otherZone) // an error is for a time in the past, or was one in UTC too
	return t.Equal(inUTC)
}
