package transfer

import (
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/format/table"
)

// linkColumns are those that remit export --links writes.
var linkColumns = []string{string(resource), string(parent), string(displayName)}

// limitedLinkColumns are those that it writes if any link has limits or expires.
var limitedLinkColumns = slices.Concat(linkColumns, []string{string(limitedParent), string(holdersOf), string(upTo), string(until)})

const linksHint = "a table of links needs the columns resource and parent, or resource and display_name\n" +
	"map others with --column parent=NAME, or build paths from IDs: --resource '/folder/{id}' --parent '/folder/{parent_id}'"

// findLinks matches the header of a table of links or display names. Those are of principals if it has no resources.
func (m *match) findLinks() {
	m.takeTemplates()
	for _, f := range []field{resource, parent, displayName, limitedParent, holdersOf, upTo} {
		if !m.has(f) {
			m.recognise(f)
		}
	}
	if m.has(limitedParent) { // in other tables, such a column is examined like any unknown one
		m.recognise(until)
	}
	if !m.has(resource) {
		m.assign(resource, func(name columnName) bool { return name.plain == "child" })
	}
	if !m.has(resource, parent, limitedParent) {
		m.recognise(principal)
	}
	if !m.has(displayName) {
		m.guess(displayName)
	}
}

// hasOnlyLinks reports whether a header, which is not one of grants, is one of links and nothing else. Any other column could be an
// unrecognised principal or role.
func (c *columns) hasOnlyLinks(header []string) bool {
	m := (&columns{ofLinks: true, ignored: []string{"cause"}}).find(header)
	isGuess := !m.has(parent, limitedParent) && !slices.Contains(header, string(displayName)) // Name could be a person's
	return !c.ofRoles && !c.ofLinks && len(c.named)+len(c.templates) == 0 && m.isComplete() && len(m.taken) == len(header) && !isGuess
}

// checkLinkFlags settles whether the flags ask for a table of links, and rejects those that do not apply to one.
func (o *options) checkLinkFlags(cmd *cobra.Command) error {
	c := &o.columns
	namesLinkColumn := c.named[parent]+c.named[displayName]+c.named[limitedParent]+c.named[holdersOf]+c.named[upTo] != ""
	if c.ofLinks = c.ofLinks || c.templates[parent] != nil || namesLinkColumn; !c.ofLinks {
		return nil
	}
	for _, flag := range []string{"create-roles", "role", "permission", "group", "model", "out", "no-links"} {
		if cmd.Flags().Changed(flag) {
			return cli.Usagef("--%s does not apply to a table of links, which has only resources, parents and display names", flag)
		}
	}
	for _, f := range fields {
		isNamed := f == principal && c.named[resource]+c.named[parent] == "" && len(c.templates) == 0
		if f != resource && f != until && !isNamed && c.named[f] != "" {
			return cli.Usagef("--column %s=%s: links have no %s", f, cli.ShellWord(c.named[f]), f.noun())
		}
	}
	return nil
}

// A linkRow is what one row says about a resource.
type linkRow struct {
	line           int
	resource, name string
	parents        []string
	limits         *linkLimits // of the links to all its parents
	until          time.Time   // likewise; zero if they do not expire
	isLimited      bool        // its parents come from the column limited_parent
	removesName    bool        // nothing is left of the name after cleaning
}

func (r linkRow) entries() []entry {
	all := cli.Map(r.parents, func(uri string) entry {
		return entry{resource: r.resource, parent: uri, limits: r.limits, until: r.until}
	})
	if r.name != "" {
		all = append(all, entry{resource: r.resource, name: r.name})
	}
	return all
}

// readLinks reads a table of links and display names.
func (o *options) readLinks(c *api.Connection, cmd *cobra.Command, client clients, path string, t *table.Table, l *layout, s *source) error {
	if err := l.checkLimitColumns(); err != nil {
		return err
	}
	s.links = newLinkPlan(string(o.below), l.has(parent) || l.has(limitedParent), l.has(displayName), s.owners)
	s.links.hasLimits = l.has(limitedParent)
	var named []string
	first := &reader{layout: l, names: s.names, split: o.separator()}
	for _, row := range t.Rows {
		if row.Problem != "" {
			continue
		}
		if read, causes := first.readEnds(row); len(causes) == 0 {
			named = append(append(named, read.resource), read.parents...)
		}
		if len(named) > maxEntries {
			return fmt.Errorf("the table has more than %d resources and parents: split it into several files", maxEntries)
		}
	}
	if err := s.links.load(cmd.Context(), c, client, named); err != nil {
		return err
	}
	return o.eachRow(c, cmd, path, t, l, s, func(r *reader, row table.Row) ([]string, error) {
		read, causes := r.readLink(row)
		if len(causes) == 0 {
			entries := read.entries()
			causes = append(o.misfitCauses(s.types, entries...), o.mappedCauses(s, entries...)...)
		}
		if len(causes) == 0 {
			if err := s.links.add(read); err != nil {
				causes = []string{err.Error()}
			}
		}
		return causes, nil
	})
}

// single returns the value of a field that cannot be a list, and adds to the causes why the row is invalid.
func (r *reader) single(row table.Row, f field, causes *[]string) string {
	all, wrong := r.values(row, f, func(cell string) ([]string, string) { return []string{cell}, "" })
	if *causes = append(*causes, wrong...); len(all) > 1 {
		*causes = append(*causes, fmt.Sprintf("the %s is a list: use a single value", f.noun()))
	}
	return append(all, "")[0]
}

// readLink returns what a row means, or why it is invalid. A row without a parent is valid, as that of a top folder.
func (r *reader) readLink(row table.Row) (read linkRow, causes []string) {
	read, causes = r.readEnds(row)
	if len(causes) == 0 && r.has(limitedParent) {
		causes = r.readTerms(row, &read)
	}
	return read, causes
}

// readEnds is readLink without the limits and the expiry.
func (r *reader) readEnds(row table.Row) (read linkRow, causes []string) {
	read = linkRow{line: row.Line, resource: r.single(row, resource, &causes), name: r.single(row, displayName, &causes)}
	parents, limited := r.parents(row, parent, &causes), r.parents(row, limitedParent, &causes)
	if len(causes) > 0 {
		return read, causes
	}
	if len(parents) > 0 && len(limited) > 0 {
		return read, []string{"it has both a parent and a limited_parent: write one row for each"}
	}
	read.isLimited = len(limited) > 0
	if read.resource == "" {
		return read, []string{"the resource is missing"}
	}
	var err error
	if read.resource, err = index.ParseURI(read.resource); err != nil {
		return read, []string{err.Error()}
	}
	for _, text := range append(parents, limited...) {
		link, err := fsm.ParseLink(read.resource, text)
		if err != nil {
			return read, []string{err.Error()}
		}
		read.parents = append(read.parents, link.Parent)
	}
	if read.name != "" {
		read.name = fsm.CleanDisplayName(read.name, fsm.MaxLevel) // the plan compares it with the stored name, which is clean
		read.removesName = read.name == ""
	}
	return read, nil
}

// parents returns those that a row has in a field, and adds to the causes why the row is invalid.
func (r *reader) parents(row table.Row, f field, causes *[]string) []string {
	all, wrong := r.values(row, f, func(cell string) ([]string, string) { return r.items(cell, resource, row.Line) })
	*causes = append(*causes, wrong...)
	return slices.DeleteFunc(slices.Clone(all), func(text string) bool { return text == "" })
}
