package listfilter

import (
	"errors"
	"testing"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// FuzzTable wants an error with a reason, or templates that match their own subtrees.
func FuzzTable(f *testing.F) {
	f.Add("/ws/{ws:int}/doc/{id}", "", "/ws/{ws}/folder/f-{folder:uuid}", "user:{author}", "/ws/1")
	f.Add("{path:path}", "{path}", "/{{a}}/{b:escaped}/", "{n:decimal}", "/a")
	f.Add("/a{x}/{x}", "/a{x}", "/{", "}", "/a")
	f.Add("{path:path}", "{path}", "/{{a}}/{b:escaped}/", "{n:decimal}", "-a")
	f.Fuzz(func(t *testing.T, resource, child, parent, value, below string) {
		table, err := ParseTable(&accessv1.GetListFilterRequest{
			ResourceTemplate: resource, ParentTemplates: []*permissionsv1.Link{{ResourceUri: child, ParentUri: parent}},
			ValueTemplates: map[string]string{"v": value}, Below: below,
		})
		if err != nil {
			// rpc.StatusOf gives an invalid below its reason, as it does for the resources of other calls.
			invalid, isURI := errors.AsType[*index.URIError](err)
			if reason.Of(err) == "" && (!isURI || invalid.URI != below) {
				t.Fatal(err)
			}
			return
		}
		for i, uri := range table.Subtrees() {
			if _, err := index.ParseURI(uri); err != nil || table.templates[i].path == nil && !table.templates[i].match(uri, new(match)) {
				t.Fatalf("%q has the subtree %q: %v", table.templates[i].text, uri, err)
			}
		}
	})
}
