package remote

import (
	"context"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/relay/fencing"
)

// A database knows the files that it has had, but a restore makes it forget the later ones. So the project has the latest of them too.

const (
	// digestPrefix characters of each of maxFormerDigests fit into a cursor.
	digestPrefix     = 8
	maxFormerDigests = 14
)

// FormerDigests is the value of a cursor: the start of each digest that has been replaced or removed, the latest first.
type FormerDigests string

func shortDigest(digest string) string { return digest[:min(len(digest), digestPrefix)] }

// With adds a digest, and drops the oldest if there are too many.
func (f FormerDigests) With(digest string) FormerDigests {
	if f.Has(digest) {
		return f
	}
	all := slices.Insert(strings.Fields(string(f)), 0, shortDigest(digest))
	return FormerDigests(strings.Join(all[:min(len(all), maxFormerDigests)], " "))
}

// FormerDigests returns those of a mapping.
func (p *Project) FormerDigests(ctx context.Context, name string) (FormerDigests, error) {
	cursor, err := p.LatestCursor(ctx, fencing.FormerCursorName(name))
	return FormerDigests(cursor.Value), err
}

// Has reports whether a digest is among them.
func (f FormerDigests) Has(digest string) bool {
	return slices.Contains(strings.Fields(string(f)), shortDigest(digest))
}
