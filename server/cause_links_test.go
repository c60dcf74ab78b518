package server

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func TestCausesWithLimitedLinks(t *testing.T) {
	t.Parallel()
	const (
		restrict     = `{"put_link": {` + forHolders + `}}`
		share        = `{"put_link": {` + upToViewer + `}}`
		revokePass   = `{"revoke": {"user_id": "anna", "permissions": ["pass"], "resource_uri": "/page"}}`
		revokeEditor = `{"revoke": {"user_id": "anna", "roles": ["editor"], "resource_uri": "/space"}}`
		expire       = "expire"
		lacksPass    = "/page inherits from /space only for holders of pass, which anna does not have there."
		lacksRead    = "/page inherits from /space at most role viewer, which does not pass on read."
		notGranted   = "anna does not have read on /child or its parent /space."
	)
	for _, c := range []struct {
		name          string
		steps         []string
		code, message string
		event         string // the action and type of the change that the cause names
	}{
		{"never had the pass", []string{revokePass, restrict}, "PASS_MISSING", lacksPass, ""},
		{"lost the pass", []string{restrict, revokePass}, "PASS_MISSING", lacksPass, "REVOKED GRANT"},
		{"restricted since", []string{
			revokePass, `{"link_resource": {` + pageInSpace + `}}`, `{"put_link": {` + forHolders + `, "previous": {"parent_uri": "/space"}}}`,
		}, "PASS_MISSING", lacksPass, "UNLINKED LINK"},
		{"left the group that has the pass", []string{
			revokePass, restrict, `{"create_group": {"name": "group:hr"}}, {"add_members": {"name": "group:hr", "members": ["anna"]}},
				{"grant": {"user_id": "group:hr", "permissions": ["pass"], "resource_uri": "/page"}}`,
			`{"remove_members": {"name": "group:hr", "members": ["anna"]}}`,
		}, "PASS_MISSING", lacksPass, "REVOKED MEMBERSHIP"},
		{"the role was narrowed", []string{share, `{"update_role": {"id": "viewer", "name": "viewer"}}`}, "ROLE_LIMIT", lacksRead, "UPDATED ROLE"},
		{"the role got a condition", []string{share, `{"set_role_conditions": {"role": "viewer", "conditions": ["floor <= 5"]}}`},
			"ROLE_LIMIT", lacksRead, "UPDATED ROLE"},
		{"the role was deleted", []string{share, `{"delete_role": {"id": "viewer"}}`},
			"ROLE_DELETED", "anna had read through role viewer, which was deleted.", "DELETED ROLE"},
		{"the link expired", []string{`{"put_link": {` + upToViewer + `}, ` + in2090 + `}`, expire},
			"LINK_EXPIRED", "anna had read through /space, whose link from /page expired at 2090-01-01T00:00:00Z.", "UNLINKED LIMITED_LINK"},
		{"the link was deleted", []string{share, `{"delete_link": {` + upToViewer + `}}`},
			"UNLINKED", "anna had read through /space, from which /page was unlinked.", "UNLINKED LIMITED_LINK"},
		{"revoked behind a link that works", []string{restrict, revokeEditor},
			"GRANT_REVOKED", "The grant of role editor on /space to anna was revoked.", "REVOKED GRANT"},
		{"revoked behind a link that blocks", []string{revokePass, restrict, revokeEditor}, "NOT_GRANTED", notGranted, ""},
		{"lost both", []string{restrict, revokeEditor, revokePass}, "NOT_GRANTED", notGranted, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newLimitedWiki(newNode(t).ready().client("local"))
			w.applyJSON(`{"link_resource": {"resource_uri": "/child", "parent_uri": "/page"}}`)
			for _, step := range c.steps {
				if step == expire {
					w.log.put(t, &fsm.EndAccess{Scope: w.scope(), Time: time.Date(2091, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()})
				} else {
					w.applyJSON(step)
				}
			}
			resp := w.explainJSON(`"principal_id": "anna", "permission": "read", "resource_uri": "/child", "values": {"floor": "1"}`)
			cause, event := resp.GetCause(), ""
			for _, change := range cause.GetFacts().GetEvent().GetChanges() {
				event = fmt.Sprint(change.Action, " ", change.Type)
			}
			if cause.GetCode() != c.code || cause.GetMessage() != c.message || event != c.event {
				t.Fatalf("the cause is %v, want %+v", cause, c)
			}
			blocking, isBlocked := resp.Denial.BlockingLink, c.code == "PASS_MISSING" || c.code == "ROLE_LIMIT"
			if isBlocked != (resp.Denial.Reason == accessv1.DenialReason_LINK_LIMITED) || isBlocked != (blocking != nil) {
				t.Fatalf("the denial is %v", resp.Denial)
			}
			if isBlocked && (blocking.Link.ResourceUri != "/page" || blocking.Source.GetResourceUri() != "/space" || cause.Facts.On != "/page" || cause.Remedy != "") {
				t.Errorf("the denial is %v", resp.Denial)
			}
		})
	}
}

// Explain names the last change after which access ended, also if that changed a pass or the role of a link.
func TestWhatTookAccessAgreesThroughLimitedLinks(t *testing.T) {
	t.Parallel()
	codes := map[string]int{}
	for seed := range uint64(testsize.Of(6, 60)) {
		w, r := newLimitedWiki(newNode(t).ready().client("local")), rand.New(rand.NewPCG(seed, 2))
		w.applyJSON(`{"create_group": {"name": "group:hr"}}`)
		request := &accessv1.ExplainRequest{ProjectName: project, PrincipalId: "anna", Permission: "read", ResourceUri: "/child"}
		had, lost := false, uint64(0)
		var story []string
		for range 150 {
			change := randomLimitedChange(r, false)
			if _, err := w.send(w.ctx, "ChangesService/Apply", `"changes": [`+change+`]`); err != nil {
				continue
			}
			story = append(story, fmt.Sprint(w.store.State().Revision, " ", change))
			resp := w.explainInTime(request)
			if had && !resp.Allowed {
				lost = w.store.State().Revision
			}
			had = resp.Allowed
			if !had && resp.Denial.Revoked.GetRevision() != lost {
				t.Fatalf("seed %d: access ended at revision %d, but the denial has %v after\n%s", seed, lost, resp.Denial.Revoked, strings.Join(story, "\n"))
			}
			if resp.Cause.GetFacts().GetEvent() != nil {
				codes[resp.Cause.Code]++
			}
		}
	}
	if codes["PASS_MISSING"] == 0 || codes["ROLE_LIMIT"] == 0 || codes["UNLINKED"] == 0 || codes["GRANT_REVOKED"] == 0 {
		t.Errorf("too few kinds of causes have an event: %v", codes)
	}
}
