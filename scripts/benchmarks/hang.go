package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureHangs freezes the file system of a leader, under a client that writes through another node.
func measureHangs(ctx context.Context, s settings) error {
	disk, err := newFreezable(filepath.Join(s.dir, "disk"))
	if err != nil {
		fmt.Printf("Not measured, since it needs a file system of its own, and so root on Linux: %v\n", err)
		return nil
	}
	medians, worst := []string{"median"}, []string{"worst"}
	for _, program := range s.programs() {
		var gaps harness.Latencies
		for run := range s.hangs {
			progress("the disk of the leader hangs, %d of %d, with %s", run+1, s.hangs, program.remit)
			gap, err := hangLeader(ctx, program, disk)
			if err != nil {
				return errors.Join(err, disk.remove())
			}
			gaps = append(gaps, gap)
		}
		medians, worst = append(medians, seconds(gaps.Sorted().At(0.5))), append(worst, seconds(gaps.Max()))
	}
	fmt.Printf("Three voters. The file system of the leader is frozen, %d times. One client writes through another node, one write after the other.\n\n", s.hangs)
	table(s.headings("from the last acknowledged write to the next one"), [][]string{append(medians, "4 s"), append(worst, "4 s")})
	return disk.remove()
}

// hangLeader forms a cluster whose leader is on the disk, and returns how long a client waits when that freezes.
func hangLeader(ctx context.Context, s settings, disk freezable) (gap time.Duration, err error) {
	s.firstDisk = string(disk)
	c, err := formCluster(ctx, s, fleet{voters: 3})
	if err != nil {
		return 0, err
	}
	defer c.end()
	leader, survivor := c.nodes[0], c.nodes[1]
	if _, err := leader.CLI(ctx, "transfer-leadership", leader.Name); err != nil {
		return 0, err
	}
	w := watch(ctx, survivor.grant, 0)
	defer w.stop()
	if err := harness.Sleep(ctx, time.Second+rand.N(time.Second)); err != nil {
		return 0, err
	}
	frozen := time.Now()
	if err := execute("fsfreeze", "--freeze", string(disk)); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, execute("fsfreeze", "--unfreeze", string(disk))) }() // or its node could not end
	if err := w.acknowledges(ctx, time.Now()); err != nil {
		return 0, err
	}
	w.stop()
	return w.longest(frozen), nil
}

// A freezable is a folder with a file system of its own.
type freezable string

func newFreezable(folder string) (freezable, error) {
	if err := os.Mkdir(folder, 0o700); err != nil {
		return "", err
	}
	if err := execute("mkfs.ext4", "-q", folder+".img", "1G"); err != nil {
		return "", err
	}
	return freezable(folder), execute("mount", "-o", "loop", folder+".img", folder)
}

func (f freezable) remove() error { return execute("umount", string(f)) }

// execute runs a command to its end, even after Ctrl-C: nothing may stay frozen or mounted.
func execute(name string, args ...string) error {
	_, err := harness.Exec(context.Background(), "", name, args...)
	return err
}
