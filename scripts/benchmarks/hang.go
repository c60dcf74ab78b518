package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureHangs freezes the leader's file system while a client writes through another node.
func measureHangs(ctx context.Context, s settings) error {
	disk := filepath.Join(s.dir, "disk")
	if err := mountNewDisk(disk); err != nil {
		fmt.Printf("Skipped, because mounting a file system requires root on Linux: %v\n\n", err)
		return nil
	}
	var rows []*row
	for _, binary := range s.binaries() {
		rows = append(rows, &row{name: binary, measure: func(ctx context.Context) (metrics, error) { return s.hangLeader(ctx, binary, disk) }})
	}
	return errors.Join(compare(ctx, 0, max(s.rounds/2, 1), rows), execute("umount", disk))
}

// hangLeader starts a cluster whose leader is on the disk, and freezes that.
func (s settings) hangLeader(ctx context.Context, binary, disk string) (_ metrics, err error) {
	c, err := s.startCluster(ctx, layout{binary: binary, voters: 3, firstDisk: disk})
	if err != nil {
		return nil, err
	}
	defer c.stop()
	leader, survivor := c.nodes[0], c.nodes[1]
	if _, err := leader.CLI(ctx, "transfer-leadership", leader.Name); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, execute("fsfreeze", "--unfreeze", disk)) }() // or the node could not exit
	return interrupt(ctx, func() error { return execute("fsfreeze", "--freeze", disk) }, survivor)
}

// mountNewDisk creates a directory with its own file system.
func mountNewDisk(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if err := execute("mkfs.ext4", "-q", dir+".img", "1G"); err != nil {
		return err
	}
	return execute("mount", "-o", "loop", dir+".img", dir)
}

// execute runs a command to its end, even after Ctrl-C: nothing may stay frozen or mounted.
func execute(name string, args ...string) error {
	_, err := harness.Exec(context.Background(), "", name, args...)
	return err
}
