package undo

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// An item is the unit of conflict: one role or permission of a principal on a path, a membership (on is the group), a closed resource
// (without a principal), a stop (without on), a link or a display name.
// A group is tracked like a closed resource, only to tell whether its step is undone.
type item struct {
	principal, on string
	granted       fsm.ID
	parent        string // of a link
	isName        bool
}

// isRemovable reports whether the item ends with the removal of its principal or resource. Restrictions do not.
func (i item) isRemovable() bool {
	return i.principal != "" && i.on != "" || i.parent != "" || i.isName
}

// A value says whether an item exists, and when it expires: 0 for never.
type value struct {
	exists bool
	until  int64
	name   string // of a display name
}

// at returns the value at a time, by which it may have expired.
func (v value) at(now int64) value {
	if v.until != 0 && v.until <= now {
		return value{}
	}
	return v
}

// outlasts reports whether v holds for longer than another value. Display names are ordered as text, which gives a rename and its undo
// opposite directions.
func (v value) outlasts(other value) bool {
	return v.exists && (!other.exists || v.name > other.name || other.until != 0 && (v.until == 0 || v.until > other.until))
}

// transition returns the values of a change's items before and after it.
func transition(c *fsm.Change) (before, after value) {
	old, recorded := value{exists: true, until: c.Before.Until}, value{exists: true, until: c.Until}
	if c.Type == fsm.TypeDisplayName {
		old.name, recorded.name = c.Before.Name, c.Name
	}
	switch c.Action {
	case fsm.Granted, fsm.Closed, fsm.Stopped, fsm.Created, fsm.Linked:
		return value{}, recorded
	case fsm.Updated:
		return old, recorded
	}
	return recorded, value{}
}

type itemTransition struct {
	item
	before, after value
}

// transitionsOf yields what some changes did to each item of the project.
func (r *Request) transitionsOf(changes []fsm.Change) iter.Seq[itemTransition] {
	return func(yield func(itemTransition) bool) {
		for c := range r.changesOf(changes) {
			before, after := transition(c)
			for it := range itemsOf(c) {
				if !yield(itemTransition{it, before, after}) {
					return
				}
			}
		}
	}
}

// itemsOf yields the items of a change. Other kinds of records have none.
func itemsOf(c *fsm.Change) iter.Seq[item] {
	return func(yield func(item) bool) {
		switch c.Type {
		case fsm.TypeMembership:
			yield(item{principal: c.Grant.Principal, on: c.Name})
		case fsm.TypeGroup:
			if c.Action == fsm.Created || c.Action == fsm.Deleted {
				yield(item{on: c.Name})
			}
		case fsm.TypeResource, fsm.TypePrincipal:
			yield(item{principal: c.Grant.Principal, on: c.Grant.URI})
		case fsm.TypeLink:
			yield(item{on: c.Grant.URI, parent: c.Parent})
		case fsm.TypeDisplayName:
			yield(item{on: c.Grant.URI, isName: true})
		case fsm.TypeGrant:
			for _, p := range c.Grant.Permissions {
				if !yield(item{principal: c.Grant.Principal, on: c.Grant.URI, granted: p.ID}) {
					return
				}
			}
			for _, r := range c.Grant.Roles {
				if !yield(item{principal: c.Grant.Principal, on: c.Grant.URI, granted: r.ID}) {
					return
				}
			}
		}
	}
}

// The API names actions, and the types that have items, as fsm does.
var recordTypes, actions = lowerNames[fsm.RecordType](historyv1.RecordType_name), lowerNames[fsm.Action](historyv1.Action_name)

func lowerNames[T ~string](enum map[int32]string) map[int32]T {
	names := map[int32]T{}
	for number, name := range enum {
		names[number] = T(strings.ReplaceAll(strings.ToLower(name), "_", " "))
	}
	return names
}

// changeOf reads from a step as much as itemsOf and transition need.
func changeOf(m *historyv1.Change) *fsm.Change {
	c := &fsm.Change{Type: recordTypes[int32(m.Type)], Action: actions[int32(m.Action)]}
	c.Grant.Principal, c.Grant.URI = m.PrincipalId, m.ResourceUri
	if m.Everyone {
		c.Grant.Principal = fsm.Everyone
	}
	c.Name, c.Until, c.Before.Until = m.Record.GetName(), untilOf(m.Record), untilOf(m.Before)
	c.Before.Name, c.Parent = m.Before.GetName(), m.Record.GetParentUri()
	for _, p := range m.Permissions {
		c.Grant.Permissions = append(c.Grant.Permissions, &fsm.Permission{ID: idOf(p.Id)})
	}
	for _, r := range m.Roles {
		c.Grant.Roles = append(c.Grant.Roles, &fsm.Role{ID: idOf(r.Id)})
	}
	return c
}

func untilOf(r *historyv1.Record) int64 {
	if r.GetUntil() == nil {
		return 0
	}
	return r.Until.AsTime().UnixMilli()
}

func idOf(text string) fsm.ID {
	id, _ := fsm.ParseID(text)
	return id
}

// isWithin reports whether a path is another one or below it. A wildcard counts as text, as it does when a resource is moved or removed.
func isWithin(path, parent string) bool {
	rest, ok := strings.CutPrefix(path, parent)
	return ok && (rest == "" || rest[0] == '/')
}
