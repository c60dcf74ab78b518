package server

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// beyondBound is the default bound, the interval of a relay's reports, and the leader's next look.
const beyondBound = 2*time.Minute + 10*time.Second + 2*time.Second

func (w mappedWorld) progress(name string, progress mappingsv1.RelayProgress) *mappingsv1.SetMappingResponse {
	w.t.Helper()
	return do(w.apiClient, w.mappings().SetMapping, &mappingsv1.SetMappingRequest{ProjectName: project, Name: name, Progress: progress})
}

func (w mappedWorld) setMaxLag(seconds int32) {
	w.t.Helper()
	do(w.apiClient, w.mappings().SetMaxLag, &mappingsv1.SetMaxLagRequest{ProjectName: project, Name: "app", MaxLagSeconds: seconds})
}

// newStaleWorld needs a bubble.
func newStaleWorld(api *apiClient) mappedWorld {
	w := newMappedWorld(api)
	w.deliver(viewerJSON("anna", "/ws/1"))
	w.progress("app", mappingsv1.RelayProgress_DELIVERING)
	time.Sleep(beyondBound)
	return w
}

func checkOfAnna() proto.Message {
	return &permissionsv1.CheckPermissionRequest{ProjectName: project, PrincipalId: "anna", ResourceUris: []string{"/ws/1"}, Permissions: []string{"read"}}
}

// send makes a call of the first service in its request's file.
func (w mappedWorld) send(ctx context.Context, req proto.Message) error {
	input := req.ProtoReflect().Descriptor()
	service := input.ParentFile().Services().Get(0)
	for i := range service.Methods().Len() {
		if m := service.Methods().Get(i); m.Input() == input {
			return w.conn.Invoke(ctx, fmt.Sprintf("/%s/%s", service.FullName(), m.Name()), req, newMessage(m.Output()))
		}
	}
	panic("no method takes " + input.FullName())
}

// expectCheck takes the reason of the error, or nothing.
func (w mappedWorld) expectCheck(ctx context.Context, when, want string) {
	w.t.Helper()
	err := w.send(ctx, checkOfAnna())
	if (err == nil) != (want == "") || err != nil && reason.Of(err) != want {
		w.t.Errorf("%s: got %v, want %q", when, err, want)
	}
}

func TestLagBoundCountsFromTheLatestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newMappedWorld(newNode(t).run().client(serviceName))
		after := func(d time.Duration, when, want string) {
			t.Helper()
			time.Sleep(d)
			w.expectCheck(w.ctx, when, want)
		}
		report := func(progress mappingsv1.RelayProgress) {
			do(w.apiClient, w.mappings().SetMapping, &mappingsv1.SetMappingRequest{
				ProjectName: project, Name: "app", Report: &mappingsv1.MappingReport{Relay: "a"}, Progress: progress,
			})
		}
		after(beyondBound, "before any progress", "")

		interval := time.Duration(w.progress("app", mappingsv1.RelayProgress_DELIVERING).NextProgressMs) * time.Millisecond
		after(interval+2*time.Minute-time.Second, "a relay that has worked until its next report was due", "")
		report(mappingsv1.RelayProgress_UNCHANGED)
		after(3*time.Second, "a report without progress", "MAPPING_STALE")
		listed := do(w.apiClient, w.mappings().ListMappings, &mappingsv1.ListMappingsRequest{ProjectName: project}).Mappings[0]
		if !listed.Stale || !listed.Bounded || listed.MaxLagSeconds != 120 || listed.State != mappingsv1.MappingState_NEEDS_ATTENTION {
			t.Errorf("listed as %v", listed)
		}

		w.setMaxLag(60)
		after(0, "a lower bound", "MAPPING_STALE")
		w.setMaxLag(600)
		after(0, "a higher bound", "")
		after(8*time.Minute, "beyond the higher bound", "MAPPING_STALE")
		w.setMaxLag(120)

		w.progress("app", mappingsv1.RelayProgress_RELOADING)
		after(0, "the load of a copy", "MAPPING_STALE")
		w.progress("app", mappingsv1.RelayProgress_DELIVERING)
		after(2*time.Minute, "new progress", "")
		w.progress("app", mappingsv1.RelayProgress_RELOADING)
		after(2*time.Minute, "the load of a copy that begins in time", "")
		w.progress("app", mappingsv1.RelayProgress_HANDED_OVER)
		after(beyondBound, "a handover", "")

		w.progress("app", mappingsv1.RelayProgress_DELIVERING)
		report(mappingsv1.RelayProgress_RELAY_PROGRESS_UNSPECIFIED)
		after(beyondBound, "a relay of an earlier release", "")

		w.progress("app", mappingsv1.RelayProgress_DELIVERING)
		_, err := w.mappings().SetMapping(w.ctx, &mappingsv1.SetMappingRequest{
			ProjectName: project, Name: "app", ExpectedCursor: "0", Progress: mappingsv1.RelayProgress_HANDED_OVER,
		})
		wantReason(t, err, "CURSOR_MOVED")
		after(beyondBound, "a relay of an earlier term", "MAPPING_STALE")
		do(w.apiClient, w.mappings().DeleteMapping, &mappingsv1.DeleteMappingRequest{ProjectName: project, Name: "app"})
		after(0, "without the mapping", "")
	})
}

