package server

import (
	"cmp"
	"testing"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

func TestReplicaFollowsAnUndo(t *testing.T) {
	for _, deletion := range []string{"delete-role reader", "delete-role own@/ws/1", "remove /ws/1", "delete-group"} {
		t.Run(deletion, func(t *testing.T) {
			s := newStory(t, fsm.MaxLevel)
			var replica *fsm.Replica
			var since fsm.Since
			tell := func(lines string) {
				s.tell(lines)
				state, p := s.store.State(), s.view().Project
				delta, err := state.WholeDelta(p), error(nil)
				if replica != nil {
					if delta, err = state.DeltaSince(s.scope().Organisation, p, since, nil); err != nil {
						t.Fatalf("after %q: %v", lines, err)
					}
				}
				u := replica.Update()
				last, err := delta.Encode(u.Add)
				if err = cmp.Or(err, u.Add(last)); err == nil {
					replica, err = u.Finish()
				}
				if err != nil {
					t.Fatalf("after %q: %v", lines, err)
				}
				since = fsm.Since{Epoch: state.Epoch, Revision: state.Revision}
				for _, who := range []string{"anna", "ben", "cleo"} {
					got, _ := replica.Check(nil, fsm.Subject{Principal: who}, []string{"/ws/1"}, []string{"read"}, nil)
					if want, _ := p.Check(who, []string{"/ws/1"}, []string{"read"}); got.Passed != want.Passed {
						t.Errorf("after %q, the replica says %t for %s, unlike the node", lines, got.Passed, who)
					}
				}
			}
			tell("grant-in anna /ws/1 /ws/1; grant-in ben /ws/1 /ws/1; revoke anna /ws/1; grant group:g /ws/1; add cleo")
			before := s.store.Revision()
			if tell(deletion); s.events(s.ctx, &historyv1.ListEventsRequest{})[0].Revision <= before {
				t.Fatal("nothing was deleted")
			}
			tell("remove ben")
			tell("undo 6 skip")
		})
	}
}
