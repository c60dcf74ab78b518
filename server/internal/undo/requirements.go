package undo

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// A requirementSet has the requirements of a permission, in a form that can be compared: sorted lines as in the history. It omits
// their names, which can change.
type requirementSet string

func requirementsIn(c *fsm.Content) requirementSet { return requirementSetOf(fsm.RequirementsIn(c)) }

func requirementSetOf(all []fsm.RequiredPermission) requirementSet {
	lines := mapped(all, func(r fsm.RequiredPermission) string {
		unnamed := mapped(r.Alternatives(), func(a fsm.Alternative) fsm.Alternative { a.Name = ""; return a })
		return cmp.Or(fsm.AnyOf(unnamed...).Any, r.ID.String()+"  "+r.On) + "\n"
	})
	slices.Sort(lines)
	return requirementSet(strings.Join(lines, ""))
}

func (s requirementSet) all() []fsm.RequiredPermission {
	return fsm.RequirementsIn(&fsm.Content{Requirements: string(s)})
}

func (s requirementSet) ids() []fsm.ID {
	return mapped(fsm.PermissionsIn(s.all()), func(r fsm.RequiredPermission) fsm.ID { return r.ID })
}

// without returns the requirements that another set lacks.
func (s requirementSet) without(other requirementSet) []fsm.RequiredPermission {
	others := other.all()
	return slices.DeleteFunc(s.all(), func(r fsm.RequiredPermission) bool { return slices.Contains(others, r) })
}

func (s requirementSet) sharedWith(other requirementSet) requirementSet {
	return requirementSetOf(s.without(requirementSetOf(s.without(other))))
}

// rules returns what a permission is undeleted with, or nil if it has no rules.
func (d definition) rules() *fsm.PermissionRules {
	if d.requirements == "" && !d.reserved {
		return nil
	}
	return &fsm.PermissionRules{Requirements: d.requirements.all(), Reserved: d.reserved}
}

// rules has the requirements that matter to a plan: those of the project, and those of any version of its permissions.
type rules struct {
	past                 map[fsm.ID][]fsm.ID
	requires, requiredBy map[fsm.ID][]fsm.ID // nil until readRules
	displaced            []*unit             // the permissions that are deleted before the roles are restored, because others need their names

	hasPastLimits bool     // a link that the plan tracks has limits
	pastPasses    []fsm.ID // of those links
	allPasses     []fsm.ID // see passes
	knowsPasses   bool
}

// findPastRules collects what the permissions that the plan tracks have required, and the passes of its links.
func (p *Plan) findPastRules() {
	p.rules = rules{past: map[fsm.ID][]fsm.ID{}}
	for _, t := range p.all {
		p.hasPastLimits = p.hasPastLimits || hasLimits(t.Record)
		if t.Pass != (fsm.ID{}) && !slices.Contains(p.pastPasses, t.Pass) {
			p.pastPasses = append(p.pastPasses, t.Pass)
		}
		for v := t.head; t.Type == fsm.TypePermission && v != nil && v.entry != nil && p.Budget.Spend(1); v = v.prev {
			for _, id := range v.before.definition().requirements.ids() {
				if !slices.Contains(p.past[t.ID], id) {
					p.past[t.ID] = append(p.past[t.ID], id)
				}
			}
		}
	}
}

// hasRequirements reports whether access can take more than one grant or role. It does through a link with limits, too.
func (p *Plan) hasRequirements() bool {
	return len(p.past) > 0 || p.hasPastLimits || p.Project.HasRequirements() || p.Project.HasLimitedLinks()
}

// readRules fills requires and requiredBy. That reads all permissions, so it waits until a plan needs them.
func (p *Plan) readRules() {
	if p.requires != nil {
		return
	}
	p.requires, p.requiredBy = map[fsm.ID][]fsm.ID{}, map[fsm.ID][]fsm.ID{}
	add := func(id, required fsm.ID) {
		p.requires[id], p.requiredBy[required] = append(p.requires[id], required), append(p.requiredBy[required], id)
	}
	for id, all := range p.past {
		for _, required := range all {
			add(id, required)
		}
	}
	for permission := range p.Project.Permissions("") {
		if !p.Project.HasRequirements() || !p.Budget.Spend(changeSteps) {
			break
		}
		for _, required := range fsm.PermissionsIn(p.Project.Requirements(permission)) {
			add(permission.ID, required.ID)
		}
	}
}

