package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/command/root"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// A proposal is a command that the command line proposes. In the texts, NAME is any name, URI is a path that has it if
// that can be, and NUMBER says which name it is.
type proposal struct {
	site   string            // where the source makes it: the file, and the first argument of Command
	ask    string            // the command that leads to the proposal
	before string            // what stands before the proposal
	after  string            // and after it
	fill   map[string]string // what people write in place of some words
	then   string            // a command that works after the proposed one; that one itself if empty
	shows  string            // what it prints

	not    []string // how no name of these things begins
	weak   bool     // whether a key without rights asks
	empty  bool     // whether the list is scripted as empty, which a node never has
	unseen bool     // whether nobody gets the output
}

const atEnd = "\n"

// firstProposals are for a new node, in this order.
var firstProposals = []proposal{
	{site: "role/permission.go permission create", ask: "permission list",
		before: "Create one: ", after: atEnd, then: "permission get document.read"},
	{site: "role/list.go role create", ask: "role list",
		before: "Create one: ", after: atEnd, then: "role get document_editor"},
	{site: "access/principals.go grant", ask: "principals",
		before: "Create one: ", after: atEnd, then: "check usr_123 document.read --on /project/456"},
	{site: "group/list.go group create", ask: "group list",
		before: "Create one: ", after: atEnd, then: "group get engineering"},
	{site: "role/list.go role create", ask: "role list --scope /", before: "Create one: ", after: atEnd, then: "role get reviewer@/ws/1"},
	{site: "group/list.go group create", ask: "group list --scope /ws/2", before: "Create one: ", after: atEnd, then: "group get engineering@/ws/2"},
	{site: `api/scope_flag.go kind + " list"`, ask: "role list", before: "not listed: ", after: " lists them", shows: "reviewer@/ws/1"},
	{site: "api/advice.go role list", ask: "resource move /ws /v --yes", before: "hint: ", after: " and ", shows: "reviewer@/ws/1"},
	{site: "api/advice.go group list", ask: "resource move /ws /v --yes", before: "/ws and ", after: " show", shows: "engineering@/ws/2"},
	{site: "organisation/key.go key create", ask: "key list", before: "Create one: ", after: atEnd, then: "key list", shows: "my-app"},
	{site: "organisation/project.go project create", ask: "project list",
		before: "Create one: ", after: atEnd, then: "project get staging", empty: true},
	{site: "organisation/organisation.go organisation create", ask: "organisation list",
		before: "Create one: ", after: atEnd, then: "organisation list", shows: "acme", empty: true},

	{site: "api/errors.go role list", ask: "role get nothing",
		before: "hint: ", after: " shows", shows: "document_editor"},
	{site: "api/errors.go permission list", ask: "permission get nothing",
		before: "hint: ", after: " shows", shows: "document.read"},
	{site: "api/errors.go key list", ask: "key invalidate 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11",
		before: "hint: ", after: " shows", shows: "my-app"},
	{site: "api/errors.go group list", ask: "group members nothing",
		before: "hint: ", after: " shows", shows: "engineering"},
	{site: "api/advice.go history", ask: "undo 999999", before: "hint: ", after: " shows", shows: "created permission document.read"},
	{site: "api/advice.go key list", ask: "key invalidate nothing", before: "hint: ", after: " shows", shows: "my-app"},
	{site: "access/filter.go permission list", ask: "filter usr_123 nothing",
		before: "nothing: ", after: " shows", shows: "document.read"},
	{site: "organisation/organisation.go organisation list", ask: "organisation delete nothing",
		before: "hint: ", after: " shows", shows: "acme"},
	{site: "role/permission.go permission update", ask: "permission create document.read",
		before: "hint: ", after: " changes it",
		fill: map[string]string{"TEXT": "Read documents"}, then: "permission get document.read", shows: "Read documents"},

	{site: "organisation/key.go admin key invalidate", ask: "admin key create lost",
		before: "run ", after: ", and", unseen: true, then: "admin key list", shows: "invalidated"},
	{site: "organisation/key.go key invalidate", ask: "key create lost",
		before: "run ", after: ", and", unseen: true, then: "key list", shows: "invalidated"},
	{site: "organisation/organisation.go organisation delete", ask: "organisation create lost",
		before: "run ", after: ", and", unseen: true, shows: "deleted organisation lost"},
}

