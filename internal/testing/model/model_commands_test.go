package model_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/internal/testing/model"
)

// This file has the steps of TestModel_Long that change a project directly.

// A modelChange is a command that is in the history.
type modelChange struct {
	number        int
	revision      uint64
	time          time.Time
	isBots        bool // it was made with the second key
	operation     string
	before, after model.State
}

// change runs a command that has to lead to a state. Some are run with the second key.
func (r *modelRun) change(name string, action model.Action, next model.State, format string, args ...any) clitest.Outcome {
	r.t.Helper()
	changes := !maps.Equal(next, r.project.State)
	if r.oneIn(3) && changes {
		format += " --key " + r.botKey
	}
	got := r.run(cli.ExitOK, format, args...)
	r.compare(modelProject, next)
	if changes {
		r.cover(name)
		r.record(action, next)
	} else {
		r.recordFinal(action, next) // it counts although it found nothing
	}
	return got
}

// recordFinal adds to the model what cannot be undone.
func (r *modelRun) recordFinal(action model.Action, next model.State) {
	r.lastFinal = r.nextNumber()
	r.project.Record(r.lastFinal, action, next)
}

// record adds the last command to the model and its history.
func (r *modelRun) record(action model.Action, next model.State) {
	number, before := r.nextNumber(), r.project.State
	r.project.Record(number, action, next)
	r.noteChange(number, before)
}

func (r *modelRun) noteChange(number int, before model.State) {
	event := r.lastEvent()
	if n := len(r.changes); event == nil || n > 0 && r.changes[n-1].revision == event.Revision {
		r.failf("the history has no event for the last command")
	}
	r.log[len(r.log)-1] += fmt.Sprint("  # revision ", event.Revision)
	r.changes = append(r.changes, modelChange{number, event.Revision, event.Time.AsTime(), event.KeyName == modelBot, event.Operation, before, r.project.State})
}

// edit is change for a command that only edits items.
func (r *modelRun) edit(name string, next model.State, format string, args ...any) clitest.Outcome {
	r.t.Helper()
	return r.change(name, model.Action{}, next, format, args...)
}

// set is change for a command that names an item, and gives it a value.
func (r *modelRun) set(name string, i model.Item, value model.Expiry, format string, args ...any) {
	r.t.Helper()
	r.change(name, model.Action{Names: []model.Item{i}}, r.project.State.Set(i, value), format, args...)
}

// rejected runs a command that has to fail, and change nothing.
func (r *modelRun) rejected(format string, args ...any) {
	r.t.Helper()
	r.run(cli.ExitError, format, args...)
	r.compare(modelProject, r.project.State)
}

func holderArg(who string) string {
	if who == model.Everyone {
		return "--everyone"
	}
	return who
}

func grantArgs(g model.Item) string {
	return fmt.Sprintf("%s --%s %s --on %s", holderArg(g.Who), grantedKind(g), g.What, g.Path)
}

func expiryFlag(flag string, expiry model.Expiry) string {
	if expiry == model.Never || expiry == model.Absent {
		return ""
	}
	return fmt.Sprintf(" %s %v", flag, expiry)
}

func (r *modelRun) grant() {
	s := r.project.State
	g, expiry := r.someGrant(s), oneOf(r, modelExpiries)
	r.set("grant", g, max(s[g], expiry), "grant %s%s", grantArgs(g), expiryFlag("--until", expiry))
}

func (r *modelRun) revoke() {
	s := r.project.State
	g, ok := r.recent(model.Grant)
	switch expiry := oneOf(r, modelExpiries); {
	case !ok || !s.Defines(model.State{g: model.Never}):
	case r.oneIn(6):
		path := r.someResource()
		next := s.Without(func(i model.Item) bool { return i.Who == g.Who && model.GrantsBelow(path)(i) })
		action := model.Action{Verb: model.RevokedBelow, From: g.Who, To: path}
		r.change("revoke --below", action, next, "revoke %s --on %s --below --yes", holderArg(g.Who), path)
	case expiry != model.Never && r.oneIn(2):
		r.set("revoke --at", g, min(s[g], expiry), "revoke %s --at %v --yes", grantArgs(g), expiry)
	default:
		r.set("revoke", g, model.Absent, "revoke %s --yes", grantArgs(g))
	}
}

