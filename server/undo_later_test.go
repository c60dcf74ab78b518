package server

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/internal/api/changes"
	"github.com/remit-io/remit/server/seed"
)

// A story is a project in which changes are made from short texts, such as "grant anna /a" or "move /a /b".
type story struct {
	*company
	scim      *apiClient
	users     map[string]string // the ids of provisioned users
	revisions []uint64          // after each line
	marked    []uint64          // those of the lines with a star
}

func newStory(t *testing.T, level uint32) *story {
	s := &story{company: newCompany(newNodeAt(t, level).run().client(serviceName)), users: map[string]string{}}
	s.scim = s.pushing()
	s.role("reader", "read")
	s.apply(changeWith(&accessv1.CreateGroupRequest{Name: "group:g"}))
	return s
}

// upgrade raises the level to the highest, if the story has begun at a lower one.
func (s *story) upgrade() {
	if s.store.State().Level < fsm.MaxLevel {
		s.log.put(s.t, &fsm.RaiseLevel{Level: fsm.MaxLevel})
	}
}

// tell makes changes, which are separated by semicolons. "undo N" undoes the Nth of the story, and "undo N skip" skips its conflicts.
// A plus sign joins changes into one transaction.
func (s *story) tell(lines string) {
	s.t.Helper()
	for line := range strings.SplitSeq(lines, ";") {
		line, marked := strings.CutPrefix(strings.TrimSpace(line), "*")
		var transaction []*changesv1.Change
		for part := range strings.SplitSeq(line, "+") {
			if change := s.make(strings.Fields(part)); change != nil {
				transaction = append(transaction, change)
			}
		}
		if len(transaction) > 0 {
			s.apply(transaction...)
		}
		if s.revisions = append(s.revisions, s.store.State().Revision); marked {
			s.marked = append(s.marked, s.events(s.ctx, &historyv1.ListEventsRequest{ProjectName: project})[0].Revision)
		}
	}
}

// make returns the change that some words describe. If they need a separate call, it makes that call and returns nil.
func (s *story) make(words []string) *changesv1.Change {
	s.t.Helper()
	words = append(words, "", "", "")
	verb, a, b := words[0], words[1], words[2]
	var request proto.Message
	switch verb {
	case "grant":
		request = &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: a, ResourceUri: b, Roles: []string{"reader"}}
	case "revoke":
		request = &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: a, ResourceUri: b, Roles: []string{"reader"}}
	case "add":
		request = &accessv1.AddGroupMembersRequest{Name: "group:g", Members: []string{a}}
	case "drop":
		request = &accessv1.RemoveGroupMembersRequest{Name: "group:g", Members: []string{a}}
	case "delete-group":
		request = &accessv1.DeleteGroupRequest{Name: "group:g" + a}
	case "create-group":
		request = &accessv1.CreateGroupRequest{Name: "group:g"}
	case "create-permission":
		request = &permissionsv1.CreatePermissionRequest{Name: a}
	case "create-role":
		request = &permissionsv1.CreateRoleRequest{Name: a, Permissions: []string{b}}
	case "include":
		request = &permissionsv1.CreateRoleRequest{Name: a, IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{b}}}
	case "rename-role":
		request = &permissionsv1.UpdateRoleRequest{Id: a, Name: b, Permissions: []string{"read"}}
	case "delete-role":
		request = &permissionsv1.DeleteRoleRequest{Id: a}
	case "grant-role":
		request = &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: a, ResourceUri: "/r", Roles: []string{b}}
	case "revoke-role":
		request = &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: a, ResourceUri: "/r", Roles: []string{b}}
	case "move":
		request = &changesv1.MoveResourceRequest{ResourceUri: a, NewResourceUri: b}
	case "link":
		request = &changesv1.LinkResourceRequest{ResourceUri: a, ParentUri: b}
	case "unlink":
		request = &changesv1.UnlinkResourceRequest{ResourceUri: a, ParentUri: b}
	case "relink":
		s.apply(changeWith(&changesv1.LinkResourceRequest{ResourceUri: a, PreviousParentUri: &b, ParentUri: words[3]}))
	case "name":
		request = &changesv1.SetDisplayNameRequest{ResourceUri: a, DisplayName: b}
	case "close":
		request = &changesv1.CloseResourceRequest{ResourceUri: a}
	case "open":
		request = &changesv1.OpenResourceRequest{ResourceUri: a}
	case "stop":
		request = &accessv1.StopPrincipalRequest{PrincipalId: a}
	case "start":
		request = &accessv1.StartPrincipalRequest{PrincipalId: a}
	case "remove":
		if request = (&changesv1.RemovePrincipalRequest{PrincipalId: a}); a[0] == '/' {
			request = &changesv1.RemoveResourceRequest{ResourceUri: a}
		}
	case "remove-from":
		request = &changesv1.RemovePrincipalFromResourceRequest{PrincipalId: a, ResourceUri: b}
	case "add-in":
		s.apply(changeWith(&accessv1.CreateScopedGroupRequest{Name: "group:g", Scope: b}), changeWith(&accessv1.AddGroupMembersRequest{Name: "group:g@" + b, Members: []string{a}}))
	case "grant-in": // the reader role and one with a scope, in one change
		s.apply(changeWith(&accessv1.CreateScopedRoleRequest{Name: "own", Scope: words[3], Permissions: []string{"read"}}),
			changeWith(&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: a, ResourceUri: b, Roles: []string{"reader", "own@" + words[3]}}))
	case "drop-in":
		request = &accessv1.RemoveGroupMembersRequest{Name: "group:g@" + b, Members: []string{a}}
	case "provision":
		s.users[a] = do(s.scim, s.PushEntry, newEntry(identityv1.EntryKind_USER, a)).Id
	case "rename":
		do(s.scim, s.PushEntry, &identityv1.PushEntryRequest{Kind: identityv1.EntryKind_USER, Id: s.users[a], Entry: &identityv1.Entry{Name: b}})
		s.users[b] = s.users[a]
	case "deactivate":
		entry := &identityv1.Entry{Name: a, Deactivated: true}
		do(s.scim, s.PushEntry, &identityv1.PushEntryRequest{Kind: identityv1.EntryKind_USER, Id: s.users[a], Entry: entry})
	case "deprovision":
		do(s.scim, s.DeleteEntry, &identityv1.DeleteEntryRequest{Kind: identityv1.EntryKind_USER, Id: s.users[a]})
	case "grant-in-staging":
		s.project("staging")
		do(s.apiClient, s.CreatePermission, &permissionsv1.CreatePermissionRequest{ProjectName: "staging", Name: "read"})
		do(s.apiClient, s.GrantUserPermissionsAndRolesOnResource, grantRequest("staging", a, b, []string{"read"}))
	case "delete-provider":
		do(s.apiClient, s.DeleteProvider, &identityv1.DeleteProviderRequest{Name: "corp"})
	case "expire": // all that expires within two days
		s.log.put(s.t, &fsm.EndAccess{Scope: s.scope(), Time: time.Now().Add(48 * time.Hour).UnixMilli()})
	case "undo-from": // the Nth and all later ones
		n, _ := strconv.Atoi(a)
		do(s.apiClient, changesv1.NewChangesServiceClient(s.conn).Undo, &changesv1.UndoRequest{ProjectName: project, Revisions: s.revisions[n-1:]})
	case "undo":
		var revisions []uint64
		for _, word := range words[1:] {
			if n, err := strconv.Atoi(word); err == nil {
				revisions = append(revisions, s.revisions[n-1])
			}
		}
		if _, err := s.undo(slices.Contains(words, "skip"), revisions...); err != nil {
			s.t.Fatalf("%q: %v", words, err)
		}
	default:
		return changeWith(s.ruleRequest(words))
	}
	if request == nil {
		return nil
	}
	return changeUntil(words[3], request)
}

