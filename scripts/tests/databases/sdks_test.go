package databases

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/index/sqlfilter"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// runSDKs writes the file that README.md describes, and runs the other SDKs on it.
func runSDKs(t *testing.T, node remit, databases []database, cases []filterCase, pageCases []pageCase, columnTypes []object) {
	sdks, kept := strings.Fields(os.Getenv("REMIT_TEST_SDKS")), os.Getenv("REMIT_TEST_KEEP")
	if len(sdks) == 0 && kept == "" {
		return
	}
	var encoded, pages []object
	for _, c := range pageCases {
		pages = append(pages, c.encode(t))
	}
	for _, c := range cases {
		encoded = append(encoded, c.encode(t, databases))
	}
	content := object{"tables": object{"docs": object{"primary_key": "pk", "columns": tableColumns}}, "cases": encoded, "lists": drawLists()}
	content["pages"], content["remit"] = pages, object{"url": node.node.URL(""), "key": node.node.Key}
	content["column_types"], content["remit_addr"] = columnTypes, node.node.GRPC
	for _, d := range databases {
		content[d.server] = d.address
	}
	text, err := json.Marshal(content)
	must(t, err)
	file, err := filepath.Abs(cmp.Or(kept, filepath.Join(t.TempDir(), "cases.json")))
	must(t, err)
	must(t, os.WriteFile(file, text, 0o600))
	for _, sdk := range sdks {
		t.Run(sdk, func(t *testing.T) {
			env := []string{"REMIT_TEST_CASES=" + file, "REMIT_NIGHTLY=" + os.Getenv("REMIT_NIGHTLY")}
			command := harness.Command(t.Context(), env, "make", "-C", "../../../clients/remit-"+sdk, "test-databases", "CASES="+file)
			command.Stdout, command.Stderr = t.Output(), t.Output()
			must(t, command.Run())
		})
	}
	if kept != "" {
		t.Logf("the servers run until you delete %s", file)
		must(t, harness.Until(t.Context(), 2*time.Hour, time.Second, "the file still exists", func() (bool, error) {
			_, err := os.Stat(file)
			return os.IsNotExist(err), nil
		}))
	}
}

func (c filterCase) encode(t *testing.T, databases []database) object {
	tree, err := protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal(c.tree)
	must(t, err)
	reference := object{}
	for _, d := range databases {
		where, args, err := d.render(sqlfilter.Filter{Tree: c.tree})
		must(t, err)
		reference[d.dialect] = object{"where": where, "args": append([]any{}, args...)}
	}
	return object{"name": c.name, "table": "docs", "filter": json.RawMessage(tree), "allowed": c.allowed, "sql": reference}
}

// drawLists returns cases for the path helpers.
func drawLists() (all []object) {
	random := rand.New(rand.NewPCG(8, 9))
	for i := range 60 {
		list := sqlfilter.List{Resources: append([]string{}, randomPatterns(random, paths, false)...), Closed: []string{}}
		if i%2 == 1 {
			list.Closed = randomClosed(random, paths, list.Resources, i%20 == 1)
		}
		for n := range map[int]int{1: 30, 2: 30, 3: 390, 4: 410, 5: 20_000}[i] {
			list.Resources = append(list.Resources, fmt.Sprint("/a/", n))
		}
		allowed := []int{}
		for pk, row := range tableRows {
			if path, ok := row["path"]; ok && hasOn(list, path) {
				allowed = append(allowed, pk)
			}
		}
		all = append(all, object{"name": fmt.Sprint("list ", i), "table": "docs", "column": "path", "resources": list.Resources, "closed": list.Closed, "allowed": allowed})
	}
	return all
}
