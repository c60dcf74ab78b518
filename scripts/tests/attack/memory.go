package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// resident returns what a process takes of the machine's memory, in MiB, without the
// pages of files that the kernel may drop.
func resident(process *harness.Process) int { return int(process.Memory("RssAnon") >> 20) }

// growth watches the node's memory, until stop is called, which returns
// by how many MiB it grew at most.
func (n *node) growth(ctx context.Context) (stop func() int, err error) {
	process := n.Process
	before := resident(process)
	if before == 0 {
		return nil, errors.New("/proc does not say what the node takes")
	}
	peak := before
	stopSampling := harness.Load{Pause: 20 * time.Millisecond}.Start(ctx, func(context.Context, int, int) error {
		peak = max(peak, resident(process))
		return nil
	})
	return func() int {
		_, _ = stopSampling() // it fails only with the context
		return peak - before
	}, nil
}

// unread returns how many connections to a port the node holds whose caller has not read
// all, and how many bytes of all such the kernel keeps, also once the node has ended them.
func (n *node) unread(addr string) (connections int, bytes int64, err error) {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return 0, 0, err
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		return 0, 0, err
	}
	table, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", n.Cmd.Process.Pid))
	if err != nil {
		return 0, 0, err
	}
	const established = "01"
	for line := range strings.Lines(string(table)) {
		// number, local address, remote address, state, bytes to send:to read, …
		f := strings.Fields(line)
		if len(f) < 5 || !strings.HasSuffix(f[1], fmt.Sprintf(":%04X", number)) {
			continue
		}
		waiting, _, _ := strings.Cut(f[4], ":")
		size, err := strconv.ParseInt(waiting, 16, 64)
		if err != nil {
			return 0, 0, err
		}
		if bytes += size; size > 0 && f[3] == established {
			connections++
		}
	}
	return connections, bytes, nil
}
