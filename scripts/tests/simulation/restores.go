package main

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/workload"
)

const (
	// restoreEvery is how many schedules there are for one with a restore.
	restoreEvery = 3
	// restoreTime limits the attempts to back up and restore, which faults may keep from working.
	restoreTime = 3 * faultTime
	// releaseTime lets the clients end the hold, and check the restored data.
	releaseTime = 2 * time.Second
)

// backUpAndRestore takes a backup and restores it, during the faults. It has its own random numbers, since it runs beside them.
func (w *world) backUpAndRestore(seed uint64, clients *workload.Workload) {
	random := rand.New(rand.NewPCG(seed, 1))
	ctx, cancel := context.WithTimeout(context.Background(), restoreTime)
	defer cancel()
	insist := func(what string, try func(context.Context, workload.Node) error) {
		for harness.Sleep(ctx, time.Duration(random.Int64N(int64(faultTime/2)))) == nil {
			node := oneOf(random, clients.Nodes...)
			attempt, cancel := context.WithTimeout(ctx, 3*callTimeout)
			err := try(attempt, node)
			cancel()
			if err == nil {
				w.say("%s through %s", what, node.Name)
				return
			}
		}
	}
	insist("backed up", clients.Backup)
	insist("restored", clients.Restore)
	time.Sleep(releaseTime)
}
