package root

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

// Run runs a command line, and returns the exit code. If the context ends, the command ends.
func Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	root := NewCommand(onlyNeeded(args), stdin, stdout, stderr)
	// If this were nil, cobra would read os.Args.
	root.SetArgs(append([]string{}, args...))
	cmd, err := root.ExecuteContextC(ctx)
	code, isPassedOn := errors.AsType[cli.ExitCode](err)
	switch {
	case isPassedOn:
		return int(code)
	case err == nil:
		return cli.ExitOK
	case errors.Is(err, cli.ErrDenied), errors.Is(err, cli.ErrDisagree), errors.Is(err, cli.ErrUnhealthy), errors.Is(err, cli.ErrDiffers),
		errors.Is(err, cli.ErrMismatches), errors.Is(err, cli.ErrUnmanaged), errors.Is(err, cli.ErrFindings):
		return cli.ExitDenied
	}
	report(cmd.ErrOrStderr(), cmd, err)
	return cli.ExitError
}

// report prints what went wrong and, if it is known, what to do.
func report(stderr io.Writer, cmd *cobra.Command, err error) {
	fmt.Fprintf(stderr, "remit: %s\n", cli.InShellWords(err.Error()))
	var failed *cli.Failure
	var usage *cli.UsageError
	switch {
	case errors.As(err, &failed) && failed.Hint != "":
		for _, hint := range strings.Split(failed.Hint, "\n") {
			fmt.Fprintf(stderr, "hint: %s\n", hint)
		}
	case errors.As(err, &usage):
		fmt.Fprintf(stderr, "hint: run %s --help for usage\n", cmd.CommandPath())
	}
}

// endWithTerminal makes a hangup end a command as Ctrl-C does, so that it removes its temporary files. It may
// come more than once. A node decides for itself, and nohup keeps the others running.
func endWithTerminal(cmd *cobra.Command) {
	if cmd.Name() == "serve" || signal.Ignored(syscall.SIGHUP) {
		return
	}
	ctx, end := context.WithCancel(cmd.Context())
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() {
		<-hangups
		end()
	}()
	cmd.SetContext(ctx)
}
