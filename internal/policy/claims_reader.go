package policy

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// The API reads one cursor in a call, which takes over an hour for 40,000 claims under the default rate limits. But a dry run can compare
// thousands with the values that they are expected to have.

const (
	// maxCompared is how many claims one dry run compares. Below minCompared, single reads take less of the rate limits.
	maxCompared = 5000
	minCompared = 100
)

// findClaims returns the claims on some restrictions. It takes few calls if nearly all have the expected holder. That must not be a mapping,
// whose claim can have another placer too, which no dry run can compare.
func (l looker) findClaims(expectedHolders map[planner.Record]string) (claims, error) {
	all := claims{}
	pending := slices.Collect(slices.Chunk(slices.SortedFunc(maps.Keys(expectedHolders), planner.Record.Compare), maxCompared))
	mayDryRun := true
	for len(pending) > 0 {
		some := last(pending)
		pending = pending[:len(pending)-1]
		if len(some) < minCompared || !mayDryRun {
			if err := l.readEachClaim(some, all); err != nil {
				return nil, err
			}
			continue
		}
		switch err := l.compareClaims(some, expectedHolders); {
		case err == nil:
			for _, r := range some {
				all[r] = claim{holder: expectedHolders[r]}
			}
		case reason.Of(err) == "CURSOR_MOVED":
			pending = append(pending, some[:len(some)/2], some[len(some)/2:])
		case api.IsDenied(err):
			mayDryRun = false
			pending = append(pending, some)
		default:
			return nil, err
		}
	}
	return all, nil
}

func (l looker) compareClaims(restrictions []planner.Record, holders map[planner.Record]string) error {
	var changes []*changesv1.Change
	for _, r := range restrictions {
		changes = append(changes, setClaim(r, holders[r], holders[r]))
	}
	_, err := l.changes.Apply(l.ctx, &changesv1.ApplyRequest{ProjectName: l.name, Changes: changes, DryRun: true})
	return err
}

func (l looker) readEachClaim(restrictions []planner.Record, into claims) error {
	for _, r := range restrictions {
		c, err := l.readClaim(r)
		if err != nil {
			return err
		}
		into[r] = c
	}
	return nil
}

func (l looker) readClaim(r planner.Record) (c claim, err error) {
	c.holder, err = l.cursor(claimName(r))
	if err != nil || c.holder == "" {
		return c, err
	}
	c.otherPlacer, err = l.cursor(fsm.OtherPlacerName(r.Principal, r.Resource, r.Name))
	return c, err
}

func (l looker) cursor(name string) (string, error) {
	cursor, err := l.changes.GetCursor(l.ctx, &changesv1.GetCursorRequest{ProjectName: l.name, Name: name, Token: l.token})
	return cursor.GetValue(), err
}
