package rpc

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/tokens"
)

// What an entry costs: one of another organisation, and one that may have to be read, with its size.
const OtherEntrySteps, ReadEntrySteps, EntryStepBytes = 1, 16, 128

// narrowedChangeSteps is what each change costs that a search has selected.
const narrowedChangeSteps = 6

// StepsToRead returns what it costs to look for some principals in an entry.
func StepsToRead(stored fsm.StoredEntry, principals int) int {
	if changes, narrowed := stored.Narrowed(); narrowed {
		return ReadEntrySteps + stored.Bytes()/EntryStepBytes + changes*narrowedChangeSteps
	}
	return ReadEntrySteps + stored.Bytes()*max(1, principals)/EntryStepBytes
}

// HistoryStart returns the time of the oldest event, if older ones are gone.
func HistoryStart(state *fsm.State) *timestamppb.Timestamp {
	if _, revision := state.HistoryStart(); revision > 0 {
		return OldestEventTime(state)
	}
	return nil
}

// OldestEventTime returns the time of the oldest event, if there is one.
func OldestEventTime(state *fsm.State) *timestamppb.Timestamp {
	if entries, complete := state.HistoryAfter(state.HistoryStart()); complete {
		for oldest := range entries {
			return convert.Timestamp(oldest.Header().Time)
		}
	}
	return nil
}

// SentEvents and sentBytes limit the events of one response.
const SentEvents, sentBytes = 100, 64 << 10

// A HistoryPosition is a revision up to which somebody has heard of all events.
type HistoryPosition struct {
	Epoch    fsm.Epoch
	Revision uint64
}

func (p HistoryPosition) Token(cluster fsm.ID) string {
	return tokens.New(cluster, p.Epoch, p.Revision).String()
}

// An EventSearch says which events to send.
type EventSearch[E proto.Message] struct {
	Query  *fsm.HistoryQuery         // finds their entries; nil for all
	Events func(fsm.StoredEntry) []E // of one entry, which all go into one response
	Budget *fsm.Budget
	Scale  int // how many times the usual size a response may have; 0 is like 1
}

// Advance returns the next events of a state after a position, and moves it past them.
func (search EventSearch[E]) Advance(p *HistoryPosition, state *fsm.State) (all []E, err error) {
	entries, complete := state.SearchAfter(search.Query, p.Epoch, p.Revision, search.Budget)
	if !complete {
		return nil, reason.HistoryNotKept.With()
	}
	bytes, scale := 0, max(search.Scale, 1)
	for stored := range entries {
		events := search.Events(stored)
		if search.Budget.Err() != nil {
			break
		}
		p.Epoch, p.Revision = stored.Place()
		for _, event := range events {
			all, bytes = append(all, event), bytes+proto.Size(event)
		}
		if len(all) >= scale*SentEvents || bytes > scale*sentBytes {
			return all, nil
		}
	}
	if err := search.Budget.Err(); err != nil {
		return all, err
	}
	if p.Epoch != state.Epoch || p.Revision < state.Revision { // else this node has yet to come there
		p.Epoch, p.Revision = state.Epoch, state.Revision
	}
	return all, nil
}
