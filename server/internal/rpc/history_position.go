package rpc

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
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
		if oldest, ok := state.OldestEntry(); ok {
			return convert.Timestamp(oldest.Time)
		}
	}
	return nil
}

// sentEvents and sentBytes limit the events of one response.
const sentEvents, sentBytes = 100, 64 << 10

// A HistoryPosition is a revision up to which somebody has heard of all events.
type HistoryPosition struct {
	Epoch    fsm.Epoch
	Revision uint64
}

func (p HistoryPosition) Token(cluster fsm.ID) string {
	return tokens.New(cluster, p.Epoch, p.Revision).String()
}

// An EventSearch says which events to send.
type EventSearch struct {
	Query  *fsm.HistoryQuery                      // finds their entries; nil for all
	Event  func(fsm.StoredEntry) *historyv1.Event // returns nil to send nothing
	Budget *fsm.Budget
}

// Advance returns the next events of a state, and advances past them.
func (p *HistoryPosition) Advance(state *fsm.State, search EventSearch) (all []*historyv1.Event, err error) {
	entries, complete := state.SearchAfter(search.Query, p.Epoch, p.Revision, search.Budget)
	if !complete {
		return nil, reason.HistoryNotKept.With()
	}
	bytes := 0
	for stored := range entries {
		event := search.Event(stored)
		if search.Budget.Err() != nil {
			break
		}
		p.Epoch, p.Revision = stored.Place()
		if event == nil {
			continue
		}
		event.Token = p.Token(state.Cluster)
		all = append(all, event)
		if bytes += proto.Size(event); len(all) == sentEvents || bytes > sentBytes {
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
