package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// goldenLog returns the commands of a cluster. From level 2 on, it raises the level on the way and
// uses what the levels add.
func goldenLog(t *testing.T, level uint32) (log []*Command) {
	bodies := []Body{
		goldenCommands["01_init"], goldenCommands["02_put_permission"],
		&PutPermission{goldenScope, goldenID(2), "document.write", "", nil},
		goldenCommands["05_put_role"], goldenCommands["08_grant"], goldenCommands["03_update_permission"], goldenCommands["06_update_role"],
		&PutGrant{goldenScope, "usr_123", "/project/456", []ID{goldenID(2)}, []ID{goldenID(0x11)}},
		goldenCommands["09_revoke"], goldenCommands["04_delete_permission"], goldenCommands["10_sweep"], goldenCommands["07_delete_role"],
		goldenCommands["11_create_organisation"], goldenCommands["12_update_organisation"],
		goldenCommands["14_create_project"], goldenCommands["16_create_key"],
		&CreateKey{Scope{Organisation: goldenScope.Organisation, Project: goldenID(0x0d)}, goldenID(0x40), "dead", [32]byte{0x4f}, ID{}, false, "", false},
		goldenCommands["15_delete_project"], goldenCommands["17_invalidate_key"], goldenCommands["18_sweep_keys"], goldenCommands["13_delete_organisation"],
		&PutPermission{goldenScope, goldenID(7), "film:rate", "Bewerten", nil},
		&PutRole{goldenScope, goldenID(0x17), "critic", "", []ID{goldenID(7), goldenID(2)}, nil, nil},
		&PutGrant{goldenScope, "usr_5", "/films/*", []ID{goldenID(2)}, []ID{goldenID(0x17)}},
		&DeletePermission{goldenScope, goldenID(2)},
		&UpdateRole{goldenScope, goldenID(0x17), "reviewer", "writes", []ID{goldenID(7)}, nil, nil},
	}
	for i, body := range bodies {
		c := byCluster(body)
		if c.Envelope.Time = 1_700_000_000_000 + int64(i); i%3 == 1 {
			if c.Envelope = goldenEnvelope(); i != 7 { // of the root key, which holds nothing at "/organisation/o"
				c.Envelope.Requires[0].Prefix = ManagementURI(goldenScope.Organisation, "permission") + "/"
			}
		}
		c.Envelope.Request = goldenID(byte(i))
		log = append(log, c)
	}
	if level == 1 {
		return log
	}
	backup := snapshotOf(t, goldenState(t))
	log = append(append(log, byCluster(&RaiseLevel{2})), goldenRequests()...)
	log = append(log, byCluster(&Checkpoint{}), byCluster(&BeginRestore{goldenID(0x61), uint64(len(backup))}))
	for i := 0; i < len(backup); i += 4096 {
		log = append(log, byCluster(&RestoreChunk{goldenID(0x61), uint64(i), backup[i:min(i+4096, len(backup))]}))
	}
	log = append(log, byCluster(&CommitRestore{goldenID(0x61), sha256.Sum256(backup), goldenID(0xe2), 0, false}))
	log = append(log, goldenRequests()...)
	if level == 2 {
		return log
	}
	grant := &PutGrant{goldenScope, "usr_7", "/quota", []ID{goldenID(3)}, nil}
	for _, body := range []Body{
		&SetQuotas{goldenScope.Organisation, Quotas{Grants: 1}}, &RaiseLevel{3}, &SetQuotas{goldenScope.Organisation, Quotas{Grants: 1}}, grant,
		&Revoke{goldenScope, "usr_123", "/", []ID{goldenID(3)}, nil}, goldenCommands["24_set_quotas"],
		&CreateProject{Scope{Organisation: goldenSecond.Organisation, Project: goldenID(0x1d)}, "second"},
		&SetQuotas{goldenScope.Organisation, Quotas{Grants: 20_000}}, grant,
	} {
		log = append(log, byCluster(body))
	}
	if level == 3 {
		return log
	}
	log = append(append(log, goldenFailures()[0], byCluster(&RaiseLevel{4})), goldenFailures()...)
	log = append(log, byCluster(grant), byCluster(&Checkpoint{}))
	if level == 4 {
		return log
	}
	log = append(append(log, byCluster(&RaiseLevel{5})), goldenChanges()...)
	// A backup with a history of its own.
	backup = snapshotOf(t, goldenStateOfLevel5(t).Backup())
	log = append(log, byCluster(&BeginRestore{goldenID(0x62), uint64(len(backup))}))
	for i := 0; i < len(backup); i += 4096 {
		log = append(log, byCluster(&RestoreChunk{goldenID(0x62), uint64(i), backup[i:min(i+4096, len(backup))]}))
	}
	log = append(log, byCluster(&CommitRestore{goldenID(0x62), sha256.Sum256(backup), goldenID(0xe3), 0, false}))
	log = append(log, goldenChanges()...)
	if level == 5 {
		return log
	}
	log = append(append(append(log, goldenRateLimits()...), byCluster(&RaiseLevel{6})), goldenRateLimits()...)
	if level == 6 {
		return log
	}
	log = append(append(log, goldenGroups()...), byCluster(&RaiseLevel{7}))
	for _, c := range goldenGroups() { // as requests of a key they would fail again
		log = append(log, byCluster(c.Body))
	}
	for _, body := range []Body{
		goldenCommands["06_update_role_to_include_none"], &Sweep{goldenScope, 1, false}, &Sweep{goldenScope, 1000, false},
		&PutGroup{goldenScope, "group:all", "again"}, goldenCommands["28_delete_group"],
	} {
		log = append(log, byCluster(body))
	}
	if level == 7 {
		return log
	}
	review := goldenCommands["31_sign_review"]
	log = append(log, byCluster(review), byCluster(&RaiseLevel{8}), byCluster(review), goldenRequest(0xd0, review))
	if level == 8 {
		return log
	}
	log = append(append(log, goldenJoiners()...), byCluster(&RaiseLevel{9}))
	for i, c := range goldenJoiners() { // as requests of a key they would fail again
		again := byCluster(c.Body)
		again.Envelope.Time, again.Envelope.Reason = int64(i), c.Envelope.Reason
		log = append(log, again)
	}
	if level == 9 {
		return log
	}
	return append(log, goldenLogOfParts(t, level)...)
}

