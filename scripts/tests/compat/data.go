package main

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// readAll asks everything with every key, whether it is still valid or not.
func (c *client) readAll(ctx context.Context) (all []answered, err error) {
	for _, key := range c.keys {
		reader := *c
		reader.key, reader.only, reader.said = key, true, maps.Clone(c.said)
		answers, err := reader.replay(ctx, "read")
		if err != nil {
			return nil, err
		}
		all = append(all, answers...)
	}
	return all, nil
}

// compareData reads everything again, and compares it with earlier responses for the same data.
func (c *comparison) compareData(ctx context.Context, place string, caller *client, before []answered) error {
	now, err := caller.readAll(ctx)
	if err == nil {
		c.compareAnswers(place, before, now, true)
	}
	return err
}

// awaitSweep waits until the leader has dropped the deleted roles and permissions that it kept for undo, as it does after a recovery.
func (c *client) awaitSweep(ctx context.Context) error {
	return harness.Until(ctx, patience, 100*time.Millisecond, "deletions from before the recovery can still be undone", func() (bool, error) {
		all, err := c.readAll(ctx)
		return !slices.ContainsFunc(all, func(a answered) bool { return strings.Contains(text(a.answer), `"comes_back":true`) }), err
	})
}

// data opens what the earlier release wrote: its folder, the folder of a node that was killed, and a backup.
func (c *comparison) data(ctx context.Context) error {
	caller, err := c.startSingle(ctx, c.remit, func(n *node) { n.Flags = append(n.Flags, often...) })
	if err != nil {
		return err
	}
	n := caller.node
	if _, err := caller.replay(ctx, "write"); err != nil {
		return err
	}
	err = harness.Until(ctx, patience, 50*time.Millisecond, "there is no snapshot beside the log", func() (bool, error) {
		snapshots, _ := filepath.Glob(filepath.Join(n.Data, "snapshots", "*", "*"))
		return len(snapshots) > 0, nil
	})
	if err != nil {
		return err
	}
	before, err := caller.readAll(ctx)
	if err != nil {
		return err
	}
	page, err := c.firstPage(ctx, caller)
	if err != nil {
		return err
	}
	backup, killed := n.Data+".backup", n.Data+"-killed"
	if err := n.run(ctx, c.remit, "snapshot", "save", backup); err != nil {
		return err
	}
	if err := errors.Join(n.stop(), os.CopyFS(killed, os.DirFS(n.Data))); err != nil {
		return err
	}

	opened := func(place string, waits ...func(context.Context) error) error {
		if err := n.StartReady(ctx); err != nil {
			c.breaks(place, "%v", err)
			return nil
		}
		for _, wait := range waits {
			if err := wait(ctx); err != nil {
				return err
			}
		}
		return c.compareData(ctx, place, caller, before)
	}
	n.Binary = c.today
	if err := opened("a data folder"); err != nil {
		return err
	}
	c.nextPage(ctx, "a data folder", caller, page)
	if err := errors.Join(n.stop(), opened("a data folder, opened again"), n.stop()); err != nil {
		return err
	}

	n.Binary, n.Data = c.remit, killed
	if err := n.StartReady(ctx); err != nil {
		return err
	}
	n.Kill()
	n.Binary = c.today
	if err := errors.Join(opened("the folder of a killed node"), n.stop()); err != nil {
		return err
	}
	if _, err := harness.Exec(ctx, "", c.today, "recover", "--data-dir", killed, "--yes"); err != nil {
		c.breaks("a recovered folder", "%v", err)
	}
	if err := errors.Join(opened("a recovered folder", caller.awaitSweep), n.stop()); err != nil {
		return err
	}

	n.Data += "-restored"
	if err := n.StartReady(ctx); err != nil {
		return err
	}
	if err := n.run(ctx, c.today, "snapshot", "restore", backup, "--yes"); err != nil {
		c.breaks("a restored backup", "%v", err)
	}
	return c.compareData(ctx, "a restored backup", caller, before)
}

const principals = `ListPrincipals {"project_name":"production","pagination":{"limit":2`

// firstPage returns the first page of a list. Its cursor goes into the client's memory.
func (c *comparison) firstPage(ctx context.Context, caller *client) (any, error) {
	answers, err := caller.call(ctx, principals+`}}`)
	if err != nil {
		return nil, err
	}
	return answers[0], nil
}

// nextPage checks that a cursor works that another release gave.
func (c *comparison) nextPage(ctx context.Context, place string, caller *client, first any) {
	c.count(place+", next pages of lists", 1)
	answers, err := caller.call(ctx, principals+`,"cursor":"$pagination.next_cursor"}}`)
	if err != nil {
		c.breaks(place, "the next page of a list: %v", err)
		return
	}
	next, _ := answers[0].(map[string]any)
	if listed, _ := next["principals"].([]any); len(listed) != 2 || text(listed) == text(first.(map[string]any)["principals"]) {
		c.breaks(place, "a list that began at %s does not go on by its cursor: %.300s", c.name, text(next))
	}
}
