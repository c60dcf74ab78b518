package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

const (
	// interruptTimeout is how long the application has after Ctrl-C, which it gets from the terminal. An earlier SIGTERM would cut its cleanup short.
	interruptTimeout = 3 * time.Second
	// stopTimeout is how long it has after SIGTERM, before it is killed.
	stopTimeout = 10 * time.Second
)

// clusterVariables would make the application, or a command that it runs, reach another cluster or its database.
var clusterVariables = []string{
	"REMIT_ADDR", "REMIT_URL", "REMIT_KEY", "REMIT_KEY_FILE", "REMIT_PROJECT", "REMIT_TLS", "REMIT_TLS_CA", "REMIT_INSECURE",
	"REMIT_CONFIG", "REMIT_ROOT_KEY", "REMIT_ROOT_KEY_FILE", "REMIT_DATABASE", "REMIT_DATABASE_FILE", "REMIT_MAPPING_SCHEMA",
}

func environment(inherited, settings []string) []string {
	kept := slices.DeleteFunc(slices.Clone(inherited), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(clusterVariables, name)
	})
	return append(kept, settings...)
}

// findApplication fails before anything is started for a command that cannot run.
func findApplication(args []string) error {
	if len(args) == 0 {
		return nil
	}
	if _, err := exec.LookPath(args[0]); err != nil {
		return &cli.Failure{
			Message: fmt.Sprintf("cannot run %q: %v", args[0], errors.Unwrap(err)),
			Hint:    "after --, name a binary and its arguments; for a shell's syntax, use -- sh -c 'COMMAND'",
		}
	}
	return nil
}

// An application is the developer's running command.
type application struct {
	// target is its process ID, or the negative one of its process group.
	target int
	// exited is closed once the command itself has exited. Its children can take longer.
	exited chan struct{}
}

// runApplication returns when the application has exited, with its exit code. An interrupted test run must not pass for a success.
//
// In a terminal, it stays in this process group, so that it can read from it, and Ctrl-C reaches all its children. Otherwise it gets a group
// of its own, so that this process can signal them.
func runApplication(ctx context.Context, cmd *cobra.Command, args, settings []string) error {
	isInTerminal := cli.IsTerminal(cmd.InOrStdin())
	command := exec.CommandContext(context.WithoutCancel(ctx), args[0], args[1:]...)
	command.Env = environment(os.Environ(), settings)
	command.Stdin = cmd.InOrStdin()
	command.Stdout = cmd.OutOrStdout()
	command.Stderr = cmd.ErrOrStderr()
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: !isInTerminal}
	watchdog, stopWatchdog := startWatchdog(ctx)
	defer stopWatchdog()
	if err := command.Start(); err != nil {
		return fmt.Errorf("cannot run %q: %w", args[0], err)
	}
	a := application{target: command.Process.Pid, exited: make(chan struct{})}
	if !isInTerminal {
		a.target = -a.target
	}
	fmt.Fprintln(watchdog, a.target)
	var err error
	go func() {
		err = command.Wait()
		close(a.exited)
	}()

	select {
	case <-a.exited:
	case <-ctx.Done():
	}
	if isInTerminal {
		select {
		case <-a.exited:
			return exitCode(err)
		case <-time.After(interruptTimeout):
		}
	}
	a.stop()
	<-a.exited
	return exitCode(err)
}

// stop also ends the children that a wrapper such as npm leaves behind. Kill fails once no process is left.
func (a application) stop() {
	deadline := time.Now().Add(stopTimeout)
	err := syscall.Kill(a.target, syscall.SIGTERM)
	for err == nil && time.Now().Before(deadline) {
		time.Sleep(20 * time.Millisecond)
		err = syscall.Kill(a.target, 0)
	}
	if err == nil {
		_ = syscall.Kill(a.target, syscall.SIGKILL)
	}
}

// watchdogScript reads the application's target, and stops it once the input is closed. That happens even if this process is killed.
const watchdogScript = `read -r target || exit; read -r rest; kill -s TERM -- "$target"`

// startWatchdog returns that script's input. On a system without a shell, the application runs without one.
func startWatchdog(ctx context.Context) (input io.Writer, stop func()) {
	watchdog := exec.CommandContext(context.WithoutCancel(ctx), "/bin/sh", "-c", watchdogScript)
	watchdog.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := watchdog.StdinPipe()
	if err == nil {
		err = watchdog.Start()
	}
	if err != nil {
		return io.Discard, func() {}
	}
	return input, func() {
		_ = watchdog.Process.Kill()
		_ = watchdog.Wait()
	}
}

func exitCode(err error) error {
	exit, hasExited := errors.AsType[*exec.ExitError](err)
	if !hasExited {
		return err
	}
	if status, isKnown := exit.Sys().(syscall.WaitStatus); isKnown && status.Signaled() {
		const bySignal = 128 // as shells report it
		return cli.ExitCode(bySignal + int(status.Signal()))
	}
	return cli.ExitCode(exit.ExitCode())
}
