// Package cli has what all commands share: arguments and flags, errors with advice, tables and
// JSON, questions, and progress.
package cli

import (
	"errors"
	"fmt"
)

// The exit codes. A script can tell a denied check from a check that failed.
const (
	ExitOK     = 0
	ExitDenied = 1
	ExitError  = 2
)

// An ExitCode is the error of a command that passes on how another program has exited. It is not printed.
type ExitCode int

func (c ExitCode) Error() string { return fmt.Sprint("exit code ", int(c)) }

// ErrDenied is the error of a check whose answer is no.
var ErrDenied = errors.New("denied")

// ErrDisagree is the error of a comparison that found a difference.
var ErrDisagree = errors.New("the nodes do not agree")

// ErrUnhealthy is the error of a look at nodes of which one is not healthy, if it is asked for.
var ErrUnhealthy = errors.New("a node is unhealthy")

// ErrMismatches is the error of a comparison with another system that answers otherwise.
var ErrMismatches = errors.New("remit and the other system disagree")

// ErrUnmanaged is the error of a check that has found access which no row and no file accounts for.
var ErrUnmanaged = errors.New("there is unmanaged access")

// ErrFindings is the error of remit lint if it has found anything.
var ErrFindings = errors.New("there are findings")

// ErrDiffers is the error of a comparison with a file that says something else.
var ErrDiffers = errors.New("the policy file does not match")
