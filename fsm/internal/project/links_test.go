package project

import (
	"fmt"
	"testing"
)

func TestEachResourceGetsEachRequestParent(t *testing.T) {
	links, err := ParseRequestLinks([]Link{{Child: "/c", Parent: "/r"}, {Parent: "/q"}, {Parent: "/p/"}}, "/b/", "/a")
	if got := fmt.Sprint(links.All()); err != nil || got != "[{/a /p } {/a /q } {/b /p } {/b /q } {/c /r }]" {
		t.Errorf("got %s, %v", got, err)
	}
	for _, parent := range []string{"", "/", "/*"} {
		if _, err := ParseRequestLinks([]Link{{Parent: "/p"}, {Parent: parent}}, "/a"); err == nil {
			t.Errorf("%q is accepted as a second parent", parent)
		}
	}
}
