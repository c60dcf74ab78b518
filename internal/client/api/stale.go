package api

import (
	"context"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/proto/reason"
)

const mappingStale = "MAPPING_STALE"

// IsStale reports whether a node has rejected a decision, because a mapping is beyond its lag bound.
func IsStale(err error) bool { return reason.Of(err) == mappingStale }

// AddAllowStaleFlag is for a command that shows decisions. The flag has no environment variable, so that no script inherits it.
func (c *Connection) AddAllowStaleFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.allowsStale, "allow-stale", false,
		"respond even during a hold, or beyond a mapping's lag bound, although revocations may be missing; needs an owner's or cluster key")
}

func allowingStale(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "remit-allow-stale", "true")
}

// interceptAllowingStale is for the SDK's connections, which drop the metadata of their caller's context.
func interceptAllowingStale(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	return invoke(allowingStale(ctx), method, req, reply, conn, options...)
}
