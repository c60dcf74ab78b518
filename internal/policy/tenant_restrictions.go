package policy

import (
	"maps"
	"slices"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
)

// omitTenantsRestrictions takes the file's stops and closed resources that only a tenant has placed out of the stored state. The plan then
// places them again, which makes them the project's. Otherwise the tenant could lift them.
func (l looker) omitTenantsRestrictions(f *file) error {
	desired, _ := f.records(time.Now())
	existing := slices.DeleteFunc(slices.Collect(maps.Keys(desired.Records)), func(r planner.Record) bool { return !isClaimable(r) || !l.Has(r) })
	if len(existing) == 0 {
		return nil
	}
	marker, err := l.cursor(fsm.TenantPlacersCursor)
	if api.IsDenied(err) { // as for a tenant, whose restrictions stay its own
		return nil
	}
	if err != nil || marker == "" {
		return err
	}
	for _, r := range existing {
		placer, err := l.cursor(fsm.OtherPlacerName(r.Principal, r.Resource, r.Name))
		if err != nil {
			return err
		}
		if placer == fsm.PlacedByTenant {
			delete(l.Records, r)
		}
	}
	return nil
}
