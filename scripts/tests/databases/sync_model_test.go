package databases

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// A modelFact is a stored record. The kinds closed and stopped take access away, and the others can give it.
type modelFact struct{ kind, who, where, what string }

// A modelState is a naive remit, which applies rows in order and knows nothing of early revocations.
type modelState map[modelFact]bool

func (m modelState) remove(matches func(modelFact) bool) {
	maps.DeleteFunc(m, func(f modelFact, _ bool) bool { return matches(f) })
}

func (m modelState) rewrite(change func(*modelFact)) {
	all := slices.Collect(maps.Keys(m))
	clear(m)
	for _, f := range all {
		change(&f)
		m[f] = true
	}
}

func (m modelState) deleteRole(name string) {
	m.remove(func(f modelFact) bool { return (f.kind == "role" || f.kind == "grant") && f.what == name })
}

func (m modelState) deleteGroup(name string) {
	m.remove(func(f modelFact) bool { return (f.kind == "group" || f.kind == "member") && f.what == name })
}

func (m modelState) renameRole(from, to string) {
	m.rewrite(func(f *modelFact) {
		if f.what == from {
			f.what = to
		}
	})
}

// beyond returns the facts by which it can allow more than another state.
func (m modelState) beyond(other modelState) (more []modelFact) {
	isRestriction := func(f modelFact) bool { return f.kind == "closed" || f.kind == "stopped" }
	for f := range m {
		if !other[f] && !isRestriction(f) {
			more = append(more, f)
		}
	}
	for f := range other {
		if !m[f] && isRestriction(f) {
			more = append(more, f)
		}
	}
	return more
}

// A modelChange is a change of a row. apply returns false if remit must reject it.
type modelChange struct {
	json        string
	apply       func(modelState) bool
	restrict    func(modelState) // what must be in effect while its row is blocked; may be nil
	isCondition bool
}

// A modelTenant draws the rows of an application. It renames documents and roles, and never uses an old name again.
type modelTenant struct {
	*rand.Rand
	key         string
	docs, roles [][]string // all names so far
	names       int
	app         modelState // as if no row were ever rejected
}

func newModelTenant(random *rand.Rand, key string) *modelTenant {
	return &modelTenant{
		Rand: random, key: key, app: modelState{},
		docs: [][]string{{key + "/doc/a"}, {key + "/doc/b"}}, roles: [][]string{{"a@" + key}, {"b@" + key}},
	}
}

func current(names []string) string { return names[len(names)-1] }

func always(apply func(modelState)) func(modelState) bool {
	return func(m modelState) bool { apply(m); return true }
}

func storing(json string, f modelFact, needs ...modelFact) modelChange {
	return modelChange{json: json, apply: func(m modelState) bool {
		m[f] = true
		return len(needs) == 0 || m[needs[0]]
	}}
}

func restricting(json string, restrict func(modelState)) modelChange {
	return modelChange{json: json, apply: always(restrict), restrict: restrict}
}

func (t *modelTenant) createRole(name string) modelChange {
	short, _, _ := strings.Cut(name, "@")
	return storing(fmt.Sprintf(`{"create_scoped_role": {"scope": %q, "name": %q, "permissions": ["document.read"]}}`, t.key, short), modelFact{kind: "role", what: name})
}

func (t *modelTenant) createGroup() modelChange {
	return storing(fmt.Sprintf(`{"create_scoped_group": {"scope": %q, "name": "group:eng"}}`, t.key), modelFact{kind: "group", what: "group:eng@" + t.key})
}

func (t *modelTenant) grant(user, doc, role string) modelChange {
	return storing(fmt.Sprintf(`{"grant": {"user_id": %q, "resource_uri": %q, "roles": [%q]}}`, user, doc, role),
		modelFact{"grant", user, doc, role}, modelFact{kind: "role", what: role})
}

// rename returns a change that is alone in its row, so that it is never skipped.
func (t *modelTenant) rename() modelChange {
	t.names++
	i := t.IntN(2)
	if t.IntN(2) == 0 {
		from, to := current(t.docs[i]), fmt.Sprint(t.key, "/doc/", t.names)
		t.docs[i] = append(t.docs[i], to)
		return modelChange{json: fmt.Sprintf(`{"move_resource": {"resource_uri": %q, "new_resource_uri": %q}}`, from, to), apply: always(func(m modelState) {
			m.rewrite(func(f *modelFact) {
				if f.where == from {
					f.where = to
				}
			})
		})}
	}
	from, to := current(t.roles[i]), fmt.Sprint("r", t.names, "@", t.key)
	t.roles[i] = append(t.roles[i], to)
	create := t.createRole(from)
	return modelChange{
		json:  create.json + fmt.Sprintf(`, {"update_role": {"id": %q, "name": %q, "permissions": ["document.read"]}}`, from, to),
		apply: always(func(m modelState) { create.apply(m); m.renameRole(from, to) }),
	}
}

