package main

import (
	"context"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

const (
	rarePermission = "document.purge"
	rareHolders    = 5
	// largePatience is how long a node may take to write a large snapshot.
	largePatience = 10 * time.Minute
)

// A largeRun is what one program took for a large state.
type largeRun struct {
	restore, restart, rare time.Duration
	read                   time.Duration // the snapshot's file, and nothing else
	state, snapshot        int64         // bytes
	peak, ready, later     int64         // bytes of memory of the node that was started again
}

// measureLarge restores a large backup into a new node, and starts that again. In a tenth of it, it looks for a rare permission.
func measureLarge(ctx context.Context, s settings) error {
	programs := s.programs()
	oldest := programs[len(programs)-1] // whose backups all can read
	progress("making backups of %d and %d grants", s.grants, s.grants/10)
	large, err := makeBackup(ctx, oldest, s.grants)
	if err != nil {
		return err
	}
	small, err := makeBackup(ctx, oldest, s.grants/10)
	if err != nil {
		return err
	}
	runs := make([]largeRun, len(programs))
	for i, program := range programs {
		progress("a large state in %s", program.remit)
		if err := runs[i].restoreAndRestart(ctx, program, large); err != nil {
			return fmt.Errorf("%s: %w", program.remit, err)
		}
	}
	if err := measureRare(ctx, s, small, runs); err != nil {
		return err
	}
	fmt.Printf("One node with %d grants, ten for each principal. The backup comes from another cluster. Memory is what the system counts for the process (RSS).\n\n", s.grants)
	row := func(what, wanted string, of func(largeRun) string) []string {
		cells := []string{what}
		for _, run := range runs {
			cells = append(cells, of(run))
		}
		return append(cells, wanted)
	}
	table(s.headings(""), [][]string{
		row("remit snapshot restore", "40 s", func(r largeRun) string { return seconds(r.restore) }),
		row("ready after a restart", "8 s", func(r largeRun) string { return seconds(r.restart) }),
		row("to read the snapshot's file alone", "", func(r largeRun) string { return seconds(r.read) }),
		row("the snapshot's file", "", func(r largeRun) string { return gib(r.snapshot) }),
		row("data, as the node counts it", "", func(r largeRun) string { return gib(r.state) }),
		row("most memory while it starts", "", func(r largeRun) string { return gib(r.peak) }),
		row("memory when it is ready", "", func(r largeRun) string { return gib(r.ready) }),
		row(fmt.Sprintf("memory %s later", s.settle), "2.5 GiB", func(r largeRun) string { return gib(r.later) }),
		row(fmt.Sprintf("all %d who have a rare permission, among %d grants", rareHolders, s.grants/10), "50 ms", func(r largeRun) string { return ms(r.rare) }),
	})
	return nil
}

// makeBackup returns the file of a backup with so many grants. The last few are of the rare permission.
func makeBackup(ctx context.Context, s settings, grants int) (file string, err error) {
	c, err := formCluster(ctx, s, fleet{voters: 1})
	if err != nil {
		return "", err
	}
	defer c.end()
	n, file := c.nodes[0], filepath.Join(s.dir, fmt.Sprint(grants, ".remit"))
	for _, command := range [][]string{
		{"permission", "create", rarePermission}, {"role", "create", role, "--permission", permission}, {"snapshot", "save", file},
	} {
		if _, err := n.CLI(ctx, command...); err != nil {
			return "", err
		}
	}
	me, err := n.Organisations().WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
	if err != nil {
		return "", err
	}
	organisation := me.GetOrganisation().GetId()
	rare := func(yield func(principal, uri string) bool) {
		for i := 0; i < rareHolders && yield(fmt.Sprint("archivist_", i), "/workspace/999/trash"); i++ {
		}
	}
	if err := fixture.Populate(file, organisation, project, rarePermission, rare); err != nil {
		return "", err
	}
	return file, fixture.Populate(file, organisation, project, role, documents(grants-2*rareHolders)) // the grants of keys count for the quota, too
}

// documents yields grants, ten of each principal. Their resources come in no order.
func documents(count int) iter.Seq2[string, string] {
	return func(yield func(principal, uri string) bool) {
		random := rand.New(rand.NewPCG(1, 2))
		for i := range count {
			if !yield(fmt.Sprintf("usr_%07d", i/10), fmt.Sprintf("/workspace/%d%02d/document/%06d", i%10, random.IntN(100), random.IntN(1_000_000))) {
				return
			}
		}
	}
}

func (r *largeRun) restoreAndRestart(ctx context.Context, s settings, backup string) error {
	c, err := formCluster(ctx, s, fleet{voters: 1})
	if err != nil {
		return err
	}
	defer c.end()
	took, _, err := c.run(ctx, "snapshot", "restore", backup, "--yes")
	if err != nil {
		return err
	}
	r.restore = took.elapsed
	n := c.nodes[0]
	snapshot, err := n.awaitSnapshot(ctx)
	if err != nil {
		return err
	}
	n.Kill()
	started := time.Now()
	if r.snapshot, err = readAll(snapshot); err != nil {
		return err
	}
	r.read, started = time.Since(started), time.Now()
	if err := n.StartReady(ctx); err != nil {
		return err
	}
	r.restart, r.ready, r.peak = time.Since(started), n.Memory("VmRSS"), n.Memory("VmHWM")
	if err := harness.Sleep(ctx, s.settle); err != nil {
		return err
	}
	r.later = n.Memory("VmRSS")
	status, err := n.Cluster().GetStatus(ctx, &clusterv1.GetStatusRequest{})
	r.state = int64(status.GetNode().GetStateBytes())
	return err
}

// awaitSnapshot writes until the node has a snapshot of all that it has now, and has cut its log. It returns the file.
func (n *node) awaitSnapshot(ctx context.Context) (file string, err error) {
	status, err := n.Cluster().GetStatus(ctx, &clusterv1.GetStatusRequest{})
	if err != nil {
		return "", err
	}
	// Revokes of what nobody has are entries of the log, and change nothing. There are more of them than stay behind a snapshot.
	err = harness.Each(ctx, 64, 12_000, func(ctx context.Context, i int) error { return n.revoke(ctx, 0, i) })
	if err != nil {
		return "", err
	}
	err = harness.Until(ctx, largePatience, time.Second, "the node has taken no snapshot", func() (bool, error) {
		var revision uint64
		revision, file = n.newestSnapshot()
		return revision > status.GetNode().GetAppliedRevision(), nil
	})
	if err != nil {
		return "", err
	}
	return file, harness.Sleep(ctx, 2*time.Second)
}

func readAll(path string) (bytes int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return io.Copy(io.Discard, file)
}

// measureRare times the search for the rare permission. The programs take turns, because the machine's speed varies more than they differ.
func measureRare(ctx context.Context, s settings, backup string, runs []largeRun) error {
	var nodes []*node
	for _, program := range s.programs() {
		c, err := formCluster(ctx, program, fleet{voters: 1})
		if err != nil {
			return err
		}
		defer c.end()
		if _, err := c.leader.CLI(ctx, "snapshot", "restore", backup, "--yes"); err != nil {
			return err
		}
		nodes = append(nodes, c.leader)
	}
	took := make([]harness.Latencies, len(nodes))
	for range 10*s.rounds + 1 {
		for i, n := range nodes {
			started := time.Now()
			if err := n.findRare(ctx); err != nil {
				return fmt.Errorf("%s: %w", n.Binary, err)
			}
			took[i] = append(took[i], time.Since(started))
		}
	}
	for i := range runs {
		runs[i].rare = took[i].Sorted().At(0.5)
	}
	return nil
}

// findRare asks who has the rare permission anywhere, page after page until all are found.
func (n *node) findRare(ctx context.Context) error {
	request := &accessv1.ListHoldersRequest{ProjectName: project, ResourceUri: "/", IncludeBelow: true, Permission: rarePermission}
	for found := 0; found < rareHolders; {
		page, err := accessv1.NewAccessServiceClient(n).ListHolders(ctx, request)
		if err != nil {
			return err
		}
		next := page.GetPagination().GetNextCursor()
		if found += len(page.GetHolders()); next == "" && found < rareHolders {
			return fmt.Errorf("%d have the rare permission, and the list has %d", rareHolders, found)
		}
		request.Pagination = &paginationv1.PaginationRequest{Cursor: &next}
	}
	return nil
}
