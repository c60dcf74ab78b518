package fsm

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
)

var update = flag.Bool("update", false, "write the golden files that are missing")

// goldenCommands has one command of each kind, by the name of its file.
var goldenCommands = map[string]Body{
	"01_init": &Init{
		Cluster: goldenID(0xc1), Epoch: goldenID(0xe1), Secret: [32]byte{0x5e, 31: 0x5e},
		CreateOrganisation: CreateOrganisation{
			Organisation: goldenScope.Organisation, Name: BootstrapOrganisation, BuiltIn: goldenID(0x0c),
			Project: goldenScope.Project, ProjectName: "production",
			Key: goldenID(0x41), KeyName: "root", KeyHash: [32]byte{0x4a, 31: 0x4a},
		},
	},
	"02_put_permission":    &PutPermission{goldenScope, goldenID(1), "document.read", "May read documents", nil},
	"03_update_permission": &UpdatePermission{goldenScope, goldenID(1), "document.open", "Öffnen", nil},
	"04_delete_permission": &DeletePermission{goldenScope, goldenID(1)},
	"05_put_role":          &PutRole{goldenScope, goldenID(0x11), "document_editor", "Edits documents", []ID{goldenID(1), goldenID(2)}, nil, nil},
	"06_update_role":       &UpdateRole{goldenScope, goldenID(0x11), "", "", nil, nil, nil},
	"07_delete_role":       &DeleteRole{goldenScope, goldenID(0x11)},
	"08_grant":             &PutGrant{goldenScope, "user:default/guest", "/project/*/documents", []ID{goldenID(1)}, []ID{goldenID(0x11)}},
	"09_revoke":            &Revoke{goldenScope, "usr_123", "/project/456", nil, []ID{goldenID(0x11)}},
	"10_sweep":             &Sweep{goldenScope, 1000, false},
	"11_create_organisation": &CreateOrganisation{
		Organisation: goldenSecond.Organisation, Name: "Bücher GmbH", BuiltIn: goldenID(0x1c),
		Project: goldenSecond.Project, ProjectName: "default",
		Key: goldenID(0x42), KeyName: "first owner", KeyHash: [32]byte{0x4b, 31: 0x4b},
	},
	"12_update_organisation": &UpdateOrganisation{goldenSecond.Organisation, "acme"},
	"13_delete_organisation": &DeleteOrganisation{goldenID(0x2a)},
	"14_create_project":      &CreateProject{Scope{Organisation: goldenScope.Organisation, Project: goldenID(0x0d)}, "staging-2"},
	"15_delete_project":      &DeleteProject{Scope{Organisation: goldenScope.Organisation, Project: goldenID(0x0d)}},
	"16_create_key":          &CreateKey{goldenBuiltIn, goldenID(0x43), "ci", [32]byte{0x4c, 31: 0x4c}, builtInRoleID(RoleViewer), true, "", false},
	"17_invalidate_key":      &InvalidateKey{goldenBuiltIn, goldenID(0x44)},
	"18_sweep_keys":          &SweepKeys{500},
	"01_init_of_level_2": &Init{
		Cluster: goldenID(0xc1), Epoch: goldenID(0xe1), Secret: [32]byte{0x5e, 31: 0x5e}, Level: 2,
		CreateOrganisation: CreateOrganisation{
			Organisation: goldenScope.Organisation, Name: BootstrapOrganisation, BuiltIn: goldenID(0x0c),
			Project: goldenScope.Project, ProjectName: "production",
			Key: goldenID(0x41), KeyName: "root", KeyHash: [32]byte{0x4a, 31: 0x4a},
		},
	},
	"08_grant_with_content": &PutGrant{goldenScope, "user:default/guest", "/project/*/documents", []ID{goldenID(1)}, []ID{goldenID(0x11)}},
	"19_raise_level":        &RaiseLevel{2},
	"20_checkpoint":         &Checkpoint{},
	"21_begin_restore":      &BeginRestore{goldenID(0x61), 4<<30 - 1},
	"22_restore_chunk":      &RestoreChunk{goldenID(0x61), 512 << 10, []byte(snapshotMagic)},
	"23_commit_restore":     &CommitRestore{goldenID(0x61), [32]byte{0x5a, 31: 0xa5}, goldenID(0xe2), 0, false},
	"24_set_quotas":         &SetQuotas{goldenSecond.Organisation, Quotas{Grants: 20_000_000, Bytes: 8 << 30, Projects: 1}},

	"02_put_sensitive_permission":       &PutPermission{goldenScope, goldenID(9), "payroll.read", "Sees salaries", new(true)},
	"03_update_permission_as_harmless":  &UpdatePermission{goldenScope, goldenID(9), "", "Sees job titles", new(false)},
	"08_grant_with_reason":              &PutGrant{goldenScope, "user:default/guest", "/payroll", []ID{goldenID(9)}, nil},
	"25_set_history_limits":             &SetHistoryLimits{HistoryLimits{Bytes: 1 << 30, Age: 400 * 24 * 60 * 60 * 1000}},
	"25_set_history_limits_to_defaults": &SetHistoryLimits{},

	"05_put_role_that_includes_others": &PutRole{goldenScope, goldenID(0x1a), "head of payroll", "", []ID{goldenID(3)}, &IncludedRoles{Roles: []ID{goldenID(0x19)}}, nil},
	"06_update_role_to_include_none":   &UpdateRole{goldenScope, goldenID(0x1a), "", "", []ID{goldenID(3)}, &IncludedRoles{}, nil},
	"31_sign_review":                   &SignReview{goldenScope, "/payroll", Review{Report: [32]byte{0x5f, 31: 0xf5}, Kept: 41, Removed: 2}},
	"27_put_group":                     &PutGroup{goldenScope, "group:eng", "Bauen\n"},
	"28_delete_group":                  &DeleteGroup{goldenScope, "group:eng", false},
	"29_add_members":                   &AddMembers{goldenScope, "group:eng", []string{"zoë@example.com", "usr_123"}},
	"30_remove_members":                &RemoveMembers{goldenScope, "group:eng", []string{"usr_123"}},

	"26_set_rate_limits":                    &SetRateLimits{Limits: RateLimits{Checks: 10_000, Management: Unlimited, Bulk: 5}},
	"26_set_rate_limits_of_an_organisation": &SetRateLimits{goldenSecond.Organisation, ID{}, RateLimits{Bulk: 7}},
	"26_set_rate_limits_of_a_key":           &SetRateLimits{ID{}, goldenID(0x42), RateLimits{Checks: MaxRateLimit, Management: 1, Bulk: Unlimited}},
	"01_init_with_rate_limits": &Init{
		Cluster: goldenID(0xc1), Epoch: goldenID(0xe1), Secret: [32]byte{0x5e, 31: 0x5e}, Level: 6, RateLimits: &DefaultRateLimits,
		CreateOrganisation: CreateOrganisation{
			Organisation: goldenScope.Organisation, Name: BootstrapOrganisation, BuiltIn: goldenID(0x0c),
			Project: goldenScope.Project, ProjectName: "production",
			Key: goldenID(0x41), KeyName: "root", KeyHash: [32]byte{0x4a, 31: 0x4a},
		},
	},

	"32_transaction":             goldenTransaction(0),
	"32_transaction_with_ends":   goldenTransaction(goldenEnd),
	"08_grant_with_end":          &PutGrant{goldenScope, "user:default/guest", "/project/*/documents", []ID{goldenID(1)}, []ID{goldenID(0x11)}},
	"08_grant_with_operation":    &PutGrant{goldenScope, "user:default/guest", "/project/*/documents", []ID{goldenID(1)}, []ID{goldenID(0x11)}},
	"28_delete_group_as_created": &DeleteGroup{goldenScope, "group:eng", true},
	"39_require_a_grant":         &Require{goldenScope, "usr_123", "/invoices", []ID{goldenID(0x22)}, []ID{goldenID(0x24)}, false, nil, nil, false},
	"39_require_no_change":       &Require{Scope: goldenScope, Unchanged: &Since{goldenID(0xe2), 77}},

	"39_require_that_a_grant_is_missing": &Require{Scope: goldenScope, Principal: "usr_7", URI: "/conditions", Missing: true},
	"29_add_members_with_end":            &AddMembers{goldenScope, "group:eng", []string{"zoë@example.com"}},
	"23_commit_restore_with_time":        &CommitRestore{goldenID(0x61), [32]byte{0x5a, 31: 0xa5}, goldenID(0xe2), goldenEnd, false},
	"33_end_access":                      &EndAccess{goldenScope, goldenEnd},
	"34_remove_principal":                &RemovePrincipal{goldenScope, "zoë@example.com"},
	"35_remove_resource":                 &RemoveResource{goldenScope, "/büro", false},
	"36_move_resource":                   &MoveResource{goldenScope, "/project/456", "/archive/456"},
	"37_undelete_permission":             &UndeletePermission{goldenScope, goldenID(9), "payroll.read", "Sees salaries", true, nil},
	"38_undelete_role":                   &UndeleteRole{goldenScope, goldenID(0x11), "document_editor", "Edits documents"},
	"41_close_resource":                  &CloseResource{goldenScope, "/payroll", false},
	"42_set_conditions":                  &SetConditions{goldenScope, goldenID(0x2c), []string{"amount <= 500", "amount >= -0.5"}},
	"43_stop":                            &Stop{goldenScope, "agent:büro", false},
	"44_put_provider":                    &PutProvider{goldenScope.Organisation, goldenProvider, true, true},
	"45_delete_provider":                 &DeleteProvider{goldenScope.Organisation, "gone"},
	"46_push":                            &Push{goldenScope.Organisation, goldenID(0x74), true, true, &PushedFields{Name: "Büro", ExternalID: "7", Attributes: "{}"}, 0, []ID{goldenID(0x71), goldenID(0x73)}, []ID{goldenID(0x72)}},
	"47_delete_pushed":                   &DeletePushed{goldenScope.Organisation, goldenID(0x73), false},
	"48_remove_principal_from":           &RemovePrincipalFrom{goldenScope, "zoë@example.com", "/büro"},
	"49_put_scoped_role":                 &PutScopedRole{goldenScope, goldenID(0x30), "prüfer@/büro", "Reviews", []ID{goldenID(3)}, &IncludedRoles{Roles: []ID{goldenID(0x19)}}, nil},
	"50_put_scoped_group":                &PutScopedGroup{goldenScope, "group:eng@/büro", "Engineers"},
	"51_end_access_in_projects":          &EndAccessInProjects{goldenScope.Organisation, []ID{goldenScope.Project, goldenBuiltIn.Project}, goldenEnd},
	"52_link_resource":                   &LinkResource{goldenScope, "/f/büro", "/f/1", nil, false},
	"52_link_resource_with_previous":     &LinkResource{goldenScope, "/f/büro", "/f/2", new("/f/1"), false},
	"53_unlink_resource":                 &UnlinkResource{goldenScope, "/f/büro", "/f/2"},
	"54_set_display_name":                &SetDisplayName{goldenScope, "/f/büro", "Gehälter"},
	"55_set_cursor":                      &SetCursor{goldenScope, "outbox", "1", "2"},
	"56_change_deleted_grant":            &ChangeDeletedGrant{goldenScope, "zoë", "/büro/*", goldenID(0x11), true},
	"56_change_deleted_grant_with_undo":  &ChangeDeletedGrant{goldenScope, "zoë", "/büro/*", goldenID(0x11), false},
	"56_change_deleted_grant_with_idle":  &ChangeDeletedGrant{goldenScope, "zoë", "/büro/*", goldenID(0x11), false},
	"08_grant_with_redundant":            &PutGrant{goldenScope, "zoë", "/büro", []ID{goldenID(3)}, nil},
	"08_grant_with_person":               &PutGrant{goldenScope, "partner/zoë", "/people", []ID{goldenID(3)}, nil},
	"16_create_key_with_actor":           &CreateKey{goldenScope, goldenID(0x4c), "agent", [32]byte{0x5b}, ID{}, false, "agent:büro", false},
	"35_remove_resource_with_stops":      &RemoveResource{goldenScope, "/büro", true},
	"37_undelete_permission_with_rules": &UndeletePermission{
		goldenScope, goldenID(1), "document.read", "", false, &PermissionRules{[]RequiredPermission{{ID: goldenID(3), On: "/büro/*"}}, true},
	},
	"57_update_rules": &UpdateRules{
		goldenScope, goldenID(1), []RequiredPermission{{ID: goldenID(3), On: "/büro/*"}}, []RequiredPermission{{ID: goldenID(2)}}, new(false),
	},
	"57_update_rules_with_alternatives": &UpdateRules{
		goldenScope, goldenID(1), []RequiredPermission{AnyOf(when("ort = büro", "n < 5"), Alternative{ID: goldenID(3), On: "/*"})}, nil, nil,
	},
	"58_stop_on_resource":            &StopOnResource{goldenScope, "zoë", "/büro", []ID{goldenID(3)}, false, false},
	"58_stop_on_resource_lifted":     &StopOnResource{goldenScope, Everyone, "/büro", nil, true, true},
	"59_set_resource_types":          &SetResourceTypes{goldenScope, new(goldenTypes), nil},
	"59_set_resource_types_enforced": &SetResourceTypes{goldenScope, nil, new(false)},
	"60_set_principal_name":          &SetPrincipalName{goldenScope, "zoë", "Zoë Ödegaard"},
	"61_create_backup_key":           &CreateBackupKey{goldenScope, goldenID(0x47), "nächtlich", [32]byte{0x47, 31: 0x74}},
	"62_split_permission":            &SplitPermission{goldenScope, goldenID(0x48), "doc.assign", "Zuweisen", goldenID(0x49), 500, false},
	"63_unsplit_permission":          &UnsplitPermission{goldenScope, goldenID(0x48)},
	"64_change_deleted_in_role":      &ChangeDeletedInRole{goldenScope, goldenID(0x19), []ID{goldenID(0x11)}, []ID{goldenID(1)}},
	"65_set_mapping": &SetMapping{
		Scope: goldenScope, Cursor: "mapping-büro", Expected: "7", Digest: "d1", Owned: "grant\n.*", Report: []byte{1, 2}, Dropped: []uint64{3, 500},
		Announced: &Redirect{Kind: RedirectOfResource, From: "/a", To: "/b"}, Acknowledged: new(uint64(9)),
	},
	"65_set_mapping_with_hand_made": &SetMapping{
		Scope: goldenScope, Cursor: "mapping", DroppedHandMade: []MappedRecord{{Kind: "membership", Principal: "anna", Name: "group:büro"}},
		AddedHandMade: []MappedRecord{{Kind: "grant", Principal: "anna", Resource: "/büro", Name: "editor", IsRole: true}},
	},
	"66_delete_mapping":             &DeleteMapping{goldenScope, "mapping"},
	"68_release_cluster_unrepaired": &ReleaseCluster{WaivesRepair: true},
	"23_commit_restore_on_hold":     &CommitRestore{goldenID(0x61), [32]byte{0x5a, 31: 0xa5}, goldenID(0xe2), goldenEnd, true},
	"73_confirm_repair":             &ConfirmRepair{Organisation: goldenScope.Organisation, Epoch: goldenID(0xe2), LostEpoch: goldenID(0xe1)},
	"67_hold_cluster":               &HoldCluster{},
	"68_release_cluster":            &ReleaseCluster{},
	"69_revoke_all":                 &RevokeAll{goldenScope, "anna", "/docs", true},
	"39_require_the_same_access": &Require{
		Scope: goldenScope, Unchanged: &Since{goldenID(0xe2), 77}, Access: &AccessSources{Subtree: "/büro", Resources: []string{"/teams/1"}},
	},
	"39_require_no_other_edit":     &Require{Scope: goldenScope, Unchanged: &Since{goldenID(0xe2), 77}, EditsIgnoreGrants: true},
	"24_set_quotas_with_unchanged": &SetQuotas{Organisation: goldenScope.Organisation, Quotas: Quotas{Keys: 7}},
	"05_put_role_with_direct_permissions": &PutRole{
		Scope: goldenScope, ID: goldenID(0x24), Name: "lead", Permissions: []ID{goldenID(3)},
		Includes: &IncludedRoles{Roles: []ID{goldenID(0x11)}, ListedAreDirect: true},
	},
	"70_update_deployment": &UpdateDeployment{
		Scope: goldenScope, Name: "billing", Dropped: []Declaration{{Kind: "role", Name: "clerk", Part: "permission pay"}},
		Added:   []Declaration{{Kind: "grant", Name: "clerk", Principal: "anna", Resource: "/docs", IsRole: true}},
		Version: &FilesVersion{PolicyDigest: "p1", MappingDigest: "m1", IsUnfinished: true},
	},
	"70_update_deployment_deleted": &UpdateDeployment{Scope: goldenScope, Name: "billing", Deleted: true},
	"65_set_mapping_lag":           &SetMapping{Scope: goldenScope, Cursor: "mapping", ActiveUntil: new(int64(1_800_000_000_000)), MaxLagSeconds: 300},
	"65_set_mapping_suspended":     &SetMapping{Scope: goldenScope, Cursor: "mapping", ActiveUntil: new(int64(0))},
	"71_mark_mapping_stale":        &MarkMappingStale{Scope: goldenScope, Cursor: "mapping", Time: 1_800_000_300_001},
	"72_record_node_event":         goldenNodeEvent(1, Joined),
	"74_put_link": &PutLink{
		Scope: goldenScope, URI: "/wiki/2", Parent: "/büro", Pass: goldenPass, Role: goldenLimit,
		Previous: &PreviousLink{Parent: "/wiki/1", Pass: goldenID(3), Role: goldenID(0x19)},
	},
	"52_link_resource_keeping_limits": &LinkResource{Scope: goldenScope, URI: "/wiki/2", Parent: "/büro", KeepsLimits: true},
	"75_delete_link":                  &DeleteLink{Scope: goldenScope, URI: "/wiki/2", Parent: "/büro", Pass: goldenPass, Role: goldenLimit},
	"40_change_grants": &ChangeGrants{
		Scope: goldenScope,
		Rights: []SharedRights{
			{[]ID{goldenID(3)}, []ID{goldenID(0x19)}, false, 0}, {[]ID{goldenID(3)}, nil, true, 0}, {nil, []ID{goldenID(0x19)}, false, goldenEnd},
		},
		Grants: []GrantChange{{"usr_1", "/büro/1", 0}, {"usr_1", "/büro/1", 1}, {"usr_1", "/büro/12", 0}, {"usr_10", "/büro/12", 2}, {"zoë", "/*", 0}},
	},
}