func (s *story) undo(skip bool, revisions ...uint64) (*changesv1.UndoResponse, error) {
	return changesv1.NewChangesServiceClient(s.conn).Undo(s.ctx, &changesv1.UndoRequest{ProjectName: project, Revisions: revisions, SkipConflicts: skip})
}

// stored lists the grants, memberships, restrictions and extra roles and permissions. A tilde marks an expiry.
func (s *story) stored() string {
	var all []string
	p := s.view().Project
	for principal := range p.Principals("") {
		for g := range p.Grants(principal, "") {
			all = append(all, principal+" "+g.URI+map[bool]string{true: "~"}[p.GrantEnd(g) != 0])
		}
	}
	add := func(kind string, names []string) {
		for _, name := range names {
			all = append(all, kind+" "+name)
		}
	}
	all = append(all, storedLinksAndNames(p)...)
	add("member", slices.Collect(p.Members("group:g", "")))
	add("closed", slices.Collect(p.ClosedBelow("/", "")))
	add("stopped", slices.Collect(p.Stopped("")))
	all = append(all, storedRestrictions(p)...)
	for r := range p.Roles("") {
		add("role", []string{r.Name})
	}
	for x := range p.Permissions("") {
		add("permission", []string{x.Name})
	}
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "role reader" || s == "permission read" }), ", ")
}

func storedLinksAndNames(p *fsm.Project) (all []string) {
	for l := range p.LinksFrom("/", fsm.Link{}) {
		all = append(all, l.Child+">"+l.Parent)
	}
	for r := range p.NamedResources("/", "") {
		all = append(all, r.URI+"="+r.Name)
	}
	return all
}

type undoCase struct{ name, story, conflicts, left string }

// run tells the story at a level, upgrades the cluster, and undoes the changes with a star. Conflicts leave everything as it is, unless they are skipped.
func (c undoCase) run(t *testing.T, level uint32) {
	t.Parallel()
	s := newStory(t, level)
	s.tell(c.story)
	s.upgrade()
	if c.conflicts != "" {
		before := s.stored()
		_, err := s.undo(false, s.marked...)
		if wantReason(t, err, "UNDO_CONFLICT"); s.stored() != before {
			t.Errorf("despite the conflict, it leaves %q of %q", s.stored(), before)
		}
	}
	undone, err := s.undo(true, s.marked...)
	if err != nil {
		t.Fatal(err)
	}
	var reasons []string
	for _, conflict := range undone.Conflicts {
		reasons = append(reasons, conflict.Reason)
	}
	if got := strings.Join(reasons, " "); got != c.conflicts || s.stored() != c.left {
		t.Errorf("conflicts %v, and it leaves %q; want %q and %q", undone.Conflicts, s.stored(), c.conflicts, c.left)
	}
}

