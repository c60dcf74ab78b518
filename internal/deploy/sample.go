package deploy

import (
	"slices"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay"
)

// sample returns about maxTried differences, and the definitions that they name. Each action and kind has an equal share, so that many
// revocations hide no gain. Records that replace each other stay together, so that a replacement does not look like a loss.
func sample(all []*planner.Difference) []*planner.Difference {
	type class struct {
		action planner.Action
		kind   planner.Kind
	}
	// A new definition gives nothing by itself.
	candidates := slices.DeleteFunc(slices.Clone(all), func(d *planner.Difference) bool { return isDefinition(d.Kind) && d.Action == planner.Add })
	slices.SortStableFunc(candidates, func(a, b *planner.Difference) int { return a.Compare(b.Record) })
	taken := map[class]int{}
	for _, d := range candidates {
		taken[class{d.Action, d.Kind}] = 0
	}
	isTaken := map[planner.Record]bool{}
	for _, d := range candidates {
		if c := (class{d.Action, d.Kind}); taken[c] < maxTried/len(taken) {
			taken[c]++
			isTaken[unitOf(d)] = true
		}
	}
	candidates = slices.DeleteFunc(candidates, func(d *planner.Difference) bool { return !isTaken[unitOf(d)] })
	return relay.NewDefinitions(all).AddTo(candidates)
}

// unitOf identifies the records that can replace each other. Memberships do so for one member, and not within a group.
func unitOf(d *planner.Difference) planner.Record {
	if d.Kind == planner.Membership {
		return planner.Record{Kind: planner.Membership, Principal: d.Principal}
	}
	return d.List()
}
