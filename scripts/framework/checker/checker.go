// Package judge says whether a cluster has kept its promises, by a record of what its clients asked and heard.
//
// Each answer names a revision, so no order has to be searched for. The judges play the writes in the order of their revisions
// into a naive model, compare each answer with the model at its revision, and then compare that order with the clock of the clients.
// They know nothing of remit's code.
package checker

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A Promise is what one judge looks after.
type Promise string

const (
	Linearizable Promise = "linearizable" // writes and consistent reads have an order that agrees with the clock
	Tokens       Promise = "tokens"       // no answer is older than the token that came with the question
	Staleness    Promise = "staleness"    // no answer is older than the bound, or than a change that waited for all nodes
	Durable      Promise = "durable"      // what was acknowledged is there
	Once         Promise = "once"         // nothing is done twice, unasked, or although it was refused
	Checks       Promise = "checks"       // each answer is right at its revision, also through groups
	Together     Promise = "together"     // changes are made all or none, and only if their conditions hold
	Imports      Promise = "imports"      // each part of an import is made whole, and in order
	Undone       Promise = "undo"         // an undo does the opposite, and no more
	Ends         Promise = "ends"         // access does not end early or late, and does not return
	Watchers     Promise = "watchers"     // hear each event once, in order
	Audit        Promise = "audit"        // files have each event once, in order
	Errors       Promise = "errors"       // a call that is right fails only in ways that the docs name
)

// A Finding is a promise that was broken.
type Finding struct {
	Promise Promise
	Text    string
}

func (f Finding) String() string { return string(f.Promise) + ": " + f.Text }

// maxFindings is how many are kept of each kind: one mistake can make all later answers wrong.
const maxFindings = 3

// A Verdict says what was found, and how much there was to look at.
type Verdict struct {
	Findings []Finding
	// Judged counts for each promise how often it was put to the test.
	Judged map[Promise]int
	// LatestEnd is by how much access outlasted its end at most, in calm times.
	LatestEnd time.Duration
	// TooBusy counts the calm times in which calls were so slow that no end could be called late.
	TooBusy int
}

// A court has what the judges share.
type court struct {
	*Record
	Verdict
	found map[string]int // by the format of the text

	seen         frontier           // of all answers
	acknowledged frontier           // of writes, which the leader has applied. Other nodes may apply one sooner
	writes       map[string]*Call   // by label, without repetitions
	events       map[string][]Event // by label
	timeline     timeline
}

// Judge looks at a record.
func Judge(r *Record) Verdict {
	c := &court{
		Record: r, Verdict: Verdict{Judged: map[Promise]int{}}, found: map[string]int{},
		seen: newFrontier(r.Calls, func(*Call) bool { return true }), writes: map[string]*Call{}, events: map[string][]Event{},
	}
	c.acknowledged = newFrontier(r.Calls, func(call *Call) bool { return !call.Kind.reads() })
	for _, call := range r.Calls {
		if call.Label != "" && !call.Repeats {
			c.writes[call.Label] = call
		}
	}
	for _, e := range r.History {
		c.events[e.Label] = append(c.events[e.Label], e)
	}
	c.expect(Durable, len(r.History) > 0, "the history is empty after %d calls", len(r.Calls))
	c.playHistory()
	c.judgeOrder()
	c.judgeWrites()
	c.judgeOperations()
	c.judgeReads()
	c.judgeLateEnds()
	c.judgeFeeds(Watchers, r.Watchers)
	c.judgeFeeds(Audit, r.AuditLogs)
	c.judgeErrors()
	return c.Verdict
}

// expect notes that a promise was put to the test, and a finding unless it was kept.
func (c *court) expect(promise Promise, kept bool, format string, args ...any) bool {
	c.Judged[promise]++
	if !kept {
		if c.found[format]++; c.found[format] <= maxFindings {
			c.Findings = append(c.Findings, Finding{promise, fmt.Sprintf(format, args...)})
		}
	}
	return kept
}

// wall returns the time of day at a time of the record.
func (c *court) wall(at time.Duration) Until { return At(c.Began.Add(at)) }

// A frontier has the answers that were newer than all before them, in the order in which they came.
type frontier []*Call

func newFrontier(calls []*Call, counts func(*Call) bool) (f frontier) {
	answered := slices.DeleteFunc(slices.Clone(calls), func(c *Call) bool { return c.Outcome != Done || !counts(c) })
	slices.SortStableFunc(answered, func(a, b *Call) int { return cmp.Compare(a.End, b.End) })
	f = frontier{{End: -1 << 62}}
	for _, c := range answered {
		if c.Token.Revision > f[len(f)-1].Token.Revision {
			f = append(f, c)
		}
	}
	return f
}

// before returns the newest answer that came before a time.
func (f frontier) before(at time.Duration) *Call {
	i, _ := slices.BinarySearchFunc(f, at, func(c *Call, at time.Duration) int { return cmp.Compare(c.End, at) })
	return f[i-1]
}

// reached returns when a client first heard of a revision, or of a later one.
func (f frontier) reached(revision uint64) (at time.Duration, ever bool) {
	i, _ := slices.BinarySearchFunc(f, revision, func(c *Call, revision uint64) int { return cmp.Compare(c.Token.Revision, revision) })
	if i == len(f) {
		return 0, false
	}
	return f[i].End, true
}
