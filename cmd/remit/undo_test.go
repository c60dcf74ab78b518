package main

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/cmd/remit/cli"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// revocations are an event that took many grants from somebody.
func revocations(t *testing.T, n int) *historyv1.Event {
	event := &historyv1.Event{Revision: 7, Time: timestampOf(t, "2026-12-01T10:00:00Z"), Call: "RemovePrincipal", KeyName: "bot"}
	for i := range n {
		event.Changes = append(event.Changes, &historyv1.Change{
			Action: historyv1.Action_REVOKED, Type: historyv1.RecordType_GRANT, ProjectName: "production", PrincipalId: "hugo",
			ResourceUri: fmt.Sprint("/", i), Roles: []*historyv1.NamedRecord{{Name: "editor"}},
		})
	}
	return event
}

func TestUndoSays(t *testing.T) {
	f := startFake(t)
	conflict := []*changesv1.Conflict{{Revision: 7, Message: "what was done to group:team cannot be undone"}}
	one, many := []*historyv1.Event{revocations(t, 1)}, []*historyv1.Event{revocations(t, 1000)}
	for _, c := range []struct {
		name, command  string
		answer         *changesv1.UndoResponse
		code           int
		stdout, stderr string
	}{
		{"undone before", "undo 7 --yes", &changesv1.UndoResponse{}, cli.ExitOK, "there is nothing to undo: that is undone already\n", ""},
		{"undone before, tried", "undo 7 --dry-run", &changesv1.UndoResponse{Effect: &changesv1.Effect{}}, cli.ExitOK, "there is nothing to undo: that is undone already\n", ""},
		{
			"a wrong name", "undo --by bto --since 2026-12-01 --dry-run", &changesv1.UndoResponse{}, cli.ExitOK,
			"there is nothing to undo: key bto changed nothing since 2026-12-01T00:00:00Z that still holds. Is the name right?\n", "",
		},
		{
			"a conflict", "undo 7 --yes", &changesv1.UndoResponse{Conflicts: conflict}, cli.ExitError, "",
			"remit: 1 change cannot be undone, so nothing changed; first, of revision 7: what was done to group:team cannot be undone\n" +
				"hint: --skip-conflicts undoes the rest; --dry-run shows all\n",
		},
		{
			"a conflict, tried", "undo 7 --dry-run", &changesv1.UndoResponse{Conflicts: conflict}, cli.ExitOK,
			"not undone, of revision 7: what was done to group:team cannot be undone\n", "",
		},
		{
			"nobody agreed", "undo 7", &changesv1.UndoResponse{Undone: one, Effect: &changesv1.Effect{Gaining: 1}}, cli.ExitError, "",
			"2026-12-01T10:00:00Z   bot: revoked role editor from hugo on /0\n1 principal gains access\n" +
				"remit: not confirmed, so nothing changed: this undoes 1 call: 1 principal gains access\nhint: --yes undoes without asking\n",
		},
	} {
		f.undone = c.answer
		if got, want := remit(t, strings.Fields(c.command)...), (outcome{c.code, c.stdout, c.stderr}); got != want {
			t.Errorf("%s:\n%+v, want\n%+v", c.name, got, want)
		}
	}
	f.undone = &changesv1.UndoResponse{Undone: many}
	got := remit(t, "undo", "7", "--yes")
	if lines := strings.Split(got.stdout, "\n"); len(lines) != 22 || lines[20] != "undone: … and 980 more changes of this call: -o json has all" {
		t.Errorf("of many changes, it says %+v", got)
	}
}

// Somebody can undo more than one call does.
func TestUndoInParts(t *testing.T) {
	f := startFake(t)
	first, second := revocations(t, 1), revocations(t, 1)
	first.Revision = 9
	effect := &changesv1.Effect{Gaining: 1, More: true}
	f.undone = &changesv1.UndoResponse{Undone: []*historyv1.Event{first, second}, Effect: effect, NextCursor: "next"}
	f.undoneNext = &changesv1.UndoResponse{Undone: []*historyv1.Event{second}, Token: "t9"}
	line := "2026-12-01T10:00:00Z   bot: revoked role editor from hugo on /0\n"
	fails(t, line+line+"at least 1 principal gains access\nremit: not confirmed, so nothing changed: "+
		"this undoes 2 calls and more, in parts, the latest first: at least 1 principal gains access\nhint: --yes undoes without asking\n", "undo", "7")
	f.requests = nil
	prints(t, "undone: "+line+"undone: "+line, "undo", "7", "--yes")
	var calls []*changesv1.UndoRequest
	for _, request := range f.requests {
		if r, ok := request.(*changesv1.UndoRequest); ok && !r.DryRun {
			calls = append(calls, r)
		}
	}
	if len(calls) != 2 || !calls[0].InParts || calls[1].Cursor != "next" || calls[0].Operation == "" || calls[0].Operation != calls[1].Operation {
		t.Errorf("it sends %v", calls)
	}
}

