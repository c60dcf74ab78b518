package databases

import (
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// A mappedQuestion is about one of the users that the random statements name.
type mappedQuestion struct{ who, permission, on string }

var mappedUsers = []string{"user:1", "user:2", "user:3", "user:4", "user:100", "user:400"}

// allows is a naive evaluator. below has the resources whose links have led here, because the links of several states can form a cycle.
func (f facts) allows(q mappedQuestion, below ...string) bool {
	if slices.Contains(below, q.on) {
		return false
	}
	has := func(kind, who, on, name string) bool { _, ok := f[fact{kind, who, on, name}]; return ok }
	for on := q.on; on != "/"; on = path.Dir(on) {
		if has("stop", q.who, "", "") || has("stop", q.who, on, "") || has("stop", "", on, q.permission) {
			return false
		}
	}
	for one := range f {
		switch {
		case one.on != q.on:
		case one.isLink() && !has("close", "", q.on, "") && f.meetsLimits(one, q):
			if f.allows(mappedQuestion{q.who, q.permission, one.name}, append(below, q.on)...) {
				return true
			}
		case f.isGrantTo(one, q.who) && f.gives(one.name, q.permission, "region = "+mappedRegion):
			return true
		}
	}
	return false
}

func (f facts) isGrantTo(one fact, who string) bool {
	_, isMember := f[fact{"member", who, "", one.who}]
	return one.kind == "grant" && (one.who == "" || one.who == who || isMember)
}

// meetsLimits reports whether a link works for a question. Conditional roles count for neither limit.
func (f facts) meetsLimits(link fact, q mappedQuestion) bool {
	if link.who != "" && !f.gives(link.who, q.permission, "") {
		return false
	}
	_, pass, needsPass := strings.Cut(link.kind, "/")
	if !needsPass {
		return true
	}
	for one := range f {
		if one.on == link.on && f.isGrantTo(one, q.who) && f.gives(one.name, pass, "") {
			return true
		}
	}
	return false
}

// mappedRegion is the only value of a request that conditions compare.
const mappedRegion = "North America"

func (one fact) isCondition() bool { return one.kind == "role" && strings.Contains(one.who, " ") }

// gives reports whether a role has a permission, or includes a role that gives it, if only one condition is met. The
// applications' includes form no cycle.
func (f facts) gives(role, permission, metCondition string) bool {
	if standard, isStandard := standardRoles[role]; isStandard {
		return slices.Contains(standard, permission)
	}
	gives := false
	for one := range f {
		switch {
		case one.kind != "role" || one.name != role:
		case one.isCondition() && one.who != metCondition:
			return false
		case one.who == permission || f.gives(one.who, permission, metCondition):
			gives = true
		}
	}
	return gives
}

// allowed returns the questions that pass. The mappings grant nothing above another resource, so only links pass access on.
func (f facts) allowed() map[mappedQuestion]bool {
	all, resources := map[mappedQuestion]bool{}, map[string]bool{}
	f = f.withoutOtherUsers()
	for one := range f {
		if one.kind == "grant" || one.isLink() {
			resources[one.on] = true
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

// withoutOtherUsers drops the users that only fill bulk changes, and would slow the evaluator down.
func (f facts) withoutOtherUsers() facts {
	f = maps.Clone(f)
	maps.DeleteFunc(f, func(one fact, _ int) bool {
		return strings.HasPrefix(one.who, "user:") && !slices.Contains(mappedUsers, one.who)
	})
	return f
}

// inherits reports whether links lead from one tenant into another, or both are the same.
func (f facts) inherits(tenant, from string) bool {
	reached := []string{tenant}
	for i := 0; i < len(reached); i++ {
		for one := range f {
			if one.isLink() && mappedTenant(one.on) == reached[i] && !slices.Contains(reached, mappedTenant(one.name)) {
				reached = append(reached, mappedTenant(one.name))
			}
		}
	}
	return slices.Contains(reached, from)
}

func mappedTenant(resource string) string { return strings.Join(strings.Split(resource, "/")[:3], "/") }

// A committedState is what the tables yielded after a transaction, which had committed by some time.
type committedState struct {
	facts   facts
	allowed map[mappedQuestion]bool
	by      time.Time
}

// widest returns the most that a request may see during some states: whatever gives access in any of them, and the restrictions that
// all have. A request does not wait for later transactions, so it can see a part of one.
func widest(states []committedState) facts {
	all := facts{}
	for _, state := range states {
		maps.Copy(all, state.facts)
	}
	for _, state := range states {
		maps.DeleteFunc(all, func(one fact, _ int) bool {
			_, exists := state.facts[one]
			return !exists && (one.kind == "stop" || one.kind == "close" || one.isCondition())
		})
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
	case historyv1.RecordType_LINK, historyv1.RecordType_LIMITED_LINK:
		set(linkKind(c.Record.GetHoldersOf().GetName()), c.Record.GetUpTo().GetName(), c.Record.GetParentUri(), exists)
	case historyv1.RecordType_RESOURCE:
		set("close", "", "", exists)
	case historyv1.RecordType_PRINCIPAL, historyv1.RecordType_RESOURCE_STOP:
		set("stop", c.PrincipalId, append(c.Permissions, nil)[0].GetName(), exists)
	case historyv1.RecordType_ROLE, historyv1.RecordType_GROUP:
		for _, p := range slices.Concat(c.Permissions, c.Roles) {
			f[fact{"role", p.Name, "", name}] = 0
		}
		for _, p := range slices.Concat(c.RemovedPermissions, c.RemovedRoles) {
			delete(f, fact{"role", p.Name, "", name})
		}
		maps.DeleteFunc(f, func(one fact, _ int) bool { return one.name == name && one.isCondition() })
		for _, condition := range c.GetRecord().GetConditions() {
			f[fact{"role", condition, "", name}] = 0
		}
		maps.DeleteFunc(f, func(one fact, _ int) bool { return !exists && (one.name == name || one.who == name) })
	}
}
