package authzen_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestParents(t *testing.T) {
	t.Parallel()
	p := newDecisionPoint(t, "/folder/of/{team}/{id}")
	p.permit("anna", "/folder/1", "read")
	p.permit("anna", "/folder/of/sales", "read")
	p.asRoot("/changes-service/v1/resources/link", `{"project_name":"production","resource_uri":"/doc/stored","parent_uri":"/folder/1"}`)
	const allowed, denied, inFolder = `{"decision":true}`, `{"decision":false}`, `"remit_parents":[{"type":"folder","id":"1"}]`
	many := func(n int, element string) string { return "[" + strings.Repeat(element+",", n-1) + element + "]" }
	for _, tt := range []struct{ endpoint, properties, more, want string }{
		{"evaluation", inFolder, "", allowed},
		{"evaluation", `"remit_parents":["/folder/2","/doc/stored"]`, "", allowed},
		{"evaluation", `"remit_parents":[{"type":"folder","id":"2","properties":{"team":"sales"}}]`, "", allowed},
		{"evaluation", `"remit_parents":["/folder/2",{"resource":{"type":"folder","id":"2"},"parent":"/folder/1"}]`, "", allowed},
		{"evaluation", `"remit_parents":[{"resource":"/folder/2","parent":"/folder/1"}]`, "", denied},
		{"evaluation", `"remit_parents":[{"type":"folder","id":"1/a"}]`, "", denied},
		{"evaluation", `"remit_parents":null,"parents":["/folder/1"],"parent":"/folder/1"`, "", denied},
		{"evaluation", `"title":"remit_parents","title":2`, "", denied},
		{"evaluation", `"remit_parents":"/folder/1"`, "", "INVALID_MEMBER"},
		{"evaluation", `"remit_parents":[{"resource":"/doc/7","parent":"/folder/1","up_to":"viewer"}]`, "", "INVALID_LINK"},
		{"evaluation", `"remit_parents":[7]`, "", "INVALID_MEMBER"},
		{"evaluation", `"remit_parents":[{"resource":"","parent":"/folder/1"}]`, "", "MEMBER_MISSING"},
		{"evaluation", `"remit_parents":["/folder/*"]`, "", "INVALID_RESOURCE_URI"},
		{"evaluation", `"remit_parents":` + many(1001, `"/a"`), "", "REQUEST_TOO_LARGE"},
		{"evaluations", inFolder, `,"evaluations":[{},{"resource":{"type":"doc","id":"8"}}]`, `{"evaluations":[` + allowed + "," + denied + "]}"},
		{"evaluations", `"remit_parents":` + many(1000, `"/a"`), `,"evaluations":` + many(21, "{}"), "REQUEST_TOO_LARGE"},
		{"search/subject", `"remit_parents":["/folder/1","/folder/of/sales/2"]`, "", `{"results":[{"type":"user","id":"anna"}]}`},
		{"search/action", inFolder, "", `{"results":[{"name":"read"}]}`},
		{"search/resource", "", "", `{"results":[{"type":"doc","id":"stored"}]}`},
		{"search/resource", `"remit_parents":[{"resource":"/doc/8","parent":"/folder/1"}]`, "",
			`{"results":[{"type":"doc","id":"8"},{"type":"doc","id":"stored"}]}`},
		{"search/resource", inFolder, "", "INVALID_LINK"},
	} {
		code, got, header := p.send(http.MethodPost, "/access/v1/"+tt.endpoint, `{"subject":{"type":"user","id":"anna"},"action":{"name":"read"},`+
			`"resource":{"type":"doc","id":"7","properties":{`+tt.properties+`}}`+tt.more+`}`)
		if code != http.StatusOK {
			got = header.Get("Remit-Error")
		}
		if got != tt.want {
			t.Errorf("%s with %.200s: got %.200s, want %s", tt.endpoint, tt.properties, got, tt.want)
		}
	}
}
