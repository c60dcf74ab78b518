package server

import (
	"context"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// An AuditSource has the events of a server for its audit log.
type AuditSource struct{ Server *Server }

// NextEvents is Server.NextEvents with the removals that found nothing, which a recovery must repeat too.
func (a AuditSource) NextEvents(ctx context.Context, after string) ([]*historyv1.Event, string, error) {
	return a.Server.history.Next(ctx, after, true)
}
