package model_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/internal/testing/model"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/signin/signintest"
)

// This file has how TestModel_Long talks to its node.

const (
	modelProject = "production"
	modelBot     = "bot" // the name of a second key
)

type modelNode struct {
	*clitest.Node
	dir             string
	botKey, scimKey string
}

func startModelRun(t *testing.T, seed uint64) *modelRun {
	r := &modelRun{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, seed: seed, scopes: seed%10 >= 6, links: seed%10 == 0 || seed%10 == 8, covered: map[string]int{}}
	r.rules = seed%20 >= 9
	r.limits = r.links && seed%40 >= 20
	r.dir, r.Node = t.TempDir(), clitest.StartEmptyNode(t)

	secret := regexp.MustCompile(`remit_\S+`)
	r.botKey = secret.FindString(r.run(cli.ExitOK, "key create %s --project %s --admin-role owner", modelBot, modelProject).Stdout)
	r.run(cli.ExitOK, "login configure corp --issuer %s --cli-client-id app", signintest.New(t).URL)
	r.scimKey = secret.FindString(r.run(cli.ExitOK, "login scim corp").Stdout)

	start := model.State{}
	for _, role := range []string{"reader", "editor", "limited", "empty"} {
		start[model.Item{Kind: model.Role, What: role}] = model.Never
	}
	if r.scopes {
		r.run(cli.ExitOK, "permission create read")
		start[r.optIn()] = model.Never
	}
	for range 8 {
		start[r.someGrant(start)] = oneOf(r, modelExpiries)
	}
	r.run(cli.ExitOK, "apply -f %s --yes", r.writePolicy(model.Policy{Owns: "/", Items: start}))
	r.project.Reset(start)
	r.compare(modelProject, start)
	return r
}

func (r *modelRun) must(err error) {
	r.t.Helper()
	if err != nil {
		r.failf("%v", err)
	}
}

// try runs a command line, with the root key unless it names another one. ␣ stands for a space within an argument.
func (r *modelRun) try(line string) clitest.Outcome {
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "␣", " ")
	}
	got := clitest.Remit(r.t, args...)
	r.log = append(r.log, "remit "+strings.NewReplacer(r.dir+string(filepath.Separator), "", "--key "+r.botKey, "--key $BOT").Replace(line))
	return got
}

// run runs a command line that has to exit with a code.
func (r *modelRun) run(code int, format string, args ...any) clitest.Outcome {
	r.t.Helper()
	got := r.try(fmt.Sprintf(format, args...))
	if got.Code != code {
		r.failf("exit code %d, want %d:\n%s%s", got.Code, code, got.Stdout, got.Stderr)
	}
	return got
}

// write writes a file for a command, and returns its path.
func (r *modelRun) write(format, text string) string {
	name := fmt.Sprintf("%d.%s", r.nextNumber(), format)
	r.log = append(r.log, fmt.Sprintf("cat > %s <<'EOF'\n%sEOF", name, text))
	r.must(os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o600))
	return filepath.Join(r.dir, name)
}

// scim sends a request as the identity provider, and returns the id in the response.
func (r *modelRun) scim(method, path string, body map[string]any) string {
	text, err := json.Marshal(body)
	r.must(err)
	r.log = append(r.log, fmt.Sprintf("SCIM %s %s %s", method, path, text))
	request, err := http.NewRequestWithContext(r.t.Context(), method, "http://"+r.HTTPAddr()+"/scim/v2"+path, bytes.NewReader(text))
	r.must(err)
	request.Header = http.Header{"Authorization": {"Bearer " + r.scimKey}, "Content-Type": {"application/scim+json"}}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	r.must(err)
	defer response.Body.Close()
	text, err = io.ReadAll(response.Body)
	r.must(err)
	if response.StatusCode >= 300 {
		r.failf("%s: %s", response.Status, text)
	}
	var created struct{ ID string }
	if len(text) > 0 {
		r.must(json.Unmarshal(text, &created))
	}
	return created.ID
}

// lastEvent returns the latest event of the project that a command has made.
func (r *modelRun) lastEvent() *historyv1.Event {
	page, err := historyv1.NewHistoryServiceClient(r.Conn).ListEvents(r.Ctx, &historyv1.ListEventsRequest{
		ProjectName: modelProject, Pagination: &paginationv1.PaginationRequest{Limit: new(int32(3))},
	})
	r.must(err)
	for _, event := range page.Events {
		if event.KeyId != "" {
			return event
		}
	}
	return nil
}

// stored reads what a project stores.
func (r *modelRun) stored(project string) model.State {
	s := model.State{}
	request := &changesv1.ExportRequest{ProjectName: project, WithDefinitions: true, AcceptRestrictions: true, WithRules: true}
	request.Pagination = &paginationv1.PaginationRequest{Limit: new(int32(1000))}
	for {
		page, err := changesv1.NewChangesServiceClient(r.Conn).Export(r.Ctx, request)
		r.must(err)
		r.readDefinitions(s, page.Definitions)
		for _, row := range page.Rows {
			if row.StoppedOn != nil { // readRules lists them
				continue
			}
			who, expiry := row.PrincipalId, model.Never
			if row.Everyone {
				who = model.Everyone
			}
			if row.Until != nil {
				expiry = model.Expiry(row.Until.AsTime().UnixMilli())
			}
			if row.Group != "" {
				s[model.Item{Kind: model.Member, Who: who, What: row.Group}] = expiry
			}
			for _, what := range slices.Concat(row.Roles, row.Permissions) {
				s[model.Item{Kind: model.Grant, Who: who, What: what, Path: row.ResourceUri}] = expiry
			}
		}
		if request.Pagination.Cursor = new(page.Pagination.GetNextCursor()); *request.Pagination.Cursor == "" {
			break
		}
	}
	r.readRules(s, project)
	stops, err := accessv1.NewAccessServiceClient(r.Conn).ListStoppedPrincipals(r.Ctx, &accessv1.ListStoppedPrincipalsRequest{ProjectName: project})
	r.must(err)
	for _, who := range stops.PrincipalIds {
		s[model.Item{Kind: model.Stop, Who: who}] = model.Never
	}
	return s
}

