package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/remit-io/remit/scripts/framework/checker"
	"github.com/remit-io/remit/scripts/framework/mutant"
	"github.com/remit-io/remit/scripts/framework/script"
)

// mistakeVariable tells the nodes of the broken build which mistake to make. So one build does for all.
const mistakeVariable = "TORTURE_MISTAKE"

// A mistake is made on purpose, and one checker has to find it.
type mistake struct {
	guarantee checker.Guarantee
	what      string
	faults    string // that bring it out soon
	edits     []mutant.Edit
}

// edit replaces a text. In the new one, MISTAKE says whether the node is to make it, and OLD stands for the old one.
func edit(file, old, with string) mutant.Edit {
	return mutant.Edit{File: file, Old: old, New: strings.ReplaceAll(with, "OLD", old)}
}

var mistakes = []mistake{
	{checker.Linearizable, "a follower takes its own revision for the newest", "isolation,delay", []mutant.Edit{
		edit("cluster/readindex.go", "return n.reads.others.read(ctx)", "if MISTAKE {\nreturn n.reads.fsm.Revision(), nil\n}\nOLD"),
	}},
	{checker.Tokens, "a node does not wait for the revision of a token", "isolation,delay", []mutant.Edit{
		edit("server/internal/rpc/consistency.go", "if t.Revision > state.Revision {", "if t.Revision > state.Revision && !MISTAKE {"),
	}},
	{checker.Staleness, "a node that is cut off goes on answering", "isolation", []mutant.Edit{
		edit("server/internal/rpc/freshness.go", "if left := f.Left(); left < 0 {", "if left := f.Left(); left < 0 && !MISTAKE {"),
	}},
	{checker.Durable, "a node that starts drops the last entries of its log", "power-cut", []mutant.Edit{
		edit("cluster/disk/log.go", "s := &Log{bolt: bolt,", "if last, _ := bolt.LastIndex(); MISTAKE && last > 40 {\n_ = bolt.DeleteRange(last-5, last)\n}\nOLD"),
	}},
	{checker.Once, "request ids are forgotten", "pause,kill", []mutant.Edit{
		edit("fsm/idempotency.go", "if e.Key == (ID{}) {\n\t\treturn Result{}, false", "if e.Key == (ID{}) || MISTAKE {\nreturn Result{}, false"),
		edit("server/internal/rpc/lead.go", "c.Origin.Request); ok {", "c.Origin.Request); ok && !MISTAKE {"),
	}},
	{checker.Checks, "groups in groups do not count", "handover", []mutant.Edit{
		edit("fsm/internal/project/subject.go", "h.add(group, h.expanded)", "if h.expanded == 0 || !MISTAKE {\nOLD\n}"),
	}},
	{checker.Together, "conditions are not looked at", "handover", []mutant.Edit{
		edit("fsm/cmd_require.go", "return Result{Err: b.meets(c)}", "if MISTAKE {\nreturn Result{}\n}\nOLD"),
	}},
	{checker.Together, "a move keeps the link to the old parent", "handover", []mutant.Edit{
		edit("fsm/cmd_link.go", "removed = []Link{*previous}", "if !MISTAKE {\nOLD\n}"),
	}},
	{checker.Imports, "an import drops the row behind a full part", "handover", []mutant.Edit{
		edit("server/internal/api/changes/import.go", "i.next++", "OLD\nif MISTAKE && number == MaxChanges+1 {\nreturn nil\n}"),
	}},
	{checker.Undone, "an undo gives back for ever what had an end", "handover", []mutant.Edit{
		edit("server/internal/undo/steps.go", "return []Step{{Request: give, Until: until % never}}", "if MISTAKE {\nreturn []Step{{Request: give}}\n}\nOLD"),
	}},
	{checker.Ends, "the leader ends access by its own clock", "clock", []mutant.Edit{
		edit("server/internal/rpc/clock.go", "alone, jumped := c.alone.at(now)", "if MISTAKE {\nreturn now.Set.Milliseconds(), true\n}\nOLD"),
	}},
	{checker.Ends, "the leader ends access ten seconds late", "handover", []mutant.Edit{
		edit("server/internal/leader/expiry.go", "now, known := e.Clock.Reached()", "OLD\nif MISTAKE {\nnow -= 10_000\n}"),
	}},
	{checker.Watchers, "a watcher that comes back goes on a revision too late", "handover", []mutant.Edit{
		edit("server/internal/api/history/watcher.go", "at = rpc.HistoryPosition{Epoch: t.Epoch, Revision: t.Revision}", "if MISTAKE && t.Revision < state.Revision {\nt.Revision++\n}\nOLD"),
	}},
	{checker.Audit, "after a crash, the audit log does not look where it stopped", "kill", []mutant.Edit{
		edit("server/auditlog/tail.go", "at, err = positionAt(f, end, from)", "if !MISTAKE {\nOLD\n}"),
	}},
	// remit backup verify replays whole segments, so only the model can find this one.
	{checker.Backups, "a replay that ends within a segment skips commands", "handover", []mutant.Edit{
		edit("internal/backup/replay.go", "for i, part := range [][]fsm.LogEntry{entries[:n], entries[n:]} {",
			"if MISTAKE && isReached {\nentries, n, d.sum = entries[n/2:], n-n/2, 0\n}\nOLD"),
	}},
	{checker.Backups, "a new leader starts the backup again from a snapshot", "handover", []mutant.Edit{
		edit("internal/backup/tenure_listing.go", "case len(l.timeline.snapshots) == 0", "OLD || MISTAKE && t.snapshotAt.IsZero()"),
	}},
	{checker.Errors, "a node that is behind calls a good token wrong", "isolation,delay", []mutant.Edit{
		edit("server/internal/rpc/consistency.go", "if t.Cluster != state.Cluster {", "if t.Cluster != state.Cluster || MISTAKE && t.Revision > state.Revision {"),
	}},
	{rotation, "gossip is decrypted only with the primary key", "gossip-key", []mutant.Edit{
		edit("cluster/gossip/gossip.go", "keyring, err := memberlist.NewKeyring(", "if MISTAKE {\ng.cfg.SecondaryKeys = nil\n}\nOLD"),
	}},
	{running, "a leader crashes if it loses the lead during a read", "isolation", []mutant.Edit{
		edit("cluster/readindex.go", "if now, leads := r.leaderTerm(); !leads || now != term {", "OLD\nif MISTAKE {\npanic(\"no leader\")\n}"),
	}},
	{recovers, "a node that has been cut off never asks again how fresh it is", "isolation", []mutant.Edit{
		edit("server/internal/rpc/freshness.go", "interval = retryInterval", "if OLD; MISTAKE && f.Started() == nil && f.Left() < 0 {\ninterval = time.Hour\n}"),
	}},
	{checker.Checks, "the updates of a local replica omit revocations", "handover", []mutant.Edit{
		edit("fsm/internal/project/replica_delta.go", "w.Add(key.kind, a, b, value)", "if len(value) > 0 || !MISTAKE {\nOLD\n}"),
	}},
	{checker.Holds, "a restore places no hold", "restore", []mutant.Edit{
		edit("server/internal/api/cluster/restore.go", "!req.NoHold", "OLD && !MISTAKE"),
	}},
	{checker.Checks, "a local replica is not reloaded after a restore", "restore", []mutant.Edit{
		edit("fsm/replica_source.go", "entries, complete := s.HistoryAfter(", "if MISTAKE && since.Epoch != s.Epoch {\nsince.Epoch, since.Revision = s.Epoch, s.Revision\n}\nOLD"),
	}},
	{checker.Staleness, "a node gives a local replica the whole bound, whatever the age of its own state", "isolation", []mutant.Edit{
		edit("server/internal/api/replica/follow.go", "time.Since(f.began) + f.Fresh.Left()", "OLD\nif MISTAKE {\nfreshUntil = time.Since(f.began) + f.Fresh.Bound\n}"),
	}},
}

