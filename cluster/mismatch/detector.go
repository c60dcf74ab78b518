// Package mismatch finds out whether the state of a node differs from that of the other
// members. All that it does rests on sums, which it compares and does not understand.
// DESIGN.md says what a node concludes, and why.
package mismatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/disk"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

const (
	// interval is how often a node compares its state with the others', doubtInterval the same
	// while one contradicts it, and restInterval while all agree and nothing is written.
	interval      = time.Second
	doubtInterval = 100 * time.Millisecond
	restInterval  = 10 * time.Second
	// askTimeout is how long a member may take to tell its sums.
	askTimeout = 500 * time.Millisecond
	// A node that starts tries so long to compare all that it has, with a pause between two
	// tries.
	startTimeout = 2 * time.Second
	startPause   = 10 * time.Millisecond
)

// A Sum is the running sum of all commands up to a revision. Nodes that hold the same state
// have the same sum at the same revision.
type Sum struct{ Revision, Value uint64 }

// A Config is what a Detector needs of its node.
type Config struct {
	ID     uuid.UUID
	Folder *disk.Folder
	Logger *slog.Logger
	// Sums returns the newest sums of the node's state that are known at or below a revision,
	// newest first; none if the state has none. Nil switches the comparison off.
	Sums func(revision uint64) []Sum
	// Revision returns that of the node's state.
	Revision func() uint64
	// Members returns all members, and Voters those that vote.
	Members, Voters func() []uuid.UUID
	// Leads reports whether the node leads.
	Leads func() bool
	// Ask tells a member this node's newest sum, and asks for its sums at or below that revision.
	Ask func(ctx context.Context, member uuid.UUID, newest Sum) (*nodev1.SumsResponse, error)
	// ApplyNoop writes a command that changes nothing, on the leader.
	ApplyNoop func(ctx context.Context) error
	// Name returns the name of a member, for people.
	Name func(uuid.UUID) string
}

// A Detector compares the state of its node with the other members'.
type Detector struct {
	cfg   Config
	found atomic.Pointer[finding] // nil while nothing speaks against the node's state
	// agreed is the newest sum of all members in the last round; nil if they had different ones,
	// or if a member has asked with another one since.
	agreed    atomic.Pointer[agreement]
	disagrees chan struct{} // has a value when a member has asked with another sum

	mu       sync.Mutex // held during a round
	last     verdict
	reported bool // that nobody knows who is wrong
	// contradictions has the sums that differ from this node's, by member, until the member
	// says something else: one that goes away takes nothing back.
	contradictions map[uuid.UUID]Sum
	lags           map[uuid.UUID]*lag
}

// A finding is what speaks against the node's state.
type finding struct {
	reason string // for people, with what to do
	wrong  bool   // this node's state is wrong, for good; else nobody knows whose is
}

// An agreement is a sum that was the newest of all members.
type agreement struct {
	Sum
	since time.Time
}

// Open returns a detector. If the state of the folder's node was found to be wrong before, it
// still is: the folder holds what made it so.
func Open(cfg Config) (*Detector, error) {
	d := &Detector{cfg: cfg, contradictions: map[uuid.UUID]Sum{}, disagrees: make(chan struct{}, 1)}
	reason, err := cfg.Folder.Read(disk.MismatchFile)
	if errors.Is(err, os.ErrNotExist) {
		return d, nil
	}
	if err != nil {
		return nil, err
	}
	d.found.Store(&finding{strings.TrimSpace(string(reason)), true})
	cfg.Logger.Error(d.found.Load().reason)
	return d, nil
}

// Difference says why the node must not answer: other members hold another state. If wrong is
// set, it is this node's state that is wrong; else nobody knows whose is. It is empty if
// nothing speaks against the node.
func (d *Detector) Difference() (reason string, wrong bool) {
	if f := d.found.Load(); f != nil {
		return f.reason, f.wrong
	}
	return "", false
}

// Wrong reports whether the node's state is known to be wrong.
func (d *Detector) Wrong() bool {
	_, wrong := d.Difference()
	return wrong
}

// Run compares the states until the context ends.
func (d *Detector) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if !d.rests() {
			d.compare(ctx, 0)
		}
		pause := interval
		if d.found.Load() != nil && !d.Wrong() {
			pause = doubtInterval
		}
		select {
		case <-ctx.Done():
		case <-d.disagrees:
		case <-time.After(pause):
		}
	}
}

// rests reports whether another round would only say again that all members agree.
func (d *Detector) rests() bool {
	agreed, own := d.agreed.Load(), d.sums(math.MaxUint64)
	return agreed != nil && len(own) > 0 && own[0] == agreed.Sum && time.Since(agreed.since) < restInterval
}

// CompareAll compares all of the node's state at once, as a node does before it answers for
// the first time. Members that are away, or behind, are not waited for long.
func (d *Detector) CompareAll(ctx context.Context) {
	if len(d.cfg.Members()) < 2 || len(d.sums(math.MaxUint64)) == 0 {
		return
	}
	if d.cfg.Leads() {
		d.applyNoop(ctx)
	}
	revision, enough := d.cfg.Revision(), max(len(d.cfg.Voters())/2, 1)
	for deadline := time.Now().Add(startTimeout); d.compare(ctx, revision) < enough && time.Now().Before(deadline); {
		select {
		case <-ctx.Done():
			return
		case <-time.After(startPause):
		}
	}
}

