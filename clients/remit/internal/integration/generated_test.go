package integration

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/internal/integration/authz"
	"github.com/remit-io/remit/clients/remit/remittest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

const typesPolicy = "../../../testdata/generated/policy.yaml"

type issue struct {
	workspace, id int64
	team          *string
	confidential  *bool
	reporter      *int64
}

func (i issue) GetWorkspaceID() int64  { return i.workspace }
func (i issue) GetID() int64           { return i.id }
func (i issue) GetTeamID() *string     { return i.team }
func (i issue) GetConfidential() *bool { return i.confidential }
func (i issue) GetReporterID() *int64  { return i.reporter }

type comment struct{ issue }

func (c comment) GetIssueID() *int64 { return &c.id }

type class struct{ id, name string }

func (c class) GetID() string   { return c.id }
func (c class) GetName() string { return c.name }
func (class) GetTeam() *string  { return nil }
func (class) GetPrice() *string { return nil }

var (
	issues = authz.IssueType[issue]()
	rows   = []issue{
		{1, 1, new("a/b"), new(false), new(int64(6))}, {1, 2, new("a/b"), new(true), new(int64(5))}, {1, 3, new("a/b"), nil, nil},
		{1, 4, nil, new(false), new(int64(6))}, {2, 5, new("a/b"), new(false), new(int64(5))},
	}
)

func TestGeneratedCodeWithFake(t *testing.T) {
	var changes []remit.Change
	for name, condition := range map[string]string{"reader": "confidential = false", "reporter": "reporter is principal", "maintainer": "mfa = true"} {
		permissions := []string{"issue.read", "issue.edit", "comment.edit"}
		if name == "reader" {
			permissions = permissions[:1]
		}
		changes = append(changes, remit.CreateRole{Name: name, Permissions: permissions}, remit.SetRoleConditions{Role: name, Conditions: []string{condition}})
	}
	scenario{remittest.New(t, changes...), t, t.Context()}.generatedCode()
}

func (s scenario) generatedCode() {
	const team = "/ws/1/team/a%2Fb"
	user, maintainer := remit.Principal("user:5"), remit.Principal("user:9", "group:maintainers")
	s.apply("", remit.Grant{Principal: "user:5", Resource: team, Roles: reader}, remit.Grant{Principal: "user:5", Resource: "/ws/*", Roles: []string{"reporter"}},
		remit.Grant{Principal: "group:maintainers", Resource: team, Roles: []string{"maintainer"}})
	mfa := []remit.QuestionOption{authz.WithMFA(true), authz.WithIP(netip.MustParseAddr("fe80::1%eth0"))}
	for _, c := range []struct {
		who     remit.Subject
		options []remit.QuestionOption
		want    []bool
	}{
		{user, nil, []bool{true, true, false, false, true}},
		{maintainer, mfa, []bool{true, true, true, false, false}},
		{maintainer, nil, make([]bool, 5)},
		{remit.Subject{Principal: "user:5", Actor: "agent"}, nil, make([]bool, 5)},
	} {
		s.equal(must(issues.CheckMany(s.ctx, s.Client, c.who, authz.IssueRead, rows, c.options...)), c.want)
		filter := must(issues.ListFilter(s.ctx, s.Client, c.who, authz.IssueRead, append(c.options, remit.Below("/ws/1"))...))
		for i, row := range rows {
			s.equal(must(issues.Check(s.ctx, s.Client, c.who, authz.IssueRead, row, c.options...)), c.want[i])
			s.equal(errors.Is(issues.Require(s.ctx, s.Client, c.who, authz.IssueRead, row, c.options...), remit.ErrAccessDenied), !c.want[i])
			s.equal(row.matches(filter.Tree), c.want[i] && row.workspace == 1)
		}
		for _, maxValues := range []int{0, 1} {
			options := append(c.options, remit.Fixed("workspace_id", 1), remit.MaxValues(maxValues))
			page := must(issues.ListPage(s.ctx, s.Client, c.who, authz.IssueRead, remit.Page[issue]{Size: 9, Query: queryIssues}, options...))
			s.equal(page, slices.DeleteFunc(slices.Clone(rows), func(row issue) bool { return !row.matches(filter.Tree) }))
		}
	}
	type can = map[authz.IssuePermission]bool
	readOnly, both := can{authz.IssueRead: true, authz.IssueEdit: false}, can{authz.IssueRead: true, authz.IssueEdit: true}
	s.equal(must(issues.PermissionsMany(s.ctx, s.Client, user, rows[:2])), []can{readOnly, both})
	s.equal(must(issues.Permissions(s.ctx, s.Client, user, rows[0])), readOnly)
	holders := must(issues.Who(s.ctx, s.Client, authz.IssueRead, rows[0])).Items
	s.equal([]any{len(holders), holders[0].Principal}, []any{1, "user:5"})
	s.equal(must(authz.CommentType[comment]().Check(s.ctx, s.Client, maintainer, authz.CommentEdit, comment{rows[0]}, mfa...)), true)

	for _, c := range []struct {
		reason     string
		permission authz.IssuePermission
		option     remit.QuestionOption
	}{
		{"INVALID_NAME", authz.IssuePermission{}, remit.Consistent()},
		{"INVALID_LINK", authz.IssueRead, remit.Parents(team)},
		{"INVALID_VALUE", authz.IssueRead, remit.Values(map[string]string{"confidential": "false"})},
		{"INVALID_VALUE", authz.IssueRead, authz.WithRiskScore("1e3")},
		{"INVALID_REVISION_TOKEN", authz.IssueRead, remit.AtLeast("wrong")},
	} {
		_, ofWho := issues.Who(s.ctx, s.Client, c.permission, rows[2], c.option)
		_, ofMany := issues.CheckMany(s.ctx, s.Client, user, c.permission, rows, c.option)
		_, ofFilter := issues.ListFilter(s.ctx, s.Client, user, c.permission, c.option)
		for _, err := range []error{ofWho, ofMany, ofFilter, issues.Require(s.ctx, s.Client, user, c.permission, rows[2], c.option)} {
			s.equal(remit.Reason(err), c.reason)
		}
	}
	s.searchGeneratedRows(user)
	s.explainRows()
}

