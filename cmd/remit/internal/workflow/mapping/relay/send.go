package relay

import (
	"context"
	"slices"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// After so many rejections in a round, revocations no longer share transactions with additions.
const patientRejections = 3

// send delivers items, and notes in each what is left of it.
func (r *round) send(ctx context.Context, items []*item) error {
	limit, rejections, began, isFenced := maxWeight, 0, time.Now(), true
	for {
		weight := min(limit, r.callWeight)
		call := nextCall(r.arrange(items, rejections < patientRejections, weight), weight)
		// Each rejection takes a call. Many of them must not delay the next round's revocations.
		if len(call) == 0 || rejections > patientRejections && time.Since(began) > roundTime {
			r.isBulk = r.isBulk || len(call) > 0
			break
		}
		sent := time.Now()
		rejection, err := r.apply(ctx, call)
		if r.adapt(call, time.Since(sent)); err != nil {
			return err
		}
		if isFenced = rejection == nil; isFenced {
			continue
		}
		switch culprit, isKnown := blame(call, rejection); {
		case isKnown:
			rejections++
			err = r.reject(ctx, items, culprit, rejection)
		case limit > 0: // such as for taking too long
			limit /= 4
		default:
			err = rejection
		}
		if err != nil {
			return err
		}
	}
	if isFenced {
		return nil
	}
	return r.advance(ctx) // an earlier attempt of the rejected call may still be on its way
}

// adapt aims at calls of a second. On a busy cluster, a larger one could time out in every term.
func (r *Relay) adapt(call []*transaction, took time.Duration) {
	weight := 0
	for _, one := range call {
		weight += one.weight
	}
	if possible := int(time.Duration(weight) * time.Second / max(took, time.Millisecond)); took > time.Second || possible > r.callWeight {
		r.callWeight = min(max(possible, transactionWeight/8), maxWeight)
	}
}

// apply sends transactions, each of which advances the cursor, and finishes the halves of those that remit has applied.
func (t *term) apply(ctx context.Context, call []*transaction) (rejection, err error) {
	s, request := t.state, &changesv1.ApplySequenceRequest{ProjectName: t.Project}
	cursor := s.cursor
	for _, one := range call {
		t.steps++
		one.cursor = position{s.round, t.steps, s.term}.String()
		one.request.Changes = append(one.request.Changes, setCursor(cursorName(&s.file), cursor, one.cursor))
		request.Transactions, cursor = append(request.Transactions, one.request), one.cursor
	}
	resp, rejection := t.changes().ApplySequence(ctx, request)
	token := resp.GetToken()
	switch {
	case rejection == nil:
	case reason.Of(rejection) == "CURSOR_MOVED":
		return nil, errStale
	case !syncing.IsPermanent(rejection):
		return nil, rejection
	default:
		actual, err := t.readCursor(ctx, &s.file)
		if err != nil {
			return nil, err
		}
		cursor, token = actual.Value, actual.Token
	}
	applied := slices.IndexFunc(call, func(one *transaction) bool { return one.cursor == cursor }) + 1
	if applied == 0 && cursor != s.cursor || syncing.EpochOf(token) != syncing.EpochOf(s.token) {
		return nil, errStale
	}
	for _, one := range call[:applied] {
		for _, h := range one.halves {
			h.finish()
		}
	}
	s.cursor, s.token, t.sent = cursor, token, time.Now()
	return rejection, nil
}

// advance moves only the cursor, so that no earlier request can be applied any more.
func (t *term) advance(ctx context.Context) error {
	rejection, err := t.apply(ctx, []*transaction{{request: new(changesv1.ApplyRequest)}})
	if err != nil {
		return err
	}
	return rejection
}

func (t *term) fence(ctx context.Context) error {
	if err := t.advance(ctx); err != nil {
		return err
	}
	return t.acknowledge(ctx, nil)
}
