package local

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"google.golang.org/grpc/metadata"
)

func TestIncomingHasTheNewestMetadata(t *testing.T) {
	ctx := NewOutgoingContext(metadata.NewIncomingContext(t.Context(), metadata.Pairs("who", "outer")), metadata.Pairs("who", "anna"))
	for ctx, want := range map[context.Context][]string{
		ctx: {"anna"},
		metadata.AppendToOutgoingContext(ctx, "who", "ben"): {"anna", "ben"},
		metadata.NewOutgoingContext(ctx, nil):               nil,
	} {
		if got := metadata.ValueFromIncomingContext(Incoming(ctx), "who"); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEveryCleanupRuns(t *testing.T) {
	for _, panics := range []bool{false, true} {
		ctx, cancel := context.WithCancel(t.Context())
		ran := make(chan struct{}, 4)
		cleanup := func() { ran <- struct{}{} }
		var inner context.Context
		func() {
			defer func() { _ = recover() }()
			WithCleanup(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				inner = r.Context()
				AfterRequest(inner, cleanup)
				AfterRequest(inner, cleanup)
				if len(ran) > 0 {
					t.Error("a cleanup ran during the request")
				}
				if panics {
					panic(http.ErrAbortHandler)
				}
			})).ServeHTTP(nil, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
		}()
		if len(ran) != 1 {
			t.Errorf("%d cleanups ran when the handler ended, want 1", len(ran))
		}
		AfterRequest(inner, cleanup) // late
		AfterRequest(ctx, cleanup)   // without WithCleanup
		cancel()
		for range cap(ran) {
			<-ran
		}
	}
}