// reachable returns some permissions, and all to which any of the edges lead from them.
func (p *Plan) reachable(from []fsm.ID, edges ...map[fsm.ID][]fsm.ID) []fsm.ID {
	var all []fsm.ID
	for seen, queue := map[fsm.ID]bool{}, slices.Clone(from); len(queue) > 0 && p.Budget.Spend(1); queue = queue[1:] {
		if id := queue[0]; !seen[id] {
			seen[id], all = true, append(all, id)
			for _, next := range edges {
				queue = append(queue, next[id]...)
			}
		}
	}
	return all
}

// decidedWith returns the permissions that a check can need together with one of some.
func (p *Plan) decidedWith(ids ...fsm.ID) []fsm.ID {
	p.readRules()
	return p.reachable(p.reachable(ids, p.requiredBy), p.requires)
}

// namedBy returns the permissions that a value of a stop or of a permission depends on.
func (u *unit) namedBy(v value) []fsm.ID {
	if u.Type == fsm.TypeResourceStop && u.ID != (fsm.ID{}) && v.exists() {
		return []fsm.ID{u.ID}
	}
	return v.definition().requirements.ids()
}

// keepUnmet keeps the stops and permissions that would name a permission that stays deleted. It reports whether there are any.
func (p *Plan) keepUnmet() (found bool) {
	for _, t := range p.all {
		u := t.unit
		if u == nil || u.stays || u.have == u.want {
			continue
		}
		for _, id := range u.namedBy(u.want) {
			if back := p.definitionOf(fsm.Record{ID: id}); !u.stays && !p.exists(id) && (back == nil || !back.want.exists()) {
				deleted, _ := p.State.Deletion(p.Project, id)
				p.keep(u, removedSince, deleted, "cannot be restored, because a permission that it names was deleted since: undo that too")
				found = true
			}
		}
	}
	return found
}

// scheduleRules gives their phases to the units that change requirements. Requirements that only return are restored first, and those that
// only go are lifted last. Where connected permissions have both, or are deleted, undeleted or renamed, no order is safe or even possible. They
// become one unit then, with the stops that name them.
func (p *Plan) scheduleRules() {
	for _, u := range p.units {
		if u.Type == fsm.TypeRole && u.phase == defining && p.hasRequirements() && p.onlyNarrows(u) {
			u.phase = revoking // before a requirement is lifted, or another role gives what this one requires
		}
	}
	ruled := p.ruledUnits()
	if len(ruled) == 0 {
		return
	}
	joined := map[*unit]bool{}
	for _, group := range p.connected(ruled) {
		for _, u := range scheduleTogether(group) {
			joined[u] = true
		}
	}
	p.units = slices.DeleteFunc(p.units, func(u *unit) bool { return joined[u] })
}

// ruledUnits returns the units that change requirements or name a permission that is deleted or undeleted, and the undeletions that they
// need. A deletion itself waits for the roles that name the permission.
func (p *Plan) ruledUnits() (ruled []*unit) {
	permissions := map[fsm.ID]*unit{}
	for _, u := range p.units {
		if u.Type == fsm.TypePermission && u.phase == defining {
			permissions[u.ID] = u
		}
	}
	for _, u := range p.units {
		if u.phase == marking || u.Type == fsm.TypePermission && !u.want.exists() {
			continue
		}
		hasRules := u.have.definition().requirements != u.want.definition().requirements
		for _, id := range u.namedBy(u.want) {
			if named := permissions[id]; named != nil && named.gives() {
				ruled, hasRules = append(ruled, named), true
			}
		}
		u.precedesDeletion = slices.ContainsFunc(u.namedBy(u.have), func(id fsm.ID) bool { return permissions[id] != nil && !permissions[id].want.exists() })
		if hasRules || u.precedesDeletion {
			ruled = append(ruled, u)
		}
	}
	return ruled
}

