package node

import (
	"context"
	"path/filepath"
	"time"

	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/internal/wait"
)

// usageInterval is how often the node writes what it counted of the usage, and what it compared.
const usageInterval = 15 * time.Minute

func (n *Node) usageFile() string { return filepath.Join(n.cfg.DataDir, "usage") }

func (n *Node) comparisonsFile() string { return filepath.Join(n.cfg.DataDir, "comparisons") }

// loadUsage reads what the node has written. The file of comparisons then says that the node runs: if it still says so
// when the next one starts, the last comparisons are lost.
func (n *Node) loadUsage(s *server.Server) {
	n.warnIf(s.LoadUsage(n.usageFile()), "cannot load the saved usage stats, so they are lost")
	n.warnIf(s.LoadComparisons(n.comparisonsFile()), "cannot load the saved check comparisons, so they are lost")
	n.warnIf(s.SaveComparisons(n.comparisonsFile(), false), "cannot save the check comparisons")
}

// keepUsage writes what the node has counted, now and then and when it ends.
func (n *Node) keepUsage(ctx context.Context) {
	for ended := false; !ended; {
		ended = !wait.Sleep(ctx, usageInterval)
		n.warnIf(n.server.Load().SaveUsage(n.usageFile()), "cannot save the usage stats")
		n.warnIf(n.server.Load().SaveComparisons(n.comparisonsFile(), ended), "cannot save the check comparisons")
	}
}

// noteMembers looks often, because a disposable replica may stay for only seconds.
func (n *Node) noteMembers(ctx context.Context) {
	for range wait.Every(ctx, time.Second) {
		n.server.Load().NoteMembers()
	}
}
