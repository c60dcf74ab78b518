package main

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/command/root"
	"github.com/remit-io/remit/internal/testing/clitest"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func TestEnvironment(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "project create staging")
	clitest.Setenv(t, "REMIT_OUTPUT", "json")
	clitest.Setenv(t, "REMIT_PROJECT", "staging")
	got := clitest.Remit(t, "check", "usr_123", "document.read", "--on", "/a")
	request := clitest.Last[*permissionsv1.CheckPermissionRequest](t, f)
	if got.Code != cli.ExitDenied || !strings.HasPrefix(got.Stdout, "{") || request.GetProjectName() != "staging" {
		t.Errorf("%+v, sent %v", got, request)
	}

	// The command line goes before the environment.
	f.Requests = nil
	got = clitest.Remit(t, "check", "usr_123", "document.read", "-o", "table", "--on", "/d", "--project", "production")
	request = f.Requests[0].(*permissionsv1.CheckPermissionRequest)
	if got.Stdout != "denied\nmissing on /d: document.read\n" || request.GetProjectName() != "production" {
		t.Errorf("%+v, sent %v", got, request)
	}
}

// A variable that was left over confirms nothing and gives nobody anything.
func TestEnvironmentIsForTheConnection(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "project create staging", "permission create a")
	for _, name := range []string{"YES", "OPERATOR", "REPLACE", "CONSISTENT"} {
		clitest.Setenv(t, "REMIT_"+name, "true")
	}
	for _, name := range []string{"ROLE", "ON", "PERMISSION", "DESCRIPTION", "RENAME", "SEARCH", "LIMIT", "CURSOR", "AT_LEAST"} {
		clitest.Setenv(t, "REMIT_"+name, "/x")
	}
	for _, line := range []string{
		"project delete staging", "permission create a", "permission update a", "grant usr_123 --on /a", "grant usr_123 --role r", "check usr_123 a",
	} {
		if got := clitest.Remit(t, strings.Fields(line)...); got.Code != cli.ExitError {
			t.Errorf("remit %s: %+v", line, got)
		}
	}
	clitest.Stage(t, "key create ci", "permission list")
	if got := clitest.Last[*organisationv1.CreateAPIKeyResponse](t, f).GetApiKey(); got.GetOperator() {
		t.Errorf("created %v", got)
	}
	if got := clitest.Last[*permissionsv1.ListPermissionsRequest](t, f); got.GetSearch() != "" || got.GetConsistency() != 0 || got.GetPagination().GetCursor() != "" {
		t.Errorf("sent %v", got)
	}
}

func TestBadEnvironment(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	for _, test := range []struct{ name, value, want string }{
		{"REMIT_TIMEOUT", "soon", `remit: invalid environment variable REMIT_TIMEOUT (for --timeout), set to "soon": must be a duration such as 5s or 500ms`},
		{"REMIT_OUTPUT", "xml", `remit: invalid environment variable REMIT_OUTPUT (for --output), set to "xml": must be table or json`},
		{"REMIT_INSECURE", "maybe", `remit: invalid environment variable REMIT_INSECURE (for --insecure), set to "maybe": must be true or false`},
	} {
		t.Run(test.name, func(t *testing.T) {
			clitest.Setenv(t, test.name, test.value)
			clitest.Fails(t, test.want+"\nhint: run remit principals --help for usage\n", "principals")
		})
	}
}

