package fsm

import (
	"crypto/sha256"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// goldenLiftingKey may give nothing.
var goldenLiftingKey = goldenID(0x4f)

// goldenRestrictions prepare goldenLiftings.
func goldenRestrictions() (commands []*Command) {
	for _, body := range []Body{
		&CreateKey{goldenScope, goldenLiftingKey, "team", [32]byte{0x5f}, ID{}, false, "", false},
		&PutRole{goldenScope, goldenID(0x2e), "payer", "", []ID{goldenID(3)}, nil, nil}, &SetConditions{goldenScope, goldenID(0x2e), []string{"amount <= 500"}},
		&PutRole{goldenScope, goldenID(0x2f), "empty", "", nil, nil, nil},
		&PutGrant{goldenScope, "agent:payer", "/team", nil, []ID{goldenID(0x2e)}}, &PutGrant{goldenScope, "group:payers", "/secret", nil, []ID{goldenID(0x2e)}},
		&Stop{goldenScope, "agent:payer", false}, &CloseResource{goldenScope, "/team/hr", false},
		&SetRateLimits{Key: goldenLiftingKey, Limits: RateLimits{Checks: 17}},
	} {
		commands = append(commands, byCluster(body))
	}
	return commands
}

// goldenLiftings are requests that level 17 denies. Level 16 applies all but the last, whose denial names the group's resource there.
func goldenLiftings(round byte) (commands []*Command) {
	for i, body := range []Body{
		&Stop{goldenScope, "agent:payer", true}, &CloseResource{goldenScope, "/team/hr", true}, &SetConditions{goldenScope, goldenID(0x2e), nil},
		&UpdateRole{goldenScope, goldenID(0x2f), "", "", []ID{goldenID(3)}, nil, nil}, &DeleteGroup{goldenScope, "group:payers", false},
	} {
		commands = append(commands, sent(goldenLiftingKey, ID{0x19, round, byte(i)}, uint64(i), body))
	}
	return commands
}

// goldenLogOfLevel17 is what that log has behind the one of level 16.
func goldenLogOfLevel17(t testing.TB) []*Command {
	log := append(append(goldenRestrictions(), goldenLiftings(0)...), byCluster(&RaiseLevel{17}))
	log = append(append(log, goldenRestrictions()[1:]...), goldenLiftings(1)...)

	// The first restore brings provisioned users. The second one keeps a deactivation, and a stop under a later name.
	backup := snapshotOf(t, goldenStateOfLevel16(t).Backup())
	restore := func(id, epoch byte) {
		log = append(log, byCluster(&BeginRestore{goldenID(id), uint64(len(backup))}))
		for i := 0; i < len(backup); i += MaxChunkBytes {
			log = append(log, byCluster(&RestoreChunk{goldenID(id), uint64(i), backup[i:min(i+MaxChunkBytes, len(backup))]}))
		}
		log = append(log, byCluster(&CommitRestore{goldenID(id), sha256.Sum256(backup), goldenID(epoch), 0, false}))
	}
	restore(0x64, 0xe5)
	rename := goldenRequest(0, &Push{
		Organisation: goldenScope.Organisation, ID: goldenID(0x71),
		Fields: &PushedFields{Name: "Anna", ExternalID: "new id of Anna", Deactivated: true},
	})
	rename.Envelope.Request = ID{0x19, 2}
	log = append(log, rename, byCluster(&Stop{goldenScope, "corp/new id of Anna", false}))
	restore(0x65, 0xe6)
	return slices.Concat(log, goldenRestrictions(), goldenLiftings(3), goldenCauses())
}

// goldenStateOfLevel17 adds restrictions, denied requests to lift them, and a history with causes.
func goldenStateOfLevel17(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel16(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{17})
	for _, c := range goldenRestrictions() {
		m.mustBy(c)
	}
	for i, r := range m.play(goldenLiftings(0)...) {
		if !because(base.PermissionMissing).Is(r.Err) {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
	for _, c := range goldenCauses() {
		m.mustBy(c)
	}
	return m.store.State()
}
