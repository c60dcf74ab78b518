package relay

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/outbox"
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
	case !outbox.IsPermanent(rejection):
		return nil, rejection
	default:
		actual, err := t.readCursor(ctx, &s.file)
		if err != nil {
			return nil, err
		}
		cursor, token = actual.Value, actual.Token
	}
	applied := slices.IndexFunc(call, func(one *transaction) bool { return one.cursor == cursor }) + 1
	if applied == 0 && cursor != s.cursor || outbox.EpochOf(token) != outbox.EpochOf(s.token) {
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

// blame returns the half that remit has rejected.
func blame(call []*transaction, rejection error) (_ half, isKnown bool) {
	metadata := reason.Metadata(rejection)
	n, _ := strconv.Atoi(metadata["transaction"])
	change, _ := strconv.Atoi(metadata["change"])
	if n >= 1 && n <= len(call) && change >= 1 && change <= len(call[n-1].sources) {
		return call[n-1].sources[change-1], true
	}
	return call[0].halves[0], len(call) == 1 && len(call[0].halves) == 1 && change == 0
}

var numberPrefix = regexp.MustCompile(`^((transaction|change) \d+[:,] )+`)

// reject leaves a record dirty with its error, unless there is nothing to do.
func (r *round) reject(ctx context.Context, items []*item, culprit half, rejection error) error {
	metadata := reason.Metadata(rejection)
	if reason.Of(rejection) == "INVALID_END" && metadata["now"] != "" { // it has expired by the leader's clock
		culprit.plan(planner.Never)
		return nil
	}
	alike, key := []*item{culprit.item}, culprit.Record
	if outbox.IsGone(rejection) && !key.isDefinition() && key.Name == metadata["role"]+metadata["permission"]+metadata["group"] {
		alike = slices.DeleteFunc(slices.Clone(items), func(it *item) bool {
			return it.Record.Kind != key.Kind || it.Record.IsRole != key.IsRole || it.Record.Name != key.Name || it.Error != "" ||
				culprit.narrows && !it.Narrow || !culprit.narrows && (!it.Widen || it.Narrow && it != culprit.item)
		})
	}
	action := culprit.difference().Action
	if outbox.IsGone(rejection) && action == planner.Start && len(culprit.claimed) > 1 { // the stop has gone with its permission
		culprit.claimed = culprit.claimed[:1]
		return nil
	}
	// A role or permission that the mapping names may have been renamed. Its grants would remain, and no repair would own them.
	roles, permissions := r.mapping.Names()
	isNamed := key.Kind == planner.Grant && (roles.Has(metadata["role"]) || permissions.Has(metadata["permission"]))
	if outbox.IsGone(rejection) && !isNamed && (action == planner.Remove || action == planner.Shorten) {
		for _, it := range alike {
			half{it, culprit.narrows}.finish()
		}
		return nil
	}
	if !culprit.narrows && culprit.Narrow { // its revocation goes alone, and the rest in the next round
		culprit.isHeld, r.isBulk = true, true
		return nil
	}
	message := storable(numberPrefix.ReplaceAllString(status.Convert(rejection).Message(), ""))
	for _, it := range alike {
		it.Error, it.Lane, it.Attempts = message, rejectedLane, min(it.Attempts+1, 100)
	}
	// The first rejection may only mean that a role or group comes later in this round.
	if r.isRejecting = r.isRejecting || culprit.Attempts > 1 && len(alike) == 1; culprit.Attempts == 1 {
		r.retry = time.Now()
	} else if culprit.Attempts == 2 {
		r.Logger.Error("remit rejects a record: remit sync status shows its row", "record", key.String(), "error", message)
	}
	if !culprit.narrows {
		return nil
	}
	held, err := r.findHolds(ctx, items)
	for _, it := range items {
		// An item whose revocation was found only by reading its role is not among the database's.
		it.isHeld = it.isHeld || held.covers(it.Tenant) || holds{culprit.Tenant}.covers(it.Tenant)
	}
	return err
}