func (r *modelRun) editGroup() {
	s, group := r.project.State, model.Item{Kind: model.Group, Who: oneOf(r, r.groups())}
	old, hasMembers := r.recent(model.Member)
	switch expiry := oneOf(r, modelExpiries); {
	case !s.Has(group):
		name := "group create"
		if group.Scope() != "" {
			name += " --scope"
		}
		r.edit(name, s.Set(group, model.Never), "group create %s", r.inScope(group.Who))
		r.addMember()
	case r.oneIn(5):
		r.edit("group delete", s.Delete(group), "group delete %s --yes", r.inScope(group.Who))
	case hasMembers && s.Has(old) && r.oneIn(2):
		if expiry == model.Never {
			expiry = model.Absent
		}
		r.set("group remove", old, min(s[old], expiry), "group remove %s %s --yes%s", r.inScope(old.What), old.Who, expiryFlag("--at", expiry))
	default:
		r.addMember()
	}
}

func (r *modelRun) addMember() {
	s, expiry := r.project.State, oneOf(r, modelExpiries)
	if m, ok := r.someMember(s); ok {
		r.set("group add", m, max(s[m], expiry), "group add %s %s%s", r.inScope(m.What), m.Who, expiryFlag("--until", expiry))
	}
}

func (r *modelRun) stopOrStart() {
	s := r.project.State
	if stop, ok := r.recent(model.Stop); ok && len(s.Items(model.Stop)) >= r.IntN(3) {
		r.set("start", stop, model.Absent, "start %s", stop.Who)
		return
	}
	stop := model.Item{Kind: model.Stop, Who: r.someOf(modelPeople)}
	r.set("stop", stop, model.Never, "stop %s --yes", stop.Who)
}

func (r *modelRun) move() {
	from, to := r.someResource(), r.someResource()
	if from == to {
		to = oneOf(r, modelResources)
	}
	r.moveBetween(from, to)
}

func (r *modelRun) moveBetween(from, to string) {
	switch next := r.project.State.Move(from, to); {
	case model.Overlap(from, to):
	case r.project.State.HasLinks(from) || r.project.State.HasLinks(to):
		r.cover("move of links")
	case r.project.State.HasScopes(from):
		r.cover("move of a scope")
	case !next.InScope():
		r.cover("move out of a scope")
	default:
		r.change("resource move", model.Action{Verb: model.Moved, From: from, To: to}, next, "resource move %s %s --yes --leave-stops", from, to)
		return
	}
	r.rejected("resource move %s %s --yes --leave-stops", from, to)
}

func (r *modelRun) close() {
	s, path := r.project.State, r.someResource()
	mark := model.Item{Kind: model.Closed, Path: path}
	if r.oneIn(3) || s.HasRules() || r.limits {
		r.set("resource close", mark, model.Never, "resource close %s --yes", path)
		return
	}
	who := r.someOf(slices.Concat(modelPeople, r.groups()))
	kept, found := s.Keep(who, path)
	if !found || !kept.InScope() { // a link can bring in a scoped grant, which cannot be copied
		r.rejected("resource close %s --keep %s --yes", path, who)
		return
	}
	kept[mark] = model.Never
	r.change("resource close --keep", model.Action{Names: kept.Items()}, s.Add(kept), "resource close %s --keep %s --yes", path, who)
	r.compareChecks(modelProject, s, slices.DeleteFunc(modelChecks(s), func(c model.Check) bool { return c.Who != who || c.Actor != "" }))
}

func (r *modelRun) open() {
	if mark, ok := r.recent(model.Closed); ok {
		r.set("resource open", mark, model.Absent, "resource open %s --yes", mark.Path)
	}
}

func (r *modelRun) removeResource() {
	path := r.someResource()
	r.change("resource remove", model.Action{Verb: model.RemovedResource, From: path}, r.project.State.RemoveResource(path),
		"resource remove %s --yes", path)
}

func (r *modelRun) removePrincipal() {
	who := r.someOf(modelPeople)
	r.change("principal remove", model.Action{Verb: model.RemovedPrincipal, From: who}, r.project.State.RemovePrincipal(who), "principal remove %s --yes", who)
}

