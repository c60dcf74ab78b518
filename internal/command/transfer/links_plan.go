package transfer

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
	"github.com/remit-io/remit/internal/relay/owners"
)

// A linkPlan compares the links and display names of a file with the stored ones. The zero value changes nothing.
type linkPlan struct {
	below              string // the subtree that the file replaces, if any
	hasLinks, hasNames bool   // what the file is about: only that is replaced
	hasLimits          bool   // whether the file could list a link with limits
	stored             storedLinks
	owners             owners.Owners
	graph              planner.Graph
	listed             linkSet            // the links of the file
	resources          map[string]listing // of the file
	wantsAny           bool               // whether the file has anything in the replaced subtree

	planner.Comparison
	differences []*planner.Difference
	linked      []*planner.Difference // the new links, in the order of the file; a row is a line
}

// A listing sums up the rows about one resource.
type listing struct {
	line                   int // of the first
	hasParent, removesName bool
}

func newLinkPlan(below string, hasLinks, hasNames bool, mappings owners.Owners) linkPlan {
	return linkPlan{
		below: below, hasLinks: hasLinks, hasNames: hasNames, owners: mappings, listed: linkSet{}, resources: map[string]listing{},
		Comparison: planner.Comparison{Desired: planner.NewState()}, stored: storedLinks{*stored.NewProject(), linkSet{}},
	}
}

func (p *linkPlan) replaces(uri string) bool { return p.below != "" && api.IsBelow(uri, p.below) }

// load reads what is stored for the resources and parents of the file.
func (p *linkPlan) load(ctx context.Context, c *api.Connection, client clients, resources []string) error {
	err := p.stored.read(ctx, c, client, resources, p.below)
	for child, links := range p.stored.links {
		if p.replaces(child) {
			links = slices.DeleteFunc(slices.Clone(links), func(l parentLink) bool { return !p.owners.Keeps(l.from(child)) })
		}
		if len(links) > 0 {
			p.graph.Load(child, parentsOf(links)...)
		}
	}
	return err
}

// add adds a row, unless it conflicts with earlier rows or with the links that stay.
func (p *linkPlan) add(row linkRow) error {
	earlier := p.Desired.Names[row.resource].Text
	if earlier != "" && row.name != "" && earlier != row.name {
		return fmt.Errorf("an earlier row gives %s the display name %s: use the same name, or leave one empty", quoted(row.resource), quoted(earlier))
	}
	added, err := p.graph.Add(row.resource, row.parents...)
	if err != nil {
		return fmt.Errorf("%w; remove one of these links", err)
	}
	listed := p.resources[row.resource]
	p.resources[row.resource] = listing{cmp.Or(listed.line, row.line), listed.hasParent || len(row.parents) > 0, listed.removesName || row.removesName}
	p.wantsAny = p.wantsAny || p.replaces(row.resource) && (len(added) > 0 || !p.hasLinks && row.name != "")
	for _, uri := range row.parents {
		p.listed.add(row.limits.between(row.resource, uri), planner.ExpiryAt(row.until), row.line)
	}
	if earlier == "" && row.name != "" {
		p.Desired.Names[row.resource] = planner.Label{Text: row.name, Row: row.line}
	}
	return nil
}

// nameOf returns the display name that is set or removed.
func (p *linkPlan) nameOf(d *planner.Difference) string {
	return cmp.Or(d.DisplayName, p.stored.Names[d.Resource].Text)
}

// compare finds the differences once all rows are added. Unless the file replaces a subtree, the new links need no comparison.
// It returns how many records stay only because a mapping owns them.
func (p *linkPlan) compare() (kept int) {
	p.graph = planner.Graph{} // to free its memory
	p.UsesRequirements = p.stored.UsesRequirements
	p.Stored = planner.State{Records: map[planner.Record]planner.Value{}, Names: p.stored.Names}
	p.Boundary = func(r planner.Record) bool {
		if r.Kind == planner.Link {
			return p.hasLinks && p.replaces(r.Resource) || p.Desired.Has(r)
		}
		return p.hasNames && p.replaces(r.Resource) || p.Desired.Names[r.Resource].Text != "" || p.resources[r.Resource].removesName
	}
	extended := p.findNewLinks()
	for child, links := range p.stored.links {
		for _, l := range links {
			if r := l.from(child); p.Boundary(r) {
				p.Stored.Add(r, planner.Value{Until: l.until})
			}
		}
	}
	kept = keepMapped(p.Stored, p.Desired, p.owners, p.Boundary)
	p.differences = p.Differences()
	if p.below == "" {
		p.differences = slices.Concat(p.linked, extended, p.differences)
	}
	return kept
}

