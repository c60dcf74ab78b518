package transfer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// result is what an import came to, for programs.
type result struct {
	Rows      int    `json:"rows"`
	Rejected  int    `json:"rejected"`
	Expired   int    `json:"expired,omitempty"`
	Inactive  int    `json:"inactive,omitempty"`
	Changed   int    `json:"changed"`
	Operation string `json:"operation"`
	Token     string `json:"token"`
}

func resultOf(w *writer, s *source) result {
	r := result{Rows: s.rows, Rejected: s.bad, Expired: s.expired, Inactive: s.inactive, Changed: w.changed, Operation: w.operation}
	if len(w.tokens) > 0 {
		r.Token = w.tokens[len(w.tokens)-1]
	}
	return r
}

// report says what an import has changed.
func (o *options) report(c *api.Connection, cmd *cobra.Command, w *writer, s *source) error {
	if c.Output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), resultOf(w, s))
	}
	leftOut := s.bad + s.expired + s.inactive
	line := fmt.Sprintf("imported %s: ", cli.Count(s.rows-leftOut, s.noun))
	switch {
	case s.rows == 0 && s.noun == "row" && w.changed == 0:
		line = "the table has no rows: nothing changed"
	case w.changed == 0 && leftOut > 0 && len(s.entries) == 0:
		line += "nothing changed"
	case w.changed == 0:
		line += "already up to date"
	default:
		line += cli.Count(w.changed, "change")
	}
	if leftOut > 0 {
		line += fmt.Sprintf("; skipped %d", leftOut)
	}
	return cli.WriteLines(cmd, []string{line})
}

// try shows what the entries would come to, without making them true. It reports whether anybody may gain or lose something.
func (w *writer) try(cmd *cobra.Command, definitions [][]*changesv1.Change, entries []entry) (differs bool, err error) {
	all := &changesv1.ApplyResponse{Effect: &changesv1.Effect{}}
	needed := prerequisitesOf(definitions)
	if len(entries)+len(needed.others) == 0 {
		return false, w.c.Print(cmd, all, func() error { return cli.WriteLines(cmd, []string{"nothing would change"}) })
	}
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.name != "" }) // which affect no access
	// One call has all of a principal, so it says what the principal gains and loses in the end.
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.principal, b.principal) })
	w.most, w.bar.total = maxChanges, len(entries)
	limit, cut, isPartial := w.c.DifferenceLimit(), false, false
	for done := 0; len(entries)+len(needed.others) > 0; {
		if some, omitsLinks := previewable(entries, w.most); omitsLinks {
			entries, isPartial = some, true
		}
		w.bar.show(done)
		left := entries[done:]
		n := planner.Cut(min(len(left), w.most), len(left), func(i int) bool { return left[i].principal == left[i-1].principal })
		tried, err := w.preview(cmd, needed.before(left[:n]), cut)
		if isTooLarge(err) && n > 1 {
			w.most = n / 2
			continue
		}
		if err != nil {
			w.bar.end()
			if len(definitions) == 0 {
				err = w.withLine(err, left[:n])
			}
			return false, api.ExplainLook(err, "--dry-run reads whose access changes; the import itself may not require that permission")
		}
		if n == len(entries) {
			all = tried
			break
		}
		cut = add(all, tried, limit) || cut
		if done += n; done >= len(entries) {
			break
		}
	}
	w.bar.end()
	e := all.GetEffect()
	if isPartial {
		api.MarkUntried(e, false)
		cmd.PrintErrln("note: the file is too large to preview the effect of all its links, so the access shown is incomplete")
	}
	isListed := e.GetGaining()+e.GetLosing() > 0 || len(e.GetDifferences())+len(e.GetUnmetDifferences()) > 0
	return isListed || e.GetTimedOut() || e.GetDependsOnParents(), w.c.Print(cmd, all, func() error {
		if cut {
			api.MarkCut(e)
		}
		return cli.WriteLines(cmd, api.EffectLines(e, w.c.Details))
	})
}

