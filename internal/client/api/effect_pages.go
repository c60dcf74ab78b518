package api

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

const (
	// differencesPerPage is the most that a call returns.
	differencesPerPage = 1000
	// A node repeats the dry run for each page, so a summary reads only so many differences, and only for so long.
	summarizedDifferences = 10 * differencesPerPage
	defaultSummaryTime    = 3 * time.Second
)

// DifferencePage is the first page of a dry run.
func DifferencePage() *paginationv1.PaginationRequest { return Page(differencesPerPage) }

// DifferenceLimit is how many differences a command reads.
func (c *Connection) DifferenceLimit() int {
	switch {
	case c.Details:
		return math.MaxInt
	case c.Output == cli.AsJSON:
		return differencesPerPage
	default:
		return summarizedDifferences
	}
}

// summaryTime is how long a summary reads further pages. It grows with a timeout that the user has set, who is prepared to wait.
func (c *Connection) summaryTime() time.Duration {
	if !c.timeoutIsSet {
		return defaultSummaryTime
	}
	return max(defaultSummaryTime, c.Timeout/3)
}

// DryRun previews a transaction, and reads the differences of its effect up to the limit. It sets the request's dry_run and pagination.
func (c *Connection) DryRun(ctx context.Context, client changesv1.ChangesServiceClient, request *changesv1.ApplyRequest) (*changesv1.ApplyResponse, error) {
	request.DryRun = true
	request.Pagination = DifferencePage()
	began := time.Now()
	tried, err := client.Apply(ctx, request)
	if err != nil {
		return nil, err
	}
	c.ReadDifferences(tried.GetEffect(), began, func(page *paginationv1.PaginationRequest) (*changesv1.Effect, error) {
		request.Pagination = page
		next, err := client.Apply(ctx, request)
		return next.GetEffect(), err
	})
	return tried, nil
}

// ReadDifferences adds further pages to an effect whose first was requested at began. If one fails, the effect keeps its cursor, which shows
// that the list is incomplete. Its counts cover all pages anyway.
func (c *Connection) ReadDifferences(e *changesv1.Effect, began time.Time, read func(*paginationv1.PaginationRequest) (*changesv1.Effect, error)) {
	for count := differencesPerPage; isCut(e) && count < c.DifferenceLimit(); count += differencesPerPage {
		if !c.Details && time.Since(began) > c.summaryTime() {
			return
		}
		page := DifferencePage()
		page.Cursor = new(e.Pagination.NextCursor)
		next, err := read(page)
		if err != nil || next == nil || next.TimedOut {
			return
		}
		e.MovedDifferences = append(e.MovedDifferences, next.MovedDifferences...)
		e.Differences = append(e.Differences, next.Differences...)
		e.ExpiryDifferences = append(e.ExpiryDifferences, next.ExpiryDifferences...)
		e.UnmetDifferences = append(e.UnmetDifferences, next.UnmetDifferences...)
		e.More = e.More || next.More
		e.Pagination = next.Pagination
	}
}

// MarkCut is for an effect that is only to be shown. It lacks differences, although no call can continue it.
func MarkCut(e *changesv1.Effect) {
	e.Pagination = &paginationv1.PaginationResponse{NextCursor: "-"}
}

func isCut(e *changesv1.Effect) bool { return e.GetPagination().GetNextCursor() != "" }

func differencesOf(e *changesv1.Effect) []*changesv1.Difference {
	return slices.Concat(e.GetMovedDifferences(), e.GetDifferences(), e.GetExpiryDifferences(), e.GetUnmetDifferences())
}
