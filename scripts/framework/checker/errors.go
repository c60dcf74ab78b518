package checker

import (
	"maps"
	"slices"
)

// expectedReasons are the errors that a valid request may get.
var expectedReasons = []string{
	"", // the network's
	// Faults.
	"API_KEY_UNCONFIRMED", "BACKUP_BEING_READ", "CALLER_UNKNOWN", "DEADLINE_EXCEEDED", "DISK_LOW", "NODE_BUSY", "NODE_NOT_READY", "NODE_REMOVED",
	"NODE_SHUTTING_DOWN", "NODE_UNREACHABLE", "NODE_WITHOUT_CLUSTER", "NOT_APPLIED", "NOT_EVERYWHERE",
	"OUTCOME_UNKNOWN", "QUORUM_LOST", "READ_NOT_CONFIRMED", "REVISION_NOT_REACHED",
	"STATE_TOO_OLD",
	"REQUEST_TOO_LARGE", // for the time that it may take, on a node that is paused
	// Other clients, restores and time.
	"CONDITION_NOT_MET", "EVENT_NOT_FOUND", "INVALID_END", "LINK_NOT_FOUND", "REVISION_TOKEN_EXPIRED", "UNDO_CONFLICT",
}

// upgradeReasons may reject a new feature until an upgrade has raised the level.
var upgradeReasons = []string{"LEVEL_TOO_LOW"}

// replicaReasons may end the stream of a local replica.
var replicaReasons = []string{"REPLICA_RELOAD_REQUIRED"}

// manyRejections is so many that some requests of their kind should have succeeded.
const manyRejections = 30

func (c *checker) checkErrors() {
	done, refused := map[string]int{}, map[string]int{}
	for _, call := range c.Calls {
		kind, reasons := string(call.Kind), call.Retried
		if call.Kind == Apply && slices.ContainsFunc(slices.Concat(call.Parts...), func(c Change) bool { return c.Verb == Give && c.Until != ForEver }) {
			kind += " with an end"
		}
		if call.Outcome == Done {
			done[kind]++
		} else {
			reasons = append(slices.Clip(reasons), call.Reason)
			if call.Outcome == Refused && call.Reason != "NOT_APPLIED" && !slices.Contains(upgradeReasons, call.Reason) {
				refused[kind]++
			}
		}
		for _, reason := range reasons {
			expected := slices.Contains(expectedReasons, reason) || c.Upgraded && slices.Contains(upgradeReasons, reason) ||
				call.Local && slices.Contains(replicaReasons, reason) || c.isExplainedByHold(call, reason)
			c.expect(Errors, expected, "%s got "+reason+": %s", call, call.Error)
		}
	}
	if c.Replicas > 0 {
		served := slices.ContainsFunc(c.Calls, func(call *Call) bool { return call.Local && call.Outcome == Done })
		c.expect(Errors, served, "none of the %d local replicas answered a check", c.Replicas)
	}
	delete(refused, string(Move)) // writers guess the old parent, and checkWrites verifies each rejection
	for _, kind := range slices.Sorted(maps.Keys(refused)) {
		c.expect(Errors, done[kind] > 0 || refused[kind] < manyRejections, "no %s was done, and %d were refused", kind, refused[kind])
	}
}
