package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// machineCPU returns the CPU time that all processes have used since boot.
func machineCPU() time.Duration {
	return sumTicks("/proc/stat", "cpu ", 0, 1, 2, 5, 6, 7) // user, nice, system, irq, softirq, steal
}

// cpu returns the CPU time that the cluster's processes have used.
func (c *cluster) cpu() (used time.Duration) {
	for _, n := range c.nodes {
		used += sumTicks(fmt.Sprintf("/proc/%d/stat", n.Cmd.Process.Pid), ") ", 11, 12) // utime, stime
	}
	return used
}

// sumTicks adds up fields of a file in /proc, which are numbered from a marker. Without Linux, it returns 0.
func sumTicks(file, marker string, numbers ...int) (sum time.Duration) {
	text, _ := os.ReadFile(file)
	_, rest, _ := strings.Cut(string(text), marker)
	fields := strings.Fields(rest)
	for _, number := range numbers {
		if number < len(fields) {
			ticks, _ := strconv.Atoi(fields[number])
			sum += time.Duration(ticks) * 10 * time.Millisecond
		}
	}
	return sum
}

// ownCPU returns the CPU time of this process and its exited children.
func ownCPU() (used time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		if err := syscall.Getrusage(who, &usage); err == nil {
			used += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
		}
	}
	return used
}
