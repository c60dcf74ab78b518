package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// An expiryModel says when things expire. Nothing has to forget an expiry: whoever is given something anew gets the expiry of that time.
type expiryModel struct {
	expiries map[[3]string]int64 // by principal, URI and id, or by member and group
	until    int64               // of the current command
}

// isLonger reports whether something lasts longer with one expiry than with another. 0 is no expiry.
func isLonger(a, b int64) bool { return a != b && (a == 0 || b != 0 && a > b) }

func fact(names []string) (key [3]string) {
	copy(key[:], names)
	return key
}

func (m *expiryModel) expiry(names ...string) int64 { return m.expiries[fact(names)] }

func (m *expiryModel) gives(again bool, names ...string) {
	if again && !isLonger(m.until, m.expiry(names...)) {
		return
	}
	if m.expiries[fact(names)] = m.until; m.until == 0 {
		delete(m.expiries, fact(names))
	}
}

// takes reports whether something goes at once. Otherwise it has its expiry now.
func (m *expiryModel) takes(names ...string) bool {
	if m.until != 0 && isLonger(m.expiry(names...), m.until) {
		m.expiries[fact(names)] = m.until
	}
	return m.until == 0
}

// lasting returns the same grants without those that expire before a time, or at all if it is 0.
func (m *rightsModel) lasting(until int64) *rightsModel {
	if len(m.expiries) == 0 {
		return m
	}
	left := *m
	left.grants = map[[2]string]map[ID]bool{}
	for key, rights := range m.grants {
		left.grants[key] = map[ID]bool{}
		for id := range rights {
			left.grants[key][id] = !isLonger(until, m.expiry(key[0], key[1], id.String()))
		}
		maps.DeleteFunc(left.grants[key], func(_ ID, lasts bool) bool { return !lasts })
	}
	return &left
}

// onlyLasting hides what expires earlier in an organisation's administration than what is given now. It returns what shows it again.
func (model *clusterModel) onlyLasting(o *organisationModel) func() {
	builtIn := o.named("remit")
	all := builtIn.rights
	builtIn.rights = all.lasting(model.until)
	return func() { builtIn.rights = all }
}

// validateExpiry decides whether something can expire when the current command says.
func (model *clusterModel) validateExpiry() Code {
	switch {
	case model.until == 0:
		return 0
	case model.level < base.LevelOfExpiry:
		return CodeFailedPrecondition
	case model.until <= model.now:
		return CodeInvalidArgument
	}
	return 0
}

// lastingOwners returns the owners that do not expire.
func (model *clusterModel) lastingOwners(o *organisationModel) []ID {
	return slices.DeleteFunc(model.owners(o), func(id ID) bool {
		return model.keys[id].until != 0 || o.named("remit").rights.expiry("key:"+id.String(), rootOf(o.id), model.roleIDs["owner"].String()) != 0
	})
}

func (model *clusterModel) isLastOwner(o *organisationModel, k *keyModel) bool {
	return slices.Equal(model.lastingOwners(o), []ID{k.id})
}

func (model *clusterModel) isLastOperator(k *keyModel) bool {
	for id := range model.operators {
		if id != k.id && model.keys[id].until == 0 {
			return false
		}
	}
	return k.until == 0
}

// expire removes what expires by a time in a project.
func (model *clusterModel) expire(scope Scope, time int64) Code {
	o, p, ok := model.project(scope)
	if !ok {
		return CodeNotFound
	}
	hasEnded := func(expiry int64) bool { return expiry != 0 && expiry <= time }
	m := p.rights
	for key, rights := range m.grants {
		maps.DeleteFunc(rights, func(id ID, _ bool) bool { return hasEnded(m.expiry(key[0], key[1], id.String())) })
		if len(rights) == 0 {
			delete(m.grants, key)
		}
	}
	for group, members := range m.groups {
		maps.DeleteFunc(members, func(member string, _ bool) bool { return hasEnded(m.expiry(member, group)) })
	}
	for _, k := range model.keys {
		if k.organisation == o.id && k.project == p.id && !k.invalidated && hasEnded(k.until) {
			model.endKey(o, k)
		}
	}
	return 0
}

// expiring lists what expires, and when.
func (model *clusterModel) expiring() (all []string) {
	add := func(p *projectModel, expiry int64, names ...string) {
		if expiry != 0 {
			all = append(all, fmt.Sprintf("%s %q %d", p.id, names, expiry))
		}
	}
	for _, o := range model.organisations {
		for _, p := range o.projects {
			for key, rights := range p.rights.grants {
				for id := range rights {
					add(p, p.rights.expiry(key[0], key[1], id.String()), key[0], key[1], id.String())
				}
			}
			for group, members := range p.rights.groups {
				for member := range members {
					add(p, p.rights.expiry(member, group), member, group)
				}
			}
			for _, k := range model.keys {
				if k.organisation == o.id && k.project == p.id && !k.invalidated {
					add(p, k.until, k.id.String())
				}
			}
		}
	}
	slices.Sort(all)
	return all
}

// stateExpiries lists the same of a state. It leaves out the admin permissions of deleted projects' keys, which are swept step by step.
func stateExpiries(s *State, model *clusterModel) (all []string) {
	for o := range s.Organisations(ID{}) {
		for p := range o.Projects("") {
			for e := range p.Endings("", project.MaxExpiry) {
				names := []string{e.Principal, e.URI}
				switch {
				case e.Key != nil:
					names = []string{e.Key.ID.String()}
				case e.Group != "":
					names[1] = e.Group
				case e.Role != nil:
					names = append(names, e.Role.ID.String())
				default:
					names = append(names, e.Permission.ID.String())
				}
				if id, ok := ParseID(strings.TrimPrefix(e.Principal, "key:")); !ok || !p.IsBuiltIn() || model.isValid(model.keys[id]) {
					all = append(all, fmt.Sprintf("%s %q %d", p.ID, names, e.Time))
				}
			}
		}
	}
	slices.Sort(all)
	return all
}

// clone returns a copy that later commands do not change.
func (model *clusterModel) clone() *clusterModel {
	next := *model
	next.operators, next.keys, next.organisations = maps.Clone(model.operators), map[ID]*keyModel{}, map[ID]*organisationModel{}
	for id, k := range model.keys {
		next.keys[id] = new(*k)
	}
	for id, o := range model.organisations {
		copied := *o
		copied.projects, copied.deletedProjects = map[ID]*projectModel{}, slices.Clone(o.deletedProjects)
		for id, p := range o.projects {
			copied.projects[id] = &projectModel{p.id, p.name, p.rights.clone()}
		}
		next.organisations[id] = &copied
	}
	return &next
}
