package planner

import (
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

var adds, removes, eitherWay = fsm.Direction{MayAdd: true}, fsm.Direction{MayRemove: true}, fsm.Direction{MayAdd: true, MayRemove: true}

func TestEveryKindHasADirection(t *testing.T) {
	for k := range Kinds {
		if (removals[k] == fsm.Direction{}) != k.IsName() || removals[k] == eitherWay {
			t.Errorf("%s: give it a row in removals, which has %+v", k, removals[k])
		}
		if _, hasRank := atomicRank[k]; !hasRank || k.IsRestriction() != (adding[k] != "") || k.IsRestriction() != (removing[k] != "") {
			t.Errorf("%s: each kind needs a row in atomicRank, and each restriction one in adding and removing", k)
		}
		if k.IsName() {
			continue
		}
		with, all := NewState(), func(Record) bool { return true }
		with.Put(Record{Kind: k, Name: "a"}, &Definition{})
		for i, c := range []Comparison{{Desired: with, Boundary: all}, {Stored: with, Boundary: all}} {
			differences := c.Differences()
			changes, _ := Changes(differences, nil)
			d, sent := differences[0], DirectionOfChange(changes[0])
			if isAdded := i == 0; d.Restricts() != (isAdded == k.IsRestriction()) || sent != eitherWay && sent.MayRemove != d.Restricts() {
				t.Errorf("%s %s: Restricts is %t, and its change is %+v", d.Action, k, d.Restricts(), sent)
			}
		}
	}
}

func TestEveryChangeHasADirection(t *testing.T) {
	fields := new(changesv1.Change).ProtoReflect().Descriptor().Oneofs().ByName("change").Fields()
	for i := range fields.Len() {
		if name := fields.Get(i).Name(); changeActions[name] == nil {
			t.Errorf("%s has no row in changeActions", name)
		}
	}
	move := &changesv1.Change{Change: &changesv1.Change_LinkResource{LinkResource: &changesv1.LinkResourceRequest{PreviousParentUri: new("/a")}}}
	replacement := &changesv1.Change{Change: &changesv1.Change_PutLink{PutLink: &changesv1.PutLinkRequest{Previous: &changesv1.PreviousLink{}}}}
	for _, change := range []*changesv1.Change{nil, {}, move, replacement} {
		if got := DirectionOfChange(change); got != eitherWay {
			t.Errorf("%v: %+v", change, got)
		}
	}
}

func TestEveryEventHasADirection(t *testing.T) {
	// The action that gives access, if any, and the one that takes it away.
	pairs := map[string]string{
		"GRANT": "GRANTED REVOKED", "MEMBERSHIP": "GRANTED REVOKED", "LINK": "LINKED UNLINKED", "RESOURCE": "OPENED CLOSED",
		"PRINCIPAL": "STARTED STOPPED", "RESOURCE_STOP": "STARTED STOPPED", "API_KEY": "CREATED INVALIDATED",
		"ROLE": "CREATED DELETED", "PERMISSION": "CREATED DELETED", "GROUP": " DELETED", "LIMITED_LINK": "LINKED UNLINKED",
	}
	neutral := strings.Fields("DISPLAY_NAME PRINCIPAL_NAME REVIEW RESOURCE_TYPES NODE")
	unknown := strings.Fields("RECORD_TYPE_UNSPECIFIED CLUSTER ORGANISATION PROJECT BACKUP PROVIDER PROVIDER_USER PROVIDER_GROUP PROVIDER_MEMBERSHIP")
	for name, number := range historyv1.RecordType_value {
		want := map[string]fsm.Direction{}
		switch gives, takes, isPair := strings.Cut(pairs[name], " "); {
		case isPair:
			want[gives], want[takes] = adds, removes
			delete(want, "")
		case slices.Contains(neutral, name):
			want["DELETED"] = fsm.Direction{}
		case slices.Contains(unknown, name):
			want["DELETED"] = eitherWay
		default:
			t.Errorf("%s: add it to directions in fsm/internal/preview, and to this test", name)
		}
		for action, direction := range want {
			change := &historyv1.Change{Type: historyv1.RecordType(number), Action: historyv1.Action(historyv1.Action_value[action])}
			if got := DirectionOfEvent(change); got != direction {
				t.Errorf("%s %s: got %+v, want %+v", name, action, got, direction)
			}
		}
	}
}
