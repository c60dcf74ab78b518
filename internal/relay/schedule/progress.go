package schedule

import (
	"time"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
)

// Progress is what a relay needs to continue where another has stopped. It is stored as JSON, which the SQL function freshness and the
// relays of earlier releases read too.
type Progress struct {
	// Project and Server are what the mapping was first used with, or last confirmed for.
	Project string `json:"project"`
	Server  string `json:"server"`
	// Fingerprint is that of the catalog when the scans were last scheduled.
	Fingerprint Fingerprint `json:"fingerprint"`
	// Floor and Open are those of the Backlog.
	Floor int64   `json:"floor"`
	Open  []int64 `json:"open,omitempty"`
	// EvaluatedUntil is that of the Watermark, by the database's clock. It is zero before the first load ends, and after a restore.
	EvaluatedUntil time.Time `json:"evaluated_until,omitzero"`
	// Sources are those that can have rows in the ledger.
	Sources []string         `json:"sources"`
	Scans   map[string]*Scan `json:"scans,omitempty"`
	Load    *Load            `json:"load,omitempty"`
	// Deployment is set while the installed mapping has a transition.
	Deployment *Deployment `json:"deployment,omitempty"`
	// TransitionProblem says why the relay has set that transition aside and evaluates only the old version, or takes none of its steps.
	TransitionProblem string `json:"transition_problem,omitempty"`
	// User is the relays' database user. It is empty until one has begun a term.
	User string `json:"user,omitempty"`
	// MaxFormat is the newest format of the tables that the leader works with. A relay of the level 33 release omits it.
	MaxFormat int `json:"max_format,omitempty"`
	// Adopts means that the latest load claims the restrictions that exist already.
	Adopts bool `json:"adopts,omitempty"`
	// IsRestored means that remit can have any access: it has lost deliveries or has redirects, and has not been compared with the ledger
	// since, or there is a Mismatch.
	IsRestored bool `json:"restored,omitempty"`
	// Linked are those that the audit of a load or a restore has found, until they have all its revocations.
	Linked ledger.Linked `json:"linked,omitempty"`
	// HeldSince is set while HasUntrackedRevocations.
	HeldSince time.Time `json:"held_since,omitzero"`
	// Problems are the errors of suspended sources by name, and those under AuditProblem and PatternsProblem.
	Problems map[string]string `json:"problems,omitempty"`
	// Mismatch is set from a restore of either side until the installed mapping is known to be the deployed one.
	Mismatch *Mismatch `json:"mismatch,omitempty"`
	// FormerPatterns are the stored ones from before they were widened, until an audit has looked for hand-made records outside them.
	// They are bytes because they can contain NUL, which jsonb cannot store in a string.
	FormerPatterns []byte `json:"former_patterns,omitzero"`
	// Adopted is that of the last load, while it awaits a confirmation. A mapping with the PatternsBeforeLoad takes that load back.
	Adopted            ledger.Adopted `json:"adopted,omitempty"`
	PatternsBeforeLoad []byte         `json:"patterns_before_load,omitempty"`
	// HandMade counts those that await a confirmation, and IsMigrating means that remit still has redirects. Both are for the status.
	HandMade    int  `json:"hand_made,omitempty"`
	IsMigrating bool `json:"migrating,omitempty"`
	// Omitted are for the status, which reads only the database. HasNewPolicy means that the requested audit follows a change of permissions or roles.
	Omitted      Omissions `json:"omitted,omitempty"`
	HasNewPolicy bool      `json:"new_policy,omitempty"`
	// TypeConflicts are for commands without a node. They are nil until the relay has read the resource types, and then usually empty.
	TypeConflicts []mapping.Declaration `json:"type_conflicts,omitzero"`
	// RepairBegan and RepairEnded are the times of the latest search for drift.
	RepairBegan time.Time `json:"repair_began,omitzero"`
	RepairEnded time.Time `json:"repair_ended,omitzero"`
	// FollowedUntil is the position in remit's history up to which the relay has looked for a reason to audit.
	FollowedUntil string `json:"followed_until,omitempty"`
	// NeedsAudit means that one must start without waiting for the interval.
	NeedsAudit bool `json:"needs_audit,omitempty"`
	// isAuditLate means that the current audit began before that, and so does not count.
	isAuditLate bool
	// isAuditExtra means that the current audit is no part of a repair or a load.
	isAuditExtra bool
	AuditEnded   time.Time `json:"audit_ended,omitzero"`
	// IsCopied means that this state is another database's, until a handover is adopted or the copy is confirmed.
	IsCopied bool `json:"copied,omitempty"`
	// Handover is set from remit sync handover until a copy adopts it, or it is cancelled.
	Handover *fencing.Handover `json:"handover,omitempty"`
}

// These keys of Problems are those of the audit, and of patterns that remit rejects. No source can have them.
const (
	AuditProblem    = ""
	PatternsProblem = "."
)

// MayHaveUnknownAccess reports whether remit may have access of which even the ledger knows nothing. No user is exempt from the
// hold then.
func (p *Progress) MayHaveUnknownAccess() bool { return p.Load != nil || p.IsRestored }

// MayHaveLostClaims reports whether a restriction can be in remit only because an operator has placed it, although the ledger has it too.
func (p *Progress) MayHaveLostClaims() bool {
	return p.IsRestored || p.Load != nil && p.Load.FollowsDivergence
}

// HasUntrackedRevocations reports whether remit may lack a revocation that neither a marker nor a dirty record stands for. Nothing tells
// which tenant that is in, so all tenants are held.
func (p *Progress) HasUntrackedRevocations() bool {
	if p.MayHaveUnknownAccess() {
		return true
	}
	for _, scan := range p.Scans {
		if scan.MayRevoke {
			return true
		}
	}
	return false
}

// UpdateHeldSince must precede each write of the progress, because freshness detects untracked revocations by that field.
func (p *Progress) UpdateHeldSince(now time.Time) {
	if !p.HasUntrackedRevocations() {
		p.HeldSince = time.Time{}
	} else if p.HeldSince.IsZero() {
		p.HeldSince = now
	}
}
