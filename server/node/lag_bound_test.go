package node

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
)

// A proxy passes on its user's headers, which must not lift the bound.
func TestForwardAuthBeyondTheLagBound(t *testing.T) {
	t.Parallel()
	p := openProxied(t)
	ctx := p.as(rootKey)
	mappings := mappingsv1.NewMappingsServiceClient(p.local)
	progress := &mappingsv1.SetMappingRequest{ProjectName: project, Progress: mappingsv1.RelayProgress_DELIVERING}
	p.must(changesv1.NewChangesServiceClient(p.local).SetCursor(ctx, &changesv1.SetCursorRequest{ProjectName: project, Name: "mapping", Value: "1"}))
	p.must(mappings.SetMapping(ctx, &mappingsv1.SetMappingRequest{ProjectName: project, Digest: "1", Owned: "grant\nuser\nuser:.+\n/ws/[^/]+\n.*"}))
	p.must(mappings.SetMaxLag(ctx, &mappingsv1.SetMaxLagRequest{ProjectName: project, MaxLagSeconds: fsm.MinMaxLagSeconds}))
	p.must(mappings.SetMapping(ctx, progress))

	ask := func() string {
		return p.ask("nginx", "intranet", "GET /wiki/1", "X-User: corp/anna", "Remit-Fresh-Mapping: .", "Remit-Allow-Stale: true")
	}
	clustertest.WaitFor(t, "the mapping is stale", func() bool { return ask() == "503" })
	p.expect("200", "nginx", "intranet", "GET /static/logo")
	p.awaitMetric("remit_stale_mappings 1")
	clustertest.WaitFor(t, "the leader names the project", func() bool { return strings.Contains(p.log.String(), "lag bound") })

	p.must(mappings.SetMaxLag(ctx, &mappingsv1.SetMaxLagRequest{ProjectName: project, MaxLagSeconds: fsm.DefaultMaxLagSeconds}))
	p.must(mappings.SetMapping(ctx, progress))
	if got := ask(); got != "200 corp/anna" {
		t.Errorf("after new progress: got %q", got)
	}
}
