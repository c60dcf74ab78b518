package rpc

import (
	"context"

	"google.golang.org/grpc/metadata"

	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

// RequesterOf describes the call that a context belongs to, for the history. It returns nil outside of an authenticated call.
func RequesterOf(ctx context.Context) *nodev1.Requester {
	c, ok := ctx.Value(callKey{}).(*Call)
	if !ok {
		return nil
	}
	requester := &nodev1.Requester{KeyId: c.Caller.ID().String(), KeyName: c.Caller.Name(), Address: peerOf(ctx)}
	if c.Origin != nil { // the call may have been forwarded
		requester.Address = c.Origin.Peer
	}
	if named := metadata.ValueFromIncomingContext(ctx, metadataPeer); len(named) == 1 && isForwarded(ctx) && !c.Op.FromNonMembers {
		requester.Address = named[0]
	}
	requester.Reason, requester.OnBehalfOf, _ = ReasonOf(c.Request)
	return requester
}

// WithCallerAddress returns a context for a call that a handler makes to another member for its caller. RequesterOf names that address.
func WithCallerAddress(ctx context.Context, address string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, metadataPeer, address)
}

// ReadReason completes the request of a stream with the reason in its headers, and validates that. The pipeline does so for other calls.
func ReadReason(ctx context.Context) error { return CallOf(ctx).nameOrigin(ctx) }
