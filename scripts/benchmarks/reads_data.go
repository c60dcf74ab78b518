package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// What a workspace of size 1 has.
const workspaceUsers, workspaceTeams, workspaceFolders, workspaceDocs = 20, 5, 20, 40

// A workspace is a tenant that uses every feature. Its guest, its small team and its document with one grant are the same at any size.
type workspace struct{ number, size int }

func (w workspace) path() string { return "/ws/" + fixedUUID("tenant", w.number, 0) }

func (w workspace) user(i int) string { return "user:" + fixedUUID("user", w.number, i) }

func (w workspace) guest() string { return "user:" + fixedUUID("guest", w.number, 0) }

func (w workspace) folder(i int) string { return tenantFolder(w.number, i) }

func (w workspace) doc(i int) string { return w.path() + "/doc/" + fixedUUID("doc", w.number, i) }

func (w workspace) team(i int) string {
	return "group:" + fixedUUID("team", w.number, i) + "@" + w.path()
}

// staff has all users.
func (w workspace) staff() string { return "group:staff@" + w.path() }

func (w workspace) role() string { return "custom@" + w.path() }

// A changeList has changes in JSON.
type changeList []string

func (l *changeList) add(kind, fields string, values ...any) {
	*l = append(*l, fmt.Sprintf(`{%q: {%s}}`, kind, fmt.Sprintf(fields, values...)))
}

// give is add for a change of which one in five expires.
func (l *changeList) give(kind, fields string, values ...any) {
	l.add(kind, fields, values...)
	if last := len(*l) - 1; last%5 == 0 {
		until := time.Date(2090, 1, 1, 0, 0, last, 0, time.UTC).Format(time.RFC3339)
		(*l)[last] = fmt.Sprintf(`{"until": %q, %s`, until, (*l)[last][1:])
	}
}

func (l *changeList) grant(principal, uri, role string) {
	l.give("grant", `"user_id": %q, "resource_uri": %q, "roles": [%q]`, principal, uri, role)
}

// apply sends the changes in transactions.
func (l changeList) apply(ctx context.Context, n *harness.Node) error {
	for part := range slices.Chunk(l, 100) {
		request := new(changesv1.ApplyRequest)
		if err := protojson.Unmarshal([]byte(`{"changes": [`+strings.Join(part, ",")+`]}`), request); err != nil {
			return err
		}
		if err := transact(ctx, n, request.Changes); err != nil {
			return err
		}
	}
	return nil
}

// sharedRecords returns what all workspaces use. Nobody gets the permission purge, and only each guest gets sign.
func sharedRecords() (l changeList) {
	for _, name := range []string{"edit", "share", "pass", "sign", "purge"} {
		l.add("create_permission", `"name": %q`, name)
	}
	l.add("create_permission", `"name": "pay", "sensitive": true`)
	l.add("update_permission_rules", `"permission": "share", "add_requirements": [{"permission": "edit"}]`)
	l.add("create_group", `"name": "group:support"`)
	l.add("add_members", `"name": "group:support", "members": ["sam"]`)
	l.add("set_resource_types", `"enforced": false, "resource_types": {"types": [
		{"name": "workspace", "path": "/ws/{ws}"},
		{"name": "public", "path": "/ws/{ws}/public"},
		{"name": "folder", "path": "/ws/{ws}/folder/{id}", "links": ["folder"]},
		{"name": "doc", "path": "/ws/{ws}/doc/{id}", "parents": [{"parent_uri": "/ws/{ws}/folder/{folder}"}]}]}`)
	return l
}

// records returns the changes that create a workspace. The guest's are the oldest.
func (w workspace) records() (l changeList) {
	l.add("create_scoped_role", `"scope": %q, "name": "custom", "permissions": ["edit", "share"], "included_roles": {"roles": [%q]}`,
		w.path(), role)
	l.add("set_display_name", `"resource_uri": %q, "display_name": "Company %d."`, w.path(), w.number)
	l.add("grant", `"user_id": %q, "resource_uri": %q, "permissions": ["sign", "pay"], "roles": [%q]`, w.guest(), w.doc(-1), role)
	l.add("grant", `"user_id": %q, "resource_uri": %q, "roles": [%q]`, w.guest(), w.doc(-2), role)
	l.add("revoke", `"user_id": %q, "resource_uri": %q, "roles": [%q]`, w.guest(), w.doc(-2), role)
	l.add("grant", `"everyone": true, "resource_uri": "%s/public", "roles": [%q]`, w.path(), role)
	l.grant("group:support", w.path(), role)
	w.addPeople(&l)
	w.addFolders(&l)
	for i := range workspaceDocs * w.size {
		l.grant(w.user(i%(workspaceUsers*w.size)), w.doc(i), []string{role, w.role()}[i%2])
	}
	return l
}

func (w workspace) addPeople(l *changeList) {
	l.add("create_scoped_group", `"scope": %q, "name": "group:staff"`, w.path())
	l.add("add_members", `"name": %q, "members": ["sue"]`, w.staff()) // she is in every workspace
	l.grant(w.staff(), w.folder(0), role)
	for i := range workspaceTeams * w.size {
		name, _, _ := strings.Cut(w.team(i), "@")
		l.add("create_scoped_group", `"scope": %q, "name": %q`, w.path(), name)
		l.grant(w.team(i), w.folder(4*i+3), w.role())
	}
	for i := range workspaceUsers * w.size {
		l.give("add_members", `"name": %q, "members": [%q]`, w.team(i/4), w.user(i))
		l.give("add_members", `"name": %q, "members": [%q]`, w.staff(), w.user(i))
		l.add("set_principal_name", `"principal_id": %q, "display_name": "Person %d of %d."`, w.user(i), i, w.number)
		switch i % workspaceUsers {
		case 18:
			l.add("stop_on_resource", `"principal_id": %q, "resource_uri": %q`, w.user(i), w.folder(i))
		case 19:
			l.add("stop_principal", `"principal_id": %q`, w.user(i))
		}
	}
}

// addFolders adds a tree, of whose links one in ten has limits.
func (w workspace) addFolders(l *changeList) {
	for i := 1; i < workspaceFolders*w.size; i++ {
		folder, parent := w.folder(i), w.folder((i-1)/3)
		l.add("set_display_name", `"resource_uri": %q, "display_name": "Folder %d."`, folder, i)
		switch i % workspaceFolders {
		case 8:
			l.add("put_link", `"resource_uri": %q, "parent_uri": %q, "up_to": %q`, folder, parent, role)
		case 9:
			l.add("put_link", `"resource_uri": %q, "parent_uri": %q, "holders_of": "pass"`, folder, parent)
			l.give("grant", `"user_id": %q, "resource_uri": %q, "permissions": ["pass"]`, w.user(i), folder)
		case 15:
			l.add("close_resource", `"resource_uri": %q`, folder)
		default:
			l.add("link_resource", `"resource_uri": %q, "parent_uri": %q`, folder, parent)
		}
	}
}
