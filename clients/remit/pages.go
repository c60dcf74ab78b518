package remit

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/clients/remit/internal/token"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// A Listing holds all pages of a list.
type Listing[T any] struct {
	Items []T
	// Token is the revision token of the first page. No item is older, so it suits [RequireUnchanged].
	Token string
	// Redacted means that grants on a linked resource are omitted, because the API key cannot read them.
	Redacted bool
}

// The largest pages that a node accepts, in general and for lists that are read at one revision.
const pageSize, snapshotPageSize = 100, 1000

type page[M any] interface {
	*M
	answer
	GetPagination() *paginationv1.PaginationResponse
}

// readPages reads a whole list, from the start again if it expires. The result has at least one page.
func readPages[M any, P page[M]](ctx context.Context, r reading, method string, request proto.Message, size int32) (pages []P, err *Error) {
	for cursor := ""; ; {
		setField(request, "pagination", (&paginationv1.PaginationRequest{Limit: &size, Cursor: new(cursor)}).ProtoReflect())
		next := P(new(M))
		switch err := r.read(ctx, method, request, next); {
		case err != nil && err.Reason == "LIST_EXPIRED" && cursor != "":
			pages, cursor = nil, ""
			continue
		case err != nil:
			return nil, err
		}
		if pages, cursor = append(pages, next), next.GetPagination().GetNextCursor(); cursor == "" {
			return pages, nil
		}
		r.token = cmp.Or(token.Parse(pages[0].GetToken()), r.token) // the next node may lag behind this one
	}
}

// listingOf converts the items of all pages.
func listingOf[P answer, M, T any](pages []P, items func(P) []M, convert func(M) T) (l Listing[T]) {
	for _, p := range pages {
		l.Items, l.Token = append(l.Items, mapSlice(items(p), convert)...), cmp.Or(l.Token, p.GetToken())
		if r, ok := any(p).(interface{ GetRedacted() bool }); ok && r.GetRedacted() {
			l.Redacted = true
		}
	}
	return l
}

func mapSlice[M, T any](all []M, convert func(M) T) (converted []T) {
	for _, m := range all {
		converted = append(converted, convert(m))
	}
	return converted
}

// timeOf returns the zero time for a missing timestamp.
func timeOf(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}
