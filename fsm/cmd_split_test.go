package fsm_test

import (
	"fmt"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/fsmtest"
)

func splitOfWrite(m *fsmtest.Machine, limit int) *fsm.SplitPermission {
	return &fsm.SplitPermission{Scope: m.Scope, ID: fsmtest.NewID, Name: "doc.assign", Like: fsmtest.WriteID, Limit: limit}
}

func wantFailure(t *testing.T, m *fsmtest.Machine, body fsm.Body, reason string) {
	t.Helper()
	before := m.Project()
	if err := m.Apply(body)[0].Err; err == nil || err.Reason() != reason {
		t.Fatalf("%T: got %v, want %s", body, err, reason)
	}
	if got, want := fmt.Sprint(m.Project().UnfinishedSplit(), m.Project().Bytes()), fmt.Sprint(before.UnfinishedSplit(), before.Bytes()); got != want {
		t.Errorf("%T failed, and left %s in place of %s", body, got, want)
	}
}

// morePermissions creates so many, and returns their IDs.
func morePermissions(m *fsmtest.Machine, count int, sensitive bool) (ids []fsm.ID) {
	var all []fsm.Body
	for i := range count {
		ids = append(ids, fsm.ID{0x77, byte(i >> 8), byte(i)})
		all = append(all, &fsm.PutPermission{Scope: m.Scope, ID: ids[i], Name: fmt.Sprint("p", i), Sensitive: &sensitive})
	}
	m.Must(all...)
	return ids
}

func TestUnfinishedSplit(t *testing.T) {
	m := fsmtest.NewFixture(t)
	history := m.State().HistoryBytes()
	if r := m.Must(splitOfWrite(m, 1)); !r.More || r.Permission != nil || m.State().HistoryBytes() != history {
		t.Fatalf("got %+v", r)
	}
	other := splitOfWrite(m, 0)
	other.Like = fsmtest.ReadID
	for _, body := range []fsm.Body{
		other, &fsm.PutPermission{Scope: m.Scope, ID: fsm.ID{98}, Name: "doc.assign"}, &fsm.UpdatePermission{Scope: m.Scope, ID: fsmtest.ReadID, Name: "doc.assign"},
		&fsm.UndeletePermission{Scope: m.Scope, ID: fsm.ID{98}, Name: "doc.assign"},
	} {
		wantFailure(t, m, body, "SPLIT_UNFINISHED")
	}
	m.Must(&fsm.UpdatePermission{Scope: m.Scope, ID: fsmtest.WriteID, Name: "doc.edit", Sensitive: new(true)})
	r := m.Must(splitOfWrite(m, 0))
	if id, name, _ := fsm.SplitFrom(&r.Changes[0].Content); len(r.Changes) != 1 || !r.Changes[0].Escalation || id != fsmtest.WriteID || name != "doc.edit" ||
		*r.Split != (fsm.SplitCounts{Roles: 1}) {
		t.Errorf("got %+v", r)
	}
	wantFailure(t, m, splitOfWrite(m, 0), "PERMISSION_EXISTS")
}

func TestLimitsOfSplits(t *testing.T) {
	for name, c := range map[string]struct {
		reason  string
		prepare func(m *fsmtest.Machine)
	}{
		"a role": {"LIMIT_REACHED", func(m *fsmtest.Machine) {
			m.Must(&fsm.PutRole{Scope: m.Scope, ID: fsm.ID{98}, Name: "full", Permissions: append(morePermissions(m, fsm.MaxRolePermissions-1, false), fsmtest.WriteID)})
		}},
		"a stop": {"LIMIT_REACHED", func(m *fsmtest.Machine) {
			m.Must(&fsm.StopOnResource{Scope: m.Scope, Principal: "a", URI: "/a", Permissions: append(morePermissions(m, base.MaxStoppedPermissions-1, false), fsmtest.WriteID)})
		}},
		"sensitive permissions": {"LIMIT_REACHED", func(m *fsmtest.Machine) {
			morePermissions(m, fsm.MaxSensitivePermissions-1, true)
			m.Must(&fsm.UpdatePermission{Scope: m.Scope, ID: fsmtest.WriteID, Sensitive: new(true)})
		}},
		"the quota": {"QUOTA_EXCEEDED", func(m *fsmtest.Machine) {
			m.Must(&fsm.SetQuotas{Organisation: m.Scope.Organisation, Quotas: fsm.Quotas{Bytes: m.Organisation().Usage().Bytes + 100}})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := fsmtest.NewFixture(t)
			c.prepare(m)
			if _, err := m.State().PreviewSplit(splitOfWrite(m, 0), fsm.SplitPreview{}, nil); err == nil {
				t.Error("the dry run succeeds")
			}
			wantFailure(t, m, splitOfWrite(m, 0), c.reason)
		})
	}
}