// findNewLinks sets linked, and returns the links that the file extends. If it replaces a subtree, it also fills the desired state. Outside
// that subtree, it shortens no link.
func (p *linkPlan) findNewLinks() (extended []*planner.Difference) {
	for child, links := range p.listed {
		for _, l := range links {
			r, value := l.from(child), planner.Value{Until: l.until, Row: l.line}
			stored := p.stored.links.until(r)
			if p.replaces(child) || p.below != "" && l.until > stored {
				p.Desired.Add(r, value)
			}
			if stored == 0 {
				p.linked = append(p.linked, &planner.Difference{Action: planner.Add, Record: r, Value: value})
			} else if l.until > stored {
				extended = append(extended, &planner.Difference{Action: planner.Extend, Record: r, Value: value, Stored: stored})
			}
		}
	}
	byLine := func(a, b *planner.Difference) int { return a.Row - b.Row }
	slices.SortStableFunc(p.linked, byLine)
	slices.SortStableFunc(extended, byLine)
	return extended
}

// checkOtherLinks fails if a link of the file is beside a stored one that has other limits, is not in the file, and stays. Access through
// both adds up, so the row would either lift that link's limits, or seem to restrict the resource without doing so. A file that
// cannot express limits does not replace such a link either.
func (p *linkPlan) checkOtherLinks(place string) error {
	var lines []int
	var example planner.Record
	for child, links := range p.listed {
		for _, other := range p.stored.links[child] {
			i := slices.IndexFunc(links, func(l parentLink) bool { return l.parent == other.parent })
			if i < 0 || p.listed.until(other.from(child)) != 0 {
				continue
			}
			isNew := p.stored.links.until(links[i].from(child)) == 0
			if p.replaces(child) && (p.hasLimits || !isNew) {
				continue
			}
			lines = append(lines, links[i].line)
			if example.Resource == "" || other.from(child).Compare(example) < 0 {
				example = other.from(child)
			}
		}
	}
	if len(lines) == 0 {
		return nil
	}
	slices.Sort(lines)
	return &cli.Failure{
		Message: fmt.Sprintf("nothing changed: %s: the resource already has a link to that parent with other limits, such as %s",
			places(place, slices.Compact(lines)), linkText(example)+cmp.Or(example.LimitsText(), " without limits")),
		Hint: "to replace it, use --replace-below and a table with the column limited_parent; to add up the access through both, list both",
	}
}

func linkText(link planner.Record) string {
	return cli.Name(link.Resource) + " to " + cli.Name(link.Name)
}

// reviewLinks warns about the changes of links, and asks before it removes any.
func (o *options) reviewLinks(cmd *cobra.Command, s *source) error {
	p := &s.links
	if err := p.checkOtherLinks(s.place); err != nil {
		return err
	}
	p.warn(cmd, s.place)
	p.warnOfEmptyParents(cmd, s.place)
	if len(o.columns.templates[parent].columns()) > 0 {
		p.noteUnknownParents(cmd, s.place)
	}
	unlinked, unnamed := len(only(p.differences, planner.Link, planner.Remove)), len(only(p.differences, planner.DisplayName, planner.Remove))
	if p.below != "" && unlinked+unnamed > 0 && !o.dryRun && (o.columns.ofLinks && !p.wantsAny || cli.IsTerminal(cmd.InOrStdin())) {
		deed := fmt.Sprintf("removes %s and %s on %s and below it, which are not in the file",
			cli.Count(unlinked, "link"), cli.Count(unnamed, "display name"), cli.Name(p.below))
		confirm := cli.Confirmation{Yes: o.confirm.Yes, Verb: "remove"}
		return confirm.Agree(cmd, "This "+deed+".", "this "+deed)
	}
	return nil
}

