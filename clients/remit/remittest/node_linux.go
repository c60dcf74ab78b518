package remittest

import (
	"os/exec"
	"syscall"
)

// killWithParent covers a test binary that panics or times out, and so runs no cleanup.
func killWithParent(command *exec.Cmd) {
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
