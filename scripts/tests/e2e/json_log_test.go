package e2e

import (
	"encoding/json"
	"strings"
	"syscall"
	"testing"
)

// jsonLog reads a log of which every line has to be JSON, and returns the messages of a level.
func jsonLog(t *testing.T, log, level string) (messages string) {
	t.Helper()
	for line := range strings.Lines(log) {
		var record struct{ Time, Level, Msg string }
		if err := json.Unmarshal([]byte(line), &record); err != nil || record.Time == "" || record.Msg == "" {
			t.Errorf("%v: %s", err, line)
		}
		if record.Level == level {
			messages += record.Msg + "\n"
		}
	}
	return messages
}

// Whoever reads a log of JSON reads nothing else, from the greeting to the last words.
func TestJSONLog(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	node := serve(data, "--log-format", "json", "--log-level", "error")
	node.env = []string{noRateLimits}
	p := node.start(t)
	eventually(t, "the node greets", func() bool { return strings.Contains(p.stderr.String(), "This node has started a new") })
	greeting := jsonLog(t, p.stderr.String(), "INFO")
	namesKeyFile := strings.Contains(greeting, "\nThe root key is in "+data)
	if !strings.HasPrefix(greeting, "remit is serving: REST http://") || !namesKeyFile || p.stdout.String() != "" {
		t.Errorf("it greets with %s, and prints %s", greeting, p.stdout.String())
	}
	p.signal(syscall.SIGTERM)
	p.endsCleanly()
	jsonLog(t, p.stderr.String(), "")

	node.args = append(node.args, "--drain", "-1s")
	last := jsonLog(t, node.start(t).cannotStart(), "ERROR")
	if want := "remit: --drain -1s: must be at least 0s\nhint: run remit serve --help for usage\n"; last != want {
		t.Errorf("last words %q, want %q", last, want)
	}
}
