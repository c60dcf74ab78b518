package cluster

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

const (
	day = 24 * time.Hour
	// shortestHistory is what a history must cover for an estimate, unless it is half full already.
	shortestHistory = time.Minute
	// longestRetention keeps an estimate within the range of a time.Duration.
	longestRetention = 100 * 365 * day
)

// rateWindows are the periods over which the write rate is averaged. One average would hide a burst, or take it for the usual rate.
var rateWindows = []time.Duration{7 * day, day, time.Hour}

// forecastOf estimates for how long the history retains an event.
func forecastOf(state *fsm.State, now time.Time) *clusterv1.HistoryForecast {
	forecast, oldest := &clusterv1.HistoryForecast{Dropped: rpc.HistoryStart(state) != nil}, rpc.OldestEventTime(state)
	covered := max(now.Sub(oldest.AsTime()), time.Millisecond) // the clock of another node may be ahead
	if oldest == nil || covered < shortestHistory && state.HistoryBytes() < state.HistoryLimits().Bytes/2 {
		return forecast
	}
	for i, window := range rateWindows {
		if i > 0 && window >= covered {
			continue
		}
		window = min(window, covered)
		forecast.Estimates = append(forecast.Estimates, estimateOf(state, covered, window, state.HistoryBytesSince(now.Add(-window).UnixMilli())))
	}
	return forecast
}

// estimateOf assumes that each further window adds as many bytes as were written in the last.
func estimateOf(state *fsm.State, covered, window time.Duration, written int64) *clusterv1.HistoryEstimate {
	e := &clusterv1.HistoryEstimate{Window: durationpb.New(window), BytesPerDay: int64(float64(written) * float64(day) / float64(window))}
	limitBy := func(limit string, retention, fullIn time.Duration) {
		if e.Retention == nil || retention < e.Retention.AsDuration() {
			e.LimitedBy, e.Retention = limit, durationpb.New(retention)
		}
		if e.FullIn == nil || fullIn < e.FullIn.AsDuration() {
			e.FullIn = durationpb.New(max(fullIn, 0))
		}
	}
	limits := state.HistoryLimits()
	if maxAge := time.Duration(limits.Age) * time.Millisecond; maxAge > 0 {
		limitBy("max_age", maxAge, maxAge-covered)
	}
	if written > 0 {
		toWrite := func(bytes int64) time.Duration {
			return time.Duration(min(float64(max(bytes, 0))/float64(written)*float64(window), float64(longestRetention)))
		}
		limitBy("max_bytes", toWrite(limits.Bytes), toWrite(limits.Bytes-state.HistoryBytes()))
	}
	return e
}