func TestUndoAfterLaterChanges_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range []undoCase{
		{"other grants of the principal", "*grant a /x; grant a /x/y; grant b /x; revoke b /x", "", "a /x/y"},
		{"granted in the transaction of a move", "grant a /x; grant b /x; *revoke a /x; move /x /z + grant a /z 1d", "CHANGED_SINCE", "a /z~, b /z"},
		{"revoked in the transaction of a move", "grant a /x; grant b /x; *revoke a /x; move /x /z + grant a /z + revoke a /z", "CHANGED_SINCE", "b /z"},
		{"a repeated revocation in the transaction of a move", "grant a /x; grant b /x; *revoke a /x; move /x /z + revoke a /z", "CHANGED_SINCE", "b /z"},
		{"granted at the source in the transaction of a move", "*grant a /x; move /x /z + grant a /x", "", "a /x"},
		{"revoked and granted in one transaction", "grant a /x; *revoke a /x + grant a /x + grant b /x; revoke a /x", "", ""},
		{"a rename of a stopped user to a stopped name", "provision u; stop corp/u; *stop corp/v; rename u v", "CHANGED_SINCE", "stopped corp/u, stopped corp/v"},
		{"revoked since", "*grant a /x; revoke a /x", "", ""},
		{"granted again since", "*grant a /x; revoke a /x; grant a /x", "CHANGED_SINCE", "a /x"},
		{"revoked again since", "grant a /x; *revoke a /x; grant a /x; revoke a /x", "CHANGED_SINCE", ""},
		{"given back since", "grant a /x; *revoke a /x; grant a /x", "", "a /x"},
		{"extended since", "*grant a /x 1d; grant a /x", "CHANGED_SINCE", "a /x"},
		{"shortened since", "*grant a /x; revoke a /x 1d", "CHANGED_SINCE", "a /x~"},
		{"shortened, and revoked since", "grant a /x; *revoke a /x 1d; revoke a /x", "CHANGED_SINCE", ""},
		{"shortened, and expired since", "grant a /x; *revoke a /x 1d; expire", "", "a /x"},
		{"expired, and granted again", "*grant a /x 1d; expire; grant a /x", "CHANGED_SINCE", "a /x"},
		{"later changes are undone", "*grant a /x; revoke a /x; grant a /x; undo 3; undo 2", "", ""},
		{"a later change is redone", "grant a /x; *revoke a /x; grant a /x; revoke a /x; undo 4; undo 5", "CHANGED_SINCE", ""},
		{"undone and redone", "*grant a /x; undo 1; undo 2", "", ""},
		{"redone around a no-op that is redone", "*grant a /x; undo 1; revoke a /x; undo 3; undo 2; undo 4", "CHANGED_SINCE", "a /x"},
		{"redone past a no-op whose transaction stays",
			"*grant a /x; undo 1; revoke a /x + grant b /y 1d; grant b /y; undo 2 3 skip", "CHANGED_SINCE", "a /x, b /y"},
		{"revoked again around a no-op that is redone", "grant a /x; *revoke a /x; undo 2; grant a /x; undo 4; undo 3; undo 5", "CHANGED_SINCE", ""},
		{"a later change is redone and undone again", "*grant a /x; revoke a /x; undo 2; undo 3; undo 2", "", ""},
		{"a later change is undone twice over", "grant a /x; *revoke a /x; grant a /x; undo 3; undo 4; undo 3", "", "a /x"},
		{"undone, and granted again", "*grant a /x; undo 1; grant a /x", "", "a /x"},
		{"redone, and granted again", "*grant a /x; undo 1; undo 2; revoke a /x; grant a /x", "CHANGED_SINCE", "a /x"},
		{"replaced, and shortened since", "grant a /x; *revoke a /x; *grant a /x; revoke a /x 1d", "CHANGED_SINCE", "a /x~"},
		{"replaced, and shortened less than the undo does", "grant a /x 1d; *revoke a /x; *grant a /x; revoke a /x 2d", "CHANGED_SINCE", "a /x~"},
		{"replaced, and shortened to what it was", "grant a /x 2090-01-01T00:00:00Z; *revoke a /x; *grant a /x; revoke a /x 2090-01-01T00:00:00Z", "", "a /x~"},
		{"new, replaced, and shortened since", "*grant a /x; *revoke a /x; *grant a /x; revoke a /x 1d", "CHANGED_SINCE", "a /x~"},
		{"given back to a leaver, and shortened since", "grant a /x; *revoke a /x; remove a; *grant a /x; revoke a /x 1d", "REMOVED_SINCE", "a /x~"},
		{"undone with an earlier and a later change, and redone", "grant a /x; revoke a /x; *grant a /x 1d; *grant b /y; undo 2 3 4; undo 5", "", ""},
		{"closed again since", "*close /x; open /x; close /x", "CHANGED_SINCE", "closed /x"},
		{"stopped again since", "*stop a; start a; stop a", "CHANGED_SINCE", "stopped a"},

		{"a leaver", "grant a /x; grant a /y; grant b /x; *remove /x; remove a", "REMOVED_SINCE", "b /x"},
		{"a leaver who had nothing left", "grant a /x; *revoke a /x; remove a", "REMOVED_SINCE", ""},
		{"a leaver's expiry", "grant a /x; *revoke a /x 1d; remove a", "REMOVED_SINCE", ""},
		{"a leaver's group", "add a; add b; grant group:g /x; *delete-group; remove a", "REMOVED_SINCE", "group:g /x, member b"},
		{"a leaver who is back", "grant a /x; grant a /y; *revoke a /x; remove a; undo 4", "", "a /x, a /y"},
		{"removed before", "remove a; grant a /x; *revoke a /x", "", "a /x"},
		{"a removed resource", "grant a /x/y; grant b /x; *revoke a /x/y; remove /x", "REMOVED_SINCE", ""},
		{"a removal that is redone in part after a move",
			"grant a /x; grant b /x; grant c /x 1d; *revoke a /x; remove /x; undo 5; grant c /x; move /x /z; undo 6 skip", "REMOVED_SINCE", "c /z"},
		{"a removal that is redone in part after a rename",
			"provision u; grant a /x; grant corp/u /x; grant c /x 1d; *revoke a /x; remove /x; undo 6; grant c /x; rename u v; undo 7 skip", "REMOVED_SINCE", "c /x"},
		{"a removed resource with a similar name", "grant a /xy; grant b /x; *revoke a /xy; remove /x", "", "a /xy"},
		{"a new group of the same name", "add a; grant group:g /x; *drop a; *revoke group:g /x; delete-group; create-group", "REMOVED_SINCE REMOVED_SINCE", ""},
		{"a group that is back already", "add a; *delete-group; undo 2", "", "member a"},
		{"a group that is back, and deleted again", "add a; *delete-group; undo 2; delete-group", "", ""},
		{"a deletion that was undone with others, and redone", "add a; *delete-group; undo 2; undo 3", "", "member a"},
		{"a deleted group whose name is taken", "add a; grant group:g /x; *delete-group; create-group; add b", "CHANGED_SINCE", "member b"},
		{"undone, in a group that is gone", "*add a; undo 1; delete-group", "", ""},
		{"a member of a deleted group", "*add a; delete-group", "", ""},
		{
			"the group of a deactivated user whose stop cannot be restored",
			"provision u; add corp/u; grant group:g /x; stop corp/u; *revoke group:g /x + start corp/u; start corp/u; deactivate u",
			"CHANGED_SINCE CHANGED_SINCE", "member corp/u",
		},
		{"a new user of the same name", "provision u; grant corp/u /x; *revoke corp/u /x; deprovision u; provision u", "REMOVED_SINCE", ""},
		{"a deprovisioning in several parts", "provision u; grant corp/u /x; grant-in-staging corp/u /x; *deprovision u", "", "corp/u /x"},
		{"a deleted provider", "grant corp/u /x; *revoke corp/u /x; delete-provider", "REMOVED_SINCE", ""},

		{"a moved grant", "*grant a /x/y; move /x /z; move /z/y /w", "", ""},
		{"a new grant at the old path", "*grant a /x; move /x /z; grant a /x", "", "a /x"},
		{"a revoked grant follows", "grant a /x/y; grant b /x; *revoke a /x/y; move /x /z", "", "a /z/y, b /z"},
		{"a moved mark", "*close /x/y; move /x /z", "", ""},
		{"a lifted mark follows", "grant a /x; close /x/y; *open /x/y; move /x /z", "", "a /z, closed /z/y"},
		{"merged into another grant", "grant a /z; *grant a /x; move /x /z", "", "a /z"},
		{"another grant merged into it", "grant a /x; *grant a /z; move /x /z", "CHANGED_SINCE", "a /z"},
		{"both merged grants", "*grant a /x; *grant a /z; move /x /z", "", ""},
		{"another mark merged into it", "close /x; *close /z; move /x /z", "CHANGED_SINCE", "closed /z"},
		{"merged into another mark", "close /z; *close /x; move /x /z", "", "closed /z"},
		{"merged, and it extended the other", "grant a /z 1d; *grant a /x; move /x /z", "", "a /z~"},
		{"gone before the move", "grant a /z; grant b /x; *grant a /x; *revoke a /x; move /x /z", "", "a /z, b /z"},
		{"revoked, moved and given back", "grant b /x; *grant a /x; revoke a /x; move /x /z; undo 3", "", "b /z"},
		{"undone with others, moved and redone", "grant b /x; grant c /y; *grant a /x; undo 2 3; move /x /z; undo 4", "", "b /z, c /y"},
		{"the move is undone", "*grant a /x; move /x /z; undo 2", "", ""},
		{"the move is redone, and the rest is not", "*grant a /x; grant b /y; move /x /z; undo 2 3; remove b; undo 4 skip", "", ""},
		{"the move is redone", "*grant a /x; move /x /z; undo 2; undo 3", "", ""},
		{"a renamed user", "provision u; *grant corp/u /x; *add corp/u; rename u v; rename v w", "", ""},
		{"a renamed user's revoked grant", "provision u; grant corp/u /x; *revoke corp/u /x; rename u v; provision u", "", "corp/v /x"},
		{"a renamed user's lifted stop", "provision u; stop corp/u; *start corp/u; rename u v", "", "stopped corp/v"},

		{"a move", "grant a /x/y; close /x/y; *move /x /z; grant b /zz; grant b /", "", "a /x/y, b /, b /zz, closed /x/y"},
		{"two moves", "*grant a /x; *move /x /y; *move /y /z", "", ""},
		{"a move, closed since", "grant a /x/y; *move /x /z; close /z/y", "MOVED_SINCE", "a /z/y, closed /z/y"},
		{"a move into a folder that was closed since", "grant a /x/d; *move /x/d /z/d; close /z", "MOVED_SINCE", "a /z/d, closed /z"},
		{"a move within a folder that was closed since", "grant a /x/d; *move /x/d /x/e; close /x", "", "a /x/d, closed /x"},
		{"a move, granted since", "grant a /x; *move /x /z; grant b /z/y", "MOVED_SINCE", "a /z, b /z/y"},
		{"a move, revoked since", "grant a /x; grant b /x; *move /x /z; revoke b /z", "MOVED_SINCE", "a /z"},
		{"a move, with a new resource at the source", "grant a /x; *move /x /z; grant b /x", "MOVED_SINCE", "a /z, b /x"},
		{"a move, moved on", "grant a /x; *move /x /y; move /y /z", "MOVED_SINCE", "a /z"},
		{"a move, undone already", "grant a /x; *move /x /z; undo 2; grant b /x", "", "a /x, b /x"},
		{"moves into each other's subtrees", "grant b /q; *grant a /x; move /x /y/z; move /y /x", "", "b /q"},
		{"a move within an undo", "grant a /x; grant b /y; *move /x /z; grant c /z; undo 2 4", "", "a /x"},
		{"a move within an undo that follows it", "grant a /x; grant b /x; *move /x /z; grant c /z; undo 2 4", "MOVED_SINCE", "a /z"},
		{"a move, removed above the source", "grant a /x/y; grant b /x; *move /x/y /z; remove /x", "MOVED_SINCE", "a /z"},
		{"a move, with a grant redone since", "grant b /x; *grant a /x; undo 2; *move /x /z; undo 3", "MOVED_SINCE", "b /z"},
		{"a move, with a revocation undone since", "grant a /x; grant b /x; *revoke a /x; *move /x /z; undo 3", "MOVED_SINCE", "a /z, b /z"},
		{"a move, with a revocation at its target undone", "grant a /z; grant b /x; *revoke a /z; *move /x /z; undo 3", "", "a /z, b /x"},
		{"a move, closed and undone", "grant a /x; *move /x /z; close /z; undo 3", "", "a /x"},
		{"a move, and a group deleted there", "grant a /x; grant group:g /z; *move /x /z; delete-group", "MOVED_SINCE", "a /z"},
		{"one of two roles, moved out of its scope", "grant b /t/x; grant-in a /t/x /t; *remove a; move /t/x /z", "CHANGED_SINCE", "a /z, b /z, role own@/t"},
		{"a move, and a scoped group deleted there", "add-in b /t; grant a /t/x; grant group:g@/t /t/z; *move /t/x /t/z; delete-group @/t", "MOVED_SINCE", "a /t/z"},
		{"a move, renamed since", "provision u; grant corp/u /x; *move /x /z; rename u v", "", "corp/v /x"},
		{"a grant before a blocked move", "grant b /x; *grant a /x; *move /x /z; close /z", "MOVED_SINCE", "b /z, closed /z"},
		{"a grant before a move that is undone already", "*grant a /x; *move /x /z; undo 2; grant b /x", "", "b /x"},
		{"a move again, closed since", "grant a /x/y; move /x /z; *undo 2; close /x/y", "MOVED_SINCE", "a /x/y, closed /x/y"},

		{"a group whose successor is in use", "add a; *delete-group; *create-group; add b", "CHANGED_SINCE REMOVED_SINCE", "member b"},
		{"two deleted groups of one name", "add a; *delete-group; create-group; add b; *delete-group", "CHANGED_SINCE REMOVED_SINCE", ""},
		{"a restored role whose grant came back", "create-role r read; grant-role a r; delete-role r; *undo 3; revoke-role a r; undo 5", "", ""},
		{"a restored role whose grant came back for longer",
			"create-role r read; grant-role a r; revoke-role a r 1d; delete-role r; *undo 4; revoke-role a r; undo 3 6", "IN_USE", "a /r, role r"},
		{"replaced by a grant that is undone too", "*grant a /z; revoke a /z; *grant a /x; move /x /z", "", ""},
		{"a restored role whose grant was shortened", "create-role r read; grant-role a r; delete-role r; *undo 3; revoke-role a r 1d", "", ""},
		{"shortened before a grant that is undone", "grant a /x; *revoke a /x 2d; *stop b; revoke a /x 1d; *revoke a /x; *grant a /x; undo 3 6", "CHANGED_SINCE", ""},
		{"a role that is back, and deleted again", "create-role r read; grant-role a r; *delete-role r; undo 3; delete-role r", "", ""},
		{"a role that came back otherwise, and was deleted again",
			"create-role r read; grant-role a r; delete-role r; undo 3; *undo 4; undo 3; delete-role r", "CHANGED_SINCE", ""},
		{"both deletions of a role", "create-role r read; grant-role a r; *delete-role r; undo 3; *delete-role r", "", "a /r, role r"},
		{"a role whose deletion was redone", "create-role r read; grant-role a r; *delete-role r; undo 3; undo 4", "", "a /r, role r"},
		{"a role in use", "*create-permission p; *create-role r p; grant-role a r", "IN_USE IN_USE", "a /r, role r, permission p"},
		{"a permission in a role", "*create-permission p; create-role r p", "IN_USE", "role r, permission p"},
		{"a role whose grant was extended", "*create-role r read; *grant-role a r 1d; grant-role a r", "CHANGED_SINCE IN_USE", "a /r, role r"},
		{"a role whose grant moves back", "*create-role r read; grant-role a r; *move /r /z", "IN_USE", "a /r, role r"},
		{"a restored role whose grant moved", "create-role r read; grant-role a r; delete-role r; *undo 3; move /r /z", "", ""},
		{"a restored role whose holder was renamed", "provision u; create-role r read; grant-role corp/u r; delete-role r; *undo 4; rename u v", "", ""},
		{"a restored role whose new grant moved", "create-role r read; delete-role r; *undo 2; grant-role a r; move /r /y; move /y /z", "IN_USE", "a /z, role r"},
		{"a grant of a deleted role", "create-role r read; *grant-role a r; delete-role r", "REMOVED_SINCE", ""},
		{"a grant of a deleted role, with the deletion", "create-role r read; *grant-role a r; *delete-role r", "", "role r"},
		{"a role that was in use", "*create-role r read; grant-role a r; revoke-role a r", "", ""},
		{"a role with its own grant, moved", "*create-role r read; *grant-role a r; move /r /z", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, fsm.MaxLevel) })
	}
}

