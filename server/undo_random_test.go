package server

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// randomChange draws a change that can be undone. There are few names, so that changes affect each other.
func randomChange(r *rand.Rand) *changesv1.Change {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	some := func(from ...string) (all []string) {
		for _, name := range from {
			if r.IntN(3) == 0 {
				all = append(all, name)
			}
		}
		return all
	}
	permission, role, group := pick("read", "write", "share"), pick("reader", "writer", "chief"), pick("group:a", "group:b")
	who, uri := pick("anna", "ben", "group:a", "group:b"), pick("/a", "/a/b", "/c", "/a/*/d")
	permissions, roles, members := some("read", "write", "share"), some("reader", "writer", "chief"), []string{who}
	var req proto.Message
	until := ""
	if r.IntN(3) == 0 {
		until = time.Date(2090+r.IntN(3), 1, 1, 0, 0, 0, 0, time.UTC).Format(time.RFC3339)
	}
	switch n := r.IntN(47); {
	case n < 3:
		req = &permissionsv1.CreatePermissionRequest{Name: permission, Description: pick("", "old")}
	case n < 5:
		sensitive := r.IntN(2) == 0
		req = &permissionsv1.UpdatePermissionRequest{Name: permission, NewName: pick("", "read", "write", "share"), Description: pick("", "new"), Sensitive: &sensitive}
	case n < 7:
		req = &permissionsv1.DeletePermissionRequest{Name: permission}
	case n < 10:
		req = &permissionsv1.CreateRoleRequest{Name: role, Permissions: permissions, IncludedRoles: &permissionsv1.IncludedRoles{Roles: some("reader", "writer", "chief")}}
	case n < 13:
		req = &permissionsv1.UpdateRoleRequest{
			Id: role, Name: pick("", "reader", "writer", "chief"), Description: pick("", "new"), Permissions: permissions,
			IncludedRoles: &permissionsv1.IncludedRoles{Roles: roles},
		}
	case n < 15:
		req = &permissionsv1.DeleteRoleRequest{Id: role}
	case n < 17:
		req = &accessv1.CreateGroupRequest{Name: group, Description: pick("", "new")}
	case n < 31:
		give := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: who, ResourceUri: uri, Permissions: permissions, Roles: roles}
		if req = give; n >= 26 {
			req = &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: who, ResourceUri: uri, Permissions: permissions, Roles: roles}
		}
		if n%4 == 0 {
			asEveryone(req)
		}
		return changeUntil(until, req)
	case n < 34:
		return changeUntil(until, &accessv1.AddGroupMembersRequest{Name: group, Members: members})
	case n < 36:
		return changeUntil(until, &accessv1.RemoveGroupMembersRequest{Name: group, Members: members})
	case n < 37:
		req = &changesv1.RemovePrincipalRequest{PrincipalId: who}
	case n < 38:
		req = &changesv1.RemoveResourceRequest{ResourceUri: pick("/a", "/c")}
	case n < 39:
		req = &accessv1.DeleteGroupRequest{Name: group}
	case n < 44:
		req = &changesv1.CloseResourceRequest{ResourceUri: pick("/a", "/a/b", "/c")}
	case n < 46:
		req = &changesv1.OpenResourceRequest{ResourceUri: pick("/a", "/a/b", "/c")}
	default:
		req = &changesv1.MoveResourceRequest{ResourceUri: pick("/a", "/a/b", "/c"), NewResourceUri: pick("/a", "/c", "/e")}
	}
	return changeWith(req)
}

// randomScopedChange is randomChange for scoped roles and groups.
func randomScopedChange(r *rand.Rand) *changesv1.Change {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	scope := pick("/a", "/a", "/a/b", "/c")
	role, group, who := pick("reader", "own")+"@"+scope, "group:a@"+scope, pick("anna", "ben", "group:a", "group:a@/a")
	until := pick("", "", "2090-01-01T00:00:00Z")
	switch n := r.IntN(16); {
	case n < 3:
		return changeWith(&accessv1.CreateScopedRoleRequest{
			Scope: scope, Name: pick("reader", "own"), Permissions: []string{pick("read", "write")},
			IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{pick("reader", "reader@/a", "own@/a")}[r.IntN(2):]},
		})
	case n < 5:
		return changeWith(&accessv1.CreateScopedGroupRequest{Scope: scope, Name: "group:a", Description: pick("", "new")})
	case n < 8:
		return changeUntil(until, &accessv1.AddGroupMembersRequest{Name: group, Members: []string{who}})
	case n < 12:
		return changeUntil(until, &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: pick(who, group), ResourceUri: scope, Roles: []string{role}})
	case n < 13:
		return changeWith(&permissionsv1.DeleteRoleRequest{Id: role})
	case n < 15:
		return changeWith(&changesv1.RemovePrincipalFromResourceRequest{PrincipalId: pick("anna", "ben"), ResourceUri: scope})
	}
	return changeWith(&changesv1.RemoveResourceRequest{ResourceUri: scope})
}

// randomConditions draws a change of the conditions of a role.
func randomConditions(r *rand.Rand) *changesv1.Change {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	conditions := []string{"amount <= " + pick("100", "500"), "region in eu, us"}[r.IntN(2):]
	conditions = conditions[r.IntN(2):]
	return changeWith(&accessv1.SetRoleConditionsRequest{Role: pick("reader", "writer", "chief"), Conditions: conditions, Always: len(conditions) == 0})
}

