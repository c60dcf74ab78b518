package fsm

import (
	"bytes"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

var acmeSuccessor = ID{0x5c}

// restoreOnHold restores a backup with the root key, and returns the command that confirms an organisation's repair.
func (m *machine) restoreOnHold(backup *State, epoch Epoch) (confirm func(organisation ID) *ConfirmRepair) {
	m.t.Helper()
	for _, c := range restoreOf(rootID, snapshotOf(m.t, backup), MaxChunkBytes) {
		if commit, isCommit := c.Body.(*CommitRestore); isCommit {
			commit.Epoch = epoch
			commit.Hold = true
		}
		m.mustBy(c)
	}
	m.restart()
	return func(organisation ID) *ConfirmRepair {
		return &ConfirmRepair{Organisation: organisation, Epoch: epoch, LostEpoch: backup.Epoch}
	}
}

// keyStatus is "invalid", "unverified" or "valid".
func keyStatus(s *State, id ID) string {
	key, _, works := s.Key(hashOf(id))
	switch {
	case !works:
		return "invalid"
	case key.Unverified:
		return "unverified"
	}
	return "valid"
}

func asGuest(organisation ID, c *Command) *Command {
	c.Envelope.ActsIn = &organisation
	return c
}

func TestReleaseWaitsForEachOrganisation(t *testing.T) {
	m := newFixtureWithKeys(t)
	own, acme := m.scope.Organisation, acmeScope.Organisation
	confirm := m.restoreOnHold(m.store.State(), newEpoch)
	m.refuses(by(rootID, &ReleaseCluster{}), because(base.RepairPending))
	m.refuses(by(editorKey, confirm(own)), because(base.RoleMissing))
	m.refuses(by(rootID, confirm(acme)), because(base.KeyOfOtherProject))
	m.refuses(by(rootID, &ConfirmRepair{Organisation: own, Epoch: ID{1}, LostEpoch: confirm(own).LostEpoch}), because(base.RestoredAgain))
	m.mustBy(by(rootID, &ConfirmRepair{Organisation: own, Epoch: newEpoch, LostEpoch: ID{1}}))
	m.mustBy(by(acmeKey, confirm(acme)))
	m.restart()
	if left := m.store.State().Unrepaired(); len(left) != 1 || left[0].ID != own {
		t.Fatalf("unrepaired: %v", left)
	}
	m.refuses(by(rootID, &ReleaseCluster{}), because(base.RepairPending))
	m.mustBy(by(rootID, confirm(own)))
	if r := m.mustBy(by(rootID, &ReleaseCluster{WaivesRepair: true})); r.Changes[0].Name != "" {
		t.Errorf("the history has a waiver that was not needed: %v", r.Changes)
	}
}

func TestWaiverEndsTheRepair(t *testing.T) {
	m := newFixtureWithKeys(t)
	backup := m.store.State()
	m.must(&Revoke{builtInScope, KeyPrincipal(editorKey), own(), nil, []ID{roleEditor}})
	m.restoreOnHold(backup, newEpoch)
	if r := m.mustBy(by(rootID, &ReleaseCluster{WaivesRepair: true})); r.Changes[0].Name != ReleasedUnrepaired {
		t.Errorf("the history lacks the waiver: %v", r.Changes)
	}
	if got := keyStatus(m.store.State(), editorKey); got != "valid" {
		t.Errorf("the key is %s", got)
	}
	m.must(&HoldCluster{})
	m.mustBy(by(rootID, &ReleaseCluster{}))
}

func TestBackupKeepsAnUnfinishedRepair(t *testing.T) {
	m := newFixture(t)
	first := m.restoreOnHold(m.store.State(), newEpoch)(m.scope.Organisation)
	second := m.restoreOnHold(m.store.State().Backup(), ID{0xe9})(m.scope.Organisation)
	m.mustBy(by(rootID, second))
	m.refuses(by(rootID, &ReleaseCluster{}), because(base.RepairPending))
	first.Epoch = second.Epoch
	m.mustBy(by(rootID, first))
	m.mustBy(by(rootID, &ReleaseCluster{}))
}

func TestRestoreKeepsWhatIsKnownOfKeys(t *testing.T) {
	const later = 4_000_000_000_000
	successor := newKey(acmeBuiltIn, acmeSuccessor, roleOwner)
	expire := func(scope Scope, key ID) *Command {
		c := byCluster(&InvalidateKey{scope, key})
		c.Envelope.Until = later
		return c
	}
	for name, c := range map[string]struct {
		since []*Command
		want  map[ID]string
		until map[ID]int64
	}{
		"unchanged":   {nil, map[ID]string{editorKey: "valid", appKey: "valid", acmeKey: "valid", invalidKey: "invalid"}, nil},
		"invalidated": {[]*Command{byCluster(&InvalidateKey{builtInScope, editorKey})}, map[ID]string{editorKey: "invalid"}, nil},
		"expiring":    {[]*Command{expire(builtInScope, editorKey)}, map[ID]string{editorKey: "valid"}, map[ID]int64{editorKey: later}},
		"demoted": {
			[]*Command{byCluster(&Revoke{builtInScope, KeyPrincipal(editorKey), own(), nil, []ID{roleEditor}})},
			map[ID]string{editorKey: "unverified", viewerKey: "valid"}, nil,
		},
		"project deleted": {[]*Command{byCluster(&DeleteProject{productionScope})}, map[ID]string{appKey: "unverified"}, nil},
		"another owner":   {[]*Command{byCluster(successor)}, map[ID]string{acmeKey: "valid", acmeSuccessor: "invalid"}, nil},
		"owner replaced": {
			[]*Command{byCluster(successor), byCluster(&InvalidateKey{acmeBuiltIn, acmeKey})},
			map[ID]string{acmeKey: "invalid", acmeSuccessor: "valid"}, nil,
		},
		"owner expiring": {
			[]*Command{byCluster(successor), expire(acmeBuiltIn, acmeKey)},
			map[ID]string{acmeKey: "valid", acmeSuccessor: "valid"}, map[ID]int64{acmeKey: later},
		},
		"owner stopped": {
			[]*Command{byCluster(successor), byCluster(&Stop{acmeBuiltIn, KeyPrincipal(acmeKey), false})},
			map[ID]string{acmeKey: "invalid", acmeSuccessor: "valid"}, nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFixtureWithKeys(t)
			backup := m.store.State()
			for _, command := range c.since {
				m.mustBy(command)
			}
			confirm := m.restoreOnHold(backup, newEpoch)
			for id, want := range c.want {
				if got := keyStatus(m.store.State(), id); got != want {
					t.Errorf("key %x is %s, want %s", id[0], got, want)
				}
				if key, _, works := m.store.State().Key(hashOf(id)); works && key.Until != c.until[id] {
					t.Errorf("key %x expires at %d", id[0], key.Until)
				}
			}
			m.mustBy(by(rootID, confirm(m.scope.Organisation)))
			m.mustBy(asGuest(acmeScope.Organisation, by(rootID, confirm(acmeScope.Organisation)))) // which needs a permanent owner
			for id := range c.want {
				if keyStatus(m.store.State(), id) == "unverified" {
					t.Errorf("key %x is still unverified", id[0])
				}
			}
		})
	}
}

