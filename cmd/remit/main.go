// Command remit runs a node of the permissions service and is its command line.
package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"google.golang.org/grpc/grpclog"

	"github.com/remit-io/remit/internal/cli/profiling"
	_ "github.com/remit-io/remit/internal/cli/startup" // postpones the first garbage collection
	"github.com/remit-io/remit/internal/command/root"
)

// sameSignal is how long a second signal means no more than the first: timeout, for one, sends each twice.
const sameSignal = time.Second

func main() {
	profiling.StopHeapSampling()
	// gRPC would write its own log to stderr. What matters comes back as errors of calls.
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The first signal asks the program to end. A later one ends it at once.
	context.AfterFunc(ctx, func() { time.AfterFunc(sameSignal, stop) })
	os.Exit(root.Run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
