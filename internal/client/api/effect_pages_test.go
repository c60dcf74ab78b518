package api

import (
	"testing"
	"testing/synctest"
	"time"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

func TestSummaryReadsLongerWithATimeout(t *testing.T) {
	const pageTime = 2 * time.Second
	for _, tt := range []struct {
		name    string
		timeout time.Duration
		isSet   bool
		pages   int // after the first
	}{
		{"the default", 10 * time.Second, false, 2},
		{"a command's longer default", time.Minute, false, 2},
		{"a short timeout", 3 * time.Second, true, 2},
		{"a long timeout", 21 * time.Second, true, 4},
		{"the limit of differences", time.Hour, true, 9},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				endless := func() *changesv1.Effect {
					return &changesv1.Effect{Pagination: &paginationv1.PaginationResponse{NextCursor: "next"}}
				}
				pages := 0
				c := &Connection{Timeout: tt.timeout, timeoutIsSet: tt.isSet}
				c.ReadDifferences(endless(), time.Now(), func(*paginationv1.PaginationRequest) (*changesv1.Effect, error) {
					time.Sleep(pageTime)
					pages++
					return endless(), nil
				})
				if pages != tt.pages {
					t.Errorf("it has read %d further pages, want %d", pages, tt.pages)
				}
			})
		})
	}
}
