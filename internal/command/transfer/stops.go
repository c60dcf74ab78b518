package transfer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// stoppedOn is the column with the resource of a stop. The resource column stays empty, so that no reader takes the row for a grant.
const stoppedOn = "stopped_on"

// isStoppedOn ignores case, signs and a remark, as for other columns.
func (name columnName) isStoppedOn() bool { return name.bare == "stoppedon" }

// listsStops reports whether the columns are enough for a table of stops.
func (m *match) listsStops() bool {
	return !m.ofLinks && !m.ofRoles && slices.ContainsFunc(m.names, columnName.isStoppedOn) && m.has(principal, everyone)
}

// stopsColumn returns the place of the column of stops, or -1. A column of dates with that name means something else.
func (m *match) stopsColumn(t *table.Table) (place int, err error) {
	if place = -1; !m.listsStops() {
		return place, nil
	}
	for _, name := range m.names {
		switch {
		case !name.isStoppedOn() || m.taken[name.place] || m.isComplete() && hasOnlyDates(t, name.place):
		case place >= 0:
			return -1, twice(stoppedOn)
		default:
			place = name.place
		}
	}
	return place, nil
}

// hasOnlyDates reports whether a column has dates, and no other value. Paths such as /ws/2024, and mistyped ones such as ws-2024, are no dates.
func hasOnlyDates(t *table.Table, place int) (hasDate bool) {
	for _, row := range t.Rows {
		if row.Problem != "" {
			continue
		}
		cell := row.Cells[place]
		if row.Lists[place] == nil && (cell == "" || slices.Contains(noValue, cell) || isNever(cell)) {
			continue
		}
		if _, isReadable := table.ReadingsOf(cell); !isReadable && (!isDate(cell) || cell[0] < '0' || cell[0] > '9') {
			return false
		}
		hasDate = true
	}
	return hasDate
}

// stopColumns returns nil if the table has no column for stops. Flags for all rows do not apply to stops.
func (l *layout) stopColumns() *planner.StopColumns {
	if l.stops < 0 {
		return nil
	}
	return &planner.StopColumns{Principal: len(l.places[principal]) > 0, Everyone: len(l.places[everyone]) > 0, Permission: len(l.places[permission]) > 0}
}

// mayBeStop reports whether a row is a stop, or cannot be read and could be one.
func (l *layout) mayBeStop(row table.Row) bool {
	if l.stops < 0 {
		return false
	}
	return row.Problem != "" || row.Unreadable[l.stops] != "" || row.Lists[l.stops] != nil || row.Cells[l.stops] != "" && !slices.Contains(noValue, row.Cells[l.stops])
}

// readStop returns a stop for each principal and permission of a row, or why it is invalid.
func (r *reader) readStop(row table.Row) (entries []entry, causes []string) {
	cells := map[field][]string{}
	doubts := len(r.maybeLists)
	for _, f := range fields {
		if r.templates[f] == nil { // a flag for all rows is about the grants
			values, wrong := r.values(row, f, func(cell string) ([]string, string) { return r.items(cell, f, row.Line) })
			cells[f], causes = values, append(causes, wrong...)
		}
	}
	switch {
	case len(causes) > 0:
		return nil, causes
	case len(cells[role])+len(cells[resource])+len(cells[group])+len(cells[until]) > 0:
		return nil, []string{"a row with " + stoppedOn + " is a stop, which has no role, resource, group or expiry"}
	case len(r.maybeLists) > doubts && !r.isExport: // as one name, it would stop nobody
		r.maybeLists = r.maybeLists[:doubts]
		return nil, []string{"the principal of the stop looks like a list: " + splitHint(",")}
	case len(cells[principal]) > 1 && len(cells[permission]) > 1:
		return nil, []string{"it has multiple principals and multiple permissions: write one row per principal"}
	}
	for _, who := range orEmpty(cells[principal]) {
		for _, name := range orEmpty(cells[permission]) {
			e := entry{line: row.Line, principal: who, permission: name, isStop: true}
			if cause := e.meanEveryone(strings.Join(cells[everyone], ",")); cause != "" || e.principal == "" {
				return nil, []string{cmp.Or(cause, "the principal is missing")}
			}
			var err error
			e.resource, err = catalogue.CheckStop(e.principal, row.Cells[r.stops])
			if err = cmp.Or(err, r.names.find(&e.permission, permission)); err != nil {
				return nil, []string{err.Error()}
			}
			entries = append(entries, e)
		}
	}
	return entries, nil
}

