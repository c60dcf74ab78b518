package remit

import "context"

// A TypedAuthorizer is an [Authorizer] for the rows of one generated type. Its methods are those of [ResourceType].
type TypedAuthorizer[R any, P TypedPermission] struct {
	t *ResourceType[R, P]
	a *Authorizer
}

// For binds the type to the authorizer of a request.
func (t *ResourceType[R, P]) For(a *Authorizer) TypedAuthorizer[R, P] {
	return TypedAuthorizer[R, P]{t, a}
}

// Check reports whether the user has a permission on a row. It returns false on error.
func (b TypedAuthorizer[R, P]) Check(ctx context.Context, permission P, row R, options ...QuestionOption) (bool, error) {
	return single(b.a.check(ctx, 1, options, b.questions([]P{permission}, []R{row}, options)))
}

// Require is like Check, but a denial is an error that wraps [ErrAccessDenied].
func (b TypedAuthorizer[R, P]) Require(ctx context.Context, permission P, row R, options ...QuestionOption) error {
	allowed, err := b.Check(ctx, permission, row, options...)
	return b.a.denial(permission.String(), allowed, err)
}

// Explain is like Check, but also returns why. The API key needs the admin role viewer.
func (b TypedAuthorizer[R, P]) Explain(ctx context.Context, permission P, row R, options ...QuestionOption) (ExplainedDecision, error) {
	return b.a.explain(ctx, options, b.questions([]P{permission}, []R{row}, options))
}

// Prefetch checks all permissions of the type on the rows of a page in one call, so that those checks need none.
func (b TypedAuthorizer[R, P]) Prefetch(ctx context.Context, rows []R, options ...QuestionOption) error {
	return b.a.prefetch(ctx, b.questions(b.t.declared.Permissions, rows, options))
}

// PermissionsMany is like Prefetch, and returns the decisions. They are remit's, also in shadow mode.
func (b TypedAuthorizer[R, P]) PermissionsMany(ctx context.Context, rows []R, options ...QuestionOption) ([]map[P]bool, error) {
	allowed, err := b.a.decide(ctx, b.questions(b.t.declared.Permissions, rows, options), nil, false)
	if err != nil {
		return nil, err
	}
	return byRow(b.t.declared.Permissions, len(rows), allowed), nil
}

// ListFilter returns a filter that selects the tenant's rows that checks allow.
func (b TypedAuthorizer[R, P]) ListFilter(ctx context.Context, permission P, options ...QuestionOption) (ListFilter, error) {
	return listWith(ctx, b.a, b.t.declared.Table, b.withValues(options), func(ctx context.Context, options []QuestionOption) (ListFilter, error) {
		return b.t.ListFilter(ctx, b.a.client, b.a.who, permission, options...)
	})
}

// ListPage returns the tenant's next rows that checks allow.
func (b TypedAuthorizer[R, P]) ListPage(ctx context.Context, permission P, page Page[R], options ...QuestionOption) ([]R, error) {
	return listWith(ctx, b.a, b.t.declared.Table, b.withValues(options), func(ctx context.Context, options []QuestionOption) ([]R, error) {
		return b.t.ListPage(ctx, b.a.client, b.a.who, permission, page, options...)
	})
}

// SearchFilter is like ListFilter, for a search index. See [Client.SearchFilter], and [SearchPageFor] for verified hits.
func (b TypedAuthorizer[R, P]) SearchFilter(
	ctx context.Context, permission P, index SearchIndex, options ...QuestionOption,
) (SearchFilter, error) {
	options = b.withValues(options)
	return listWith(ctx, b.a, b.t.declared.Table, options, func(ctx context.Context, options []QuestionOption) (SearchFilter, error) {
		return b.t.SearchFilter(ctx, b.a.client, b.a.who, permission, index, options...)
	})
}

// SearchPageFor is [SearchPage] for the tenant of an authorizer. It is a function because a method cannot have type parameters:
//
//	results, err := remit.SearchPageFor(ctx, issues.For(authorizer), IssueRead, search)
func SearchPageFor[H any, K comparable, R any, P TypedPermission](
	ctx context.Context, b TypedAuthorizer[R, P], permission P, search Search[H, K, R], options ...QuestionOption,
) ([]SearchResult[H, R], error) {
	page := func(ctx context.Context, options []QuestionOption) ([]SearchResult[H, R], error) {
		return SearchPageOf(ctx, b.t, b.a.client, b.a.who, permission, search, options...)
	}
	return listWith(ctx, b.a, b.t.declared.Table, b.withValues(options), page)
}

func (b TypedAuthorizer[R, P]) withValues(options []QuestionOption) []QuestionOption {
	return b.a.withValues(b.t.declared.RequestValues, options)
}

func (b TypedAuthorizer[R, P]) questions(permissions []P, rows []R, options []QuestionOption) binder {
	return func() ([]Question, error) { return b.t.questions(b.a.who, permissions, rows, b.withValues(options)) }
}
