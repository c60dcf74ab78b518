package server

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/events"
)

// folderKey returns a key that may read and revoke the grants in one folder.
func (s *story) folderKey(uri string) caller {
	key := s.keyHolding(project, s.uri("/project/"+project+"/resource"+uri), "principal.assignment.get", "principal.assignment.delete")
	do(s.apiClient, s.GrantUserPermissionsAndRolesOnResource, grantRequest(fsm.BuiltInProject, fsm.KeyPrincipal(key.id), s.uri(""), []string{"principal.list"}))
	return key
}

func (s *story) currentToken() string { return s.server.pipeline.States.TokenOf(s.store.State()) }

// wantMarked fails unless the events are those of the lines with a star.
func (s *story) wantMarked(all []*historyv1.Event) {
	s.t.Helper()
	var got []uint64
	for _, e := range all {
		got = append(got, e.Revision)
	}
	if slices.Sort(got); !slices.Equal(got, s.marked) {
		s.t.Errorf("got the revisions %v, want %v of %v", got, s.marked, s.revisions)
	}
}

func TestHistoryFindsLinksAtEitherEnd(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	team := s.folderKey("/w/team")
	s.tell("*link /w/team/a /x; *link /y /w/team/b; *link /z /w/team; link /x /secret; link /q /w; name /x X; name /w W; *name /w/team/a A; *relink /y /w/team/b /secret")
	s.wantMarked(s.events(s.ctx, &historyv1.ListEventsRequest{ProjectName: project, ResourceUri: "/w/team"}))
	seen := s.events(team.ctx, &historyv1.ListEventsRequest{ProjectName: project})
	if s.wantMarked(seen); strings.Contains(fmt.Sprint(seen), "secret") {
		t.Errorf("the folder's key sees %v", seen)
	}
}

func TestHistoryOfAResourceHasItsAncestors(t *testing.T) {
	t.Parallel()
	w := newSharedWorld(t)
	w.shows(w.ctx, "HistoryService/ListEvents", `"resourceUri": "/ws/1/shared/doc"`, "group:secret-team", "!/ws/10/docs")
	w.shows(w.key, "HistoryService/ListEvents", `"resourceUri": "/ws/1/shared/doc"`, "/ws/10/inbox", "!secret")
}

func TestWatchFollowsLinks(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	s.tell("add-in b /other; link /w/1/f /w/1/g; link /w /top")
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	stream, _ := s.watch(ctx, &historyv1.WatchEventsRequest{ResourceUri: "/w/1", PrincipalId: "a"})
	var heard []*historyv1.Event
	for _, lines := range []string{
		"grant a /other; link /other /top; name /w/1 W; grant b /top; *grant a /top", "*link /w/1/g /x/p", "grant a /x/p/below; *grant a /*/p",
		"*link /x /y", "close /other; *close /y", "drop-in b /other; *add-in a /y", "*grant a /y", "*unlink /w/1/g /x/p", "revoke a /y; *grant a /w",
	} {
		s.tell(lines)
		got, err := next(stream, 1)
		if err != nil {
			t.Fatalf("%s: %v", lines, err)
		}
		heard = append(heard, got...)
	}
	s.wantMarked(heard)
}

func TestWatchWithTooManyAncestors(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	var links []*changesv1.Change
	for i := range events.MaxAncestors + 1 {
		links = append(links, changeWith(&changesv1.LinkResourceRequest{ResourceUri: fmt.Sprint("/w/", i), ParentUri: fmt.Sprint("/p/", i)}))
	}
	s.apply(links...)
	s.tell("link /w/last /last")
	after := s.currentToken()
	s.tell("*grant a /last; *grant a /w")
	s.wantMarked(do(s.apiClient, historyv1.NewHistoryServiceClient(s.conn).PollEvents, &historyv1.PollEventsRequest{ResourceUri: "/w", After: after}).Events)
}

func TestLinksInvalidateCachesAndNamesDoNot(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	team := s.folderKey("/team")
	for line, want := range map[string]bool{"link /x /y": true, "name /team T": false} {
		after := s.currentToken()
		s.tell(line)
		if resp, err := s.awaitChange(team.ctx, after, 1); err != nil || resp.Changed != want {
			t.Errorf("%s: %v, %v", line, resp, err)
		}
	}
}

