package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/project"
)

// A large move or removal takes several commands, and each validates only its own records. So that it does not stop halfway, the leader's
// dry run of the first command also examines the records of the later ones. If each command did that, the total would be quadratic.

// maxMoveLookahead is how many records of a kind the leader examines before a move or removal that takes several commands.
const maxMoveLookahead = 100_000

// These limit what can lie between two commands that count as one move or removal.
const (
	maxEntriesBetweenPages = 1000
	maxMillisBetweenPages  = 60_000
)

// looksAhead reports whether the current command is a dry run, and does not continue a recent one of the same caller. The history lacks
// a request's options, so a repetition with others also counts as a continuation. If that stops halfway, its caller gets the error.
func (b *batch) looksAhead(request Cause) bool {
	if !b.isDryRun {
		return false
	}
	for stored := range upTo(maxEntriesBetweenPages, b.state.HistoryBefore(Epoch{}, 0, 0)) {
		e := stored.Header()
		mayHaveStartedOver := e.Epoch != b.state.Epoch || len(e.Undoes) > 0 || e.Time < b.time-maxMillisBetweenPages
		if mayHaveStartedOver {
			return true
		}
		for _, c := range slices.Backward(e.Causes) {
			if c.Kind == request.Kind && c.Project == request.Project && c.From == request.From && c.To == request.To {
				return !c.More || !b.isCallerOf(e)
			}
		}
	}
	return true
}

func (b *batch) isCallerOf(e *Entry) bool {
	if b.person != nil {
		return e.Person == b.person.Principal
	}
	return e.Key == b.sender
}

func moveOf(p *project.Draft, from, to string) Cause {
	return Cause{Kind: ResourceMoved, Project: p.ID, From: from, To: to}
}
