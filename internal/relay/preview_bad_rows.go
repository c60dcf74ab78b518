package relay

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/store"
)

// AllBadRows returns those that hold back new access first.
func (p *Preview) AllBadRows() []store.BadRow { return slices.Concat(p.holding, p.harmless) }

func (p *Preview) addBadRow(row store.BadRow) {
	if row.Holds {
		p.holding = append(p.holding, row)
	} else {
		p.harmless = append(p.harmless, row)
	}
	origin := TracedRow{Table: row.Table, Key: row.Key}
	if origin.Table == "" || !p.isBad[origin] { // a record whose row is unknown counts by itself
		p.Bad++
	}
	p.isBad[origin] = true
}

// listBadRows brings BadRows up to date.
func (p *Preview) listBadRows() {
	all := p.AllBadRows()
	p.BadRows = append([]store.BadRow{}, all[:min(len(all), maxBadRows)]...)
}

// NoteRejected counts the records that a relay will skip among the bad rows, as remit sync status will. It keeps the differences.
func (p *Preview) NoteRejected(rejected Rejections) {
	for _, d := range p.Differences {
		if !rejected.Has(d) {
			continue
		}
		row := RejectedRow(d, rejected[d])
		row.Table = p.origins[d.Record].Table
		row.Key = p.origins[d.Record].Key
		p.addBadRow(row)
	}
	p.listBadRows()
}

// RejectedRow describes a rejected record, without its table and key.
func RejectedRow(d *planner.Difference, message string) store.BadRow {
	return store.BadRow{Record: ledger.Record{Record: d.Record}.String(), Error: message, Holds: d.Restricts()}
}

// skipRejected moves the differences that a node would reject to the bad rows.
func (p *Preview) skipRejected(ctx context.Context) {
	validator := Validator{Project: p.project, Mapping: p.mapping.Name}
	rejected, err := validator.Validate(ctx, p.Differences)
	if err != nil {
		p.Warnings = append(p.Warnings, UnvalidatedWarning(err))
	}
	p.NoteRejected(rejected)
	p.Differences = slices.DeleteFunc(p.Differences, rejected.Has)
}

// maxListedBadRows is how many lines about bad rows people see.
const maxListedBadRows = 10

// particulars are the parts of a message that differ between rows with the same fault: what is quoted, and names with digits or paths.
var particulars = regexp.MustCompile(`"(\\.|[^"\\])*"|\S*[\d/:]\S+|\d`)

// BadRowLines lists a few bad rows. Of more, it shows the first with each fault, so that a frequent fault hides no other.
func BadRowLines(rows []store.BadRow, details bool) (lines []string) {
	if details || len(rows) <= maxListedBadRows {
		return cli.Map(rows, func(row store.BadRow) string { return cli.Printable(row.String()) })
	}
	faultOf := func(row store.BadRow) store.BadRow {
		return store.BadRow{Table: row.Table, Error: particulars.ReplaceAllString(row.Error, ""), Holds: row.Holds}
	}
	counts := map[store.BadRow]int{}
	var examples []store.BadRow
	for _, row := range rows {
		fault := faultOf(row)
		if counts[fault] == 0 {
			examples = append(examples, row)
		}
		counts[fault]++
	}
	left := len(rows)
	for _, row := range examples[:min(len(examples), maxListedBadRows)] {
		lines = append(lines, cli.Printable(row.String()))
		count := counts[faultOf(row)]
		if count > 1 {
			lines = append(lines, fmt.Sprintf("  and %d more like it", count-1))
		}
		left -= count
	}
	if left > 0 {
		lines = append(lines, fmt.Sprintf("and %d more with other faults", left))
	}
	return append(lines, "… --details lists every bad row")
}
