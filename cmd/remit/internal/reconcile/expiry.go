package reconcile

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"time"

	"github.com/remit-io/remit/server/moment"
)

// An Expiry is in Unix milliseconds, remit's precision. It is 0 for a record that does not exist, so a greater one is always more access.
type Expiry int64

const never Expiry = math.MaxInt64

// Applications use the year 9999 for "never". A time zone can turn its last day into the year 10000.
var farFuture = regexp.MustCompile(`^(infinity$|(9999|[1-9]\d{4,})-\d\d-\d\d)`)

func expiryAt(t time.Time) Expiry {
	if t.UTC().Year() >= 9999 {
		return never
	}
	return Expiry(t.UnixMilli())
}

// parseExpiry parses PostgreSQL's text for a time or a date. NULL is empty.
func parseExpiry(text string) (Expiry, error) {
	switch {
	case text == "" || farFuture.MatchString(text):
		return never, nil
	case text == "-infinity":
		return 0, nil
	}
	t, err := moment.ParseEnd(text, time.Time{}, time.UTC)
	if err != nil && !errors.Is(err, moment.ErrPassed) || moment.IsAge(text) { // every run would extend a duration
		return 0, fmt.Errorf("invalid until %.60q: expected a timestamp, a date or NULL", text)
	}
	return expiryAt(t), nil
}

// IsZero reports whether there is no time to show.
func (e Expiry) IsZero() bool { return e == 0 || e == never }

func (e Expiry) String() string {
	if e.IsZero() {
		return ""
	}
	return time.UnixMilli(int64(e)).UTC().Format(time.RFC3339Nano)
}

// MarshalText returns the time in RFC 3339.
func (e Expiry) MarshalText() ([]byte, error) { return []byte(e.String()), nil }
