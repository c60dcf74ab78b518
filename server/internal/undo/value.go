package undo

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"unique"

	"github.com/remit-io/remit/fsm"
)

const never = math.MaxInt64

// A value is what a record holds. The zero value says that it does not exist.
type value struct {
	until int64 // when it expires, or never
	def   unique.Handle[definition]
}

// A definition is the content of a role, permission, group, key or display name, or the resource types.
type definition struct {
	name, description, conditions, types string
	sensitive, reserved, enforced        bool
	tenantGrantable                      bool
	permissions, roles                   idSet // that a role has itself
	dormant                              idSet // those that are deleted when the role is written, so that UpdateRole cannot name them
	requirements                         requirementSet
}

// withDormant moves some of a role's permissions and roles to the dormant ones.
func (d definition) withDormant(is func(id fsm.ID) bool) definition {
	dormant := parseIDs(d.dormant.ids())
	for _, set := range []*idSet{&d.permissions, &d.roles} {
		var rest []fsm.ID
		for _, id := range parseIDs(set.ids()) {
			if is(id) {
				dormant = append(dormant, id)
			} else {
				rest = append(rest, id)
			}
		}
		*set = setOf(rest)
	}
	d.dormant = setOf(dormant)
	return d
}

func parseIDs(texts []string) []fsm.ID {
	return mapped(texts, func(text string) fsm.ID {
		id, _ := fsm.ParseID(text)
		return id
	})
}

// An idSet has sorted ids, in a form that can be compared.
type idSet string

func setOf(ids []fsm.ID) (set idSet) {
	slices.SortFunc(ids, func(a, b fsm.ID) int { return bytes.Compare(a[:], b[:]) })
	return idSet(strings.Join(mapped(ids, fsm.ID.String), " "))
}

func (s idSet) ids() []string { return strings.Fields(string(s)) }

// without returns the ids that another set lacks.
func (s idSet) without(other idSet) []string {
	return slices.DeleteFunc(s.ids(), func(id string) bool { return strings.Contains(string(other), id) })
}

func idsOf(permissions []*fsm.Permission, roles []*fsm.Role) []fsm.ID {
	return append(mapped(permissions, func(x *fsm.Permission) fsm.ID { return x.ID }), mapped(roles, func(x *fsm.Role) fsm.ID { return x.ID })...)
}

func mapped[T, U any](all []T, f func(T) U) (results []U) {
	for _, one := range all {
		results = append(results, f(one))
	}
	return results
}

func defined(d definition) value { return value{never, unique.Make(d)} }

func present(exists bool, until int64) (v value) {
	if exists {
		v.until = cmp.Or(until, never)
	}
	return v
}

// longer returns the value that expires later.
func longer(a, b value) value {
	if b.until > a.until {
		return b
	}
	return a
}

func (v value) exists() bool { return v.until != 0 }

func (v value) definition() (d definition) {
	if v.def != (value{}).def {
		d = v.def.Value()
	}
	return d
}

// widens reports whether a role or permission gives something with this value that it may not give with another.
func (v value) widens(other value) bool {
	if own, others := v.definition().requirements, other.definition().requirements; own+others != "" && other.exists() {
		return v.exists() && len(others.without(own)) > 0
	}
	becomesGrantable := v.definition().tenantGrantable && !other.definition().tenantGrantable
	return v.exists() && (!other.exists() || becomesGrantable || len(v.parts().without(other.parts())) > 0 || other.hasConditionBeyond(v))
}

// parts returns the permissions and roles of a role, or those that a permission requires.
func (v value) parts() idSet {
	if d := v.definition(); d.requirements != "" {
		return setOf(d.requirements.ids())
	}
	return v.definition().permissions + " " + v.definition().roles
}

func (v value) hasConditionBeyond(other value) bool {
	return slices.ContainsFunc(v.definition().conditionList(), func(c string) bool { return !slices.Contains(other.definition().conditionList(), c) })
}

func (d definition) conditionList() []string {
	return strings.FieldsFunc(d.conditions, func(r rune) bool { return r == '\n' })
}

// live returns a value unless it has expired.
func (p *Plan) live(v value) value {
	if v.exists() && v.until != never && v.until <= p.Now() {
		return value{}
	}
	return v
}

// isUndoable reports whether a change can have an inverse.
func isUndoable(c *fsm.Change) bool {
	_, _, ok := transition(c)
	return ok && c.Action != fsm.Invalidated && (c.Type != fsm.TypeGroup || c.Action != fsm.Deleted || c.KeepsGroup()) || !c.WasGroup()
}