// If both names of a renamed user are in a group, the later expiry counts, as it does for grants.
func TestRenameKeepsTheLaterExpiryOfAMembership(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint32]string{16: "", fsm.MaxLevel: "member corp/v"} {
		s := newStory(t, level)
		if s.tell("provision u; add corp/u; add corp/v - 1d; rename u v; expire"); s.stored() != want {
			t.Errorf("at level %d, it leaves %q, want %q", level, s.stored(), want)
		}
	}
}

// Entries from below level 17 have no causes. Their calls and changes tell enough for the common cases.
func TestUndoAfterLaterChangesAtLevel16_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range []undoCase{
		{"a moved grant", "grant a /w/x/y; *grant b /w/x/y; move /w/x /w/z", "", "a /w/z/y"},
		{"a renamed user", "provision u; *grant corp/u /x; rename u v", "", ""},
		{"a leaver", "grant a /x; grant a /y; *revoke a /x; remove a", "REMOVED_SINCE", ""},
		{"a move, closed since", "grant a /x/y; *move /x /z; close /z", "MOVED_SINCE", "a /z/y, closed /z"},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, 16) })
	}
}

// Below level 24, an undo did not record which records it left as they were.
func TestUndoAfterChangesThatCancelledOutAtLevel23(t *testing.T) {
	s := newStory(t, 23)
	s.tell("*grant a /x; revoke a /x; grant a /x; grant b /y")
	s.log.hook(func(l *memoryLog) {
		l.rewrite = func(c *fsm.Command) {
			c.Envelope.Undo.Project = nil
			c.Envelope.Undo.Idle = nil
		}
	})
	s.tell("undo 2 3 4")
	s.log.hook(func(l *memoryLog) { l.rewrite = nil })
	s.upgrade()
	if _, err := s.undo(false, s.marked...); err != nil || s.stored() != "" {
		t.Errorf("it leaves %q: %v", s.stored(), err)
	}
}

