package lint_test

import (
	"slices"
	"testing"

	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestListsUnenforcedTypes(t *testing.T) {
	clitest.StartTracker(t)
	clitest.Stage(t, "project create untyped")
	if got, want := findings(t, "types"), []string{"production: resource types"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	clitest.Stage(t, "type enforce --force --project production")
	if got := findings(t, "types"); len(got) > 0 {
		t.Errorf("with enforced types: got %q", got)
	}
}
