package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/remit-io/remit/scripts/framework/checker"
)

const cannotHave = "this run cannot have the faults"

// play is a run from the first node to the report.
func (r run) play(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer fail(nil)
	if r.Isolated { // so that /proc has the numbers by which this program knows its processes
		_ = syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "")
		_ = syscall.Mount("proc", "/proc", "proc", 0, "")
	}
	_ = os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	c, err := newCluster(ctx, r, fail)
	if err != nil {
		return err
	}
	if r.Backup != noBackup {
		if err := c.setUpBackup(ctx); err != nil {
			return err
		}
		defer func() { fail(nil); c.storage.close() }()
	}
	faults, leftOut := c.chosenFaults()
	if len(r.Faults) > 0 && len(leftOut) > 0 {
		return fmt.Errorf("%s %s: see scripts/tests/README.md for what they need", cannotHave, strings.Join(leftOut, ", "))
	}
	c.say("seed %d: %d nodes for %s. Faults that this run cannot have: %v", r.Seed, len(c.members), r.Lasts, leftOut)
	for _, n := range c.nodes {
		background.Go(func() { n.supervise(ctx) })
	}
	if err := c.form(ctx); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	seen, err := c.record(ctx, faults)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return seen.conclude(r.Dir)
}

// record lets clients call during the faults. A cluster that does not recover is a finding, and its record is checked if it has a history.
func (c *cluster) record(ctx context.Context, faults []fault) (*result, error) {
	calling, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	clients.Go(func() { c.clients.Run(calling) })
	err := c.torment(ctx, faults)
	stop()
	clients.Wait()
	if err != nil && !errors.Is(err, errNotWell) || ctx.Err() != nil {
		return nil, errors.Join(err, ctx.Err())
	}
	patience := recoveryTime
	if err != nil {
		patience = commandTime // it has had that time
	}
	finishing, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	record, unfinished := c.clients.Finish(finishing)
	switch {
	case unfinished != nil:
		c.find(recovers, "%v", unfinished)
	case err == nil:
		record.AuditLogs = append(c.auditLogs, c.lastAuditLogs(ctx, record.History)...)
		if c.storage != nil && len(record.History) > 0 {
			if record.Backup, err = c.examineBackup(ctx, record); err != nil {
				c.find(checker.Backups, "%v", err)
			}
		}
	}
	if err := c.checkRotation(); err != nil {
		return nil, err
	}
	record.Upgraded = c.Program.Earlier != ""
	c.mu.Lock()
	defer c.mu.Unlock()
	return &result{record, slices.Clone(c.findings), maps.Clone(c.done), unfinished != nil}, nil
}
