package stop_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/testing/clitest"
)

// What differs each time in a receipt, and in what was changed.
var (
	anyID       = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}`)
	anyTime     = regexp.MustCompile(`\d{4}-\d\d-\d\dT[0-9:.]+Z`)
	anyRevision = regexp.MustCompile(`revision \d+`)
)

func settled(text string) string {
	text = anyTime.ReplaceAllString(anyID.ReplaceAllString(text, "ID"), "TIME")
	return regexp.MustCompile(` +`).ReplaceAllString(anyRevision.ReplaceAllString(text, "revision N"), " ")
}

// Whoever stops a key sees what was changed with it, and how to take that back.
func TestStopCommand(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Stage(t, "grant agent:invoices --role viewer --on /invoices")
	got := clitest.Remit(t, "stop", "agent:invoices")
	if want := clitest.Trim(`
stopped agent:invoices: denied on every node (revision N)
NODE HAD IT AT
ID TIME
`); got.Code != 0 || settled(got.Stdout) != want {
		t.Errorf("%+v", got)
	}
	if got := clitest.Remit(t, "check", "agent:invoices", "document.read", "--on", "/invoices"); got.Code != 1 {
		t.Errorf("%+v", got)
	}
	clitest.Prints(t, "PRINCIPAL\nagent:invoices\n", "stop", "--list")
	if got := clitest.Remit(t, "stop", "agent:invoices", "--yes"); !strings.HasPrefix(got.Stdout, "agent:invoices was already stopped: denied on every node") {
		t.Errorf("%+v", got)
	}
	clitest.Prints(t, "started agent:invoices: its grants apply again\n", "start", "agent:invoices")
	clitest.Prints(t, "agent:invoices is not stopped: nothing changed\n", "start", "agent:invoices")
	clitest.Prints(t, "allowed\n", "check", "agent:invoices", "document.read", "--on", "/invoices")
	clitest.Expect(t, clitest.Outcome{Stderr: "No stopped principals in project production.\n"}, "stop", "--list")

	owner := clitest.Getenv(t, "REMIT_KEY")
	bot := strings.TrimSpace(clitest.Remit(t, "key", "create", "bot", "--admin-role", "editor").Stdout)
	clitest.Setenv(t, "REMIT_KEY", bot)
	clitest.Stage(t, "grant mallory --role editor --on /")
	clitest.Setenv(t, "REMIT_KEY", owner)
	got = clitest.Remit(t, "stop", "key:bot", "--yes")
	if want := clitest.Trim(`
stopped key bot (ID): denied on every node (revision N)
NODE HAD IT AT
ID TIME

Changes made with key bot, newest first:
TIME bot: granted role editor to mallory on /
To undo: remit undo --by ID --since TIME --project production
`); got.Code != 0 || settled(got.Stdout) != want {
		t.Errorf("%+v", got)
	}
	clitest.Setenv(t, "REMIT_KEY", bot)
	if got := clitest.Remit(t, "check", "mallory", "document.read", "--on", "/"); got.Code != 2 || !strings.Contains(got.Stderr, "stopped") {
		t.Errorf("%+v", got)
	}
	clitest.Setenv(t, "REMIT_KEY", owner)
	undo := regexp.MustCompile(`remit (undo .*)`).FindStringSubmatch(got.Stdout)[1]
	if got := clitest.Remit(t, append(strings.Fields(undo), "--yes")...); got.Code != 0 {
		t.Errorf("%+v", got)
	}
	if got := clitest.Remit(t, "check", "mallory", "document.read", "--on", "/"); got.Code != 1 {
		t.Errorf("%+v", got)
	}
	for _, wrong := range [][]string{{"stop", "key:nobody"}, {"stop"}, {"stop", "--list", "anna"}, {"stop", "group:engineering"}, {"stop", "key:root"}} {
		if got := clitest.Remit(t, wrong...); got.Code != 2 || !strings.HasPrefix(got.Stderr, "remit: ") {
			t.Errorf("%q: %+v", wrong, got)
		}
	}
}

func TestStopFindsAKeyByIDOrName(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	const tenant = "6f1f4b0e-58a1-4c55-9d0b-1d1f0a6b7c2e" // a name that could be an ID
	id, _ := clitest.CreateKey(t, "key create "+tenant)
	clitest.Stage(t, "key create "+strings.ToUpper(tenant))
	for _, text := range []string{id, strings.ToUpper(id), tenant} {
		clitest.Mentions(t, 0, "stopped key "+tenant+" ("+id+")", "stop key:"+text+" --yes")
		clitest.Stage(t, "start key:"+text)
	}
}
