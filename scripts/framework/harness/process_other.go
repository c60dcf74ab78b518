//go:build !linux

package harness

import "syscall"

// DieWithParent has an effect only on Linux.
func DieWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }
