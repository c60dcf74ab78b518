package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
)

// Undo marks a command as the inverse of earlier entries of the history. The leader works the inverse out; apply records what it undoes.
type Undo struct {
	// Revisions are those of the entries, in ascending order.
	Revisions []uint64 `msgpack:"revisions"`
	// Partial are those of them that are not undone completely, also in order.
	Partial []uint64 `msgpack:"partial,omitempty"`
	// Hold is the oldest revision that later parts of the undo need, if there are any. The history keeps it for them.
	Hold uint64 `msgpack:"hold,omitempty"`
	// Checked is the revision up to which the leader has looked for conflicts.
	Checked uint64 `msgpack:"checked"`
	// Project is where it undoes them. It is set from level 24 on, at which an undo that changes nothing is recorded, too.
	Project *ID `msgpack:"project,omitempty"`
	// Idle has the hashes of the records that it undoes without a change, such as a grant that was revoked again. From level 24 on.
	Idle []uint64 `msgpack:"idle,omitempty"`
}

// undo applies an undo, unless an entry has come into the log, since the leader looked for conflicts, that could be one. That error is not
// remembered, so the leader looks again. Unlike FootprintOf, it ignores other grants of the same principals: in a busy project, a large
// undo would never get through.
func (b *batch) undo(c *Command) Result {
	if err := b.requireLevel(base.LevelOfCauses); err != nil {
		return failed(err)
	}
	entries, complete := b.state.HistoryAfter(b.state.Epoch, c.Envelope.Undo.Checked)
	if !complete {
		return failed(base.ChangedMeanwhile.With())
	}
	changed, noOps, steps := map[target]bool{}, map[uint64]bool{}, 0
	for stored := range entries {
		if stored.Organisation() != organisationOf(c.Body) {
			continue
		}
		if steps += entrySteps + stored.Bytes()/entryStepBytes; steps > lateSteps {
			return failed(base.ChangedMeanwhile.With())
		}
		e := stored.Read()
		if e.Call == KindSplitPermission { // it can have copied any record
			return failed(base.ChangedMeanwhile.With())
		}
		addTargets(e, changed)
		for hash := range e.NoOps() {
			noOps[hash] = true
		}
	}
	if len(changed) > 0 && concerns(c.Body, changed) {
		return failed(base.ChangedMeanwhile.With())
	}
	if len(noOps) == 0 {
		return c.Body.apply(b)
	}
	return b.atomically(base.LevelOfExactUndo, func(b *batch) (Result, *Error) { // only the changes tell the records of a command
		r := c.Body.apply(b)
		for change := range base.Chained(slices.Values(b.changes), slices.Values(b.hidden.Changes)) {
			for record := range change.Records() {
				if noOps[record.Hash(change.Project)] {
					return r, base.ChangedMeanwhile.With()
				}
			}
		}
		return r, r.Err
	})
}

// organisationOf returns whose data a command changes.
func organisationOf(body Body) ID {
	if c, ok := body.(*Transaction); ok {
		return c.organisation()
	}
	scope, _ := scopeOf(body)
	return scope.Organisation
}

// A target is what a principal has on a resource or in a group. Without on, it is all that the principal has. Without a principal, it is
// all on the resource and below it.
type target struct{ principal, on string }

// definitionTarget stands for a role or permission. No principal has a NUL in its name.
func definitionTarget(id ID) target { return target{"\x00", id.String()} }

func (t target) isIn(changed map[target]bool) bool {
	if changed[t] || changed[target{principal: t.principal}] {
		return true
	}
	for on := t.on; strings.HasPrefix(on, "/"); on = on[:strings.LastIndexByte(on, '/')] {
		if changed[target{on: on}] {
			return true
		}
	}
	return false
}

// addTargets adds what an entry has changed, moved or removed.
func addTargets(e *Entry, to map[target]bool) {
	for _, c := range e.Causes {
		if c.Kind != ResourceMoved && c.Kind != ResourceRemoved {
			to[target{principal: c.From}] = true
		} else {
			to[target{on: c.From}] = true
		}
	}
	for i := range e.Changes {
		c := &e.Changes[i]
		switch by := journal.TypeInfo(c.Type).Identifier; {
		case by == journal.ByPrincipal || by == journal.ByURI:
			to[target{c.Grant.Principal, c.Grant.URI}] = true
		case by == journal.ByMember:
			to[target{c.Grant.Principal, c.Name}] = true
		case c.Action == Deleted && (by == journal.ByName || c.Type == TypePushedUser || c.Type == TypePushedGroup):
			to[target{principal: c.Name}] = true
		case c.Type == TypeRole || c.Type == TypePermission:
			to[definitionTarget(c.ID)] = true
		}
	}
}

// concerns reports whether a command is about one of the targets, also where it would change nothing.
func concerns(body Body, targets map[target]bool) bool {
	anyMember := func(group string, members []string) bool {
		return slices.ContainsFunc(members, func(member string) bool { return target{member, group}.isIn(targets) })
	}
	switch c := body.(type) {
	case *PutGrant:
		return target{c.Principal, c.URI}.isIn(targets)
	case *Revoke:
		return target{c.Principal, c.URI}.isIn(targets)
	case *ChangeDeletedGrant:
		return target{c.Principal, c.URI}.isIn(targets)
	case *ChangeDeletedInRole:
		return slices.ContainsFunc(slices.Concat(c.Add, c.Remove, []ID{c.Role}), func(id ID) bool { return targets[definitionTarget(id)] })
	case *AddMembers:
		return anyMember(c.Group, c.Members)
	case *RemoveMembers:
		return anyMember(c.Group, c.Members)
	case *CloseResource:
		return target{on: c.URI}.isIn(targets)
	case *LinkResource:
		return target{on: c.URI}.isIn(targets) || target{on: c.Parent}.isIn(targets)
	case *UnlinkResource:
		return target{on: c.URI}.isIn(targets)
	case *PutLink:
		return target{on: c.URI}.isIn(targets) || target{on: c.Parent}.isIn(targets)
	case *DeleteLink:
		return target{on: c.URI}.isIn(targets)
	case *SetDisplayName:
		return target{on: c.URI}.isIn(targets)
	case *SetPrincipalName:
		return target{principal: c.Principal}.isIn(targets)
	case *Stop:
		return target{principal: c.Principal}.isIn(targets)
	case *StopOnResource:
		return target{c.Principal, c.URI}.isIn(targets)
	case *ChangeGrants:
		return slices.ContainsFunc(c.Grants, func(g GrantChange) bool { return target{g.Principal, g.URI}.isIn(targets) })
	case *Transaction:
		return slices.ContainsFunc(c.Parts, func(part *Command) bool { return concerns(part.Body, targets) })
	}
	return false
}
