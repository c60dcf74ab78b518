package checker

import (
	"fmt"
	"time"
)

// A Record holds all requests and responses of the clients. Its times count from Began, on one monotonic clock.
type Record struct {
	Began          time.Time
	StalenessBound time.Duration
	// Upgraded says that the cluster began with the previous release.
	Upgraded bool
	// Replicas is the number of clients with a local replica.
	Replicas int `json:",omitempty"`
	Calls    []*Call
	// History is what the cluster says at the end that it has done. The checker verifies all of it.
	History []Event
	// Watchers are what each of them received, and AuditLogs what each file has.
	Watchers, AuditLogs []Feed
	// Calm are the times without faults, and with none just before.
	Calm []Span
	// Removed says from when on a node may be no member, although it runs. No change waits for it then.
	Removed map[string]time.Duration `json:",omitempty"`
	// Uploads are the snapshots that restores have sent, whether or not they were applied.
	Uploads []Upload `json:",omitempty"`
	// Backup is nil if the cluster made no continuous backup.
	Backup *ContinuousBackup `json:",omitempty"`
}

// An Upload sends a snapshot through the log.
type Upload struct {
	Span
	Bytes int
}

// A Span is a stretch of time.
type Span struct{ From, To time.Duration }

// Kind says what a call is for.
type Kind string

const (
	Write   Kind = "write"   // one change, by the call for it
	Move    Kind = "move"    // of the folder: it requires the old link, takes it, and gives the new one
	Apply   Kind = "apply"   // a transaction, maybe with expiries and preconditions
	Import  Kind = "import"  // rows, in one part or in several
	Undo    Kind = "undo"    // of the event at Target
	Restore Kind = "restore" // of the backup that was made at Target
	Release Kind = "release" // of the hold that a restore has placed
	Check   Kind = "check"
	Export  Kind = "export"
	Backup  Kind = "backup"
)

func (k Kind) reads() bool { return k == Check || k == Export || k == Backup }

// Mode says how fresh the response to a read has to be.
type Mode string

const (
	MinimizeLatency Mode = "minimize_latency"
	AtLeastAsFresh  Mode = "at_least_as_fresh"
	FullyConsistent Mode = "fully_consistent"
)

// Outcome is what a client knows of its call.
type Outcome string

const (
	Done    Outcome = "done"
	Refused Outcome = "refused" // each attempt was told that it has changed nothing
	Unknown Outcome = "unknown"
)

// A Call is a read, or a write with all its attempts.
type Call struct {
	Kind       Kind
	Node       string // of the last attempt
	REST       bool   `json:",omitempty"`
	Local      bool   `json:",omitempty"` // Node names a local replica of the SDK
	Begin, End time.Duration

	Label      string     `json:",omitempty"` // by which the history names a write
	Parts      [][]Change `json:",omitempty"` // each is applied atomically
	Target     uint64     `json:",omitempty"`
	Everywhere bool       `json:",omitempty"`
	Holds      bool       `json:",omitempty"` // a restore puts the cluster on hold
	Repeats    bool       `json:",omitempty"` // a write that was done is sent again, with its request id
	Mode       Mode       `json:",omitempty"`
	AtLeast    Token      `json:",omitzero"`
	Asked      Decisions  `json:",omitempty"`

	Outcome Outcome
	Reason  string    `json:",omitempty"` // of the last error, if the node gave one
	Error   string    `json:",omitempty"`
	Retried []string  `json:",omitempty"` // the reasons of the attempts before the last
	Token   Token     `json:",omitzero"`
	Idle    bool      `json:",omitempty"` // an undo found nothing to do, so it was not logged and its request id is unknown
	Allowed Decisions `json:",omitempty"`
	State   *State    `json:",omitempty"` // that an export had
}

func (c *Call) String() string {
	return fmt.Sprintf("%s %s%s at %s from %s to %s", c.Kind, c.Label, c.Mode, c.Node, c.Begin.Round(time.Microsecond), c.End.Round(time.Microsecond))
}

// A Token is what a revision token says. That of a backup has no epoch.
type Token struct {
	Epoch    uint64 // its first bytes
	Revision uint64
}

// Verb says what a change does.
type Verb string

const (
	Give           Verb = "give"
	Take           Verb = "take"
	RequireHeld    Verb = "require"
	RequireMissing Verb = "require missing"
)

// A Change is what a client asks for.
type Change struct {
	Verb  Verb
	Fact  Fact
	Until Until `json:",omitempty"` // of what is given
}

// An Event is what the cluster says that it did at a revision.
type Event struct {
	Revision uint64
	Label    string `json:",omitempty"` // "" if the cluster did it by itself
	Restored bool   `json:",omitempty"`
	// Operation groups the parts of an import.
	Operation string `json:",omitempty"`
	Steps     []Step `json:",omitempty"`
}

// A Step is what happened to a fact.
type Step struct {
	Fact    Fact
	WasHeld bool `json:",omitempty"`
	Now     Until
}

// A Feed is the history as a watcher or an audit log received it.
type Feed struct {
	Name   string
	Events []Event
	// Whole says that it had the time to reach the end of the history. If not, its last event may be cut short.
	Whole bool
	// Problem says why it could not be read further.
	Problem string `json:",omitempty"`
}
