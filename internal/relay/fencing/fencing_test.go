package fencing

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/proto/revision"
)

func TestVerify(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*Evidence)
		want   string
	}{
		{"unchanged", func(*Evidence) {}, ""},
		{"first term", func(e *Evidence) { e.Recorded, e.Actual.Cursor = Pairing{}, "" }, ""},
		{"lost acknowledgement", func(e *Evidence) { e.Actual.Cursor, e.KnowsCursor = "7.2.T", true }, ""},
		{"file for another project", func(e *Evidence) { e.RequiredProject = "staging" }, "the mapping is for project"},
		{"another project", func(e *Evidence) { e.Actual.Project = "staging" }, "the database feeds project"},
		{"another server", func(e *Evidence) { e.Actual.Server = "2" }, "is a copy"},
		{"restored dump", func(e *Evidence) { e.Actual.Database = "5/20" }, "is a copy"},
		{"replicated clone", func(e *Evidence) { e.IsCopy = true }, "is a copy"},
		{"another cluster", func(e *Evidence) { e.Actual.Cursor = "" }, "has none of this database's deliveries"},
		{"lost commits", func(e *Evidence) { e.Actual.Cursor = "9.1.T" }, "a later state of this one"},
		{"second database", func(e *Evidence) { e.Recorded = Pairing{} }, "has followed another database"},
	} {
		pairing := Pairing{Project: "production", Server: "1", Database: "5/10", Cursor: "7.1.T"}
		e := Evidence{Recorded: pairing, Actual: pairing}
		c.change(&e)
		if err := e.Verify(); IsDivergence(err) != (c.want != "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

func TestIsRestored(t *testing.T) {
	token := revision.Token{Revision: 1}.String()
	later := revision.Token{Revision: 2}.String()
	restored := revision.Token{Epoch: [16]byte{1}, Revision: 1}.String()
	for _, c := range []struct {
		name                  string
		acknowledged, inRemit Cursor
		want                  bool
	}{
		{"first term", Cursor{}, Cursor{"", token}, false},
		{"later revision", Cursor{"9.5.T", token}, Cursor{"9.5.T", later}, false},
		{"lost acknowledgement", Cursor{"9.5.T", token}, Cursor{"10.1.U", token}, false},
		{"earlier step", Cursor{"9.10.T", token}, Cursor{"9.9.T", token}, true},
		{"earlier round", Cursor{"10.1.U", token}, Cursor{"9.5.T", token}, true},
		{"new epoch", Cursor{"9.5.T", token}, Cursor{"9.5.T", restored}, true},
	} {
		if got := IsRestored(c.acknowledged, c.inRemit); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}
