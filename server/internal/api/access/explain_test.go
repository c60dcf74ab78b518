package access

import (
	"errors"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/seed"
)

// Without a budget the call has no turn, so building a response that is discarded would slow other tenants.
func TestExplainStopsIfItsBudgetFails(t *testing.T) {
	organisation := fsm.CreateOrganisation{
		Organisation: seed.NewID(), Name: fsm.BootstrapOrganisation, BuiltIn: seed.NewID(), Project: seed.NewID(), ProjectName: "shop",
		Key: seed.NewID(), KeyName: "root", KeyHash: [32]byte{1},
	}
	store := fsm.NewStore(func(err error) { t.Errorf("halted: %v", err) })
	for _, body := range []fsm.Body{
		&fsm.Init{Cluster: seed.NewID(), Epoch: seed.NewID(), Secret: [32]byte{1}, Level: fsm.MaxLevel, CreateOrganisation: organisation},
		&fsm.PutPermission{Scope: fsm.Scope{Organisation: organisation.Organisation, Project: organisation.Project}, ID: seed.NewID(), Name: "read"},
	} {
		data, err := (&fsm.Command{Envelope: fsm.Envelope{Request: seed.NewID()}, Body: body}).Encode()
		if err != nil {
			t.Fatal(err)
		}
		if result := store.Apply(fsm.LogEntry{Index: store.State().Revision + 1, Command: data}); result.Err != nil {
			t.Fatalf("%T: %v", body, result.Err)
		}
	}
	o, _ := store.State().Organisation(organisation.Organisation)
	project, _ := o.Project("shop")
	caller, _ := store.State().Caller(organisation.KeyHash)

	busy := errors.New("no turn")
	w := &rpc.Work{Budget: fsm.NewBudget(0, func() (int, error) { return 0, busy })}
	view := convert.View{State: store.State(), Organisation: o.ID, Project: project.WithBudget(w.Budget)}
	if got, err := explain(&rpc.Call{Caller: caller}, w, view, &explanation{who: fsm.Subject{Principal: "ben"}, uri: "/a", permission: "read"}); got != nil || !errors.Is(err, busy) {
		t.Errorf("got %v and %v, want nothing and %v", got, err, busy)
	}
}