// A change that gets into the log while the undo is on its way is a later change, too.
func TestUndoRacesWithLaterChanges_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, c := range []struct{ story, meanwhile, left string }{
		{"link /c /a; *unlink /c /a", "link /c /b", "/c>/b"},
		{"link /c /a; *relink /c /a /b", "relink /c /b /d", "/c>/d"},
		{"grant u /a; link /c /a; *unlink /c /a", "remove /a", ""},
		{"*name /a A", "name /a B", "/a=B"},
		{"grant a /x; *revoke a /x", "remove a", ""},
		{"grant a /x; grant b /x; *remove /x", "remove a", "b /x"},
		{"*grant a /x/y", "move /x /z", ""},
		{"add a; *drop a", "remove a", ""},
	} {
		s := newStory(t, fsm.MaxLevel)
		s.tell(c.story)
		var raced atomic.Bool
		s.log.hook(func(l *memoryLog) {
			l.before = func(context.Context, fsm.Kind) error {
				if !raced.Swap(true) {
					s.tell(c.meanwhile)
				}
				return nil
			}
		})
		if _, err := s.undo(true, s.marked...); err != nil || s.stored() != c.left {
			t.Errorf("%+v leaves %q: %v", c, s.stored(), err)
		}
	}
}

// Large moves and undos take several calls each. Their parts do not get in each other's way.
func TestUndoFollowsInParts_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	client := changesv1.NewChangesServiceClient(s.conn)
	s.tell("grant kept /x")
	since, thief := timestamppb.Now(), s.keyWith("thief", fsm.BuiltInProject, "owner")
	apply := func(changes ...*changesv1.Change) {
		if _, err := client.Apply(thief, &changesv1.ApplyRequest{ProjectName: project, Changes: changes}); err != nil {
			t.Fatal(err)
		}
	}
	many := []*changesv1.Change{changeWith(&accessv1.AddGroupMembersRequest{Name: "group:g", Members: []string{"a"}})}
	for i := range changes.PartChanges {
		many = append(many, grantOf(fmt.Sprint("user-", i), "/x/y", "reader"))
	}
	apply(changeWith(&changesv1.CloseResourceRequest{ResourceUri: "/x/closed"}))
	apply(grantOf("gone", "/x", "reader")) // the second part undoes this, and the first part its revocation
	apply(many...)
	apply(changeWith(&permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: "gone", ResourceUri: "/x", Roles: []string{"reader"}}))
	apply(changeWith(&accessv1.AddGroupMembersRequest{Name: "group:g", Members: []string{"b"}}))
	move := func(from, to string) {
		for operation := seed.NewID().String(); do(s.apiClient, client.MoveResource, &changesv1.MoveResourceRequest{
			ProjectName: project, ResourceUri: from, NewResourceUri: to, Operation: operation,
		}).More; {
		}
	}
	move("/x", "/y")
	moved := s.stored()
	move("/y", "/z")
	if s.undoAll(&changesv1.UndoRequest{Revisions: []uint64{s.store.State().Revision}}); s.stored() != moved {
		t.Fatal("the second move is not undone")
	}
	if calls := s.undoAll(&changesv1.UndoRequest{Key: "thief", Since: since}); calls != 2 || s.stored() != "kept /y" {
		t.Errorf("%d calls leave %.200s", calls, s.stored())
	}
}

