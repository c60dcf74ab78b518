package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/internal/undo"
)

// storedLinks describes the links of the project, such as "/page>/space pass viewer 2090".
func (w *tenantWorld) storedLinks() string {
	all := w.exportAll(&changesv1.ExportRequest{LinksOnly: true, AcceptRestrictions: true}, 100).Definitions
	var links []string
	for _, link := range slices.Concat(all.Links, all.LimitedLinks) {
		text := fmt.Sprintf("%s>%s %s %s", link.ResourceUri, link.ParentUri, link.GetHoldersOf(), link.GetUpTo())
		if link.Until != nil {
			text += fmt.Sprint(" ", link.Until.AsTime().Year())
		}
		links = append(links, strings.Join(strings.Fields(text), " "))
	}
	return strings.Join(links, ", ")
}

func TestUndoLimitedLinks(t *testing.T) {
	t.Parallel()
	const (
		link         = `{"link_resource": {` + pageInSpace + `, "override_limits": true}}`
		unlink       = `{"unlink_resource": {` + pageInSpace + `}}`
		restrict     = `{"put_link": {` + forHolders + `}}`
		lift         = `{"put_link": {` + pageInSpace + `, "previous": {"parent_uri": "/space", "holders_of": "pass"}}}`
		share        = `{"put_link": {` + upToViewer + `}}`
		shareAWhile  = `{"put_link": {` + upToViewer + `}, ` + in2090 + `}`
		unshare      = `{"delete_link": {` + upToViewer + `}}`
		deleteViewer = `{"delete_role": {"id": "viewer"}}`
		createGuest  = `{"create_role": {"name": "guest", "permissions": ["read"]}}`
		createKey    = `{"create_permission": {"name": "key"}}`
		toKey        = `{"put_link": {` + pageInSpace + `, "holders_of": "key", "previous": {"parent_uri": "/space"}}}`
		toGuest      = `{"put_link": {` + pageInSpace + `, "up_to": "guest", "previous": {"parent_uri": "/space"}}}`
		revokeBen    = `{"revoke": {"user_id": "ben", "roles": ["editor"], "resource_uri": "/space"}}`
		revokePass   = `{"revoke": {"user_id": "anna", "permissions": ["pass"], "resource_uri": "/page"}}`
		stopAnna     = `{"stop_on_resource": {"principal_id": "anna", "resource_uri": "/space", "permissions": ["write"]}}`
		startAnna    = `{"start_on_resource": {"principal_id": "anna", "resource_uri": "/space", "permissions": ["write"]}}`
		widenViewer  = `{"update_role": {"id": "viewer", "name": "viewer", "permissions": ["read", "write"]}}`
		editViewer   = `{"update_role": {"id": "viewer", "name": "viewer", "description": "new", "permissions": ["read", "write"]}}`

		annaEdits = "anna:read anna:write"
		bothRead  = "anna:read ben:read"
		bothEdit  = "anna:read anna:write ben:read ben:write"
	)
	for _, c := range []struct {
		name                     string
		steps                    []string // those that start with * are undone
		conflicts, links, access string
	}{
		{"a restriction is lifted", []string{restrict, "*" + lift}, "", "/page>/space pass", annaEdits},
		{"several are unlinked", []string{restrict, shareAWhile, "*" + unlink}, "", "/page>/space viewer 2090, /page>/space pass", annaEdits + " ben:read"},
		{"one of several is added", []string{restrict, "*" + share}, "", "/page>/space pass", annaEdits},
		{"a plain one is added", []string{share, "*" + link}, "", "/page>/space viewer", bothRead},
		{"made permanent", []string{shareAWhile, "*" + share}, "", "/page>/space viewer 2090", bothRead},
		{"made to expire", []string{link, `*{"delete_link": {` + pageInSpace + `}, ` + in2090 + `}`}, "", "/page>/space", bothEdit},
		{"replaced by one that expires", []string{share, `*{"put_link": {` + forHolders + `, "previous": {"parent_uri": "/space", "up_to": "viewer"}}, ` + in2090 + `}`},
			"", "/page>/space viewer", bothRead},
		{"the parent is removed", []string{restrict, `*{"remove_resource": {"resource_uri": "/space"}}`}, "", "/page>/space pass", annaEdits},
		{"unlinked since, in vain", []string{share, "*" + unshare, unlink}, "CHANGED_SINCE", "", ""},
		{"that is undone too", []string{share, "*" + unshare, "*" + unlink}, "", "/page>/space viewer", bothRead},
		{"restricted since", []string{link, "*" + unlink, restrict}, "CHANGED_SINCE", "/page>/space pass", annaEdits},
		{"moved, and restricted at the old parent", []string{
			link, `*{"link_resource": {"resource_uri": "/page", "parent_uri": "/other", "previous_parent_uri": "/space"}}`, restrict,
		}, "CHANGED_SINCE", "/page>/other, /page>/space pass", annaEdits},

		{"its role is deleted", []string{share, "*" + deleteViewer}, "", "/page>/space viewer", bothRead},
		{"its role is deleted since", []string{share, "*" + unshare, deleteViewer}, "REMOVED_SINCE", "", ""},
		{"its pass is deleted since", []string{restrict, "*" + unlink, `{"delete_permission": {"name": "pass"}}`}, "REMOVED_SINCE", "", ""},
		{"it returns with its role", []string{share, "*" + unshare, "*" + deleteViewer}, "", "/page>/space viewer", bothRead},
		{"it returns with its pass", []string{restrict, "*" + unlink, `*{"delete_permission": {"name": "pass"}}`}, "", "/page>/space pass", annaEdits},
		{"it was unlinked while its role was deleted", []string{share, "*" + deleteViewer, "*" + unlink}, "", "/page>/space viewer", bothRead},
		{"its role stays deleted", []string{share, restrict, deleteViewer, "*" + unlink}, "", "/page>/space pass", annaEdits},
		{"only its role returns", []string{"*" + share, "*" + deleteViewer}, "", "", ""},
		{"only its role returns, and its pass is new", []string{
			"*" + createKey, `*{"put_link": {` + upToViewer + `, "holders_of": "key"}}`, "*" + deleteViewer,
		}, "", "", ""},
		{"its expiry returns with its role", []string{shareAWhile, "*" + share, "*" + deleteViewer}, "", "/page>/space viewer 2090", bothRead},
		{"its pass is new", []string{link, "*" + createKey, "*" + toKey}, "", "/page>/space", bothEdit},
		{"its role is new", []string{link, "*" + createGuest, "*" + toGuest}, "", "/page>/space", bothEdit},
		{"its role is new and deleted", []string{link, "*" + createGuest, "*" + toGuest, `*{"delete_role": {"id": "guest"}}`}, "", "/page>/space", bothEdit},
		{"a new pass is in use", []string{link, "*" + createKey, toKey}, "IN_USE", "/page>/space key", ""},
		{"a new role is in use", []string{link, "*" + createGuest, toGuest}, "IN_USE", "/page>/space guest", bothRead},

		{"a restriction stays lifted", []string{restrict, "*" + revokeBen, "*" + lift, link}, "CHANGED_SINCE CHANGED_SINCE", "/page>/space", annaEdits},
		{"a stop stays lifted, so the pass stays revoked", []string{restrict, stopAnna, "*" + revokePass, "*" + startAnna, startAnna},
			"CHANGED_SINCE CHANGED_SINCE", "/page>/space pass", ""},
		{"a role stays wider, so its link stays removed", []string{share, "*" + unshare, "*" + widenViewer, editViewer}, "CHANGED_SINCE CHANGED_SINCE", "", ""},
		{"a role stays wider, so a grant behind it stays revoked", []string{share, "*" + revokeBen, "*" + widenViewer, editViewer},
			"CHANGED_SINCE CHANGED_SINCE", "/page>/space viewer", annaEdits},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newLimitedWiki(newNode(t).ready().client("local"))
			request := &changesv1.UndoRequest{ProjectName: project, SkipConflicts: true}
			for _, step := range c.steps {
				change, isSelected := strings.CutPrefix(step, "*")
				w.applyJSON(change)
				if isSelected {
					request.Revisions = append(request.Revisions, w.store.State().Revision)
				}
			}
			resp := do(w.apiClient, changesv1.NewChangesServiceClient(w.conn).Undo, request)
			var reasons []string
			for _, conflict := range resp.Conflicts {
				reasons = append(reasons, conflict.Reason)
			}
			if got := w.storedLinks(); got != c.links || strings.Join(reasons, " ") != c.conflicts {
				t.Errorf("it leaves %q with the conflicts %v, want %q with %q", got, resp.Conflicts, c.links, c.conflicts)
			}
			w.wantAccess(c.access)
		})
	}
}

