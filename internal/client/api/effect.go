package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// EffectWords says in some words how many principals would gain and lose access.
func EffectWords(e *changesv1.Effect) string {
	atLeast := ""
	if e.GetMore() {
		atLeast = "at least "
	}
	var parts []string
	for _, part := range []struct {
		everyone bool
		count    int64
		verb     string
		gained   bool
	}{{e.GetEveryoneGains(), e.GetGaining(), "gain", true}, {e.GetEveryoneLoses(), e.GetLosing(), "lose", false}} {
		switch {
		case part.everyone:
			parts = append(parts, "everyone "+part.verb+"s access")
		case part.count == 0:
			if words := cmp.Or(groupWords(e, part.gained, part.verb), unmetWords(e, part.gained, part.verb)); words != "" {
				parts = append(parts, words)
			}
		case part.count == 1:
			parts = append(parts, atLeast+"1 principal "+part.verb+"s access")
		default:
			parts = append(parts, fmt.Sprintf("%s%d principals %s access", atLeast, part.count, part.verb))
		}
	}
	expiries := expiryWords(e)
	switch {
	case len(parts) > 0:
	case e.GetMore() && e.GetOnlyAdds() && !e.GetOnlyRemoves():
		parts = []string{"an unknown number of principals gain access"}
	case e.GetMore() && e.GetOnlyRemoves() && !e.GetOnlyAdds():
		parts = []string{unknownLoss}
	case e.GetMore() && !e.GetOnlyAdds():
		parts = []string{"nobody is known to gain or lose access, but the preview is incomplete"}
	case len(expiries) > 0:
		parts = []string{"nobody gains or loses access now"}
	default:
		parts = []string{"nobody gains or loses access"}
	}
	words := strings.Join(append(parts, expiries...), ", ")
	if e.GetMore() && e.GetOnlyAdds() && !e.GetOnlyRemoves() && !Loses(e) {
		words += "; the change only adds access"
	}
	return words
}

const unknownLoss = "an unknown number of principals lose access"

// MarkUntried notes in an effect that further changes were not tried. onlyAdd says that those cannot take access away.
func MarkUntried(e *changesv1.Effect, onlyAdd bool) {
	if e.More, e.OnlyRemoves = true, nil; !onlyAdd {
		e.OnlyAdds = nil
	}
	if len(e.RoleDifferences) > 0 {
		e.MoreRoles = new(true)
	}
}

// Loses reports whether a principal or a group would lose access, at least in some requests.
func Loses(e *changesv1.Effect) bool {
	return e.GetLosing() > 0 || groupWords(e, false, "lose") != "" || unmetWords(e, false, "lose") != ""
}

// unmetWords says that principals gain, or lose, a grant whose requirements only the parents or groups of a request can meet.
func unmetWords(e *changesv1.Effect, gained bool, verb string) string {
	if slices.ContainsFunc(e.GetUnmetDifferences(), func(d *changesv1.Difference) bool { return counts(d, gained) }) {
		return "some principals may " + verb + " access"
	}
	return ""
}

// counts reports whether a difference counts as a gain, or as a loss.
func counts(d *changesv1.Difference, gained bool) bool {
	return d.GetGained() == gained && !d.GetPathOnly()
}

// groupWords says which groups would gain, or lose, access. The counts leave groups out, but callers can name one in a check, so
// people are affected even if it has no stored members.
func groupWords(e *changesv1.Effect, gained bool, verb string) string {
	groups, several := groupsAmong(slices.Concat(e.GetMovedDifferences(), e.GetDifferences()), gained)
	switch {
	case groups == "":
		return ""
	case several:
		return groups + " " + verb + " access"
	}
	return groups + " " + verb + "s access"
}

// groupsAmong names the groups that gain, or lose, in some differences. It does not count them, since a page may not have all.
func groupsAmong(differences []*changesv1.Difference, gained bool) (words string, several bool) {
	for _, d := range differences {
		if !counts(d, gained) || !fsm.IsGroup(d.GetPrincipalId()) {
			continue
		}
		name := cli.Name(d.GetPrincipalId())
		if words = cmp.Or(words, name); words != name {
			return words + " and other groups", true
		}
	}
	return words, false
}

// expiryWords says for how many principals, or else for which groups, access would expire at another time.
func expiryWords(e *changesv1.Effect) (parts []string) {
	add := func(words string, count int64, later bool) {
		if count > 0 {
			parts = append(parts, words+cli.Count(int(count), "principal"))
		} else if groups, _ := groupsAmong(e.GetExpiryDifferences(), later); groups != "" {
			parts = append(parts, words+groups)
		}
	}
	add("access expires earlier for ", e.GetExpiringEarlier(), false)
	add("access lasts longer for ", e.GetExpiringLater(), true)
	return parts
}

