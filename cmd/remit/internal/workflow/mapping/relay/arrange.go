package relay

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A half is what an item takes away, or the rest of it.
type half struct {
	*item
	narrows bool
}

func (h half) difference() *planner.Difference {
	if h.narrows {
		return h.narrowing
	}
	return h.widening
}

// finish notes that remit has the half.
func (h half) finish() { h.Narrow, h.Widen = h.Narrow && !h.narrows, h.Widen && h.narrows }

// weight is about its bytes. It is high enough that a limit on it also keeps the numbers of changes and names within remit's.
func (h half) weight() int {
	const perChange, perName = 128, 64
	weight := max(len(h.Record.Principal)+len(h.Record.Resource)+len(h.Record.Name)+len(h.Content), perChange)
	if role := h.difference().Definition; role != nil {
		weight += perChange + perName*(len(role.Permissions)+len(role.Includes))
	}
	return weight + perChange*len(h.claimed)
}

// arrange groups what is left to send into transactions, one for each tenant and author. No addition comes before a revocation that can
// affect the same tenant. So of several transactions there that have both, only one stays whole, and none unless keepWhole is set.
func (t *term) arrange(items []*item, keepWhole bool, limit int) (all [][]half) {
	type key struct {
		tenant string
		cause
	}
	type unit struct {
		key
		narrow, widen []half
	}
	var units []*unit
	byKey, isLinked := map[key]*unit{}, t.mapping.LinksTenants
	for _, it := range items {
		k := key{it.Tenant, it.cause}
		if it.Lane == loadLane || it.Reason == driftReason {
			k.tenant = ""
		} else if k.tenant == labels {
			k.tenant = cmp.Or(t.mapping.TenantOf(it.Record.Record), labels)
		}
		u := byKey[k]
		if isLinked = isLinked || it.Parent != ""; u == nil {
			u = &unit{key: k}
			units, byKey[k] = append(units, u), u
		}
		if it.Error == "" && it.Narrow {
			u.narrow = append(u.narrow, half{it, true})
		}
		if it.Error == "" && it.Widen && !it.isHeld {
			u.widen = append(u.widen, half{it, false})
		}
	}
	slices.SortStableFunc(units, func(a, b *unit) int { return cmp.Compare(a.Lane, b.Lane) })
	var first, whole, last [][]half
	isTaken := map[string]bool{}
	for _, u := range units {
		isFree := len(isTaken) == 0 || !isLinked && u.tenant != "" && !isTaken[""] && !isTaken[u.tenant]
		if keepWhole && isFree && len(u.narrow) > 0 && len(u.widen) > 0 {
			whole, isTaken[u.tenant] = append(whole, append(u.narrow, u.widen...)), true
		} else {
			first, last = append(first, u.narrow), append(last, u.widen)
		}
	}
	// Pure revocations stay apart from additions, which remit may reject.
	limit = min(limit, transactionWeight)
	return slices.Concat(combine(first, limit), combine(whole, limit), combine(last, limit))
}

// combine joins neighbouring transactions without an author or reason, as far as they fit into one. A node copies less of its state then.
func combine(groups [][]half, limit int) (all [][]half) {
	room := 0
	for _, group := range groups {
		weight := 0
		for _, h := range group {
			weight += h.weight()
		}
		switch {
		case len(group) == 0:
		case group[0].cause != cause{}:
			all, room = append(all, group), 0
		case weight <= room:
			all[len(all)-1], room = append(all[len(all)-1], group...), room-weight
		default:
			all, room = append(all, group), limit-weight
		}
	}
	return all
}

// A transaction has the half that each change of its request is for.
type transaction struct {
	request         *changesv1.ApplyRequest
	halves, sources []half
	cursor          string
	weight          int
}

// These bound a call, and each of its transactions.
const maxWeight, maxTransactions, transactionWeight = 1 << 20, 1000, 128 << 10

// nextCall returns the first transactions, as far as they fit into one call.
func nextCall(groups [][]half, limit int) (all []*transaction) {
	total := 0
	for _, group := range groups {
		for len(group) > 0 {
			n, weight := 1, group[0].weight()
			for ; n < len(group) && weight+group[n].weight() <= min(limit, transactionWeight); n++ {
				weight += group[n].weight()
			}
			const perTransaction = 1 << 10 // a commit costs about as much as eight changes
			if total += weight + perTransaction; len(all) > 0 && total > limit || len(all) == maxTransactions {
				return all
			}
			all, group = append(all, newTransaction(group[:n], weight+perTransaction)), group[n:]
		}
	}
	return all
}

func newTransaction(halves []half, weight int) *transaction {
	t := &transaction{halves: halves, weight: weight, request: &changesv1.ApplyRequest{
		OnBehalfOf: fsm.CleanReason(halves[0].Author), Reason: fsm.CleanReason(halves[0].Reason),
	}}
	for _, narrows := range []bool{true, false} {
		// The links of these resources have not been read, so the boundary must not cover them.
		c := planner.Comparison{Stored: planner.NewState(), Desired: planner.NewState(), Boundary: func(planner.Record) bool { return false }}
		var differences []*planner.Difference
		byRecord := map[planner.Record]half{}
		for _, h := range halves {
			if d := h.difference(); h.narrows == narrows {
				if differences, byRecord[d.Record] = append(differences, d), h; d.Definition != nil {
					c.Desired.Put(d.Record, d.Definition)
				}
			}
		}
		// A node adds sorted grants to its index in one pass.
		slices.SortFunc(differences, func(a, b *planner.Difference) int { return a.Compare(b.Record) })
		changes, sources := planner.Changes(c.Order(differences).All(), nil)
		for i, d := range sources {
			h, own := byRecord[d.Record], changes[i:i+1]
			if h.claimed != nil {
				own = h.claimed
			}
			t.request.Changes, t.sources = append(t.request.Changes, own...), append(t.sources, slices.Repeat([]half{h}, len(own))...)
		}
	}
	return t
}
