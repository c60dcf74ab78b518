package recordtest

import "github.com/remit-io/remit/fsm"

// replicas: a local replica decides like a node, whether it loads the record or follows the command. An exception excuses only a reload.
func (r *run) replicas() error {
	before, after := projectIn(r.before, "production"), projectIn(r.after, "production")
	compare := func(how string, replica *fsm.Replica) {
		d, err := replica.Check(nil, fsm.Subject{Principal: r.who}, []string{probed}, []string{"doc.read"}, nil)
		if r.check(err); d.Passed != r.allows(r.after) {
			r.t.Errorf("%s: a replica that has %s says %t, unlike a node", replicas, how, d.Passed)
		}
	}
	load := func(s *fsm.State, p *fsm.Project) *fsm.Replica {
		replica, err := updated(nil, s.WholeDelta(p))
		r.check(err)
		return replica
	}
	if compare("loaded the project", load(r.after, after)); before == nil {
		return nil
	}
	delta, err := r.after.DeltaSince(organisation, after, fsm.Since{Epoch: r.before.Epoch, Revision: r.before.Revision}, nil)
	if err != nil {
		return err
	}
	replica, err := updated(load(r.before, before), delta)
	if err == nil {
		compare("followed the command", replica)
	}
	return err
}

func updated(replica *fsm.Replica, delta *fsm.Delta) (*fsm.Replica, error) {
	u := replica.Update()
	last, err := delta.Encode(u.Add)
	if err == nil {
		err = u.Add(last)
	}
	if err != nil {
		return nil, err
	}
	return u.Finish()
}
