package transfer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/cmd/remit/internal/linkgraph"
	"github.com/remit-io/remit/fsm"
)

// A linkPlan compares the links and display names of a file with the stored ones. The zero value changes nothing.
type linkPlan struct {
	below              string // the subtree that the file replaces, if any
	hasLinks, hasNames bool   // what the file is about: only that is replaced
	stored             storedLinks
	graph              linkgraph.Graph
	kept               map[fsm.Link]bool  // stored links that the file has too
	names              map[string]string  // of the file
	resources          map[string]listing // of the file
	wantsAny           bool               // whether the file has anything in the replaced subtree

	unlinked, linked, unnamed, named []entry
}

// A listing sums up the rows about one resource.
type listing struct {
	line                   int // of the first
	hasParent, removesName bool
}

func newLinkPlan(below string, hasLinks, hasNames bool) linkPlan {
	return linkPlan{
		below: below, hasLinks: hasLinks, hasNames: hasNames,
		kept: map[fsm.Link]bool{}, names: map[string]string{}, resources: map[string]listing{},
	}
}

func (p *linkPlan) replaces(uri string) bool { return p.below != "" && api.IsBelow(uri, p.below) }

// load reads what is stored for the resources and parents of the file.
func (p *linkPlan) load(ctx context.Context, c *api.Connection, client clients, resources []string) error {
	err := p.stored.read(ctx, c, client, resources, p.below)
	for child, parents := range p.stored.parents {
		if !p.replaces(child) {
			p.graph.Load(child, parents...)
		}
	}
	return err
}

// add adds a row, unless it conflicts with earlier rows or with the links that stay.
func (p *linkPlan) add(row linkRow) error {
	earlier := p.names[row.resource]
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
	for _, uri := range added {
		if slices.Contains(p.stored.parents[row.resource], uri) {
			p.kept[fsm.Link{Child: row.resource, Parent: uri}] = true
		} else {
			p.linked = append(p.linked, entry{line: row.line, resource: row.resource, parent: uri})
		}
	}
	if earlier == "" && row.name != "" {
		if p.names[row.resource] = row.name; p.stored.names[row.resource] != row.name {
			p.named = append(p.named, entry{line: row.line, resource: row.resource, name: row.name})
		}
	}
	return nil
}

// prune finds what the replaced subtree has, and the file does not.
func (p *linkPlan) prune() {
	for _, child := range slices.Sorted(maps.Keys(p.stored.parents)) {
		for _, uri := range p.stored.parents[child] {
			if p.hasLinks && p.replaces(child) && !p.kept[fsm.Link{Child: child, Parent: uri}] {
				p.unlinked = append(p.unlinked, entry{resource: child, parent: uri, revoked: true})
			}
		}
	}
	for _, uri := range slices.Sorted(maps.Keys(p.stored.names)) {
		if (p.hasNames && p.replaces(uri) || p.resources[uri].removesName) && p.names[uri] == "" && p.stored.names[uri] != "" {
			p.unnamed = append(p.unnamed, entry{resource: uri, name: p.stored.names[uri], revoked: true})
		}
	}
}

// withLinks adds the changes of links to the other entries, and asks before it removes any. Links are removed first and added last, so
// that an old link never passes on a new grant or the reverse, and old and new links cannot form a cycle.
func (o *options) withLinks(cmd *cobra.Command, s *source, others []entry) ([]entry, error) {
	p := &s.links
	if !p.hasLinks && !p.hasNames {
		return others, nil
	}
	p.prune()
	p.warn(cmd, s.place)
	p.warnOfEmptyParents(cmd, s.place)
	if len(o.columns.templates[parent].columns()) > 0 {
		p.noteUnknownParents(cmd, s.place)
	}
	if p.below != "" && len(p.unlinked)+len(p.unnamed) > 0 && !o.dryRun && (o.columns.ofLinks && !p.wantsAny || cli.IsTerminal(cmd.InOrStdin())) {
		deed := fmt.Sprintf("removes %s and %s on %s and below it, which are not in the file",
			cli.Count(len(p.unlinked), "link"), cli.Count(len(p.unnamed), "display name"), cli.Name(p.below))
		confirm := cli.Confirmation{Yes: o.confirm.Yes, Verb: "remove"}
		if err := confirm.Agree(cmd, "This "+deed+".", "this "+deed); err != nil {
			return nil, err
		}
	}
	return slices.Concat(p.unlinked, others, p.linked, p.unnamed, p.named), nil
}

// warn names the new links that have no effect, and those that could be mistaken for a move.
func (p *linkPlan) warn(cmd *cobra.Command, place string) {
	var closed, shared []int
	for _, e := range p.linked {
		if p.stored.closed[e.resource] {
			closed = append(closed, e.line)
		}
		if len(p.stored.parents[e.resource]) > 0 && !p.replaces(e.resource) {
			shared = append(shared, e.line)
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
		if p.hasLinks && !listed.hasParent && len(p.stored.parents[uri]) > 0 && !p.replaces(uri) {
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
	for _, e := range p.linked {
		_, isListed := p.resources[e.parent]
		if !isListed && path.Dir(e.parent) == path.Dir(e.resource) && len(p.stored.parents[e.parent]) == 0 && p.stored.names[e.parent] == "" {
			lines, example = append(lines, e.line), cmp.Or(example, e.parent)
		}
	}
	if len(lines) > 0 {
		cmd.PrintErrf("note: %s: the parent, such as %s, is not among the imported resources: check its ID, or leave it empty for no parent\n",
			places(place, slices.Compact(lines)), cli.Name(example))
	}
}

// lines describes the changes for a dry run, whose effect omits those that change nobody's access.
func (p *linkPlan) lines() (all []string) {
	for _, kind := range []struct {
		entries    []entry
		noun, fate string
	}{{p.unlinked, "link", "removed"}, {p.linked, "link", "added"}, {p.unnamed, "display name", "removed"}, {p.named, "display name", "set"}} {
		if len(kind.entries) > 0 {
			all = append(all, cli.Count(len(kind.entries), kind.noun)+" would be "+kind.fate)
		}
		for _, e := range kind.entries[:min(len(kind.entries), maxPlaces)] {
			if e.parent != "" {
				all = append(all, "  "+cli.Name(e.resource)+" to "+cli.Name(e.parent))
			} else {
				all = append(all, "  "+cli.Name(e.resource)+": "+cli.Name(e.name))
			}
		}
		if more := len(kind.entries) - maxPlaces; more > 0 {
			all = append(all, fmt.Sprintf("  … and %d more", more))
		}
	}
	return all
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