func TestReviewedEffectsAndLinks(t *testing.T) {
	t.Parallel()
	link := &changesv1.LinkResourceRequest{ResourceUri: "/w/c", ParentUri: "/w/x/p"}
	grant := grantRequest(project, "a", "/w/p", nil, "reader")
	join := &accessv1.AddGroupMembersRequest{Name: "group:g", Members: []string{"a"}}
	open := &changesv1.OpenResourceRequest{ResourceUri: "/w/c"}
	move := &changesv1.MoveResourceRequest{ResourceUri: "/w/d/x", NewResourceUri: "/w/e/x"}
	start := &accessv1.StartPrincipalRequest{PrincipalId: "a"}
	for _, c := range []struct {
		reviewed                   proto.Message
		before, harmless, widening string
	}{
		{link, "link /w/x /top", "grant a /w; grant a /w/x/p/below; link /w/d /w/x/p; name /w/c C", "grant a /top"},
		{link, "grant group:g /w/x; add b", "drop b", "add a"},
		{link, "link /w/x /top", "link /w /root", "link /top /higher"},
		{link, "link /w/x /t/top; close /t/top", "grant a /t", "open /t/top"},
		{link, "link /d /w/c", "link /e /f", "link /e /d"},
		{grant, "link /c /w/p/x", "link /w/p/y /w/p/x; link /d /w", "link /d /c"},
		{grant, "close /c", "link /c /w/p", "open /c"},
		{join, "grant group:g /p", "link /c /q", "link /c /p"},
		{open, "close /w/c; link /w/c /p", "grant a /q", "grant a /p"},
		{open, "close /w/c", "link /w/d /p", "link /w /p"},
		{move, "grant b /w/d/x", "grant a /w; grant a /w/e/y; grant a /w/*/x", "grant a /w/e"},
		{move, "name /n N", "link /w /p; grant a /p", "grant a /w/e/x/below"},
		{move, "grant a /w/e", "grant b /w/f", "revoke a /w/e"},
		{move, "grant b /w/d/x", "grant a /w/d/y", "grant a /w/d"},
		{move, "grant group:g /w/e; add b", "drop b", "add a"},
		{move, "grant b /w/d/x", "link /w/f /p", "link /w/e /p"},
		{move, "link /w/e /p", "grant a /q", "grant a /p"},
		{move, "close /w/e", "grant a /q", "open /w/e"},
		{move, "grant b /w/d/x", "close /w/f", "close /w/e"},
		{start, "add a; stop a", "grant b /p", "grant group:g /p"},
	} {
		s := newStory(t, fsm.MaxLevel)
		s.tell(c.before)
		condition := &changesv1.Condition{Condition: &changesv1.Condition_EffectUnchangedSince{EffectUnchangedSince: s.currentToken()}}
		for _, step := range [][2]string{{c.harmless, ""}, {c.widening, "CHANGED_SINCE"}} {
			s.tell(step[0])
			_, err := changesv1.NewChangesServiceClient(s.conn).Apply(s.ctx, &changesv1.ApplyRequest{
				ProjectName: project, DryRun: true, Changes: []*changesv1.Change{{Change: &changesv1.Change_Require{Require: condition}}, changeWith(c.reviewed)},
			})
			if reason.Of(err) != step[1] {
				t.Errorf("{%v} after %q and %q: %v, want %q", c.reviewed, c.before, step[0], err, step[1])
			}
		}
	}
}

// Explain names the last change after which access ended, wherever in the hierarchy it was.
func TestWhatTookAccessAgreesThroughLinks(t *testing.T) {
	t.Parallel()
	named := map[historyv1.RecordType]int{}
	for seed := range uint64(6) {
		s, r := newStory(t, fsm.MaxLevel), rand.New(rand.NewPCG(seed, 1))
		req := &accessv1.ExplainRequest{ProjectName: project, PrincipalId: "a", Permission: "read", ResourceUri: "/c/doc"}
		if seed%2 == 1 {
			req.ResourceUri, req.Parents = "/doc", []*permissionsv1.Link{{ParentUri: "/c"}}
		}
		had, lost := false, uint64(0)
		for range 200 {
			if verbs, n := []string{"grant a", "grant a", "revoke a", "revoke a", "close", "open", "open"}, r.IntN(24); n < len(verbs) {
				s.tell(verbs[n] + []string{" /a", " /a/b", " /f"}[r.IntN(3)])
			} else if _, err := s.tryToApply(randomLink(r, s.view().Project)); err != nil {
				continue
			}
			resp := do(s.apiClient, accessv1.NewAccessServiceClient(s.conn).Explain, req)
			if had && !resp.Allowed {
				lost = s.store.State().Revision
			}
			if had = resp.Allowed; !had && resp.Denial.Revoked.GetRevision() != lost {
				t.Fatalf("seed %d: access ended at revision %d, but the denial has %v", seed, lost, resp.Denial.Revoked)
			}
			for _, c := range resp.Denial.GetRevoked().GetChanges() {
				named[c.Type]++
			}
		}
	}
	if len(named) < 3 {
		t.Errorf("want denials that name grants, links and closed resources, got %v", named)
	}
}

func TestWhatTookAccessIsRedacted(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	team := s.folderKey("/team")
	s.give(team, s.uri(""), "permission.get", "role.get")
	s.give(team, s.uri("/principal/a"), "principal.assignment.list")
	for parent, want := range map[string]bool{"/team/p": true, "/secret": false} {
		s.tell(fmt.Sprintf("grant a %s; link /team/c%[1]s %[1]s; unlink /team/c%[1]s %[1]s", parent))
		resp, err := accessv1.NewAccessServiceClient(s.conn).Explain(team.ctx, &accessv1.ExplainRequest{
			ProjectName: project, PrincipalId: "a", Permission: "read", ResourceUri: "/team/c" + parent,
		})
		if err != nil || (resp.Denial.Revoked != nil) != want {
			t.Errorf("unlinked from %s: %v, %v", parent, resp, err)
		}
	}
}
