package local

import (
	"context"
	"net/http"
	"sync/atomic"

	"google.golang.org/grpc/metadata"
)

// An outgoingContext remembers its metadata, which gRPC hands out only as a copy.
type outgoingContext struct {
	context.Context
	md metadata.MD
}

// NewOutgoingContext is metadata.NewOutgoingContext for metadata that has lowercase keys and never changes.
func NewOutgoingContext(ctx context.Context, md metadata.MD) context.Context {
	return &outgoingContext{metadata.NewOutgoingContext(ctx, md), md}
}

// Incoming returns the context for the handler of a call: the outgoing metadata is its incoming metadata.
func Incoming(ctx context.Context) context.Context {
	if c, ok := ctx.(*outgoingContext); ok { // a derived context may have other metadata
		return metadata.NewIncomingContext(c.Context, c.md)
	}
	sent, _ := metadata.FromOutgoingContext(ctx)
	return metadata.NewIncomingContext(ctx, sent)
}

// A requestContext is that of an HTTP request, with room for one cleanup.
type requestContext struct {
	context.Context
	cleanup atomic.Pointer[func()]
}

type requestKey struct{}

// Value implements context.Context.
func (c *requestContext) Value(key any) any {
	if key == (requestKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// ended fills the room once the handler has returned.
var ended = new(func())

// WithCleanup makes AfterRequest cheap for the requests of a handler.
func WithCleanup(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := &requestContext{Context: r.Context()}
		defer func() {
			if cleanup := ctx.cleanup.Swap(ended); cleanup != nil {
				(*cleanup)()
			}
		}()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// AfterRequest runs cleanup when a request is over. Below WithCleanup, the first one is deferred. Any other waits for the context to be
// done, which costs a channel, a map and a goroutine.
func AfterRequest(ctx context.Context, cleanup func()) {
	if c, ok := ctx.Value(requestKey{}).(*requestContext); !ok || !c.cleanup.CompareAndSwap(nil, &cleanup) {
		context.AfterFunc(ctx, cleanup)
	}
}
