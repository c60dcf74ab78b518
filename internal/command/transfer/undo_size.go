package transfer

import (
	"cmp"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

const (
	callBytes, chunkBytes = fsm.HistoryCallBytes, fsm.HistoryChunkBytes
	// maxSortedRights is up to how many different roles and permissions a node sorts the grants of a call, which compresses them better.
	maxSortedRights = 256
)

// checkUndoSize warns if the import may not fit into the history, which undo reads, and asks at a terminal. It reports whether it fits.
func (o *options) checkUndoSize(c *api.Connection, cmd *cobra.Command, definitions [][]*changesv1.Change, entries []entry) (fits bool, err error) {
	size := historyBytes(c.Project, entries) + chunkBytes
	for _, changes := range definitions {
		size += int64(callBytes + 4*proto.Size(&changesv1.ApplyRequest{Changes: changes})) // the history has ids beside the names
	}
	if size <= fsm.MinHistoryBytes {
		return true, nil
	}
	limit, err := c.HistoryLimit(cmd.Context())
	if err != nil || size <= limit {
		return err == nil, err
	}
	cmd.PrintErrf("warning: this import is too large to undo: its changes take up to %s of history, and the cluster keeps %s; it also evicts older changes\n",
		cli.ByteSize(uint64(size)), cli.ByteSize(uint64(limit)))
	api.HintAtHistoryLimit(cmd, size)
	if o.dryRun || !cli.IsTerminal(cmd.InOrStdin()) {
		return false, nil
	}
	confirm := cli.Confirmation{Yes: o.confirm.Yes, Verb: "import"}
	return false, confirm.Agree(cmd, "Import it anyway?", "this import is too large to undo")
}

// historyBytes estimates how much history the entries take if each of them changes something. It encodes them as a node does, call by call.
// That takes a second of CPU time for a million entries, so it uses all cores.
func historyBytes(project string, entries []entry) int64 {
	calls := make(chan []entry)
	var total atomic.Int64
	var workers sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), 1+len(entries)/maxChanges) {
		workers.Go(func() { total.Add(historyBytesOfCalls(project, calls)) })
	}
	for len(entries) > 0 {
		n := alike(entries[:min(len(entries), maxChanges)])
		calls <- entries[:n]
		entries = entries[n:]
	}
	close(calls)
	workers.Wait()
	return total.Load() + total.Load()/32 // a call that is too large is split, and its parts compress a little worse
}

func historyBytesOfCalls(project string, calls <-chan []entry) (bytes int64) {
	var changes []fsm.Change
	var sorted []*entry // pointers, which sort faster
	for call := range calls {
		sorted, changes = sorted[:0], changes[:0]
		for i := range call {
			sorted = append(sorted, &call[i])
		}
		sortAsRecorded(sorted)
		for _, e := range sorted {
			changes = append(changes, e.asRecorded(project))
		}
		bytes += int64(callBytes + fsm.HistoryBytesOf(changes))
	}
	return bytes
}

// sortAsRecorded puts the entries of one call in the order in which the history has them.
func sortAsRecorded(call []*entry) {
	if call[0].group != "" {
		slices.SortStableFunc(call, func(a, b *entry) int { return cmp.Or(cmp.Compare(a.group, b.group), a.until.Compare(b.until)) })
		return
	}
	if slices.ContainsFunc(call, func(e *entry) bool { return e.principal == "" }) { // links keep their order
		return
	}
	rights := map[entry]bool{}
	for i, e := range call {
		if i == 0 || e.role != call[i-1].role || e.permission != call[i-1].permission || e.revoked != call[i-1].revoked {
			rights[entry{role: e.role, permission: e.permission, revoked: e.revoked}] = true
		}
	}
	if len(rights) <= maxSortedRights {
		slices.SortFunc(call, func(a, b *entry) int {
			return cmp.Or(cmp.Compare(a.principal, b.principal), cmp.Compare(a.resource, b.resource))
		})
	}
}

// asRecorded returns a change that takes as many bytes in the history as that of the entry.
func (e entry) asRecorded(project string) fsm.Change {
	c := fsm.Change{
		Action: fsm.Granted, Type: fsm.TypeGrant, Scope: fsm.Scope{Project: fsm.ID{1}}, ProjectName: project,
		Grant: fsm.Grant{Principal: e.principal, URI: e.resource}, Content: fsm.Content{Name: e.group, Until: inMilliseconds(e.until)},
	}
	if e.revoked && e.until.IsZero() {
		c.Action, c.Until = fsm.Revoked, inMilliseconds(e.stored)
	} else {
		c.Before.Until = inMilliseconds(e.stored)
	}
	if e.parent != "" {
		c.Action, c.Type, c.Parent = fsm.Linked, fsm.TypeLink, e.parent
	} else if e.name != "" {
		c.Action, c.Type, c.Name, c.Before.Name = fsm.Updated, fsm.TypeDisplayName, e.name, e.name // it may replace one as long
	}
	if e.limits != nil { // the history has them where a grant has its role and permission
		e.role, e.permission = e.limits.upTo, e.limits.holdersOf
	}
	if e.role != "" {
		c.Grant.Roles = []*fsm.Role{{Name: e.role}}
	}
	if e.permission != "" {
		c.Grant.Permissions = []*fsm.Permission{{Name: e.permission}}
	}
	return c
}

func inMilliseconds(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
