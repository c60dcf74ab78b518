package testsize

import "testing"

func TestOf(t *testing.T) {
	for value, want := range map[string]int{"": 2, "1": 10, "7": 70, "0": 10, "-3": 10, "true": 10} {
		t.Setenv("REMIT_NIGHTLY", value)
		if got := Of(2, 10); got != want {
			t.Errorf("REMIT_NIGHTLY=%q: got %d, want %d", value, got, want)
		}
	}
}
