package delivery

import (
	"slices"
	"time"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A weight is about a number of bytes. It is high enough that a limit on it also keeps the numbers of changes and names within remit's.
const (
	nameWeight   = 64
	changeWeight = 128
	commitWeight = 8 * changeWeight

	maxTransactionWeight = 128 << 10
	minCallWeight        = 16 << 10
	// FirstCallWeight is the limit until NextWeight has a measurement.
	FirstCallWeight = 256 << 10
	maxCallWeight   = 1 << 20
)

// maxTransactions is remit's limit for a call.
const maxTransactions = 1000

func (h Half) weight() int {
	r := &h.Item.Record
	names := len(r.Principal) + len(r.Resource) + len(r.Name) + len(r.HoldersOf) + len(r.UpTo)
	weight := max(names+len(h.Item.Value.Content), changeWeight)
	if role := h.difference().Definition; role != nil {
		weight += changeWeight + nameWeight*(len(role.Permissions)+len(role.Includes))
	}
	return weight + changeWeight*len(h.Item.withClaim)
}

func weightOf(halves []Half) (weight int) {
	for _, h := range halves {
		weight += h.weight()
	}
	return weight
}

// A Call is a sequence of transactions. remit applies them in order, and stops at the first that it rejects.
type Call []*transaction

type transaction struct {
	request *changesv1.ApplyRequest
	halves  []Half
	// sources has the half that each change of the request is for.
	sources []Half
}

// newCall returns the first groups, as far as they fit. It splits one that is too large for a transaction, and always makes progress.
func newCall(groups [][]Half, maxWeight int) (call Call) {
	total := 0
	for _, group := range groups {
		for len(group) > 0 {
			part := firstPart(group, min(maxWeight, maxTransactionWeight))
			total += weightOf(part) + commitWeight
			isFull := total > maxWeight || len(call) == maxTransactions
			if isFull && len(call) > 0 {
				return call
			}
			call = append(call, newTransaction(part))
			group = group[len(part):]
		}
	}
	return call
}

// firstPart returns the halves that fit a weight, but at least one.
func firstPart(halves []Half, maxWeight int) []Half {
	weight := 0
	for i, h := range halves {
		weight += h.weight()
		if weight > maxWeight && i > 0 {
			return halves[:i]
		}
	}
	return halves
}

// newTransaction takes halves with the same note, and with the revocations of each unit first.
func newTransaction(halves []Half) *transaction {
	note := halves[0].Item.Cause.Note
	note = ledger.NewNote(note.Author, note.Reason) // an earlier release stored notes as they came
	t := &transaction{halves: halves, request: &changesv1.ApplyRequest{OnBehalfOf: note.Author, Reason: note.Reason}}
	var revocations, additions []Half
	for _, h := range halves {
		if h.Revokes {
			revocations = append(revocations, h)
		} else {
			additions = append(additions, h)
		}
	}
	t.addChanges(revocations)
	t.addChanges(additions)
	return t
}

// addChanges leaves the order of some halves to the planner.
func (t *transaction) addChanges(halves []Half) {
	if len(halves) == 0 {
		return
	}
	differences := make([]*planner.Difference, len(halves))
	byRecord := make(map[planner.Record]Half, len(halves))
	for i, h := range halves {
		differences[i] = h.difference()
		byRecord[differences[i].Record] = h
	}
	changes, sources := planner.Changes(InOrder(differences), nil)
	for i, d := range sources {
		h := byRecord[d.Record]
		own := changes[i : i+1]
		if h.Item.withClaim != nil {
			own = h.Item.withClaim
		}
		for _, change := range own {
			t.request.Changes = append(t.request.Changes, change)
			t.sources = append(t.sources, h)
		}
	}
}

// InOrder returns differences in the order of a transaction. It also reorders its argument.
func InOrder(differences []*planner.Difference) []*planner.Difference {
	// The links of these resources have not been read, so the boundary must not cover them.
	c := planner.Comparison{Stored: planner.NewState(), Desired: planner.NewState(), Boundary: func(planner.Record) bool { return false }}
	for _, d := range differences {
		if d.Definition != nil {
			c.Desired.Put(d.Record, d.Definition)
		}
	}
	// A node adds sorted grants to its index in one pass.
	slices.SortFunc(differences, func(a, b *planner.Difference) int { return a.Compare(b.Record) })
	return c.Order(differences).All()
}

// Requests returns what to send.
func (c Call) Requests() []*changesv1.ApplyRequest {
	requests := make([]*changesv1.ApplyRequest, len(c))
	for i, t := range c {
		requests[i] = t.request
	}
	return requests
}

// Sent returns what remit has if it applies the whole call.
func (c Call) Sent() (all []ledger.Sent) {
	for _, t := range c {
		for _, h := range t.halves {
			all = append(all, ledger.Sent{Record: h.Item.Record, Value: h.Item.Value, Revokes: h.Revokes})
		}
	}
	return all
}

// Finish notes that remit has applied the first transactions.
func (c Call) Finish(applied int) {
	for _, t := range c[:applied] {
		for _, h := range t.halves {
			h.Finish()
		}
	}
}

// NextWeight returns the limit for the next call, which should take a second at most. On a busy cluster, a larger one could time out in
// every term.
func (c Call) NextWeight(limit int, took time.Duration) int {
	weight := 0
	for _, t := range c {
		weight += weightOf(t.halves) + commitWeight
	}
	perSecond := int(time.Duration(weight) * time.Second / max(took, time.Millisecond))
	if took <= time.Second && perSecond <= limit { // a small call says nothing about a large one
		return limit
	}
	return min(max(perSecond, minCallWeight), maxCallWeight)
}
