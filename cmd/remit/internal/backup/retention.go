package backup

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/backup/objectstore"
	"github.com/remit-io/remit/fsm"
)

// expire deletes what is not needed to restore any moment of the retention period, in the timelines of one cluster. The current
// timeline must have just stored a snapshot.
func expire(ctx context.Context, store objectstore.Store, cluster, currentLog fsm.ID, retention time.Duration, now time.Time) error {
	timelines, err := timelinesOf(ctx, store, cluster)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(timelines, func(t *Timeline) bool { return t.log == currentLog })
	if i < 0 || len(timelines[i].snapshots) < 2 {
		return nil
	}
	// The period ends at the snapshot before the newest, so that one wrong clock reading, or the first snapshot after a long outage,
	// does not delete everything else.
	if previous := timelines[i].snapshots[len(timelines[i].snapshots)-2]; previous.Time.Before(now) {
		now = previous.Time
	}
	for _, t := range timelines {
		if err := t.deleteBefore(ctx, now.Add(-retention), t.log == currentLog); err != nil {
			return err
		}
	}
	return nil
}

// deleteBefore keeps the last snapshot up to a time, and everything after it. A timeline that ended before then is deleted.
func (t *Timeline) deleteBefore(ctx context.Context, cutoff time.Time, isCurrent bool) error {
	kept := t.snapshots
	for len(kept) > 1 && !kept[1].Time.After(cutoff) {
		kept = kept[1:]
	}
	var upTo uint64
	if len(kept) > 0 && !kept[0].Time.After(cutoff) {
		upTo = kept[0].Revision
	}
	if !isCurrent {
		tip, err := t.tip(ctx)
		if err != nil {
			return err
		}
		if tip.end.Time.Before(cutoff) {
			kept, upTo = nil, math.MaxUint64
		}
	}
	var snapshots, segments []string
	for _, s := range t.snapshots[:len(t.snapshots)-len(kept)] {
		snapshots = append(snapshots, t.snapshotKey(s))
	}
	for s, err := range t.segments(ctx, 0) {
		if err != nil {
			return err
		}
		if s.Revision > upTo {
			break
		}
		segments = append(segments, t.segmentKey(s))
	}
	for _, keys := range [][]string{snapshots, segments} { // no snapshot is left without its log
		if len(keys) == 0 {
			continue
		}
		if err := t.store.Delete(ctx, keys...); err != nil {
			return err
		}
	}
	return nil
}