func TestStaleMappingFailsOnlyTheDecisionsOfItsProject(t *testing.T) {
	everyProtocolInBubble(t, func(t *testing.T, api *apiClient) {
		w := newStaleWorld(api)
		for _, decision := range []proto.Message{
			checkOfAnna(),
			&accessv1.BatchCheckRequest{ProjectName: project, Checks: []*accessv1.Question{{PrincipalId: "anna", Permission: "read", ResourceUri: "/ws/1"}}},
			&accessv1.FilterRequest{ProjectName: project, PrincipalId: "anna", Permission: "read", ResourceUris: []string{"/ws/1"}},
			&accessv1.ExplainRequest{ProjectName: project, PrincipalId: "anna", Permission: "read", ResourceUri: "/ws/1"},
			&accessv1.ListHoldersRequest{ProjectName: project, Permission: "read", ResourceUri: "/ws/1"},
			&accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: "anna", Permission: "read"},
			&accessv1.ListHeldPermissionsRequest{ProjectName: project, PrincipalId: "anna", ResourceUri: "/ws/1"},
		} {
			wantReason(t, w.send(w.ctx, decision), "MAPPING_STALE")
			for _, header := range [][]string{{"remit-fresh-mapping", "app"}, {"remit-allow-stale", "true"}} {
				if err := w.send(metadata.AppendToOutgoingContext(w.ctx, header...), decision); err != nil {
					t.Errorf("%T with %s: %v", decision, header[0], err)
				}
			}
		}
		w.respond(&accessv1.ListResourcesRequest{ProjectName: project, PrincipalId: "anna", Stored: true})
		w.respond(&accessv1.StopPrincipalRequest{ProjectName: project, PrincipalId: "anna"})
		w.project(sibling)
		w.respond(&accessv1.ListResourcesRequest{ProjectName: sibling, PrincipalId: "anna"})
	})
}

func TestExemptionsFromTheLagBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newStaleWorld(newNode(t).run().client(serviceName))
		fresh := func(names, want string) {
			t.Helper()
			w.expectCheck(metadata.AppendToOutgoingContext(w.ctx, "remit-fresh-mapping", names), "fresh for "+names, want)
		}
		fresh(".", "")
		fresh("billing", "MAPPING_STALE")

		for name, c := range map[string]struct {
			caller caller
			want   string
		}{
			"an owner":                 {w.key(fsm.BuiltInProject, fsm.RoleOwner), ""},
			"a cluster key":            {w.operator(), ""},
			"an organisation's editor": {w.key(fsm.BuiltInProject, fsm.RoleEditor), "OWNER_REQUIRED"},
			"an application":           {w.key(project, ""), "OWNER_REQUIRED"},
		} {
			w.expectCheck(c.caller.ctx, name+" without the header", "MAPPING_STALE")
			w.expectCheck(metadata.AppendToOutgoingContext(c.caller.ctx, "remit-allow-stale", "true"), name, c.want)
		}
		w.expectCheck(metadata.AppendToOutgoingContext(w.ctx, "remit-allow-stale", "yes"), "an invalid header", "INVALID_HEADER")

		w.apply(changeWith(&changesv1.SetCursorRequest{Name: "mapping", Value: "1"}))
		do(w.apiClient, w.mappings().SetMapping, &mappingsv1.SetMappingRequest{
			ProjectName: project, Digest: "d1", Owned: "grant\n(?:user\n.+|table\nplans)\n(?:/plans/[^/]+)\n(?:.*)", NotAwaited: true,
			Progress: mappingsv1.RelayProgress_DELIVERING,
		})
		fresh(".", "MAPPING_STALE")
		fresh("app", "")
		time.Sleep(beyondBound)
		fresh("app", "MAPPING_STALE")
		fresh("app,", "MAPPING_STALE")
		fresh("app, .", "")
	})
}

func TestCachesHearOfAStaleMappingOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newMappedWorld(newNode(t).run().client(serviceName))
		position := w.progress("app", mappingsv1.RelayProgress_DELIVERING).Token
		expect := func(when string, want bool) {
			t.Helper()
			resp, err := w.awaitChange(w.ctx, position, 1000)
			if err != nil || resp.Changed != want {
				t.Fatalf("%s: got %v, %v, want changed: %t", when, resp, err, want)
			}
			position = resp.Token
		}
		w.progress("app", mappingsv1.RelayProgress_DELIVERING)
		expect("after progress", false)
		time.Sleep(beyondBound)
		expect("beyond the bound", true)
		expect("afterwards", false)
	})
}

func TestInvalidLagBounds(t *testing.T) {
	w := newMappedWorld(newNode(t).run().client(serviceName))
	for _, seconds := range []int32{-1, 0, 4, fsm.MaxMaxLagSeconds + 1} {
		wantReason(t, w.send(w.ctx, &mappingsv1.SetMaxLagRequest{ProjectName: project, Name: "app", MaxLagSeconds: seconds}), "INVALID_MAX_LAG")
	}
	wantReason(t, w.send(w.ctx, &mappingsv1.SetMaxLagRequest{ProjectName: project, Name: "other", MaxLagSeconds: 60}), "MAPPING_NOT_FOUND")
	wantReason(t, w.send(w.key(project, fsm.RoleViewer).ctx, &mappingsv1.SetMaxLagRequest{ProjectName: project, Name: "app", MaxLagSeconds: 60}), "PERMISSION_MISSING")
}

func TestNoLagBoundBelowItsLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newStaleWorld(newNodeAt(t, fsm.MinLevel).run().client(serviceName))
		w.expectCheck(w.ctx, "at level 33", "")
		wantReason(t, w.send(w.ctx, &mappingsv1.SetMaxLagRequest{ProjectName: project, Name: "app", MaxLagSeconds: 60}), "LEVEL_TOO_LOW")
	})
}
