package fsm

import (
	"fmt"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func TestStop(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(&SetQuotas{Organisation: m.scope.Organisation, Quotas: Quotas{Grants: 1, Bytes: 1, Keys: 100, Projects: 7}})
	m.must(&Stop{m.scope, "agent:greedy", false}) // which has used up the quotas
	m.must(&SetQuotas{Organisation: m.scope.Organisation, Quotas: Quotas{Grants: Unmetered, Bytes: Unmetered, Keys: Unmetered, Projects: Unmetered}})

	second := newKey(builtInScope, ID{96}, roleOwner)
	second.Operator = true
	m.must(second)
	m.must(&Stop{builtInScope, KeyPrincipal(second.ID), false})
	m.must(&InvalidateKey{builtInScope, second.ID}) // another cluster key is left
	m.refuses(byCluster(&InvalidateKey{builtInScope, rootID}), because(base.LastOperator))

	bound := newKey(m.scope, ID{97}, ID{})
	bound.Actor = "agent:invoices"
	m.must(bound)
	if k := m.mustBy(by(bound.ID, newKey(m.scope, ID{98}, ID{}))).Key; k.Actor != bound.Actor {
		t.Errorf("a key that is bound has made one that is bound to %q", k.Actor)
	}
}

func TestStopsBeyondTheFreeOnes(t *testing.T) {
	m := newMachineAt(t, base.LevelOfScopes-1)
	m.must(&SetQuotas{Organisation: m.scope.Organisation, Quotas: Quotas{Bytes: 1}})
	m.mustAll(MaxStopped, func(i int) Body { return &Stop{m.scope, fmt.Sprint("u", i), false} })
	m.refuses(byCluster(&Stop{m.scope, "anna", false}), because(base.TooManyStopped, MaxStopped))
	m.must(&RaiseLevel{base.LevelOfScopes})
	m.refuses(byCluster(&Stop{m.scope, "anna", false}), because(base.BytesQuotaExceeded))
	m.must(&SetQuotas{Organisation: m.scope.Organisation})
	m.must(&Stop{m.scope, "anna", false})
	usage := m.organisation().Usage()
	if m.restart(); !m.project().IsStopped("anna") || m.organisation().Usage() != usage {
		t.Errorf("after a restart, anna is not stopped, or the usage is not %+v", usage)
	}
}