func TestUnknown(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ args, want string }{
		{"frobnicate", "remit: remit has no command \"frobnicate\"\nhint: run remit --help for usage\n"},
		{"chek", "remit: remit has no command \"chek\": did you mean \"check\"?\nhint: run remit --help for usage\n"},
		{"chek bob --on /x", "remit: remit has no command \"chek\": did you mean \"check\"?\nhint: run remit --help for usage\n"},
		{"permission lst", "remit: remit permission has no command \"lst\": did you mean \"list\"?\nhint: run remit permission --help for usage\n"},
		{"permission craete a --description b", "remit: remit permission has no command \"craete\": did you mean \"create\"?\nhint: run remit permission --help for usage\n"},
		{"why anna", "remit: remit has no command \"why\": did you mean \"check\"?\nhint: run remit --help for usage\n"},
		{"--frob chek", "remit: unknown flag: --frob\nhint: run remit --help for usage\n"},
		{"permission craete a", "remit: remit permission has no command \"craete\": did you mean \"create\"?\nhint: run remit permission --help for usage\n"},
		{"completion tcl", "remit: remit completion has no command \"tcl\"\nhint: run remit completion --help for usage\n"},
		{"help frobnicate", "remit: remit has no command \"frobnicate\"\nhint: run remit help --help for usage\n"},
		{"version --frob", "remit: unknown flag: --frob\nhint: run remit version --help for usage\n"},
		{"version --key k", "remit: unknown flag: --key\nhint: run remit version --help for usage\n"},
		{"permission create", "remit: NAME is required\nhint: run remit permission create --help for usage\n"},
		{"permission create a b", "remit: unexpected argument \"b\"\nhint: run remit permission create --help for usage\n"},
		// As word processors and web pages write --description.
		{"group create a –description b", "remit: \"–description\" starts with a typographic dash: use --description\nhint: run remit group create --help for usage\n"},
		{"group add a b —reason=new", "remit: \"—reason=new\" starts with a typographic dash: use --reason\nhint: run remit group add --help for usage\n"},
		{"check a b –-on /x", "remit: \"–-on\" starts with a typographic dash: use --on\nhint: run remit check --help for usage\n"},
		{"role get", "remit: ROLE is required\nhint: run remit role get --help for usage\n"},
	} {
		clitest.Fails(t, test.want, strings.Fields(test.args)...)
	}
}

// What people type in place of a flag or a name is named, and what to type.
func TestMistypedArguments(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	const noPrincipal = "PRINCIPAL must not be empty: to refer to everyone, including anonymous users, use --everyone instead"
	for _, test := range []struct {
		want string
		args []string
	}{
		{`unknown flag: --explan: did you mean --explain?`, []string{"check", "anna", "read", "--explan"}},
		{`unknown shorthand flag: 'r' in -role: did you mean --role?`, []string{"grant", "anna", "-role", "r", "--on", "/a"}},
		{`unknown shorthand flag: 'x' in -x: put -- before names that start with a hyphen`, []string{"grants", "-x"}},
		{`--on is required: specify a resource`, []string{"check", "--", "—on", "read"}},
		{noPrincipal, []string{"grant", "", "--role", "r", "--on", "/a"}},
		{noPrincipal, []string{"where", "", "read"}},
		{`PERMISSION must not be empty`, []string{"check", "anna", "read", "", "--on", "/a"}},
		{`MEMBER must not be empty`, []string{"group", "add", "eng", "anna", ""}},
		{`FILE must not be empty`, []string{"snapshot", "save", ""}},
	} {
		cmd, _, _ := root.NewCommand("", strings.NewReader(""), io.Discard, io.Discard).Find(test.args)
		clitest.Fails(t, "remit: "+test.want+"\nhint: run "+cmd.CommandPath()+" --help for usage\n", test.args...)
	}
}

// Of two values, neither is meant more than the other. Errors do not show secrets.
func TestFlagsGivenTwice(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	for _, test := range []struct{ args, want string }{
		{"key create ci --admin-role viewer --admin-role owner", `remit: --admin-role "owner": can be specified only once`},
		{"key create ci --cluster --cluster", `remit: --cluster "true": can be specified only once`},
		{"permission list --project production --project staging", `remit: --project "staging": can be specified only once`},
		{"permission list --limit 1 --limit 2", `remit: --limit "2": can be specified only once`},
		{"permission list -o json --output table", `remit: --output "table": can be specified only once`},
		{"whoami --timeout 1s --timeout 2s", `remit: --timeout "2s": can be specified only once`},
		{"serve --dev --dev", `remit: --dev "true": can be specified only once`},
		{"whoami --key remit_a --key remit_b", `remit: --key: can be specified only once`},
		{"serve --root-key remit_a --root-key remit_b", `remit: --root-key: can be specified only once`},
		{"serve --gossip-key a --gossip-key b", `remit: --gossip-key: can be specified only once`},
	} {
		args := strings.Fields(test.args)
		cmd, _, err := root.NewCommand("", strings.NewReader(""), io.Discard, io.Discard).Find(args)
		if err != nil {
			t.Fatal(err)
		}
		clitest.Fails(t, test.want+"\nhint: run "+cmd.CommandPath()+" --help for usage\n", args...)
	}
	clitest.Setenv(t, "REMIT_PROJECT", "nowhere")
	clitest.Stage(t, "permission list --project production") // the variable does not count
	if len(f.Requests) != 1 {
		t.Errorf("sent %v", f.Requests)
	}
}

