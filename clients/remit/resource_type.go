package remit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// ErrAccessDenied is a denial in [ResourceType.Require]. It is not an [Error], which means that a call failed.
var ErrAccessDenied = errors.New("access denied")

// InvalidRow is the reason if a column of a row does not fit its [ResourceType].
const InvalidRow = "INVALID_ROW"

// A TypedPermission is a permission of one resource type, as remit generate writes it.
type TypedPermission interface {
	comparable
	fmt.Stringer
}

// A ResourceType is a type of a policy file, for rows of type R. Get one from the code that remit generate
// writes. It is safe for concurrent use.
//
// Its methods take the options of the client's, but parents come only from the row and [ExtraParents], and
// [Values] can have only declared request values.
type ResourceType[R any, P TypedPermission] struct {
	declared  TypeDeclaration[R, P]
	parsed    *fsm.ResourceType
	err       *Error // of parsing
	isUnsaved bool
}

// A TypeDeclaration is a resource type as generated code declares it.
type TypeDeclaration[R any, P TypedPermission] struct {
	Name string
	// Table has the kind in every placeholder.
	Table       Table
	Permissions []P
	// RequestValues has the kind of each.
	RequestValues map[string]string
	// Columns returns an int64, a string or a bool for each column, or a pointer to one, which is nil for NULL.
	Columns func(R) map[string]any
}

// NewResourceType is for generated code. Do not call it yourself.
func NewResourceType[R any, P TypedPermission](d TypeDeclaration[R, P]) *ResourceType[R, P] {
	parsed, err := parseType(d.Name, d.Table)
	return &ResourceType[R, P]{declared: d, parsed: parsed, err: err}
}

// RequestValue adds one value to those of earlier options. Generated code has a typed option for each.
func RequestValue(name, text string) QuestionOption {
	return func(o *questionOptions) {
		values := map[string]string{}
		maps.Copy(values, o.values) // the caller owns them
		values[name], o.values = text, values
	}
}

// ExtraParents gives the row of a generated type more parents for one call, such as those of a link that is not
// committed yet. Take them from your rows, never from the request. Restrictions that are not committed do not apply.
func ExtraParents(parents ...string) QuestionOption {
	return func(o *questionOptions) {
		o.extraParents = append(o.extraParents, mapSlice(parents, func(parent string) Link { return Link{Parent: parent} })...)
	}
}

// Unsaved returns the type for checking rows that have no ID yet. The last column of the path gets a random value in
// each call, so the grants of no existing row apply.
func (t *ResourceType[R, P]) Unsaved() *ResourceType[R, P] {
	unsaved := *t
	unsaved.isUnsaved = true
	return &unsaved
}

// Path returns the row's resource, for grants, links and [Below].
func (t *ResourceType[R, P]) Path(row R) (string, error) {
	q, err := t.bind(row, &noOptions)
	if err != nil {
		return "", err
	}
	if _, err := index.ParseURI(q.Resource); err != nil {
		return "", invalidArgument("INVALID_RESOURCE_URI", "%v", err)
	}
	return q.Resource, nil
}

// Check reports whether a subject has a permission on a row. It returns false on error.
func (t *ResourceType[R, P]) Check(ctx context.Context, c *Client, who Subject, permission P, row R, options ...QuestionOption) (bool, error) {
	if len(questionOptionsOf(options).expected) > 0 {
		return single(t.CheckMany(ctx, c, who, permission, []R{row}, options...))
	}
	resource, options, err := t.about(permission, row, options)
	if err != nil {
		return false, err
	}
	return c.Check(ctx, who, permission.String(), resource, options...)
}

// Require is like Check, but a denial is an error that wraps [ErrAccessDenied].
func (t *ResourceType[R, P]) Require(ctx context.Context, c *Client, who Subject, permission P, row R, options ...QuestionOption) error {
	allowed, err := t.Check(ctx, c, who, permission, row, options...)
	return denial(permission.String(), allowed, err)
}

func denial(permission string, allowed bool, err error) error {
	if allowed || err != nil {
		return err
	}
	return fmt.Errorf("%w: %s is required", ErrAccessDenied, permission)
}

