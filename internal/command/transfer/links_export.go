package transfer

import (
	"encoding/csv"
	"io"
	"slices"

	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/lines"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// writeLinks writes a table with a row for each link, and then one for each display name.
func writeLinks(w io.Writer, format string, all pages) error {
	if format == asJSONLines {
		return eachLinkRow(all, lines.NewWriter(w).Write)
	}
	// The columns for limits are there only if a link needs them, which can be the last one. Applications know the others.
	var rows [][]string
	header := linkColumns
	err := eachLinkRow(all, func(row *changesv1.Row) error {
		cells := []string{row.ResourceUri, row.GetParentUri(), table.Text(row.GetDisplayName())}
		if row.LimitedParentUri != nil {
			header = limitedLinkColumns
			expiry := planner.ExpiryOf(row.Until).String()
			cells = append(cells, row.GetLimitedParentUri(), row.GetHoldersOf(), table.Text(row.GetUpTo()), expiry)
		}
		rows = append(rows, cells)
		return nil
	})
	if err != nil {
		return err
	}
	out := csv.NewWriter(w)
	if err := out.Write(header); err != nil {
		return err
	}
	for _, cells := range rows {
		if err := out.Write(slices.Concat(cells, make([]string, len(header)-len(cells)))); err != nil {
			return err
		}
	}
	out.Flush()
	return out.Error()
}

// eachLinkRow passes on the links and display names of all pages, until there is an error.
func eachLinkRow(all pages, write func(*changesv1.Row) error) error {
	for page, err := range all {
		if err != nil {
			return err
		}
		for _, row := range lines.LinkRows(page.Definitions) {
			if err := write(row); err != nil {
				return err
			}
		}
	}
	return nil
}
