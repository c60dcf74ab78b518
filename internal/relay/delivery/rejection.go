package delivery

import (
	"cmp"
	"regexp"
	"strconv"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/proto/reason"
)

// maxAttempts is where the count of a record's rejections stops. Its retries go on.
const maxAttempts = 100

// A Remedy is what the relay does about a rejected call.
type Remedy int

const (
	// SendLess is for a rejection that names no change, as for taking too long. The batch's next calls are smaller.
	SendLess Remedy = iota
	// GiveUp is for such a rejection of the smallest call. It ends the term.
	GiveUp
	// Remove is for a record that has expired by remit's clock.
	Remove
	// ReleaseOnly is for lifting a stop that has gone with its permission.
	ReleaseOnly
	// CheckRename is for revoking a role, permission or group that does not exist. That is done, unless it was only renamed.
	CheckRename
	// RevokeAlone is for a rejected addition whose record also has a revocation, which must not wait for a retry.
	RevokeAlone
	// RetryLater leaves the record dirty with its error.
	RetryLater
)

// A Rejection is the diagnosis of a rejected call.
type Rejection struct {
	Remedy Remedy
	// Culprit is the half that remit has rejected. Alike has its item, and the others that it would reject for the same missing name.
	Culprit Half
	Alike   []*Item
	Message string
}

var numberPrefix = regexp.MustCompile(`^((transaction|change) \d+[:,] )+`)

// Reject diagnoses remit's error for a call, after Call.Finish.
func (b *Batch) Reject(call Call, err error) Rejection {
	culprit, isKnown := call.blame(err)
	if !isKnown && b.maxCall == 0 {
		return Rejection{Remedy: GiveUp}
	}
	if !isKnown {
		b.maxCall /= 4
		return Rejection{Remedy: SendLess}
	}
	b.rejections++
	return Rejection{
		Remedy:  remedyFor(culprit, err),
		Culprit: culprit,
		Alike:   b.alike(culprit, err),
		Message: numberPrefix.ReplaceAllString(status.Convert(err).Message(), ""),
	}
}

// blame returns the half that an error names, or the only one of the call.
func (c Call) blame(err error) (_ Half, isKnown bool) {
	metadata := reason.Metadata(err)
	number, _ := strconv.Atoi(metadata["transaction"]) // both count from 1, and can be missing
	change, _ := strconv.Atoi(metadata["change"])
	if change == 0 {
		return c[0].halves[0], len(c) == 1 && len(c[0].halves) == 1
	}
	if number < 1 || number > len(c) {
		return Half{}, false
	}
	sources := c[number-1].sources
	if change < 1 || change > len(sources) { // the cursor's
		return Half{}, false
	}
	return sources[change-1], true
}

func remedyFor(culprit Half, err error) Remedy {
	action := culprit.difference().Action
	isGone := IsGone(err)
	switch {
	case reason.Of(err) == "INVALID_END" && reason.Metadata(err)["now"] != "":
		return Remove
	case isGone && action == planner.Start && len(culprit.Item.withClaim) > 1:
		return ReleaseOnly
	case isGone && (action == planner.Remove || action == planner.Shorten):
		return CheckRename
	case !culprit.Revokes && culprit.Item.Pending.Revokes:
		return RevokeAlone
	default:
		return RetryLater
	}
}

// alike saves a call for each further record that names the same missing role, permission or group.
func (b *Batch) alike(culprit Half, err error) (all []*Item) {
	record := culprit.Item.Record
	metadata := reason.Metadata(err)
	namesMissing := func(r ledger.Record) bool {
		if r.Kind == planner.Link {
			return r.UpTo != "" && r.UpTo == metadata["role"] || r.HoldersOf != "" && r.HoldersOf == metadata["permission"]
		}
		return r.Name == metadata["role"]+metadata["permission"]+metadata["group"]
	}
	if !IsGone(err) || record.IsDefinition() || !namesMissing(record) {
		return []*Item{culprit.Item}
	}
	for _, it := range b.Items {
		hasSameName := it.Record.Kind == record.Kind && it.Record.IsRole == record.IsRole && namesMissing(it.Record)
		// An addition must not take a pending revocation with it into the rejected lane.
		hasSameHalf := !it.Pending.IsZero() && it.Pending.Revokes == culprit.Revokes
		if it == culprit.Item || hasSameName && hasSameHalf && !it.wasRejectedInRound() {
			all = append(all, it)
		}
	}
	return all
}

// MoveToRejectedLane takes the item out of the round's further calls.
func (it *Item) MoveToRejectedLane(message string) {
	it.Error = cmp.Or(ledger.StorableMessage(message), "rejected without a message")
	it.Cause.Lane = ledger.RejectedLane
	it.Attempts = min(it.Attempts+1, maxAttempts)
}

// RenamedTo returns a name under which remit may still have a grant whose role or permission is gone, and which no repair would own.
// granted are the principal's roles or permissions on that resource. Such a rename is from before the mapping had a record.
func RenamedTo(owns func(planner.Record) bool, gone planner.Record, granted []string) string {
	for _, name := range granted {
		candidate := gone
		candidate.Name = name
		if candidate == gone || !owns(candidate) { // it may have its name back by now
			return name
		}
	}
	return ""
}
