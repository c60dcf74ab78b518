package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/cli"
)

// changing are the names of the commands that change permissions, grants, keys and organisations.
var changing = []string{
	"create", "update", "rename", "delete", "invalidate", "quotas", "grant", "revoke", "limits", "add", "remove", "move", "close", "open", "undo", "import", "apply", "stop", "start",
	"configure", "scim", "link", "unlink", "name", "reconcile",
}

func TestEveryChangeTakesAReason(t *testing.T) {
	t.Parallel()
	everyCommand(t, func(cmd *cobra.Command) {
		reason, person := cmd.Flags().Lookup("reason"), cmd.Flags().Lookup("for")
		if want := slices.Contains(changing, cmd.Name()); (reason != nil) != want || want && person == nil {
			t.Errorf("%s: --reason %v, --for %v", cmd.CommandPath(), reason, person)
		}
	})
}

func TestReason(t *testing.T) {
	t.Parallel()
	f := startProxy(t)
	for _, test := range []struct{ reason, person, sentReason, sentPerson string }{
		{"", "", "", ""},
		{"TICKET-12", "anna@example.com", "TICKET-12", "anna@example.com"},
		{" 100% für Zoë\n", "Zoë", "%20100%25%20f%C3%BCr%20Zo%C3%AB%0A", "Zo%C3%AB"},
	} {
		args := []string{"organisation", "rename", "acme", "--reason", test.reason, "--for", test.person}
		if got := remit(t, args...); got.code != cli.ExitOK {
			t.Errorf("remit %q: %+v", args, got)
		}
		reason, person := strings.Join(f.metadata.Get("remit-reason"), "|"), strings.Join(f.metadata.Get("remit-on-behalf-of"), "|")
		if reason != test.sentReason || person != test.sentPerson {
			t.Errorf("remit %q sent %q and %q", args, reason, person)
		}
	}
	f.requests = nil
	long := strings.Repeat("x", 100_000) // more than fits into a header
	for _, flag := range []string{"--reason", "--for"} {
		got := remit(t, "organisation", "rename", "acme", flag, long)
		if got.code != cli.ExitError || !strings.Contains(got.stderr, flag+": ") || !strings.Contains(got.stderr, "100000 bytes exceeds the limit of 256") {
			t.Errorf("a long %s: %.600s", flag, got.stderr)
		}
	}
	if len(f.requests) > 0 {
		t.Errorf("sent %v", f.requests)
	}
}