// transition returns the values of a change's records before and after it, if undo tracks them. Those of a role lack its sets.
func transition(c *fsm.Change) (before, after value, ok bool) {
	of := func(content fsm.Content) value { return present(true, content.Until) }
	switch c.Type {
	case fsm.TypeGrant, fsm.TypeMembership, fsm.TypeResource, fsm.TypePrincipal, fsm.TypeResourceStop, fsm.TypeLink:
		ok = true
	case fsm.TypeRole, fsm.TypePermission, fsm.TypeGroup, fsm.TypeDisplayName, fsm.TypePrincipalName, fsm.TypeResourceTypes, fsm.TypeKey:
		ok = c.WasGroup() && (c.Type != fsm.TypeKey || c.Action != fsm.Updated) // whatever happened to a key, undo invalidates it
		of = func(c fsm.Content) value {
			return defined(definition{
				name: c.Name, description: c.Description, conditions: c.Conditions, sensitive: c.Sensitive, reserved: c.Reserved, requirements: requirementsIn(&c),
				types: c.Types, enforced: c.Enforced, tenantGrantable: c.TenantGrantable,
			})
		}
	}
	switch c.Action {
	case fsm.Granted, fsm.Closed, fsm.Stopped, fsm.Created, fsm.Linked:
		return before, of(c.Content), ok
	case fsm.Updated:
		if isRestriction(c.Type) { // lifted, but a mapping has kept it
			break
		}
		return of(c.Before), of(c.Content), ok
	}
	return of(c.Content), after, ok
}

// stored returns the value that a record has now.
func (p *Plan) stored(t *trail) value { return p.live(p.overdueOrStored(t)) }

// planned returns the value that a record has after the undo.
func (p *Plan) planned(t *trail) value {
	if t.unit != nil && !t.unit.stays {
		return t.unit.want
	}
	return p.stored(t)
}

// overdueOrStored also returns a value that has expired, if the log does not say so yet.
func (p *Plan) overdueOrStored(t *trail) (v value) {
	switch project := p.Project; {
	case p.isWithdrawn(t):
	case t.Type == fsm.TypeGrant:
		v = present(project.GrantItem(t.Who, t.On, t.ID))
	case t.Type == fsm.TypeMembership:
		v = present(project.IsMember(t.Who, t.On), project.MembershipEnd(t.Who, t.On))
	case t.Type == fsm.TypeResource || t.Type == fsm.TypePrincipal:
		v = present(t.On != "" && project.IsClosed(t.On) || t.Who != "" && project.HasStop(t.Who), 0)
	case t.Type == fsm.TypeResourceStop:
		stop := project.ResourceStop(t.Who, t.On)
		v = present(t.ID == fsm.ID{} && stop.All || slices.Contains(idsOf(stop.Permissions, nil), t.ID), 0)
	case t.Type == fsm.TypeDisplayName || t.Type == fsm.TypePrincipalName:
		if name := cmp.Or(project.DisplayName(t.On), project.PrincipalName(t.Who)); name != "" {
			v = defined(definition{name: name})
		}
	default: // links and definitions do not move, and all their changes are in the history
		v = *t.current()
	}
	return v
}

// isWithdrawn reports whether an operator has lifted a restriction, and it is stored only because a mapping keeps it. It then counts as
// missing, so that undoing that places the operator's again.
func (p *Plan) isWithdrawn(t *trail) bool {
	if !isRestriction(t.Type) || t.last == nil || t.last.after.exists() || !p.Project.HasMappings() {
		return false
	}
	r := fsm.MappedRecord{Kind: fsm.MappedKind(t.Type), Principal: t.Who, Resource: t.On}
	if t.ID != (fsm.ID{}) {
		permission, exists := p.Project.Permission(t.ID.String())
		if !exists {
			return false
		}
		r.Name = permission.Name
	}
	return p.Project.IsOnlyMapped(r)
}

func isRestriction(t fsm.RecordType) bool {
	return t == fsm.TypeResource || t == fsm.TypePrincipal || t == fsm.TypeResourceStop
}

// exists reports whether a permission or role exists now.
func (p *Plan) exists(id fsm.ID) bool {
	_, isPermission := p.Project.Permission(id.String())
	_, isRole := p.Project.Role(id.String())
	return isPermission || isRole
}

