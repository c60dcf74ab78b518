package remit

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// The strategy of a pager, which clients/DESIGN.md explains.
const (
	topCap         = 256_000 // the caps before the last are fractions of it
	valuesPerCheck = 8       // reading and checking a row costs about as much as so many values of a filter
	maxHiddenRows  = 100_000
)

// A rowSource collects the allowed rows of one page, from a query or a search.
type rowSource interface {
	// scan reads the rows of a filter until the page is complete, or it has left out about maxHidden.
	scan(ctx context.Context, filter filterResponse, maxHidden int) (isDone bool, err error)
	// incomplete returns the error for a page that the last scan has not completed.
	incomplete() error
}

// A pager fills one page. It gives a source ever larger filters, and checks the rows that the source reads.
type pager[R any] struct {
	client     *Client
	who        Subject
	permission string
	table      Table
	columns    func(R) map[string]any
	binder     *rowBinder
	options    questionOptions // with the token of the latest filter

	// Only a search has these.
	index *accessv1.SearchIndex
	scope *rowScope
}

func newPager[R any](
	c *Client, who Subject, permission string, table Table, columns func(R) map[string]any, options []QuestionOption,
) (*pager[R], *Error) {
	binder, invalid := newRowBinder(table)
	if invalid != nil {
		return nil, invalid
	}
	return &pager[R]{
		client: c, who: who, permission: permission, table: table, columns: columns, binder: binder, options: *questionOptionsOf(options),
	}, nil
}

func (p *pager[R]) fill(ctx context.Context, source rowSource) error {
	o := &p.options
	lastCap := cmp.Or(o.maxValues, math.MaxInt32)
	for _, share := range []int{64, 16, 4, 1} {
		maxHidden := maxHiddenRows
		o.maxValues = lastCap
		if share > 1 {
			o.maxValues = max(1, min(lastCap, topCap)/share)
			maxHidden = max(1, o.maxValues/valuesPerCheck)
		}
		filter, err := p.client.listFilter(ctx, p.who, p.permission, p.table, p.index, o)
		if err != nil {
			return err
		}
		o.token, o.consistent = filter.token, false
		if isDone, err := source.scan(ctx, filter, maxHidden); err != nil || isDone {
			return err
		}
	}
	return source.incomplete()
}

// check reports for each row whether the page may have it.
func (p *pager[R]) check(ctx context.Context, rows []R) ([]bool, error) {
	var questions []Question
	var places []int
	for i, row := range rows {
		texts, invalid := p.binder.read(p.columns(row))
		if invalid != nil {
			return nil, invalid
		}
		q := p.binder.bind(texts, p.options.values)
		if !p.isListed(q.Resource, texts) {
			continue
		}
		q.Subject, q.Permission = p.who, p.permission
		questions = append(questions, q)
		places = append(places, i)
	}
	results, err := p.client.CheckMany(ctx, questions, AtLeast(p.options.token), FreshMapping(p.options.freshMapping))
	if err != nil {
		return nil, err
	}
	allowed := make([]bool, len(rows))
	for i, place := range places {
		allowed[place] = results[i]
	}
	return allowed, nil
}

func (p *pager[R]) isListed(resource string, row fsm.Row) bool {
	return resource != "" && (p.scope == nil || p.scope.contains(resource, row))
}

func pageIncomplete(format string, args ...any) *Error {
	return &Error{Code: codes.ResourceExhausted, Reason: PageIncomplete, Message: fmt.Sprintf(format, args...)}
}
