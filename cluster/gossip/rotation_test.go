package gossip

import (
	"bytes"
	"testing"

	"github.com/remit-io/remit/cluster/clustertest"
)

var oldKey, newKey = bytes.Repeat([]byte("o"), 32), bytes.Repeat([]byte("n"), 32)

func TestOnlyAdjacentRotationStepsGossip(t *testing.T) {
	t.Parallel()
	steps := []Config{
		{Key: oldKey},
		{Key: oldKey, SecondaryKeys: [][]byte{newKey}},
		{Key: newKey, SecondaryKeys: [][]byte{oldKey}},
		{Key: newKey},
	}
	for i, from := range steps {
		for j, to := range steps {
			from.Silent, to.Silent = true, true // leaving takes time
			caller, callee := open(t, from), open(t, to)
			err := caller.Call(t.Context(), callee.Address())
			isAdjacent := max(i-j, j-i) <= 1
			if (err == nil) != isAdjacent || sees(caller, callee) != isAdjacent {
				t.Errorf("step %d calls step %d: error %v, and it sees %v", i, j, err, caller.Nodes())
			}
		}
	}
}

func TestLogHasFingerprints(t *testing.T) {
	var log clustertest.Log
	open(t, Config{Key: newKey, SecondaryKeys: [][]byte{oldKey}, Logger: log.Logger()})
	log.Take(t, "the start", "fingerprints=fe06271a,b7bca737") // from sha256sum
}
