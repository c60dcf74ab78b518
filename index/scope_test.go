package index

import (
	"strings"
	"testing"
)

func TestSplitScopedName(t *testing.T) {
	for full, want := range map[string]string{
		"reviewer@/ws/1": "/ws/1", "group:a@b@/ws/1": "/ws/1", "a@@/ws": "/ws", "a@/ws/1@/x": "/ws/1@/x",
		"": "", "reviewer": "", "anna@example.com": "", "@/ws/1": "", "a@/": "", "a@/ws/": "", "a@/ws//1": "", "a@/ws/*": "", "a@/ws/..": "",
		"group:/eng/backend": "", "group:corp/eng@/ws/1": "",
	} {
		if _, scope := SplitScopedName(full); scope != want {
			t.Errorf("%q has the scope %q, want %q", full, scope, want)
		}
	}
}

// No local name can select another scope than the one that it is given.
func FuzzScopedName(f *testing.F) {
	f.Add("reviewer", "/ws/1")
	f.Add("a@", "/ws/1@/x")
	f.Fuzz(func(t *testing.T, name, scope string) {
		full := ScopedName(name, scope)
		gotName, gotScope := SplitScopedName(full)
		if gotScope == "" && gotName != full || gotScope != "" && ScopedName(gotName, gotScope) != full {
			t.Fatalf("%q is split into %q and %q", full, gotName, gotScope)
		}
		uri, err := ParseURI(scope)
		if err == nil && uri == scope && uri != "/" && name != "" && !strings.Contains(name, "/") && gotScope != scope {
			t.Fatalf("%q has the scope %q, want %q", full, gotScope, scope)
		}
	})
}
