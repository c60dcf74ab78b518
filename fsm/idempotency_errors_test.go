package fsm

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
)

// missingRight returns a request that fails, and would succeed later.
func missingRight(m *machine) *Command {
	return sent(rootID, ID{0xaa}, 1, &PutGrant{m.scope, "usr_1", "/a", []ID{newID}, nil})
}

// TestStoredErrors: from level 4 on the state stores errors as data, and below it as messages.
// Stored messages stay when the level is raised.
func TestStoredErrors(t *testing.T) {
	for level := uint32(base.LevelOfClusters); level <= MaxLevel; level++ {
		m := newMachineAt(t, level)
		first := m.play(missingRight(m))[0].Err
		if first == nil || first.Reason() != "PERMISSION_NOT_FOUND" || !reflect.DeepEqual(first.Metadata(), map[string]string{"permission": newID.String()}) {
			t.Fatalf("level %d: it came to %v", level, first)
		}
		for _, step := range []func(){func() {}, m.restart, func() { m.must(&RaiseLevel{MaxLevel}) }, m.restart} {
			step()
			kept, _ := m.store.State().requests.young.errors.Get(requestKey(rootID, ID{0xaa}))
			if asData := level >= base.LevelOfReasons; (kept.Reason() != "") != asData || (kept.Message == "") != asData {
				t.Errorf("level %d keeps %+v", level, kept)
			}
			r := m.play(missingRight(m))[0]
			if !r.Repeated || r.Err.Code != CodeNotFound || r.Err.Message != first.Message {
				t.Errorf("level %d: the repetition came to %+v", level, r.Err)
			}
			if level >= base.LevelOfReasons && !reflect.DeepEqual(r.Err, first) {
				t.Errorf("level %d: the repetition came to %s with %v", level, r.Err.Reason(), r.Err.Metadata())
			}
		}
	}
}

// TestCraftedFailures is like TestCraftedSnapshots.
func TestCraftedFailures(t *testing.T) {
	entry := make([]byte, requestBytes)
	entry[0], entry[16], entry[requestBytes-1] = 1, 1, 1
	for name, c := range map[string]struct {
		level   uint32
		failure base.FailedRecord
		wrong   string
	}{
		"all well":             {4, base.FailedRecord{Code: CodeNotFound, Problem: "ROLE_NOT_FOUND", Values: []string{"x"}}, ""},
		"words at level 4":     {4, base.FailedRecord{Code: CodeNotFound, Message: "x"}, ""},
		"before the level":     {3, base.FailedRecord{Code: CodeNotFound, Problem: "ROLE_NOT_FOUND", Values: []string{"x"}}, "level 3 stores only messages"},
		"values of nothing":    {4, base.FailedRecord{Code: CodeNotFound, Values: []string{"x"}}, `unknown problem ""`},
		"a problem to come":    {4, base.FailedRecord{Code: CodeNotFound, Problem: "ROLE_ON_FIRE"}, `unknown problem "ROLE_ON_FIRE": upgrade this node`},
		"another code":         {4, base.FailedRecord{Code: CodeAlreadyExists, Problem: "ROLE_NOT_FOUND", Values: []string{"x"}}, "wrong code"},
		"a value too few":      {4, base.FailedRecord{Code: CodeNotFound, Problem: "ROLE_NOT_FOUND"}, "wrong code or values"},
		"a message besides":    {4, base.FailedRecord{Code: CodeNotFound, Message: "x", Problem: "ROLE_NOT_FOUND", Values: []string{"x"}}, "unexpected message"},
		"a value that is long": {4, base.FailedRecord{Code: CodeNotFound, Problem: "ROLE_NOT_FOUND", Values: []string{strings.Repeat("x", 600)}}, "600 bytes"},
	} {
		_, err := ReadSnapshot(bytes.NewReader(craftAt(t, c.level, raw(t, codec.RecordCluster, &clusterRecord{Cluster: ID{1}}),
			raw(t, codec.RecordRequests, &requestsRecord{false, entry, []base.FailedRecord{c.failure}}))))
		if (err == nil) != (c.wrong == "") || err != nil && !strings.Contains(err.Error(), c.wrong) {
			t.Errorf("%s: %v, want %q", name, err, c.wrong)
		}
		if errors.Is(err, ErrUpgrade) != strings.Contains(c.wrong, "unknown problem") {
			t.Errorf("%s: to upgrade is of use: %v", name, errors.Is(err, ErrUpgrade))
		}
	}
}