// goldenEnd is when golden grants end.
const goldenEnd = 1_800_000_000_789

var (
	goldenScope   = Scope{Organisation: goldenID(0x0a), Project: goldenID(0x0b)}
	goldenBuiltIn = Scope{Organisation: goldenID(0x0a), Project: goldenID(0x0c)}
	goldenSecond  = Scope{Organisation: goldenID(0x1a), Project: goldenID(0x1b)}
)

func goldenID(b byte) ID { return ID{b, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, b} }

func goldenEnvelope() Envelope {
	return Envelope{
		Request: goldenID(0xf0), Key: goldenID(0x41), Caller: "key:" + goldenID(0x41).String(), Peer: "192.0.2.7:50123", Time: 1_700_000_000_123,
		Requires: []Requirement{{"permission.get", "/organisation/o/permission/", []string{"document.read", "document.write"}}},
	}
}

// golden compares data with the dump in a file and returns the bytes of the dump. The dump is text,
// so that a diff shows what changed.
//
// The formats are frozen, because logs and snapshots have them. Add files for what is new, and
// never change one.
func golden(t testing.TB, name string, data []byte) []byte {
	t.Helper()
	frozen := goldenFile(t, name, data)
	if !bytes.Equal(data, frozen) {
		t.Errorf("%s has other bytes now: logs and snapshots that are kept would not be read any more\ngot\n%s\nwant\n%s", name, hex.Dump(data), hex.Dump(frozen))
	}
	return frozen
}

