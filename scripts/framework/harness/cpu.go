package harness

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// MachineCPU returns the CPU time that all processes have used since boot.
func MachineCPU() time.Duration {
	return sumTicks("/proc/stat", "cpu ", 0, 1, 2, 5, 6, 7) // user, nice, system, irq, softirq, steal
}

// CPU returns the CPU time that the process has used.
func (p *Process) CPU() time.Duration {
	return sumTicks(fmt.Sprintf("/proc/%d/stat", p.Cmd.Process.Pid), ") ", 11, 12) // utime, stime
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
