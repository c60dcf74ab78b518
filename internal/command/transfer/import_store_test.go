package transfer_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// A store of another product comes with its permissions, roles and groups. One undo takes all of it back.
func TestImportStore(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	store := "../../format/zanzibar/testdata/newspaper.fga.yaml"
	clitest.Says(t, cli.ExitOK, []string{"import", store, "--dry-run", "--details"}, "user:mona gains article.can_publish on /desk/sports")
	if out := clitest.Says(t, cli.ExitOK, []string{"role", "list"}); strings.Contains(out, "desk") {
		t.Errorf("a dry run changed something: %s", out)
	}
	clitest.Says(t, cli.ExitOK, []string{"import", store}, "imported 10 tuples: 9 changes")
	clitest.Says(t, cli.ExitOK, []string{"import", store}, "imported 10 tuples: already up to date")
	clitest.Says(t, cli.ExitOK, []string{"check", "user:lars", "article.can_edit", "--on", "/desk/sports/desk/tennis/article/final"}, "allowed")
	clitest.Says(t, cli.ExitDenied, []string{"check", "user:theo", "article.can_edit", "--on", "/desk/sports/article/cup"}, "denied")
	clitest.Says(t, cli.ExitOK, []string{"grants", "user:pia"}, "2099-06-01")
	revision := regexp.MustCompile(`"revision": (\d+)`).FindStringSubmatch(clitest.Says(t, cli.ExitOK, []string{"history", "--limit", "1", "-o", "json"}))
	if revision == nil {
		t.Fatal("the history has no revision")
	}
	clitest.Says(t, cli.ExitOK, []string{"undo", revision[1], "--yes"})
	if left := clitest.Says(t, cli.ExitOK, []string{"role", "list"}); strings.Contains(left, "desk") {
		t.Errorf("there is still %s", left)
	}
}

// What does not fit is named, and nothing changes unless somebody agrees.
func TestImportStoreThatDoesNotFit(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	schema := clitest.Saved(t, "schema.zed", "definition user {} definition robot {}\ndefinition shop {\n relation seller: user | robot\n relation owner: user | user:*\n permission close = seller & owner\n}\n")
	tuples := clitest.Saved(t, "tuples.txt", "shop:1#seller@user:anna\nshop:1#owner@user:*\n")
	clitest.Says(t, cli.ExitError, []string{"import", tuples}, "contains tuples, but no model", "--model FILE")
	clitest.Says(t, cli.ExitError, []string{"import", tuples, "--model", schema, "--dates", "dmy"}, "--dates applies only to tables")
	clitest.Says(t, cli.ExitError, []string{"import", clitest.Saved(t, "a.csv", "user,role,path\n"), "--model", schema}, "a.csv: no tuples found in a supported format")
	clitest.Says(t, cli.ExitError, []string{"import", clitest.Saved(t, "a.csv", "user,role,path\n"), "--out", "rights.yaml"}, "--out applies only to OpenFGA and SpiceDB stores")
	clitest.Says(t, cli.ExitError, []string{"import", tuples, "--model", schema, "--out", schema}, "would overwrite the file being imported")
	clitest.Says(t, cli.ExitError, []string{"import", tuples, "--model", schema, "--rejected", tuples}, "would overwrite the file being imported")
	list := filepath.Join(t.TempDir(), "misfits.txt")
	clitest.Says(t, cli.ExitError, []string{"import", tuples, "--model", schema, "--rejected", list},
		"schema.zed:5: shop.close: it uses an intersection (&)", "tuples.txt:2: shop:1#owner@user:*: everyone in remit is broader than every user: the model also gives access to robot",
		"nothing changed: 2 items cannot be translated", "--skip-bad imports the rest")
	if text, err := os.ReadFile(list); err != nil || strings.Count(string(text), "\n") != 2 {
		t.Errorf("%v: %s", err, text)
	}
	if out := clitest.Says(t, cli.ExitOK, []string{"role", "list"}); strings.Contains(out, "shop") {
		t.Errorf("something changed: %s", out)
	}
	clitest.Says(t, cli.ExitOK, []string{"import", tuples, "--model", schema, "--skip-bad"}, "imported 1 tuple: 1 change; skipped 1")
	clitest.Says(t, cli.ExitOK, []string{"check", "user:anna", "shop.seller", "--on", "/shop/1"}, "allowed")

	wrong := clitest.Saved(t, "wrong.yaml", "schema: 'definition user {} definition shop { relation seller: user }'\nrelationships: 'shop:1#seller@user:anna'\nassertions: {assertFalse: ['shop:1#seller@user:anna']}\n")
	clitest.Says(t, cli.ExitError, []string{"import", wrong, "--skip-bad"}, "user:anna would gain shop.seller on /shop/1", "a principal would gain access that the store denies")
}