// goldenFile returns the bytes of the dump in a file. With -update, it writes the file if there is none.
func goldenFile(t testing.TB, name string, data []byte) []byte {
	t.Helper()
	path := filepath.Join("testdata", "golden", name+".hex")
	if _, err := os.Stat(path); *update && errors.Is(err, fs.ErrNotExist) {
		if err := os.WriteFile(path, []byte(hex.Dump(data)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return basetest.ReadDump(t, path)
}

func TestGoldenCommands(t *testing.T) {
	kinds := map[Kind]bool{}
	for name, body := range goldenCommands {
		kinds[kindOf(body)] = true
		want := Command{goldenEnvelope(), body}
		if strings.HasSuffix(name, "_with_content") {
			want.Envelope.Content = 0xfedc_ba98_7654_3210
		}
		if strings.HasSuffix(name, "_with_reason") {
			want.Envelope.Reason, want.Envelope.OnBehalfOf = "Vertretung für März", "zoë@example.com"
		}
		if strings.HasSuffix(name, "_with_end") {
			want.Envelope.Until = goldenEnd
		}
		if strings.HasSuffix(name, "_with_operation") {
			want.Envelope.Operation = "Einführung"
		}
		if strings.HasSuffix(name, "_with_person") {
			want.Envelope.Person = goldenPerson
		}
		if strings.HasSuffix(name, "_with_undo") {
			want.Envelope.Undo = &Undo{Revisions: []uint64{5, 7}, Checked: 9, Project: &goldenScope.Project}
		}
		if strings.HasSuffix(name, "_with_idle") {
			want.Envelope.Undo = &Undo{Revisions: []uint64{5}, Checked: 9, Project: &goldenScope.Project, Idle: []uint64{7, 1 << 63}}
		}
		if strings.HasSuffix(name, "_with_unchanged") {
			want.Envelope.Unchanged = &Since{goldenID(0xe2), 77}
		}
		want.Envelope.Redundant = strings.HasSuffix(name, "_with_redundant")
		got, err := DecodeCommand(goldenCommand(t, name, &want))
		if err != nil || !reflect.DeepEqual(*got, want) {
			t.Errorf("%s decodes to %+v, %v", name, got, err)
		}
		if prefix := fmt.Sprintf("%02d_", kindOf(body)); !strings.HasPrefix(name, prefix) {
			t.Errorf("%s is of kind %d", name, kindOf(body))
		}
	}
	for kind := Kind(0); kind < 255; kind++ {
		if _, known := newBody(kind); known != kinds[kind] {
			t.Errorf("kind %d: known %v, golden file %v", kind, known, kinds[kind])
		}
	}
}

// goldenState has something of everything that a snapshot stores. Every sweep is half done, with
// deleted records before and after its place.
func goldenState(t testing.TB) *State {
	sharedGolden.Lock()
	defer sharedGolden.Unlock()
	if sharedGolden.state == nil {
		sharedGolden.state = newGoldenState(t)
	}
	return new(*sharedGolden.state)
}

// sharedGolden is built once, since the golden states and logs of all levels start from it.
var sharedGolden struct {
	sync.Mutex
	state *State
}

func newGoldenState(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	second := PutPermission{goldenScope, goldenID(2), "document.write", "", nil}
	bill := PutPermission{goldenScope, goldenID(3), "bill:pay", "Zahlt\n", nil}
	for _, body := range []Body{
		goldenCommands["01_init"], goldenCommands["02_put_permission"], &second, &bill,
		goldenCommands["05_put_role"],
		&PutRole{goldenScope, goldenID(0x12), "Rolle für alle", "", nil, nil, nil},
		&PutRole{goldenScope, goldenID(0x13), "accountant", "", []ID{goldenID(3), goldenID(2)}, nil, nil},
		goldenCommands["08_grant"],
		&PutGrant{goldenScope, "usr_123", "/", []ID{goldenID(1), goldenID(2), goldenID(3)}, nil},
		&PutGrant{goldenScope, "usr_123", "/project/456", []ID{goldenID(3)}, []ID{goldenID(0x11), goldenID(0x13)}},
		&PutGrant{goldenScope, "Zoë", "/büro", nil, []ID{goldenID(0x12)}},
		goldenCommands["03_update_permission"],
		&DeletePermission{goldenScope, goldenID(2)},
		&Sweep{goldenScope, 6, false},
		&Sweep{goldenScope, 2, false},
		goldenCommands["07_delete_role"],
		goldenCommands["11_create_organisation"], goldenCommands["12_update_organisation"],
		goldenCommands["14_create_project"],
		goldenCommands["16_create_key"],
		&CreateKey{goldenBuiltIn, goldenID(0x44), "busy", [32]byte{0x4d}, ID{}, false, "", false},
		&CreateKey{goldenScope, goldenID(0x45), "größe", [32]byte{0x4e}, ID{}, false, "", false},
		&CreateKey{Scope{Organisation: goldenScope.Organisation, Project: goldenID(0x0d)}, goldenID(0x40), "dead", [32]byte{0x4f}, ID{}, false, "", false},
		&CreateKey{Scope{Organisation: goldenScope.Organisation, Project: goldenID(0x0d)}, goldenID(0x46), "dead too", [32]byte{0x50}, ID{}, false, "", false},
	} {
		m.must(body)
	}
	// The deletion of a project leaves two of these grants.
	viewer := []ID{builtInRoleID(RoleViewer)}
	var bodies []Body
	for i := range base.MaxRemovedAtOnce + 2 {
		below := ManagementURI(goldenScope.Organisation, "project", "staging-2", fmt.Sprint(i))
		bodies = append(bodies, &PutGrant{goldenBuiltIn, fmt.Sprint("usr_", i/500), below, nil, viewer})
	}
	m.apply(bodies...)
	third := *goldenCommands["11_create_organisation"].(*CreateOrganisation)
	third.Organisation, third.Key, third.KeyHash = goldenID(0x2a), goldenID(0x47), [32]byte{0x51}
	m.must(goldenCommands["15_delete_project"])
	m.must(goldenCommands["17_invalidate_key"])
	m.must(&SweepKeys{2})
	m.must(&third)
	m.must(goldenCommands["13_delete_organisation"])
	s := m.store.State()
	o, _ := s.Organisation(goldenScope.Organisation)
	if at := sweepOf(base.Must(o.Project("production"))).Sweep; !at.Active || !at.Again || !at.Roles || at.Role == 0 || at.Principal == "" {
		t.Fatalf("the sweep is at %+v", at)
	}
	if k := s.keySweep; !k.Active || !k.Again || k.After != goldenID(0x41) {
		t.Fatalf("the sweep of keys is at %+v", k)
	}
	if p, _ := o.Project(BuiltInProject); len(deletedProjects(o)) != 1 || len(slices.Collect(p.Principals(""))) != 3 || len(s.operators) != 2 {
		t.Fatalf("%q are ending, %q hold something, the operators are %v", deletedProjects(o), slices.Collect(p.Principals("")), s.operators)
	}
	return s
}

// goldenStateOfLevel2 adds what level 2 has: remembered requests in both generations, with and
// without errors, and an upload.
func goldenStateOfLevel2(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenState(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{2})
	for i, c := range goldenRequests() {
		m.play(c)
		if i == 2 {
			b := newBatch(m.store.State())
			b.state.requests.old, b.state.requests.young = b.state.requests.young, generation{}
			m.store.publish(b.finish(m.index))
		}
	}
	m.must(&Checkpoint{})
	m.must(&BeginRestore{goldenID(0x61), 100})
	m.must(&RestoreChunk{goldenID(0x61), 0, []byte("first")})
	m.must(&RestoreChunk{goldenID(0x61), 5, []byte("second")})
	s := m.store.State()
	if young, old := s.requests.young, s.requests.old; young.len() != 2 || old.len() != 3 || young.errors.Len() != 1 || old.errors.Len() != 1 {
		t.Fatalf("%d and %d requests are remembered", young.len(), old.len())
	}
	return s
}

// goldenStateOfLevel3 adds an organisation with quotas.
func goldenStateOfLevel3(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel2(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{3})
	m.must(goldenCommands["24_set_quotas"])
	return m.store.State()
}

// goldenStateOfLevel4 adds a running sum and errors that are stored as data.
func goldenStateOfLevel4(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel3(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{4})
	m.play(goldenFailures()...)
	s := m.store.State()
	if old, young := s.requests.old.errors.Len(), s.requests.young.errors.Len(); old != 1 || young != 7 || s.Sum() == 0 {
		t.Fatalf("%d and %d errors are remembered, the sum is %x", old, young, s.Sum())
	}
	return s
}

// goldenStateOfLevel5 adds a history with all that an entry can say, and a sensitive permission.
func goldenStateOfLevel5(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel4(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{5})
	m.play(goldenChanges()...)
	s := m.store.State()
	if n := len(slices.Collect(s.HistoryBefore(Epoch{}, 0, 0))); n != 12 {
		t.Fatalf("the history has %d entries", n)
	}
	return s
}

// goldenStateOfLevel6 adds rate limits.
func goldenStateOfLevel6(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel5(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{6})
	m.play(goldenRateLimits()...)
	return m.store.State()
}

func goldenRateLimits() (commands []*Command) {
	for i, name := range []string{"26_set_rate_limits", "26_set_rate_limits_of_an_organisation", "26_set_rate_limits_of_a_key"} {
		commands = append(commands, goldenRequest(0xa0+byte(i), goldenCommands[name]))
	}
	return commands
}

// goldenStateOfLevel7 adds groups, one of them deleted and not swept, and a role that includes others.
func goldenStateOfLevel7(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel6(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{7})
	for i, r := range m.play(goldenGroups()...) {
		if r.Err != nil {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
	s := m.store.State()
	if n := deletedGroupCount(m.project()); n != 1 || !s.IsSweeping(goldenScope) {
		t.Fatalf("%d groups are being deleted", n)
	}
	return s
}

// goldenGroups are commands that use all of level 7.
func goldenGroups() (commands []*Command) {
	var many []string
	for i := range MaxCallMembers {
		many = append(many, fmt.Sprint("usr_", i))
	}
	for i, body := range []Body{
		&PutRole{goldenScope, goldenID(0x19), "pay", "", []ID{goldenID(3), goldenID(9)}, nil, nil},
		goldenCommands["05_put_role_that_includes_others"],
		goldenCommands["27_put_group"], goldenCommands["29_add_members"],
		&PutGroup{goldenScope, "group:staff", ""}, &AddMembers{goldenScope, "group:staff", []string{"group:eng", "usr_5"}},
		&PutGrant{goldenScope, "group:staff", "/payroll", nil, []ID{goldenID(0x1a)}},
		&PutGroup{goldenScope, "group:all", ""}, &AddMembers{goldenScope, "group:all", many}, &AddMembers{goldenScope, "group:all", []string{"v", "w"}},
		&UpdateRole{goldenScope, goldenID(0x1a), "", "", []ID{goldenID(3), goldenID(9)}, nil, nil},
		goldenCommands["30_remove_members"], &DeleteGroup{goldenScope, "group:all", false},
	} {
		commands = append(commands, goldenRequest(0xb0+byte(i), body))
	}
	return commands
}

// goldenChanges are commands that leave every kind of change in the history.
func goldenChanges() (commands []*Command) {
	third := *goldenCommands["11_create_organisation"].(*CreateOrganisation)
	third.Organisation, third.Key, third.KeyHash = goldenID(0x3a), goldenID(0x48), [32]byte{0x52}
	for i, body := range []Body{
		goldenCommands["02_put_sensitive_permission"], goldenCommands["08_grant_with_reason"], goldenCommands["03_update_permission_as_harmless"],
		&PutRole{goldenScope, goldenID(0x19), "payroll", "", []ID{goldenID(9), goldenID(3)}, nil, nil}, &UpdateRole{goldenScope, goldenID(0x19), "pay", "x", []ID{goldenID(3)}, nil, nil},
		&Revoke{goldenScope, "user:default/guest", "/payroll", []ID{goldenID(9)}, nil},
		&CreateKey{goldenBuiltIn, goldenID(0x49), "auditor", [32]byte{0x53}, builtInRoleID(RoleAuditor), false, "", false}, &InvalidateKey{goldenBuiltIn, goldenID(0x49)},
		&third, &SetQuotas{third.Organisation, Quotas{Grants: 1, Bytes: 2, Keys: 3, Projects: 4}}, &DeleteOrganisation{third.Organisation},
		goldenCommands["25_set_history_limits"],
	} {
		c := goldenRequest(0xc0+byte(i), body)
		c.Envelope.Reason, c.Envelope.OnBehalfOf, c.Envelope.Peer = "Vertretung für März", "zoë@example.com", "192.0.2.7:50123"
		commands = append(commands, c)
	}
	return commands
}

// goldenFailures are requests of a key that fail, each for another reason. One is repeated.
func goldenFailures() []*Command {
	request := goldenRequest
	long := request(0xd5, &PutPermission{goldenScope, goldenID(8), "long.ago", "", nil})
	long.Envelope.Requires = []Requirement{{"role.get", "/other/" + strings.Repeat("é", 1100), []string{""}}}
	return []*Command{
		request(0xd1, &DeleteProject{Scope{Organisation: goldenScope.Organisation, Project: goldenID(0x3d)}}),
		request(0xd2, &PutRole{goldenScope, goldenID(0x18), "zero\u200bwidth", "", nil, nil, nil}),
		request(0xd3, &PutGrant{goldenScope, "usr_9", "/a//b", []ID{goldenID(5)}, nil}),
		request(0xd4, &InvalidateKey{goldenBuiltIn, goldenID(0x4a)}),
		long,
		request(0xd6, &SetQuotas{goldenScope.Organisation, Quotas{Keys: -1}}),
		request(0xd1, &DeleteProject{Scope{Organisation: goldenScope.Organisation, Project: goldenID(0x3d)}}),
	}
}

func goldenRequest(n byte, body Body) *Command {
	c := sent(goldenID(0x41), goldenID(n), 0x0102_0304_0506_0708+uint64(n), body)
	c.Envelope.Time = 1_700_000_000_456
	return c
}

// goldenRequests are five requests of a key. Two fail, and one is repeated.
func goldenRequests() []*Command {
	request := goldenRequest
	return []*Command{
		request(0xf1, &PutPermission{goldenScope, goldenID(5), "film:watch", "", nil}),
		request(0xf2, &DeletePermission{goldenScope, goldenID(6)}),
		request(0xf3, &PutGrant{goldenScope, "usr_9", "/a", []ID{goldenID(6)}, nil}),
		request(0xf4, &UpdatePermission{goldenScope, goldenID(6), "", "übrig", nil}),
		request(0xf2, &DeletePermission{goldenScope, goldenID(6)}),
		request(0xf5, &PutRole{goldenScope, goldenID(0x15), "viewer", "", []ID{goldenID(5)}, nil, nil}),
	}
}

func TestGoldenSnapshots(t *testing.T) {
	newest := uint32(0)
	for suffix, want := range map[string]*State{
		"": goldenState(t), "_of_level_2": goldenStateOfLevel2(t), "_of_level_3": goldenStateOfLevel3(t), "_of_level_4": goldenStateOfLevel4(t),
		"_of_level_5": goldenStateOfLevel5(t), "_of_level_6": goldenStateOfLevel6(t), "_of_level_7": goldenStateOfLevel7(t),
		"_of_level_9": goldenStateOfLevel9(t), "_of_level_10": goldenStateOfLevel10(t), "_of_level_11": goldenStateOfLevel11(t),
		"_of_level_12": goldenStateOfLevel12(t), "_of_level_13": goldenStateOfLevel13(t), "_of_level_14": goldenStateOfLevel14(t),
		"_of_level_15": goldenStateOfLevel15(t), "_of_level_16": goldenStateOfLevel16(t), "_of_level_17": goldenStateOfLevel17(t),
		"_of_level_18": goldenStateOfLevel18(t), "_of_level_19": goldenStateOfLevel19(t), "_of_level_20": goldenStateOfLevel20(t),
		"_of_level_21": goldenStateOfLevel21(t), "_of_level_22": goldenStateOfLevel22(t), "_of_level_23": goldenStateOfLevel23(t),
		"_of_level_24": goldenStateOfLevel24(t), "_of_level_25": goldenStateOfLevel25(t), "_of_level_26": goldenStateOfLevel26(t),
		"_of_level_27": goldenStateOfLevel27(t), "_of_level_28": goldenStateOfLevel28(t), "_of_level_29": goldenStateOfSplits(t),
		"_of_level_30": machineWithClaims(t).store.State(), "_of_level_31": goldenStateOfAlternatives(t), "_of_level_32": goldenStateOfExactRoles(t),
		"_of_level_33": goldenStateOfMappings(t), "_of_level_34": goldenStateOfWriters(t), "_of_deployments": goldenStateOfDeployments(t),
		"_of_lag_bounds": goldenStateOfLagBounds(t), "_of_node_events": goldenStateOfNodeEvents(t),
		"_of_limited_links": goldenStateOfLimitedLinks(t),
	} {
		newest = max(newest, want.Level)
		written := snapshotOf(t, want)
		got, err := ReadSnapshot(bytes.NewReader(golden(t, "snapshot"+suffix, written)))
		if err != nil {
			t.Fatal(err)
		}
		// The digest is compared across versions.
		digest := want.Digest()
		golden(t, "digest"+suffix, digest[:])
		if want.Level >= base.LevelOfQuotas { // and so is the usage
			usage := fmt.Appendln(nil, got.Bytes())
			for o := range got.Organisations(ID{}) {
				usage = fmt.Appendf(usage, "%+v\n", o.Usage())
			}
			golden(t, "usage"+suffix, usage)
		}
		if got.Digest() != digest {
			t.Error("the snapshot has another digest")
		}
		if got.Sum() != want.Sum() || got.Cluster != want.Cluster || got.Epoch != want.Epoch || got.Level != want.Level || got.Revision != want.Revision || got.Secret != want.Secret {
			t.Errorf("the snapshot is of %+v", got)
		}
		if !bytes.Equal(snapshotOf(t, got), written) {
			t.Error("what was read writes another snapshot")
		}
	}
	if newest != MaxLevel {
		t.Errorf("no golden snapshot is of level %d, so its format is not frozen: add a golden state to this test", MaxLevel)
	}
}