func TestRemovalSays(t *testing.T) {
	f := startFake(t)
	f.effect = &changesv1.Effect{Losing: 1, Differences: []*changesv1.Difference{{PrincipalId: "anna", Permission: "b", ResourceUri: "/x"}}}
	principal := func(n int32) *changesv1.Result {
		return &changesv1.Result{Result: &changesv1.Result_RemovePrincipal{RemovePrincipal: &changesv1.RemovePrincipalResponse{Removed: proto.Int32(n)}}}
	}
	resource := func(n int32) *changesv1.Result {
		return &changesv1.Result{Result: &changesv1.Result_MoveResource{MoveResource: &changesv1.MoveResourceResponse{Moved: proto.Int32(n)}}}
	}
	for _, c := range []struct {
		command string
		gone    *changesv1.Result
		says    string
	}{
		{"principal remove anna --yes", principal(0), "anna has no grants and is in no group: nothing changed. Is the name right?"},
		{"principal remove anna --yes", principal(1), "ended 1 grant or membership of anna"},
		{"principal remove anna --yes", principal(2), "ended 2 grants and memberships of anna"},
		{"resource move /a /b --yes", resource(0), "nobody has grants on /a or below it: nothing changed. Is the path right?"},
		{"resource move /a /b --yes", resource(1), "moved 1 grant on /a and below it"},
	} {
		f.gone = c.gone
		prints(t, c.says+"\n", strings.Fields(c.command)...)
	}
	first := principal(1000)
	first.GetRemovePrincipal().More = true
	for output, says := range map[string]string{"": "ended 1002 grants and memberships of anna", " -o json": `"removed": 1002`} { // in two calls
		f.going, f.gone = []*changesv1.Result{first}, principal(2)
		if got := remit(t, strings.Fields("principal remove anna --yes"+output)...); !strings.Contains(got.stdout, says) {
			t.Errorf("with %q, it says %q", output, got.stdout)
		}
	}
	for command, verb := range map[string]string{"principal remove anna": "removes", "resource move /a /b": "moves"} {
		fails(t, "  anna loses b on /x\nremit: not confirmed, so nothing changed: this takes effect at once: 1 principal loses access\n"+
			"hint: --yes "+verb+" without asking\n", strings.Fields(command)...)
	}
}

// What a key did elsewhere, and with keys that it created, is not undone with the rest.
func TestUndoSaysWhatIsLeft(t *testing.T) {
	f := startFake(t)
	stage(t, "key create bot", "key create spare", "key create second --project remit", "key create third",
		"project create staging", "key create fourth --project staging")
	created := func(revision uint64, id, name, project string) *historyv1.Event {
		return &historyv1.Event{Revision: revision, Time: timestampOf(t, "2026-12-01T10:00:00Z"), Call: "CreateAPIKey", KeyId: "id-1", KeyName: "bot", Changes: []*historyv1.Change{
			{Action: historyv1.Action_CREATED, Type: historyv1.RecordType_API_KEY, ProjectName: project, Id: id, Record: &historyv1.Record{Name: name}},
			{Action: historyv1.Action_GRANTED, Type: historyv1.RecordType_GRANT, ProjectName: "remit", PrincipalId: "key:" + id, ResourceUri: "/organisation/org"},
		}}
	}
	here := created(7, "id-2", "spare", "production")
	f.history.pages = [][]*historyv1.Event{{here, created(8, "id-3", "second", "remit")}, {created(9, "id-4", "third", "production"), created(10, "id-5", "fourth", "staging")}}
	f.undone = &changesv1.UndoResponse{Undone: []*historyv1.Event{here}, Conflicts: []*changesv1.Conflict{{Revision: 9, Message: "it is the last one"}}}
	const since = " --since 2026-12-01T00:00:00Z\n"
	for flag, verb := range map[string]string{"--dry-run": "would be", "--yes": "is"} {
		got := remit(t, "undo", "--by", "bot", "--since", "2026-12-01", "--skip-conflicts", flag)
		want := "key spare, which bot created, " + verb + " invalidated\n" +
			"key second, which bot created, still works: remit admin key invalidate id-3\n" +
			"key third, which bot created, still works: remit key invalidate id-4\n" +
			"key fourth, which bot created, still works: remit key invalidate id-5 --project staging\n" +
			"key bot still works: remit key invalidate id-1\n" +
			"key spare changed something, too: remit undo --by id-2" + since + // the fake node does not filter
			"key second changed something, too: remit undo --by id-3" + since +
			"key third changed something, too: remit undo --by id-4" + since +
			"key fourth changed something, too: remit undo --by id-5" + since
		if got.code != cli.ExitOK || got.stderr != want {
			t.Errorf("with %s, it says\n%s\nwant\n%s", flag, got.stderr, want)
		}
	}
	stage(t, "key invalidate id-1")
	f.undone = &changesv1.UndoResponse{}
	f.history.pages = [][]*historyv1.Event{{{Revision: 7, KeyId: "id-1", KeyName: "bot", Changes: []*historyv1.Change{
		{Action: historyv1.Action_GRANTED, Type: historyv1.RecordType_GRANT, ProjectName: "remit", PrincipalId: "key:id-2"},
		{Action: historyv1.Action_CREATED, Type: historyv1.RecordType_ROLE, ProjectName: "staging", Record: &historyv1.Record{Name: "r"}},
	}}}}
	expect(t, outcome{
		cli.ExitOK, "there is nothing to undo: key bot changed nothing since 2026-12-01T00:00:00Z that still holds\n",
		"key bot also changed what other keys may do: remit undo --by bot" + strings.TrimSuffix(since, "\n") + " --project remit\n" +
			"key bot also changed project staging: remit undo --by bot" + strings.TrimSuffix(since, "\n") + " --project staging\n",
	}, "undo", "--by", "bot", "--since", "2026-12-01")
	f.refuses = func(request any) error {
		if _, ok := request.(*organisationv1.ListAPIKeysRequest); ok {
			return missing("apiKeys.list", "/organisation/org")
		}
		return nil
	}
	if got := remit(t, "undo", "--by", "bot", "--since", "2026-12-01"); !strings.HasSuffix(got.stderr, "there may be more: remit history --by bot"+since) {
		t.Errorf("it does not say that it could not look at the keys: %+v", got)
	}
}