var limitedResources = []string{"/child", "/page", "/space", "/team"}

// randomLimitedChange returns a change of the wiki, which may be invalid. With all, it can also expire, delete and remove.
func randomLimitedChange(r *rand.Rand, all bool) string {
	pick := func(texts ...string) string { return texts[r.IntN(len(texts))] }
	limits := func() string {
		return pick("", `, "holders_of": "pass"`) + pick("", "", `, "up_to": "viewer"`, `, "up_to": "viewer"`, `, "up_to": "editor"`)
	}
	child := r.IntN(2)
	parent := limitedResources[child+1+r.IntN(1+child)]
	ends := fmt.Sprintf(`"resource_uri": %q, "parent_uri": %q`, limitedResources[child], parent)
	who, until, kinds := pick("anna", "anna", "group:hr"), "", 14
	if all {
		until, kinds = pick("", "", ", "+in2090, `, "until": "2080-01-01T00:00:00Z"`), 18
	}
	switch r.IntN(kinds) {
	case 0, 1, 2:
		return `{"put_link": {` + ends + limits() + `}` + until + `}`
	case 3, 4:
		return `{"put_link": {` + ends + limits() + `, "previous": {"parent_uri": "` + pick(parent, parent, "/space") + `"` + limits() + `}}` + until + `}`
	case 5:
		return `{"delete_link": {` + ends + limits() + `}` + until + `}`
	case 6:
		return `{"unlink_resource": {` + ends + pick("", "", `, "keep_limited": true`) + `}}`
	case 7, 8:
		return fmt.Sprintf(`{%q: {"user_id": %q, "permissions": ["pass"], "resource_uri": %q}}`, pick("grant", "revoke"), who, limitedResources[child])
	case 9, 10:
		return fmt.Sprintf(`{%q: {"user_id": %q, "roles": ["editor"], "resource_uri": %q}}`, pick("grant", "revoke"), who, pick("/space", "/team"))
	case 11:
		return fmt.Sprintf(`{%q: {"name": "group:hr", "members": ["anna"]}}`, pick("add_members", "remove_members"))
	case 12, 13:
		return `{"update_role": {"id": "viewer", "name": "viewer", "permissions": [` + pick(`"read"`, `"read"`, `"write"`, `"read", "write"`) + `]}}`
	case 14:
		return pick(`{"delete_role": {"id": "viewer"}}`, `{"delete_permission": {"name": "pass"}}`)
	case 15, 16:
		return pick(`{"create_role": {"name": "viewer", "permissions": ["read"]}}`, `{"create_permission": {"name": "pass"}}`)
	}
	return `{"remove_resource": {"resource_uri": "` + parent + `"}}`
}

