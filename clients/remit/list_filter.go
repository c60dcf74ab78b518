package remit

import (
	"context"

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

// ListFilter returns a filter that selects exactly the rows of a table that checks would allow. [Values]
// supplies the condition values that are the same for all rows. The API key needs the admin role viewer.
func (c *Client) ListFilter(ctx context.Context, who Subject, permission string, table Table, options ...QuestionOption) (ListFilter, error) {
	o := questionOptionsOf(options)
	if len(o.parents) > 0 { // they can have users' text, which must not be read as a template
		return ListFilter{}, &Error{Code: codes.InvalidArgument, Reason: "INVALID_TEMPLATE",
			Message: "ListFilter does not take the options Parents and Links: set Table.Parents or Table.Links"}
	}
	links := questionOptionsOf([]QuestionOption{Parents(table.Parents...), Links(table.Links...)}).parents
	request := &accessv1.GetListFilterRequest{
		ProjectName: c.project, Groups: who.Groups, Permission: permission, Below: o.below, Values: o.values,
		ResourceTemplate: table.Resource, ParentTemplates: linkMessages(links), ValueTemplates: table.Values,
	}
	request.PrincipalId, request.Everyone, request.Acting = who.fields()
	r, answer := c.reading(o), new(accessv1.GetListFilterResponse)
	r.options = []grpc.CallOption{grpc.MaxCallRecvMsgSize(maxFilterBytes)}
	switch err := r.ask(ctx, accessv1.AccessService_GetListFilter_FullMethodName, request, &request.Consistency, &request.Token, answer); {
	case err != nil:
		return ListFilter{}, explainUnknownMethod(err, listFiltersUnsupported)
	case answer.Filter == nil:
		return ListFilter{}, unexpected("it has no filter")
	}
	return ListFilter{sqlfilter.Filter{Tree: answer.Filter}, answer.Token}, nil
}
