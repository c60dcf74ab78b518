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

// FormerDigests is the value of a cursor: the start of each digest that a deployment has replaced, the latest first.
type FormerDigests string

func shortDigest(digest string) string { return digest[:min(len(digest), digestPrefix)] }

// With adds the digests that are not empty, and drops the oldest if there are too many.
func (f FormerDigests) With(digests ...string) FormerDigests {
	all := strings.Fields(string(f))
	for _, digest := range digests {
		if digest != "" && !slices.Contains(all, shortDigest(digest)) {
			all = slices.Insert(all, 0, shortDigest(digest))
		}
	}
	return FormerDigests(strings.Join(all[:min(len(all), maxFormerDigests)], " "))
}

// FormerDigests returns those of a mapping.
func (p *Project) FormerDigests(ctx context.Context, name string) (FormerDigests, error) {
	cursor, err := p.LatestCursor(ctx, fencing.FormerCursorName(name))
	return FormerDigests(cursor.Value), err
}

// HasHadMapping reports whether the project knows that a digest is, or has been, that of its mapping.
func (p *Project) HasHadMapping(ctx context.Context, name, digest string) (bool, error) {
	former, err := p.FormerDigests(ctx, name)
	if err != nil {
		return false, err
	}
	deployed, err := p.DeployedDigest(ctx, name)
	if err != nil {
		return false, err
	}
	registration, err := p.ReadRegistration(ctx, name)
	if err != nil {
		return false, err
	}
	return digest == deployed || digest == registration.Digest || slices.Contains(strings.Fields(string(former)), shortDigest(digest)), nil
}