func queryIssues(_ context.Context, filter remit.ListFilter, after *issue, limit int) ([]issue, error) {
	found := slices.DeleteFunc(slices.Clone(rows), func(row issue) bool { return !row.matches(filter.Tree) || after != nil && row.id <= after.id })
	return found[:min(len(found), limit)], nil
}

// matches evaluates as much of a list filter as the test needs.
func (i issue) matches(e *accessv1.Expression) bool {
	columns := map[string]string{"workspace_id": text(&i.workspace), "id": text(&i.id), "team_id": text(i.team),
		"confidential": text(i.confidential), "reporter_id": text(i.reporter)}
	var tuple []string
	for _, column := range e.Columns {
		tuple = append(tuple, columns[column.Name])
	}
	switch operator := e.Operator.String(); operator {
	case "NEVER":
		return false
	case "AND":
		return !slices.ContainsFunc(e.Operands, func(e *accessv1.Expression) bool { return !i.matches(e) })
	case "OR":
		return slices.ContainsFunc(e.Operands, i.matches)
	case "NOT_NULL":
		return tuple[0] != ""
	case "IN":
		return slices.ContainsFunc(slices.Collect(slices.Chunk(e.Values, len(tuple))), func(values []string) bool { return slices.Equal(values, tuple) })
	default:
		panic(operator)
	}
}

func text[T any](column *T) string {
	if column == nil {
		return ""
	}
	return fmt.Sprint(*column)
}

func TestGeneratedPaths(t *testing.T) {
	const id = "0b9e7d3c-1a2b-4c5d-8e9f-a0b1c2d3e4f5"
	for row, want := range map[class]string{
		{id, "n"}: `/it's "{` + id + "}\"\\${x}%s`é/n", {strings.ToUpper(id), "n"}: remit.InvalidRow, {id, "a/b"}: remit.InvalidRow,
		{id, "*"}: remit.InvalidRow, {id, ""}: remit.InvalidRow, {id, strings.Repeat("n", 2040)}: "INVALID_RESOURCE_URI",
	} {
		if path, err := authz.ClassType[class]().Path(row); path+remit.Reason(err) != want {
			t.Errorf("%.80q: got %q, %v, want %s", row, path, err, want)
		}
	}
}

func TestMistakesDoNotCompile_Long(t *testing.T) {
	testsize.Slow(t)
	output, _ := exec.Command("go", "build", "./testdata/mistakes").CombinedOutput()
	reported := map[string]string{}
	for _, found := range regexp.MustCompile(`mistakes\.go:(\d+):\d+: (.*)`).FindAllStringSubmatch(string(output), -1) {
		reported[found[1]] = found[2]
	}
	for i, line := range strings.Split(string(must(os.ReadFile("testdata/mistakes/mistakes.go"))), "\n") {
		_, want, isMistake := strings.Cut(line, "// error: ")
		if got, fails := reported[fmt.Sprint(i+1)]; fails != isMistake || !strings.Contains(got, want) {
			t.Errorf("line %d: got %q, want %q, in:\n%s", i+1, got, want, output)
		}
	}
}