// namedProposals are about things with any name. A principal has more than ten grants, and is in a group.
var namedProposals = []proposal{
	{site: "access/explain_details.go where", not: []string{"key:"}, ask: "check --on URI --details -- NAME document.read",
		before: "and possibly elsewhere: ", after: atEnd, shows: "/held/own-NUMBER"},
	{site: "access/explain.go grant", not: []string{"key:"}, ask: "check --on URI --explain -- NAME document.read",
		before: "to grant it: ", after: atEnd, then: "check --on URI -- NAME document.read"},
	{site: "access/grant.go revoke", not: []string{"key:"}, ask: "grant --permission document.read --on URI --until 2d -- NAME",
		before: "bring the expiry forward, run: ", after: atEnd, shows: " keeps permission document.read on "},
	{site: "group/members.go group remove", not: []string{"key:", "group:"}, ask: "group add --until 2d -- engineering NAME",
		before: "bring the expiry forward, run: ", after: atEnd, shows: "keeps 1 member until"},
	{site: "access/groups.go where", not: []string{"key:", "group:"},
		ask:    "revoke --permission document.write --on /held -- NAME",
		before: "through groups: ", after: " shows", shows: "/held/own-NUMBER"},
	{site: "access/revoke.go revoke", not: []string{"key:"}, ask: "revoke --permission document.read --on /alike/NUMBER -- NAME",
		before: "has grants: ", after: atEnd, shows: "revoked from"},
	{site: "access/grants_around.go grants", not: []string{"key:"}, ask: "revoke --permission document.write --on /held -- NAME",
		before: "has more grants there: ", after: " lists them", shows: "/held/own-NUMBER"},
	{site: "access/grants.go where", not: []string{"key:"}, ask: "grants --below /nothing -- NAME",
		before: "not listed: ", after: " shows", shows: "/held/own-NUMBER"},
	{site: "access/unlink.go resource show", ask: "resource unlink URI --from /nothing",
		before: "its parents: ", after: atEnd, shows: "Parents:"},
	{site: "role/role.go role update", ask: "role create -- NAME",
		before: "hint: ", after: " adds to it", fill: map[string]string{"X": "document.write"},
		then: "role get -- NAME", shows: "document.write"},
	{site: "group/members.go group add", not: []string{"group:"}, ask: "group members -- NAME",
		before: "Add some: ", after: atEnd, then: "group members -- NAME", shows: "usr_123"},
	{site: "group/group.go group add", not: []string{"group:"}, ask: "group create -- NAME",
		before: "hint: ", after: " adds members", fill: map[string]string{"MEMBER": "ben"},
		then: "group members -- NAME", shows: "ben"},
	{site: `api/denial.go kind + " get"`, ask: "role get -- NAME", weak: true,
		before: "id of the role: ", after: " shows it", shows: `"description": "NUMBER"`},
	{site: "api/denial.go admin grant", ask: "grants -- NAME", weak: true,
		before: "an owner can grant it: ", after: atEnd, shows: "granted key:"},
}

// fileProposals are about directories with any name, relative to the working directory.
var fileProposals = []proposal{
	{site: "setup/cert.go cert node", ask: "cert ca --dir NAME",
		before: "next: ", after: ", once", fill: map[string]string{"NAME": "n1", "HOST": "localhost"}, shows: "n1.pem"},
	{site: "setup/cert.go cert ca", ask: "cert node --name n3 --host localhost --dir NAME.none",
		before: "hint: ", after: " creates one", shows: "wrote"},
	{site: "setup/cert.go serve", ask: "cert node --name n2 --host localhost --dir NAME", before: "next: ", after: atEnd},
	{site: "setup/rotate.go rotate", ask: "rotate ca use --dir NAME", before: "start one with ", after: atEnd, shows: "the new CA"},
	{site: "setup/setup.go members", ask: "setup 10.0.0.1 --dir NAME.new", before: "nodes are running: ", after: atEnd, shows: "leader"},
}