// The undo of a move is a move: the resource inherits from its old place again.
func TestPreviewOfAnUndoneMove(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	s.tell("grant all /public; grant owner /public/doc; move /public/doc /hr/doc")
	for _, want := range []string{"all true /public/doc /hr/doc", "all false /hr/doc /public/doc", "all true /public/doc /hr/doc"} {
		revisions := []uint64{s.store.State().Revision}
		tried := do(s.apiClient, changesv1.NewChangesServiceClient(s.conn).Undo, &changesv1.UndoRequest{ProjectName: project, Revisions: revisions, DryRun: true})
		if d := tried.Effect.MovedDifferences; len(d) != 1 || fmt.Sprintf("%s %t %s %s", d[0].PrincipalId, d[0].Gained, d[0].ResourceUri, d[0].GetPreviousResourceUri()) != want {
			t.Errorf("the preview has %v, want %s", d, want)
		}
		if _, err := s.undo(false, revisions...); err != nil {
			t.Fatal(err)
		}
	}
}

// A caller with one folder learns no path outside it, and is told that the undo is not whole.
func TestUndoWithOneFolder(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	team := s.keyHolding(project, s.uri("/project/"+project+"/resource/team"), "principal.assignment.get", "principal.assignment.delete")
	do(s.apiClient, s.GrantUserPermissionsAndRolesOnResource,
		grantRequest(fsm.BuiltInProject, fsm.KeyPrincipal(team.id), s.uri(""), []string{"principal.list"}))
	s.tell("*grant a /team/x; move /team/x /secret")
	s.apply(grantOf("b", "/team", "reader"), grantOf("b", "/secret", "reader"))
	client := changesv1.NewChangesServiceClient(s.conn)
	for _, revision := range []uint64{s.marked[0], s.store.State().Revision} {
		tried, err := client.Undo(team.ctx, &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{revision}, DryRun: true, SkipEffect: true})
		if err != nil || len(tried.Conflicts) != 1 || tried.Conflicts[0].Reason != "NOT_VISIBLE" || strings.Contains(tried.String(), "secret") {
			t.Errorf("the undo of %d: %v, %v", revision, tried, err)
		}
	}
	if seen := fmt.Sprint(s.events(team.ctx, &historyv1.ListEventsRequest{ProjectName: project})); !strings.Contains(seen, "RESOURCE_MOVED") || strings.Contains(seen, "secret") {
		t.Errorf("the history shows %s", seen)
	}
	_, err := client.Undo(team.ctx, &changesv1.UndoRequest{ProjectName: project, Key: "root", Since: timestamppb.New(time.Unix(0, 0))})
	wantReason(t, err, "PERMISSION_MISSING", "audit.get", s.uri("/project/"+project))
}

