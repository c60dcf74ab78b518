package deploy

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/relay/store"
)

func TestWithReplacedRemembersWhatARestoredDatabaseForgot(t *testing.T) {
	digest := func(letter string) string { return strings.Repeat(letter, 32) }
	for _, c := range []struct {
		name                string
		installed, deployed string
		want                bool
	}{
		{"the database was restored to the target", digest("a"), digest("b"), true},
		{"the database was restored to another version", digest("c"), digest("b"), true},
		{"another version was deployed", digest("a"), digest("c"), false},
	} {
		p := &mappingPlan{state: new(store.State), target: &store.Installation{Digest: digest("a")}, deployed: c.deployed}
		p.state.Fingerprint.File = c.installed
		if got := p.withReplaced("").Has(digest("b")); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}