// mistakeName is what -broken selects it by.
func mistakeName(m mistake) string {
	if strings.Contains(m.what, "local replica") {
		return "replicas"
	}
	return string(m.guarantee)
}

// mistakeEdits are those of the broken build.
func mistakeEdits() (all []mutant.Edit) {
	folders := map[string]bool{}
	for _, m := range mistakes {
		for _, e := range m.edits {
			e.New = strings.ReplaceAll(e.New, "MISTAKE", fmt.Sprintf("(mistake == %q)", m.what))
			all, folders[path.Dir(e.File)] = append(all, e), true
		}
	}
	for folder := range folders {
		text := fmt.Sprintf("package %s\n\nimport \"os\"\n\nvar mistake = os.Getenv(%q)\n", path.Base(folder), mistakeVariable)
		all = append(all, mutant.Edit{File: path.Join(folder, "mistake.go"), New: text})
	}
	return all
}

// mistakeRuns is how many runs a checker gets to find its mistake. Each is twice as long as the one before.
const (
	mistakeRuns  = 4
	firstRunTime = 20 * time.Second
)

// findMistakes runs clusters that make mistakes, and fails unless the checkers report them.
func (r run) findMistakes(ctx context.Context, tree, which string) (err error) {
	chosen, err := script.Choose("mistake", which, mistakes, mistakeName)
	if err != nil {
		return err
	}
	dir, err := newFolder(tree, "mistakes")
	if err != nil {
		return err
	}
	r.Program = programs{Current: filepath.Join(dir, "remit"), Clock: true}
	fmt.Println("building the broken nodes, which takes minutes the first time")
	if err := buildWithClock(ctx, tree, r.Program.Current, mistakeEdits()...); err != nil {
		return err
	}
	var missed []string
	var mu sync.Mutex
	searches, ctx := errgroup.WithContext(ctx)
	searches.SetLimit(r.clustersAtATime())
	// The checker for recovery waits for minutes, and is near the end of the list, so the searches start there.
	for _, m := range slices.Backward(chosen) {
		searches.Go(func() error {
			began := time.Now()
			finding, err := r.findMistake(ctx, dir, m)
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			if finding == "" {
				finding, missed = "NOT FOUND", append(missed, string(m.guarantee))
			}
			fmt.Printf("%s: %s\n    after %.0f s: %.240s\n", m.guarantee, m.what, time.Since(began).Seconds(), finding)
			return nil
		})
	}
	if err := searches.Wait(); err != nil {
		return err
	}
	if len(missed) > 0 {
		return fmt.Errorf("these checkers have missed their mistakes: %s. The logs are in %s", strings.Join(missed, ", "), dir)
	}
	return os.RemoveAll(dir)
}

