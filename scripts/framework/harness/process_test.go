package harness

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func TestProcess(t *testing.T) {
	for name, test := range map[string]struct{ script, awaitErr, stopErr string }{
		"stops cleanly":          {script: `trap 'exit 0' TERM; echo up; while :; do sleep 0.01; done`},
		"fails when stopped":     {script: `trap 'echo why >&2; exit 3' TERM; echo up; while :; do sleep 0.01; done`, stopErr: "exit status 3: why"},
		"exits before it serves": {script: `echo why >&2; exit 2`, awaitErr: "not serving: exit status 2: why", stopErr: "exit status 2: why"},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := Start(exec.Command("sh", "-c", test.script))
			if err != nil {
				t.Fatal(err)
			}
			defer p.Kill()
			expect := func(err error, want string) {
				t.Helper()
				if (err == nil) != (want == "") || err != nil && !strings.HasSuffix(err.Error(), want) {
					t.Errorf("got %v, want %q", err, want)
				}
			}
			_, err = p.AwaitOutput(t.Context(), regexp.MustCompile("up\n"))
			expect(err, test.awaitErr)
			expect(p.Stop(), test.stopErr)
			if p.Running() {
				t.Error("still running after Stop")
			}
		})
	}
}
