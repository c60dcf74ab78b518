package remit

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// NoMapping takes the place of a database for an application that writes to remit directly. An [Authorizer] then
// makes no query, and sees the client's own writes. If the project has a mapping after all, it logs an error.
func NoMapping() Database { return Database{isNoMapping: true} }

const unexpectedMapping = "the project has a mapping, but the authorizer has remit.NoMapping(), " +
	"so it can allow access that was just revoked: pass your pool to remit.SQL or remit.Pgx instead"

// noteMapping only logs, because installing a mapping would otherwise be an outage.
func (c *Client) noteMapping(ctx context.Context, hasMapping bool) {
	if !hasMapping {
		return
	}
	a := callingAuthorizer(ctx)
	if a != nil && a.db.isNoMapping && c.mappingReports.isDue() {
		slog.ErrorContext(ctx, "remit: "+unexpectedMapping)
	}
}

// A logLimit allows one message a minute, for a problem that can affect every request.
type logLimit struct{ last atomic.Pointer[time.Time] }

func (l *logLimit) isDue() bool {
	last := l.last.Load()
	if last != nil && time.Since(*last) < time.Minute {
		return false
	}
	return l.last.CompareAndSwap(last, new(time.Now()))
}
