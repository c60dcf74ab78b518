package recordtest

import (
	"testing"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/events"
)

// The owner of an organisation holds audit.get, which shows some changes to the cluster, but none of these.
func TestOnlyClusterKeysSeeOperations(t *testing.T) {
	t.Parallel()
	outsider := newOrganisation(fsm.ID{0x90}, "outsider", fsm.ID{0x93})
	r := start(t, fsm.TypeNode, recordTypes[fsm.TypeNode].scenarios[0])
	r.must(outsider)
	if r.event(rootKey, &historyv1.ListEventsRequest{Key: "root"}).GetKeyName() != "root" {
		t.Error("a search for its key does not find a join")
	}
	caller, _ := r.store.State().Caller(outsider.KeyHash)
	for _, c := range []fsm.Change{
		r.changes[0],
		{Action: fsm.Stopped, Type: fsm.TypeCluster},
		{Action: fsm.Started, Type: fsm.TypeCluster, Content: fsm.Content{Name: fsm.ReleasedUnrepaired}},
		{Action: fsm.Updated, Type: fsm.TypeCluster, ID: organisation, Content: fsm.Content{Name: fsm.RemovalsRepeated}},
	} {
		for _, isOperator := range []bool{false, true} {
			viewer := &events.Viewer{Caller: caller, Operator: isOperator}
			if e := viewer.Event(&fsm.Entry{Changes: []fsm.Change{c}}, &events.Filter{}); (e != nil) != isOperator {
				t.Errorf("a viewer with Operator %t gets %v of %s %s", isOperator, e, c.Type, c.Action)
			}
		}
	}
}

// A watcher of a principal or a resource discards its cache with each event.
func TestNodeEventsReachNoCache(t *testing.T) {
	t.Parallel()
	r := start(t, fsm.TypeNode, recordTypes[fsm.TypeNode].scenarios[0])
	client := historyv1.NewHistoryServiceClient(r.conn())
	next, err := client.AwaitChange(r.as(rootKey), &historyv1.AwaitChangeRequest{ProjectName: "production", After: r.token})
	r.check(err)
	if next.Changed {
		t.Error("the project counts as changed")
	}
	for _, request := range []*historyv1.PollEventsRequest{
		{PrincipalId: "anna", FromOldest: true}, {ResourceUri: probed, FromOldest: true}, {ProjectName: "production", FromOldest: true},
	} {
		polled, err := client.PollEvents(r.as(rootKey), request)
		r.check(err)
		if r.among(polled.Events) != nil {
			t.Errorf("the watch {%v} gets the event", request)
		}
	}
}