// goldenJoiners are commands with names that level 9 allows. The last two are refused at any level.
func goldenJoiners() (commands []*Command) {
	for i, body := range []Body{
		&PutRole{goldenScope, goldenID(0x1b), "نویسنده\u200cها", "", []ID{goldenID(3)}, nil, nil},
		&PutGrant{goldenScope, "ශ්\u200dරී", "/payroll", nil, []ID{goldenID(0x1b)}},
		&PutGroup{goldenScope, "group:\U0001f469\u200d\U0001f4bb", ""}, &AddMembers{goldenScope, "group:\U0001f469\u200d\U0001f4bb", []string{"葛\U000e0100城", "✔\ufe0f"}},
		&CreateKey{goldenBuiltIn, goldenID(0x4b), "క్\u200c", [32]byte{0x54}, ID{}, false, "", false},
		&PutRole{goldenScope, goldenID(0x1c), "an\u200cna", "", nil, nil, nil}, &PutGrant{goldenScope, "✔\ufe0f\ufe0f", "/payroll", []ID{goldenID(3)}, nil},
	} {
		c := goldenRequest(0x90+byte(i), body)
		c.Envelope.Reason = "Für März:\n\t✔\ufe0f"
		commands = append(commands, c)
	}
	return commands
}

// goldenStateOfLevel9 adds names with joiners, and reasons with several lines.
func goldenStateOfLevel9(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel7(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{9})
	refused := 0
	for _, r := range m.play(goldenJoiners()...) {
		if r.Err != nil {
			refused++
		}
	}
	if refused != 2 {
		t.Fatalf("%d commands are refused", refused)
	}
	return m.store.State()
}