// preview reads no further pages of differences if only the counts are needed.
func (w *writer) preview(cmd *cobra.Command, changes []*changesv1.Change, onlyCounts bool) (*changesv1.ApplyResponse, error) {
	request := &changesv1.ApplyRequest{ProjectName: w.c.Project, Changes: changes, DryRun: true}
	if onlyCounts {
		return w.client.Apply(cmd.Context(), request)
	}
	return w.c.DryRun(cmd.Context(), w.client, request)
}

// prerequisites are the definitions that a dry run has to repeat in each call. There can be more groups than one call has room for.
type prerequisites struct {
	groups map[string]*changesv1.Change
	others []*changesv1.Change
}

func prerequisitesOf(definitions [][]*changesv1.Change) prerequisites {
	p := prerequisites{groups: map[string]*changesv1.Change{}}
	for _, change := range slices.Concat(definitions...) {
		if group := change.GetCreateGroup(); group != nil {
			p.groups[group.Name] = change
		} else {
			p.others = append(p.others, change)
		}
	}
	return p
}

// before returns the changes for some entries, after the definitions that they need.
func (p prerequisites) before(entries []entry) []*changesv1.Change {
	changes, seen := slices.Clone(p.others), map[string]bool{}
	for _, e := range entries {
		for _, name := range [...]string{e.group, e.principal} {
			if create := p.groups[name]; create != nil && !seen[name] {
				changes, seen[name] = append(changes, create), true
			}
		}
	}
	return append(changes, changesFor(entries)...)
}

// add adds the effect of more entries, with so many differences at most. The cursor goes: there is no call that has all entries.
func add(all, tried *changesv1.ApplyResponse, limit int) (cut bool) {
	e, more := all.Effect, cmp.Or(tried.GetEffect(), &changesv1.Effect{})
	if all.Token == "" { // each call repeats the definitions
		e.OnlyAdds, e.OnlyRemoves, e.RoleDifferences, e.MoreRoles = more.OnlyAdds, more.OnlyRemoves, more.RoleDifferences, more.MoreRoles
	}
	if !more.GetOnlyAdds() {
		e.OnlyAdds = nil
	}
	if !more.GetOnlyRemoves() {
		e.OnlyRemoves = nil
	}
	all.Token = tried.Token
	e.Gaining, e.Losing, e.More = e.Gaining+more.GetGaining(), e.Losing+more.GetLosing(), e.More || more.GetMore()
	e.EveryoneGains, e.EveryoneLoses = e.EveryoneGains || more.GetEveryoneGains(), e.EveryoneLoses || more.GetEveryoneLoses()
	e.ExpiringEarlier, e.ExpiringLater = e.ExpiringEarlier+more.GetExpiringEarlier(), e.ExpiringLater+more.GetExpiringLater()
	e.TimedOut = e.TimedOut || more.GetTimedOut()
	if more.GetDependsOnGroups() {
		e.DependsOnGroups = new(true)
	}
	if more.GetDependsOnParents() {
		e.DependsOnParents = new(true)
	}
	take := func(rows, further []*changesv1.Difference) []*changesv1.Difference {
		n := min(len(further), limit-len(e.Differences)-len(e.ExpiryDifferences)-len(e.UnmetDifferences))
		cut = cut || n < len(further)
		return append(rows, further[:n]...)
	}
	e.Differences = take(e.Differences, more.GetDifferences())
	e.ExpiryDifferences = take(e.ExpiryDifferences, more.GetExpiryDifferences())
	e.UnmetDifferences = take(e.UnmetDifferences, more.GetUnmetDifferences())
	return cut || more.GetPagination().GetNextCursor() != ""
}

// tellMemberships names the groups that the entries have members for. A preview shows nothing of groups without grants.
func tellMemberships(cmd *cobra.Command, entries []entry) {
	groups, count := map[string]bool{}, 0
	for _, e := range entries {
		if e.group != "" {
			groups[e.group], count = true, count+1
		}
	}
	if count > 0 {
		cmd.PrintErrf("note: the file has %s, in %s\n", cli.Count(count, "membership"), someNames(slices.Sorted(maps.Keys(groups))))
	}
}