// Explain is like Check, but also returns why. The API key needs the admin role viewer.
func (t *ResourceType[R, P]) Explain(ctx context.Context, c *Client, who Subject, permission P, row R, options ...QuestionOption) (ExplainedDecision, error) {
	if c.isShadow(questionOptionsOf(options)) {
		allowed, err := t.Check(ctx, c, who, permission, row, options...)
		return shadowDecision(allowed), err
	}
	resource, options, bindErr := t.about(permission, row, options)
	if bindErr != nil {
		return ExplainedDecision{}, bindErr
	}
	allowed, err := c.Check(ctx, who, permission.String(), resource, options...)
	if err != nil {
		return ExplainedDecision{}, err
	}
	explanation, err := c.Explain(ctx, who, permission.String(), resource, options...)
	if err != nil {
		return unexplainedDecision(allowed, err)
	}
	return explainedDecision(allowed, explanation), nil
}

// CheckMany checks a permission on any number of rows, and returns the results in their order.
func (t *ResourceType[R, P]) CheckMany(ctx context.Context, c *Client, who Subject, permission P, rows []R, options ...QuestionOption) ([]bool, error) {
	return t.checkAll(ctx, c, who, []P{permission}, rows, options)
}

// Permissions checks all permissions of the type on a row, as for the buttons of a page.
func (t *ResourceType[R, P]) Permissions(ctx context.Context, c *Client, who Subject, row R, options ...QuestionOption) (map[P]bool, error) {
	all, err := t.PermissionsMany(ctx, c, who, []R{row}, options...)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// PermissionsMany is like Permissions, for each of the rows. It makes one call for up to 1,000 checks.
func (t *ResourceType[R, P]) PermissionsMany(ctx context.Context, c *Client, who Subject, rows []R, options ...QuestionOption) ([]map[P]bool, error) {
	permissions := t.declared.Permissions
	allowed, err := t.checkAll(ctx, c, who, permissions, rows, options)
	if err != nil {
		return nil, err
	}
	return byRow(permissions, len(rows), allowed), nil
}

func byRow[P comparable](permissions []P, rows int, allowed []bool) []map[P]bool {
	all := make([]map[P]bool, rows)
	for i := range all {
		all[i] = make(map[P]bool, len(permissions))
		for j, permission := range permissions {
			all[i][permission] = allowed[i*len(permissions)+j]
		}
	}
	return all
}

// Who returns who has a permission on a row. The API key needs the admin role viewer.
func (t *ResourceType[R, P]) Who(ctx context.Context, c *Client, permission P, row R, options ...QuestionOption) (Holders, error) {
	resource, options, err := t.about(permission, row, options)
	if err != nil {
		return Holders{}, err
	}
	return c.Who(ctx, resource, permission.String(), options...)
}

// ListFilter returns a filter that selects the rows that checks allow. The API key needs the admin role viewer.
func (t *ResourceType[R, P]) ListFilter(ctx context.Context, c *Client, who Subject, permission P, options ...QuestionOption) (ListFilter, error) {
	if _, err := t.validate([]P{permission}, options); err != nil {
		return ListFilter{}, err
	}
	return c.ListFilter(ctx, who, permission.String(), t.declared.Table, options...)
}

// ListPage returns the next rows that checks allow, like the function [ListPage].
func (t *ResourceType[R, P]) ListPage(ctx context.Context, c *Client, who Subject, permission P, page Page[R], options ...QuestionOption) ([]R, error) {
	if _, err := t.validate([]P{permission}, options); err != nil {
		return nil, err
	}
	return ListPage(ctx, c, who, permission.String(), t.declared.Table, t.declared.Columns, page, options...)
}

// SearchFilter is like ListFilter, for a search index. See [Client.SearchFilter], and [SearchPageOf] for verified hits.
func (t *ResourceType[R, P]) SearchFilter(
	ctx context.Context, c *Client, who Subject, permission P, index SearchIndex, options ...QuestionOption,
) (SearchFilter, error) {
	if _, err := t.validate([]P{permission}, options); err != nil {
		return SearchFilter{}, err
	}
	return c.SearchFilter(ctx, who, permission.String(), t.declared.Table, index, options...)
}

// SearchPageOf is [SearchPage] for a generated type. In a request, use [SearchPageFor].
func SearchPageOf[H any, K comparable, R any, P TypedPermission](
	ctx context.Context, t *ResourceType[R, P], c *Client, who Subject, permission P, search Search[H, K, R], options ...QuestionOption,
) ([]SearchResult[H, R], error) {
	if _, err := t.validate([]P{permission}, options); err != nil {
		return nil, err
	}
	return SearchPage(ctx, c, who, permission.String(), t.declared.Table, t.declared.Columns, search, options...)
}

func (t *ResourceType[R, P]) checkAll(ctx context.Context, c *Client, who Subject, permissions []P, rows []R, options []QuestionOption) ([]bool, error) {
	o := questionOptionsOf(options)
	return c.compare(ctx, o, len(rows)*len(permissions), func(ctx context.Context) ([]bool, error) {
		questions, err := t.questions(who, permissions, rows, options)
		if err != nil {
			return nil, err
		}
		return c.checkMany(ctx, questions, o)
	})
}

func (t *ResourceType[R, P]) questions(who Subject, permissions []P, rows []R, options []QuestionOption) ([]Question, error) {
	o, err := t.validate(permissions, options)
	if err != nil {
		return nil, err
	}
	questions := make([]Question, 0, len(rows)*len(permissions))
	for _, row := range rows {
		q, err := t.bind(row, o)
		if err != nil {
			return nil, err
		}
		for _, permission := range permissions {
			q.Subject, q.Permission = who, permission.String()
			questions = append(questions, q)
		}
	}
	return questions, nil
}

// about returns the resource of a row, and the options with its parents and values.
func (t *ResourceType[R, P]) about(permission P, row R, options []QuestionOption) (string, []QuestionOption, *Error) {
	o, err := t.validate([]P{permission}, options)
	if err != nil {
		return "", nil, err
	}
	q, err := t.bind(row, o)
	return q.Resource, append(slices.Clip(options), Values(q.Values), Links(q.Parents...)), err
}

// validate rejects what the compiler cannot.
func (t *ResourceType[R, P]) validate(permissions []P, options []QuestionOption) (*questionOptions, *Error) {
	for _, permission := range permissions {
		if !slices.Contains(t.declared.Permissions, permission) { // the zero value, which to Who means any
			return nil, invalidArgument("INVALID_NAME", "the type %s has no permission %q: pass one of its variables", t.declared.Name, permission)
		}
	}
	o := questionOptionsOf(options)
	if len(o.parents) > 0 {
		return nil, invalidArgument("INVALID_LINK", "Parents and Links are not options here: declare them in the type %s, or use ExtraParents", t.declared.Name)
	}
	for name, text := range o.values {
		switch kind, ok := t.declared.RequestValues[name]; {
		case !ok:
			return nil, invalidArgument("INVALID_VALUE", "value %q is not a request value: declare it in request_values, and run remit generate", name)
		case !fsm.ColumnKind(kind).Accepts(text):
			return nil, invalidArgument("INVALID_VALUE", "value %q is %.256q: expected the type %s", name, text, kind)
		}
	}
	return o, nil
}

// bind returns the resource, parents and values of a row.
func (t *ResourceType[R, P]) bind(row R, o *questionOptions) (Question, *Error) {
	if t.err != nil {
		return Question{}, t.err
	}
	texts := rowTexts(t.declared.Columns(row))
	if t.isUnsaved && !setRandomID(t.parsed, texts) {
		return Question{}, invalidArgument(InvalidRow, "the type %s has no ID in its path: check the row itself", t.declared.Name)
	}
	bound, err := t.parsed.Bind(texts)
	if err != nil {
		return Question{}, invalidArgument(InvalidRow, "%v", err)
	}
	maps.Copy(bound.Values, o.values)
	q := Question{Resource: bound.URI, Values: bound.Values, Parents: slices.Clone(o.extraParents)}
	for _, link := range bound.Parents {
		q.Parents = append(q.Parents, Link{link.Child, link.Parent})
	}
	return q, nil
}

func invalidArgument(reason, format string, args ...any) *Error {
	return &Error{Code: codes.InvalidArgument, Reason: reason, Message: fmt.Sprintf(format, args...)}
}
