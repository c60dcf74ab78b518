package journal

import (
	"slices"
	"strings"
)

// A Cause is a request that changes many grants at once. Undo needs it because the changes alone are ambiguous: a revocation and a grant
// may or may not be a move, and removing a principal who has nothing left changes nothing.
type Cause struct {
	Kind CauseKind
	// Project is zero for a cause that applies to all projects of the organisation.
	Project ID
	// From is the resource or principal, and To its new path or name. Entries from below level 17 may lack them.
	From, To string
	// More says that a later command continues it.
	More bool
	// First and Count select its changes among those of the entry.
	First, Count int
}

// Carry returns where a move or a rename takes a record, and false if it leaves the record alone. Links never move.
func (c Cause) Carry(r Record) (Record, bool) {
	switch rest, hasPrefix := strings.CutPrefix(r.On, c.From); {
	case r.Type == TypeLink:
		return r, false
	case c.Kind == PrincipalRenamed && r.Who == c.From:
		r.Who = c.To
	case c.Kind == ResourceMoved && hasPrefix && (rest == "" || rest[0] == '/'):
		r.On = c.To + rest
	default:
		return r, false
	}
	return r, true
}

// Inverse returns the move or rename that takes the records back.
func (c Cause) Inverse() Cause {
	c.From, c.To = c.To, c.From
	return c
}

// A CauseKind says what was requested. The history stores kinds, so only append to them.
type CauseKind byte

// These are the kinds of causes.
const (
	ResourceMoved CauseKind = iota + 1
	ResourceRemoved
	PrincipalRenamed
	PrincipalRemoved
	PrincipalRemovedFrom // the resource in To
	// GrantsRevoked is the revocation of all grants of a principal on the pattern in To, and GrantsRevokedBelow also of those below it.
	// They select no changes.
	GrantsRevoked
	GrantsRevokedBelow
)

// CauseOf returns the cause of the change at an index, or nil.
func (e *Entry) CauseOf(change int) *Cause {
	i, _ := slices.BinarySearchFunc(e.Causes, change+1, func(c Cause, end int) int { return c.First + c.Count - end })
	if i < len(e.Causes) && e.Causes[i].First <= change {
		return &e.Causes[i]
	}
	return nil
}

// These are the kinds of commands whose causes are inferred for old entries. Package fsm has the whole list.
const (
	callRemovePrincipal Kind = 34
	callRemoveResource  Kind = 35
	callMoveResource    Kind = 36
	callPush            Kind = 46
)

// inferCause gives an entry from below level 17 the cause that its call implies.
func (e *Entry) inferCause() {
	if len(e.Causes) > 0 || len(e.Changes) == 0 {
		return
	}
	first := &e.Changes[0]
	c := Cause{Kind: inferredKind(e.Call, first.Type), Project: first.Project, Count: len(e.Changes)}
	switch c.Kind {
	case 0:
		return
	case PrincipalRemoved:
		c.From = first.Grant.Principal
	case PrincipalRenamed:
		c.Project = ID{}
	}
	e.Causes = []Cause{c}
}

// inferredKind returns the cause that a call implies, given the type of its first change, or 0.
func inferredKind(call Kind, first RecordType) CauseKind {
	switch {
	case call == callMoveResource:
		return ResourceMoved
	case call == callRemoveResource:
		return ResourceRemoved
	case call == callRemovePrincipal:
		return PrincipalRemoved
	case call == callPush && !first.IsOfProvider():
		return PrincipalRenamed
	}
	return 0
}
