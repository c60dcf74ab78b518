package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A summary counts each difference in some line, and names each permission. Gains come first, and never share a line with losses. What
// everyone gains or loses has lines of its own.

const (
	// maxListed is how many differences need no summary.
	maxListed = 10
	// maxNamed is how many of a line's principals and resources get a line each instead.
	maxNamed = 3
	// maxLinesOfTrend is from where further permissions share one line.
	maxLinesOfTrend = 8
)

// A trend is the way in which access changes.
type trend int

const (
	gaining trend = iota
	lastingLonger
	losing
	expiringEarlier
)

func trendOf(d *changesv1.Difference) trend {
	switch {
	case isExpiry(d) && d.GetGained():
		return lastingLonger
	case isExpiry(d):
		return expiringEarlier
	case d.GetGained():
		return gaining
	default:
		return losing
	}
}

// A bundle has the permissions that change in the same way, for the same principals on the same resources.
type bundle struct {
	permissions []string
	// differences has one for each principal and resource.
	differences []*changesv1.Difference
	// isRest means that it has all that a trend has no line for, with any conditions, and not each permission for each principal.
	isRest bool
}

// differenceLines lists a few differences, and summarizes more.
func differenceLines(all []*changesv1.Difference, isPartial, details bool) (lines []string) {
	if details || len(all) <= maxListed {
		return cli.Map(all, func(d *changesv1.Difference) string { return differenceWords(d, d.GetPermission()) })
	}
	var byTrend [expiringEarlier + 1][]*changesv1.Difference
	for _, d := range all {
		byTrend[trendOf(d)] = append(byTrend[trendOf(d)], d)
	}
	for _, differences := range byTrend {
		for _, b := range withRest(bundlesOf(differences)) {
			lines = append(lines, b.lines(isPartial)...)
		}
	}
	return lines
}

// bundlesOf takes the differences of one trend.
func bundlesOf(differences []*changesv1.Difference) (all []*bundle) {
	type class struct {
		permission, terms string
		isEveryone        bool
	}
	var classes []class
	ofClass := map[class][]*changesv1.Difference{}
	for _, d := range differences {
		c := class{permission: d.GetPermission(), terms: termsOf(d, false), isEveryone: d.GetEveryone()}
		if ofClass[c] == nil {
			classes = append(classes, c)
		}
		ofClass[c] = append(ofClass[c], d)
	}
	byContent := map[string]*bundle{}
	for _, c := range classes {
		places := cli.Map(ofClass[c], func(d *changesv1.Difference) string { return differenceWords(d, "") })
		slices.Sort(places)
		content := strings.Join(places, "\n")
		if byContent[content] == nil {
			byContent[content] = &bundle{differences: ofClass[c]}
			all = append(all, byContent[content])
		}
		byContent[content].permissions = append(byContent[content].permissions, c.permission)
	}
	slices.SortStableFunc(all, func(a, b *bundle) int { return compareReach(a.example(), b.example()) })
	return all
}

// withRest joins the bundles for which there are no lines left.
func withRest(all []*bundle) []*bundle {
	if len(all) <= maxLinesOfTrend {
		return all
	}
	rest := &bundle{isRest: true}
	for _, b := range all[maxLinesOfTrend-1:] {
		rest.permissions = append(rest.permissions, b.permissions...)
		rest.differences = append(rest.differences, b.differences...)
	}
	rest.permissions = cli.Distinct(rest.permissions)
	return append(all[:maxLinesOfTrend-1], rest)
}

// compareReach puts first what a reviewer must not miss: everyone, and then the widest resources.
func compareReach(a, b *changesv1.Difference) int {
	if a.GetEveryone() != b.GetEveryone() {
		if a.GetEveryone() {
			return -1
		}
		return 1
	}
	return cmp.Compare(FixedSegments(a.GetResourceUri()), FixedSegments(b.GetResourceUri()))
}

// FixedSegments counts those before the first wildcard. The fewer a resource has, the wider it is.
func FixedSegments(uri string) int {
	fixed, _, _ := strings.Cut(strings.TrimSuffix(uri, "/")+"/", "/"+index.Wildcard+"/")
	return strings.Count(strings.TrimSuffix(fixed, "/"), "/")
}

func (b *bundle) example() *changesv1.Difference { return slices.MinFunc(b.differences, compareReach) }

func (b *bundle) lines(isPartial bool) []string {
	if len(b.differences) <= maxNamed && !b.isRest {
		return cli.Map(b.differences, func(d *changesv1.Difference) string { return differenceWords(d, b.permissions...) })
	}
	atLeast := ""
	if isPartial {
		atLeast = "at least "
	}
	example := b.example()
	who := cli.Principal(example, cli.Name)
	where := resourceOf(example)
	var examples []string
	principals, groups := countHolders(b.differences)
	isOne := principals+groups == 1
	if !isOne {
		examples = append(examples, who)
		who = atLeast + holderWords(principals, groups)
	}
	if resources := len(cli.Distinct(cli.Map(b.differences, resourceOf))); resources > 1 {
		examples = append(examples, where)
		where = atLeast + cli.Count(resources, "resource")
	}
	what := cli.NameList(b.permissions)
	terms := termsOf(example, isOne)
	if b.isRest {
		what = "some of " + what
		terms = ""
	}
	line := fmt.Sprintf("%s %s %s on %s", who, verbOf(example, isOne), what, where)
	line += [...]string{lastingLonger: " for longer", expiringEarlier: " for less time"}[trendOf(example)] + terms
	if len(examples) > 0 {
		line += " (such as " + strings.Join(examples, " on ") + ")"
	}
	return []string{line}
}

// countHolders counts everyone as one principal, as a node does.
func countHolders(differences []*changesv1.Difference) (principals, groups int) {
	for _, name := range cli.Distinct(cli.Map(differences, (*changesv1.Difference).GetPrincipalId)) {
		if fsm.IsGroup(name) {
			groups++
		} else {
			principals++
		}
	}
	return principals, groups
}

func holderWords(principals, groups int) string {
	switch {
	case groups == 0:
		return cli.Count(principals, "principal")
	case principals == 0:
		return cli.Count(groups, "group")
	default:
		return cli.Count(principals, "principal") + " and " + cli.Count(groups, "group")
	}
}

// omissionLine says what the lines of an effect leave out. It is empty if they have every difference.
func omissionLine(e *changesv1.Effect, isSummary, details bool) string {
	advice := "--details lists every difference"
	if e.GetMore() {
		advice = "--details lists the differences that the preview has found"
	}
	if !isCut(e) && isSummary {
		return "… " + advice
	}
	if !isCut(e) {
		return ""
	}
	line := "… this covers only the first " + cli.Count(len(differencesOf(e)), "difference")
	gains := slices.DeleteFunc(slices.Concat(e.GetMovedDifferences(), e.GetDifferences()), func(d *changesv1.Difference) bool {
		return !d.GetGained() || d.GetPathOnly()
	})
	covered, _ := countHolders(gains)
	if others := int(e.GetGaining()) - covered; others > 0 {
		line += ", and omits " + cli.Count(others, "principal") + " with new access"
	}
	if details {
		return line + ", because the next page could not be read: run the command again"
	}
	return line + ": " + advice
}