func orEmpty(values []string) []string {
	if len(values) == 0 {
		return []string{""}
	}
	return values
}

// readStops adds to a state the stops on and below a resource that the table replaces: none unless it has one, because an empty column may
// mean something else, and only those that its columns can express.
func (s *source) readStops(cmd *cobra.Command, c *api.Connection, client clients, below string, into *stored.Project) error {
	if s.stopColumns == nil {
		return nil
	}
	if !slices.ContainsFunc(s.entries, func(e entry) bool { return e.isStop }) {
		cmd.PrintErrf("note: the column %s is empty, so any stops are kept: remit start lifts them\n", stoppedOn)
		return nil
	}
	kept := map[string]int{} // by the column that they need
	err := catalogue.New(cmd.Context(), client.node, c.Project).Stops(&accessv1.ListResourceStopsRequest{ResourceUri: below}, func(stop *accessv1.ResourceStop) bool {
		into.Take(stored.In(stop), func(e *stored.Entry) bool {
			if stop.GetMapped() {
				s.mappedStops = append(s.mappedStops, e.Record)
			}
			column := s.stopColumns.Lacks(e.Record)
			if column != "" {
				kept[column]++
			}
			return column == ""
		})
		return true
	})
	for _, column := range slices.Sorted(maps.Keys(kept)) {
		cmd.PrintErrf("note: keeping %s, because the table has no %s column\n", cli.Count(kept[column], "stop"), column)
	}
	return api.ExplainLook(err, "--replace-below compares a table that has the column "+stoppedOn+" with all stops on the resource")
}

// stopLines names the stops that differ from the file.
func stopLines(all []*planner.Difference) []string {
	return append(fateOfStops(all, planner.Stop, "would be placed"), fateOfStops(all, planner.Start, "would be lifted")...)
}

func fateOfStops(all []*planner.Difference, action planner.Action, fate string) []string {
	return fateLines(only(all, planner.StoppedOn, action), fate, func(d *planner.Difference) string { return d.Stop() })
}

// ruleNotes has a line for each stop and requirement that an exported file omits, up to so many of each kind.
func (d *dropped) ruleNotes(most int) (notes []string) {
	each := func(all []string, kind string) {
		notes = append(notes, all[:min(len(all), most)]...)
		if more := len(all) - most; more > 0 {
			notes = append(notes, fmt.Sprintf("… and %s: --format yaml lists them all", cli.Count(more, "more "+kind)))
		}
	}
	var stops, rules []string
	for _, stop := range d.restrictions.StopsAbove {
		text := planner.Record{Principal: cli.HolderOf(stop), Resource: stop.ResourceUri}.Stop()
		if len(stop.Permissions) > 0 {
			text += " for " + someNames(stop.Permissions)
		}
		stops = append(stops, "the file omits the stop of "+text+", which is above it: place it in the copy too, or the copy allows more")
	}
	for _, r := range d.restrictions.PermissionRules {
		var required []string
		for _, one := range r.AddRequirements {
			required = append(required, planner.Requires(r.Permission, one.Permission, one.On).Required())
		}
		rules = append(rules, fmt.Sprintf("permission %s requires %s, which a table omits: --format yaml includes requirements",
			cli.Name(r.Permission), strings.Join(required, " and ")))
	}
	each(stops, "stop")
	each(rules, "restricted permission")
	if required := planner.SetOf(d.required); len(required) > 0 && d.below != "/" {
		notes = append(notes, fmt.Sprintf("grants outside %s can meet the requirements (%s), and the file omits those: without them, the copy allows less",
			cli.Name(d.below), someNames(required)))
	}
	return notes
}
