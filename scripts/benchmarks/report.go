package main

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func ms(d time.Duration) string { return fmt.Sprintf("%.2f ms", float64(d)/float64(time.Millisecond)) }

func us(d time.Duration) string { return fmt.Sprintf("%d µs", d.Microseconds()) }

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }

func mib(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }

func gib(bytes int64) string { return fmt.Sprintf("%.2f GiB", float64(bytes)/(1<<30)) }

// target reports a duration that is above its target.
func (s settings) target(what string, got, most time.Duration) {
	if got > most {
		s.missed("%s took %s, and the target is %s", what, seconds(got), seconds(most))
	}
}

// missed reports a missed target. That is no error, because the results depend on the machine.
func (s settings) missed(format string, args ...any) {
	if s.targets {
		fmt.Printf("\n**Target missed:** "+format+".\n\n", args...)
	}
}

// table prints rows under headings, in Markdown.
func table(headings []string, rows [][]string) {
	line := func(cells []string) { fmt.Println("| " + strings.Join(cells, " | ") + " |") }
	line(headings)
	line(slices.Repeat([]string{"---"}, len(headings)))
	for _, row := range rows {
		line(row)
	}
}

func median(of []float64) float64 {
	sorted := slices.Sorted(slices.Values(of))
	middle := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[middle]
	}
	return (sorted[middle-1] + sorted[middle]) / 2
}

// ratio says what a was of b by round: the median, and within what half of the
// rounds lay.
func ratio(a, b []float64) string {
	ratios := make([]float64, len(a))
	for i := range a {
		ratios[i] = a[i] / b[i]
	}
	slices.Sort(ratios)
	if len(ratios) < 4 {
		return fmt.Sprintf("%.2f", median(ratios))
	}
	return fmt.Sprintf("%.2f (%.2f to %.2f)", median(ratios), ratios[len(ratios)/4], ratios[len(ratios)*3/4])
}

// busy returns how much processor time the machine has used since it started, 0
// where there is no Linux to say it.
func busy() time.Duration {
	stat, _ := os.ReadFile("/proc/stat")
	first, _, _ := strings.Cut(string(stat), "\n")
	var hundredths int
	for i, field := range strings.Fields(first) {
		if i == 0 || i == 4 || i == 5 || i > 8 { // the name, idle and waiting, guests (counted as user)
			continue
		}
		n, _ := strconv.Atoi(field)
		hundredths += n
	}
	return time.Duration(hundredths) * 10 * time.Millisecond
}

// cpu returns the processor time that the node's process has used, 0 where there is
// no Linux to say it.
func (n *node) cpu() time.Duration {
	return readProcess(fmt.Sprintf("/proc/%d/stat", n.Cmd.Process.Pid)).cpu
}

// A process is what Linux says of one.
type process struct {
	parent int
	cpu    time.Duration
}

// readProcess reads a process's stat file. If it cannot, all is 0.
func readProcess(file string) process {
	stat, _ := os.ReadFile(file)
	_, behind, _ := strings.Cut(string(stat), ") ") // the name
	fields := strings.Fields(behind)
	if len(fields) < 13 {
		return process{}
	}
	parent, _ := strconv.Atoi(fields[1])
	user, _ := strconv.Atoi(fields[11]) // in hundredths of a second, as the next one
	system, _ := strconv.Atoi(fields[12])
	return process{parent, time.Duration(user+system) * 10 * time.Millisecond}
}

// ownCPU returns the processor time that this process has used, and the processes
// that it started and that have ended.
func ownCPU() time.Duration {
	var used time.Duration
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		if err := syscall.Getrusage(who, &usage); err == nil {
			used += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
		}
	}
	return used
}

// utilisation is the part of the machine's processors that was used.
func utilisation(used, elapsed time.Duration) string {
	if busy() == 0 {
		return "?"
	}
	return fmt.Sprintf("%.0f %%", 100*max(0, used.Seconds())/elapsed.Seconds()/float64(runtime.NumCPU()))
}