// Every command that remit proposes does what it says, also with unusual names, if somebody copies it into a shell. REMIT_NIGHTLY tries
// three times as many names.
func TestProposalsWork_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := startPeople(t)
	for _, proposal := range firstProposals {
		p.try(proposal, []string{"anna"})
	}
	p.stage()
	for _, proposal := range namedProposals {
		p.try(proposal, p.names)
	}
	p.copyResources()
	p.extendEndings()
}

func TestProposalsAboutFilesWork_Long(t *testing.T) {
	testsize.Slow(t)
	// Not parallel: it changes the working directory.
	p := startPeople(t)
	for _, proposal := range fileProposals {
		p.try(proposal, p.names)
	}
}

// extensions are what a list of ends proposes, for several names at once.
var extensions = []string{"access/endings.go grant", "access/endings.go group add"}

// extendEndings gives each name something that ends soon, and then extends all of it as the list proposes.
func (p *people) extendEndings() {
	p.run("group create night")
	given := 0
	for i, name := range p.names {
		if !strings.HasPrefix(name, "key:") {
			p.runAs(proposal{}, words("grant --permission document.write --on URI --until 8h -- NAME", name, i)...)
			p.runAs(proposal{}, words("group add --until 8h -- night NAME", name, i)...)
			given++
		}
	}
	extended := 0
	for range 2 * given {
		_, list, found := strings.Cut(p.run("grants --ending 9h --limit 1000").Stderr, "to extend access, run:\n  ")
		if !found {
			break
		}
		commands := strings.Split(strings.TrimSuffix(list, "\n"), "\n  ")
		for i, heard := range p.hear(commands, slices.Repeat([]string{p.folders}, len(commands))) {
			if did := p.runAs(proposal{}, heard...); did.Code != cli.ExitOK {
				p.t.Errorf("%s: %+v", commands[i], did)
			}
			extended++
		}
	}
	if left := p.run("grants --ending 9h"); left.Stdout != "" || extended < given {
		p.t.Errorf("%d commands extended what %d names have, and these are left:\n%+v", extended, given, left)
	}
}

// joinProposals are for a node that belongs to no cluster yet.
var joinProposals = []string{"api/errors.go join", "serve/serve.go join"}

func TestProposalsToJoinWork(t *testing.T) {
	t.Parallel()
	p := startPeople(t)
	var gossip struct {
		Node struct {
			Address string `json:"gossip_address"`
		} `json:"node"`
	}
	if err := json.Unmarshal([]byte(p.run("status -o json").Stdout), &gossip); err != nil {
		t.Fatal(err)
	}
	ctx, end := context.WithCancel(t.Context())
	ended := make(chan clitest.Outcome)
	reader, writer := io.Pipe()
	go func() {
		var log clustertest.Log
		code := clitest.Run(ctx, t, []string{"serve", "--data-dir", t.TempDir(), "--log-level", "error",

			"--http-addr", "127.0.0.1:0", "--grpc-addr", "127.0.0.1:0",
			"--raft-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0"},
			strings.NewReader(""), writer, &log)
		writer.Close()
		ended <- clitest.Outcome{code, "", log.String()}
	}()
	lines := bufio.NewScanner(reader)
	proposed := ""
	for proposed == "" && lines.Scan() {
		if command, _, found := strings.Cut(lines.Text(), "   (the gossip address"); found {
			proposed = strings.TrimSpace(command)
		}
	}
	go io.Copy(io.Discard, reader)
	_, addr, _ := strings.Cut(proposed, "--addr ")
	said := p.run("members --addr " + addr).Stderr
	if !strings.Contains(said, "; "+proposed+" adds this node") {
		t.Errorf("the node proposes %s, and the command line %s", proposed, said)
	}
	heard := p.hear([]string{proposed}, []string{p.folders})[0]
	heard[slices.Index(heard, "HOST:PORT")] = gossip.Node.Address
	if got := p.runAs(proposal{}, heard...); !strings.Contains(got.Stdout, "has joined the cluster") {
		t.Errorf("%s: %+v", proposed, got)
	}
	end()
	if got := <-ended; got.Code != cli.ExitOK {
		t.Errorf("the node ended with %+v", got)
	}
}