// A role that the split has passed must keep room for the new permission.
func TestRoleFillsUpDuringSplit(t *testing.T) {
	m := fsmtest.NewFixture(t)
	ids := append(morePermissions(m, fsm.MaxRolePermissions-1, false), fsmtest.WriteID)
	m.Must(splitOfWrite(m, 1))
	wantFailure(t, m, &fsm.UpdateRole{Scope: m.Scope, ID: fsmtest.EditorID, Permissions: ids}, "LIMIT_REACHED")
	m.Must(&fsm.UpdateRole{Scope: m.Scope, ID: fsmtest.EditorID, Permissions: ids[1:]}, splitOfWrite(m, 0))
	if editor, _ := m.Project().Role("editor"); editor.Size() != fsm.MaxRolePermissions {
		t.Errorf("the role has %d permissions", editor.Size())
	}
}

func TestStepsOfASplitAreBounded(t *testing.T) {
	const count, limit = 2500, 2000
	m := fsmtest.NewFixture(t)
	grants := &fsm.ChangeGrants{Scope: m.Scope, Rights: []fsm.SharedRights{{Permissions: []fsm.ID{fsmtest.ReadID}}}}
	all := []fsm.Body{grants}
	for i := range count {
		grants.Grants = append(grants.Grants, fsm.GrantChange{Principal: fmt.Sprintf("u%04d", i), URI: "/a"})
		all = append(all, &fsm.PutScopedRole{Scope: m.Scope, ID: fsm.ID{0x78, byte(i >> 8), byte(i)}, Name: fmt.Sprint("r@/ws/", i), Permissions: []fsm.ID{fsmtest.WriteID}})
	}
	m.Must(all...)
	preview, err := m.State().PreviewSplit(splitOfWrite(m, 0), fsm.SplitPreview{}, nil)
	before := m.Organisation().Usage().Bytes
	if r := m.Must(splitOfWrite(m, 1<<30)); r.Split.ScopedRoles > 1000 {
		t.Errorf("one step changes %d roles", r.Split.ScopedRoles)
	}
	for m.Must(splitOfWrite(m, 50*limit)).Split.ScopedRoles < count-500 {
	}
	idle := 0 // the steps that only inspect grants
	for last, r := int64(0), m.Must(splitOfWrite(m, limit)); r.More; r = m.Must(splitOfWrite(m, limit)) {
		if r.Split.ScopedRoles == last {
			idle++
		}
		last = r.Split.ScopedRoles
	}
	if growth := m.Organisation().Usage().Bytes - before; idle < 2 || err != nil || !preview.IsDone || preview.Growth != growth || preview.Counts.ScopedRoles != count {
		t.Errorf("%d steps only inspect, and it grows by %d bytes; the dry run says %+v and %v", idle, growth, preview, err)
	}
}

func TestCancelledSplitDoesNotRestart(t *testing.T) {
	m := fsmtest.NewFixture(t)
	next := splitOfWrite(m, 1)
	next.Continues = true
	m.Must(splitOfWrite(m, 1), next, &fsm.DeletePermission{Scope: m.Scope, ID: fsmtest.NewID})
	wantFailure(t, m, next, "SPLIT_CANCELLED")
}
