package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	// customPermission is what the tenants' roles add to the standard role.
	customPermission = "document.comment"
	// largePatience is how long a node may take to write a large snapshot.
	largePatience = 10 * time.Minute
)

// A populator adds data to an organisation in a backup file.
type populator func(file, organisation string) error

// makeBackup returns a backup file with a data set. It comes from another cluster, so that a node which restores it takes over its history.
// The name identifies the data set among those that -keep has kept.
func (s settings) makeBackup(ctx context.Context, binary, name string, populate populator) (file string, err error) {
	kept := filepath.Join(cmp.Or(s.keep, s.dir), name+".remit")
	if _, err := os.Stat(kept); err == nil {
		return kept, nil
	}
	progress("building a backup")
	c, err := s.startCluster(ctx, layout{binary: binary})
	if err != nil {
		return "", err
	}
	defer c.stop()
	if err := c.leader.CreatePermissions(ctx, customPermission); err != nil {
		return "", err
	}
	file = fmt.Sprint(kept, ".", os.Getpid())
	if _, err := c.leader.CLI(ctx, "snapshot", "save", file); err != nil {
		return "", err
	}
	me, err := c.leader.Organisations().WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
	if err != nil {
		return "", err
	}
	defer debug.FreeOSMemory() // the node needs it next
	if err := populate(file, me.GetOrganisation().GetId()); err != nil {
		return "", err
	}
	return kept, os.Rename(file, kept)
}

// restoreAndRestart restores a backup into a single node, and restarts that from a snapshot in the page cache.
func (c *cluster) restoreAndRestart(ctx context.Context, backup string) (metrics, error) {
	progress("restoring and restarting")
	n := c.leader
	restoring, _, err := c.timeCLI(ctx, "snapshot", "restore", backup, "--yes", "--hold=false")
	if err != nil {
		return nil, err
	}
	snapshot, err := awaitSnapshot(ctx, n)
	if err != nil {
		return nil, err
	}
	n.Kill()
	size, err := readAll(snapshot)
	if err != nil {
		return nil, err
	}
	c.traceHeap()
	started := time.Now()
	if err := n.StartReady(ctx, withoutSnapshots...); err != nil {
		return nil, err
	}
	restarting, peak := time.Since(started), n.Memory("VmHWM")
	status, err := n.Cluster().GetStatus(ctx, &clusterv1.GetStatusRequest{})
	return metrics{
		{"restore, s", restoring}, {"restart, s", restarting.Seconds()}, {"snapshot file, GiB", gib(size)},
		{"data size, GiB", gib(int64(status.GetNode().GetStateBytes()))}, {"peak RSS during startup, GiB", gib(peak)},
	}, err
}

// awaitSnapshot writes until the node has a snapshot of its current data, and has compacted its log. It returns the file.
func awaitSnapshot(ctx context.Context, n *harness.Node) (file string, err error) {
	status, err := n.Cluster().GetStatus(ctx, &clusterv1.GetStatusRequest{})
	if err != nil {
		return "", err
	}
	// Revoking what nobody has adds a log entry, and changes nothing. These are more entries than compaction retains.
	err = harness.Each(ctx, 64, 12_000, func(ctx context.Context, i int) error {
		principal, uri := granted(0, i)
		return n.Revoke(ctx, principal, uri)
	})
	if err != nil {
		return "", err
	}
	err = harness.Until(ctx, largePatience, time.Second, "the node has taken no snapshot", func() (bool, error) {
		newest := status.GetNode().GetAppliedRevision()
		dirs, _ := filepath.Glob(filepath.Join(n.Data, "snapshots", "*-*-*")) // named by term, index and time, with .tmp until complete
		for _, dir := range dirs {
			if index, _ := strconv.ParseUint(strings.Split(filepath.Base(dir), "-")[1], 10, 64); index > newest && filepath.Ext(dir) == "" {
				newest, file = index, filepath.Join(dir, "state.bin")
			}
		}
		return file != "", nil
	})
	if err != nil {
		return "", err
	}
	return file, harness.Sleep(ctx, 2*time.Second)
}

// readAll loads a file into the page cache, and returns its size.
func readAll(path string) (bytes int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return io.Copy(io.Discard, file)
}
