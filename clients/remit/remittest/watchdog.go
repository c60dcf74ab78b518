package remittest

import (
	"log/slog"
	"os/exec"
	"strconv"
)

// watchdogScript waits for the end of its input. It survives the signals that a terminal sends to all of a test's processes.
const watchdogScript = `trap '' INT HUP TERM; read -r _; kill -KILL "$1"; rm -rf "$2"`

// endWithThisProcess covers a test binary that panics, times out or is killed, and so runs no cleanup. A parent death
// signal would exist only on Linux, and fire as soon as the thread that started the node ends.
func (n *Node) endWithThisProcess() (stop func()) {
	watchdog := exec.Command("/bin/sh", "-c", watchdogScript, "sh", strconv.Itoa(n.process.Pid), n.dir)
	_, err := watchdog.StdinPipe() // the command keeps it open until Wait
	if err == nil {
		err = watchdog.Start()
	}
	if err != nil {
		slog.Warn("remittest: the node will outlive a test binary that is killed, because /bin/sh cannot start", "error", err)
		return func() {}
	}
	return func() {
		_ = watchdog.Process.Kill()
		_ = watchdog.Wait()
	}
}
