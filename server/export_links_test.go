package server

import (
	"net/http"
	"strings"
	"testing"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/lines"
)

const (
	exportedLinksOfA = `{"resource":"/a","parent":"/p"}
{"resource":"/a/1","parent":"/p"}
{"resource":"/a/1","parent":"/q"}
{"resource":"/a","display_name":"<A>"}
{"resource":"/a/2","display_name":"Two"}
`
	linksBesideA = `{"resource":"/a-b","parent":"/a"}` + "\n" + `{"resource_uri":"/b","parent_uri":"/a/1","display_name":"B"}` + "\n"
)

func TestExportLinks(t *testing.T) {
	api := newNodeForLines(t)
	for _, want := range []string{`"changed":7`, `"changed":0`} {
		if w := api.inLines("POST", importPath, strings.NewReader(exportedLinksOfA+linksBesideA)); !strings.Contains(w.Body.String(), want) {
			t.Fatalf("got %s, want %s", w.Body, want)
		}
	}
	const path = "/changes-service/v1/export?resource_uri=/a&project_name=" + project
	if w := api.inLines("GET", path+"&links_only=true", nil); w.Body.String() != exportedLinksOfA || w.Header().Get("Remit-Omits-Links") != "" {
		t.Errorf("links_only has %v and %s", w.Header(), w.Body)
	}
	if w := api.inLines("GET", path, nil); w.Body.Len() > 0 || w.Header().Get("Remit-Omits-Links") != "true" {
		t.Errorf("the grants have %v and %s", w.Header(), w.Body)
	}
	api.grant("anna", "/a", nil, []string{"reader"})
	api.apply(changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/a/1"}))
	if w := api.inLines("GET", path+"&links_only=true", nil); w.Code == http.StatusOK {
		t.Error("links were exported without the closed resource that disables them")
	}
	for _, limit := range []int32{1, 2, 100} {
		for grants, req := range []*changesv1.ExportRequest{{LinksOnly: true}, {WithDefinitions: true}} {
			req.ResourceUri, req.AcceptRestrictions = "/a", true
			all := api.exportAll(req, limit)
			var got strings.Builder
			for _, row := range lines.LinkRows(all.Definitions) {
				_ = lines.NewWriter(&got).Write(row)
			}
			closed := len(all.Definitions.ClosedResources) + len(all.Restrictions.ClosedResources)
			if got.String() != exportedLinksOfA || len(all.Rows) != grants || closed != 1 || all.GetOmitsLinks() {
				t.Errorf("%v has %v", req, all)
			}
		}
	}
	if api.exportAll(&changesv1.ExportRequest{ResourceUri: "/p"}, 100).GetOmitsLinks() {
		t.Error("a link counts for the subtree of its parent")
	}
}

func TestImportRejectsInvalidLinks(t *testing.T) {
	api := newNodeForLines(t)
	for line, reason := range map[string]string{
		`{"resource":"/b","parent":"/a"}`:                                    "LINK_CYCLE",
		`{"parent":"/a"}`:                                                    "INVALID_ROW",
		`{"resource":"/b","parent":"/c","until":"2090-01-05"}`:               "INVALID_ROW",
		`{"resource":"/b","parent":"/c","principal":"anna","role":"reader"}`: "INVALID_ROW",
	} {
		wantLineError(t, line, api.inLines("POST", importPath, strings.NewReader(`{"resource":"/a","parent":"/b","display_name":"A"}`+"\n"+line)), reason, "2")
	}
}