// comparedProposals follow from what somebody did before, or need a terminal. TestUndoSaysWhatIsLeft, TestHintAtUndo,
// TestRemovalNamesOtherProjects, TestStopCommand, TestExplainWithActor and the tests of logins and providers compare them word for word.
var comparedProposals = []string{
	"access/principal_remaining.go principal remove", "api/undo_hint.go undo", "api/undo_hint.go undo",
	"undo/undo_trail.go admin key invalidate", "undo/undo_trail.go key invalidate", "undo/undo_trail.go key invalidate",
	"undo/undo_trail.go undo", "undo/undo_trail.go undo", "undo/undo_trail.go history",
	"access/explain.go start", "stop/stop.go undo", "stop/stop.go history", "stop/stop.go stop",
	"api/person.go principals", "login/configure.go admin grant", "login/login.go login configure",
	"login/scim.go admin key invalidate", "login/scim.go admin key invalidate", "tokens/source.go login",
	"api/undo_size.go history limits",                               // TestImportTooLargeToUndo_Long
	"tenantrestore/apply.go undo", "tenantrestore/races.go history", // TestPreview, TestConcurrentWrites_Long
	"undo/undo.go undo",                                                                       // TestUndoFinishesOrFails
	`api/scope_flag.go kind + " create"`,                                                      // TestScopedNameWithoutScope
	"access/removal.go resource closed",                                                       // TestRemoveTenant
	"api/scope_advice.go group create",                                                        // TestTenantKeyIsFirstToUseScopes
	"organisation/key_scope.go key invalidate", `transfer/scopes.go string(kind) + " create"`, // TestSuggestionsForTenants
	"api/advice.go permission get", "api/advice.go stop", // TestPermissionInUse
	"access/explain.go start",                              // TestExplainRestrictions
	"stop/unknown_name.go leave",                           // TestStopAsksAboutUnknownNames
	"sources/stops.go stop",                                // TestStopOnResource
	"api/types.go type list", "resourcetype/show.go check", // TestShow
	"access/closing_rules.go grant",                                      // TestKeepCopiesNoRuleOfEveryone
	"role/split.go permission create", "role/split.go permission delete", // TestInterruptedSplit
	"access/explain.go sync why", // TestExplanationPointsToTheRows
	"api/advice.go sync why",     // TestOffboardingRemovesWhatItCanAndFails
	// TestHandMadePlainLinkVoidsALimit runs these.
	"policy/plan_links.go resource unlink", "api/advice.go export",
	// TestPlainLinkLiftsNoLimitOfOthers compares this.
	"policy/plan_links.go resource unlink",
	// TestLinkExpiry and TestSecondLinkNeedsAFlag compare these.
	"access/endings.go resource link", "access/link.go resource unlink", "access/link_plan.go resource link",
	// The tests of internal/recovery/impact run or compare these.
	"impact/keys.go admin grant", "impact/keys.go command", "impact/keys.go login scim", "impact/keys.go start",
	"impact/losses.go apply", "impact/losses.go deploy", "impact/losses.go export", "impact/losses.go organisation create",
	"impact/losses.go project create", "impact/providers.go login configure",
}