// draw returns changes about few records, so that rows often concern the same one.
func (t *modelTenant) draw() []modelChange {
	var (
		user, group   = fmt.Sprint("user", t.IntN(2), t.key), "group:eng@" + t.key
		docs, roles   = t.docs[t.IntN(2)], t.roles[t.IntN(2)]
		doc, role     = current(docs), current(roles)
		folder        = t.key + "/folder"
		n             = t.IntN(2)
		parent, other = fmt.Sprint(t.key, "/root", n), fmt.Sprint(t.key, "/root", 1-n)
		member        = modelFact{kind: "member", who: user, what: group}
		link, oldLink = modelFact{kind: "link", where: folder, what: parent}, modelFact{kind: "link", where: folder, what: other}
		closed, stop  = modelFact{kind: "closed", where: doc}, modelFact{kind: "stopped", who: user}
		deleting      = func(f modelFact) func(modelState) { return func(m modelState) { delete(m, f) } }
		one           = func(c modelChange) []modelChange { return []modelChange{c} }
	)
	revoke := restricting(fmt.Sprintf(`{"revoke": {"user_id": %q, "resource_uri": %q, "roles": [%q]}}`, user, doc, role), func(m modelState) {
		m.remove(func(f modelFact) bool {
			return f.kind == "grant" && f.who == user && slices.Contains(docs, f.where) && slices.Contains(roles, f.what)
		})
	})
	removeUser := func(m modelState) { m.remove(func(f modelFact) bool { return f.who == user && f != stop }) }
	switch t.IntN(26) {
	case 0, 1, 2:
		return one(revoke)
	case 3:
		return one(storing(fmt.Sprintf(`{"add_members": {"name": %q, "members": [%q]}}`, group, user), member, modelFact{kind: "group", what: group}))
	case 4:
		return one(restricting(fmt.Sprintf(`{"remove_members": {"name": %q, "members": [%q]}}`, group, user), deleting(member)))
	case 5:
		return one(storing(fmt.Sprintf(`{"link_resource": {"resource_uri": %q, "parent_uri": %q}}`, folder, parent), link))
	case 6:
		return one(restricting(fmt.Sprintf(`{"unlink_resource": {"resource_uri": %q, "parent_uri": %q}}`, folder, parent), deleting(link)))
	case 7:
		return one(modelChange{
			json:  fmt.Sprintf(`{"link_resource": {"resource_uri": %q, "parent_uri": %q, "previous_parent_uri": %q}}`, folder, parent, other),
			apply: always(func(m modelState) { delete(m, oldLink); m[link] = true }), restrict: deleting(oldLink),
		})
	case 8:
		return one(restricting(fmt.Sprintf(`{"close_resource": {"resource_uri": %q}}`, doc), func(m modelState) { m[closed] = true }))
	case 9:
		return one(modelChange{json: fmt.Sprintf(`{"open_resource": {"resource_uri": %q}}`, doc), apply: always(deleting(closed))})
	case 10:
		return one(restricting(fmt.Sprintf(`{"stop_principal": {"principal_id": %q}}`, user), func(m modelState) { m[stop] = true }))
	case 11:
		return one(modelChange{json: fmt.Sprintf(`{"start_principal": {"principal_id": %q}}`, user), apply: always(deleting(stop))})
	case 12:
		return one(restricting(fmt.Sprintf(`{"remove_principal": {"principal_id": %q}}`, user), removeUser))
	case 13:
		return one(restricting(fmt.Sprintf(`{"remove_principal_from_resource": {"principal_id": %q, "resource_uri": %q}}`, user, t.key), removeUser))
	case 14:
		if !t.app[modelFact{kind: "role", what: role}] {
			return one(t.createRole(role))
		}
		return one(modelChange{json: fmt.Sprintf(`{"delete_role": {"id": %q}}`, role), apply: always(func(m modelState) { m.deleteRole(role) })})
	case 15:
		if !t.app[modelFact{kind: "group", what: group}] {
			return one(t.createGroup())
		}
		return one(modelChange{json: fmt.Sprintf(`{"delete_group": {"name": %q}}`, group), apply: always(func(m modelState) { m.deleteGroup(group) })})
	case 16:
		return one(modelChange{json: fmt.Sprintf(`{"remove_resource": {"resource_uri": %q}}`, doc), apply: always(func(m modelState) {
			m.remove(func(f modelFact) bool { return f.kind == "grant" && f.where == doc })
		})})
	case 17, 18, 19:
		return []modelChange{t.condition(user, doc, role), []modelChange{revoke, t.grant(user, doc, role)}[t.IntN(2)]}
	}
	if !t.app[modelFact{kind: "role", what: role}] {
		return one(t.createRole(role))
	}
	return one(t.grant(user, doc, role))
}

// condition returns a precondition on a grant that mostly holds.
func (t *modelTenant) condition(user, doc, role string) modelChange {
	isAny, roles := t.IntN(2) == 0, fmt.Sprintf("%q", role)
	if isAny {
		roles = ""
	}
	exists := func(m modelState) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(m)), func(f modelFact) bool {
			return f.kind == "grant" && f.who == user && f.where == doc && (isAny || f.what == role)
		})
	}
	want, kind := exists(t.app) != (t.IntN(5) == 0), "grant_missing"
	if want {
		kind = "grant_exists"
	}
	return modelChange{
		json:  fmt.Sprintf(`{"require": {%q: {"principal_id": %q, "resource_uri": %q, "roles": [%s]}}}`, kind, user, doc, roles),
		apply: func(m modelState) bool { return exists(m) == want && (isAny || m[modelFact{kind: "role", what: role}]) }, isCondition: true,
	}
}