// randomLink draws a link, an unlink, a move to another parent, or a display name.
func randomLink(r *rand.Rand, p *fsm.Project) *changesv1.Change {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	uris := []string{"/a", "/a/b", "/c", "/f", "/g"}
	child, parent, previous := pick(uris...), pick(uris...), pick(uris...)
	if parents := p.Parents(child); len(parents) > 0 {
		previous = pick(parents...)
	}
	switch r.IntN(4) {
	case 0:
		return changeWith(&changesv1.LinkResourceRequest{ResourceUri: child, ParentUri: parent})
	case 1:
		return changeWith(&changesv1.LinkResourceRequest{ResourceUri: child, ParentUri: parent, PreviousParentUri: &previous})
	case 2:
		return changeWith(&changesv1.UnlinkResourceRequest{ResourceUri: child, ParentUri: previous})
	}
	return changeWith(&changesv1.SetDisplayNameRequest{ResourceUri: child, DisplayName: pick("", "One", "Two")})
}

// randomTypes draws a change of the resource types, which fit only some of the other changes, or of a principal's display name.
func randomTypes(r *rand.Rand) *changesv1.Change {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	types := []*accessv1.ResourceType{{Name: "one", Path: pick("/a", "/c"), Subpaths: r.IntN(2) == 0}}
	switch r.IntN(4) {
	case 0:
		declared := &accessv1.ResourceTypes{Types: types[r.IntN(4)/3:]}
		return changeWith(&accessv1.SetResourceTypesRequest{ResourceTypes: declared, Enforced: new(false)})
	case 1:
		return changeWith(&accessv1.SetResourceTypesRequest{Enforced: new(r.IntN(2) == 0)})
	}
	return changeWith(&changesv1.SetPrincipalNameRequest{PrincipalId: pick("anna", "ben"), DisplayName: pick("", "One", "Two")})
}

// asEveryone makes a grant or a revocation one of everyone.
func asEveryone(req proto.Message) {
	switch r := req.(type) {
	case *permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest:
		r.UserId, r.Everyone = "", true
	case *permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest:
		r.UserId, r.Everyone = "", true
	}
}

// TestRandomUndo_Long: whatever was changed, some of it together, is as before once it is undone.
func TestRandomUndo_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var undone atomic.Int64
	t.Cleanup(func() { t.Logf("%d times, something was undone", undone.Load()) })
	seeds := []uint64{191, 2952} // in which a permission of a role comes from an included one, too: without conditions
	pinned, most := len(seeds), testsize.Of[uint64](25, 250)
	for seed := range most {
		seeds = append(seeds, seed)
	}
	// Each history is a subtest, so that its server stops. A parallel subtest would keep it in memory until all have ended.
	workers := runtime.GOMAXPROCS(0)
	for worker := range workers {
		t.Run(fmt.Sprint("worker ", worker), func(t *testing.T) {
			t.Parallel()
			for place := worker; place < len(seeds) && !t.Failed(); place += workers {
				seed := seeds[place]
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					undone.Add(playRandomUndo(t, seed, place >= pinned && seed%3 == 0, seed < most))
				})
			}
		})
	}
}

// playRandomUndo plays one history, and returns how often it undid something. A varied one also has scopes and conditions.
func playRandomUndo(t *testing.T, seed uint64, hasLinks, isVaried bool) (undone int64) {
	r, ofConditions := rand.New(rand.NewPCG(seed, 3)), rand.New(rand.NewPCG(seed, 4))
	api := newNode(t).run().client(serviceName)
	client := changesv1.NewChangesServiceClient(api.conn)
	var said []string
	draw := func() *changesv1.Change {
		if hasLinks && r.IntN(3) > 0 {
			return randomLink(r, api.view().Project)
		}
		if isVaried && seed%4 == 2 && r.IntN(3) == 0 {
			return randomTypes(r)
		}
		if isVaried && seed%2 == 1 && r.IntN(2) == 0 {
			return randomScopedChange(r)
		}
		return randomChange(r)
	}
	change := func(times int) {
		said = nil
		for range times {
			changes := make([]*changesv1.Change, 1+r.IntN(3))
			for i := range changes {
				changes[i] = draw()
			}
			if isVaried && ofConditions.IntN(5) == 0 {
				changes = append(changes, randomConditions(ofConditions))
			}
			if _, err := api.tryToApply(changes...); err == nil { // many name what is not there
				said = append(said, fmt.Sprint(changes))
			}
		}
	}
	change(100)
	for range 15 {
		start, from := api.rightsNow(), api.store.State().Revision
		change(1 + r.IntN(6))
		revisions := api.revisionsAfter(from)
		if len(revisions) == 0 {
			continue
		}
		revisions = append(revisions, api.noOpsAfter(from)...)
		then := api.rightsNow()
		if _, err := client.Undo(api.ctx, &changesv1.UndoRequest{ProjectName: project, Revisions: revisions}); err != nil {
			t.Fatalf("%v\n%v\nfrom\n%s\nto\n%s", err, said, start, then)
		}
		if got := api.rightsNow(); got != start {
			t.Fatalf("%v\nundone, leaves\n%s\nwant\n%s\nfrom\n%s", said, got, start, then)
		}
		undone++
		change(3)
	}
	return undone
}

// noOpsAfter returns the revisions of the changes that found nothing to do, and so are no events.
func (api *apiClient) noOpsAfter(revision uint64) (all []uint64) {
	state := api.store.State()
	for stored := range state.HistoryBefore(state.Epoch, state.Revision+1, 0) {
		e := stored.Read()
		if e.Revision <= revision {
			break
		}
		if len(e.Changes) == 0 {
			all = append(all, e.Revision)
		}
	}
	return all
}