func TestRestoreKeepsTheCurrentClusterKey(t *testing.T) {
	m := newFixtureWithKeys(t)
	backup := m.store.State()
	successor := newKey(builtInScope, acmeSuccessor, roleOwner)
	successor.Operator = true
	m.must(successor)
	m.must(&InvalidateKey{builtInScope, rootID})
	for _, c := range restoreOf(acmeSuccessor, snapshotOf(t, backup), MaxChunkBytes) {
		m.mustBy(c)
	}
	m.restart()
	m.refuses(by(rootID, &HoldCluster{}), because(base.KeyInvalid))
	m.mustBy(by(acmeSuccessor, &HoldCluster{}))
}

func TestRecoveriesVerifyOnlyTheirOperator(t *testing.T) {
	backup := newFixtureWithKeys(t).store.State()
	root, _ := backup.keys.ids.Get(base.MapKey(rootID))
	start := func(hash [32]byte, hold bool) *State {
		state, err := backup.StartCluster(NewCluster{Cluster: ID{1}, FirstEpoch: ID{2}, Epoch: ID{3}, Key: acmeSuccessor, KeyHash: hash, Hold: hold})
		if err != nil {
			t.Fatal(err)
		}
		return state
	}
	survivor, err := backup.AfterRecovery(ID{3}, 5, true)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		state      *State
		unverified []ID
	}{
		"printed key": {start(hashOf(acmeSuccessor), true), []ID{rootID, appKey, acmeKey}},
		"given key":   {start(root.Hash, true), []ID{appKey, acmeKey}},
		"no hold":     {start(root.Hash, false), nil},
		"survivor":    {survivor, []ID{appKey, acmeKey}},
	} {
		for _, id := range []ID{rootID, appKey, acmeKey, acmeSuccessor} {
			if key, exists := c.state.keys.ids.Get(base.MapKey(id)); exists && key.Unverified != slices.Contains(c.unverified, id) {
				t.Errorf("%s: key %x is unverified: %t", name, id[0], key.Unverified)
			}
		}
		if got := len(c.state.Unrepaired()); (got == 2) != (c.unverified != nil) {
			t.Errorf("%s: %d organisations are unrepaired", name, got)
		}
	}
}

