package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/index"
)

// SignReview puts a review into the history. It changes nothing else.
type SignReview struct {
	Scope
	URI    string `msgpack:"uri"`
	Review Review `msgpack:"review"`
}

func (c *SignReview) apply(b *batch) Result {
	if err := b.requireLevel(base.LevelOfReviews); err != nil {
		return failed(err)
	}
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	uri, wrong := index.ParseURI(c.URI)
	switch {
	case wrong != nil:
		return failed(base.InvalidURI(wrong))
	case c.Review.Kept < 0 || c.Review.Removed < 0 || c.Review.Report == [32]byte{}:
		return failed(base.ReviewWrong.With(c.Review.Kept, c.Review.Removed))
	}
	b.changed(Change{Action: Created, Type: TypeReview, Scope: scopeIn(o, p), Content: Content{Review: c.Review}, Grant: Grant{URI: uri}})
	return Result{}
}
