package access_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestWherePrintsAListFilter(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Says(t, 0, []string{"role", "create", "author", "--permission", "document.read", "--if", "author is principal", "--if", "region = eu"}, "author")
	clitest.Stage(t, "grant user:5 --role viewer --on /ws/1/doc/7", "grant user:5 --role viewer --on /ws/1/doc/8", "grant user:5 --role viewer --on /ws/1/folder/3",
		"grant user:5 --role author --on /ws/1")
	const (
		where = "where user:5 document.read "
		typed = where + "--resource /ws/{ws:int}/doc/{id:int} --parent /ws/{ws}/folder/{folder:int} "
	)
	answers(t, typed, 0, "AND\n  ws IN 1\n  OR\n    id IN 7, 8\n    folder IN 3\n  id NOT_NULL\n", "")
	answers(t, typed+"--below /ws/2", 0, "NEVER\n", "")
	answers(t, typed+"--below /ws/1 --fixed folder=3", 0, "AND\n  folder IN 3\n  ws IN 1\n  id NOT_NULL\n", "")
	answers(t, typed+"--as agent:x --sql sqlite", 0, "(1 = 0)\n", "")
	answers(t, typed+"--below /ws/2 --store opensearch", 0, `{"match_none":{}}`+"\n", "")
	clitest.Says(t, 0, strings.Fields(where+"--resource /ws/1/doc/{id} --parent /ws/1/folder/{f:int} --store opensearch"), `\u007f-\u009f]`)
	clitest.Says(t, 0, strings.Fields(typed+"--store qdrant --field id=metadata.doc_id"), `{"key":"metadata.doc_id","match":{"any":[7,8]}}`)
	for command, want := range map[string]string{
		typed + "--sql postgres":      `"ws" = $1::bigint AND ("id" = ANY($2::bigint[]) OR "folder" = $3::bigint)`,
		typed + "--sql mysql":         "\n-- ?1 = 1\n-- ?2 = 7\n-- ?3 = 8\n-- ?4 = 3\n",
		typed + "--sql mysql -o json": "\"parameters\": [\n    1,\n    7,",
		typed + "-o json":             `"operator": "OR"`,

		typed + "--column author=user:{author_id} --value region=eu":            `author_id IN "5"`,
		where + "--resource /c/{id} --parent /d/{d} --parent /d/{d}={f:path}":   `f UNDER "/ws/1/doc/7", `,
		where + "--resource {p:path} --parent {p:path}=/ws/1/folder/{f:int}":    "f IN 3",
		where + "--resource /ws/{ws}/doc/{id} --parent {f:path} --sql postgres": `"ws"::text = $1::text`,
	} {
		clitest.Says(t, 0, strings.Fields(command), want)
	}
	for command, want := range map[string]string{
		where + "--sql postgres":             "requires --resource",
		where + "--column a={a}":             "requires --resource",
		where + "--resource=":                "requires --resource",
		where + "--resource /doc/{id:long}":  `unknown type "long"`,
		"where user:5 --resource /doc/{id}":  "requires a PERMISSION",
		where + "--fixed a=1":                "requires --resource",
		typed + "--fixed folder":             "expected COLUMN=VALUE",
		typed + "--fixed folder=x":           `cannot fix the column "folder" to "x": expected a 64-bit integer`,
		typed + "--store solr":               "expected opensearch or qdrant",
		typed + "--store=":                   "expected opensearch or qdrant",
		typed + "--field id=a":               "requires --store",
		typed + "--field id":                 "expected COLUMN=FIELD",
		typed + "--store qdrant --sql mysql": "choose one form",
		typed + "--sql oracle":               "expected postgres",
		typed + "--limit 5":                  "always complete",
		typed + "--at-least nonsense":        "token",
		typed + "--column author":            "expected NAME=TEMPLATE",
		typed + "--column author=author_id":  "for a constant, use --value",
		where + "--parent /folder/{id}":      "requires --resource",
	} {
		clitest.Says(t, cli.ExitError, strings.Fields(command), want)
	}
	answers(t, where+"--resource /ws/1/doc/7 --column state={state}", 0, "ALWAYS\n",
		"warning: --resource /ws/1/doc/7 has no {column}, so all rows have this same resource: did you mean a template, such as '/doc/{id:int}'?\n")
	clitest.Says(t, 0, strings.Fields(where+"--resource /ws/${ws}"), "not ${id}")
	clitest.Says(t, 0, strings.Fields(typed+"--value author=user:{author_id}"), "use --column")
}