// TestGoldenLogs: an old log always leads to the same state.
func TestGoldenLogs(t *testing.T) {
	for _, log := range goldenLogs(t) {
		name, level := log.name, log.level
		store := newStore(t)
		var outcomes []byte
		for i, command := range goldenLogFile(t, name, log.commands) {
			r := *store.Apply(LogEntry{Index: uint64(i + 1), Command: command})
			code := byte(0)
			if r.Err != nil {
				code = byte(r.Err.Code)
			}
			outcomes = append(outcomes, code)
		}
		restored, err := ReadSnapshot(bytes.NewReader(snapshotOf(t, store.State())))
		if err != nil {
			t.Fatal(err)
		}
		got := everyField(restored)
		for i, want := range everyField(store.State()) {
			if i >= len(got) || got[i] != want {
				t.Fatalf("at level %d, a snapshot lacks something of %s", level, want)
			}
		}
		digest := store.State().Digest()
		outcome := append(outcomes, digest[:]...)
		if level >= base.LevelOfSums {
			outcome = binary.BigEndian.AppendUint64(outcome, store.State().Sum())
		}
		golden(t, name+"_outcome", outcome)
		epoch := goldenID(0xe2)
		if level >= base.LevelOfHistory {
			epoch = goldenID(0xe3)
		}
		if level >= base.LevelOfExpiry {
			epoch = goldenID(0xe4)
		}
		if level >= base.LevelOfKeptRestrictions {
			if epoch = goldenID(0xe6); level >= base.LevelOfRules {
				epoch = goldenID(0xe7)
			}
			if p := base.Must(base.Must(restored.Organisation(goldenScope.Organisation)).ProjectByID(goldenScope.Project)); !p.HasStop("corp/id of Anna") ||
				!hasDeactivated(p, "corp/id of Anna") || !p.IsStopped("agent:payer") {
				t.Errorf("at level %d, a restriction was lifted: %v", level, outcomes)
			}
		}
		if o := base.Must(restored.Organisation(goldenScope.Organisation)); level >= base.LevelOfRules &&
			!base.Must(o.ProjectByID(goldenScope.Project)).ResourceStop("corp/third id of Anna", "/büro").All {
			t.Errorf("at level %d, a stop on a resource was lifted: %v", level, outcomes)
		}
		if o := base.Must(restored.Organisation(goldenScope.Organisation)); level >= base.LevelOfTypes &&
			base.Must(o.ProjectByID(goldenScope.Project)).PrincipalName("corp/id of Anna") != "Anna" {
			t.Errorf("at level %d, a renamed user has lost its display name: %v", level, outcomes)
		}
		if o := base.Must(restored.Organisation(goldenScope.Organisation)); name == "log_of_deployments" &&
			len(base.Must(o.ProjectByID(goldenScope.Project)).Deployments()) != 2 {
			t.Errorf("a deployment is missing: %v", outcomes)
		}
		if level > 1 && (store.State().Epoch != epoch || !bytes.Contains(outcomes, []byte{5, 5})) {
			t.Errorf("the log came to %v in epoch %s", outcomes, store.State().Epoch)
		}
	}
}

// everyField has all fields of all records, also those that snapshots may lack.
func everyField(s *State) (all []string) {
	add := func(format string, record any) { all = append(all, fmt.Sprintf(format, record)) }
	omit := func(record any, fields string) { // they would be printed as addresses
		for path := range strings.FieldsSeq(fields) {
			private(record, strings.Split(path, ".")...).SetZero()
		}
	}
	for k := range s.keys.ids.From("") {
		add("key %+v", *k)
	}
	for o := range s.organisations.From("") {
		own := *o
		omit(&own, "projects names providers")
		add("organisation %+v", own)
		for _, p := range project.ProvidersOf(o) {
			add("provider %#v", p.ProviderSettings)
			for _, e := range slices.AppendSeq(slices.Collect(p.Pushed(false, 0)), p.Pushed(true, 0)) {
				add("pushed %+v", *e)
				add("related %q", slices.Collect(p.Related(p.Principal(e), "")))
			}
		}
		for p := range o.Projects("") {
			own := *p
			omit(&own, "keys permissions roles grants groups deletions expiries closed stopped providers roleIndexes sweep.Scoped links displayNames "+
				"requirements resourceStops cursors types principalNames mappings deployments")
			for _, d := range p.Deployments() {
				add("deployment %+v", d.DeploymentRecord)
				declared := fmt.Sprintf("%+v", slices.Collect(d.Declarations("")))
				add("declarations %s", strings.ReplaceAll(declared, " HoldersOf: UpTo:}", "}")) // as before links had limits
			}
			for m := range p.Mappings() {
				add("mapping %+v", m.MappingRecord)
				add("redirects %+v", slices.Collect(m.Redirects(0)))
				add("patterns %q", m.Patterns().String())
			}
			add("cursors %v", project.ViewOf(p).Cursors())
			add("types %v", project.ViewOf(p).TypesContent())
			add("principal names %v", slices.Collect(p.NamedPrincipals("")))
			add("links %v", slices.Collect(p.LinksTo("/", Link{})))
			add("display names %v", slices.Collect(p.NamedResources("/", "")))
			add("sweep %+v", sweepOf(p).Sweep.Scoped)
			add("deletions %v", project.ViewOf(p).KeptDeletions().Len())
			add("project %+v", own)
			if p.HasEnds() {
				add("ends %v", slices.Collect(project.ViewOf(p).Expiries().Due(project.MaxExpiry)))
			}
			for x := range p.Permissions("") {
				add("permission %+v", *x)
				add("requirements %v", p.Requirements(x))
				add("stops that name it %d", project.ViewOf(p).StopsNaming(x))
			}
			for r := range p.Roles("") {
				add("role %+v", *r)
			}
			for g := range p.Groups("") {
				add("group %+v", *g)
			}
			add("resource stops %v", slices.Collect(project.ViewOf(p).StopsIn("/")))
			add("closed %v", slices.Collect(p.ClosedBelow("/", "")))
			add("stopped %v", slices.Collect(p.Stopped("")))
		}
	}
	return all
}
