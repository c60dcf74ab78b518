package eventtext

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

func TestClusterWords(t *testing.T) {
	inUTC(t)
	now := time.Date(2027, 1, 8, 9, 0, 0, 0, time.UTC)
	ofCluster := func(action historyv1.Action, name string) *historyv1.Change {
		return &historyv1.Change{Action: action, Type: historyv1.RecordType_CLUSTER, Id: "o1", Record: &historyv1.Record{Name: name}}
	}
	removalAt := func(at time.Time) *historyv1.Change {
		record := &historyv1.Record{Name: "node4", OccurredAt: timestamppb.New(at)}
		return &historyv1.Change{Action: historyv1.Action_LEFT, Type: historyv1.RecordType_NODE, Record: record}
	}
	const origin = ` "why", from 10.0.0.9:5000`
	for _, test := range []struct {
		change *historyv1.Change
		want   string
	}{
		{ofCluster(historyv1.Action_STARTED, ""), "released the cluster from its hold" + origin},
		{ofCluster(historyv1.Action_STARTED, fsm.ReleasedUnrepaired), "released the cluster from its hold without repeating the lost removals" + origin},
		{ofCluster(historyv1.Action_UPDATED, fsm.RemovalsRepeated), "repeated the lost removals of organisation o1" + origin},
		{removalAt(now.Add(-time.Second)), "removed node node4" + origin},
		{removalAt(now.Add(-time.Hour)), "removed node node4" + origin + ", recorded late: it happened at 2027-01-08T08:00:00Z"},
	} {
		e := &historyv1.Event{
			Time: timestamppb.New(now), Call: "Call", KeyName: "operator", Address: "10.0.0.9:5000", Reason: "why",
			Changes: []*historyv1.Change{test.change},
		}
		if _, got, _ := strings.Cut(Lines(e, "production")[0], "operator: "); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