// provision changes a user or group as the identity provider.
func (r *modelRun) provision() {
	s, names, path, schema, attribute := r.project.State, modelUsers, "/Users", "User", "userName"
	if r.oneIn(3) {
		names, path, schema, attribute = modelSCIMTeams, "/Groups", "Group", "displayName"
	}
	ids := map[string]string{}
	for _, i := range s.Items(model.Provisioned) {
		ids[i.Who] = i.What
	}
	short := func(principal string) string { return principal[strings.Index(principal, "/")+1:] }
	who, other, user := r.someOf(names), oneOf(r, names), oneOf(r, modelUsers)
	patch := func(op, attribute string, value any) {
		r.scim("PATCH", path+"/"+ids[who], map[string]any{
			"schemas": []string{"urn:ietf:params:scim:api:messages:2.0:PatchOp"}, "Operations": []any{map[string]any{"op": op, "path": attribute, "value": value}},
		})
	}
	toggled := func(i model.Item) model.State { return s.Set(i, model.Never-s[i]) }
	var name string
	var action model.Action
	switch {
	case ids[who] == "":
		id := r.scim("POST", path, map[string]any{"schemas": []string{"urn:ietf:params:scim:schemas:core:2.0:" + schema}, attribute: short(who)})
		name, s = "SCIM create", s.Set(model.Item{Kind: model.Provisioned, Who: who, What: id}, model.Never)
	case ids[other] == "":
		patch("replace", attribute, short(other))
		name, action, s = "SCIM rename", model.Action{Verb: model.Renamed, From: who, To: other}, s.Rename(who, other)
	case r.oneIn(3):
		r.scim("DELETE", path+"/"+ids[who], nil)
		name, action, s = "SCIM delete", model.Action{Verb: model.Deprovisioned, From: who}, s.Deprovision(who)
	case schema == "User":
		mark := model.Item{Kind: model.Deactivated, Who: who}
		patch("replace", "active", s.Has(mark))
		name, s = "SCIM deactivate", toggled(mark)
	case ids[user] != "":
		m, op := model.Item{Kind: model.ProvisionedMember, Who: user, What: who}, "add"
		if s.Has(m) {
			op = "remove"
		}
		patch(op, "members", []any{map[string]any{"value": ids[user]}})
		name, s = "SCIM members", toggled(m)
	default:
		return
	}
	r.cover(name)
	r.compare(modelProject, s)
	r.recordFinal(action, s)
}

// expire makes a grant that expires at once, maybe saves it in a snapshot or revokes it, and waits until it has expired.
func (r *modelRun) expire() {
	g, saves, revokes := r.someGrant(r.project.State), r.oneIn(2), r.oneIn(2)
	if r.project.State.Has(g) {
		r.edit("revoke", r.project.State.Set(g, model.Absent), "revoke %s --yes", grantArgs(g))
	}
	var expiry model.Expiry
	for limit := range clustertest.Limits(time.Second) {
		expiry = model.Expiry(time.Now().Add(limit).Round(time.Second).UnixMilli()) // --until has whole seconds
		if got := r.try(fmt.Sprintf("grant %s --until %v", grantArgs(g), expiry)); got.Code == cli.ExitOK {
			break
		} else if time.Now().UnixMilli() < int64(expiry) {
			r.failf("%s", got.Stderr)
		}
	}
	r.record(model.Action{}, r.project.State.Set(g, expiry))
	if saves {
		r.saveSnapshot()
	}
	if revokes {
		r.run(cli.ExitOK, "revoke %s --yes", grantArgs(g))
		// On a busy machine the expiry comes first. An undo has nothing to give back either way.
		number, before := r.nextNumber(), r.project.State
		if r.project.Record(number, model.Action{Names: []model.Item{g}}, before.Set(g, model.Absent)); r.lastEvent().Revision != r.changes[len(r.changes)-1].revision {
			r.noteChange(number, before)
		}
	}
	r.log = append(r.log, fmt.Sprint("# wait until ", expiry))
	r.project.Expire(expiry)
	clustertest.WaitFor(r.t, "the expiry", func() bool { return time.Now().UnixMilli() > int64(expiry)+100 && !r.stored(modelProject).Has(g) })
	r.cover("expiry")
	r.compare(modelProject, r.project.State)
}

func (r *modelRun) saveSnapshot() {
	r.backup = modelFile{filepath.Join(r.dir, "backup.snapshot"), r.project.State}
	r.run(cli.ExitOK, "snapshot save %s --replace", r.backup.path)
	r.cover("snapshot save")
}

func (r *modelRun) restore() {
	if r.backup.path == "" || len(r.project.State.Only(model.StopOn)) > 0 {
		r.saveSnapshot()
		return
	}
	if r.oneIn(2) {
		r.stopOrStart()
	}
	earlier := r.changes
	next := r.project.State.Restore(r.backup.state, r.project.Now)
	r.run(cli.ExitOK, "snapshot restore %s --hold=false --yes", r.backup.path)
	r.project.Reset(next)
	r.changes = nil
	r.compare(modelProject, next)
	r.cover("snapshot restore")
	if len(next.Only(model.Stop)) > len(r.backup.state.Only(model.Stop)) {
		r.cover("restore keeps a stop")
	}
	if len(earlier) > 0 {
		r.rejected("undo %d --yes", oneOf(r, earlier).revision)
	}
}
