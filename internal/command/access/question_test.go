package access_test

import (
	"maps"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// TestQuestionWithActor: questions name who acts and their values in each call, and the principal only beside the actor.
func TestQuestionWithActor(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create pay")
	type request interface {
		GetPrincipalId() string
		GetActing() *permissionsv1.Acting
		GetValues() map[string]string
	}
	for _, c := range []struct {
		command string
		sent    func() request
	}{
		{"check anna pay --on /a", func() request { return clitest.Last[*permissionsv1.CheckPermissionRequest](t, f) }},
		{"check anna pay --on /a --group b", func() request { return clitest.Last[*accessv1.BatchCheckRequest](t, f).Checks[0] }},
		{"check anna pay --on /a --explain", func() request { return clitest.Last[*accessv1.ExplainRequest](t, f) }},
		{"where anna pay", func() request { return clitest.Last[*accessv1.ListResourcesRequest](t, f) }},
	} {
		clitest.Remit(t, append(strings.Fields(c.command), "--as", "agent:1", "--value", "amount=300", "--value", "note=a=b, c")...)
		got := c.sent()
		if !proto.Equal(got.GetActing(), &permissionsv1.Acting{PrincipalId: "anna", ActorId: "agent:1"}) || got.GetPrincipalId() != "" ||
			!maps.Equal(got.GetValues(), map[string]string{"amount": "300", "note": "a=b, c"}) {
			t.Errorf("%s sent %v", c.command, got)
		}
	}
	if got := clitest.Remit(t, "where", "anna", "pay", "--as", "agent:1"); got.Stderr != "anna and agent:1 do not both have pay on / or below it.\n" {
		t.Errorf("printed %+v", got)
	}
	const hint = "\nhint: run remit check --help for usage\n"
	clitest.Fails(t, `remit: --as "": must not be empty: specify an actor, such as agent:invoices`+hint, "check", "anna", "pay", "--on", "/a", "--as", "")
	clitest.Fails(t, `remit: --as "group:a": a group cannot be an actor: specify a principal, such as agent:invoices`+hint, "check", "anna", "pay", "--on", "/a", "--as", "group:a")
	for _, value := range []string{"amount", "=3", "amount <= 3", ""} {
		clitest.Fails(t, `remit: --value "`+value+`": expected NAME=VALUE, such as amount=300`+hint, "check", "anna", "pay", "--on", "/a", "--value", value)
	}
	clitest.Fails(t, `remit: --value "a=2": a is specified more than once`+hint, "check", "anna", "pay", "--on", "/a", "--value", "a=1", "--value", "a=2")
}

// TestExplainWithActor: the answer says whose right is missing.
func TestExplainWithActor(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create pay", "permission create other", "role create editor --permission pay",
		"grant anna --role editor --on /a", "grant agent:1 --role editor --on /a",
		"grant ben --permission other --on /a", "grant agent:2 --permission other --on /a", "stop agent:3 --yes --reason refunds")
	const by = "  by role editor on /a, granted YYYY-MM-DDThh:mm:ssZ with key root\n"
	lacks := func(prefix, who string) string {
		return "denied\n  " + prefix + who + " does not have pay on /a.\n  to grant it: remit grant " + who + " --permission pay --on /a\n"
	}
	const roles = "    roles with this permission: editor\n"
	for command, want := range map[string]string{
		"anna pay --as agent:1":           "allowed\n  anna is allowed:\n" + by + "  agent:1 is allowed:\n" + by,
		"anna pay --as agent:2 --details": lacks("The actor ", "agent:2") + "  anna is allowed:\n" + by + "  agent:2 is denied:\n" + roles,
		"ben pay --as agent:1":            lacks("", "ben") + addDetails,
		"ben pay --as agent:3 --details": lacks("", "ben") + "  ben is denied:\n" + roles + "  agent:3 is denied:\n" +
			"    The actor agent:3 is stopped in the whole project.\n    changed YYYY-MM-DDThh:mm:ssZ with key root: refunds\n",
		"anna pay --as agent:3": "denied\n  The actor agent:3 is stopped in the whole project.\n  changed YYYY-MM-DDThh:mm:ssZ with key root: refunds\n" +
			"  to lift the stop: remit start agent:3\n" + addDetails,
		"anna unknown --as agent:2": "denied\n  Project production has no permission unknown.\n" + addDetails,
	} {
		if got := clitest.Remit(t, strings.Fields("check --on /a --explain "+command)...); !clitest.Matches(got.Stdout, want) {
			t.Errorf("%s printed %s%s, want %s", command, got.Stdout, got.Stderr, want)
		}
	}
	id, bound := clitest.CreateKey(t, "key create agent --actor agent:2")
	clitest.Stage(t, "admin grant key:"+id+" --role viewer --on /")
	if got := clitest.Remit(t, "check", "anna", "pay", "--on", "/a", "--explain", "--key", bound); !strings.HasPrefix(got.Stdout, lacks("The actor ", "agent:2")) {
		t.Errorf("with a key that is bound to an actor: %+v", got)
	}
	var explained struct {
		Actor struct {
			Sources []struct{ Granted struct{ Revision uint64 } } // a number, not a string
		}
	}
	if clitest.Decode(t, "check anna pay --on /a --explain --as agent:1", &explained); len(explained.Actor.Sources) != 1 || explained.Actor.Sources[0].Granted.Revision == 0 {
		t.Errorf("as JSON, the response about the actor: %+v", explained)
	}
}

// TestConditions: answers show the conditions of roles, and which value does not meet one.
func TestConditions(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create refund", "role create refunder --permission refund --if amount>=0 --if amount<=500", "grant anna --role refunder --on /refunds")
	clitest.Prints(t, `
PRINCIPAL  RESOURCE  THROUGH
anna       /refunds  role refunder if 'amount >= 0 and amount <= 500' on /refunds
`, "who", "refund", "--on", "/refunds")
	if !clitest.Last[*accessv1.ListHoldersRequest](t, f).IncludeConditional {
		t.Error("who did not ask for those with conditions")
	}
	// A script may not look at exceptions.
	for _, flags := range [][]string{{"-o", "json"}, {"-o", "json", "--exceptions"}} {
		clitest.Remit(t, append([]string{"who", "refund", "--on", "/refunds"}, flags...)...)
		who := clitest.Last[*accessv1.ListHoldersRequest](t, f)
		clitest.Remit(t, append([]string{"where", "anna"}, flags...)...)
		where := clitest.Last[*accessv1.ListResourcesRequest](t, f)
		if want := len(flags) > 2; who.IncludeConditional != want || who.AcceptClosedResources != want || where.AcceptClosedResources != want {
			t.Errorf("with %q, the requests are %v and %v", flags, who, where)
		}
	}
	needs := func(condition, why string) string {
		return "  Role refunder on /refunds applies only if " + condition + ", and " + why + ".\n"
	}
	for flag, want := range map[string]string{
		"":                     needs("amount >= 0", "the request has no value for amount") + "  to send it: add --value amount=...\n",
		"--value amount=700":   needs("amount <= 500", "amount is 700"),
		"--value amount=1,000": needs("amount >= 0", "amount is 1,000, which is not a number such as 300 or 12.50"),
	} {
		clitest.Expect(t, clitest.Outcome{Code: cli.ExitDenied, Stdout: "denied\n" + want + addDetails}, strings.Fields("check anna refund --on /refunds/1 --explain "+flag)...)
	}
}
