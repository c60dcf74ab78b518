package fsm

import (
	"crypto/sha256"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

const goldenTypes = `{"types":[{"name":"issue","path":"/ws/{workspace_id:int}/issue/{id:uuid}","parents":[{"parent_uri":"/ws/{workspace_id}/büro/{team}"},` +
	`{"resource_uri":"/ws/{workspace_id}/büro/{team}","parent_uri":"/ws/{workspace_id}"}],"links":["issue"],` +
	`"values":{"amount":"{amount:decimal}","reporter":"user:{reporter_id:int}"},"permissions":["issue.read"],"subpaths":true},` +
	`{"name":"team","path":"/ws/{workspace_id:int}/büro/{id:escaped}"}],"request_values":{"ip":"ip","mfa":"bool"}}`

// goldenTypeCommands returns commands that use all that level 26 adds.
func goldenTypeCommands(round byte) (log []*Command) {
	s := goldenScope
	for i, body := range []Body{
		&SetResourceTypes{s, new(`{"types":[{"name":"doc","path":"/doc/{id}"}]}`), new(true)}, &SetResourceTypes{s, new(""), nil},
		&SetResourceTypes{s, new(goldenTypes), nil}, &SetResourceTypes{s, nil, new(true)}, &SetResourceTypes{s, nil, new(true)},
		&Transaction{[]*Command{{Body: &SetPrincipalName{s, "zoë", "Zoë"}}, {Body: &SetPrincipalName{s, "zoë", "Zoë Ödegaard"}}}},
		&SetPrincipalName{s, "leaver", "Lee"}, &SetPrincipalName{s, "leaver", "Lee"}, &SetPrincipalName{s, "corp/third id of Anna", "Anna"},
		&RemovePrincipal{s, "leaver"},
	} {
		c := goldenRequest(0, body)
		c.Envelope.Request, c.Envelope.Time = ID{0x26, 0xc0, round, byte(i)}, 1_801_000_000_000
		log = append(log, c)
	}
	return log
}

func goldenUpgradeTo26() []*Command {
	return slices.Concat(goldenTypeCommands(0), []*Command{byCluster(&RaiseLevel{26})}, goldenTypeCommands(1))
}

// goldenLogOfLevel26 is what that log has behind the one of level 25: also invalid types, and renames that move a display name.
func goldenLogOfLevel26() []*Command {
	log := append(goldenUpgradeTo26(), byCluster(&SetResourceTypes{goldenScope, new(`{"types":[{"name":"a","path":"b"}]}`), nil}),
		byCluster(&SetPrincipalName{goldenScope, "corp/id of Anna", "Anna B"}))
	for i, id := range []string{"third id of Anna", "id of Anna"} {
		rename := goldenRequest(0, &Push{
			Organisation: goldenScope.Organisation, ID: goldenID(0x71), Fields: &PushedFields{Name: "Anna", ExternalID: id, Deactivated: true},
		})
		rename.Envelope.Request = ID{0x26, 0xc1, byte(i)}
		log = append(log, rename)
	}
	return log
}

// goldenStateOfLevel26 upgrades the state of level 25.
func goldenStateOfLevel26(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel25(t))
	m.index = m.store.Revision()
	for i, c := range goldenUpgradeTo26() {
		err, isOld := m.play(c)[0].Err, kindOf(c.Body) == KindRemovePrincipal || m.store.State().Level == 26
		if isOld && err != nil || !isOld && !because(base.LevelTooLow, 26, 25).Is(err) {
			t.Fatalf("command %d, a %T: %v", i, c.Body, err)
		}
	}
	return m.store.State()
}

func TestBackupHasTypesAndNames(t *testing.T) {
	m := newFixtureAt(t, 26)
	m.must(&SetResourceTypes{m.scope, new(goldenTypes), new(true)})
	m.must(&SetPrincipalName{m.scope, "zoë", "Zoë"})
	backup := snapshotOf(t, m.store.State().Backup())
	m.must(&SetResourceTypes{m.scope, new(""), nil})
	m.must(&RemovePrincipal{m.scope, "zoë"})
	if p := m.project(); p.Schema() != nil || p.EnforcesTypes() || p.PrincipalName("zoë") != "" {
		t.Fatal("the types or the name were not removed")
	}
	m.must(&BeginRestore{backupID, uint64(len(backup))})
	m.must(&RestoreChunk{backupID, 0, backup})
	m.must(&CommitRestore{backupID, sha256.Sum256(backup), ID{0xe8}, 0, false})
	if p := m.project(); p.Schema().String() != goldenTypes || !p.EnforcesTypes() || p.PrincipalName("zoë") != "Zoë" {
		t.Errorf("restored %s, enforced %t, name %q", p.Schema(), p.EnforcesTypes(), p.PrincipalName("zoë"))
	}
}

func TestGoldenDeltasOfLevel26(t *testing.T) {
	m := newFixtureAt(t, 26)
	m.must(&SetResourceTypes{m.scope, new(goldenTypes), nil})
	before := m.store.State()
	whole, _ := before.WholeDelta(m.project()).Encode(nil)
	m.must(&SetResourceTypes{m.scope, nil, new(true)})
	d, err := m.store.State().DeltaSince(m.scope.Organisation, m.project(), Since{Epoch: before.Epoch, Revision: before.Revision}, nil)
	if err != nil {
		t.Fatal(err)
	}
	changes, _ := d.Encode(nil)
	r, err := replicaOf(golden(t, "replica_whole_of_level_26", whole), golden(t, "replica_changes_of_level_26", changes))
	if err != nil || r.Schema().String() != goldenTypes || !r.EnforcesTypes() {
		t.Errorf("got %v, %v", r, err)
	}
}
