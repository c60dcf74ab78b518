package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cmd/remit/cli"
)

// A removal that the history has no room for says so once, in its dry run and before its prompt, although its first call fits.
func TestRemovalTooLargeToUndo_Long(t *testing.T) {
	startNode(t)
	stage(t, "import "+saved(t, "large.csv", longRows(600)), "history limits --max-size 1MiB --yes")
	const warning, hint = "warning: this change is too large to undo: it takes about ", "hint: to be able to undo it, first raise the limit"
	commands := []string{
		"resource remove /ws", "resource move /ws /archive", "principal remove anna", "principal remove anna --on /ws", "revoke anna --on /ws --below",
	}
	expect := func(warnings int) {
		t.Helper()
		for _, command := range commands {
			for flag, code := range map[string]int{" --dry-run": cli.ExitOK, "": cli.ExitError} {
				got := remit(t, strings.Fields(command+flag)...)
				if (got.code == cli.ExitOK) != (code == cli.ExitOK) || strings.Count(got.stderr, warning) != warnings || strings.Count(got.stderr, hint) != warnings {
					t.Errorf("%s%s: exit code %d: %.500s", command, flag, got.code, got.stderr)
				}
			}
		}
	}
	expect(1)

	stage(t, "group create team --scope /ws")
	tenant := narrowKey(t, "principal.list /project/production/resource/ws", "principal.assignment.list /project/production/resource/ws",
		"principal.assignment.delete /project/production/resource/ws", "group.update /project/production/resource/ws")
	got := remit(t, "resource", "remove", "/ws", "--dry-run", tenant)
	if !strings.Contains(got.stderr, "too large to undo: it takes more history than the cluster's limit of 1.0 MiB") {
		t.Errorf("a tenant's key is told: %.500s", got.stderr)
	}

	stage(t, "group delete team --scope /ws --yes", "history limits --max-size 4MiB --yes")
	expect(0)
}

func TestRemovalWithYesWarnsOfUndoSize_Long(t *testing.T) {
	startNode(t)
	rows := "import " + saved(t, "large.csv", longRows(600)) + " --yes"
	stage(t, "history limits --max-size 1MiB --yes")
	for _, command := range []string{"resource remove /ws", "principal remove anna", "resource move /ws /archive"} {
		if got := remit(t, strings.Fields(rows)...); got.code != cli.ExitOK {
			t.Fatalf("%+v", got)
		}
		if got := remit(t, strings.Fields(command+" --yes")...); got.code != cli.ExitOK || strings.Count(got.stderr, "too large to undo") != 1 {
			t.Errorf("%s: exit code %d: %.500s", command, got.code, got.stderr)
		}
	}
}

func TestGroupTooLargeToUndo_Long(t *testing.T) {
	startNode(t)
	var table strings.Builder
	table.WriteString("principal,group\n")
	for i := range 12_000 {
		group := "group:huge"
		if i < 5000 {
			group = "group:large"
		}
		fmt.Fprintf(&table, "%s%s,%s\n", uuid.New(), strings.Repeat("x", 200), group)
	}
	stage(t, "group create huge", "group create large", "import "+saved(t, "members.csv", table.String()))
	expect := func(command, warning string) {
		t.Helper()
		got := remit(t, strings.Fields(command)...)
		if got.code != cli.ExitOK || !strings.Contains(got.stderr, warning) || warning == "" && strings.Contains(got.stderr, "too large") {
			t.Errorf("%s: exit code %d: %s", command, got.code, got.stderr)
		}
	}
	expect("group delete huge --dry-run", "warning: deleting group:huge is too large to undo")
	expect("group delete large --dry-run", "")
	stage(t, "history limits --max-size 1MiB --yes")
	expect("group delete large --dry-run", "warning: this change is too large to undo")
}
