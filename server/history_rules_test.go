package server

import (
	"context"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/proto/reason"
)

func TestHistoryFindsStopsAndRequirements(t *testing.T) {
	t.Parallel()
	type filter = historyv1.ListEventsRequest
	for _, c := range []struct {
		filter *filter
		story  string
	}{
		{&filter{ResourceUri: "/w/1"}, "*stop-on a /w; *stop-on b /w/1/x; stop-on all /w/2; *link /w/1 /p/q; *stop-on a /p; stop a"},
		{&filter{PrincipalId: "a"}, "*stop-on a /w; stop-on b /w; *stop-on all /x read; *start-on all /x"},
		{&filter{PrincipalId: "a", ResourceUri: "/w/1"}, "*stop-on all /w; stop-on all /w/2; stop-on b /w/1; stop-on a /w/2; *stop-on a /w/1"},
		{&filter{Permission: "p"}, "*create-permission p; *stop-on a /w read,p; stop-on a /x read; stop-on a /y; *require read p; reserve read; *unrequire read p"},
	} {
		s := newStory(t, fsm.MaxLevel)
		s.tell(c.story)
		c.filter.ProjectName = project
		if s.wantMarked(s.events(s.ctx, c.filter)); c.filter.Permission != "" {
			c.filter.Permission = s.permissionID(c.filter.Permission).String()
			s.wantMarked(s.events(s.ctx, c.filter))
		}
	}
}

func TestTenantsSeeTheStopsThatApplyToThem(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	team := s.folderKey("/w/team")
	s.tell("*stop-on a /w/team/x; *stop-on all /w/team read; *stop-on all /w; *stop-on b /w; stop-on a /w/other; stop-on all /w/teams")
	s.wantMarked(s.events(team.ctx, &historyv1.ListEventsRequest{ProjectName: project, ResourceUri: "/w/team"}))
	s.wantMarked(s.events(team.ctx, &historyv1.ListEventsRequest{ProjectName: project}))
}

func TestWatchesNoticeRequiredPermissions(t *testing.T) {
	t.Parallel()
	const permissions = "create-permission p; create-permission q; create-permission other"
	ofPermission := []string{
		"give a /x p; *give a /x read", "*require read p", "give a /x q; *take a /x p", "*create-role planned p", "*require p q /w/*",
		"stop-on a /x other; *stop-on a /x q", "give a /y other; *give a /y q", "*stop-on all /y", "reserve other; *reserve q", "*unrequire p q /w/*",
		"take a /y q; *give a /y p",
	}
	for name, steps := range map[string][]string{
		"name": ofPermission, "id": ofPermission,
		"resource": {
			"*require read p /w/*", "give a /w/2 p; *give a /w/1 p", "*close /w/1/doc", "*link /w/1 /org/7", "give b /org/7 p; *give a /org/7 p",
			"stop-on a /org/8; *stop-on a /org", "stop-on b /w; stop-on all /w/2; *stop-on all /w p", "*stop-on a /w/1/doc/page", "*stop-on agent:x /w/1",
		},
	} {
		s := newStory(t, fsm.MaxLevel)
		s.tell(permissions)
		req := map[string]*historyv1.WatchEventsRequest{
			"name": {Permission: "read"}, "id": {Permission: s.permissionID("read").String()}, "resource": {ResourceUri: "/w/1/doc", PrincipalId: "a"},
		}[name]
		ctx, cancel := context.WithCancel(s.ctx)
		stream, _ := s.watch(ctx, req)
		var heard []*historyv1.Event
		for _, lines := range steps {
			after := s.currentToken()
			s.tell(lines)
			got, err := next(stream, 1)
			if err != nil {
				t.Fatalf("%s: %v", lines, err)
			}
			heard = append(heard, got...)
			if resp, err := s.awaitChange(s.ctx, after, 1); err != nil || !resp.Changed {
				t.Errorf("AwaitChange misses %s: %v", lines, err)
			}
		}
		cancel()
		s.wantMarked(heard)
	}
}

func TestUnchangedSinceWithRules(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ change, harmless, conflicting string }{
		{"give a /x p", "stop-on b /x", "stop-on a /y"},
		{"give a /x p", "require read q", "require p q"},
		{"stop-on a /x p", "give b /x p", "reserve p"},
		{"start-on all /z", "stop-on a /z", "stop-on all /z p"},
		{"require read p", "reserve q", "require p q"},
		{"rename-permission p r", "require read p", "require p q"}, // like a grant, a requirement refers to the ID
	} {
		s := newStory(t, fsm.MaxLevel)
		s.tell("create-permission p; create-permission q; stop-on all /z")
		condition := &changesv1.Condition{Condition: &changesv1.Condition_UnchangedSince{UnchangedSince: s.currentToken()}}
		for _, step := range [][2]string{{c.harmless, ""}, {c.conflicting, "CHANGED_SINCE"}} {
			s.tell(step[0])
			_, err := changesv1.NewChangesServiceClient(s.conn).Apply(s.ctx, &changesv1.ApplyRequest{
				ProjectName: project, DryRun: true, Changes: []*changesv1.Change{{Change: &changesv1.Change_Require{Require: condition}}, s.make(strings.Fields(c.change))},
			})
			if reason.Of(err) != step[1] {
				t.Errorf("%q after %q: %v, want %q", c.change, step[0], err, step[1])
			}
		}
	}
}

// The line with a star, if there is one, took a's permission to read /w/1/doc.
func TestWhatTookAccessWithRules(t *testing.T) {
	t.Parallel()
	for _, lines := range []string{
		"grant a /w; *require read p; require read q; rename-permission p r",
		"grant a /w; require read p; unrequire read p; *require read p",
		"grant a /w; give a /w p; require read p; *require p q /w/*",
		"grant a /w; require p q; give a /w p; *require read p",
		"grant a /w; give a /w p; take a /w p; *require read p",
		"grant a /w; give a /w p; require read p; take a /w p; require read q",
		"require read p; grant a /w",
		"link /w/1 /f; stop-on a /f; grant a /f; grant a /w; *revoke a /w; revoke a /f",
		"link /w/1 /f; grant a /f; grant a /w; revoke a /w; *unlink /w/1 /f; stop-on all /f read",
		"link /w/1 /f; grant a /f; stop-on a /f; start-on a /f; *revoke a /f",
	} {
		s := newStory(t, fsm.MaxLevel)
		s.tell("create-permission p; create-permission q; " + lines)
		resp := do(s.apiClient, accessv1.NewAccessServiceClient(s.conn).Explain,
			&accessv1.ExplainRequest{ProjectName: project, PrincipalId: "a", Permission: "read", ResourceUri: "/w/1/doc"})
		if got, want := resp.Denial.GetRevoked().GetRevision(), append(s.marked, 0)[0]; resp.Allowed || got != want {
			t.Errorf("%s: the denial names revision %d, want %d of %v", lines, got, want, s.revisions)
		}
	}
}
