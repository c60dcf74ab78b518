package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	// header is that of an export. The tables have its columns and, but for one, its order.
	header = "principal,role,permission,resource,group,until\n"
	role   = "document_reader"
)

// An importing is a table that goes into a new cluster, out of it, and is undone there.
type importing struct {
	fleet
	remit string
	table string
	each  int // rows of a principal
	line  func(principal, resource string, i int) string
	mixed bool // the rows are in random order

	imports, exports, undos []command
	history                 int64 // bytes
}

// A command is what a run of remit took.
type command struct{ elapsed, client, nodes time.Duration }

// measureImports compares what the same number of grants takes in several tables. Beside them, single calls make grants.
func measureImports(ctx context.Context, s settings) error {
	ofRole := func(principal, resource string, _ int) string {
		return principal + "," + role + ",," + resource + ",,\n"
	}
	ofPermission := func(principal, resource string, _ int) string {
		return principal + ",," + permission + "," + resource + ",,\n"
	}
	first := time.Now().AddDate(1, 0, 0).UTC().Truncate(time.Second)
	withEnd := func(principal, resource string, i int) string {
		return principal + "," + role + ",," + resource + ",," + first.Add(time.Duration(i)*time.Second).Format(time.RFC3339) + "\n"
	}
	one := fleet{voters: 1}
	tables := []importing{
		{fleet: one, table: "10 rows for each principal", each: 10, line: ofRole},
		{fleet: fleet{voters: 3}, table: "the same", each: 10, line: ofRole},
		{fleet: one, table: "the same in random order", each: 10, line: ofRole, mixed: true},
		{fleet: one, table: "1 row for each principal", each: 1, line: ofRole},
		{fleet: one, table: "permissions instead of roles", each: 10, line: ofPermission},
		{fleet: one, table: "an end of its own in each row", each: 10, line: withEnd},
	}
	var all []*importing
	programs := s.programs()
	for _, t := range tables {
		for _, program := range programs {
			t := t
			t.remit = program.remit
			all = append(all, &t)
		}
	}
	var single []float64 // seconds
	order := slices.Clone(all)
	for round := range max(s.rounds/3, 1) {
		for _, t := range order {
			progress("imports, round %d: %s, %s, %s", round+1, t.remit, t.fleet, t.table)
			if err := t.measure(ctx, s); err != nil {
				return fmt.Errorf("%s, %s, %s: %w", t.remit, t.fleet, t.table, err)
			}
		}
		write, end, err := openRemit(s, false)(ctx, s, "", 1)
		if err != nil {
			return err
		}
		result, err := harness.Load{Callers: 64, During: s.slice}.Run(ctx, write)
		end()
		if err != nil {
			return err
		}
		single = append(single, float64(s.rows)/result.Rate)
		slices.Reverse(order)
	}
	reportImports(s, all, median(single))
	s.target("an import into one node", middle(all[0].imports).elapsed, 15*time.Second)
	s.target("an import into three nodes", middle(all[len(programs)].imports).elapsed, 30*time.Second)
	s.target("an export", middle(all[0].exports).elapsed, 10*time.Second)
	return nil
}

