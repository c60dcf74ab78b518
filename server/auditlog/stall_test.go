package auditlog

import (
	"context"
	"errors"
	"path/filepath"
	"sync/atomic"
	"testing"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// A rejoining source fails until its node is a member again.
type rejoining struct {
	*history
	hasJoined atomic.Bool
}

func (r *rejoining) NextEvents(ctx context.Context, after string) ([]*historyv1.Event, string, error) {
	if !r.hasJoined.Load() {
		return nil, "", errors.New("there is no leader")
	}
	return r.history.NextEvents(ctx, after)
}

func TestStallEndsWithoutAnEvent(t *testing.T) {
	t.Parallel()
	source := &rejoining{history: newHistory(0)}
	w := newWriter(t, filepath.Join(t.TempDir(), "audit.jsonl"), source)
	l := w.open()
	w.said.Take(t, "the log stalls", "there is no leader")
	source.hasJoined.Store(true)
	w.said.Take(t, "the log resumes", "the audit log has resumed")
	if err := l.Err(); err != nil {
		t.Error(err)
	}
}
