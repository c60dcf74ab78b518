package fsm

import "testing"

// TestFewHistories plays a few random histories against each model. The tests that end in _Long play hundreds.
func TestFewHistories(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		_, effectErr := runEffectHistory(t, seed)
		for model, err := range map[string]error{
			"cluster": runClusterHistory(t, seed, correctState(), &clusterCounts{codes: map[Code]int{}}),
			"project": runProjectHistory(t, seed, stateCheck, &checkCounts{public: seed%2 == 1, acting: seed%4 > 1, scoped: seed%3 == 0}),
			"expiry":  runExpiryHistory(t, seed, correctState(), newExpiryCounts()),
			"removal": runRemovalHistory(t, seed, map[Kind]int{}),
			"effect":  effectErr,
		} {
			if err != nil {
				t.Errorf("%s history %d: %v", model, seed, err)
			}
		}
	}
}
