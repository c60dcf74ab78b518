// Package checker verifies a cluster's guarantees against a record of its clients' requests and responses.
//
// Each response names a revision, so there is no order to search for. The checker replays the writes in revision order into a naive
// model, compares each response with the model at its revision, and then compares that order with the clients' clock. It shares no
// code with remit.
package checker

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A Guarantee is a property that the checker verifies.
type Guarantee string

const (
	Linearizable Guarantee = "linearizable" // writes and consistent reads have an order that agrees with the clock
	Tokens       Guarantee = "tokens"       // no response is older than the token in its request
	Staleness    Guarantee = "staleness"    // no response is older than the bound, or than a change that waited for all nodes
	Durable      Guarantee = "durable"      // acknowledged writes are not lost
	Once         Guarantee = "once"         // no write is applied twice, without a request, or after a rejection
	Checks       Guarantee = "checks"       // each response is correct at its revision, also through groups
	Together     Guarantee = "together"     // transactions are atomic, and apply only if their preconditions hold
	Imports      Guarantee = "imports"      // each part of an import is applied atomically, and in order
	Undone       Guarantee = "undo"         // an undo applies the inverse, and nothing else
	Ends         Guarantee = "ends"         // access does not expire early or late, and does not return
	Holds        Guarantee = "holds"        // no check is answered between a restore and its release
	Watchers     Guarantee = "watchers"     // receive each event once, in order
	Audit        Guarantee = "audit"        // files have each event once, in order
	Backups      Guarantee = "backups"      // the continuous backup restores the state at each revision, and has no gap without a reason
	Errors       Guarantee = "errors"       // a valid request fails only with documented errors
)

// A Finding is a violation of a guarantee.
type Finding struct {
	Guarantee Guarantee
	Text      string
}

func (f Finding) String() string { return string(f.Guarantee) + ": " + f.Text }

// maxFindings is how many are kept of each kind: one bug can make all later responses wrong.
const maxFindings = 3

// A Report lists the violations, and how much was checked.
type Report struct {
	Findings []Finding
	// Checked counts the assertions for each guarantee.
	Checked map[Guarantee]int
	// LatestEnd is the longest that access outlasted its expiry in a period without faults.
	LatestEnd time.Duration
	// TooBusy counts the periods without faults in which requests were too slow to detect a late expiry.
	TooBusy int
	// Gaps describes each gap in the continuous backup, with its reason.
	Gaps []string
}

// A checker holds the state of one verification.
type checker struct {
	*Record
	Report
	found map[string]int // by the format of the text

	seen         frontier           // of all responses
	acknowledged frontier           // of writes, which the leader has applied. Other nodes may apply one sooner
	writes       map[string]*Call   // by label, without repetitions
	events       map[string][]Event // by label
	noOps        []*Call            // the undos that were recorded without a change, and so have no event
	firstHold    *Call              // the first restore that may have placed a hold
	timeline     timeline
	epochs       epochs
}

// Verify checks a record against all guarantees.
func Verify(r *Record) Report {
	r = withVisibleTargets(*r)
	c := &checker{
		Record: r, Report: Report{Checked: map[Guarantee]int{}}, found: map[string]int{},
		seen: newFrontier(r.Calls, func(*Call) bool { return true }), writes: map[string]*Call{}, events: map[string][]Event{},
		epochs: epochs{},
	}
	c.acknowledged = newFrontier(r.Calls, func(call *Call) bool { return !call.Kind.reads() })
	for _, call := range r.Calls {
		if call.Label != "" && !call.Repeats {
			c.writes[call.Label] = call
		}
		if call.Holds && (c.firstHold == nil || call.Begin < c.firstHold.Begin) {
			c.firstHold = call
		}
	}
	for _, e := range r.History {
		c.events[e.Label] = append(c.events[e.Label], e)
	}
	for _, call := range c.writes {
		if call.Kind == Undo && call.Outcome == Done && !call.Idle && len(c.events[call.Label]) == 0 {
			c.noOps = append(c.noOps, call)
		}
	}
	c.expect(Durable, len(r.History) > 0, "the history is empty after %d calls", len(r.Calls))
	c.playHistory()
	c.checkOrder()
	c.checkWrites()
	c.checkOperations()
	c.checkReads()
	c.checkHolds()
	c.checkLateExpiries()
	c.checkFeeds(Watchers, r.Watchers)
	c.checkFeeds(Audit, r.AuditLogs)
	c.checkContinuousBackup()
	c.checkErrors()
	return c.Report
}

// expect counts an assertion of a guarantee, and records a finding unless it holds.
func (c *checker) expect(guarantee Guarantee, holds bool, format string, args ...any) bool {
	c.Checked[guarantee]++
	if !holds {
		if c.found[format]++; c.found[format] <= maxFindings {
			c.Findings = append(c.Findings, Finding{guarantee, fmt.Sprintf(format, args...)})
		}
	}
	return holds
}

// wall returns the time of day at a time of the record.
func (c *checker) wall(at time.Duration) Until { return At(c.Began.Add(at)) }

// A frontier has the responses that were newer than all before them, in order of arrival.
type frontier []*Call

func newFrontier(calls []*Call, counts func(*Call) bool) (f frontier) {
	completed := slices.DeleteFunc(slices.Clone(calls), func(c *Call) bool { return c.Outcome != Done || !counts(c) })
	slices.SortStableFunc(completed, func(a, b *Call) int { return cmp.Compare(a.End, b.End) })
	f = frontier{{End: -1 << 62}}
	for _, c := range completed {
		if c.Token.Revision > f[len(f)-1].Token.Revision {
			f = append(f, c)
		}
	}
	return f
}

// before returns the newest response that came before a time.
func (f frontier) before(at time.Duration) *Call {
	i, _ := slices.BinarySearchFunc(f, at, func(c *Call, at time.Duration) int { return cmp.Compare(c.End, at) })
	return f[i-1]
}

// reached returns when a client first saw a revision, or of a later one.
func (f frontier) reached(revision uint64) (at time.Duration, ever bool) {
	i, _ := slices.BinarySearchFunc(f, revision, func(c *Call, revision uint64) int { return cmp.Compare(c.Token.Revision, revision) })
	if i == len(f) {
		return 0, false
	}
	return f[i].End, true
}
