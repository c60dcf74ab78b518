package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

// newPermission is split from customPermission, which every custom role lists.
const newPermission = "document.react"

// measureSplit splits a permission and undoes that, while another client writes and a third verifies checks.
func measureSplit(ctx context.Context, s settings) error {
	backup, err := s.makeBackup(ctx, s.remit, fmt.Sprint("split-", s.tenants, "-", s.grants), func(file, organisation string) error {
		if err := withTenants(s.tenants)(file, organisation); err != nil {
			return err
		}
		return fixture.PopulateDirect(file, organisation, project, customPermission, s.tenants, s.grants)
	})
	if err != nil {
		return err
	}
	c, err := s.startCluster(ctx, layout{flags: []string{"--snapshot-interval", "1s"}})
	if err != nil {
		return err
	}
	defer c.stop()
	if _, err := c.restoreAndRestart(ctx, backup); err != nil {
		return err
	}
	var rows []*row
	var output string
	cli := func(args ...string) (err error) {
		_, output, err = c.timeCLI(ctx, args...)
		return err
	}
	create := []string{"permission", "create", newPermission, "--like", customPermission}
	for _, phase := range []struct {
		name     string
		had, has bool // whether the new permission exists before and after
		run      func() error
	}{
		{"nothing", false, false, func() error { return harness.Sleep(ctx, 50*s.slice) }}, // about as long as the split
		{"dry run", false, false, func() error { return cli(append(create, "--dry-run")...) }},
		{"split", false, true, func() error { return cli(append(create, "-o", "json")...) }},
		{"undo", true, false, func() error {
			revision := regexp.MustCompile(`"revision":\s*"?(\d+)`).FindStringSubmatch(output)
			if revision == nil {
				return fmt.Errorf("the split printed no revision: %s", output)
			}
			return cli("undo", revision[1], "--yes")
		}},
		{"the sweep after it", false, false, func() error { return harness.Sleep(ctx, 5*s.slice) }},
	} {
		progress(phase.name)
		measured, err := s.besideSplit(ctx, c.leader, phase.had, phase.has, phase.run)
		if err != nil {
			return fmt.Errorf("%s: %w", phase.name, err)
		}
		if rows = append(rows, &row{name: phase.name, rounds: []metrics{measured}}); phase.name == "dry run" {
			fmt.Println(output)
		}
	}
	printTable(rows)
	return nil
}

// besideSplit measures the writes of one client while a function runs, and fails if a check is wrong.
func (s settings) besideSplit(ctx context.Context, n *harness.Node, had, has bool, run func() error) (metrics, error) {
	var (
		others                      sync.WaitGroup
		isDone                      atomic.Bool
		latencies                   []time.Duration
		checks                      int
		longestSync                 time.Duration
		writeErr, checkErr, syncErr error
	)
	// These tell a slow step from a slow disk or a garbage collection.
	const applied = "remit_raft_apply_duration_seconds"
	series := []string{applied + "_count", applied + `_bucket{le="0.03"}`, applied + `_bucket{le="0.1"}`, "go_gc_duration_seconds_count"}
	before, err := scrape(ctx, n, series...)
	if err != nil {
		return nil, err
	}
	others.Go(func() {
		for caller, i := newNumber(), 0; writeErr == nil && !isDone.Load(); i++ {
			principal, uri := granted(caller, i)
			started := time.Now()
			writeErr = n.Grant(ctx, principal, uri)
			latencies = append(latencies, time.Since(started))
		}
	})
	others.Go(func() { longestSync, syncErr = probeDisk(ctx, s.dir, &isDone) })
	others.Go(func() {
		exists := had
		for isLast := false; checkErr == nil && !isLast; checks++ {
			isLast = isDone.Load()
			var now bool
			if now, checkErr = verifySplit(ctx, n, checks*7919%s.tenants); checkErr == nil && now != has && (now != exists || isLast) {
				checkErr = fmt.Errorf("the new permission exists: %t, want %t", now, has)
			}
			exists = now
			checkErr = cmp.Or(checkErr, harness.Sleep(ctx, time.Millisecond))
		}
	})
	started := time.Now()
	err = run()
	seconds := time.Since(started).Seconds()
	isDone.Store(true)
	others.Wait()
	if err := errors.Join(err, writeErr, checkErr, syncErr); err != nil || len(latencies) == 0 {
		return nil, cmp.Or(err, errors.New("there was no time for a write"))
	}
	grown, err := scrape(ctx, n, series...)
	if err != nil {
		return nil, err
	}
	for i := range grown {
		grown[i] -= before[i]
	}
	slices.Sort(latencies)
	quick, _ := slices.BinarySearch(latencies, 100*time.Millisecond)
	return metrics{
		{"duration, s", seconds}, {"writes", float64(len(latencies))}, {"median write, ms", milliseconds(latencies[len(latencies)/2])},
		{"99th percentile, ms", milliseconds(latencies[len(latencies)*99/100])}, {"longest write, ms", milliseconds(latencies[len(latencies)-1])},
		{"writes over 100 ms", float64(len(latencies) - quick)}, {"applies over 30 ms", grown[0] - grown[1]}, {"applies over 100 ms", grown[0] - grown[2]},
		{"garbage collections", grown[3]}, {"longest disk sync, ms", milliseconds(longestSync)}, {"verified checks", float64(checks)},
	}, nil
}

// probeDisk syncs a file of its own until it is done, and returns the longest wait. A write that waits as long was stalled by the disk.
func probeDisk(ctx context.Context, dir string, isDone *atomic.Bool) (longest time.Duration, err error) {
	file, err := os.Create(filepath.Join(dir, "probe"))
	if err != nil {
		return 0, err
	}
	for err == nil && !isDone.Load() {
		started := time.Now()
		_, err = file.WriteAt([]byte{1}, 0)
		err = cmp.Or(err, file.Sync())
		longest = max(longest, time.Since(started))
		err = cmp.Or(err, harness.Sleep(ctx, 10*time.Millisecond))
	}
	return longest, errors.Join(err, file.Close())
}

// verifySplit checks both permissions at one revision, for a member of a tenant. The old one must be as the fixture has it, and the new one
// either the same or denied everywhere. It reports which.
func verifySplit(ctx context.Context, n *harness.Node, tenant int) (exists bool, err error) {
	t := fixture.NewTenant(tenant)
	byRole, withoutIt := t.Resources[0], t.Resources[1] // the folders of the member's group, and of another
	stopped := byRole + fixture.StoppedBelow
	request := n.CheckRequest(t.Members[0], byRole, withoutIt, stopped)
	request.Permissions, request.Consistency = []string{customPermission, newPermission}, permissionsv1.Consistency_FULLY_CONSISTENT
	response, err := n.Permissions().Check(ctx, request)
	missing := map[string]int{}
	for _, m := range response.GetMissingPermissions() {
		if missing[m.GetResourceUri()] = len(m.GetMissingPermissions()); len(m.GetMissingPermissions()) == 1 && m.GetMissingPermissions()[0] != newPermission {
			missing[m.GetResourceUri()] = -1
		}
	}
	if err == nil && (missing[byRole] != 0 && missing[byRole] != 1 || missing[withoutIt] != 2 || missing[stopped] != 2) {
		err = fmt.Errorf("a check is wrong: %v", response)
	}
	return missing[byRole] == 0, err
}
