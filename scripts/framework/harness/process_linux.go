package harness

import "syscall"

// DieWithParent makes the kernel kill a process when the thread that started it exits, for whatever reason.
func DieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
