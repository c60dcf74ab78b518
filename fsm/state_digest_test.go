package fsm

import (
	"bytes"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/project"
)

// snapshotRecords has the type of each kind of record in a snapshot.
var snapshotRecords = map[codec.RecordKind]any{
	codec.RecordCluster:               clusterRecord{},
	codec.RecordKey:                   keyRecord{},
	codec.RecordOrganisation:          project.OrganisationRecord{},
	codec.RecordProject:               project.ProjectRecord{},
	codec.RecordPermission:            project.PermissionRecord{},
	codec.RecordRole:                  project.RoleRecord{},
	codec.RecordGrant:                 project.GrantRecord{},
	codec.RecordRequests:              requestsRecord{},
	codec.RecordUpload:                uploadRecord{},
	codec.RecordChunk:                 chunkRecord{},
	codec.RecordHistory:               historyRecord{},
	codec.RecordEntries:               entriesRecord{},
	codec.RecordGroup:                 project.GroupRecord{},
	codec.RecordMembership:            project.MembershipRecord{},
	codec.RecordClosed:                project.ClosedRecord{},
	codec.RecordStopped:               project.StoppedRecord{},
	codec.RecordProvider:              ProviderSettings{},
	codec.RecordProvisioned:           Pushed{},
	codec.RecordProvisionedMembership: project.MembershipRecord{},
	codec.RecordDeletions:             project.DeletionsRecord{},
	codec.RecordDeletedGroup:          project.DeletedGroupRecord{},
	codec.RecordLinks:                 project.LinksRecord{},
	codec.RecordDisplayName:           project.DisplayNameRecord{},
	codec.RecordCursor:                project.CursorRecord{},
	codec.RecordRequirement:           project.RequirementRecord{},
	codec.RecordResourceStop:          project.ResourceStopRecord{},
	codec.RecordStopCopy:              project.StopCopyRecord{},
	codec.RecordResourceTypes:         project.ResourceTypesRecord{},
	codec.RecordPrincipalName:         NamedPrincipal{},
	codec.RecordMapping:               MappingRecord{},
	codec.RecordRedirect:              Redirect{},
	codec.RecordDeployment:            DeploymentRecord{},
	codec.RecordDeclaration:           Declaration{},
}

// notInDigest has the fields of snapshots that the digest omits on purpose, and why.
var notInDigest = map[string]string{
	"clusterRecord.Sum":                  "nodes compare it all the time",
	"clusterRecord.KeySweep":             "what was deleted does not count, swept or not",
	"OrganisationRecord.DeletedProjects": "the same",
	"ProjectRecord.Sweep":                "the same",
	"ProjectRecord.DeletedGroups":        "the same",
	"ProjectRecord.Deletions":            "the same",
	"DeletionsRecord.Epoch":              "the same",
	"DeletionsRecord.All":                "the same",
	"DeletedGroupRecord.Name":            "the same",
	"ProjectRecord.NextNumber":           "numbers are internal: the digest has ids",
	"chunkRecord.Data":                   "an upload has a SHA-256 of its own",
	"entriesRecord.First":                "the entries have their times",
	"entriesRecord.Last":                 "the same",
}

type storedRecord struct {
	kind codec.RecordKind
	data []byte
}

func recordsOf(t *testing.T, s *State) (all []storedRecord) {
	in := newSnapshotReader(bytes.NewReader(snapshotOf(t, s)))
	if err := in.header(new(State)); err != nil {
		t.Fatal(err)
	}
	for {
		kind, data, err := in.record()
		if err != nil {
			t.Fatal(err)
		}
		if kind == codec.RecordTrailer {
			return all
		}
		all = append(all, storedRecord{kind, bytes.Clone(data)})
	}
}

// loadRecords returns the state of records, or nil if the loader rejects them.
func loadRecords(header *State, records []storedRecord) *State {
	loader := &snapshotLoader{state: State{Level: header.Level, Epoch: header.Epoch, Revision: header.Revision}, organisations: project.NewLoader(header.Level, false)}
	for _, r := range records {
		if loader.add(r.kind, r.data) != nil {
			return nil
		}
	}
	s, _ := loader.finish()
	return s
}

// TestDigestCoversSnapshots alters each field of each kind of record. Either the digest changes, or the loader rejects it every time,
// because other fields imply it.
func TestDigestCoversSnapshots(t *testing.T) {
	t.Parallel()
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLimitedLinks(t))
	m.index = m.store.Revision()
	m.must(&BeginRestore{backupID, 10})
	m.must(&RestoreChunk{backupID, 0, []byte("abc")})
	m.must(&RaiseLevel{MaxLevel})
	m.must(&HoldCluster{})
	state := new(*m.store.State())
	state.ancestors = state.lineage(MaxLevel)
	state.ancestors[0].Unrepaired = []ID{goldenScope.Organisation}
	records, digest := recordsOf(t, state), state.Digest()
	if next := slices.Max(slices.Collect(maps.Keys(snapshotRecords))) + 1; !errors.Is(new(snapshotLoader).add(next, nil), ErrUpgrade) {
		t.Fatalf("snapshotRecords lacks kind %d", next)
	}
	for kind, example := range snapshotRecords {
		recordType := reflect.TypeOf(example)
		for _, path := range basetest.LeafFields(recordType) {
			fields := strings.Split(path, ".")[1:]
			if notInDigest[recordType.Name()+"."+fields[0]] != "" {
				continue
			}
			altered, loaded, isCovered := 0, 0, false
			for i := 0; i < len(records) && !isCovered && altered < 8; i++ {
				record := reflect.New(recordType)
				if records[i].kind != kind || codec.Decode(records[i].data, record.Interface()) != nil || !basetest.Alter(record, fields) {
					continue
				}
				data, err := msgpack.Marshal(record.Interface())
				if err != nil {
					t.Fatal(err)
				}
				altered++
				if other := loadRecords(state, slices.Replace(slices.Clone(records), i, i+1, storedRecord{kind, data})); other != nil {
					loaded, isCovered = loaded+1, other.Digest() != digest
				}
			}
			if altered == 0 {
				t.Errorf("the golden state has no %s%s", recordType.Name(), path)
			} else if loaded > 0 && !isCovered {
				t.Errorf("the digest omits %s%s", recordType.Name(), path)
			}
		}
	}
}

// These roles give the same until the included one changes.
func TestDigestHasWhatRolesInclude(t *testing.T) {
	digests := map[[32]byte]bool{}
	for _, c := range []struct {
		includes  bool
		inherited int // how many of its permissions
	}{{false, 0}, {true, 0}, {true, 1}} {
		state := newFixture(t).store.State()
		b := newBatch(state)
		_, p, _ := b.project(productionScope)
		viewer, changed := base.Must(p.RoleTable().ByID(viewerID)), *base.Must(p.RoleTable().ByID(editorID))
		if c.includes {
			*field[[]number](&changed, "includes") = []number{project.NumberOf(viewer)}
			*field[[]number](&changed, "own") = project.RuleOf(&changed).Permissions[c.inherited:]
		}
		p.StoreRole(&changed)
		digests[b.finish(state.Revision).Digest()] = true
	}
	if len(digests) != 3 {
		t.Errorf("three states have %d digests", len(digests))
	}
}