// A new proposal needs a line in the lists above.
func TestProposalsAreTried(t *testing.T) {
	t.Parallel()
	made, tried := []string(nil), slices.Concat(joinProposals, extensions, comparedProposals)
	all := root.NewCommand("", strings.NewReader(""), io.Discard, io.Discard)
	for _, p := range slices.Concat(firstProposals, namedProposals, fileProposals) {
		tried = append(tried, p.site)
	}
	err := filepath.WalkDir("../../internal", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		site := filepath.Base(filepath.Dir(path)) + "/" + entry.Name()
		ast.Inspect(file, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && strings.HasPrefix(literal.Value, `"`) { // others are help
				text, _ := strconv.Unquote(literal.Value)
				for _, mentioned := range mention.FindAllString(text, -1) {
					if err := runs(all, mentioned, strings.HasSuffix(text, mentioned)); err != nil {
						t.Errorf("%s: %s: %v", path, text, err)
					}
				}
			}
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) < 2 {
				return true
			}
			if called, ok := call.Fun.(*ast.SelectorExpr); ok && called.Sel.Name == "Command" && types.ExprString(called.X) != "exec" && site != "api/scope.go" {
				what := types.ExprString(call.Args[0])
				if literal, err := strconv.Unquote(what); err == nil {
					what = literal
				}
				made = append(made, site+" "+what)
			}
			return true
		})
		return err
	})
	slices.Sort(made)
	slices.Sort(tried)
	if err != nil || !slices.Equal(made, tried) {
		t.Errorf("%v: the source proposes\n%s\nand the tests try\n%s", err,
			strings.Join(made, "\n"), strings.Join(tried, "\n"))
	}
}

// mention is a command in a text.
var mention = regexp.MustCompile(`\bremit [^\n;:,()"|]+`)

// runs reports what is wrong with a command that a text mentions: one without names needs no Command.
func runs(root *cobra.Command, mentioned string, last bool) error {
	cmd, rest, _ := root.Find(strings.Fields(mentioned)[1:])
	if cmd == root {
		return nil // it is no command, but a sentence about remit
	}
	if strings.Contains(mentioned, "%") || last && strings.HasSuffix(mentioned, " ") {
		return errors.New("a name follows: use Command")
	}
	for _, word := range rest {
		if word == "--" { // the rest is not for remit
			break
		}
		if name, ok := strings.CutPrefix(word, "--"); ok && name != "help" && cmd.Flag(name) == nil {
			return fmt.Errorf("%s has no flag %s", cmd.CommandPath(), word)
		}
	}
	return nil
}

// people work at a node, and have unusual names.
type people struct {
	t       *testing.T
	node    *clitest.Proxy
	weak    string // a key without admin permissions
	names   []string
	folders string // has a folder for each name
}

func startPeople(t *testing.T) *people {
	p := &people{t: t, folders: t.TempDir(), node: clitest.StartProxyFor(t, clitest.StartEmptyNode(t, clitest.WithGossip))}
	clitest.Respond(p.node, nil, &organisationv1.GetProjectsForOrganisationResponse{})
	clitest.Respond(p.node, nil, &organisationv1.ListOrganisationsResponse{})
	text, err := os.ReadFile("../../scripts/tests/e2e/testdata/unusual_names.json")
	if err != nil {
		t.Fatal(err)
	}
	var all struct {
		Names    []string `json:"names"`
		AtLevel9 []string `json:"at_level_9"`
	}
	if err := json.Unmarshal(text, &all); err != nil {
		t.Fatal(err)
	}
	for i, name := range append(all.Names, all.AtLevel9...) {
		if i%3 == 0 || os.Getenv("REMIT_NIGHTLY") != "" {
			p.names = append(p.names, name)
		}
	}
	clitest.Setenv(t, "HOME", t.TempDir()) // for the folder ~
	return p
}

