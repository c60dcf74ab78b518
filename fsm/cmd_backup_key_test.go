package fsm

import (
	"maps"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

var backupKey, ownerOnlyKey = ID{70}, ID{71}

func newBackupKey(scope Scope, id ID) *CreateBackupKey {
	return &CreateBackupKey{scope, id, "backup", hashOf(id)}
}

// newFixtureWithBackupKey also has an owner that is not a cluster key.
func newFixtureWithBackupKey(t *testing.T) *machine {
	m := newFixtureWithKeys(t)
	m.must(newKey(builtInScope, ownerOnlyKey, roleOwner))
	r := m.play(by(rootID, newBackupKey(builtInScope, backupKey)))[0]
	if r.Err != nil || !r.Key.Backup || m.store.State().IsOperator(backupKey) || !r.Changes[0].Escalation || !r.Changes[0].Content.Backup {
		t.Fatalf("got %+v", r)
	}
	return m
}

func TestBackupKeySendsOnlyCheckpoints(t *testing.T) {
	m := newFixtureWithBackupKey(t)
	for _, name := range slices.Sorted(maps.Keys(goldenCommands)) {
		body := goldenCommands[name]
		_, isCheckpoint := body.(*Checkpoint)
		if err := m.play(by(backupKey, body))[0].Err; isCheckpoint && err != nil || !isCheckpoint && !because(base.BackupKeyConfined).Is(err) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestBackupKeyRefusals(t *testing.T) {
	m := newFixtureWithBackupKey(t)
	principal, provider := KeyPrincipal(backupKey), m.provider("corp")
	provider.Settings.SCIMKey = backupKey
	for _, c := range []struct {
		command *Command
		want    refusal
	}{
		{by(ownerOnlyKey, newBackupKey(builtInScope, newID)), because(base.OperatorRequired)},
		{by(rootID, newBackupKey(m.scope, newID)), because(base.BackupKeyProject, "remit", "production")},
		{by(rootID, newBackupKey(builtInScope, backupKey)), because(base.KeyIDTaken, backupKey)},
		{by(rootID, &PutGrant{builtInScope, principal, own(), nil, []ID{roleOwner}}), because(base.BackupKeyGranted, principal)},
		{by(rootID, provider), because(base.ScimKeyWrong, backupKey)},
		{by(ownerOnlyKey, &Checkpoint{}), because(base.OperatorRequired)},
		{by(ownerOnlyKey, &InvalidateKey{builtInScope, backupKey}), because(base.OperatorRequired)},
		{by(ownerOnlyKey, &Stop{builtInScope, principal, false}), because(base.OperatorRequired)},
		{by(rootID, &InvalidateKey{builtInScope, rootID}), because(base.LastOperator)},
	} {
		m.refuses(c.command, c.want)
	}

	m.must(&Stop{builtInScope, principal, false})
	m.refuses(by(backupKey, &Checkpoint{}), because(base.KeyStopped))
	m.refuses(by(ownerOnlyKey, &Stop{builtInScope, principal, true}), because(base.OperatorRequired))
}

func TestBackupKeyExpires(t *testing.T) {
	m := newFixtureWithKeys(t)
	until := func(c *Command, time int64) *Command {
		c.Envelope.Until = time
		return c
	}
	temporary := newKey(builtInScope, newID, ID{})
	temporary.Operator = true
	m.play(until(by(rootID, temporary), 5000))
	m.refuses(by(newID, newBackupKey(builtInScope, backupKey)), because(base.GivenTooLong))
	if err := m.play(until(by(newID, newBackupKey(builtInScope, backupKey)), 4000))[0].Err; err != nil {
		t.Fatal(err)
	}
	for time, want := range map[int64]bool{3999: true, 4000: false} {
		if _, _, valid := m.store.State().AfterRestore(m.store.State(), time).Key(hashOf(backupKey)); valid != want {
			t.Errorf("at %d, the key is valid: %t", time, valid)
		}
	}
}

func TestRestoreBringsBackBackupKey(t *testing.T) {
	m := newFixtureWithBackupKey(t)
	backup := m.store.State()
	restored := m.store.State().AfterRestore(backup, 1)
	if key, _, ok := restored.Key(hashOf(backupKey)); !ok || !key.Backup || restored.IsOperator(backupKey) {
		t.Errorf("restored %+v", key)
	}
	m.must(&InvalidateKey{builtInScope, backupKey})
	if _, _, ok := m.store.State().AfterRestore(backup, 1).Key(hashOf(backupKey)); ok {
		t.Error("the invalidated key works again")
	}
	if _, err := backup.StartCluster(NewCluster{Cluster: ID{1}, FirstEpoch: ID{2}, Epoch: ID{3}, Key: ID{4}, KeyHash: hashOf(backupKey)}); err == nil {
		t.Error("a backup key was accepted as the root key of a new cluster")
	}
}