func TestHistoryNamesCauses(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	s.tell("provision u; grant corp/u /x/y; move /x /z; undo 3; rename u v; remove nobody; remove /x")
	s.apply(grantOf("a", "/p", "reader"), changeWith(&changesv1.RemovePrincipalRequest{PrincipalId: "a"}), grantOf("b", "/p", "reader"))
	var got []string
	for _, e := range slices.Backward(s.events(s.ctx, &historyv1.ListEventsRequest{ProjectName: project})) {
		for _, c := range e.Changes {
			if c.Type == historyv1.RecordType_GRANT {
				got = append(got, strings.Join(strings.Fields(fmt.Sprint(c.Action, " ", c.Cause.GetType().Number(), " ", c.Cause.GetFrom(), " ", c.Cause.GetTo(), " ", e.Undoes)), " "))
			}
		}
	}
	undo := fmt.Sprintf("0 [%d]", s.revisions[2])
	want := []string{
		"GRANTED 0 []", "GRANTED 1 /x /z []", "REVOKED 1 /x /z []", "GRANTED " + undo, "REVOKED " + undo,
		"GRANTED 3 corp/u corp/v []", "REVOKED 3 corp/u corp/v []", "REVOKED 2 /x []", "GRANTED 0 []", "REVOKED 4 a []", "GRANTED 0 []",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the history says\n%q, want\n%q", got, want)
	}
}

// A repeated removal finds nothing and is no event. Its conflict must not make the first one impossible to undo.
func TestUndoOfARepeatedRemoval(t *testing.T) {
	t.Parallel()
	for removal, isTeams := range map[string]bool{"remove a": false, "remove-from a /x": false, "remove-from a /x/team": true} {
		s := newStory(t, fsm.MaxLevel)
		team := s.keyHolding(project, s.uri("/project/"+project+"/resource/x/team"), "principal.assignment.get")
		do(s.apiClient, s.GrantUserPermissionsAndRolesOnResource,
			grantRequest(fsm.BuiltInProject, fsm.KeyPrincipal(team.id), s.uri(""), []string{"principal.list"}))
		s.tell("grant a /x/team; *" + removal + "; " + removal)
		tried, err := s.undo(true, s.marked...)
		if len(tried.GetConflicts()) != 1 || s.stored() != "" {
			t.Fatalf("%s: conflicts %v, and it leaves %q: %v", removal, tried.GetConflicts(), s.stored(), err)
		}
		repeated := tried.Conflicts[0].LaterRevision
		_, err = changesv1.NewChangesServiceClient(s.conn).Undo(team.ctx, &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{repeated}})
		if !isTeams {
			wantReason(t, err, "EVENT_NOT_FOUND")
		} else if err != nil {
			t.Errorf("%s: the team cannot select it: %v", removal, err)
		}
		if _, err := s.undo(false, s.marked[0], repeated); err != nil || s.stored() != "a /x/team" {
			t.Errorf("%s: undoing both leaves %q: %v", removal, s.stored(), err)
		}
	}
}

// Who cannot revoke cannot fill the history with removals that change nothing.
func TestIdleRemovalOfAViewerIsNotRecorded(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	viewer := s.key(project, fsm.RoleViewer)
	before := s.store.State().HistoryBytes()
	do(s.as(viewer), changesv1.NewChangesServiceClient(s.conn).RemovePrincipal, &changesv1.RemovePrincipalRequest{ProjectName: project, PrincipalId: "a"})
	if after := s.store.State().HistoryBytes(); after != before {
		t.Errorf("the history grew from %d to %d bytes", before, after)
	}
}

// A unit lists a limited number of entries, and the others must not stay in the way of an earlier change.
func TestUndoOfManyChangesOfOneRecord_Long(t *testing.T) {
	testsize.Slow(t)
	undoCase{story: "grant a /x; *revoke a /x" + strings.Repeat("; grant a /x; revoke a /x", 510) + "; grant a /x; undo-from 3", left: "a /x"}.run(t, fsm.MaxLevel)
}

