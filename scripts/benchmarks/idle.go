package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureIdle compares how much of a processor three nodes use that nobody calls.
func measureIdle(ctx context.Context, s settings) error {
	all := []*contender{{name: "etcd", open: openEtcd}}
	for _, program := range s.programs() {
		all = append(all, &contender{name: program.remit, open: openRemit(program, false)})
	}
	used := map[string][]float64{}
	for round := range max(s.rounds/3, 1) {
		for _, one := range all {
			progress("idle nodes, round %d: %s", round+1, one.name)
			_, end, err := one.open(ctx, s, filepath.Join(s.dir, fmt.Sprint(one.name, round)), 3)
			if err != nil {
				return err
			}
			err = harness.Sleep(ctx, 5*s.slice) // until all is calm
			before, started := childrenCPU(), time.Now()
			if err == nil {
				err = harness.Sleep(ctx, 10*s.slice)
			}
			used[one.name] = append(used[one.name], 100*(childrenCPU()-before).Seconds()/time.Since(started).Seconds())
			end()
			if err != nil {
				return err
			}
		}
		slices.Reverse(all)
	}
	fmt.Printf("The processor time of three nodes that nobody calls, in percent of one processor; medians of %d, and the least and the most.\n\n", len(used[s.remit]))
	var rows [][]string
	for _, name := range slices.Sorted(maps.Keys(used)) {
		rows = append(rows, []string{name, fmt.Sprintf("%.1f %%", median(used[name])), fmt.Sprintf("%.1f to %.1f %%", slices.Min(used[name]), slices.Max(used[name]))})
	}
	table([]string{"", "of one processor", "range"}, rows)
	return nil
}

// childrenCPU returns the processor time of the processes that this one has started and that
// run, 0 where there is no Linux to say it.
func childrenCPU() (used time.Duration) {
	processes, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range processes {
		if process := readProcess(file); process.parent == os.Getpid() {
			used += process.cpu
		}
	}
	return used
}
