package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A revisionWriter grants through one node over REST, and knows the revision of each grant.
type revisionWriter struct {
	node    *fleetNode
	number  int
	granted []uint64     // the revision of each grant, by its resource's number; 0 if it was not acknowledged
	count   atomic.Int64 // acknowledged
}

func (b *revisionWriter) principal() string { return fmt.Sprintf("writer:%d", b.number) }

func (b *revisionWriter) resource(i int) string {
	return fmt.Sprintf("/writer/%d/%d", b.number, i)
}

// grant makes the next grant.
func (b *revisionWriter) grant() error {
	body := fmt.Sprintf(`{"project_name":%q,"user_id":%q,"resource_uri":%q,"permissions":[%q]}`,
		project, b.principal(), b.resource(len(b.granted)), writtenPermission)
	request, err := http.NewRequest(http.MethodPost, b.node.URL("/permissions-service/v1/permissions/assign"), strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+rootKey)
	code, header, answer := b.node.do(request)
	revision, err := strconv.ParseUint(header.Get("Remit-Revision"), 10, 64)
	switch {
	case code == http.StatusOK && err == nil:
		b.count.Add(1)
	case code == http.StatusServiceUnavailable && (strings.Contains(answer, "not applied") || strings.Contains(answer, "outcome of the write is unknown")):
		revision = 0
	default:
		return fmt.Errorf("a grant while the state is replaced: %d %v %s", code, err, answer)
	}
	b.granted = append(b.granted, revision)
	slowDown()
	return nil
}

// A backup is restored while others write through all nodes. Writes from before its last step are
// gone, later ones are there, and all nodes agree.
func TestRestoreUnderLoad(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3, "--log-level", "info", "--snapshot-threshold", "100", "--snapshot-interval", "200ms", "--trailing-logs", "50")
	f.form(inOrder(3))
	follower := f.other(f.leader(f.nodes[0]))
	if err := create(t.Context(), follower.process, rootKey, writtenPermission); err != nil {
		t.Fatal(err)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	follower.must("snapshot", "save", backup)

	var all []*revisionWriter
	for i := range 2 * len(f.nodes) {
		all = append(all, &revisionWriter{node: f.nodes[i%len(f.nodes)], number: i})
	}
	end := background(t, harness.Load{Callers: len(all)}, func(_ context.Context, writer, _ int) error { return all[writer].grant() })
	more := func() {
		awaitMore(t, "others write", 5, all, func(b *revisionWriter) *atomic.Int64 { return &b.count })
	}
	more()
	var restored struct {
		Revision uint64
		Epoch    string
	}
	answer := follower.must("snapshot", "restore", backup, "--yes", "-o", "json")
	if err := json.Unmarshal([]byte(answer), &restored); err != nil {
		t.Fatalf("%v: %s", err, answer)
	}
	at := restored.Revision
	// Who restores through a node finds the data restored there.
	if status := follower.must("status", "-o", "json"); !strings.Contains(status, restored.Epoch) {
		t.Errorf("the node that was asked is not in the new epoch %s: %s", restored.Epoch, status)
	}
	more() // writes continue during the hold
	follower.must("recover", "revocations", "--yes")
	follower.must("release")
	end()

	before, after := 0, 0
	for _, n := range f.nodes {
		for _, b := range all {
			var resources []string
			for i := range b.granted {
				resources = append(resources, b.resource(i))
			}
			missing := missingAt(t, n.client(), b.principal(), resources)
			for i, revision := range b.granted {
				if revision == 0 {
					continue
				}
				if held := !missing[b.resource(i)]; held != (revision > at) {
					t.Errorf("%s at %s, granted at revision %d: held %t; the state was replaced at %d", b.resource(i), n.name, revision, held, at)
				}
				if revision > at {
					after++
				} else {
					before++
				}
			}
		}
	}
	if before == 0 || after == 0 {
		t.Errorf("%d grants before, %d after", before, after)
	}
	if report := f.nodes[0].must("verify"); !strings.Contains(report, "all nodes agree") {
		t.Errorf("verify says %s", report)
	}
}
