package databases

import (
	"maps"
	"path"
	"slices"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// A mappedQuestion is about one of the users that the random statements name.
type mappedQuestion struct{ who, permission, on string }

var mappedUsers = []string{"user:1", "user:2", "user:3", "user:4", "user:100", "user:400"}

// allows is a naive evaluator.
func (f facts) allows(q mappedQuestion) bool {
	has := func(kind, who, on, name string) bool { _, ok := f[fact{kind, who, on, name}]; return ok }
	for on := q.on; on != "/"; on = path.Dir(on) {
		if has("stop", q.who, "", "") || has("stop", q.who, on, "") || has("stop", "", on, q.permission) {
			return false
		}
	}
	for one := range f {
		switch {
		case one.on != q.on:
		case one.kind == "link" && !has("close", "", q.on, "") && f.allows(mappedQuestion{q.who, q.permission, one.name}):
			return true
		case one.kind == "grant" && (one.who == "" || one.who == q.who || has("member", q.who, "", one.who)) &&
			(slices.Contains(standardRoles[one.name], q.permission) || has("role", q.permission, "", one.name)):
			return true
		}
	}
	return false
}

// allowed returns the questions that pass. The mappings grant nothing above another resource, so only links pass access on.
func (f facts) allowed() map[mappedQuestion]bool {
	all, resources := map[mappedQuestion]bool{}, map[string]bool{}
	f = maps.Clone(f)
	for one := range f {
		if one.kind == "grant" || one.kind == "link" {
			resources[one.on] = true
		} else if one.kind == "member" && !slices.Contains(mappedUsers, one.who) {
			delete(f, one)
		}
	}
	for on := range resources {
		for _, who := range mappedUsers {
			for _, permission := range standardRoles["editor"] {
				if q := (mappedQuestion{who, permission, on}); f.allows(q) {
					all[q] = true
				}
			}
		}
	}
	return all
}

// replay applies a change from the history, as far as it affects who has access now.
func (f facts) replay(c *historyv1.Change) {
	name := c.GetRecord().GetName()
	exists := !slices.Contains([]string{"REVOKED", "UNLINKED", "OPENED", "STARTED", "DELETED"}, c.Action.String())
	set := func(kind, who, name string, exists bool) {
		if f[fact{kind, who, c.ResourceUri, name}] = 0; !exists {
			delete(f, fact{kind, who, c.ResourceUri, name})
		}
	}
	switch c.Type {
	case historyv1.RecordType_GRANT:
		for _, role := range c.Roles {
			set("grant", c.PrincipalId, role.Name, exists)
		}
	case historyv1.RecordType_MEMBERSHIP:
		set("member", c.PrincipalId, name, exists)
	case historyv1.RecordType_LINK:
		set("link", "", c.Record.GetParentUri(), exists)
	case historyv1.RecordType_RESOURCE:
		set("close", "", "", exists)
	case historyv1.RecordType_PRINCIPAL, historyv1.RecordType_RESOURCE_STOP:
		set("stop", c.PrincipalId, append(c.Permissions, nil)[0].GetName(), exists)
	case historyv1.RecordType_ROLE, historyv1.RecordType_GROUP:
		for _, p := range c.Permissions {
			f[fact{"role", p.Name, "", name}] = 0
		}
		for _, p := range c.RemovedPermissions {
			delete(f, fact{"role", p.Name, "", name})
		}
		maps.DeleteFunc(f, func(one fact, _ int) bool { return !exists && (one.name == name || one.who == name) })
	}
}
