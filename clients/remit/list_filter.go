package remit

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/index/sqlfilter"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// A Table says how a row of your table becomes a check. In its templates, {column} or {column:type} stands for
// a column's value. The types are text (the default), escaped, int, uuid, bool, decimal and path.
//
// Templates are code, so never build one from user input. To select a tenant, use [Below].
type Table struct {
	// Resource is the row's resource, such as /ws/{workspace_id:int}/doc/{id:uuid}, or {path:path} for a
	// column with the whole path.
	Resource string
	// Parents are the parents of that resource. A row with NULL in a parent's column does not have that parent.
	Parents []string
	// Links are further hops, such as from a comment's document to its folder, with templates at both ends.
	Links []Link
	// Values are the condition values that come from the row, by name, such as "author": "user:{author_id:int}".
	Values map[string]string
}

// A ListFilter selects the rows on which a subject has a permission. Its Postgres, MySQL and SQLite methods
// render it as an SQL condition:
//
//	where, args, err := filter.Postgres("$1")
//	…
//	rows, err := db.QueryContext(ctx, "SELECT title FROM documents WHERE "+where, args...)
type ListFilter struct {
	sqlfilter.Filter
	// Token is the revision token of the data from which it was computed.
	Token string
}

// maxFilterBytes is above the 20 MiB that the largest filter takes.
const maxFilterBytes = 32 << 20

// FilterTooLarge is the reason if a list filter would exceed [MaxValues], or the limits of any filter.
const FilterTooLarge = "FILTER_TOO_LARGE"

// Fixed limits [Client.ListFilter] or [ListPage] to the rows in which a column of the templates has a value,
// such as those of one folder. The filter then leaves out what applies only to other rows, so it is small.
// The value is a string, a number, a bool, a driver.Valuer or a pointer to one of those, and not nil.
func Fixed(column string, value any) QuestionOption {
	return func(o *questionOptions) {
		if o.fixed == nil {
			o.fixed = map[string]any{}
		}
		o.fixed[column] = value
	}
}

// MaxValues makes [Client.ListFilter] fail quickly with [FilterTooLarge] if the filter would have more values.
// Zero means no cap.
func MaxValues(n int) QuestionOption {
	return func(o *questionOptions) { o.maxValues = min(max(n, 0), math.MaxInt32) }
}

// ListFilter returns a filter that selects exactly the rows of a table that checks would allow. [Values]
// supplies the condition values that are the same for all rows. The API key needs the admin role viewer.
//
// A filter grows with the subject's access. For one page of a large tenant, use [ListPage].
func (c *Client) ListFilter(ctx context.Context, who Subject, permission string, table Table, options ...QuestionOption) (ListFilter, error) {
	o := questionOptionsOf(options)
	response, err := c.listFilter(ctx, who, permission, table, nil, o)
	if response.isCandidates {
		return ListFilter{}, filterTooLarge(o.maxValues, "ListPage")
	}
	return response.list, err
}

func filterTooLarge(maxValues int, pageFunction string) *Error {
	return &Error{
		Code: codes.ResourceExhausted, Reason: FilterTooLarge, Metadata: map[string]string{"limit": strconv.Itoa(maxValues), "unit": "values"},
		Message: fmt.Sprintf("the list filter is too large for the cap of %d values: fix a column, or use %s", maxValues, pageFunction),
	}
}

// A filterResponse has a filter in the form that was requested.
type filterResponse struct {
	list   ListFilter
	search SearchFilter
	token  string
	// isCandidates means that the candidates stand in for a filter that is too large. They include rows that are not allowed.
	isCandidates bool
}

// listFilter requests a filter for a search index or, if that is nil, as a tree.
func (c *Client) listFilter(
	ctx context.Context, who Subject, permission string, table Table, index *accessv1.SearchIndex, o *questionOptions,
) (filterResponse, error) {
	if len(o.parents) > 0 { // they can have users' text, which must not be read as a template
		return filterResponse{}, invalidArgument("INVALID_TEMPLATE", "ListFilter does not take the options Parents and Links: set Table.Parents or Table.Links")
	}
	fixed, err := fixedColumns(o.fixed)
	if err != nil {
		return filterResponse{}, err
	}
	request := &accessv1.GetListFilterRequest{
		ProjectName: c.project, Groups: who.Groups, Permission: permission, Below: o.below, Values: o.values,
		ResourceTemplate: table.Resource, ParentTemplates: linkMessages(table.links()), ValueTemplates: table.Values,
		FixedColumns: fixed, MaxValues: int32(o.maxValues), SearchIndex: index,
	}
	request.PrincipalId, request.Everyone, request.Acting = who.fields()
	r, answer := c.reading(o), new(accessv1.GetListFilterResponse)
	r.options = []grpc.CallOption{grpc.MaxCallRecvMsgSize(maxFilterBytes)}
	if err := r.ask(ctx, accessv1.AccessService_GetListFilter_FullMethodName, request, &request.Consistency, &request.Token, answer); err != nil {
		return filterResponse{}, err
	}
	c.noteMapping(ctx, answer.GetHasMapping())
	if index != nil {
		return searchFilterOf(answer)
	}
	tree := answer.Filter
	if answer.TooLarge {
		tree = answer.Candidates
	}
	switch {
	case tree == nil:
		return filterResponse{}, unexpected("it has no filter")
	case len(fixed) > 0 && answer.Candidates == nil: // the filter is that of all rows
		return filterResponse{}, olderNode()
	}
	filter := ListFilter{sqlfilter.Filter{Tree: tree}, answer.Token}
	return filterResponse{list: filter, token: answer.Token, isCandidates: answer.TooLarge}, nil
}

func (t *Table) links() []Link {
	return questionOptionsOf([]QuestionOption{Parents(t.Parents...), Links(t.Links...)}).parents
}

func fixedColumns(values map[string]any) (map[string]string, *Error) {
	texts := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		switch text, isNull, ok := columnText("", values[name]); {
		case isNull:
			const format = "the column %s cannot be fixed to NULL: leave out the templates that use it, and add %[1]s IS NULL to your query"
			return nil, invalidArgument("INVALID_VALUE", format, name).with("name", name)
		case !ok:
			return nil, invalidArgument("INVALID_VALUE", "the column %s cannot be fixed to a %T: pass a string, a number or a bool", name, values[name]).with("name", name)
		default:
			texts[name] = text
		}
	}
	return texts, nil
}