// connected groups units by their requirements. It adds those that are in their way: a permission that has the name that one gets back, the
// scoped roles that list one that is reserved again, and the deleted permissions that require a deleted one.
func (p *Plan) connected(ruled []*unit) (groups [][]*unit) {
	byName, listing, requiring := map[string][]*unit{}, map[string][]*unit{}, map[fsm.ID][]*unit{}
	for _, u := range p.units {
		if have := u.have.definition(); u.Type == fsm.TypePermission && u.phase == defining && u.have.exists() {
			byName[have.name] = []*unit{u}
			for _, id := range have.requirements.ids() {
				requiring[id] = append(requiring[id], u)
			}
		} else if u.Type == fsm.TypeRole && u.phase != marking && p.Project.ScopeOf(have.name) != "" {
			for _, id := range have.permissions.ids() {
				listing[id] = append(listing[id], u)
			}
		}
	}
	isRuled, rivals := map[*unit]bool{}, map[fsm.ID][]fsm.ID{}
	for ; len(ruled) > 0; ruled = ruled[1:] {
		u, want := ruled[0], ruled[0].want.definition()
		if !isRuled[u] && u.Type == fsm.TypePermission {
			inWay := byName[want.name]
			if want.reserved {
				inWay = slices.Concat(inWay, listing[u.ID.String()])
			} else if !u.want.exists() {
				inWay, p.displaced = requiring[u.ID], append(p.displaced, u)
			}
			for _, rival := range inWay {
				rivals[u.ID], rivals[rival.ID], ruled = append(rivals[u.ID], rival.ID), append(rivals[rival.ID], u.ID), append(ruled, rival)
			}
		}
		isRuled[u] = true
	}
	p.readRules()
	numbers := map[fsm.ID]int{} // of the group of each permission, from 1
	for _, u := range p.units {
		if !isRuled[u] {
			continue
		}
		if numbers[u.ID] == 0 {
			groups = append(groups, nil)
			for _, id := range p.reachable([]fsm.ID{u.ID}, p.requires, p.requiredBy, rivals) {
				numbers[id] = len(groups)
			}
		}
		if n := numbers[u.ID]; n > 0 { // or the budget is used up
			groups[n-1] = append(groups[n-1], u)
		}
	}
	return groups
}

// scheduleTogether gives connected units their phase, and returns those that have become part of another.
func scheduleTogether(units []*unit) (joined []*unit) {
	common := ruling
	if len(units) > 0 && !slices.ContainsFunc(units, func(u *unit) bool { return u.rulePhase() != units[0].rulePhase() }) {
		common = units[0].rulePhase()
	}
	for _, u := range units {
		u.phase = common
	}
	first := slices.IndexFunc(units, func(u *unit) bool { return u.Type == fsm.TypePermission })
	if common != ruling || first < 0 || len(units) == 1 {
		return nil
	}
	units[first].with = slices.Concat(units[:first], units[first+1:])
	return units[first].with
}

// rulePhase returns the phase that a unit could have alone. A permission stops being reserved before the scoped roles that had it are back.
func (u *unit) rulePhase() phase {
	have, want := u.have.definition(), u.want.definition()
	switch {
	case u.Type != fsm.TypePermission || have.name != want.name || have.reserved && !want.reserved || u.precedesDeletion:
		return ruling
	case !u.want.widens(u.have):
		return restricting
	case !u.have.widens(u.want) && have.reserved == want.reserved:
		return lifting
	}
	return ruling
}

// withoutDisplaced returns the unit of a role in which the permissions that are deleted by the time it is written are dormant.
func (p *Plan) withoutDisplaced(u *unit) *unit {
	if u.Type != fsm.TypeRole || !u.want.exists() || len(p.displaced) == 0 {
		return u
	}
	rest, deleted := *u, map[fsm.ID]bool{}
	for _, displaced := range p.displaced {
		deleted[displaced.ID] = !displaced.stays && displaced.phase <= u.phase
	}
	rest.want = defined(u.want.definition().withDormant(func(id fsm.ID) bool { return deleted[id] }))
	return &rest
}

// onlyNarrows reports whether a unit takes something from a role, and depends on no other definition.
func (p *Plan) onlyNarrows(u *unit) bool {
	isGone := func(text string) bool { id, _ := fsm.ParseID(text); return !p.exists(id) }
	return u.have.definition().name == u.want.definition().name && !u.want.widens(u.have) && !slices.ContainsFunc(u.have.parts().ids(), isGone)
}

// maxTied is how many records tie keeps in one part.
const maxTied = 2000

// tie keeps the units that can both give and take access in one part. With requirements, a role that has gained one permission and another
// that has yet to lose a required one would give what neither the state before the undo nor that after it gives.
func (p *Plan) tie() {
	first, last := slices.IndexFunc(p.units, func(u *unit) bool { return u.phase >= ruling }), -1
	widens := func(u *unit) bool { return u.phase == defining && u.Type != fsm.TypeGroup && u.want.widens(u.have) }
	narrows := func(u *unit) bool { return u.phase == defining && u.Type != fsm.TypeGroup && u.have.widens(u.want) }
	isMixed := slices.ContainsFunc(p.units, widens) && slices.ContainsFunc(p.units, narrows) // one can include the other
	if first < 0 || !isMixed && !p.hasRequirements() && p.units[first].phase != ruling {
		return
	}
	for i, records := first, 0; i < len(p.units) && p.units[i].phase <= linking; i++ {
		u := p.units[i]
		if records += len(u.all()); records <= maxTied && (u.phase < linking || slices.ContainsFunc(u.all(), func(link *unit) bool { return !link.gives() })) {
			last = i
		}
	}
	for i := first + 1; i <= last; i++ {
		p.units[i].isTied = true
	}
}
