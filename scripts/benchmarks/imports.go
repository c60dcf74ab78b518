package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// header is that of an export.
const header = "principal,role,permission,resource,group,until\n"

// measureImports imports a file into a new cluster, exports it, and undoes the import.
func measureImports(ctx context.Context, s settings) error {
	file, content := filepath.Join(s.dir, "table.csv"), importTable(s.grants)
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		return err
	}
	var all []*row
	for _, voters := range []int{1, 3} {
		var rows []*row
		for _, binary := range s.binaries() {
			rows = append(rows, &row{name: fmt.Sprintf("%s, cluster of %d", binary, voters), measure: func(ctx context.Context) (metrics, error) {
				return s.importAndUndo(ctx, layout{binary: binary, voters: voters}, file, content)
			}})
		}
		all = append(all, comparedWithFirst(rows)...)
	}
	fmt.Printf("%d grants, %d per principal.\n\n", s.grants, grantsPerPrincipal)
	return compare(ctx, 0, max(s.rounds/3, 1), all)
}

// importTable returns a CSV file with the columns and the order of an export.
func importTable(rows int) string {
	var table strings.Builder
	table.WriteString(header)
	random := rand.New(rand.NewPCG(1, 2))
	for i := range rows {
		principal, n := i/grantsPerPrincipal, i%grantsPerPrincipal
		fmt.Fprintf(&table, "usr_%07d,%s,,/workspace/%03d/document/%d%05d,,\n", principal, role, principal%1000, n, random.IntN(100_000))
	}
	return table.String()
}

func (s settings) importAndUndo(ctx context.Context, l layout, file, content string) (metrics, error) {
	c, err := s.startCluster(ctx, l)
	if err != nil {
		return nil, err
	}
	defer c.stop()
	// An undo needs the whole import in the history.
	if _, err := c.leader.CLI(ctx, "history", "limits", "--max-size", "256MiB"); err != nil {
		return nil, err
	}
	importing, _, err := c.timeCLI(ctx, "import", file)
	if err != nil {
		return nil, err
	}
	exporting, exported, err := c.timeCLI(ctx, "export")
	if err != nil {
		return nil, err
	}
	if exported != content {
		return nil, errors.New("the export differs from the import")
	}
	events, err := historyv1.NewHistoryServiceClient(c.leader).ListEvents(ctx, &historyv1.ListEventsRequest{
		ProjectName: project, Pagination: &paginationv1.PaginationRequest{Limit: new(int32(1))},
	})
	if err != nil {
		return nil, err
	}
	undoing, _, err := c.timeCLI(ctx, "undo", fmt.Sprint(events.GetEvents()[0].GetRevision()), "--yes")
	if err != nil {
		return nil, err
	}
	if _, exported, err = c.timeCLI(ctx, "export"); err == nil && exported != header {
		err = errors.New("the undo has left a part of the import")
	}
	return metrics{{"import, s", importing}, {"export, s", exporting}, {"undo, s", undoing}}, err
}