// Answer returns the sums that another node asks for.
func (d *Detector) Answer(request *nodev1.SumsRequest) *nodev1.SumsResponse {
	if agreed := d.agreed.Load(); agreed != nil && agreed.Sum != (Sum{request.GetRevision(), request.GetValue()}) {
		d.agreed.Store(nil)
		select {
		case d.disagrees <- struct{}{}:
		default:
		}
	}
	if d.Wrong() {
		return &nodev1.SumsResponse{WrongState: true}
	}
	response := &nodev1.SumsResponse{Revision: d.cfg.Revision()}
	for _, sum := range d.sums(request.GetRevision()) {
		response.Sums = append(response.Sums, &nodev1.Sum{Revision: sum.Revision, Value: sum.Value})
	}
	return response
}

func (d *Detector) sums(revision uint64) []Sum {
	if d.cfg.Sums == nil {
		return nil
	}
	return d.cfg.Sums(revision)
}

// compare asks the other members for their sums, and judges. It returns how many could be
// compared at a revision or a later one.
func (d *Detector) compare(ctx context.Context, since uint64) (compared int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	own := d.sums(math.MaxUint64)
	if len(own) == 0 || d.Wrong() {
		return 0
	}
	members := d.cfg.Members()
	answers := d.ask(ctx, members, own[0])
	if ctx.Err() != nil {
		return 0
	}
	d.writeForLagging(ctx, own[0].Revision, answers)
	agree, upToDate, silent := 1, 0, false
	maps.DeleteFunc(d.contradictions, func(id uuid.UUID, _ Sum) bool { return !slices.Contains(members, id) || answers[id].GetWrongState() })
	for _, id := range members {
		theirs, same, known := d.compareWith(answers[id], own[0])
		if known && theirs.Revision >= since {
			compared++
		}
		if id == d.cfg.ID || theirs == own[0] && answers[id].GetRevision() == theirs.Revision {
			upToDate++
		}
		_, contradicted := d.contradictions[id]
		switch {
		case known && d.note(id, theirs, same):
			agree++
		case contradicted && !known:
			silent = true
		}
	}
	now := judge(agree, slices.Collect(maps.Values(d.contradictions)))
	if now == wrong && silent {
		now = undecided // wrong is for good, so it takes the word of those who are there
	}
	d.conclude(now)
	d.agreed.Store(nil)
	if upToDate == len(members) {
		d.agreed.Store(&agreement{own[0], time.Now()})
	}
	return compared
}

// ask tells the other members the node's newest sum, and asks for theirs up to there. Those that
// do not answer, or do not know the question, are not in the result.
func (d *Detector) ask(ctx context.Context, members []uuid.UUID, newest Sum) map[uuid.UUID]*nodev1.SumsResponse {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	answers := make(map[uuid.UUID]*nodev1.SumsResponse)
	for _, id := range members {
		if id == d.cfg.ID {
			continue
		}
		asking.Go(func() {
			if answer, err := d.cfg.Ask(ctx, id, newest); err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[id] = answer
			}
		})
	}
	asking.Wait()
	return answers
}

// compareWith compares a member's answer with the node's own sums, of which the newest is
// given, at the newest revision at which both are known. There may be none.
func (d *Detector) compareWith(answer *nodev1.SumsResponse, newest Sum) (theirs Sum, same, known bool) {
	for _, sum := range answer.GetSums() {
		theirs = Sum{sum.GetRevision(), sum.GetValue()}
		for _, own := range append(d.sums(theirs.Revision), newest) {
			if own.Revision == theirs.Revision {
				return theirs, own == theirs, true
			}
		}
	}
	return Sum{}, false, false
}

// note notes a member's sum, and reports whether the member agrees with this node. If both held
// the same at an earlier revision, that takes back nothing that the member said of a later one.
func (d *Detector) note(id uuid.UUID, theirs Sum, same bool) (agrees bool) {
	switch {
	case !same:
		d.contradictions[id] = theirs
		return false
	case theirs.Revision < d.contradictions[id].Revision:
		return false
	}
	delete(d.contradictions, id)
	return true
}

// conclude acts on a verdict. A node that is contradicted does not answer from then on. That
// it is wrong takes two rounds, since it is for good.
func (d *Detector) conclude(now verdict) {
	again := now == d.last
	d.last = now
	switch {
	case now == right:
		if d.found.Swap(nil) != nil {
			d.cfg.Logger.Warn("this node's state no longer conflicts with other members, or a majority agrees with it: serving requests again")
		}
		d.reported = false
	case now == wrong && again:
		repair := fmt.Sprintf("remove it from the cluster (run remit leave %s against another node), delete its data directory, and rejoin it", d.cfg.ID)
		if slices.Equal(d.cfg.Voters(), []uuid.UUID{d.cfg.ID}) {
			repair = "it is the only voter, so recover from another member's data directory (remit recover)"
		}
		d.setWrong(fmt.Sprintf("this node's state has diverged: it differs from that of %s. Its disk or memory may be faulty: %s", d.others(), repair))
	default:
		reason := fmt.Sprintf("this node's state differs from that of %s, and there is no majority to decide which is correct: "+
			"start the members that are down, or remove the faulty ones (remit leave)", d.others())
		d.found.Store(&finding{reason: reason})
		if again && !d.reported {
			d.reported = true
			d.cfg.Logger.Error(reason)
		}
	}
}

// setWrong notes for good that the node's state is wrong.
func (d *Detector) setWrong(reason string) {
	d.found.Store(&finding{reason, true})
	d.cfg.Logger.Error(reason)
	if err := d.cfg.Folder.Write(disk.MismatchFile, []byte(reason+"\n")); err != nil {
		d.cfg.Logger.Error("cannot record in the data directory that this node's state has diverged", "error", err)
	}
}

// others lists the members that contradict this node, for people.
func (d *Detector) others() string {
	var names []string
	for id := range d.contradictions {
		names = append(names, d.cfg.Name(id))
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}