// stage gives each name to a principal, a role and a group.
func (p *people) stage() {
	p.run("permission create document.write")
	p.weak = strings.TrimSpace(p.run("key create weak").Stdout)
	ctx, conn := p.node.Ctx, p.node.Conn
	permissions, groups := permissionsv1.NewPermissionsServiceClient(conn), accessv1.NewAccessServiceClient(conn)
	members := slices.DeleteFunc(slices.Clone(p.names), func(name string) bool {
		return strings.HasPrefix(name, "key:") || strings.HasPrefix(name, "group:")
	})
	staff := &accessv1.AddGroupMembersRequest{ProjectName: "production", Name: "group:engineering", Members: members}
	if _, err := groups.AddGroupMembers(ctx, staff); err != nil {
		p.t.Fatal(err)
	}
	done := make(chan error)
	for i, name := range p.names {
		go func() {
			_, err := permissions.CreateRole(ctx, &permissionsv1.CreateRoleRequest{ProjectName: "production", Name: name,
				Description: strconv.Itoa(i)})
			if err == nil {
				_, err = groups.CreateGroup(ctx, &accessv1.CreateGroupRequest{ProjectName: "production", Name: "group:" + name})
			}
			places := []string{fmt.Sprint("/held/own-", i), fmt.Sprint("/Alike/", i)}
			for j := range shownKept {
				places = append(places, fmt.Sprint("/held/", j))
			}
			for _, on := range places {
				if err != nil || strings.HasPrefix(name, "key:") {
					break
				}
				_, err = permissions.GrantUserPermissionsAndRolesOnResource(ctx, &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
					ProjectName: "production", UserId: name, ResourceUri: on, Permissions: []string{"document.read"},
				})
			}
			done <- err
		}()
	}
	for range p.names {
		if err := <-done; err != nil {
			p.t.Error(err)
		}
	}
}

// try asks for a proposal about each name, copies it into a shell, and looks whether it has worked.
func (p *people) try(want proposal, names []string) {
	var copied, folders []string
	var about []int
	for i, name := range names {
		if slices.ContainsFunc(want.not, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			continue
		}
		folder := filepath.Join(p.folders, strconv.Itoa(i))
		if err := os.MkdirAll(folder, 0o700); err != nil {
			p.t.Fatal(err)
		}
		p.enter(want, folder)
		answer := p.runAs(want, words(want.ask, name, i)...)
		_, text, found := strings.Cut(answer.Stdout+answer.Stderr, want.before)
		text, _, ended := strings.Cut(text, want.after)
		if strings.Contains(want.ask, "--dir") && strings.Contains(answer.Stderr, "use the full path") {
			continue // ~root and $HOME are no folders
		}
		if !found || !ended {
			p.t.Errorf("%s, %q: there is no proposal in %+v", want.site, name, answer)
			continue
		}
		copied, folders, about = append(copied, text), append(folders, folder), append(about, i)
	}
	for i, heard := range p.hear(copied, folders) {
		name := names[about[i]]
		for j, word := range heard {
			if filled, ok := want.fill[word]; ok {
				heard[j] = filled
			}
		}
		if want.site == "organisation/organisation.go organisation delete" {
			heard = append(heard, "--yes") // there is no terminal to ask
		}
		p.enter(want, folders[i])
		if want.site == "setup/cert.go serve" { // to serve would take too long
			for _, path := range []string{heard[2], heard[4], heard[6]} {
				if _, err := os.Stat(path); err != nil || heard[0] != "serve" {
					p.t.Errorf("%q: %s: %v", name, copied[i], err)
				}
			}
			continue
		}
		did := p.runAs(proposal{}, heard...)
		if did.Code == cli.ExitOK && want.then != "" {
			did = p.runAs(proposal{}, words(want.then, name, about[i])...)
		}
		if shows := strings.ReplaceAll(want.shows, "NUMBER", strconv.Itoa(about[i])); did.Code != cli.ExitOK ||
			!strings.Contains(did.Stdout, shows) {
			p.t.Errorf("%s, %q: %s\nafter it, %+v\nwant %s", want.site, name, copied[i], did, shows)
		}
	}
}

// enter changes the working directory, if the proposal is about files.
func (p *people) enter(want proposal, directory string) {
	if strings.HasPrefix(want.site, "setup/") {
		p.t.Chdir(directory)
	}
}

