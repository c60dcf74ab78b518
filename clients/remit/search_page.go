package remit

import (
	"context"
	"reflect"
	"slices"
)

// A Search describes one page of a search, for [SearchPage]. Its hits have the type H, and their rows the type R, with keys of type K.
type Search[H any, K comparable, R any] struct {
	// Index describes the index that Find searches.
	Index SearchIndex
	// Size is the number of results, and Offset the number of allowed hits before them. Their sum is at most 10,000.
	Size, Offset int
	// Find returns the best hits that match the filter, up to limit. They are in order, and always start with the best.
	//
	// It can be called several times, and its hits can be of rows that are not allowed. So it must only return the hits.
	Find func(ctx context.Context, filter SearchFilter, limit int) ([]H, error)
	// Key returns the key of a hit's row. Several hits, such as the chunks of a document, can have the same one.
	//
	// That row decides whether the hit is shown, so a key must never name another row. Do not take it from a float64, which rounds.
	Key func(H) K
	// Load returns the current rows of up to 1,000 keys, without those that are deleted. Read them from your database, never from the index.
	Load func(ctx context.Context, keys []K) (map[K]R, error)
}

// A SearchResult is a hit with its current row, which is allowed.
type SearchResult[H, R any] struct {
	Hit H
	Row R
}

// maxHits is the most that OpenSearch returns by default.
const maxHits = 10_000

// SearchPage is [ListPage] for a search index. It returns the best hits on whose rows a subject has a permission, in the order of the
// search. A page with fewer results than its size is the last.
//
// An index can be stale, so the current row decides. A hit is left out if its row is deleted or not allowed, or no longer matches [Below]
// or [Fixed]. For generated types, see [SearchPageFor].
func SearchPage[H any, K comparable, R any](
	ctx context.Context, c *Client, who Subject, permission string, table Table, columns func(R) map[string]any, search Search[H, K, R],
	options ...QuestionOption,
) ([]SearchResult[H, R], error) {
	if search.Find == nil || search.Key == nil || search.Load == nil || columns == nil {
		return nil, invalidArgument("INCOMPLETE_REQUEST", "a search needs Find, Key, Load, and a function that returns the columns of a row")
	}
	if search.Size < 1 || search.Offset < 0 || search.Offset > maxHits-search.Size {
		return nil, invalidArgument("INCOMPLETE_REQUEST", "invalid Size %d or Offset %d: expected at least 1 and 0, and a sum of at most %d",
			search.Size, search.Offset, maxHits)
	}
	p, invalid := newPager(c, who, permission, table, columns, options)
	if invalid != nil {
		return nil, invalid
	}
	p.index = search.Index.message()
	p.scope, invalid = newRowScope(&p.options)
	if invalid != nil {
		return nil, invalid
	}
	source := &searchSource[H, K, R]{search: search, pager: p, isVerified: map[K]bool{}, allowedRows: map[K]R{}}
	if err := p.fill(ctx, source); err != nil {
		return nil, err
	}
	start := min(search.Offset, len(source.results))
	end := min(search.Offset+search.Size, len(source.results))
	return source.results[start:end], nil
}

// A searchSource repeats a search with a growing limit. An approximate search can then reorder its hits, so the results are always those
// of the latest search alone. Only the decisions for the keys carry over.
type searchSource[H any, K comparable, R any] struct {
	search      Search[H, K, R]
	pager       *pager[R]
	isVerified  map[K]bool
	allowedRows map[K]R
	results     []SearchResult[H, R] // from the best hit on
}

func (s *searchSource[H, K, R]) scan(ctx context.Context, filter filterResponse, maxHidden int) (isDone bool, err error) {
	wanted := s.search.Offset + s.search.Size
	limit := wanted
	if filter.isCandidates {
		limit = min(maxHits, 2*wanted)
	}
	previousHits := 0
	for {
		hits, err := s.find(ctx, filter.search, limit)
		if err != nil {
			return false, err
		}
		allowed := len(s.results)
		// Otherwise, a short list does not prove the end: an approximate search can find more with a larger limit.
		isLastList := limit == maxHits || !filter.isCandidates && allowed == hits
		hasEnded := hits <= previousHits || hits < limit && isLastList
		if allowed >= wanted {
			return true, nil
		}
		if hasEnded {
			// Find may have a limit of its own, as a hybrid query does. An exact filter then finds more.
			mayFindMore := filter.isCandidates && hits >= wanted && maxHidden < maxHiddenRows
			return !mayFindMore, nil
		}
		if limit == maxHits && filter.isCandidates {
			return false, nil
		}
		if limit == maxHits { // a larger cap would give the same filter
			return false, pageIncomplete("the page is not full after %d hits, because the index is stale or the search ignores its filter: "+
				"reindex the rows that have changed, and apply the filter", maxHits)
		}
		previousHits = hits
		limit = min(maxHits, max(2*limit, 2*wanted*hits/(allowed+1)))
		if filter.isCandidates && limit > wanted+maxHidden { // a larger filter is cheaper
			return false, nil
		}
	}
}

func (s *searchSource[H, K, R]) incomplete() error {
	return pageIncomplete("the list filter is too large, and the page is not full after %d hits: "+
		"fix a column, or narrow the search or its subtree", maxHits)
}

// find runs the search, replaces the results with its allowed hits, and returns the number of all hits.
func (s *searchSource[H, K, R]) find(ctx context.Context, filter SearchFilter, limit int) (int, error) {
	hits, err := s.search.Find(ctx, filter, limit)
	if err != nil {
		return 0, err
	}
	hits = hits[:min(len(hits), limit)]
	keys := mapSlice(hits, s.search.Key)
	var newKeys []K
	for _, key := range keys {
		if !isNil(key) && !s.isVerified[key] {
			s.isVerified[key] = true
			newKeys = append(newKeys, key)
		}
	}
	for batch := range slices.Chunk(newKeys, maxQuestions) {
		if err := s.verify(ctx, batch); err != nil {
			return 0, err
		}
	}
	s.results = []SearchResult[H, R]{}
	for i, key := range keys {
		if row, isAllowed := s.allowedRows[key]; isAllowed {
			s.results = append(s.results, SearchResult[H, R]{Hit: hits[i], Row: row})
		}
	}
	return len(hits), nil
}

// verify loads the rows of some keys, and remembers those that are allowed.
func (s *searchSource[H, K, R]) verify(ctx context.Context, keys []K) error {
	isRequested := make(map[K]bool, len(keys))
	for _, key := range keys {
		isRequested[key] = true
	}
	loaded, err := s.search.Load(ctx, keys)
	if err != nil {
		return err
	}
	var rows []R
	var rowKeys []K
	for key, row := range loaded {
		if !isRequested[key] {
			return invalidArgument(InvalidRow, "Load returned the key %#v (%[1]T), which was not requested: "+
				"return only the requested keys, with the same type and spelling as Key does", key)
		}
		if !isNil(row) {
			rows = append(rows, row)
			rowKeys = append(rowKeys, key)
		}
	}
	allowed, err := s.pager.check(ctx, rows)
	if err != nil {
		return err
	}
	for i, key := range rowKeys {
		if allowed[i] {
			s.allowedRows[key] = rows[i]
		}
	}
	return nil
}

// isNil reports whether a value is a nil interface or pointer.
func isNil(value any) bool { return !reflect.Indirect(reflect.ValueOf(value)).IsValid() }