// allowedInWiki returns the checks that pass.
func (w *tenantWorld) allowedInWiki() (allowed []string) {
	p := w.view().Project
	for _, user := range []string{"anna", "ben"} {
		for _, uri := range limitedResources {
			for _, permission := range []string{"read", "write"} {
				if decision, _ := p.Check(user, []string{uri}, []string{permission}); decision.Passed {
					allowed = append(allowed, user+" "+permission+" "+uri)
				}
			}
		}
	}
	return allowed
}

// Undoing random changes restores the export and all checks. Between its parts, nobody has access that they have neither before nor after.
func TestUndoOfRandomLimitedLinks(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testsize.Of(60, 1000)) {
		w, r := newLimitedWiki(newNode(t).ready().client("local")), rand.New(rand.NewPCG(seed, 3))
		w.applyJSON(`{"create_group": {"name": "group:hr"}}`)
		var story []string
		change := func(count int) {
			for range count {
				next := randomLimitedChange(r, true)
				if _, err := w.send(w.ctx, "ChangesService/Apply", `"changes": [`+next+`]`); err == nil {
					story = append(story, fmt.Sprint(w.store.State().Revision, " ", next))
				}
			}
		}
		export := func() *changesv1.ExportResponse {
			all := w.exportAll(&changesv1.ExportRequest{WithDefinitions: true, AcceptRestrictions: true, WithRules: true}, 100)
			return &changesv1.ExportResponse{Rows: all.Rows, Definitions: all.Definitions}
		}
		change(20)
		start, wantExport, wantAllowed := w.store.State().Revision, export(), w.allowedInWiki()
		change(1 + r.IntN(20))
		request := &changesv1.UndoRequest{ProjectName: project, Revisions: append(w.revisionsAfter(start), w.noOpsAfter(start)...), InParts: true}
		if len(request.Revisions) == 0 {
			continue
		}
		fail := func(format string, values ...any) {
			t.Fatalf("seed %d, undoing all after %d: %s\n%s", seed, start, fmt.Sprintf(format, values...), strings.Join(story, "\n"))
		}
		w.server.changesService().UndoPartSize = undo.Size{Grants: 1, Others: 1}
		mayBeAllowed := slices.Concat(wantAllowed, w.allowedInWiki())
		for isDone := false; !isDone; {
			resp, err := changesv1.NewChangesServiceClient(w.conn).Undo(w.ctx, request)
			if err != nil {
				fail("%v", err)
			}
			for _, check := range w.allowedInWiki() {
				if !slices.Contains(mayBeAllowed, check) {
					fail("between two parts, %s is allowed", check)
				}
			}
			request.Cursor, isDone = resp.NextCursor, resp.NextCursor == ""
		}
		if got := export(); !proto.Equal(got, wantExport) {
			fail("the export is\n%v, want\n%v", got, wantExport)
		}
		if got := w.allowedInWiki(); !slices.Equal(got, wantAllowed) {
			fail("the checks %q pass, want %q", got, wantAllowed)
		}
	}
}
