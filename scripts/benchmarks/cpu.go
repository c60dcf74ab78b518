package main

import (
	"syscall"
	"time"
)

// cpu returns the CPU time that the cluster's processes have used.
func (c *cluster) cpu() (used time.Duration) {
	for _, n := range c.nodes {
		used += n.CPU()
	}
	return used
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
