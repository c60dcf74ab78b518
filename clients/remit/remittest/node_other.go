//go:build !linux

package remittest

import (
	"os/exec"
)

func killWithParent(*exec.Cmd) {}
