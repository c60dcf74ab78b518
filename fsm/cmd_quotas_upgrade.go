package fsm

import (
	"iter"
	"math"
)

// Unmetered is a quota that nobody can reach.
const Unmetered = math.MaxInt64

// OutgrownQuotas yields the commands that lift default quotas for organisations from before there were any.
// Propose them as soon as the level has risen, and before other writes. They also lift a default that an
// organisation has used half of, since it may be above it soon. At later levels there is nothing to lift.
func (s *State) OutgrownQuotas() iter.Seq[*SetQuotas] {
	return func(yield func(*SetQuotas) bool) {
		if s.Level != levelOfQuotas {
			return
		}
		for o := range s.Organisations(ID{}) {
			if command, ok := liftDefaults(o, 2); ok && !yield(command) {
				return
			}
		}
	}
}

// OutgrownQuotasOf returns the command that lifts the default quotas that an organisation is above, and false if
// there are none. Growth stops at a default, so such an organisation is from before quotas or from a backup.
func (s *State) OutgrownQuotasOf(organisation ID) (*SetQuotas, bool) {
	o, ok := s.Organisation(organisation)
	if !ok || s.Level < levelOfQuotas {
		return nil, false
	}
	return liftDefaults(o, 1)
}

// liftDefaults lifts the defaults of which the organisation has used more than one part of so many.
func liftDefaults(o *Organisation, parts int64) (*SetQuotas, bool) {
	quotas := o.replaceDefaults(o.quotas, parts, Quotas{Unmetered, Unmetered, Unmetered, Unmetered})
	return &SetQuotas{Organisation: o.ID, Quotas: quotas}, quotas != o.quotas
}

// HoldDefaults returns the quotas that an operator sets, with numbers for the defaults that the organisation is above.
// Otherwise they would be lifted by its next write.
func (o *Organisation) HoldDefaults(quotas Quotas) Quotas {
	return o.replaceDefaults(quotas, 1, defaultQuotas)
}

func (o *Organisation) replaceDefaults(quotas Quotas, parts int64, by Quotas) Quotas {
	for _, f := range []struct {
		quota               *int64
		used, byDefault, by int64
	}{
		{&quotas.Grants, o.usage.Grants, defaultQuotas.Grants, by.Grants},
		{&quotas.Bytes, o.usage.Bytes, defaultQuotas.Bytes, by.Bytes},
		{&quotas.Keys, o.usage.Keys, defaultQuotas.Keys, by.Keys},
		{&quotas.Projects, o.usage.Projects, defaultQuotas.Projects, by.Projects},
	} {
		if *f.quota == 0 && f.used > f.byDefault/parts {
			*f.quota = f.by
		}
	}
	return quotas
}