// EffectLines says the same, and which roles and principals gain or lose what. Without details, it summarizes long lists.
func EffectLines(e *changesv1.Effect, details bool) []string {
	lines := append([]string{EffectWords(e)}, roleLines(e, details)...)
	var counted, ofPaths []*changesv1.Difference
	for _, d := range differencesOf(e) {
		if d.GetPathOnly() {
			ofPaths = append(ofPaths, d)
		} else {
			counted = append(counted, d)
		}
	}
	isPartial := isCut(e) || e.GetMore()
	for _, line := range differenceLines(counted, isPartial, details) {
		lines = append(lines, "  "+line)
	}
	if len(ofPaths) > 0 {
		lines = append(lines, "  not counted: for anything that stays at the old path, or is already at the new one")
	}
	for _, line := range differenceLines(ofPaths, isPartial, details) {
		lines = append(lines, "    "+line)
	}
	isSummary := !details && (len(counted) > maxListed || len(ofPaths) > maxListed || len(roleChangesOf(e)) > maxListedRoles)
	if line := omissionLine(e, isSummary, details); line != "" {
		lines = append(lines, "  "+line)
	}
	if mayHideGains(e) {
		lines = append(lines, "  … the preview is incomplete: others may gain access")
	}
	if e.GetDependsOnGroups() {
		lines = append(lines, "  … the preview covers stored memberships: others may be affected through several groups sent with a request")
	}
	if e.GetDependsOnParents() {
		lines = append(lines, "  … the preview covers stored links: others may be affected through the parents sent with a request")
	}
	if e.GetRedacted() {
		lines = append(lines, "  … the preview omits access through "+Unreadable)
	}
	if e.GetTimedOut() {
		lines = append(lines, "  … the preview timed out: "+moreTime)
	}
	return lines
}

// moreTime is the advice for a preview that timed out.
const moreTime = "try a longer --timeout (REMIT_TIMEOUT), or fewer changes at a time"

// mayHideGains is true of an incomplete effect that shows only losses, and has no other line that explains why.
func mayHideGains(e *changesv1.Effect) bool {
	isExplained := e.GetDependsOnGroups() || e.GetDependsOnParents() || e.GetRedacted() || e.GetTimedOut()
	return e.GetMore() && !isExplained && !e.GetOnlyRemoves() && e.GetGaining() == 0 && Loses(e)
}

func isExpiry(d *changesv1.Difference) bool {
	return d.GetUntil() != nil || d.GetPreviousUntil() != nil
}

// differenceWords describes a difference, and those that differ from it only in their permission.
func differenceWords(d *changesv1.Difference, permissions ...string) string {
	line := fmt.Sprintf("%s %s %s on %s", cli.Principal(d, cli.Name), verbOf(d, true), cli.NameList(permissions), resourceOf(d))
	if d.PreviousResourceUri != nil {
		line += " (moved from " + cli.Name(d.GetPreviousResourceUri()) + ")"
	}
	line += cli.AndUntil(d.GetGainedUntil()) + conditionWords(d, true)
	if isExpiry(d) {
		const permanent = " without expiry"
		line += cmp.Or(cli.AndUntil(d.GetUntil()), permanent) + " (before:" + cmp.Or(cli.AndUntil(d.GetPreviousUntil()), permanent) + ")"
	}
	return line + requirementWords(d)
}

func verbOf(d *changesv1.Difference, isOne bool) string {
	verb := "lose"
	if isExpiry(d) {
		verb = "keep"
	} else if d.GetGained() {
		verb = "gain"
	}
	if isOne {
		return verb + "s"
	}
	return verb
}

func resourceOf(d *changesv1.Difference) string {
	if d.GetProjectName() == AdminProject {
		return cli.Name(BelowOrganisation(d.GetResourceUri()))
	}
	return cli.Name(d.GetResourceUri())
}

// termsOf says in which requests a difference applies.
func termsOf(d *changesv1.Difference, isOne bool) string {
	return conditionWords(d, isOne) + requirementWords(d)
}

func requirementWords(d *changesv1.Difference) string {
	if d.UnmetRequirement == nil {
		return ""
	}
	return ", but only in requests that meet the requirement " + cli.Name(d.GetUnmetRequirement())
}

// conditionWords returns the end of a line about one principal or role, or about several, that gain or lose something on conditions.
func conditionWords(d interface {
	GetGained() bool
	GetConditions() []string
	GetOtherConditions() []string
}, isOne bool,
) (words string) {
	if len(d.GetConditions()) > 0 {
		words = " if " + strings.Join(d.GetConditions(), " and ")
	}
	other := strings.Join(d.GetOtherConditions(), " and ")
	switch {
	case other == "":
		return words
	case d.GetGained():
		return words + ", and previously had it if " + other
	case isOne:
		return words + ", and keeps it if " + other
	}
	return words + ", and keep it if " + other
}