// TestFlagsOfEveryCommand: a text is completed once it is given, whatever cobra has done with the flag.
func TestFlagsOfEveryCommand(t *testing.T) {
	t.Parallel()
	tried := 0
	var try func(cmd *cobra.Command)
	try = func(cmd *cobra.Command) {
		cmd.SetContext(clitest.InEnvironment(t.Context(), t))
		cmd.Flags().VisitAll(func(flag *pflag.Flag) {
			if flag.Value.Type() != "string" || strings.HasSuffix(flag.Name, "file") || flag.Name == "config" {
				return
			}
			tried++
			if err := cmd.ParseFlags([]string{"--" + flag.Name, "x"}); err != nil {
				t.Errorf("%s --%s: %v", cmd.CommandPath(), flag.Name, err)
			}
			if err := cli.BindFlags(cmd, flag.Name); err != nil {
				t.Errorf("%s --%s: %v", cmd.CommandPath(), flag.Name, err)
			}
		})
		for _, below := range cmd.Commands() {
			try(below)
		}
	}
	try(root.NewCommand("", strings.NewReader(""), io.Discard, io.Discard))
	if tried < 100 {
		t.Errorf("only %d flags were tried", tried)
	}
}

func TestHelp(t *testing.T) {
	t.Parallel()
	clitest.Setenv(t, "REMIT_KEY", "remit_secret")
	root := clitest.Remit(t)
	for _, want := range []string{"\nPermissions and roles:\n", "\nAccess management:\n", "\nChecks and queries:\n", "\n  completion ", "\n  version "} {
		if !strings.Contains(root.Stdout, want) {
			t.Errorf("remit prints no %q:\n%s", want, root.Stdout)
		}
	}
	if again := clitest.Remit(t, "--help"); again != root || root.Code != cli.ExitOK || root.Stderr != "" {
		t.Errorf("remit and remit --help differ, or fail: %+v", again)
	}
	everyCommand(t, func(cmd *cobra.Command) {
		args := append(strings.Fields(cmd.CommandPath())[1:], "--help")
		got := clitest.Remit(t, args...)
		if got.Code != cli.ExitOK || got.Stderr != "" || !strings.Contains(got.Stdout, cmd.Long) {
			t.Errorf("remit %q: %+v", args, got)
		}
		if strings.Contains(got.Stdout, "remit_secret") {
			t.Errorf("remit %q shows the key", args)
		}
		if strings.Contains(got.Stdout, "(default [])") {
			t.Errorf("remit %q shows an empty list as a default", args)
		}
	})
}

// A command line builds only the command that it names, so each has to be listed under its name, and must not depend on others.
func TestCommandsStandAlone(t *testing.T) {
	t.Parallel()
	for _, among := range root.NewCommand("", nil, nil, nil).Commands() {
		name := among.Name()
		if name == "help" || name == "completion" { // cobra's own
			continue
		}
		alone, _, err := root.NewCommand(name, nil, nil, nil).Find([]string{name})
		if err != nil || alone.Name() != name || alone.UsageString() != among.UsageString() {
			t.Errorf("%s is %s: %v", name, alone.Name(), err)
		}
	}
}

// connectionFlags are the flags of user commands that have variables.
var connectionFlags = []string{"addr", "key", "project", "timeout", "tls", "tls-ca", "insecure", "output", "database", "database-schema", "mapping-schema"}

