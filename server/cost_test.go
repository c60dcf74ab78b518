package server

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/seed"
)

// A bulkLoad applies many commands behind the server's back, in one batch.
type bulkLoad struct {
	*node
	entries []fsm.LogEntry
}

// add adds a command, which gives something until a time unless that is 0.
func (b *bulkLoad) add(body fsm.Body, until int64) {
	data, err := (&fsm.Command{Envelope: fsm.Envelope{Time: 1, Until: until}, Body: body}).Encode()
	if err != nil {
		b.t.Fatal(err)
	}
	b.entries = append(b.entries, fsm.LogEntry{Command: data})
}

func (b *bulkLoad) apply() {
	b.log.mu.Lock()
	defer b.log.mu.Unlock()
	for i := range b.entries {
		b.log.index++
		b.entries[i].Index = b.log.index
	}
	for i, result := range b.store.ApplyBatch(b.entries) {
		if result.Err != nil {
			b.t.Fatalf("command %d: %v", i, result.Err)
		}
	}
	b.entries = nil
}

// everyFifthExpires returns an expiry for one in five numbers, each its own, and 0 for the others.
func everyFifthExpires(i int) int64 {
	if i%5 != 4 {
		return 0
	}
	return time.Date(2090, 1, 1, 0, 0, i, 0, time.UTC).UnixMilli()
}

// stepsOf returns the budget steps that some calls take.
func (n *node) stepsOf(calls func()) int64 {
	before := n.server.pipeline.Reader.Steps.Load()
	calls()
	return n.server.pipeline.Reader.Steps.Load() - before
}

// respond makes a call that must succeed.
func (api *apiClient) respond(req proto.Message) proto.Message {
	api.t.Helper()
	input := req.ProtoReflect().Descriptor()
	service := input.ParentFile().Services().Get(0)
	for i := range service.Methods().Len() {
		if m := service.Methods().Get(i); m.Input() == input {
			resp := newMessage(m.Output())
			if err := api.conn.Invoke(api.ctx, fmt.Sprintf("/%s/%s", service.FullName(), m.Name()), req, resp); err != nil {
				api.t.Fatalf("%v: %v", req, err)
			}
			return resp
		}
	}
	panic("no method takes " + input.FullName())
}

// The members of a group are counted exactly, at a cost that does not depend on how many grants the group has. Each has a grant of its own,
// and some memberships expire.
func TestPreviewOfALargeGroup(t *testing.T) {
	const members, grants = 2000, 200
	n := newNode(t).ready()
	api, scope, load, read := n.localClient(), n.scope(), &bulkLoad{node: n}, []fsm.ID{seed.NewID()}
	load.add(&fsm.PutPermission{Scope: scope, ID: read[0], Name: "read"}, 0)
	load.add(&fsm.PutGroup{Scope: scope, Name: "group:all"}, 0)
	for i := range grants {
		load.add(&fsm.PutGrant{Scope: scope, Principal: "group:all", URI: fmt.Sprintf("/d/%03d", i), Permissions: read}, 0)
	}
	for i := range members {
		member := fmt.Sprintf("u%04d", i)
		load.add(&fsm.AddMembers{Scope: scope, Group: "group:all", Members: []string{member}}, everyFifthExpires(i))
		load.add(&fsm.PutGrant{Scope: scope, Principal: member, URI: "/home/" + member, Permissions: read}, 0)
	}
	load.add(&fsm.PutGrant{Scope: scope, Principal: "u0001", URI: "/d", Permissions: read}, 0) // who loses nothing
	load.apply()
	deletion := changeWith(&accessv1.DeleteGroupRequest{Name: "group:all"})
	revoke := changeWith(&permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: "group:all", ResourceUri: "/d/000", Permissions: []string{"read"}})
	for _, change := range []*changesv1.Change{deletion, revoke} {
		var e *changesv1.Effect
		steps := n.stepsOf(func() { e = api.preview(change) })
		if e.Losing != members-1 || e.More || steps > 75*members { // 100,000 members fit into a budget
			t.Errorf("%v: %d lose access, more: %t, in %d steps", change, e.Losing, e.More, steps)
		}
	}

	// Pages begin and end within the differences of a principal.
	req := &changesv1.ApplyRequest{
		ProjectName: project, Changes: []*changesv1.Change{deletion}, DryRun: true, Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(350)},
	}
	holders := []string{"group:all", "u0000", "u0002", "u0003", "u0004", "u0005", "u0006"}
	for seen := 0; seen < len(holders)*grants; {
		e := api.respond(req).(*changesv1.ApplyResponse).Effect
		if len(e.Differences) != 350 || e.Losing != members-1 {
			t.Fatalf("after %d differences, a page has %d, and %d lose access", seen, len(e.Differences), e.Losing)
		}
		for _, d := range e.Differences {
			if d.PrincipalId != holders[seen/grants] || d.ResourceUri != fmt.Sprintf("/d/%03d", seen%grants) {
				t.Fatalf("difference %d is %v", seen, d)
			}
			seen++
		}
		req.Pagination.Cursor = &e.Pagination.NextCursor
	}
}