// Who leaves a project may be in others, too.
func TestRemovalNamesOtherProjects(t *testing.T) {
	f := startFake(t)
	stage(t, "permission create a", "grant anna --permission a --on /x", "project create staging", "group create team ben")
	f.gone = &changesv1.Result{Result: &changesv1.Result_RemovePrincipal{RemovePrincipal: &changesv1.RemovePrincipalResponse{Removed: proto.Int32(2)}}}
	for principal, says := range map[string]string{ // the fake node has the same grants in all projects
		"anna": "anna is also in project staging: remit principal remove anna --project staging\n",
		"ben":  "ben is also in project staging: remit principal remove ben --project staging\n",
		"carl": "",
	} {
		expect(t, outcome{cli.ExitOK, "ended 2 grants and memberships of " + principal + "\n", says}, "principal", "remove", principal, "--yes")
	}
	if got := remit(t, "principal", "remove", "anna", "--yes", "-o", "json"); got.stderr != "" {
		t.Errorf("a script reads %+v", got)
	}
}

// The conflicts of all parts are known before the first is written. What the history has lost fails the command, skipped or not.
func TestUndoFinishesOrFails(t *testing.T) {
	f := startFake(t)
	writes := func() (n int) {
		for _, request := range f.requests {
			if r, ok := request.(*changesv1.UndoRequest); ok && !r.DryRun {
				n++
			}
		}
		return n
	}
	first := &changesv1.UndoResponse{Undone: []*historyv1.Event{revocations(t, 1)}, NextCursor: "next", NextRevision: 5}
	for _, c := range []struct {
		name, command string
		first, next   *changesv1.UndoResponse
		code, writes  int
		says          string
	}{
		{
			"a conflict in a later part", "undo 7 --yes", first,
			&changesv1.UndoResponse{Conflicts: []*changesv1.Conflict{{Revision: 5, Reason: "REMOVED_SINCE", Message: "a leaver"}}},
			cli.ExitError, 0, "so nothing changed; first, of revision 5: a leaver",
		},
		{
			"a skipped conflict", "undo 7 --yes --skip-conflicts", first,
			&changesv1.UndoResponse{Conflicts: []*changesv1.Conflict{{Revision: 5, Reason: "REMOVED_SINCE", Message: "a leaver"}}},
			cli.ExitOK, 2, "not undone, of revision 5: a leaver",
		},
		{
			"lost history", "undo 7 --yes --skip-conflicts", first,
			&changesv1.UndoResponse{Conflicts: []*changesv1.Conflict{{Revision: 5, Reason: "HISTORY_INCOMPLETE", Message: "some are gone"}}},
			cli.ExitError, 2, "the undo is incomplete: some are gone",
		},
		{
			"after an interruption", "undo 7 --yes", &changesv1.UndoResponse{NextCursor: "next", NextRevision: 7},
			&changesv1.UndoResponse{Undone: first.Undone}, cli.ExitOK, 2, "undone: ",
		},
		{
			"another project", "undo 7 --yes", &changesv1.UndoResponse{Undone: first.Undone, OtherProjects: []string{"staging"}}, nil,
			cli.ExitOK, 1, "remit undo 7 --project staging",
		},
	} {
		f.undone, f.undoneNext, f.requests = c.first, c.next, nil
		if got := remit(t, strings.Fields(c.command)...); got.code != c.code || writes() != c.writes || !strings.Contains(got.stdout+got.stderr, c.says) {
			t.Errorf("%s: %+v after %d writes", c.name, got, writes())
		}
	}
}
