package fsm

import "fmt"

// MaxLevel is the highest level that this version supports. The level says which formats and
// semantics the cluster uses.
//
// Level 1: a single node.
// Level 2: idempotency keys (Envelope.Request, Envelope.Content); Checkpoint, BeginRestore,
// RestoreChunk and CommitRestore.
// Level 3: quotas; SetQuotas.
// Level 4: a running sum (State.Sum); errors are stored as reasons and values.
// Level 5: a history; SetHistoryLimits; Envelope.Reason and OnBehalfOf; sensitive permissions; the role
// auditor.
// Level 6: rate limits; SetRateLimits.
// Level 7: groups; PutGroup, DeleteGroup, AddMembers, RemoveMembers; roles in roles.
// Level 8: reviews; SignReview.
// Level 9: names with the joiners and variation selectors that a script or an emoji needs; reasons with several lines.
// Level 10: transactions; Transaction, RemovePrincipal, RemoveResource, MoveResource,
// UndeletePermission, UndeleteRole.
// Level 11: expiry of grants, memberships and keys; Envelope.Until; EndAccess.
// Level 12: operations; Envelope.Operation; Require; the history keeps what deleted groups had.
// Level 13: many grants in one command; ChangeGrants; the history keeps many changes in few bytes.
// Level 14: grants to everyone; closed resources; CloseResource.
// Level 15: SetConditions; Stop; CreateKey.Actor.
// Level 16: identity providers; PutProvider, DeleteProvider, Push, DeletePushed; Envelope.Person.
// Level 17: lifting a restriction needs the admin permissions for what it gives back; errors hide what the caller may not read; a
// restore keeps deactivations and follows stops by name; the digest has rate limits and included roles; the history has
// causes; Envelope.Undo.
// Level 18: PutScopedRole, PutScopedGroup, RemovePrincipalFrom; no limits on groups, roles that include others, closed resources,
// stops and kept deletions; EndAccessInProjects; a lower estimate of bytes.
// Level 19: LinkResource, UnlinkResource, SetDisplayName.
// Level 20: conditions with !=, not in, <, >, the principal or another value; included roles with conditions.
// Level 21: SetCursor.
// Level 22: grants of deleted roles and permissions do not block a move out of their group's scope.
// Level 23: display names of up to MaxDisplayNameBytes, with the invisible characters of any script.
// Level 24: the history has no-ops and the grants of deleted roles and permissions; ChangeDeletedGrant; Envelope.Redundant.
const MaxLevel = 24

// levelOfOperations is the level from which on several commands can belong together, and changes can have conditions.
const levelOfOperations = 12

// levelOfClusters is the level from which on a cluster can have several nodes.
const levelOfClusters = 2

// RaiseLevel raises the level of the cluster. It never lowers it. Propose it only when every node
// supports the new level: a node that does not support it stops here.
type RaiseLevel struct {
	Level uint32 `msgpack:"level"`
}

// Checkpoint makes every node publish and keep the state of exactly this revision, so that the
// nodes can compare it. See Store.Checkpoint.
type Checkpoint struct{}

// knownLevel fails for a command that raises the level beyond what this version supports.
func knownLevel(body Body) error {
	var level uint32
	switch c := body.(type) {
	case *Init:
		level = c.Level
	case *RaiseLevel:
		level = c.Level
	}
	if level > MaxLevel {
		return fmt.Errorf("unsupported level %d (the highest supported is %d): %w", level, MaxLevel, ErrUpgrade)
	}
	return nil
}

// requireLevel fails if the cluster's level is lower.
func (s *State) requireLevel(level uint32) *Error { return requireLevel(s.Level, level) }

// requireLevel fails if the current level is below the required one.
func requireLevel(current, required uint32) *Error {
	if current >= required {
		return nil
	}
	return levelTooLow.with(required, current)
}

func (b *batch) requireLevel(level uint32) *Error { return b.state.requireLevel(level) }

func (c *RaiseLevel) apply(b *batch) Result {
	if err := firstOf(b.requireOperator(), b.requireLevel(1)); err != nil {
		return failed(err)
	}
	if c.Level > b.state.Level {
		if b.state.Level < levelOfHistory && c.Level >= levelOfHistory {
			b.beginHistory(b.revision - 1)
		}
		b.setLevel(c.Level)
		b.changed(Change{Action: Updated, Type: TypeCluster, ID: b.state.Cluster})
	}
	return Result{}
}

func (c *Checkpoint) apply(b *batch) Result {
	if err := firstOf(b.requireOperator(), b.requireLevel(levelOfClusters)); err != nil {
		return failed(err)
	}
	b.checkpoint = true
	return Result{}
}
