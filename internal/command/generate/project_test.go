package generate_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestProjectFile(t *testing.T) {
	t.Chdir(t.TempDir())
	const types = `types: {doc: "/team/{team_id:int}/doc/{id:int}"}`
	run := func(code int, command string, texts ...string) {
		t.Helper()
		clitest.Says(t, code, strings.Fields(command), texts...)
	}
	has := func(path, text string) {
		t.Helper()
		if !strings.Contains(read(path), text) {
			t.Errorf("%s lacks %q:\n%s", path, text, read(path))
		}
	}
	run(cli.ExitError, "generate types.ts", "there is no policy.yaml")
	write(t, "policy.yaml", types)
	run(cli.ExitError, "generate", "FILE is required, unless remit.yaml lists files")
	run(cli.ExitOK, "generate unlisted.py", "wrote unlisted.py")

	write(t, "policy.yaml", "invalid")
	write(t, "rules.yaml", types)
	write(t, "remit.yaml", "policy: rules.yaml\ngenerate: [{file: types.ts, camel_case: true}, {file: types.go, package: listed}]")
	run(cli.ExitDenied, "generate --check", "types.ts is not current", "types.go is not current")
	run(cli.ExitOK, "generate", "wrote types.ts", "wrote types.go")
	has("types.ts", "teamId")
	has("types.go", "package listed")
	run(cli.ExitOK, "generate --check", "types.ts is current", "types.go is current")
	run(cli.ExitOK, "generate ./types.ts --check")
	clitest.Succeeds(t, "generate", must(filepath.Abs("types.ts")), "--check")

	dir := must(filepath.Abs("."))
	t.Chdir(t.TempDir())
	clitest.Says(t, cli.ExitOK, []string{"generate", "--check", "--dir", dir}, "types.ts is current")
	run(cli.ExitError, "generate --dir . -f rules.yaml types.ts", "cannot be combined")
	t.Chdir(dir)

	run(cli.ExitError, "generate --package other", "need a FILE")
	run(cli.ExitOK, "generate types.go --package other")
	has("types.go", "package other")
	run(cli.ExitOK, "generate types.ts --camel-case=false", "wrote types.ts")

	// With -f, the project file has no effect, even if it is invalid.
	run(cli.ExitOK, "generate -f rules.yaml types.ts", "types.ts is current")
	run(cli.ExitError, "generate -f rules.yaml", "FILE is required")
	write(t, "remit.yaml", "log-level: info")
	run(cli.ExitOK, "generate -f rules.yaml types.ts", "types.ts is current")
	run(cli.ExitError, "generate types.ts", "cannot use remit.yaml")
}
