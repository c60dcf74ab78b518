package fsm

// NewOperator returns the command that creates a new cluster key. The key also owns the
// organisation of the oldest operator. It returns false if the cluster has no operator.
func (s *State) NewOperator(id ID, name string, hash [32]byte) (*CreateKey, bool) {
	var oldest *Key
	for _, id := range s.operators {
		k, ok := s.keys.ids.get(id.mapKey())
		if !ok || oldest != nil && oldest.Created <= k.Created {
			continue
		}
		if _, _, valid := s.Key(k.Hash); valid {
			oldest = k
		}
	}
	if oldest == nil {
		return nil, false
	}
	return &CreateKey{
		Scope: Scope{oldest.Organisation, oldest.ProjectID},
		ID:    id, Name: name, Hash: hash, Role: management.owner.ID, Operator: true,
	}, true
}

// operatorBytes is more than a key and its grant take in memory.
const operatorBytes = 16 << 10

// RoomForOperator returns the command that raises the quotas if they have no room for NewOperator's
// key. It returns false if they have.
func (s *State) RoomForOperator(create *CreateKey) (*SetQuotas, bool) {
	o, ok := s.Organisation(create.Scope.Organisation)
	if !ok || s.Level < levelOfQuotas {
		return nil, false
	}
	raised, now, used := o.quotas, o.Quotas(), o.Usage()
	for _, f := range []struct {
		quota       *int64
		now, needed int64
	}{
		{&raised.Keys, now.Keys, used.Keys + 1}, {&raised.Grants, now.Grants, used.Grants + 1}, {&raised.Bytes, now.Bytes, used.Bytes + operatorBytes},
	} {
		if f.now < f.needed {
			*f.quota = f.needed
		}
	}
	return &SetQuotas{Organisation: o.ID, Quotas: raised}, raised != o.quotas
}
