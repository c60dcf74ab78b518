package dev

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
)

// stopTimeout is how long the application has to exit before it is killed.
const stopTimeout = 10 * time.Second

// clusterVariables would make the application, or a command that it runs, reach another cluster or its database.
var clusterVariables = []string{
	"REMIT_ADDR", "REMIT_URL", "REMIT_KEY", "REMIT_KEY_FILE", "REMIT_PROJECT", "REMIT_TLS", "REMIT_TLS_CA", "REMIT_INSECURE",
	"REMIT_CONFIG", "REMIT_ROOT_KEY", "REMIT_ROOT_KEY_FILE", "REMIT_DATABASE", "REMIT_DATABASE_FILE",
}

func environment(inherited, settings []string) []string {
	kept := slices.DeleteFunc(slices.Clone(inherited), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(clusterVariables, name)
	})
	return append(kept, settings...)
}

// runApplication returns when the application exits, with its exit code. It stays in this process group, so that it can read the terminal.
func runApplication(ctx context.Context, cmd *cobra.Command, args, settings []string) error {
	application := exec.CommandContext(ctx, args[0], args[1:]...)
	application.Env = environment(os.Environ(), settings)
	application.Stdin = cmd.InOrStdin()
	application.Stdout = cmd.OutOrStdout()
	application.Stderr = cmd.ErrOrStderr()
	application.Cancel = func() error { return application.Process.Signal(syscall.SIGTERM) }
	application.WaitDelay = stopTimeout
	err := application.Run()
	if ctx.Err() != nil {
		return nil
	}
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