func TestUndoAfterRedos(t *testing.T) {
	t.Parallel()
	const removal = "grant a /x; grant b /x; grant c /x; *revoke a /x; remove /x; undo 5; undo 6"
	for _, c := range []undoCase{
		{"a redone removal that is undone", removal + "; undo 7", "", "a /x, b /x, c /x"},
		{"a redone removal that is partly undone", removal + "; remove b; undo 7 skip", "REMOVED_SINCE", "c /x"},
		{"changes that cancelled out in a partial undo", "grant a /x; *revoke a /x; grant a /x + grant b /x; revoke a /x; grant b /x; undo 3 4 skip", "", "a /x, b /x"},
		{"a skipped grant that is back", "*grant a /x + grant b /x; revoke a /x; undo 1; undo 2", "", ""},
		{"a move that hid an undone grant", "grant a /z; grant a /x 1d; *move /x /z; undo 2", "MOVED_SINCE", "a /z"},
		{"a move and the one back", "grant a /x; *move /x /z; move /z /x", "", "a /x"},
		{"a revocation that found nothing after a move", "grant a /x; *move /x /z; *revoke a /z; revoke a /z", "CHANGED_SINCE MOVED_SINCE", ""},
		{"revoked again after an undo without changes", "grant a /x; *revoke a /x; grant a /x; revoke a /x; undo 3 4; revoke a /x", "CHANGED_SINCE", ""},
		{"stopped again after an undo without changes", "*stop a; start a; stop a; undo 2 3; stop a", "CHANGED_SINCE", "stopped a"},
		{"a redone removal of what another has removed first", "grant a /x; grant b /x; *remove /x; undo 3; remove a; undo 4", "", "b /x"},
		{
			"a redone move that a partial undo has reverted",
			"*grant a /x; move /x /z; grant b /y; undo 2 3; undo 4; revoke b /y; grant b /y 1d; undo 5 skip", "", "b /y~",
		},
		{"redone in place of a grant at the target", "grant b /x; grant a /z; revoke a /z; *grant a /x; undo 3 4; move /x /z; undo 5", "", "b /z"},
		{
			"a removal that is partly redone a second time",
			"grant a /x; grant b /x; grant c /x 1d; *revoke a /x; remove /x; undo 5; undo 6; undo 7; grant c /x; undo 8 skip", "REMOVED_SINCE", "c /x",
		},
		{"a move that is redone twice", "*grant a /x; move /x /z; grant b /y 1d; undo 2 3; undo 4; undo 5; grant b /y; undo 6 skip", "", "b /y"},
		{
			"started, and renamed to a name whose stop was undone",
			"provision a; grant corp/a /x; stop corp/a; *start corp/a; stop corp/b; rename a b; undo 5", "", "corp/b /x, stopped corp/b",
		},
		{
			"renamed to a name whose stop was redone",
			"provision a; grant corp/a /x; *stop corp/b; *start corp/b; *stop corp/a; *start corp/a; stop corp/b; rename a b; undo 7; undo 9",
			"CHANGED_SINCE", "corp/b /x, stopped corp/b",
		},
		{
			"started first, and renamed to a stopped name",
			"provision a; grant corp/a /x; stop corp/a; *start corp/a; undo 4; start corp/a; *stop corp/a; *start corp/a; stop corp/b; rename a b",
			"", "corp/b /x, stopped corp/b",
		},
		{"opened, and moved to where a close was undone", "grant a /x; close /x; *open /x; close /z; move /x /z; undo 4", "", "a /z, closed /z"},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, fsm.MaxLevel) })
	}
}

// One entry revokes a grant and makes it again. An undo must never apply only the inverse that revokes.
func TestUndoOfARegrantKeepsAccess(t *testing.T) {
	t.Parallel()
	const expiring = "group:g /x 2099-01-01T00:00:00Z"
	for _, c := range []struct{ name, story, left string }{
		{"after a removal", "grant a /x; grant b /x; revoke a /x + grant a /x; remove /x; remove b; undo 4 skip; undo 3 skip", "a /x"},
		{
			"a repeated partial undo",
			"grant a /x; grant a /z; grant b /y; grant c /z; revoke a /x + grant a /x + revoke b /y; " +
				"remove b; undo 5 skip; remove a; remove /z; undo 8 skip; undo 5 skip", "a /x",
		},
		{
			"shortened, and the group replaced since",
			"grant " + expiring + "; delete-group + grant group:g /x; create-group; revoke " + expiring + "; undo 2 skip", "group:g /x~",
		},
		{
			"shortened, and the group replaced by the entry",
			"add a; grant " + expiring + "; delete-group + create-group + grant group:g /x; revoke " + expiring + "; undo 3", "group:g /x~, member a",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newStory(t, fsm.MaxLevel)
			if s.tell(c.story); s.stored() != c.left {
				t.Errorf("the project has %q, want %q", s.stored(), c.left)
			}
		})
	}
}

// It must not matter to a grant which unrelated revisions an earlier undo reverted in the same call.
func TestUndoAfterAnUndoOfSeveralRevisions(t *testing.T) {
	t.Parallel()
	for _, c := range []undoCase{
		{"an extension was redone", "*grant a /x 2d; *grant a /x; grant b /y; undo 2 3; revoke a /x; undo 4 5", "", "b /y"},
		{
			"the grant at a move's target was undone",
			"grant b /x; grant a /x; *stop c; *revoke a /x; grant a /z; move /x /z; *stop d; undo 3 5 7", "", "a /z, b /z",
		},
		{"another grant was moved here and undone", "grant a /x; *revoke a /x; grant a /y; move /y /x; *stop b; undo 3 5", "", "a /x"},
		{
			"three changes of one grant were undone and redone",
			"grant a /x 2099-01-01; *revoke a /x + grant a /x 2099-01-01 + grant a /x; grant b /y; undo 2 3; undo 4", "", "a /x~, b /y",
		},
	} {
		t.Run(c.name, func(t *testing.T) { c.run(t, fsm.MaxLevel) })
	}
}
