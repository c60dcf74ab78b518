package ownership

import (
	"maps"
	"strings"
	"testing"
)

func TestParts(t *testing.T) {
	want := map[string]string{"a": strings.Repeat("é\n", 200), "b": AnyName}
	parts, err := Parts(want)
	cursors := map[string]string{}
	for i, part := range parts {
		cursors[CursorName(i)] = part
	}
	cursor := func(name string) string { return cursors[name] }
	if _, got := Read(cursor); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %q and %v", got, err)
	}
	delete(cursors, CursorName(2))
	if stored, got := Read(cursor); len(stored) != 2 || got == nil || len(got) > 0 {
		t.Errorf("with a missing part: got %d parts and %q", len(stored), got)
	}
	if _, err := Parts(map[string]string{"a": strings.Repeat("x", maxCursors*cursorBytes)}); err == nil {
		t.Error("accepted more than the cursors hold")
	}
}
