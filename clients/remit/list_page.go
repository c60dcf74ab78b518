package remit

import (
	"context"
	"reflect"
	"slices"
)

// A Page describes one page of a list, for [ListPage].
type Page[R any] struct {
	// Size is the number of rows.
	Size int
	// After is the last row of the previous page, or nil for the first page. Only Query reads it.
	After *R
	// Query runs your query. It returns up to limit rows that match the filter and follow after, unless that
	// is nil. Its order must have no ties, so end it with the primary key.
	//
	// It can be called several times, and its filter can select rows that are not allowed. So it must only
	// return the rows.
	Query func(ctx context.Context, filter ListFilter, after *R, limit int) ([]R, error)
}

// Reasons with which [ListPage] and [SearchPage] fail.
const (
	// PageIncomplete means that the filter is too large or a search index is stale, and that too many of the next rows are not allowed.
	PageIncomplete = "PAGE_INCOMPLETE"
	// CursorIgnored means that [Page.Query] returned a row again.
	CursorIgnored = "CURSOR_IGNORED"
)

// ListPage returns the next rows on which a subject has a permission, in the order of your query. A page with
// fewer rows than its size is the last. It costs about the same in a tenant of any size: the query gets a list
// filter if that is small, and otherwise one for all rows of the tenant. Every row is checked as it is read.
//
// columns returns the value of every column of the table's templates, under the name that they use. A value is
// a string, a number, a bool, a driver.Valuer or a pointer to one of those, and nil for NULL.
//
// It takes the options of [Client.ListFilter]. [MaxValues] limits the filters that the query gets.
func ListPage[R any](
	ctx context.Context, c *Client, who Subject, permission string, table Table, columns func(R) map[string]any, page Page[R], options ...QuestionOption,
) ([]R, error) {
	if page.Size < 1 || page.Query == nil || columns == nil {
		return nil, invalidArgument("INCOMPLETE_REQUEST", "a page needs a Size of at least 1, a Query, and a function that returns the columns of a row")
	}
	p, invalid := newPager(c, who, permission, table, columns, options)
	if invalid != nil {
		return nil, invalid
	}
	source := &querySource[R]{Page: page, pager: p, rows: []R{}}
	if err := p.fill(ctx, source); err != nil {
		return nil, err
	}
	return source.rows, nil
}

// A querySource reads the rows of a page with a cursor. Its After is the last row that it has read.
type querySource[R any] struct {
	Page[R]
	pager  *pager[R]
	rows   []R
	first  []R // the first row that it has read
	hidden int // how many rows it has left out
	// hasNoCursor means that the query ignores After, as one with an offset does. Only an exact filter gives it the right rows.
	hasNoCursor bool
}

// scan checks rows until the page is complete, or has left out so many. It checks those of an exact filter too, in case the query misapplies it.
func (p *querySource[R]) scan(ctx context.Context, response filterResponse, maxHidden int) (isDone bool, err error) {
	filter, isCandidates := response.list, response.isCandidates
	if isCandidates && p.hasNoCursor {
		return false, nil
	}
	for p.hidden < maxHidden {
		hidden, limit := p.hidden, min(maxQuestions, p.Size-len(p.rows))
		if isCandidates {
			limit = min(maxQuestions, 2*limit+hidden)
		}
		before, isFirst := p.After, p.first == nil
		rows, err := p.read(ctx, filter, limit)
		if err != nil || len(rows) == 0 {
			return true, err
		}
		if isFirst && isCandidates {
			rows = slices.Clone(rows) // the query may reuse its slice
			following, err := p.Query(ctx, filter, new(rows[0]), limit)
			if p.hasNoCursor = len(following) > 0 && reflect.DeepEqual(following[0], rows[0]); err != nil || p.hasNoCursor {
				p.After, p.first = before, nil
				return false, err
			}
		}
		allowed, err := p.pager.check(ctx, rows)
		if err != nil {
			return false, err
		}
		p.hidden += len(rows)
		for i, row := range rows {
			if !allowed[i] {
				continue
			}
			if p.rows, p.hidden = append(p.rows, row), p.hidden-1; len(p.rows) == p.Size {
				return true, nil
			}
		}
		// Otherwise, a short batch does not prove the end: the query can have a limit of its own.
		if !isCandidates && len(rows) < limit && p.hidden == hidden {
			return true, nil
		}
		// At the rate of the first batch, a larger filter is cheaper.
		if isFirst && isCandidates && p.hidden > 0 && p.Size-len(p.rows) > 2*maxHidden*(len(p.rows)+1)/p.hidden {
			break
		}
	}
	return false, nil
}

func (p *querySource[R]) incomplete() error {
	if p.hasNoCursor {
		return cursorIgnored()
	}
	return pageIncomplete("the list filter is too large, and the page is not full after %d rows that are not allowed: "+
		"fix a column, or narrow the query", p.hidden)
}

// read runs the query, and moves the cursor.
func (p *querySource[R]) read(ctx context.Context, filter ListFilter, limit int) ([]R, error) {
	rows, err := p.Query(ctx, filter, p.After, limit)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	rows = rows[:min(len(rows), limit)]
	first, last := rows[0], rows[len(rows)-1]
	seen := slices.Concat(p.first, p.rows[:min(1, len(p.rows))])
	if p.After != nil {
		seen = append(seen, *p.After)
	}
	if slices.ContainsFunc(seen, func(row R) bool { return reflect.DeepEqual(row, first) || reflect.DeepEqual(row, last) }) {
		return nil, cursorIgnored()
	}
	if p.After = &last; p.first == nil {
		p.first = []R{first}
	}
	return rows, nil
}

func cursorIgnored() error {
	return invalidArgument(CursorIgnored, "the query returned a row again: return only the rows that follow after, in an order without ties")
}
