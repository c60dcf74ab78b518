package policy

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/node"
)

const rootKey = "remit_root_key_of_the_tests_of_definitions"

// Commands returns diff, apply and test. An external test file sets it, because their package imports this one.
var Commands func() []*cobra.Command

// A session runs the commands against a real node.
type session struct {
	*testing.T
	node *node.Node
	dir  string
	conn *grpc.ClientConn
}

func newSession(t *testing.T) *session {
	t.Helper()
	n, err := node.Open(t.Context(), node.Config{
		DataDir: t.TempDir(), HTTPAddr: "127.0.0.1:0", GRPCAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0",
		Expect: 1, RootKey: rootKey, BootstrapProject: "production", NoRateLimits: true, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	if err := n.Form(t.Context()); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(time.Minute); n.Ready() != nil; time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal(n.Ready())
		}
	}
	conn, err := grpc.NewClient(n.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUserAgent("remit/test"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &session{t, n, t.TempDir(), conn}
}

func (s *session) context() context.Context {
	return metadata.AppendToOutgoingContext(s.Context(), "authorization", "Bearer "+rootKey)
}

// write writes the file of the test, and returns its path.
func (s *session) write(text string) string {
	s.Helper()
	path := filepath.Join(s.dir, "rights.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.Fatal(err)
	}
	return path
}

// remit runs a command, and returns what it prints.
func (s *session) remit(args ...string) (stdout, stderr string, err error) {
	s.Helper()
	var out, errs bytes.Buffer
	root := &cobra.Command{Use: "remit", SilenceErrors: true, SilenceUsage: true}
	root.AddCommand(Commands()...)
	root.SetIn(strings.NewReader(""))
	root.SetOut(&out)
	root.SetErr(&errs)
	if args[0] != "test" { // which needs no node
		args = append(args, "--addr", s.node.GRPCAddr(), "--key", rootKey, "--timeout", "1m")
	}
	root.SetArgs(args)
	err = root.ExecuteContext(s.Context())
	return out.String(), errs.String(), err
}

// prints runs a command that has to print this, and to end so.
func (s *session) prints(want string, ends error, args ...string) {
	s.Helper()
	stdout, stderr, err := s.remit(args...)
	if stdout != want || !errors.Is(err, ends) {
		s.Errorf("remit %q:\n%s%s%v\nwant:\n%s%v", args, stdout, stderr, err, want, ends)
	}
}

const unchanged = "project production matches the file: nothing to change\n"

func TestApplyConverges(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	path := s.write(`
owns: [permissions, roles, groups, /workspace]
permissions: {read: , write: Changes things}
roles: {reader: [read], editor: {includes: reader, permissions: [write]}, later: []}
groups: {team: [anna, {member: ben, until: 2099-01-01}]}
grants: {/workspace: {group:team: reader, carl: [editor, later]}}
`)
	created := `+ permission read
+ permission write
+ role reader: + read
+ role editor: + write, + role reader
+ role later
+ group:team
+ anna in group:team
+ ben in group:team until 2099-01-02T00:00:00Z
+ group:team: role reader on /workspace
+ carl: role editor on /workspace
+ carl: role later on /workspace
`
	s.prints(created+`3 principals gain access
  anna gains read on /workspace
  ben gains read on /workspace until 2099-01-02T00:00:00Z
  carl gains read on /workspace
  carl gains write on /workspace
  group:team gains read on /workspace
`, cli.ErrDiffers, "diff", "-f", path)
	s.prints(created+"applied to project production: 11 changes\n", nil, "apply", "-f", path)
	for _, args := range [][]string{{"diff"}, {"diff", "--prune"}, {"apply"}, {"apply", "--prune"}} {
		s.prints(unchanged, nil, append(args, "-f", path)...)
	}

	// What the file names becomes what it says, and the rest stays without --prune.
	s.write(`
owns: [permissions, roles, groups, /workspace]
permissions: {read: }
roles: {reader: [read], editor: [read]}
groups: {team: [{member: anna, until: 2099-01-01}, ben]}
grants: {/workspace: {carl: [reader, {role: editor, until: 2099-01-01}]}}
`)
	changed := `~ role editor: + read, - write, - role reader
~ anna in group:team until 2099-01-02T00:00:00Z
~ ben in group:team without expiry
~ carl: role editor on /workspace until 2099-01-02T00:00:00Z
- carl: role later on /workspace
+ carl: role reader on /workspace
`
	effect := `1 principal loses access, access expires earlier for 1 principal, access lasts longer for 1 principal
  role editor loses write
  carl loses write on /workspace
  anna keeps read on /workspace until 2099-01-02T00:00:00Z (before: without expiry)
  ben keeps read on /workspace without expiry (before: until 2099-01-02T00:00:00Z)
`
	s.prints(changed+effect, cli.ErrDiffers, "diff", "-f", path)
	s.prints(changed+"applied to project production: 6 changes\n", nil, "apply", "-f", path)
	s.prints(unchanged, nil, "diff", "-f", path)
	pruned := `- group:team: role reader on /workspace
- role later
- permission write
`
	s.prints(pruned+"applied to project production: 3 changes\n", nil, "apply", "-f", path, "--prune")
	s.prints(unchanged, nil, "diff", "-f", path, "--prune")

	// One mistake at the end, and nothing is done.
	var long strings.Builder
	long.WriteString("owns: /workspace\ngrants:\n")
	for i := range 1000 {
		role := "reader"
		if i == 900 {
			role = "raeder"
		}
		fmt.Fprintf(&long, "  /workspace/%d: {anna: %s}\n", i, role)
	}
	s.write(long.String())
	_, stderr, err := s.remit("apply", "-f", path)
	if want := path + ":903:26: project production has no role raeder: did you mean reader?\n"; stderr != want || err == nil {
		t.Errorf("%s%v, want %s", stderr, err, want)
	}
	s.write(strings.Replace(long.String(), "{anna: raeder}", "{key:6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11: reader}", 1)) // only the node sees that there is none
	if _, stderr, err := s.remit("apply", "-f", path); err == nil || !strings.Contains(err.Error(), "is not an API key of this organisation") {
		t.Errorf("%s%v", stderr, err)
	}
	s.write("owns: /workspace\ngrants: {/workspace/1: {anna: []}}")
	s.prints(unchanged, nil, "diff", "-f", path)
}

// A file says what everyone has, and which resources are closed. A list of those has to be there before any is opened.
func TestPublicAndClosed(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	const begin = "owns: /w\npermissions: {read: }\nroles: {reader: [read]}\ngrants: {/w: {anna: reader}}\n"
	path := s.write(begin + "closed: /w/pay\neveryone: {/w/press: reader}\ntests: [everyone may read on /w/press, anna may not read on /w/pay, everyone may not read on /w]")
	s.prints("3 assertions passed\n", nil, "test", "-f", path)
	s.prints(`+ permission read
+ role reader: + read
+ closed /w/pay
+ anna: role reader on /w
+ everyone: role reader on /w/press
applied to project production: 5 changes
`, nil, "apply", "-f", path)
	s.prints(unchanged, nil, "diff", "-f", path, "--prune")
	s.write(begin)
	s.prints("- everyone: role reader on /w/press\napplied to project production: 1 change\n", nil, "apply", "-f", path, "--prune")
	s.write(begin + "closed: []")
	s.prints(unchanged, nil, "diff", "-f", path)
	s.prints("- closed /w/pay\n1 principal gains access\n  anna gains read on /w/pay\n", cli.ErrDiffers, "diff", "-f", path, "--prune")
	s.prints("- closed /w/pay\napplied to project production: 1 change\n", nil, "apply", "-f", path, "--prune")

	// A principal can be called everyone.
	s.write(begin + "tests: [{given: {/w: {everyone: reader}}, then: [everyone may read on /w, ben may not read on /w]}]")
	s.prints("2 assertions passed\n", nil, "test", "-f", path)
}

// The file is the truth for the conditions of its roles, too. What a role loses by that, roles that include it may have.
func TestConditionsConverge(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	const begin = "permissions: {refund: }\ngrants: {/refunds: {anna: refunder}}\nroles:\n"
	const asked = "tests: [{who: anna, may: refund, on: /refunds, values: {amount: 300}}, {who: anna, may not: refund, on: /refunds, values: {amount: 501}}]"
	path := s.write(begin + "  refunder: {permissions: [refund], if: [amount >= 0, amount <= 500]}\nowns: /refunds\n" + asked)
	s.prints("2 assertions passed\n", nil, "test", "-f", path)
	s.prints(`+ permission refund
+ role refunder: + refund, + if 'amount <= 500', + if 'amount >= 0'
+ anna: role refunder on /refunds
applied to project production: 3 changes
`, nil, "apply", "-f", path)
	s.prints(unchanged, nil, "apply", "-f", path)
	s.write(begin + "  refunder: {permissions: [refund], if: [amount≤500, amount>=0]}\nowns: /refunds")
	s.prints(unchanged, nil, "diff", "-f", path)
	for _, step := range [][2]string{
		{"refunder: [refund]\n  chief: {includes: refunder}", "~ role refunder: - if 'amount <= 500', - if 'amount >= 0'\n+ role chief: + role refunder\n"},
		{"refunder: {permissions: [refund], if: region = eu}\n  chief: [refund]", "~ role refunder: + if 'region = eu'\n~ role chief: + refund, - role refunder\n"},
		{"refunder: [refund]\n  boss: {includes: refunder}", "~ role refunder: - if 'region = eu'\n+ role boss: + role refunder\n- role chief\n"},
		{"refunder: {permissions: [refund], if: region = eu}", "~ role refunder: + if 'region = eu'\n- role boss\n"},
	} {
		s.write(begin + "  " + step[0] + "\nowns: [roles, /refunds]")
		s.prints(step[1]+fmt.Sprintf("applied to project production: %d changes\n", strings.Count(step[1], "\n")), nil, "apply", "-f", path, "--prune")
		s.prints(unchanged, nil, "diff", "-f", path, "--prune")
	}
	s.write(begin + "  refunder: {permissions: [refund], if: amount <= 5}\nowns: /refunds\ntests: [anna may refund on /refunds, {who: anna, may: refund, on: /refunds, as: bot, values: {amount: 5}}]")
	s.prints(path+":6:9: anna may refund on /refunds: anna has it only through role refunder on /refunds, if amount <= 5\n"+
		path+":6:38: anna may refund on /refunds as bot with amount=5: anna has it through role refunder on /refunds; bot has no grants in the file: check the name\n",
		cli.ErrDiffers, "test", "-f", path)
}

func TestPatternsInConditions(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	plan := filepath.Join(s.dir, "plan.json")
	path := s.write("permissions: {read: }\nroles:\n  outside: {permissions: [read], if: [email != *@rival.com, region = eu]}")
	for _, command := range []string{"test", "diff", "apply"} {
		if _, stderr, err := s.remit(command, "-f", path); err == nil || !strings.Contains(stderr+err.Error(), "looks like a wildcard pattern") {
			t.Errorf("%s: %q, %v, want an error about the pattern", command, stderr, err)
		}
	}

	// The quotes survive a saved plan, and the project then matches the file.
	path = s.write("permissions: {read: }\nroles:\n  outside: {permissions: [read], if: [email != \"*@rival.com\", region = eu]}")
	if _, stderr, err := s.remit("diff", "-f", path, "--out", plan); !errors.Is(err, cli.ErrDiffers) || stderr != "" {
		t.Errorf("saving the plan: %q, %v", stderr, err)
	}
	for _, args := range [][]string{{"apply", plan}, {"diff", "-f", path}} {
		if _, stderr, err := s.remit(args...); err != nil || stderr != "" {
			t.Errorf("%q: %q, %v", args, stderr, err)
		}
	}
}

func TestExplainsConditionalGrantsElsewhere(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	path := s.write("permissions: {read: }\nroles: {small: {permissions: [read], if: n <= 5}, all: [read]}\n" +
		"grants: {/a: {anna: small, ben: small}, /b: {ben: all}}\ntests:\n- anna may read on /c\n- ben may read on /c\nowns: [/a, /b]")
	s.prints(path+":5:3: anna may read on /c: anna has it on /a only, through a role with conditions\n"+
		path+":6:3: ben may read on /c: ben has it on /b only, and on /a through a role with conditions\n", cli.ErrDiffers, "test", "-f", path)
}

func TestPlans(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	plan := filepath.Join(s.dir, "plan.json")
	path := s.write("owns: /a\npermissions: {read: }\nroles: {reader: [read]}\ngrants: {/a: {anna: reader}}")
	if _, _, err := s.remit("diff", "-f", path, "--out", path); err == nil || !strings.Contains(err.Error(), "would overwrite") {
		t.Fatalf("a plan in place of its policy file: %v", err)
	}
	planned := "+ permission read\n+ role reader: + read\n+ anna: role reader on /a\n"
	if _, _, err := s.remit("diff", "-f", path, "--out", plan); !errors.Is(err, cli.ErrDiffers) {
		t.Fatal(err)
	}
	s.write("permissions: {other: }") // the plan has all that it needs
	s.prints(planned+"applied to project production: 3 changes\n", nil, "apply", plan)
	s.prints(planned+"project production matches the plan\n", nil, "apply", plan)

	s.write("owns: /b\ngrants: {/b: {anna: reader}}")
	if _, _, err := s.remit("diff", "-f", path, "--out", plan); !errors.Is(err, cli.ErrDiffers) {
		t.Fatal(err)
	}
	s.prints("+ anna: role reader on /b\napplied to project production: 1 change\n", nil, "apply", plan)
	s.prints("+ anna: role reader on /b\nproject production already matches the plan\n", nil, "apply", plan)

	s.write("owns: /a\ngrants: {/a: {anna: [], ben: reader}}")
	if _, _, err := s.remit("diff", "-f", path, "--out", plan); !errors.Is(err, cli.ErrDiffers) {
		t.Fatal(err)
	}
	grants := permissionsv1.NewPermissionsServiceClient(s.conn)
	if _, err := grants.GrantUserPermissionsAndRolesOnResource(s.context(), &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		ProjectName: "production", UserId: "anna", ResourceUri: "/b", Permissions: []string{"read"},
	}); err != nil {
		t.Fatal(err)
	}
	stdout, _, err := s.remit("apply", plan)
	if err == nil || !strings.HasPrefix(err.Error(), "nothing was changed: a concurrent change conflicts") {
		t.Errorf("an old plan: %s%v", stdout, err)
	}
	s.prints("- anna: role reader on /a\n+ ben: role reader on /a\napplied to project production: 2 changes\n", nil, "apply", "-f", path)

	for wrong, want := range map[string]string{
		path:                            path + " is not a plan saved by remit diff --out",
		filepath.Join(s.dir, "no.json"): "cannot read " + filepath.Join(s.dir, "no.json") + ": no such file or directory",
	} {
		if _, _, err := s.remit("apply", wrong); err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
	if _, _, err := s.remit("apply", "-f", plan); err == nil || err.Error() != plan+" is a plan, not a policy file" {
		t.Error(err)
	}
	if _, _, err := s.remit("apply", plan, "--project", "staging"); err == nil || !strings.Contains(err.Error(), "is for project production") {
		t.Error(err)
	}
}

// A vocabulary of a few names makes files that have much to do with each other.
type vocabulary struct{ permissions, roles, groups, people, resources []string }

var words = vocabulary{
	[]string{"read", "write", "share"}, []string{"a", "b", "c", "d"}, []string{"x", "y", "z"}, []string{"anna", "ben", "carl"},
	[]string{"/w", "/w/1", "/w/1/2", "/w/*/2", "/w/3"},
}

func some(rng *rand.Rand, from []string) (all []string) {
	for _, one := range from {
		if rng.IntN(2) == 0 {
			all = append(all, one)
		}
	}
	return all
}

// randomFile writes a file that owns everything. Roles and groups contain only those behind them in a random order.
func randomFile(rng *rand.Rand) string {
	ending := func(key, name string) string {
		switch rng.IntN(5) {
		case 0:
			return fmt.Sprintf("{%s: %s, until: 209%d-01-01}", key, name, rng.IntN(3))
		case 1:
			return fmt.Sprintf("{%s: %s, until: 2020-01-01}", key, name)
		}
		return name
	}
	var text strings.Builder
	text.WriteString("owns: [permissions, roles, groups, /]\npermissions:\n")
	for _, p := range words.permissions { // all, since the questions are about them
		fmt.Fprintf(&text, "  %s: {description: %d, sensitive: %t}\n", p, rng.IntN(2), rng.IntN(2) == 0)
	}
	shuffled := func(names []string) []string {
		mixed := append([]string{}, names...)
		rng.Shuffle(len(mixed), func(i, j int) { mixed[i], mixed[j] = mixed[j], mixed[i] })
		return mixed[rng.IntN(2):]
	}
	roles := shuffled(words.roles)
	text.WriteString("roles:\n")
	for i, r := range roles {
		fmt.Fprintf(&text, "  %s: {permissions: [%s], includes: [%s]}\n", r, strings.Join(some(rng, words.permissions), ", "), strings.Join(some(rng, roles[i+1:]), ", "))
	}
	fmt.Fprintf(&text, "  limited: {permissions: [%s], if: [%s]}\n", strings.Join(some(rng, words.permissions), ", "), // which none includes
		strings.Join(some(rng, []string{"amount >= 1", "amount <= 3", "amount <= 4"}), ", "))
	groups := shuffled(words.groups)
	text.WriteString("groups:\n")
	for i, g := range groups {
		var members []string
		for _, m := range some(rng, words.people) {
			members = append(members, ending("member", m))
		}
		for _, m := range some(rng, groups[i+1:]) {
			members = append(members, "group:"+m)
		}
		fmt.Fprintf(&text, "  %s: [%s]\n", g, strings.Join(members, ", "))
	}
	if rng.IntN(3) > 0 { // otherwise, what is closed stays so
		fmt.Fprintf(&text, "closed: [%s]\n", strings.Join(some(rng, []string{"/w/1", "/w/1/2", "/w/3"}), ", "))
	}
	text.WriteString("everyone:\n")
	for _, on := range some(rng, words.resources) {
		fmt.Fprintf(&text, "  %s: %s\n", on, ending("role", roles[rng.IntN(len(roles))]))
	}
	text.WriteString("grants:\n")
	for _, on := range some(rng, words.resources) {
		fmt.Fprintf(&text, "  %s:\n    nobody: []\n", on)
		for _, g := range some(rng, groups) {
			fmt.Fprintf(&text, "    group:%s: %s\n", g, ending("role", roles[rng.IntN(len(roles))]))
		}
		for _, who := range some(rng, words.people) {
			fmt.Fprintf(&text, "    %s: [%s, {permission: %s}, limited]\n", who, ending("role", roles[rng.IntN(len(roles))]), words.permissions[rng.IntN(3)])
		}
	}
	return text.String()
}

// TestRandomFiles_Long applies one file after the other. A second time there is nothing to do, and the node answers every question as the
// file does in memory.
func TestRandomFiles_Long(t *testing.T) {
	testsize.Slow(t)
	s := newSession(t)
	rng := rand.New(rand.NewPCG(36, 1))
	for range 60 {
		text := randomFile(rng)
		path := s.write(text)
		args := []string{"apply", "-f", path}
		if rng.IntN(3) == 0 { // in two steps
			if _, stderr, err := s.remit(args...); err != nil {
				t.Fatalf("%s\n%s%v", text, stderr, err)
			}
			s.prints(unchanged, nil, "diff", "-f", path)
		}
		if stdout, stderr, err := s.remit(append(args, "--prune")...); err != nil {
			t.Fatalf("%s\n%s%s%v", text, stdout, stderr, err)
		}
		s.prints(unchanged, nil, "diff", "-f", path, "--prune")
		f, wrong := read(path, []byte(text))
		m := newModel(f, time.Now())
		if len(wrong)+len(m.mistakes) > 0 {
			t.Fatal(text, wrong, m.mistakes)
		}
		if !f.hasClosed {
			continue
		}
		batch := &accessv1.BatchCheckRequest{ProjectName: "production", Consistency: permissionsv1.Consistency_FULLY_CONSISTENT}
		for _, who := range append([]string{"group:x", "group:z", fsm.Everyone}, words.people...) {
			for _, permission := range words.permissions {
				for _, on := range []string{"/w", "/w/1", "/w/1/2", "/w/9/2", "/w/3/4"} {
					batch.Checks = append(batch.Checks, &accessv1.Question{
						PrincipalId: cli.Holder(who).GetPrincipalId(), Everyone: who == fsm.Everyone, Permission: permission, ResourceUri: on,
						Values: map[string]string{"amount": fmt.Sprint(rng.IntN(5))},
					})
				}
			}
		}
		answer, err := accessv1.NewAccessServiceClient(s.conn).BatchCheck(s.context(), batch)
		if err != nil {
			t.Fatal(err)
		}
		for i, q := range batch.Checks {
			decision, err := m.project().CheckUsing(fsm.Subject{Principal: cli.HolderOf(q), Values: q.Values}, []string{q.ResourceUri}, []string{q.Permission}, nil)
			if err != nil || decision.Passed != answer.Results[i].Allowed {
				t.Errorf("%v: the node says %t, and the file %t, %v", q, answer.Results[i].Allowed, decision.Passed, err)
			}
		}
		if t.Failed() {
			t.Fatal(text)
		}
	}
}

// What one call has no room for takes several, and is one operation: the history can undo it as one.
func TestLargeFiles_Long(t *testing.T) {
	testsize.Slow(t)
	s := newSession(t)
	rng := rand.New(rand.NewPCG(36, 2))
	const grants = 1000
	var large strings.Builder
	large.WriteString("owns: /long\nroles: {reader: [right0]}\npermissions:\n")
	var rights []string // more than one grant gives
	for i := range maxTogether + 1 {
		fmt.Fprintf(&large, "  right%d:\n", i)
		rights = append(rights, fmt.Sprintf("{permission: right%d}", i))
	}
	fmt.Fprintf(&large, "grants:\n  /long: {anna: [%s]}\n", strings.Join(rights, ", "))
	for range grants { // more than fits into the log at once, and nothing that could be packed
		name := make([]byte, 1400)
		for i := range name {
			name[i] = byte(rng.IntN(256))
		}
		fmt.Fprintf(&large, "  /long/%s: {anna: reader}\n", base64.RawURLEncoding.EncodeToString(name))
	}
	path := s.write(large.String())
	stdout, stderr, err := s.remit("apply", "-f", path)
	applied := fmt.Sprintf("\napplied to project production: %d changes\n", grants+1+2*len(rights))
	// A very busy node gives up on so large a call. Some of the changes may be made then.
	for tries := 1; tries < 10 && status.Code(err) == codes.Unavailable; tries++ {
		stdout, stderr, err = s.remit("apply", "-f", path)
		applied = ""
	}
	if !strings.HasSuffix(stdout, applied) || err != nil {
		t.Fatalf("%.300s%s%v", stdout, stderr, err)
	}
	s.prints(unchanged, nil, "apply", "-f", path, "--prune")
	answer, err := historyv1.NewHistoryServiceClient(s.conn).ListEvents(s.context(), &historyv1.ListEventsRequest{ProjectName: "production"})
	if err != nil {
		t.Fatal(err)
	}
	wasRetried := applied == "" // then the rest may have fitted into one call
	if events := answer.GetEvents(); !wasRetried && (len(events) < 2 || events[0].GetOperation() == "" || events[0].GetOperation() != events[1].GetOperation()) {
		t.Errorf("%d events, the last of operation %q", len(events), events[0].GetOperation())
	}

	large.Reset()
	large.WriteString("permissions:\n")
	for i := range maxChanges + 1 {
		fmt.Fprintf(&large, "  p%d:\n", i)
	}
	s.write(large.String())
	if _, _, err := s.remit("diff", "-f", path, "--out", filepath.Join(s.dir, "plan.json")); err == nil || err.Error() != "10000 changes are too many for a plan, which is applied in one request" {
		t.Error(err)
	}
}