// copyResources revokes grants with what a table shows of them.
func (p *people) copyResources() {
	granted := 0
	for _, name := range p.names {
		if uri, err := index.ParseURI("/copied/" + name); err == nil {
			p.runAs(proposal{}, "grant", "carl", "--permission", "document.read", "--on", uri)
			granted++
		}
	}
	rows := strings.Split(strings.TrimSpace(p.run("grants carl --limit 1000").Stdout), "\n")
	width := strings.Index(rows[0], "ROLES")
	var commands []string
	for _, row := range rows[1:] {
		end := 0
		for cli.Width(row[:end]) < width {
			end++
		}
		cell := strings.TrimRight(row[:end], " ")
		if !strings.HasSuffix(cell, "'") || !strings.HasPrefix(strings.TrimPrefix(cell, "$"), "'") {
			cell = "'" + strings.ReplaceAll(cell, "'", `'\''`) + "'" // as people quote it
		}
		commands = append(commands, "remit revoke carl --permission document.read --on "+cell)
	}
	for i, heard := range p.hear(commands, slices.Repeat([]string{p.folders}, len(commands))) {
		if did := p.runAs(proposal{}, heard...); !strings.HasPrefix(did.Stdout, "revoked from carl") {
			p.t.Errorf("%s: %+v", commands[i], did)
		}
	}
	if left := p.run("grants carl"); len(commands) != granted || left.Stdout != "" {
		p.t.Errorf("of %d grants, the table shows %d, and these are left:\n%s", granted, len(commands), left.Stdout)
	}
}

// words are those of a command about a name.
func words(command, name string, number int) []string {
	uri, err := index.ParseURI("/" + name)
	if err != nil {
		uri = "/new"
	}
	all := strings.Fields(command)
	for i := range all {
		all[i] = strings.NewReplacer("NAME", name, "URI", uri, "NUMBER", strconv.Itoa(number)).Replace(all[i])
	}
	return all
}

func (p *people) run(command string) clitest.Outcome {
	return p.runAs(proposal{}, strings.Fields(command)...)
}

func (p *people) runAs(as proposal, args ...string) clitest.Outcome {
	addr, key := p.node.GRPCAddr(), clitest.RootKey
	switch {
	case as.empty:
		addr = p.node.Addr
	case as.weak:
		key = p.weak
	}
	clitest.Setenv(p.t, "REMIT_ADDR", addr)
	clitest.Setenv(p.t, "REMIT_KEY", key)
	var stdout, stderr bytes.Buffer
	var out io.Writer = &stdout
	if as.unseen {
		out = clitest.BrokenPipe(func() {})
	}
	code := clitest.Run(p.t.Context(), p.t, args, strings.NewReader("/a\n"), out, &stderr)
	return clitest.Outcome{code, stdout.String(), stderr.String()}
}

// hear returns what remit is called with if somebody copies commands into a shell, each in its folder.
func (p *people) hear(commands, folders []string) (heard [][]string) {
	if len(commands) == 0 {
		return nil
	}
	var script strings.Builder
	script.WriteString("PATH=\nremit() { printf '%s\\0' \"$@\"; }\n")
	for i, command := range commands {
		fmt.Fprintf(&script, "cd '%s'\n%s\nprintf '\\n\\0'\n", folders[i], command)
	}
	for _, shell := range []string{"bash", "zsh"} {
		path, err := exec.LookPath(shell)
		if err != nil {
			continue
		}
		cmd := exec.Command(path)
		input := script.String()
		if shell == "bash" {
			input = "set -o history -o histexpand\n" + input // as where people type
		}
		cmd.Env, cmd.Stdin = []string{"HOME=" + p.folders}, strings.NewReader(input)
		var problems bytes.Buffer
		cmd.Stderr = &problems
		output, err := cmd.Output()
		if err != nil || problems.Len() > 0 {
			p.t.Errorf("%s: %v: %s", shell, err, &problems)
		}
		var calls [][]string
		for _, call := range strings.Split(strings.TrimSuffix(string(output), "\n\x00"), "\n\x00") {
			calls = append(calls, strings.Split(strings.TrimSuffix(call, "\x00"), "\x00"))
		}
		if len(calls) != len(commands) || heard != nil && !slices.EqualFunc(heard, calls, slices.Equal) {
			p.t.Fatalf("%s understands %d commands as %q, not as %q", shell, len(commands), calls, heard)
		}
		heard = calls
	}
	if heard == nil {
		p.t.Fatal("there is neither bash nor zsh")
	}
	return heard
}

// shownKept is how many remaining grants a revoke shows.
const shownKept = 10