// content returns the file with the table, and what an export of it has to be.
func (t *importing) content(rows int) (file, exported []byte) {
	random := rand.New(rand.NewPCG(1, 2))
	lines := make([]string, rows)
	for i := range lines {
		principal, n := i/t.each, i%10
		resource := fmt.Sprintf("/workspace/%03d/document/%d%05d", principal%1000, n, random.IntN(100_000))
		lines[i] = t.line(fmt.Sprintf("usr_%07d", principal), resource, i)
	}
	exported = []byte(header + strings.Join(lines, ""))
	if !t.mixed {
		return exported, exported
	}
	random.Shuffle(rows, func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
	return []byte(header + strings.Join(lines, "")), exported
}

func (t *importing) measure(ctx context.Context, s settings) error {
	s.remit = t.remit
	c, err := formCluster(ctx, s, t.fleet)
	if err != nil {
		return err
	}
	defer c.end()
	leader := c.leader
	if _, err := leader.CreateRole(ctx, role, permission); err != nil {
		return err
	}
	// Where each row has an end of its own, an undo needs more than the history keeps by default.
	if _, err := leader.CLI(ctx, "history", "limits", "--max-size", "256MiB"); err != nil {
		return err
	}
	file := filepath.Join(c.dir, "table.csv")
	content, want := t.content(s.rows)
	if err := os.WriteFile(file, content, 0o600); err != nil {
		return err
	}
	imported, _, err := c.run(ctx, "import", file)
	if err != nil {
		return err
	}
	limits, err := leader.Cluster().GetHistoryLimits(ctx, &clusterv1.GetHistoryLimitsRequest{})
	if err != nil {
		return err
	}
	t.history = limits.GetBytes()
	exported, got, err := c.run(ctx, "export")
	if err != nil {
		return err
	}
	if got != string(want) {
		return errors.New("the export is not what was imported")
	}
	events, err := historyv1.NewHistoryServiceClient(leader).ListEvents(ctx, &historyv1.ListEventsRequest{
		ProjectName: project, Pagination: &paginationv1.PaginationRequest{Limit: proto.Int32(1)},
	})
	if err != nil {
		return err
	}
	undone, _, err := c.run(ctx, "undo", fmt.Sprint(events.GetEvents()[0].GetRevision()), "--yes")
	if err != nil {
		return err
	}
	if _, got, err = c.run(ctx, "export"); err == nil && got != header {
		err = errors.New("the undo has left something of the import")
	}
	t.imports, t.exports, t.undos = append(t.imports, imported), append(t.exports, exported), append(t.undos, undone)
	return err
}

// run runs a command of remit on the leader, and returns what it took and printed.
func (c *cluster) run(ctx context.Context, args ...string) (took command, stdout string, err error) {
	cmd := harness.Command(ctx, c.leader.ClientEnv(), c.leader.Binary, args...)
	before, started := c.cpu(), time.Now()
	if stdout, err = harness.Run(cmd); err != nil {
		return took, "", fmt.Errorf("%.2000w", err) // it may have most of an export
	}
	return command{time.Since(started), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), c.cpu() - before}, stdout, nil
}

// cpu is the processor time that all nodes have used.
func (c *cluster) cpu() (all time.Duration) {
	for _, n := range c.nodes {
		all += n.cpu()
	}
	return all
}

// middle returns the median of each thing that a command took.
func middle(all []command) command {
	of := func(what func(c command) time.Duration) time.Duration {
		var each harness.Latencies
		for _, c := range all {
			each = append(each, what(c))
		}
		return each.Sorted().At(0.5)
	}
	return command{
		of(func(c command) time.Duration { return c.elapsed }),
		of(func(c command) time.Duration { return c.client }),
		of(func(c command) time.Duration { return c.nodes }),
	}
}

func (c command) String() string {
	return fmt.Sprintf("%.1f s (%.1f, %.1f)", c.elapsed.Seconds(), c.client.Seconds(), c.nodes.Seconds())
}

func reportImports(s settings, all []*importing, single float64) {
	fmt.Printf("Tables of %d grants: remit import brings them into a new cluster, remit export writes them again, equal byte by byte, and remit undo takes the whole import back. Medians of %d; in brackets the processor time of the command, and that of all nodes.\n\n",
		s.rows, len(all[0].imports))
	var rows [][]string
	for _, t := range all {
		rows = append(rows, []string{
			t.remit, t.fleet.String(), t.table, middle(t.imports).String(), middle(t.exports).String(), middle(t.undos).String(), mib(t.history),
		})
	}
	table([]string{"program", "into", "table", "import", "export", "undo", "history"}, rows)
	fmt.Printf("\n64 clients that make single grants would take %.0f s for as many, on a single node.\n", single)
}
