package node

import (
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

func TestForwardAuthWithRestrictions(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	anna := p.bearer(nil)
	for _, step := range []struct{ changes, user, anonymous string }{
		{
			`{"create_permission":{"name":"plan"}},{"update_permission_rules":{"permission":"read","add_requirements":[{"permission":"plan","on":"/*"}]}}`,
			"403", noCredentials,
		},
		{ // a proxy sends no values, so no header can meet a condition
			`{"create_role":{"name":"office","permissions":["plan"]}},{"set_role_conditions":{"role":"office","conditions":["ip within 127.0.0.0/8"]}},` +
				`{"grant":{"everyone":true,"resource_uri":"/","roles":["office"]}}`,
			"403", noCredentials,
		},
		{`{"grant":{"everyone":true,"resource_uri":"/","permissions":["plan"]}}`, "200 corp/anna", "200"},
		{`{"stop_on_resource":{"principal_id":"corp/anna","resource_uri":"/wiki"}}`, "403", "200"},
		{`{"start_on_resource":{"principal_id":"corp/anna","resource_uri":"/wiki"}}`, "200 corp/anna", "200"},
		{`{"stop_on_resource":{"everyone":true,"resource_uri":"/shared","permissions":["plan"]}}`, "200 corp/anna", noCredentials},
		{`{"set_resource_types":{"enforced":false,"resource_types":{"types":[{"name":"doc","path":"/doc"}]}}}`, "200 corp/anna", noCredentials},
		{`{"set_resource_types":{"enforced":true}}`, "403", "403"},
	} {
		request := new(changesv1.ApplyRequest)
		p.must(nil, protojson.Unmarshal([]byte(`{"project_name":"production","changes":[`+step.changes+`]}`), request))
		p.must(changesv1.NewChangesServiceClient(p.local).Apply(p.as(rootKey), request))
		for _, dialect := range []string{"nginx", "caddy", "traefik", "envoy"} {
			p.expect(step.user, dialect, "wiki", "GET /wiki/1", anna, "X-Forwarded-For: 127.0.0.1")
			p.expect(step.anonymous, dialect, "wiki", "GET /shared/1")
		}
	}
}
