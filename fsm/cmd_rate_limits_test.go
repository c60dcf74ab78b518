package fsm

import (
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func TestRateLimits(t *testing.T) {
	m := newFixtureWithKeys(t)
	key := newKey(m.scope, ID{70}, ID{})
	m.must(key)
	applied := func(want RateLimits) {
		t.Helper()
		s := m.store.State()
		k, o, _ := s.Key(key.Hash)
		if got := s.RateLimitsOf(o, k); got != want {
			t.Errorf("%+v apply, want %+v", got, want)
		}
		if _, got, err := s.RateLimitsFor(ID{}, key.ID); err != nil || got != want {
			t.Errorf("%+v are said to apply, want %+v: %v", got, want, err)
		}
	}
	applied(RateLimits{})
	m.must(&SetRateLimits{Limits: DefaultRateLimits})
	applied(DefaultRateLimits)
	m.must(&SetRateLimits{Organisation: m.scope.Organisation, Limits: RateLimits{Checks: 5, Management: 6}})
	applied(RateLimits{Checks: 5, Management: 6, Bulk: DefaultRateLimits.Bulk})
	m.must(&SetRateLimits{Key: key.ID, Limits: RateLimits{Checks: Unlimited, Bulk: 7}})
	applied(RateLimits{Checks: Unlimited, Management: 6, Bulk: 7})
	if set, _, err := m.store.State().RateLimitsFor(ID{}, key.ID); err != nil || set != (RateLimits{Checks: Unlimited, Bulk: 7}) {
		t.Errorf("%+v are set for the key: %v", set, err)
	}
	newest := slices.Collect(m.store.State().HistoryBefore(Epoch{}, 0, 0))[0].Read()
	if c := newest.Changes[0]; newest.Call != KindSetRateLimits || c.Type != TypeKey || c.Name != key.Name || c.RateLimits != (RateLimits{Checks: Unlimited, Bulk: 7}) {
		t.Errorf("the history says %+v", newest)
	}

	m.refuses(byCluster(&SetRateLimits{Limits: RateLimits{Checks: 1, Bulk: 1}}), because(base.RateLimitMissing, Unlimited))
	m.refuses(by(viewerKey, &SetRateLimits{}), because(base.OperatorRequired))
	m.refuses(byCluster(&SetRateLimits{Organisation: ID{77}}), because(base.OrganisationNotFound, ID{77}))
	m.refuses(byCluster(&SetRateLimits{Key: ID{77}}), because(base.KeyNotValid, ID{77}))
	m.refuses(byCluster(&SetRateLimits{Limits: RateLimits{Bulk: -2}}), because(base.RateLimitWrong, -2, MaxRateLimit))
	m.refuses(byCluster(&SetRateLimits{Limits: RateLimits{Checks: MaxRateLimit + 1}}), because(base.RateLimitWrong, MaxRateLimit+1, MaxRateLimit))
	m.must(&InvalidateKey{m.scope, key.ID})
	m.refuses(byCluster(&SetRateLimits{Key: key.ID}), because(base.KeyNotValid, key.ID))

	old := newMachineAt(t, base.LevelOfRateLimits-1)
	old.refuses(byCluster(&SetRateLimits{}), because(base.LevelTooLow, base.LevelOfRateLimits, base.LevelOfRateLimits-1))
}

// TestRateLimitsOfNewClusters: an older cluster has none after an upgrade.
func TestRateLimitsOfNewClusters(t *testing.T) {
	for level, want := range map[uint32]RateLimits{base.LevelOfRateLimits - 1: {}, base.LevelOfRateLimits: DefaultRateLimits} {
		store := newStore(t)
		m := &machine{t: t, store: store, scope: goldenScope}
		first := *goldenCommands["01_init_with_rate_limits"].(*Init)
		first.Level = level
		m.must(&first)
		m.must(&RaiseLevel{MaxLevel})
		if _, got, _ := store.State().RateLimitsFor(ID{}, ID{}); got != want {
			t.Errorf("a cluster from level %d has %+v, want %+v", level, got, want)
		}
	}
}
