package mapping

import (
	"cmp"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/ownership"
)

// publishedKinds are those that are no restrictions, which have claims instead.
var publishedKinds = map[planner.Kind]fsm.RecordType{
	planner.Grant: fsm.TypeGrant, planner.Membership: fsm.TypeMembership, planner.Link: fsm.TypeLink, planner.Group: fsm.TypeGroup,
	planner.Role: fsm.TypeRole, planner.DisplayName: fsm.TypeDisplayName, planner.PrincipalName: fsm.TypePrincipalName,
}

// OwnedExpression is Owns as a regular expression for ownership.Line.
func (m *Mapping) OwnedExpression() string {
	var all []string
	for kind, recordType := range publishedKinds {
		for _, r := range m.owned[kind] {
			all = append(all, string(recordType)+"\n"+r.expression())
		}
	}
	return strings.Join(planner.SetOf(all), "|")
}

func (r *rule) expression() string {
	var principals, resources, names []string
	for s := range untilSlot {
		for _, t := range r.templates[s] {
			switch pattern := t.pattern(); {
			case s == principalSlot && (t.isScopable || t.startsWithPath()):
				principals = append(principals, "(?:user|group)\n"+pattern)
			case s == principalSlot:
				principals = append(principals, "user\n"+pattern)
			case s == resourceSlot:
				resources = append(resources, pattern)
			case r.kind != planner.Grant:
				names = append(names, pattern)
			case s == roleSlot:
				names = append(names, "role:"+pattern, ownership.AnyName)
			default:
				names = append(names, "permission:"+pattern, ownership.AnyName)
			}
		}
	}
	if r.Everyone {
		principals = []string{"everyone\n"}
	}
	anyOf := func(all []string, otherwise string) string {
		return "(?:" + cmp.Or(strings.Join(all, "|"), otherwise) + ")"
	}
	return anyOf(principals, "(?:user|group|key)\n.*") + "\n" + anyOf(resources, ".*") + "\n" + anyOf(names, ".*")
}
