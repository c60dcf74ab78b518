package remit

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"reflect"
	"slices"

	"google.golang.org/grpc/codes"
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

// Reasons with which [ListPage] fails.
const (
	// PageIncomplete means that the filter is too large, and that too many of the next rows are not allowed.
	PageIncomplete = "PAGE_INCOMPLETE"
	// CursorIgnored means that [Page.Query] returned a row again.
	CursorIgnored = "CURSOR_IGNORED"
)

// The strategy of ListPage, which clients/DESIGN.md explains.
const (
	topCap         = 256_000 // the caps before the last are fractions of it
	valuesPerCheck = 8       // reading and checking a row costs about as much as so many values of a filter
	maxHiddenRows  = 100_000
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
	o := *questionOptionsOf(options)
	binder, invalid := newRowBinder(table)
	if invalid != nil {
		return nil, invalid
	}
	p := pager[R]{Page: page, freshMapping: o.freshMapping, rows: []R{}, question: func(row R) (Question, *Error) {
		q, err := binder.bind(columns(row), o.values)
		q.Subject, q.Permission = who, permission
		return q, err
	}}
	last := cmp.Or(o.maxValues, math.MaxInt32)
	for _, share := range []int{64, 16, 4, 1} {
		maxHidden := maxHiddenRows
		if o.maxValues = last; share > 1 {
			o.maxValues = max(1, min(last, topCap)/share)
			maxHidden = max(1, o.maxValues/valuesPerCheck)
		}
		filter, isCandidates, err := c.listFilter(ctx, who, permission, table, &o)
		if err != nil {
			return nil, err
		}
		o.token, o.consistent = filter.Token, false
		if isCandidates && p.hasNoCursor {
			continue
		}
		if isDone, err := p.scan(ctx, c, filter, isCandidates, maxHidden); err != nil {
			return nil, err
		} else if isDone {
			return p.rows, nil
		}
	}
	if p.hasNoCursor {
		return nil, cursorIgnored()
	}
	return nil, &Error{Code: codes.ResourceExhausted, Reason: PageIncomplete, Message: fmt.Sprintf(
		"the list filter is too large, and the page is not full after %d rows that are not allowed: fix a column, or narrow the query", p.hidden)}
}

// A pager fills one page. Its After is the last row that it has read.
type pager[R any] struct {
	Page[R]
	question func(R) (Question, *Error)
	rows     []R
	first    []R // the first row that it has read
	hidden   int // how many rows it has left out
	// hasNoCursor means that the query ignores After, as one with an offset does. Only an exact filter gives it the right rows.
	hasNoCursor  bool
	freshMapping string
}

// scan checks rows until the page is complete, or has left out so many. It checks those of an exact filter too, in case the query misapplies it.
func (p *pager[R]) scan(ctx context.Context, c *Client, filter ListFilter, isCandidates bool, maxHidden int) (isDone bool, err error) {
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
		var questions []Question
		var asked []R
		for _, row := range rows {
			if q, err := p.question(row); err != nil {
				return false, err
			} else if q.Resource != "" {
				questions, asked = append(questions, q), append(asked, row)
			}
		}
		allowed, err := c.CheckMany(ctx, questions, AtLeast(filter.Token), FreshMapping(p.freshMapping))
		if err != nil {
			return false, err
		}
		p.hidden += len(rows)
		for i, row := range asked {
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

// read runs the query, and moves the cursor.
func (p *pager[R]) read(ctx context.Context, filter ListFilter, limit int) ([]R, error) {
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