func TestEveryCommandIsDocumented(t *testing.T) {
	t.Parallel()
	everyCommand(t, func(cmd *cobra.Command) {
		path := cmd.CommandPath()
		if cmd.Short == "" || strings.HasSuffix(cmd.Short, ".") || strings.Contains(cmd.Short, "\n") {
			t.Errorf("%s: short text %q", path, cmd.Short)
		}
		if !strings.HasSuffix(cmd.Long, ".") {
			t.Errorf("%s: long text %q", path, cmd.Long)
		}
		examples := strings.Split(cmd.Example, "\n")
		if len(examples) < 2 {
			t.Errorf("%s has fewer than two examples", path)
		}
		for _, example := range examples {
			if cmd.HasParent() && !strings.Contains(example, path) {
				t.Errorf("%s: example %q is of another command", path, example)
			}
		}
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			variable := "(env REMIT_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_")) + ")"
			offered := flag.Name != "help" && (cmd.Name() == "serve" || slices.Contains(connectionFlags, flag.Name))
			if path == "remit recover snapshot" { // it has some settings of the node that it prepares
				offered = slices.Contains([]string{"tls-cert", "root-key", "no-rate-limits", "memory-limit", "max-level", "output", "backup-url"}, flag.Name)
			}
			if path == "remit dev" { // a shell that has deployed has the variables of production
				offered = false
			}
			if flag.Name == "private-key" { // REMIT_PRIVATE_KEY would be taken for the key itself, or for that of TLS
				offered, variable = true, "(env REMIT_BACKUP_PRIVATE_KEY_FILE)"
			}
			if strings.Contains(flag.Usage, "(env ") != offered || offered && !strings.HasSuffix(flag.Usage, variable) {
				t.Errorf("%s --%s: usage %q", path, flag.Name, flag.Usage)
			}
		})
	})
}

// everyCommand visits each command but cobra's own.
func everyCommand(t *testing.T, visit func(cmd *cobra.Command)) {
	t.Helper()
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		visit(cmd)
		for _, below := range cmd.Commands() {
			if name := below.Name(); name != "help" && name != "completion" {
				walk(below)
			}
		}
	}
	walk(root.NewCommand("", strings.NewReader(""), io.Discard, io.Discard))
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	if got := clitest.Remit(t, "completion", "bash"); got.Code != cli.ExitOK || !strings.Contains(got.Stdout, "__remit") {
		t.Errorf("completion bash: %+v", got)
	}
	for _, line := range []string{"__complete permission list -o", "__complete snapshot inspect --output", "__completeNoDesc version -o"} {
		if got := clitest.Remit(t, append(strings.Fields(line), "")...); !strings.HasPrefix(got.Stdout, "table\njson\n") {
			t.Errorf("%s: %+v", line, got)
		}
	}
	// Cobra never frees a flag that has a completion: the thousands of commands of these tests would fill a gigabyte.
	version, _, _ := root.NewCommand("", strings.NewReader(""), io.Discard, io.Discard).Find([]string{"version"})
	if _, registered := version.GetFlagCompletionFunc("output"); registered {
		t.Error("the completion of --output is registered though no shell has asked")
	}
}

func TestVersion(t *testing.T) {
	t.Parallel()
	b := cli.ReadBuild()
	if b.Version == "" || !strings.HasPrefix(b.Go, "go") {
		t.Errorf("build %+v", b)
	}
	clitest.Prints(t, "Version:  "+b.Version+"\nCommit:   "+cli.Cell(b.Commit)+"\nGo:       "+b.Go+"\n", "version")
	clitest.Prints(t, "{\n  \"version\": \""+b.Version+"\",\n  \"commit\": \""+b.Commit+"\",\n  \"go\": \""+b.Go+"\"\n}\n", "version", "-o", "json")
	clitest.Prints(t, "remit version "+b.Version+"\n", "--version")
}

// changing are the names of the commands that change permissions, grants, keys and organisations.
var changing = []string{
	"create", "update", "rename", "delete", "invalidate", "quotas", "grant", "revoke", "limits", "add", "remove", "move", "close", "open", "undo", "import", "apply", "stop", "start",
	"configure", "scim", "link", "unlink", "name", "enforce", "report", "revocations", "hold", "release", "retire", "deploy",
	"join", "leave", "promote", "demote", "transfer-leadership", "restore", "save",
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
