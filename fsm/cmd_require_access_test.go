package fsm

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// What enters the log after the leader has decided a precondition on access rejects the whole transaction, if it may matter.
func TestAccessConditionInTheLog(t *testing.T) {
	m := newFixture(t)
	m.must(&PutGroup{m.scope, "group:a", ""})
	for name, c := range map[string]struct {
		between Body
		matters bool
	}{
		"a grant elsewhere":      {&PutGrant{m.scope, "anna", "/else", []ID{readID}, nil}, false},
		"a grant below a parent": {&PutGrant{m.scope, "anna", "/team/below", []ID{readID}, nil}, false},
		"a grant in the subtree": {&PutGrant{m.scope, "anna", "/docs/1", []ID{readID}, nil}, true},
		"a grant on a parent":    {&PutGrant{m.scope, "anna", "/team", []ID{readID}, nil}, true},
		"a member":               {&AddMembers{m.scope, "group:a", []string{"anna"}}, true},
	} {
		m.must(&PutGrant{m.scope, "ben", "/docs", []ID{readID}, nil})
		decided := Since{m.store.State().Epoch, m.index}
		m.must(c.between)
		r := m.play(transaction(rootID,
			part(&Revoke{m.scope, "ben", "/docs", []ID{readID}, nil}),
			part(&SignReview{m.scope, "/docs", Review{Report: [32]byte{1}, Removed: 1}}),
			part(&Require{Scope: m.scope, Unchanged: &decided, Access: &AccessSources{Subtree: "/docs", Resources: []string{"/team"}}}),
		))[0]
		if c.matters && !because(base.ChangedMeanwhile).Is(r.Err) || !c.matters && r.Err != nil {
			t.Errorf("after %s: %v", name, r.Err)
		}
		if isKept := m.project().Grant("ben", "/docs").HoldsAnything(); isKept != c.matters {
			t.Errorf("after %s, the grant is kept: %t", name, isKept)
		}
	}
}

// Of two writes that the leader has validated against the same state, the log takes only the first.
func TestUnchangedEnvelopeInTheLog(t *testing.T) {
	m := newFixture(t)
	decided := Since{m.store.State().Epoch, m.index}
	m.must(&PutGrant{m.scope, "anna", "/a", []ID{readID}, nil})
	setKeys := func(keys int64) *Error {
		command := byCluster(&SetQuotas{Organisation: m.scope.Organisation, Quotas: Quotas{Keys: keys}})
		command.Envelope.Unchanged = &decided
		return m.play(command)[0].Err
	}
	if err := setKeys(70); err != nil {
		t.Fatal(err)
	}
	if err := setKeys(80); !because(base.ChangedMeanwhile).Is(err) {
		t.Errorf("the second write: %v", err)
	}
	if o, _ := m.store.State().Organisation(m.scope.Organisation); o.OwnQuotas().Keys != 70 {
		t.Errorf("the quotas are %+v", o.OwnQuotas())
	}
}
