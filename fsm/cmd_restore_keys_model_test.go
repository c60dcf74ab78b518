package fsm

import (
	"bytes"
	"maps"
	"slices"
)

// keepKeyRestrictions gives restored keys the invalidations and the earlier expiries that their secrets had before the restore.
func (model *clusterModel) keepKeyRestrictions(before *clusterModel) {
	bySecret := func(a, b *keyModel) int { return bytes.Compare(a.hash[:], b.hash[:]) }
	for _, k := range slices.SortedFunc(maps.Values(model.keys), bySecret) {
		var current *keyModel
		for _, other := range before.keys {
			if other.hash == k.hash && (current == nil || !other.invalidated) {
				current = other
			}
		}
		if !model.isValid(k) || current == nil || !current.invalidated && !isLonger(k.until, current.until) {
			continue
		}
		o := model.organisations[k.organisation]
		isLastOperator := func() bool { return model.operators[k.id] && model.isLastOperator(k) }
		if isLastOperator() {
			model.keepKeys(before, slices.Collect(maps.Keys(before.operators)))
		}
		if was := before.organisations[o.id]; was != nil && model.isLastOwner(o, k) {
			model.keepKeys(before, before.owners(was))
		}
		switch {
		case isLastOperator() || model.isLastOwner(o, k):
		case current.invalidated:
			model.endKey(o, k)
		default:
			k.until = current.until
		}
	}
}

// keepKeys makes keys cluster keys and owners, as far as they were before the restore.
func (model *clusterModel) keepKeys(before *clusterModel, ids []ID) {
	for _, id := range ids {
		current := before.keys[id]
		o := model.organisations[current.organisation]
		if o == nil {
			continue
		}
		if model.keys[id] == nil {
			model.keys[id] = new(*current)
		}
		if !model.isValid(model.keys[id]) {
			continue
		}
		if before.operators[id] {
			model.operators[id] = true
		}
		was := before.organisations[o.id]
		if !slices.Contains(before.owners(was), id) || slices.Contains(model.owners(o), id) {
			continue
		}
		principal, owner, rights := "key:"+id.String(), model.roleIDs["owner"], o.named("remit").rights
		rights.until = was.named("remit").rights.expiry(principal, rootOf(o.id), owner.String())
		rights.grant(&PutGrant{Principal: principal, URI: rootOf(o.id), Roles: []ID{owner}})
		rights.until = 0
	}
}