// existsLater reports whether a permission or role exists after the undo.
func (p *Plan) existsLater(id fsm.ID) bool {
	if _, isSelected := p.definitions[id]; isSelected { // the search takes longer
		if definition := p.definitionOf(fsm.Record{ID: id}); definition != nil {
			return definition.want.exists()
		}
	}
	return p.exists(id)
}

// A roleEdit is a version of a role, with the change that made it.
type roleEdit struct {
	*version
	fsm.Change
}

// removesDeleted reports whether what the edit removed was deleted even then. The history has no names for those.
func (e *roleEdit) removesDeleted() bool {
	return len(e.Removed) > 0 && e.Removed[0].Name == "" || len(e.Excluded) > 0 && e.Excluded[0].Name == ""
}

// completeRole adds the sets to the versions of a role. The history has their differences, so it goes back from the stored ones.
// What is deleted and stays so is dormant, or left out if no command can change it.
func (p *Plan) completeRole(id fsm.ID, edits []roleEdit) {
	permissions, roles := p.Project.OwnOf(id)
	isDormant := func(id fsm.ID) bool { return p.dormant[id] }
	isLeftOut := func(id fsm.ID) bool {
		if p.exists(id) || p.definitions[id] {
			return false
		}
		if _, isKept := p.State.Deletion(p.Project, id); isKept {
			p.dormant[id] = true
		}
		return !p.dormant[id]
	}
	revert := func(ids, added, removed []fsm.ID) []fsm.ID {
		return slices.DeleteFunc(append(ids, removed...), func(id fsm.ID) bool { return slices.Contains(added, id) || isLeftOut(id) })
	}
	complete := func(v *value) {
		if d := v.definition(); v.exists() && p.Budget.Spend(recordSteps*(len(permissions)+len(roles))) {
			d.permissions, d.roles = setOf(permissions), setOf(roles)
			if slices.ContainsFunc(slices.Concat(permissions, roles), isDormant) {
				d = d.withDormant(isDormant)
			}
			*v = defined(d)
		}
	}
	permissions, roles = revert(permissions, nil, nil), revert(roles, nil, nil)
	lost := map[fsm.ID]roleEdit{} // what a selected edit has removed, and is deleted by now
	for _, e := range slices.Backward(edits) {
		if complete(&e.after); e.Action == fsm.Updated {
			for _, id := range idsOf(e.Removed, e.Excluded) {
				if _, isSelected := p.definitions[id]; e.isSelected && !e.isUndone && !isSelected && !p.exists(id) && !e.removesDeleted() {
					lost[id] = e
				}
			}
			maps.DeleteFunc(lost, func(id fsm.ID, _ roleEdit) bool {
				return e.isSelected && slices.Contains(idsOf(e.Added, e.Included), id)
			})
			permissions, roles = revert(permissions, idsOf(e.Added, nil), idsOf(e.Removed, nil)), revert(roles, idsOf(nil, e.Included), idsOf(nil, e.Excluded))
		}
		complete(&e.before)
	}
	edits[0].trail.initial = edits[0].before
	for _, e := range lost {
		e.isFinal = true
		p.conflict(e.entry, removedSince, 0, "role %q cannot be restored: a permission or role that it had was deleted since: undo that first", e.Name)
	}
}

// describe names a record, which has a name if it is a definition.
func describe(r fsm.Record, name string) string {
	switch {
	case r.Type == fsm.TypeResourceStop && r.Who == fsm.Everyone:
		return fmt.Sprintf("the stop of everyone on %q", r.On)
	case r.Type == fsm.TypeResourceStop:
		return fmt.Sprintf("the stop of %q on %q", r.Who, r.On)
	case r.Who == fsm.Everyone:
		return fmt.Sprintf("the grant to everyone on %q", r.On)
	case r.Type == fsm.TypeGrant:
		return fmt.Sprintf("the grant to %q on %q", r.Who, r.On)
	case r.Type == fsm.TypeMembership:
		return fmt.Sprintf("the membership of %q in %q", r.Who, r.On)
	case r.Type == fsm.TypeLink:
		return describeLink(r)
	case r.Type == fsm.TypeResourceTypes:
		return "the set of resource types"
	}
	what := map[fsm.RecordType]string{
		fsm.TypeResource: "the closed state of", fsm.TypePrincipal: "the stopped state of",
		fsm.TypeDisplayName: "the display name of", fsm.TypePrincipalName: "the display name of",
	}
	return fmt.Sprintf("%s %q", cmp.Or(what[r.Type], string(r.Type)), cmp.Or(r.On, r.Who, name))
}
