package delivery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
)

const now planner.Expiry = 1000

// grants returns a batch for lines such as "-a /ws/1 anna": user a loses a role there, and anna is the author. "+" grants it, and "*" sets an
// expiry, which has both halves. The tenant "/" is global.
func grants(lines ...string) *Batch {
	var records []*ledger.Dirty
	for _, line := range lines {
		fields := append(strings.Fields(line[1:]), "")
		records = append(records, &ledger.Dirty{
			ID:      ledger.Hash(line),
			Record:  ledger.Record{Record: planner.Record{Kind: planner.Grant, IsRole: true, Principal: fields[0], Resource: fields[1], Name: "viewer"}},
			Value:   mapping.Value{Until: map[byte]planner.Expiry{'+': planner.Never, '*': 2 * now}[line[0]]},
			Cause:   ledger.Cause{Note: ledger.Note{Author: fields[2]}},
			Pending: ledger.Effect{Revokes: line[0] != '+', Adds: line[0] != '-'},
			Tenant:  strings.TrimSuffix(fields[1], "/"),
		})
	}
	return NewBatch(&mapping.Mapping{}, records, now)
}

// drain returns the transactions of all calls.
func drain(b *Batch, weight int) (all Call) {
	for {
		call := b.NextCall(weight)
		if len(call) == 0 {
			return all
		}
		call.Finish(len(call))
		all = append(all, call...)
	}
}

// describe returns the changes of each transaction, as in "-a+b -c".
func describe(call Call) string {
	var text strings.Builder
	for _, t := range call {
		for _, h := range t.sources {
			text.WriteString(map[bool]string{true: "-", false: "+"}[h.Revokes] + h.Item.Record.Principal)
		}
		text.WriteString(" ")
	}
	return strings.TrimSpace(text.String())
}