// What the project has already keeps its description, and a role that would lose something is asked about.
func TestImportStoreIntoAProject(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Stage(t, "permission create desk.can_plan --description Planning", "role create desk.chief --description Chiefs --permission document.read")
	store := "../../format/zanzibar/testdata/newspaper.fga.yaml"
	clitest.Says(t, cli.ExitError, []string{"import", store}, "~ role desk.chief: ", "- document.read", "not confirmed, so nothing changed: this removes permissions from existing roles")
	clitest.Says(t, cli.ExitOK, []string{"import", store, "--yes"}, "9 changes")
	clitest.Says(t, cli.ExitOK, []string{"role", "get", "desk.chief"}, "Chiefs", "desk.can_plan")
	clitest.Says(t, cli.ExitOK, []string{"permission", "get", "desk.can_plan"}, "Planning")
	if out := clitest.Says(t, cli.ExitOK, []string{"import", store}, "already up to date"); strings.Contains(out, "~") {
		t.Errorf("a second import changes something: %s", out)
	}
}

// A store becomes a file of definitions without a node.
func TestStoreAsAFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "rights.yaml")
	clitest.Says(t, cli.ExitOK, []string{"import", "../../format/zanzibar/testdata/clinic.yaml", "--out", file})
	clitest.Says(t, cli.ExitOK, []string{"test", "-f", file}, "11 assertions passed")
}

// Ids keep their characters on the way into a node, and through a policy file. A tuple that is invalid does not stop the others.
func TestImportModularStoreWithUnusualIDs(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	model := clitest.Saved(t, "fga.mod", "schema: '1.2'\ncontents: [core.fga]\n")
	core := filepath.Join(filepath.Dir(model), "core.fga")
	module := "module core\ntype user\ntype team\n relations\n  define member: [user]\ntype doc\nextend type doc\n relations\n  define viewer: [team#member]\n"
	if err := os.WriteFile(core, []byte(module), 0o600); err != nil {
		t.Fatal(err)
	}
	ids := []string{"anna@example.com", "auth0|123", "a=b+c.d", "山田", `"a,b"`, "[a]{b}&!'", strings.Repeat("x", 251)}
	var tuples, checks strings.Builder
	for _, id := range ids {
		fmt.Fprintf(&tuples, "  - {user: %q, relation: member, object: %q}\n", "user:"+id, "team:"+id)
		fmt.Fprintf(&tuples, "  - {user: %q, relation: viewer, object: %q}\n", "team:"+id+"#member", "doc:"+id)
		fmt.Fprintf(&checks, "    - {user: %q, object: %q, assertions: {viewer: true}}\n", "user:"+id, "doc:"+id)
	}
	store := clitest.Saved(t, "store.yaml", "tuples:\n  - {user: 'user:eve', relation: member, object: 'team:a', conditon: {name: a}}\n"+
		tuples.String()+"tests:\n  - check:\n"+checks.String())
	clitest.Says(t, cli.ExitError, []string{"import", store, "--model", model}, `store.yaml:2: team:a#member@user:eve: unknown key "conditon"`, "--skip-bad")
	clitest.Says(t, cli.ExitError, []string{"import", store, "--model", model, "--out", core}, "would overwrite the file being imported")
	clitest.Says(t, cli.ExitOK, []string{"import", store, "--model", model, "--skip-bad"}, "imported 14 tuples", "skipped 1")
	for _, id := range ids {
		clitest.Says(t, cli.ExitOK, []string{"check", "user:" + id, "doc.viewer", "--on", "/doc/" + id}, "allowed")
	}
	file := filepath.Join(t.TempDir(), "rights.yaml")
	clitest.Says(t, cli.ExitOK, []string{"import", store, "--model", model, "--skip-bad", "--out", file})
	clitest.Says(t, cli.ExitOK, []string{"test", "-f", file}, "7 assertions passed")
}

// Notes that say that a file may be incomplete are shown however much else is wrong.
func TestImportStoreNotesFollowManyMisfits(t *testing.T) {
	t.Parallel()
	store := clitest.Saved(t, "store.yaml", "model: |\n  model\n    schema 1.1\n  type user\ntuples:\n"+strings.Repeat("  - user: anna\n", 100))
	clitest.Says(t, cli.ExitError, []string{"import", store, "--out", filepath.Join(t.TempDir(), "a.yaml")}, "… and 50 more", "--max-tuples", "100 items cannot be translated")
}

func TestImportOfCaveats(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	store := clitest.Saved(t, "store.yaml", `schema: |
  caveat limited(amount int, most int) { amount < most }
  definition user {}
  definition account { relation pay: user with limited }
relationships: |
  account:1#pay@user:anna[limited:{"most": 500}]
assertions:
  assertTrue: ['account:1#pay@user:anna with {"amount": 499}']
  assertFalse: ['account:1#pay@user:anna with {"amount": 500, "most": 900}']
`)
	file := store + ".out.yaml"
	for _, args := range [][]string{{"import", store}, {"import", store}, {"import", store, "--out", file}, {"diff", "-f", file}} {
		if got := clitest.Remit(t, args...); got.Code != 0 {
			t.Fatalf("%q: %+v", args, got)
		}
	}
	if got := clitest.Remit(t, "test", "-f", file); !strings.Contains(got.Stdout, "2 assertions passed") {
		t.Errorf("%+v", got)
	}
	for code, amount := range []string{"amount=499", "amount=500"} {
		if got := clitest.Remit(t, "check", "user:anna", "account.pay", "--on", "/account/1", "--value", amount); got.Code != code {
			t.Errorf("%s: %+v", amount, got)
		}
	}
}
