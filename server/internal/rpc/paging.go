package rpc

import (
	"cmp"
	"iter"
	"slices"

	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/pagecache"
	"github.com/remit-io/remit/server/lookalike"
)

// A Source is what a list goes through.
type Source[T any] struct {
	After func(place string) iter.Seq[T]
	Place func(T) string // a cursor resumes after it
	Keep  func(T) bool   // nil keeps all
	Weigh func(T) int
	// Limit, if set, replaces MaxPage in Page.
	Limit int
	// Survey, if set, is work that VersionPage keeps for the next pages.
	Survey pagecache.Survey
}

// Names is the source of a list of names, each of which is its own place.
func Names(behind func(place string) iter.Seq[string], keep func(string) bool) Source[string] {
	return Source[string]{After: behind, Place: func(name string) string { return name }, Keep: keep, Weigh: func(name string) int { return len(name) }}
}

// Map yields what each value of a sequence converts to.
func Map[T, U any](all iter.Seq[T], convert func(T) U) iter.Seq[U] {
	return func(yield func(U) bool) {
		all(func(t T) bool { return yield(convert(t)) })
	}
}

// FlatMap yields, for each value of a sequence, the sequence that it expands to.
func FlatMap[T, U any](all iter.Seq[T], expand func(T) iter.Seq[U]) iter.Seq[U] {
	return func(yield func(U) bool) {
		for t := range all {
			for u := range expand(t) {
				if !yield(u) {
					return
				}
			}
		}
	}
}

// Concat yields the values of one sequence after the other.
func Concat[T any](all ...iter.Seq[T]) iter.Seq[T] {
	return FlatMap(slices.Values(all), func(one iter.Seq[T]) iter.Seq[T] { return one })
}

// Page returns a page of a list: what is kept of the source, up to a limit in number
// and in weight. It ends early, maybe with nothing, when it has looked at enough.
func Page[T any](w *Work, list Listing, p *paginationv1.PaginationRequest, from Source[T]) ([]T, *paginationv1.PaginationResponse, error) {
	state := w.Call.State
	limit, behind, err := list.Page(state, p, cmp.Or(from.Limit, MaxPage))
	if err != nil {
		return nil, nil, err
	}
	taken, last, more := take(w, from, behind, limit)
	if err := w.Err(); err != nil { // or callers would convert a partial page without holding a turn
		return nil, nil, err
	}
	next := &paginationv1.PaginationResponse{}
	if more {
		next.NextCursor = list.Cursor(state, from.Place(last))
	}
	return taken, next, nil
}

// take returns what a page has, one at least if there is one, and the last that it
// looked at, if there may be more.
func take[T any](w *Work, from Source[T], behind string, limit int) (taken []T, last T, more bool) {
	weight := 0
	for t := range from.After(behind) {
		if !w.Spend(1) {
			break
		}
		if from.Keep == nil || from.Keep(t) {
			weight += from.Weigh(t)
			if len(taken) == limit || len(taken) > 0 && weight > convert.MaxPageBytes {
				if w.Call.IsConfined() { // even the length of a cursor must not tell of what was skipped
					last = taken[len(taken)-1]
				}
				return taken, last, true
			}
			taken = append(taken, t)
		}
		last = t
		if w.Used() >= PageSteps {
			return taken, last, true
		}
	}
	return taken, last, false
}

// Search returns a search in names, which counts as work.
func (w *Work) Search(text string) func(name string) bool {
	match := lookalike.Containing(text)
	return func(name string) bool {
		w.Spend(len(name) / 16)
		return match(name)
	}
}

func ListingOf(v convert.View, call, about string) Listing {
	return Listing{Call: call, Organisation: v.Organisation, Project: v.Project.ID, About: about}
}