func TestGuestNeedsAClusterKeyAndAHold(t *testing.T) {
	m := newFixtureWithKeys(t)
	write := func(key ID) *Command {
		right := [2]string{"permission.create", ManagementURI(acmeScope.Organisation)}
		return asGuest(acmeScope.Organisation, by(key, &PutPermission{acmeScope, newID, "guest", "", nil}, right))
	}
	m.refuses(write(rootID), because(base.HoldRequired))
	m.must(&HoldCluster{})
	m.refuses(write(editorKey), because(base.OperatorRequired))
	m.refuses(asGuest(acmeScope.Organisation, by(rootID, &PutPermission{m.scope, newID, "guest", "", nil})), because(base.KeyOfOtherProject))
	m.mustBy(write(rootID))
	for stored := range m.store.State().HistoryBefore(Epoch{}, 0, 0) {
		if e := stored.Read(); e.Key != rootID || e.Organisation != acmeScope.Organisation || e.KeyOrganisation != m.scope.Organisation {
			t.Errorf("the history has %+v", e)
		}
		break
	}
}

func TestOnlyRestricts(t *testing.T) {
	m := newFixtureWithKeys(t)
	s := m.scope
	m.must(&PutGrant{s, "anna", "/a", []ID{readID}, nil})
	m.must(&Stop{s, "stopped", false})
	state := m.store.State()
	caller, _ := state.Caller(hashOf(editorKey))
	revoke := &Revoke{s, "anna", "/a", []ID{readID}, nil}
	for _, c := range []struct {
		body Body
		want bool
	}{
		{revoke, true},
		{&Stop{s, "anna", false}, true},
		{&InvalidateKey{builtInScope, viewerKey}, true},
		{&UpdateRole{s, editorID, "", "", nil, nil, nil}, true},
		{transactionOf(revoke, &DeleteRole{s, editorID}), true},
		{&PutGrant{s, "anna", "/a", []ID{readID}, nil}, false}, // which would seem done, until a repair removes it
		{&Stop{s, "stopped", true}, false},
		{&UpdateRole{s, viewerID, "", "", []ID{readID, writeID}, nil, nil}, false},
		{transactionOf(revoke, &PutGrant{s, "ben", "/a", []ID{readID}, nil}), false},
		{newKey(s, acmeSuccessor, ID{}), false},
		{&ReleaseCluster{WaivesRepair: true}, false},
		{&BeginRestore{backupID, 10}, false},
		{&SetHistoryLimits{Limits: HistoryLimits{Bytes: 2 << 20}}, false},
		{&ConfirmRepair{Organisation: s.Organisation, Epoch: state.Epoch}, false},
	} {
		trial, err := state.Try(byCluster(c.body))
		if err != nil {
			t.Fatalf("%T: %v", c.body, err)
		}
		if got := trial.OnlyRestricts(caller, c.body); got != c.want {
			t.Errorf("%T%+v: got %t", c.body, c.body, got)
		}
	}
}

func TestRestoreMakesMappingsStale(t *testing.T) {
	m := newWritersFixture(t, MaxLevel)
	m.restore(m.store.State())
	raise := byCluster(&SetMapping{Scope: m.scope, Cursor: "mapping", MaxLagSeconds: MaxMaxLagSeconds})
	raise.Envelope.Time = 1_800_000_000_000
	m.mustBy(raise)
	if !m.project().HasStaleMapping() {
		t.Fatal("the mapping is fresh without a relay")
	}
	m.must(&SetMapping{Scope: m.scope, Cursor: "mapping", ActiveUntil: new(int64(1_800_000_000_000))})
	if m.project().HasStaleMapping() {
		t.Error("the mapping is stale after its relay's progress")
	}
}

// TestGoldenRepair freezes a state in the middle of a repair, and with its history the commands that have led to it.
func TestGoldenRepair(t *testing.T) {
	m := newWritersFixture(t, base.LevelOfRepairs)
	backup := m.store.State()
	m.must(newKey(acmeBuiltIn, acmeSuccessor, roleOwner))
	m.must(&InvalidateKey{acmeBuiltIn, acmeKey})
	m.must(&Revoke{builtInScope, KeyPrincipal(editorKey), own(), nil, []ID{roleEditor}})
	confirm := m.restoreOnHold(backup, newEpoch)
	m.mustBy(asGuest(acmeScope.Organisation, by(rootID, confirm(acmeScope.Organisation))))
	read, err := ReadSnapshot(bytes.NewReader(golden(t, "snapshot_of_repairs", snapshotOf(t, m.store.State()))))
	if err != nil {
		t.Fatal(err)
	}
	digest := read.Digest()
	golden(t, "digest_of_repairs", digest[:])
	if len(read.Unrepaired()) != 1 || keyStatus(read, editorKey) != "unverified" || digest != m.store.State().Digest() {
		t.Error("the snapshot has lost a part of the repair")
	}
}
