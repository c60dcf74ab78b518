package fencing

import "testing"

func TestIsCopy(t *testing.T) {
	const epoch = 1 << 32
	sealed := Seal{File: 16400, Xmin: 900}
	for _, c := range []struct {
		name    string
		lineage Lineage
		want    bool
	}{
		{"before the first round", Lineage{NextXID: 800, StateXmin: 790}, false},
		{"the source", Lineage{NextXID: 1000, Floor: 900, StateXmin: 900}, false},
		{"after pg_repack", Lineage{NextXID: 1000, Floor: 900, StateXmin: 990}, false},
		{"a wraparound before the write", Lineage{NextXID: epoch + 10, Floor: epoch - 5, StateXmin: 4}, false},
		{"a wraparound after the write", Lineage{NextXID: epoch + 10, Floor: epoch - 5, StateXmin: epoch - 5}, false},
		{"a frozen row", Lineage{NextXID: 3_000_000_000, Floor: 900, StateXmin: 900}, false},
		{"a frozen row of an earlier epoch", Lineage{NextXID: 2*epoch + 100, Floor: 900, StateXmin: 900}, false},
		{"a very old floor", Lineage{NextXID: 3_000_000_010, Floor: 900, StateXmin: 3_000_000_000}, false},
		{"a writer that was open", Lineage{NextXID: 1000, Floor: 900, Open: []int64{-2, 890}, StateXmin: 890}, false},
		{"a savepoint of such a writer", Lineage{NextXID: 1000, Floor: 900, Open: []int64{890}, StateXmin: 895}, false},
		{"lower IDs than any open one", Lineage{NextXID: 1000, Floor: 900, Open: []int64{-2, 890}, StateXmin: 840}, true},
		{"lower IDs", Lineage{NextXID: 850, Floor: 900, StateXmin: 840}, true},
		{"lower IDs that have overtaken the floor", Lineage{NextXID: 5000, Floor: 900, StateXmin: 840}, true},
		{"lower IDs by an epoch", Lineage{NextXID: 1000, Floor: epoch + 900, StateXmin: 900}, true},
		{"a subscriber with equal IDs", Lineage{IsNoted: true, NextXID: 1000, Floor: 900, StateXmin: 900}, true},
		{"only copied markers", Lineage{NextXID: 1000, Floor: 900, StateXmin: 900, HasFutureMarkers: true}, true},
		{"a handover's source", Lineage{NextXID: 1000, StateXmin: 901, RecordedSeal: sealed, Seal: sealed}, false},
		{"a handover's source after pg_repack", Lineage{NextXID: 1000, StateXmin: 990, RecordedSeal: sealed, Seal: Seal{16500, 991}}, false},
		{"a handover's copy with higher IDs", Lineage{NextXID: 1000, StateXmin: 951, RecordedSeal: sealed, Seal: Seal{16400, 950}}, true},
		{"a handover of an earlier release", Lineage{NextXID: 1000, StateXmin: 901, Seal: sealed}, false},
	} {
		if got := c.lineage.IsCopy(); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}
