package revocations

import (
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
)

// Revisions is a flag with single revisions and ranges, each optionally of one epoch, and whole epochs.
type Revisions []*span

type span struct {
	text        string
	epoch       fsm.Epoch // zero for any
	from, to    uint64
	matched     api.Position // zero if nothing has
	isAmbiguous bool
}

// Set implements pflag.Value.
func (r *Revisions) Set(list string) error {
	for text := range strings.SplitSeq(list, ",") {
		s, isValid := parseSpan(strings.TrimSpace(text))
		if !isValid {
			return errors.New("must be revisions or ascending ranges, such as 48213,48300-48420, each optionally after an epoch and a colon")
		}
		*r = append(*r, s)
	}
	return nil
}

func parseSpan(text string) (_ *span, isValid bool) {
	s := &span{text: text}
	prefix, revisions, hasRevisions := strings.Cut(text, ":")
	epoch, hasEpoch := fsm.ParseID(prefix)
	switch {
	case hasEpoch && !hasRevisions:
		return &span{text: text, epoch: epoch, to: math.MaxUint64}, true
	case hasEpoch:
		s.epoch = epoch
	default:
		revisions = text
	}
	first, last, isRange := strings.Cut(revisions, "-")
	if !isRange {
		last = first
	}
	from, fromErr := strconv.ParseUint(first, 10, 64)
	to, toErr := strconv.ParseUint(last, 10, 64)
	s.from = from
	s.to = to
	return s, fromErr == nil && toErr == nil && from <= to
}

func (r *Revisions) String() string { return "" }

// Type implements pflag.Value.
func (r *Revisions) Type() string { return "revisions" }

// use reports whether a revision is among them, and remembers that.
func (r *Revisions) use(at api.Position) (has bool) {
	for _, s := range *r {
		isOfEpoch := s.epoch == (fsm.Epoch{}) || s.epoch == at.Epoch
		if isOfEpoch && s.from <= at.Revision && at.Revision <= s.to {
			s.isAmbiguous = s.isAmbiguous || s.matched.Revision != 0 && s.matched.Epoch != at.Epoch
			s.matched, has = at, true
		}
	}
	return has
}

// useEpoch reports whether all of an epoch is among them, and remembers that.
func (r *Revisions) useEpoch(epoch fsm.Epoch) bool {
	for _, s := range *r {
		if s.epoch == epoch && s.from == 0 && s.to == math.MaxUint64 {
			s.matched = api.Position{Epoch: epoch, Revision: s.to}
			return true
		}
	}
	return false
}

// requireUsed rejects a typo, which would repeat the mistake that it was meant to leave out.
func (r *Revisions) requireUsed() error {
	for _, s := range *r {
		if s.isAmbiguous {
			return &cli.Failure{
				Message: "nothing changed: --except " + s.text + " matches changes in several epochs",
				Hint:    "name the epoch too, as in --except " + s.matched.Epoch.String() + ":" + s.text + "; remit backup list shows them",
			}
		} else if s.matched.Revision == 0 {
			return &cli.Failure{Message: "nothing changed: --except " + s.text + " matches no lost change", Hint: "a dry run without it lists the revisions"}
		}
	}
	return nil
}
