package server

import (
	"fmt"
	"testing"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/leader"
	"github.com/remit-io/remit/server/seed"
)

// Tenants keep their undo until a quota is nearly used up. Other projects give it up at half.
func TestDeletionsGiveWayToQuotas(t *testing.T) {
	for _, c := range []struct {
		role    string
		percent int64 // of the grant quota
		isKept  bool
	}{{"reviewer", 40, true}, {"reviewer", 60, false}, {"reviewer@/ws/1", 80, true}, {"reviewer@/ws/1", 95, false}} {
		n := newNode(t)
		put := &fsm.PutRole{Scope: n.scope(), ID: seed.NewID(), Name: c.role}
		if c.role == "reviewer" {
			n.log.put(t, put)
		} else {
			n.log.put(t, (*fsm.PutScopedRole)(put))
		}
		for i := range 50 {
			n.log.put(t, &fsm.PutGrant{Scope: n.scope(), Principal: fmt.Sprint("usr_", i), URI: "/ws/1", Roles: []fsm.ID{put.ID}})
		}
		n.log.put(t, &fsm.DeleteRole{Scope: n.scope(), ID: put.ID})
		grants := func() int64 {
			o, _ := n.store.State().Organisation(n.scope().Organisation)
			return o.Usage().Grants
		}
		before := grants()
		n.log.put(t, &fsm.SetQuotas{Organisation: n.scope().Organisation, Quotas: fsm.Quotas{Grants: before * 100 / c.percent}})
		for (leader.Sweeper{Writer: n.server.pipeline.Writer}).SweepAll(t.Context()) {
		}
		if isKept := n.store.State().IsKeeping(n.scope()); isKept != c.isKept || (grants() == before) != c.isKept {
			t.Errorf("%+v: kept %t, with %d of %d grants", c, isKept, grants(), before)
		}
	}
}

// Restoring many roles reads the history entry of their deletion once, not once for each.
func TestUndeletingManyRolesIsLinear(t *testing.T) {
	allocationsPerRole := func(roles int) float64 {
		n := newNode(t).run()
		var created, deleted []*fsm.Command
		undelete := &changesv1.ApplyRequest{ProjectName: project, DryRun: true}
		for i := range roles {
			id := seed.NewID()
			created = append(created, &fsm.Command{Body: &fsm.PutRole{Scope: n.scope(), ID: id, Name: fmt.Sprint("role ", i)}})
			deleted = append(deleted, &fsm.Command{Body: &fsm.DeleteRole{Scope: n.scope(), ID: id}})
			undelete.Changes = append(undelete.Changes, changeWith(&changesv1.UndeleteRequest{Id: id.String()}))
		}
		n.log.put(t, &fsm.Transaction{Parts: created})
		n.log.put(t, &fsm.Transaction{Parts: deleted})
		api := n.client(serviceName)
		client := changesv1.NewChangesServiceClient(api.conn)
		return testing.AllocsPerRun(1, func() { do(api, client.Apply, undelete) }) / float64(roles)
	}
	if few, many := allocationsPerRole(50), allocationsPerRole(500); many > 1.5*few {
		t.Errorf("%.0f allocations for each of 50 roles, and %.0f for each of 500", few, many)
	}
}