func TestOrder(t *testing.T) {
	twoTenants := []string{"*a /ws/1 anna", "*b /ws/2 ben"}
	for _, c := range []struct {
		name    string
		records []string
		prepare func(*Batch)
		want    string
	}{
		{"a swap is atomic", []string{"+a /ws/1 anna", "-b /ws/1 anna"}, nil, "-b+a"},
		{"revocations come first", []string{"+a /ws/1 anna", "*b /ws/1 ben", "-c /ws/1 cleo"}, nil, "-c -b+b +a"},
		{"a swap in each tenant", twoTenants, nil, "-a+a -b+b"},
		{"two swaps in a tenant", []string{"*a /ws/1 anna", "*b /ws/1 ben"}, nil, "-b -a+a +b"},
		{"a global swap first", []string{"*a / anna", "*b /ws/1 ben"}, nil, "-b -a+a +b"},
		{"a global swap second", []string{"*a /ws/1 anna", "*b / ben"}, nil, "-b -a+a +b"},
		{"linked tenants", twoTenants, func(b *Batch) { b.mapping.LinksTenants = true }, "-b -a+a +b"},
		{"a deployment in linked tenants", twoTenants, func(b *Batch) {
			b.mapping.LinksTenants = true
			for _, it := range b.Items {
				it.Cause.Note = ledger.Note{Reason: ledger.DeploymentReason}
			}
		}, "-a-b+a+b"},
		{"a link of an earlier mapping", twoTenants, func(b *Batch) { b.Items[1].Parent = "/ws/1" }, "-b -a+a +b"},
		{"small before bulk", twoTenants, func(b *Batch) { b.Items[0].Cause.Lane = ledger.BulkLane }, "-b+b -a+a"},
		{"a hold lets revocations pass", twoTenants, func(b *Batch) { b.Hold(Holds{}.With([]string{"/ws/2"})) }, "-b -a+a"},
		{"a rejected record waits", twoTenants, func(b *Batch) { b.Items[0].MoveToRejectedLane("") }, "-b+b"},
		{"many rejections", twoTenants, func(b *Batch) { b.rejections = patientRejections }, "-a -b +a +b"},
		{"without authors", []string{"+a /ws/1", "+b /ws/2", "-c /ws/3", "-d /ws/4"}, nil, "-c-d +a+b"},
		{"too large to be atomic", []string{"*a /ws/1", "*b /ws/1"}, func(b *Batch) { b.maxCall = 3 * changeWeight }, "-a-b+a +b"},
	} {
		b := grants(c.records...)
		if c.prepare != nil {
			c.prepare(b)
		}
		if got := describe(drain(b, maxCallWeight)); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestNoAdditionOvertakesARevocation(t *testing.T) {
	tenants := []string{"/", "/ws/1", "/ws/1", "/ws/2", "/ws/2", "/ws/3"}
	authors := []string{"", "", "anna", "ben"}
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		var lines []string
		for i := range 1 + random.IntN(12) {
			lines = append(lines, fmt.Sprintf("%cu%d %s %s", "+-*"[random.IntN(3)], i, tenants[random.IntN(len(tenants))], authors[random.IntN(len(authors))]))
		}
		b := grants(lines...)
		b.mapping.LinksTenants = random.IntN(4) == 0
		all := drain(b, changeWeight<<random.IntN(8))
		var widened Holds // the tenants that earlier transactions have given access in
		for _, one := range all {
			if slices.ContainsFunc(one.halves, func(h Half) bool { return h.Revokes && widened.Covers(h.Item.Tenant) }) {
				t.Fatalf("seed %d: %q is sent as %s", seed, lines, describe(all))
			}
			for _, h := range one.halves {
				if !h.Revokes && b.mapping.LinksTenants {
					widened = widened.With([]string{ledger.AnyTenant})
				} else if !h.Revokes {
					widened = widened.With([]string{h.Item.Tenant})
				}
			}
		}
		if slices.ContainsFunc(b.Items, func(it *Item) bool { return !it.Pending.IsZero() }) {
			t.Fatalf("seed %d: of %q, only %s is sent", seed, lines, describe(all))
		}
	}
}

func TestBulkSwapsEachUser(t *testing.T) {
	principals := []string{"a", "b", "c", "d", "group:g"}
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		lines := []string{"-z /ws/1 bulk", "+z /ws/1 bulk"}
		for range random.IntN(12) {
			author := []string{"bulk", "bulk", "anna"}[random.IntN(3)]
			lines = append(lines, fmt.Sprintf("%c%s /ws/1 %s", "+-"[random.IntN(2)], principals[random.IntN(len(principals))], author))
		}
		b := grants(lines...)
		for i, it := range b.Items {
			it.Record.Name = fmt.Sprint("role", i)
			if it.Cause.Note.Author == "bulk" {
				it.Cause.Lane = ledger.BulkLane
			}
		}
		all := drain(b, 2*changeWeight<<random.IntN(5))
		hasGained := map[string]bool{}
		for _, one := range all {
			for _, h := range one.sources {
				who := h.Item.Record.Principal
				isLate := hasGained[who] || hasGained["group:g"] || who == "group:g" && len(hasGained) > 0
				if h.Revokes && isLate {
					t.Fatalf("seed %d: an addition overtakes a revocation in %s", seed, describe(all))
				}
				if !h.Revokes {
					hasGained[who] = true
				}
			}
			if text := describe(Call{one}); strings.Contains(text, "-z") != strings.Contains(text, "+z") {
				t.Fatalf("seed %d: a swap is split in %s", seed, describe(all))
			}
		}
		if _, left := b.Result(); len(left) > 0 {
			t.Fatalf("seed %d: of %q, only %s is sent", seed, lines, describe(all))
		}
	}
}

func TestStoredNoteIsMadeValid(t *testing.T) {
	b := grants("-a /ws/1")
	b.Items[0].Cause.Note = ledger.Note{Author: "Dana\tBerg", Reason: "left\x01"}
	if got := b.NextCall(maxCallWeight).Requests()[0]; got.OnBehalfOf != `"Dana\tBerg"` || got.Reason != "left" {
		t.Errorf("got %v", got)
	}
}

func TestNextWeight(t *testing.T) {
	call := grants("-a /ws/1").NextCall(maxCallWeight)
	for took, want := range map[time.Duration]int{0: maxCallWeight, time.Second: FirstCallWeight, 2 * time.Second: minCallWeight} {
		if got := call.NextWeight(FirstCallWeight, took); got != want {
			t.Errorf("after %s: got %d, want %d", took, got, want)
		}
	}
}

// Result returns the records of which nothing is pending any more, and those that stay dirty.
func (b *Batch) Result() (settled, remaining []*ledger.Dirty) {
	for _, it := range b.Items {
		if it.Pending.IsZero() {
			settled = append(settled, it.Dirty)
		} else {
			remaining = append(remaining, it.Dirty)
		}
	}
	return settled, remaining
}
