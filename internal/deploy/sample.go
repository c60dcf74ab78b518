package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay"
)

// sample returns about maxTried differences, and the definitions that they name. It takes one of each class in turn, so that many
// revocations hide no gain, and the widest of a class first. Records that replace each other stay together, so that a replacement does not
// look like a loss.
func sample(all []*planner.Difference) []*planner.Difference {
	// A new definition gives nothing by itself.
	candidates := slices.DeleteFunc(slices.Clone(all), func(d *planner.Difference) bool { return isDefinition(d.Kind) && d.Action == planner.Add })
	slices.SortStableFunc(candidates, func(a, b *planner.Difference) int { return a.Compare(b.Record) })
	sizes := map[planner.Record]int{}
	for _, d := range candidates {
		sizes[unitOf(d)]++
	}
	isTaken := map[planner.Record]bool{}
	taken := 0
	for _, round := range inRounds(candidates) {
		if taken >= maxTried {
			break
		}
		for _, d := range round {
			if unit := unitOf(d); !isTaken[unit] {
				isTaken[unit] = true
				taken += sizes[unit]
			}
		}
	}
	candidates = slices.DeleteFunc(candidates, func(d *planner.Difference) bool { return !isTaken[unitOf(d)] })
	return relay.NewDefinitions(all).AddTo(candidates)
}

// inRounds returns the widest difference of each class, then the second widest of each, and so on. Everyone and groups have classes of their
// own, because their records can affect many people even on a narrow resource.
func inRounds(all []*planner.Difference) (rounds [][]*planner.Difference) {
	type class struct {
		action              planner.Action
		kind                planner.Kind
		isEveryone, isGroup bool
	}
	counts := map[class]int{}
	for _, d := range slices.SortedStableFunc(slices.Values(all), mapping.WidestFirst) {
		c := class{action: d.Action, kind: d.Kind, isEveryone: d.Principal == fsm.Everyone, isGroup: fsm.IsGroup(d.Principal)}
		if counts[c] == len(rounds) {
			rounds = append(rounds, nil)
		}
		rounds[counts[c]] = append(rounds[counts[c]], d)
		counts[c]++
	}
	return rounds
}

// unitOf identifies the records that can replace each other. Memberships do so for one member, and not within a group.
func unitOf(d *planner.Difference) planner.Record {
	if d.Kind == planner.Membership {
		return planner.Record{Kind: planner.Membership, Principal: d.Principal}
	}
	return d.List()
}

// A coverage counts what a dry run has had of a plan.
type coverage struct {
	records, triedRecords int
	// changes are those of the policy.
	changes, triedChanges int
}

// coverageOf takes the sources of the changes that were sent.
func coverageOf(sent, records []*planner.Difference, policyChanges int) coverage {
	c := coverage{changes: policyChanges}
	isSent := map[*planner.Difference]bool{}
	for _, source := range sent {
		if source == nil {
			c.triedChanges++
		} else {
			isSent[source] = true
		}
	}
	// A record that needs no change of its own is not missing.
	_, sources := planner.Changes(records, nil)
	c.records = len(slices.Compact(sources))
	c.triedRecords = len(isSent)
	return c
}

func (c coverage) isPartial() bool { return c.triedRecords < c.records || c.triedChanges < c.changes }

// lines is empty if the dry run has had the whole plan.
func (c coverage) lines() []string {
	var parts []string
	if c.triedRecords < c.records {
		parts = append(parts, fmt.Sprintf("%d of %s", c.triedRecords, cli.Count(c.records, "mapped record")))
	}
	if c.triedChanges < c.changes {
		parts = append(parts, fmt.Sprintf("%d of the policy's %s", c.triedChanges, cli.Count(c.changes, "change")))
	}
	if len(parts) == 0 {
		return nil
	}
	return []string{"  … at least this access changes: the dry run has tried only " + strings.Join(parts, " and ")}
}
