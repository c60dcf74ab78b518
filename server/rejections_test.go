package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

func TestDryRunListsRejections(t *testing.T) {
	t.Parallel()
	w := newMappedWorld(newNodeAt(t, fsm.MaxLevel).ready().client(serviceName))
	lists := func(r *changesv1.ApplyRequest) { r.ListRejections = new(true) }
	rejections := func(changes ...string) (all []string) {
		request := w.request(strings.Join(changes, ","))
		asDryRun(request)
		lists(request)
		resp := do(w.apiClient, w.changes().Apply, request)
		if resp.Effect != nil {
			t.Errorf("got the effect %v", resp.Effect)
		}
		for _, r := range resp.Rejections {
			all = append(all, fmt.Sprint(r.Change, " ", r.Reason))
			if r.Message == "" || len(r.Message) > 300 {
				t.Errorf("change %d has the message %q", r.Change, r.Message)
			}
		}
		return all
	}
	link := func(child, parent string) string {
		return fmt.Sprintf(`{"linkResource": {"resourceUri": %q, "parentUri": %q}}`, child, parent)
	}
	long := "/" + strings.Repeat("é", 200)
	before := w.revision()
	got := rejections(
		viewerJSON("anna", "/other"),
		viewerJSON("anna", "/ws/1"),
		link("/a", long),
		link(long, "/a"),
		`{"createRole": {"name": "broken", "permissions": ["missing"]}}`,
		`{"grant": {"userId": "ben", "resourceUri": "/other", "roles": ["broken"]}}`,
		link(long, "/b"),
	)
	want := []string{"2 MAPPED_RECORD", "4 LINK_CYCLE", "5 PERMISSION_NOT_FOUND", "6 ROLE_NOT_FOUND"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := rejections(viewerJSON("anna", "/other"), viewerJSON("ben", "/other")); got != nil {
		t.Errorf("valid grants: %q", got)
	}
	wantCode(t, w.try(viewerJSON("anna", "/other"), lists), codes.InvalidArgument)
	if w.revision() != before {
		t.Error("something was written")
	}
}
