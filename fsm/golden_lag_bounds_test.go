package fsm

import "testing"

// goldenStepsOfLagBounds leave one mapping stale. They are of the same level as goldenStepsOfDeployments, and follow those.
func goldenStepsOfLagBounds() []goldenStep {
	const cursor = "mapping-writers"
	s := goldenScope
	return []goldenStep{
		{&SetMapping{Scope: s, Cursor: cursor, MaxLagSeconds: 4}, "INVALID_MAPPING"},
		{&SetMapping{Scope: s, Cursor: cursor, MaxLagSeconds: 300}, ""},
		{&MarkMappingStale{Scope: s, Cursor: cursor, Time: 1 << 50}, ""},
		{&SetMapping{Scope: s, Cursor: cursor, ActiveUntil: new(int64(1000))}, ""},
		{&MarkMappingStale{Scope: s, Cursor: cursor, Time: 301_000}, ""},
		{&MarkMappingStale{Scope: s, Cursor: cursor, Time: 301_001}, ""},
	}
}

func goldenStateOfLagBounds(t testing.TB) *State {
	return stateAfterSteps(t, goldenStateOfDeployments(t), goldenStepsOfLagBounds(), 0xc2)
}
