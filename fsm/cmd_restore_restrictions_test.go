package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// restore restores a backup, and returns what that lifted. It checks that the preview says the same.
func (m *machine) restore(backup *State) (lifted []string) {
	m.t.Helper()
	before := m.store.State()
	for _, c := range restoreOf(rootID, snapshotOf(m.t, backup), MaxChunkBytes) {
		m.mustBy(c)
	}
	m.restart()
	got := m.store.State().LiftedSince(before).Restrictions
	if preview := before.AfterRestore(backup, 0).LiftedSince(before).Restrictions; !slices.Equal(preview, got) {
		m.t.Errorf("the preview is %v, and the restore lifted %v", preview, got)
	}
	for _, r := range got {
		lifted = append(lifted, fmt.Sprint(r.Kind, " ", r.Name))
	}
	slices.Sort(lifted)
	return lifted
}

func (m *machine) deactivate(id byte, name string) {
	push := m.push(id, name)
	push.Fields.Deactivated = true
	m.mustBy(by(emptyKey, push))
}

// Level 16 lifts these restrictions and says so. Level 17 keeps them.
func TestRestoreKeepsStopsAndDeactivations(t *testing.T) {
	for name, c := range map[string]struct {
		restrict func(m *machine)
		lifted   string
	}{
		"renamed and stopped": {func(m *machine) {
			m.mustBy(by(emptyKey, m.push(1, "dora2")))
			m.must(&Stop{m.scope, "corp/dora2", false})
		}, "stop corp/dora"},
		"stopped in a project that was created again": {func(m *machine) {
			again := Scope{Organisation: m.scope.Organisation, Project: ID{80}}
			m.must(&DeleteProject{m.scope})
			m.must(&CreateProject{again, "production"})
			m.must(&Stop{again, "corp/dora", false})
		}, "stop corp/dora"},
		"deactivated":             {func(m *machine) { m.deactivate(1, "dora") }, "deactivated_user corp/dora"},
		"renamed and deactivated": {func(m *machine) { m.deactivate(1, "dora2") }, "deactivated_user corp/dora"},
		"provisioned again and deactivated": {func(m *machine) {
			m.mustBy(by(emptyKey, &DeletePushed{m.scope.Organisation, ID{1}, false}))
			m.deactivate(2, "dora")
		}, "deactivated_user corp/dora"},
	} {
		for _, level := range []uint32{base.LevelOfKeptRestrictions - 1, base.LevelOfKeptRestrictions} {
			m := newTeamFixture(t, level)
			m.must(m.provider("corp", withSCIM))
			for id, name := range map[byte]string{1: "dora", 9: "ben"} {
				m.mustBy(by(emptyKey, m.push(id, name)))
				m.giveRole("corp/"+name, "/w", viewerID)
			}
			backup := m.store.State().Backup()
			c.restrict(m)
			lifted, isLifted := m.restore(backup), level < base.LevelOfKeptRestrictions
			if m.allows("corp/dora", "/w", "doc.read") != isLifted || slices.Contains(lifted, c.lifted) != isLifted || !m.allows("corp/ben", "/w", "doc.read") {
				t.Errorf("%s, level %d: dora is allowed: %t; lifted: %q", name, level, m.allows("corp/dora", "/w", "doc.read"), lifted)
			}
		}
	}
}

func TestRestoreOfAnotherClusterKeepsStops(t *testing.T) {
	other := &machine{t: t, store: newStore(t), scope: Scope{Organisation: ID{81}, Project: ID{82}}}
	other.must(&Init{ID{19}, ID{18}, [32]byte{17}, MaxLevel, nil, *machineInit(other.scope)})
	other.must(newKey(other.scope, ID{83}, ID{}))
	m := newMachine(t)
	m.must(&Stop{m.scope, "agent", false})
	lifted := m.restore(other.store.State().Backup())
	if m.scope = other.scope; !m.project().IsStopped("agent") || len(lifted) > 0 {
		t.Errorf("stopped: %t; lifted: %q", m.project().IsStopped("agent"), lifted)
	}
}