// warn names the new links that have no effect, and those that could be mistaken for a move.
func (p *linkPlan) warn(cmd *cobra.Command, place string) {
	var closed, shared []int
	for _, d := range p.linked {
		if p.stored.Has(closedMark(d.Resource)) {
			closed = append(closed, d.Row)
		}
		if len(p.stored.links[d.Resource]) > 0 && !p.replaces(d.Resource) {
			shared = append(shared, d.Row)
		}
	}
	if len(closed) > 0 {
		cmd.PrintErrf("warning: %s: the resource is closed, so its links have no effect until it is reopened\n", places(place, slices.Compact(closed)))
	}
	if len(shared) > 0 {
		cmd.PrintErrf("note: %s: the resource also keeps its current parents; --replace-below removes those that are not in the file\n",
			places(place, slices.Compact(shared)))
	}
}

// warnOfEmptyParents names the resources that are private according to the file, but stay linked.
func (p *linkPlan) warnOfEmptyParents(cmd *cobra.Command, place string) {
	var lines []int
	for uri, listed := range p.resources {
		if p.hasLinks && !listed.hasParent && len(p.stored.links[uri]) > 0 && !p.replaces(uri) {
			lines = append(lines, listed.line)
		}
	}
	if slices.Sort(lines); len(lines) > 0 {
		cmd.PrintErrf("warning: %s: the parent is empty, but the resource keeps its current parents; --replace-below or remit resource unlink removes them\n",
			places(place, lines))
	}
}

// noteUnknownParents names the parent IDs that refer to nothing, such as 0 for "none", or 1.0 from a data frame. A table may also
// link one kind of resource to another, so only siblings count.
func (p *linkPlan) noteUnknownParents(cmd *cobra.Command, place string) {
	var lines []int
	var example string
	for _, d := range p.linked {
		_, isListed := p.resources[d.Name]
		if !isListed && path.Dir(d.Name) == path.Dir(d.Resource) && len(p.stored.links[d.Name]) == 0 && p.stored.Names[d.Name].Text == "" {
			lines, example = append(lines, d.Row), cmp.Or(example, d.Name)
		}
	}
	if len(lines) > 0 {
		cmd.PrintErrf("note: %s: the parent, such as %s, is not among the imported resources: check its ID, or leave it empty for no parent\n",
			places(place, slices.Compact(lines)), cli.Name(example))
	}
}

// lines describes the changes for a dry run, whose effect omits those that change nobody's access.
func (p *linkPlan) lines() []string {
	link := func(d *planner.Difference) string { return linkText(d.Record) + d.LimitsText() + expiryText(d) }
	name := func(d *planner.Difference) string { return cli.Name(d.Resource) + ": " + cli.Name(p.nameOf(d)) }
	return slices.Concat(
		fateLines(only(p.differences, planner.Link, planner.Remove), "would be removed", link),
		fateLines(only(p.differences, planner.Link, planner.Shorten, planner.Extend), "would get a different expiry", link),
		fateLines(p.linked, "would be added", link),
		fateLines(only(p.differences, planner.DisplayName, planner.Remove), "would be removed", name),
		fateLines(only(p.differences, planner.DisplayName, planner.Add, planner.Update), "would be set", name))
}

// maxPreviewedLinks is how many links a dry run previews. Each costs as much as all the grants that it passes on.
const maxPreviewedLinks = 1000

// previewable returns the entries that a dry run can preview, and whether that omits links. Links build on each other, so unlike grants,
// they cannot be previewed in several independent calls.
func previewable(entries []entry, most int) (some []entry, omitsLinks bool) {
	links := 0
	for _, e := range entries {
		links += one(e.parent != "")
	}
	switch {
	case links == 0 || links <= maxPreviewedLinks && len(entries) <= most:
		return entries, false
	case links == len(entries):
		return entries[:min(most, maxPreviewedLinks)], true
	}
	return slices.DeleteFunc(entries, func(e entry) bool { return e.parent != "" }), true
}