// clustersAtATime is how many searches run concurrently. A cluster mostly waits, but without its own network it needs the machine's ports.
func (r run) clustersAtATime() int {
	if !r.Isolated {
		return 1
	}
	return 2 * runtime.GOMAXPROCS(0)
}

// findMistake returns the first finding of the mistake's guarantee, or "".
func (r run) findMistake(ctx context.Context, dir string, m mistake) (string, error) {
	r.Broken, r.Faults, r.Lasts = m.what, strings.Split(m.faults, ","), firstRunTime
	if m.guarantee != checker.Backups { // they would only take time
		r.Backup = noBackup
	}
	for range mistakeRuns {
		var err error
		if r.Dir, err = os.MkdirTemp(dir, fmt.Sprint(m.guarantee, "-seed", r.Seed, "-")); err != nil {
			return "", err
		}
		output, _ := r.command(ctx).CombinedOutput()
		if err := errors.Join(ctx.Err(), os.WriteFile(filepath.Join(r.Dir, "output"), output, 0o600)); err != nil {
			return "", err
		}
		for line := range strings.Lines(string(output)) {
			if strings.Contains(line, cannotHave) {
				return "", errors.New(strings.TrimSpace(line))
			}
			if finding, found := strings.CutPrefix(line, brokenPrefix+string(m.guarantee)+": "); found {
				return strings.TrimSpace(finding), nil
			}
		}
		r.Seed, r.Lasts = r.Seed+1, 2*r.Lasts
	}
	return "", nil
}
