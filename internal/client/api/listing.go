package api

import (
	"context"
	"math"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// A Listing has the flags of a command that lists something.
type Listing struct {
	Paging
	Freshness
	// Searched is what --search looks at, such as "role's name". Without it, the command has no such flag.
	Searched string
	search   string
}

// AddFlags gives a command the flags.
func (l *Listing) AddFlags(cmd *cobra.Command) {
	l.Paging.AddFlags(cmd)
	l.Freshness.AddFlags(cmd)
	if l.Searched != "" {
		cmd.Flags().StringVar(&l.search, "search", "", "list only names that contain this `text` (case-insensitive)")
	}
}

// A page is the response of a call that lists. Its first field has the rows.
type page interface {
	proto.Message
	GetPagination() *paginationv1.PaginationResponse
}

// Collect reads the part of a list that the flags ask for, and sets their fields in the request. The response has the repeated fields
// of all pages, the token and type caveats of the last one, and the cursor of the next. It is redacted, or incomplete, if any page is.
// After an error, it has the pages before it.
func Collect[Q proto.Message, R page](ctx context.Context, l *Listing, call Method[Q, R], request Q) (R, error) {
	if l.Consistency != 0 {
		setField(request, "consistency", protoreflect.ValueOfEnum(l.Consistency.Number()))
		setField(request, "token", protoreflect.ValueOfString(l.Token))
	}
	if l.search != "" {
		setField(request, "search", protoreflect.ValueOfString(l.search))
	}
	all := (*new(R)).ProtoReflect().New().Interface().(R)
	next, err := l.EachKept(func() { proto.Reset(all) }, func(part *paginationv1.PaginationRequest) (int, *paginationv1.PaginationResponse, error) {
		setField(request, "pagination", protoreflect.ValueOfMessage(part.ProtoReflect()))
		response, err := call(ctx, request)
		if err != nil {
			return 0, nil, err
		}
		return appendPage(all.ProtoReflect(), response.ProtoReflect()), response.GetPagination(), nil
	})
	if err == nil {
		setField(all, "pagination", protoreflect.ValueOfMessage(next.ProtoReflect()))
	}
	return all, err
}

// First is the listing of so many rows.
func First(rows int) *Listing { return &Listing{Paging: Paging{Limit: rows}} }

// All is the listing of all rows.
func All() *Listing { return First(math.MaxInt) }

func setField(m proto.Message, name protoreflect.Name, value protoreflect.Value) {
	m.ProtoReflect().Set(m.ProtoReflect().Descriptor().Fields().ByName(name), value)
}

// appendPage returns how many rows it has added.
func appendPage(all, page protoreflect.Message) int {
	page.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		if slices.Contains([]protoreflect.Name{"token", "omitted", "type_error", "principal_prefix"}, field.Name()) ||
			slices.Contains([]protoreflect.Name{"redacted", "incomplete", "names_hidden", "depends_on_parents"}, field.Name()) && value.Interface() == true {
			all.Set(field, value)
		}
		for i := 0; field.IsList() && i < value.List().Len(); i++ {
			all.Mutable(field).List().Append(value.List().Get(i))
		}
		return true
	})
	rows := rowsOf(page).Len()
	if links, ok := page.Interface().(*accessv1.ListLinksResponse); ok {
		rows += len(links.GetLimitedLinks())
	}
	return rows
}

// Items returns the rows of a page. T is string, or a message type or an interface that it implements.
func Items[T any](response page) []T {
	rows := rowsOf(response.ProtoReflect())
	items := make([]T, rows.Len())
	for i := range items {
		item := rows.Get(i).Interface()
		if message, ok := item.(protoreflect.Message); ok {
			item = message.Interface()
		}
		items[i] = item.(T)
	}
	return items
}

func rowsOf(page protoreflect.Message) protoreflect.List {
	return page.Get(page.Descriptor().Fields().Get(0)).List()
}
