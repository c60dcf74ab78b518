package mapping

import (
	"cmp"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
)

// maxListed is how many differences need no summary.
const maxListed = 20

// A class has the differences that share a line of a summary.
type class struct {
	action planner.Action
	kind   planner.Kind
	// granted is the role or permission of a grant.
	granted    string
	isEveryone bool
	// A link that replaces one with a limit can give more, so the two are counted apart.
	hasPass, hasRoleLimit bool
}

func classOf(d *planner.Difference) class {
	c := class{action: d.Action, kind: d.Kind, isEveryone: d.Principal == fsm.Everyone}
	c.hasPass = d.HoldersOf != ""
	c.hasRoleLimit = d.UpTo != ""
	switch {
	case d.IsRole && MayBeMapped(d.Name): // each tenant can have its own
		c.granted = "custom roles"
	case d.Kind == planner.Grant:
		c.granted = d.Granted()
	}
	return c
}

// Lines lists a few differences. Of more, it counts those of each action and kind, so that many removals hide no addition. The example
// of each is its widest record.
func (all Differences) Lines(details bool) (lines []string) {
	if details || len(all) <= maxListed {
		return cli.Map(all, lineOf)
	}
	counts := map[class]int{}
	widest := map[class]*planner.Difference{}
	var classes []class
	for _, d := range all {
		c := classOf(d)
		if counts[c] == 0 {
			classes = append(classes, c)
		}
		if counts[c] == 0 || WidestFirst(d, widest[c]) < 0 {
			widest[c] = d
		}
		counts[c]++
	}
	for _, c := range classes {
		lines = append(lines, summaryOf(widest[c], counts[c]))
	}
	return append(lines, "… --details lists every record")
}

// WidestFirst orders differences by the depth of their resource, and then puts everyone and groups before single principals.
func WidestFirst(a, b *planner.Difference) int {
	return cmp.Or(cmp.Compare(api.FixedSegments(a.Resource), api.FixedSegments(b.Resource)), cmp.Compare(holderRank(a), holderRank(b)))
}

func holderRank(d *planner.Difference) int {
	switch {
	case d.Principal == fsm.Everyone:
		return 0
	case fsm.IsGroup(d.Principal):
		return 1
	default:
		return 2
	}
}

func lineOf(d *planner.Difference) string {
	if d.Kind == planner.Group { // its name says so
		return signOf(d.Action) + " " + Describe(d)
	}
	return signOf(d.Action) + " " + d.Kind.Noun() + " " + Describe(d) + remarkOn(d)
}

func summaryOf(example *planner.Difference, count int) string {
	if count == 1 {
		return lineOf(example)
	}
	line := signOf(example.Action) + " " + cli.Count(count, example.Kind.Noun())
	record := Describe(example)
	if granted := classOf(example).granted; granted != "" {
		line += " of " + granted
		record = strings.TrimPrefix(record, granted+" to ")
	}
	return line + ", such as " + record + remarkOn(example)
}

// remarkOn says what the sign and the record leave open.
func remarkOn(d *planner.Difference) string {
	expiry := func(e planner.Expiry) string {
		if e.IsZero() {
			return ""
		}
		return " until " + e.String()
	}
	const permanent = " without expiry"
	switch d.Action {
	case planner.Add:
		return expiry(d.Until)
	case planner.Shorten, planner.Extend:
		return cmp.Or(expiry(d.Until), permanent) + " (before:" + cmp.Or(expiry(d.Stored), permanent) + ")"
	case planner.Open, planner.Start:
		return " (lifts a restriction)"
	default:
		return ""
	}
}

func signOf(action planner.Action) string {
	switch action {
	case planner.Add, planner.Stop, planner.Close:
		return "+"
	case planner.Remove, planner.Start, planner.Open:
		return "-"
	default:
		return "~"
	}
}