// readDefinitions notes which roles exist, and how they were edited. The checks show whether they give what they should.
func (r *modelRun) readDefinitions(s model.State, d *changesv1.Definitions) {
	addRole := func(role *permissionsv1.CreateRoleRequest, conditions []string) {
		value, unedited := model.Never, model.Define(role.Name, model.Never)
		if slices.Contains(role.Permissions, "write") != slices.Contains(unedited.Permissions, "write") {
			value ^= model.ToggledWrite
		}
		if (len(conditions) > 0) != (unedited.Limit != 0) {
			value ^= model.ToggledLimit
		}
		s[model.Item{Kind: model.Role, What: role.Name}] = value
	}
	for _, role := range d.GetRoles() {
		addRole(role, nil)
	}
	for _, conditional := range d.GetConditionalRoles() {
		addRole(conditional.Role, conditional.Conditions)
	}
	for _, scoped := range d.GetScopedRoles() {
		addRole(scoped.Role, scoped.Conditions)
	}
	for _, scoped := range d.GetScopedGroups() {
		s[model.Item{Kind: model.Group, Who: scoped.Group.Name}] = model.Never
	}
	for _, group := range d.GetGroups() {
		s[model.Item{Kind: model.Group, Who: group.Name}] = model.Never
	}
	for _, link := range d.GetLinks() {
		s[model.Item{Kind: model.Link, Path: link.ResourceUri, What: link.ParentUri}] = model.Never
	}
	for _, link := range d.GetLimitedLinks() {
		l := model.Item{Kind: model.Link, Path: link.ResourceUri, What: link.ParentUri, Pass: link.GetHoldersOf(), UpTo: link.GetUpTo()}
		s[l] = model.Never
		if link.Until != nil {
			s[l] = model.Expiry(link.Until.AsTime().UnixMilli())
		}
	}
	for _, path := range d.GetClosedResources() {
		s[model.Item{Kind: model.Closed, Path: path}] = model.Never
	}
}

// storedDifferences returns a line for each item that a project does not store as a state says.
func (r *modelRun) storedDifferences(project string, want model.State) (lines []string) {
	got, want := r.stored(project), want.Only(model.Role, model.Group, model.Member, model.Grant, model.Closed, model.Link, model.Stop, model.StopOn, model.Rules)
	for _, i := range got.Differing(want) {
		lines = append(lines, fmt.Sprintf("%v: expiry %v, want %v", i, got[i], want[i]))
	}
	return lines
}

// modelChecks returns the checks of all principals, on each path that a state or any command names.
func modelChecks(s model.State) (checks []model.Check) {
	paths, holders := slices.Clone(modelPatterns), modelHolders
	if slices.ContainsFunc(s.Items(), func(i model.Item) bool { return model.ScopeOf(i.Who) != "" }) {
		holders = slices.Concat(holders, modelScopedGroups)
	}
	for _, i := range s.Items(model.Grant, model.Closed) {
		paths = append(paths, i.Path)
	}
	slices.Sort(paths)
	for _, path := range slices.Compact(paths) {
		path = strings.ReplaceAll(path, "*", "other")
		for _, who := range holders {
			checks = append(checks, model.Check{Who: who, Permission: "read", Path: path},
				model.Check{Who: who, Permission: "write", Path: path}, model.Check{Who: who, Permission: "write", Path: path, Amount: 500})
		}
		checks = append(checks, model.Check{Who: "anna", Permission: "write", Path: path, Amount: 501},
			model.Check{Who: "anna", Actor: "agent:x", Permission: "read", Path: path})
	}
	return checks
}

// compare fails unless a project stores what a state says, and answers all checks as the state does.
func (r *modelRun) compare(project string, want model.State) {
	r.t.Helper()
	if lines := r.storedDifferences(project, want); len(lines) > 0 {
		r.failf("project %s differs from the model:\n%s", project, strings.Join(lines, "\n"))
	}
	r.compareChecks(project, want, modelChecks(want))
}

func (r *modelRun) compareChecks(project string, want model.State, all []model.Check) {
	r.t.Helper()
	for checks := range slices.Chunk(all, 1000) {
		request := &accessv1.BatchCheckRequest{ProjectName: project}
		for _, c := range checks {
			q := &accessv1.Question{Permission: c.Permission, ResourceUri: c.Path}
			switch {
			case c.Actor != "":
				q.Acting = &permissionsv1.Acting{PrincipalId: c.Who, ActorId: c.Actor}
			case c.Who == model.Everyone:
				q.Everyone = true
			default:
				q.PrincipalId = c.Who
			}
			if c.Amount != 0 {
				q.Values = map[string]string{"amount": strconv.Itoa(c.Amount)}
			}
			request.Checks = append(request.Checks, q)
		}
		response, err := accessv1.NewAccessServiceClient(r.Conn).BatchCheck(r.Ctx, request)
		r.must(err)
		for n, allowed := range want.Allowed(checks) {
			if got := response.Results[n]; got.Allowed != allowed || got.GetError() != nil {
				r.failf("project %s answers %+v with {%v}, want allowed: %t", project, checks[n], got, allowed)
			}
		}
	}
}
