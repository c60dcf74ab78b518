package lint_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/testing/clitest"
)

const pageSendsSpace = `
owns: permissions
permissions: {read: , pass: }
types:
  space: {path: "/space/{id:int}"}
  page: {path: "/page/{id:int}", links: [page, space], parents: ["/space/{space:int}"]}
  file: {path: "/file/{id:int}", links: [space]}
`

func TestListsBypassedLinks(t *testing.T) {
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "apply -f "+clitest.Saved(t, "policy.yaml", pageSendsSpace), "role create viewer --permission read",
		"resource link /page/1 --to /space/1 --holders-of pass", "resource link /page/2 --to /space/1 --up-to viewer",
		"resource link /file/1 --to /space/1 --holders-of pass",
		"resource link /file/2 --to /space/1", "resource link /file/2 --to /space/1 --up-to viewer --keep-other-links")
	want := []string{"production: link /file/2 to /space/1 up to role viewer", "production: link /page/1 to /space/1 for holders of pass"}
	if got := findings(t, "links"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if notes := clitest.Succeeds(t, "export", "--format", "yaml").Stderr; !strings.Contains(notes, "correct what remit lint lists") {
		t.Errorf("the export does not say that its file is rejected: %s", notes)
	}

	clitest.Stage(t, "resource unlink /page/1 --from /space/1 --yes", "resource unlink /file/2 --from /space/1 --without-limits --yes")
	if got := findings(t, "links"); len(got) > 0 {
		t.Errorf("after the corrections: got %q", got)
	}
	clitest.Stage(t, "apply -f "+clitest.Saved(t, "export.yaml", clitest.Succeeds(t, "export", "--format", "yaml").Stdout))
}