func TestRestoreNamesWhatItLifts(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	staging := Scope{Organisation: m.scope.Organisation, Project: ID{80}}
	m.must(&CreateProject{staging, "staging"})
	m.must(m.provider("corp", withSCIM))
	m.must(m.provider("partner"))
	m.mustBy(by(emptyKey, m.push(1, "dora")))
	m.group("group:g", "ben")
	m.giveRole("anna", "/w", viewerID)
	m.must(&CloseResource{m.scope, "/always", false})
	m.must(&SetConditions{m.scope, viewerID, []string{"a <= 1"}})
	backup := m.store.State().Backup()
	if lifted := m.store.State().AfterRestore(backup, 0).LiftedSince(m.store.State()); len(lifted.Restrictions) > 0 {
		t.Errorf("nothing has changed, and it lifts %v", lifted)
	}

	m.must(&InvalidateKey{m.scope, teamKey})
	m.must(&DeleteProject{staging})
	m.must(&DeleteProvider{m.scope.Organisation, "partner"})
	m.mustBy(by(emptyKey, &DeletePushed{m.scope.Organisation, ID{1}, false}))
	m.must(&CloseResource{m.scope, "/hr", false})
	m.must(&SetConditions{m.scope, editorID, []string{"a <= 1"}})
	m.must(&SetConditions{m.scope, viewerID, []string{"a <= 2"}}) // the backup is stricter
	for _, body := range []Body{
		&Revoke{m.scope, "anna", "/w", nil, []ID{viewerID}}, &RemoveMembers{m.scope, "group:g", []string{"ben"}}, &InvalidateKey{builtInScope, editorKey},
		&PutGrant{m.scope, "carl", "/w", nil, []ID{viewerID}}, // which the backup lacks
	} {
		m.mustBy(&Command{Envelope{Time: 1, Until: 5000}, body})
	}
	want := []string{
		"closed_resource /hr", "deleted_project staging", "deleted_user corp/dora", "expiry anna", "expiry ben",
		"provider partner", "role_conditions editor",
	}
	if got := m.restore(backup); !slices.Equal(got, want) {
		t.Errorf("lifted %q, want %q", got, want)
	}
}

func TestLiftedIsBounded(t *testing.T) {
	m := newMachine(t)
	backup := m.store.State()
	for i := range maxLifted + 1 {
		m.must(&CloseResource{m.scope, fmt.Sprint("/r", i), false})
	}
	if l := backup.LiftedSince(m.store.State()); len(l.Restrictions) != maxLifted || l.Totals[RestrictionClosedResource] != maxLifted+1 {
		t.Errorf("%d are listed, of %v", len(l.Restrictions), l.Totals)
	}
}

func TestRestoreKeepsStopsOnResources(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(m.provider("corp", withSCIM))
	m.mustBy(by(emptyKey, m.push(1, "dora")))
	m.must(m.stopOn("anna", "/a", readID))
	backup := m.store.State().Backup()

	m.mustBy(by(emptyKey, m.push(1, "dora2")))
	for _, body := range []Body{
		&UpdatePermission{m.scope, writeID, "doc.edit", "", nil}, &DeletePermission{m.scope, shareID}, &PutPermission{m.scope, ID{70}, "doc.share", "", nil},
		&PutPermission{m.scope, newID, "doc.print", "", nil}, m.startOn("anna", "/a"),
		m.stopOn("anna", "/a", writeID, ID{70}), m.stopOn(Everyone, "/b", newID), m.stopOn("corp/dora2", "/c"),
	} {
		m.must(body)
	}
	if lifted := m.restore(backup); !slices.Equal(lifted, []string{"resource_stop everyone"}) {
		t.Errorf("lifted %q", lifted)
	}
	m.wantStops("anna /a false doc.read doc.share doc.write", "corp/dora /c true", "corp/dora2 /c true")
	m.refuses(byCluster(&DeletePermission{m.scope, shareID}), because(base.PermissionStopped, "doc.share"))
	if err := checkUsage(m.store.State()); err != nil {
		t.Error(err)
	}
}

func TestRestoreNamesRules(t *testing.T) {
	m := newFixture(t)
	m.must(m.requiring(shareID, readID))
	m.must(m.reserving(shareID))
	backup := m.store.State().Backup()
	for _, body := range []Body{
		&PutPermission{m.scope, newID, "plan", "", nil}, m.reserving(newID), m.reserving(writeID), m.requiring(writeID, newID),
		&UpdateRules{Scope: m.scope, Permission: shareID, Add: []RequiredPermission{{ID: readID, On: "/ws/*"}}},
	} {
		m.must(body)
	}
	var got []string
	for _, r := range m.store.State().AfterRestore(backup, 0).LiftedSince(m.store.State()).Restrictions {
		got = append(got, fmt.Sprint(r.Kind, " ", r.Name, ": ", r.Detail))
	}
	if want := []string{"requirement doc.share: doc.read on /ws/*", "reserved doc.write: ", "requirement doc.write: plan"}; !slices.Equal(got, want) {
		t.Errorf("lifted %q, want %q", got, want)
	}
}
