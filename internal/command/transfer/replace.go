package transfer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// readGrants returns those on a resource and below it, as of one revision: also those that allow nothing now.
func readGrants(cmd *cobra.Command, c *api.Connection, client clients, below string) (*stored.Project, error) {
	all := stored.NewProject()
	_, err := all.Read(cmd.Context(), client.changes, stored.Query{
		Request: &changesv1.ExportRequest{ProjectName: c.Project, ResourceUri: below, GrantsOnly: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT},
		Keep: func(e *stored.Entry) bool {
			e.Until = e.ExactUntil
			return e.Kind == planner.Grant // only grants are replaced, whatever else a node sends
		},
	})
	return all, err
}

// exactExpiry differs from planner.ExpiryAt in the year 9999: an import makes such a grant permanent if the file has no expiry for it.
func exactExpiry(t time.Time, expires bool) planner.Expiry {
	if !expires {
		return planner.Never
	}
	return planner.Expiry(t.UnixMilli())
}

// replace compares the grants and stops on and below a resource with the entries, and asks before it removes any. It also returns the
// entries that are only added. Entry i has the row 2i for its role, and 2i+1 for its permission.
func (o *options) replace(c *api.Connection, cmd *cobra.Command, client clients, s *source) (all []*planner.Difference, others []entry, err error) {
	below, entries := string(o.below), s.entries
	isReplaced := func(r planner.Record) bool {
		return (r.Kind == planner.Grant || r.Kind == planner.StoppedOn) && api.IsBelow(r.Resource, below)
	}
	stored, err := readGrants(cmd, c, client, below)
	if err != nil {
		return nil, nil, api.ExplainLook(err, "--replace-below compares the file with all grants on the resource, "+
			"which requires only principal.list and principal.assignment.get on the resource")
	}
	grants := len(stored.Records)
	s.links.UsesRequirements = stored.UsesRequirements
	if err := s.readStops(cmd, c, client, below, stored); err != nil {
		return nil, nil, err
	}
	desired, hasGrants := planner.State{Records: make(map[planner.Record]planner.Value, len(entries))}, false
	for i, e := range entries {
		if !e.isStop {
			delete(stored.Reserved, e.permission) // the file mentions it
		}
		if !isReplaced(e.record()) {
			others = append(others, e)
			continue
		}
		if e.isStop {
			desired.Add(e.record(), planner.Value{Until: planner.Never, Row: 2 * i})
			continue
		}
		hasGrants = true
		for r := range planner.Grants(e.principal, e.resource, list(e.permission), list(e.role)) {
			desired.Add(r, planner.Value{Until: exactExpiry(e.until, !e.until.IsZero()), Row: 2*i + one(!r.IsRole)})
		}
	}
	if len(stored.Reserved) > 0 {
		cmd.PrintErrf("note: grants of reserved permissions are kept unless the file has one: %s\n", someNames(slices.Sorted(maps.Keys(stored.Reserved))))
	}
	kept := keepMapped(stored.State, desired, s.owners, isReplaced)
	for _, r := range s.mappedStops {
		if stored.Has(r) && isReplaced(r) && !desired.Has(r) {
			desired.Put(r, nil)
			kept++
		}
	}
	noteKept(cmd, kept)
	all = (&planner.Comparison{Stored: stored.State, Desired: desired, Boundary: func(r planner.Record) bool {
		return isReplaced(r) && (!r.IsDirectGrant() || !stored.Reserved[r.Name])
	}}).Differences()
	deed := ""
	switch lost := len(only(all, planner.Grant, planner.Remove)); {
	case o.dryRun || lost == 0:
	case !hasGrants:
		deed = fmt.Sprintf("revokes all grants on %s and below it (%d), because the file has none", cli.Name(below), lost)
	case cli.IsTerminal(cmd.InOrStdin()): // a nightly job follows the file
		deed = fmt.Sprintf("revokes %d of %s on %s and below it, which are not in the file", lost, cli.Count(grants, "grant"), cli.Name(below))
	}
	if lifted := len(only(all, planner.StoppedOn, planner.Start)); lifted > 0 && !o.dryRun && (deed != "" || cli.IsTerminal(cmd.InOrStdin())) {
		deed = strings.TrimPrefix(deed+", and lifts "+cli.Count(lifted, "stop")+" that the file does not have", ", and ")
	}
	if deed != "" {
		err = o.confirm.Agree(cmd, "This "+deed+".", "this "+deed)
	}
	return all, others, err
}

func list(name string) []string {
	if name == "" {
		return nil
	}
	return []string{name}
}

