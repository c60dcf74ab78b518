package node

import (
	"io"
	"net/http"
	"strings"
	"testing"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

func TestHoldCoversEveryProtocol(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	_, viewer := p.createKey(project, "viewer")
	send := func(key, text string) (int, string) {
		words := strings.SplitN(text+" ", " ", 3)
		request, err := http.NewRequest(words[0], "http://"+p.node.HTTPAddr()+words[1], strings.NewReader(strings.TrimSpace(words[2])))
		p.must(nil, err)
		request.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}}
		request.Close = true
		response, err := http.DefaultClient.Do(request)
		p.must(nil, err)
		defer func() { _ = response.Body.Close() }()
		body, err := io.ReadAll(response.Body)
		p.must(nil, err)
		return response.StatusCode, string(body)
	}
	expect := func(want int, requests []string) {
		t.Helper()
		for _, request := range requests {
			if code, body := send(viewer, request); code != want {
				t.Errorf("%s: got %d %s, want %d", request, code, body, want)
			}
		}
	}
	const (
		access  = "POST /access-service/v1/"
		grant   = "GET /permissions-service/v1/permissions/user/ben/resource/wiki"
		ben     = `"principal_id":"ben","permission":"read"`
		authzen = `{"subject":{"type":"user","id":"ben"},"action":{"name":"read"},"resource":{"type":"wiki","id":"1"}}`
	)
	decisions := []string{
		`POST /permissions-service/v1/permissions/check {"principal_id":"ben","permissions":["read"],"resource_uris":["/wiki"]}`,
		access + `batch-check {"checks":[{` + ben + `,"resource_uri":"/wiki"}]}`,
		access + `filter {` + ben + `,"resource_uris":["/wiki"]}`,
		access + `list-filter {` + ben + `,"resource_template":"/wiki/{id}"}`,
		access + `explanation {` + ben + `,"resource_uri":"/wiki"}`,
		access + `resources {` + ben + `}`,
		access + `holders {"resource_uri":"/wiki"}`,
		access + `held-permissions {"principal_id":"ben","resource_uri":"/wiki"}`,
		grant,
		"POST /access/v1/evaluation " + authzen,
		`POST /access/v1/evaluations {"evaluations":[` + authzen + `]}`,
		"POST /access/v1/search/subject " + authzen,
		"POST /access/v1/search/resource " + authzen,
		"POST /access/v1/search/action " + authzen,
	}
	holds := clusterv1.NewHoldServiceClient(p.local)

	p.must(holds.HoldCluster(p.as(rootKey), &clusterv1.HoldClusterRequest{}))
	expect(http.StatusServiceUnavailable, decisions)
	expect(http.StatusOK, []string{"GET /readyz", grant + "?stored=true", access + `resources {"principal_id":"ben","stored":true}`})
	p.expect("503", "caddy", "wiki", "GET /wiki/1", p.bearer(nil))
	p.expect("503", "envoy", "wiki", "GET /shared/1")
	p.expect("200", "caddy", "wiki", "GET /static/logo")
	if _, metrics := send(rootKey, "GET /metrics"); !strings.Contains(metrics, "\nremit_on_hold 1\n") {
		t.Error("the metrics do not show the hold")
	}

	p.must(holds.ReleaseCluster(p.as(rootKey), &clusterv1.ReleaseClusterRequest{}))
	expect(http.StatusOK, decisions)
	p.expect("200 corp/anna", "caddy", "wiki", "GET /wiki/1", p.bearer(nil))
}