// only returns the differences of a kind that have one of some actions.
func only(all []*planner.Difference, kind planner.Kind, actions ...planner.Action) (some []*planner.Difference) {
	for _, d := range all {
		if d.Kind == kind && slices.Contains(actions, d.Action) {
			some = append(some, d)
		}
	}
	return some
}

// inOrder returns the entries for the differences of grants, links and display names, together with those that were not compared. These
// can be millions, so they do not come between a revocation and the grant that makes up for it.
func (s *source) inOrder(grants []*planner.Difference, others []entry) []entry {
	// Stops precede all that they limit. Grants and memberships each take calls of their own, which are quicker.
	slices.SortStableFunc(others, func(a, b entry) int { return cmp.Or(one(b.isStop)-one(a.isStop), cmp.Compare(a.group, b.group)) })
	all := slices.Concat(grants, s.links.differences)
	if len(all) == 0 {
		return others
	}
	entries, last := make([]entry, 0, len(all)+len(others)), others
	if len(grants) == 0 && s.links.below == "" { // no access is removed
		entries, last = append(entries, others...), nil
	} else {
		for len(last) > 0 && last[0].isStop {
			entries, last = append(entries, last[0]), last[1:]
		}
		all = s.links.Order(all).All()
	}
	for i, d := range all {
		if i == 0 || !areOneGrant(all[i-1], d) {
			entries = append(entries, s.entryOf(d))
		}
	}
	return append(entries, last...)
}

// areOneGrant reports whether two differences grant the role and the permission of one entry.
func areOneGrant(a, b *planner.Difference) bool {
	return a.Kind == planner.Grant && a.List() == b.List() && a.Row/2 == b.Row/2 && !a.Restricts() && !b.Restricts()
}

func (s *source) entryOf(d *planner.Difference) entry {
	e := entry{principal: d.Principal, resource: d.Resource, revoked: d.Restricts() || d.Action == planner.Remove}
	switch {
	case d.Kind == planner.StoppedOn:
		e.isStop, e.permission, e.revoked = true, d.Name, d.Action == planner.Start
	case d.Kind == planner.Link:
		e.line, e.parent = d.Row, d.Name
		e.limits = limitsOf(d.Record)
		// A key may be able to link a resource, but not to read its links.
		e.keepsLimits = !s.links.listed.hasLimited(d.Record) && !s.links.stored.links.hasLimited(d.Record)
	case d.Kind == planner.DisplayName:
		e.line, e.name = d.Row, s.links.nameOf(d)
	case !e.revoked:
		e = s.entries[d.Row/2]
	case d.IsRole:
		e.role = d.Name
	default:
		e.permission = d.Name
	}
	e.until, e.stored, e.joined = d.Until.Time(), d.Stored.Time(), d.Joined
	return e
}

// grantLines names the stored grants that differ from the file. The effect leaves out those that change nobody's access now, such as the
// grants of a stopped principal.
func grantLines(all []*planner.Difference) []string {
	byResource := func(action planner.Action) []*planner.Difference {
		some := only(all, planner.Grant, action)
		slices.SortFunc(some, func(a, b *planner.Difference) int {
			return cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Principal, b.Principal), a.Compare(b.Record))
		})
		return some
	}
	line := func(d *planner.Difference) string {
		return cli.Holder(d.Principal).String() + ": " + d.Granted() + " on " + cli.Name(d.Resource) + expiryText(d)
	}
	return slices.Concat(
		fateLines(append(only(all, planner.Grant, planner.Extend), byResource(planner.Shorten)...), "would get a different expiry", line),
		fateLines(only(all, planner.Grant, planner.Add), "would be added", line),
		fateLines(byResource(planner.Remove), "would be revoked", line))
}

// expiryText follows the description of a record with the expiry that it gets.
func expiryText(d *planner.Difference) string {
	if !d.Until.IsZero() {
		return cli.AndUntil(timestamppb.New(d.Until.Time()))
	}
	if d.Action == planner.Extend {
		return " without expiry"
	}
	return ""
}

// fateLines says what would happen to records of one kind, and names the first ones.
func fateLines(all []*planner.Difference, fate string, line func(*planner.Difference) string) []string {
	if len(all) == 0 {
		return nil
	}
	lines := []string{cli.Count(len(all), all[0].Kind.Noun()) + " " + fate}
	for _, d := range all[:min(len(all), maxPlaces)] {
		lines = append(lines, "  "+line(d))
	}
	if more := len(all) - maxPlaces; more > 0 {
		lines = append(lines, fmt.Sprintf("  … and %d more", more))
	}
	return lines
}
