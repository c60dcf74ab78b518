package fsmtest

import (
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
)

// These are the names in random histories of rules. The role flagged has the condition "flag = on", owning has "owner is principal", and
// including includes flagged. group:sent never has stored members, and nobody never has a grant.
var (
	RulesPermissions = []string{"p0", "p1", "p2", "p3"}
	RulesRoles       = []string{"plain", "flagged", "owning", "including"}
	RulesUsers       = []string{"anna", "bob", "cleo"}
	RulesGroups      = []string{"group:inner", "group:outer", "group:sent"}
	RulesPrincipals  = slices.Concat(RulesUsers, RulesGroups, []string{fsm.Everyone, "nobody"})
	// RulesResources are all that can differ in access: histories name the segments a and b, so z stands for any other.
	RulesResources = paths("/", 3)
)

func paths(root string, depth int) []string {
	all := []string{root}
	for _, segment := range []string{"a", "b", "z"} {
		if depth > 0 {
			all = append(all, paths(strings.TrimSuffix(root, "/")+"/"+segment, depth-1)...)
		}
	}
	return all
}

// RulesSeeds yields the seeds of a test: so many from 0, or as many as REMIT_RULES_HISTORIES says, or only REMIT_RULES_SEED.
func RulesSeeds(count int) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		if seed, err := strconv.ParseUint(os.Getenv("REMIT_RULES_SEED"), 10, 64); err == nil {
			yield(seed)
			return
		}
		if n, err := strconv.Atoi(os.Getenv("REMIT_RULES_HISTORIES")); err == nil {
			count = n
		}
		for seed := uint64(0); seed < uint64(count) && yield(seed); seed++ {
		}
	}
}

// A RulesHistory applies random changes to a machine and to a model: grants, roles, groups, links, closed resources, requirements and stops.
type RulesHistory struct {
	*Machine
	Model *RulesModel
	Rand  *rand.Rand
	// Moves also draws moves and removals of resources.
	Moves bool
	// HasTeams and HasLimits say that AddTeams and AddLimits were called.
	HasTeams, HasLimits bool

	seed uint64
	ids  map[string]ID
	next byte
	log  []fsm.Body
}

// NewRulesHistory returns a history with the permissions, roles and groups, and nothing granted.
func NewRulesHistory(t testing.TB, seed uint64) *RulesHistory {
	h := &RulesHistory{Machine: NewMachine(t), Rand: rand.New(rand.NewPCG(seed, 25)), seed: seed, ids: map[string]ID{}}
	h.Model = &RulesModel{
		map[ModelRequirement]bool{}, map[[2]string]bool{}, map[ModelGrant]bool{}, map[[2]string]bool{}, map[string]bool{}, map[ModelLink]bool{},
		map[ModelStop]bool{}, map[string]bool{},
	}
	var all []fsm.Body
	for _, name := range RulesPermissions {
		all = append(all, &fsm.PutPermission{Scope: h.Scope, ID: h.newID(name), Name: name})
	}
	for _, name := range RulesRoles {
		h.newID(name)
		all = append(all, h.defineRole(name))
	}
	h.Must(append(all,
		&fsm.SetConditions{Scope: h.Scope, Role: h.ids["flagged"], Conditions: []string{"flag = on"}},
		&fsm.SetConditions{Scope: h.Scope, Role: h.ids["owning"], Conditions: []string{"owner is principal"}},
		&fsm.PutGroup{Scope: h.Scope, Name: RulesGroups[0]}, &fsm.PutGroup{Scope: h.Scope, Name: RulesGroups[1]},
	)...)
	return h
}

func (h *RulesHistory) newID(name string) ID {
	h.next++
	h.ids[name] = ID{0xee, h.next}
	return h.ids[name]
}

// Fatalf fails the test with the seed and the model's state.
func (h *RulesHistory) Fatalf(format string, values ...any) {
	h.T.Helper()
	m := h.Model
	h.T.Fatalf("REMIT_RULES_SEED=%d, after %d commands: %s\n"+
		"requires %v\nroles %v\ngrants %v\nmembers %v\nclosed %v\nlinks %v\nstops %v\ndeleted %v",
		h.seed, len(h.log), fmt.Sprintf(format, values...), keys(m.Requires), keys(m.Roles), keys(m.Grants), keys(m.Members), keys(m.Closed),
		keys(m.Links), keys(m.Stops), keys(m.DeletedRoles))
}

// keys returns the elements of a set in an order that does not depend on the map's.
func keys[K comparable](set map[K]bool) []K {
	texts := map[K]string{}
	for key := range set {
		texts[key] = fmt.Sprint(key)
	}
	return slices.SortedFunc(maps.Keys(set), func(a, b K) int { return strings.Compare(texts[a], texts[b]) })
}

// URI returns a random resource below the root.
func (h *RulesHistory) URI() string { return h.path("aaabb", 1) }

func (h *RulesHistory) path(segments string, least int) string {
	path := ""
	for range max(least, Pick(h.Rand, []int{0, 1, 1, 1, 2, 2, 2, 3})) {
		path += "/" + string(segments[h.Rand.IntN(len(segments))])
	}
	return "/" + strings.TrimPrefix(path, "/")
}

// Request returns a random request of a principal, often with values, groups, parents or an actor.
func (h *RulesHistory) Request(principal string) Request {
	q := Request{Principal: principal, Values: map[string]string{}}
	if h.Rand.IntN(2) == 0 {
		q.Values["flag"] = Pick(h.Rand, []string{"on", "on", "off"})
	}
	if h.Rand.IntN(3) == 0 {
		q.Values["owner"] = Pick(h.Rand, RulesUsers)
	}
	for h.Rand.IntN(4) == 0 {
		q.Groups = append(q.Groups, Pick(h.Rand, RulesGroups))
	}
	for h.Rand.IntN(3) == 0 {
		q.Parents = append(q.Parents, fsm.Link{Child: h.URI(), Parent: h.URI()})
	}
	if h.Rand.IntN(6) == 0 {
		q.Actor = Pick(h.Rand, RulesUsers)
	}
	return q
}

// Steps makes some random changes in one batch, and returns the commands that succeeded and what they changed.
func (h *RulesHistory) Steps(n int) (commands []fsm.Body, changes []fsm.Change) {
	h.T.Helper()
	var drawn []fsm.Body
	var fails []bool
	for range n {
		bodies, isRejected := h.draw()
		for _, body := range bodies {
			drawn, fails = append(drawn, body), append(fails, isRejected)
		}
	}
	h.log = append(h.log, drawn...)
	for i, result := range h.Apply(drawn...) {
		if (result.Err != nil) != fails[i] {
			h.Fatalf("%T %+v: got the error %v, want one: %t", drawn[i], drawn[i], result.Err, fails[i])
		}
		if result.Err == nil {
			commands, changes = append(commands, drawn[i]), append(changes, result.Changes...)
		}
	}
	return commands, changes
}

// draw changes the model, and returns the commands that do the same, or one that has to be rejected.
func (h *RulesHistory) draw() (_ []fsm.Body, isRejected bool) {
	m, one := h.Model, func(body fsm.Body, isRejected bool) ([]fsm.Body, bool) { return []fsm.Body{body}, isRejected }
	if h.HasTeams && h.Rand.IntN(4) == 0 {
		return one(h.changeTeam(), false)
	}
	if h.HasLimits && h.Rand.IntN(5) < 2 {
		return one(h.changeLimits())
	}
	switch n := h.Rand.IntN(100); {
	case n < 42:
		g := ModelGrant{Pick(h.Rand, slices.Concat(RulesUsers, RulesGroups, []string{fsm.Everyone})), h.path("aaabb**", 0), Pick(h.Rand, RulesPermissions)}
		if h.Rand.IntN(2) == 0 {
			g.Item = Pick(h.Rand, RulesRoles)
		}
		return one(h.grant(g))
	case n < 46 && len(m.Grants) > 0:
		return one(h.revoke(Pick(h.Rand, keys(m.Grants))), false)
	case n < 56:
		return one(h.toggleMember(), false)
	case n < 61:
		uri := h.URI()
		return one(&fsm.CloseResource{Scope: h.Scope, URI: uri, Opened: !toggle(m.Closed, uri)}, false)
	case n < 71:
		return one(h.toggleLink())
	case n < 84:
		return one(h.toggleRequirement())
	case n < 94:
		return one(h.toggleStop(), false)
	case n < 96:
		return one(h.defineRole(Pick(h.Rand, RulesRoles)), false)
	case n < 98 && h.Moves:
		return one(h.moveOrRemove())
	}
	return h.replacePermission(Pick(h.Rand, RulesPermissions))
}

func (h *RulesHistory) grant(g ModelGrant) (_ fsm.Body, isRejected bool) {
	isRejected = h.Model.DeletedRoles[g.Item]
	if !isRejected {
		h.Model.Grants[g] = true
	}
	permissions, roles := h.item(g.Item)
	return &fsm.PutGrant{Scope: h.Scope, Principal: g.Principal, URI: g.Pattern, Permissions: permissions, Roles: roles}, isRejected
}

func (h *RulesHistory) revoke(g ModelGrant) fsm.Body {
	delete(h.Model.Grants, g)
	if h.Model.DeletedRoles[g.Item] {
		return &fsm.ChangeDeletedGrant{Scope: h.Scope, Principal: g.Principal, URI: g.Pattern, ID: h.ids[g.Item], Revoked: true}
	}
	permissions, roles := h.item(g.Item)
	return &fsm.Revoke{Scope: h.Scope, Principal: g.Principal, URI: g.Pattern, Permissions: permissions, Roles: roles}
}

// toggle adds an element or removes it, and reports whether it is in the set now.
func toggle[K comparable](set map[K]bool, key K) bool {
	if set[key] {
		delete(set, key)
		return false
	}
	set[key] = true
	return true
}

func (h *RulesHistory) item(name string) (permissions, roles []ID) {
	if !slices.Contains(RulesPermissions, name) {
		return nil, []ID{h.ids[name]}
	}
	return []ID{h.ids[name]}, nil
}

func (h *RulesHistory) defineRole(name string) fsm.Body {
	c := &fsm.PutRole{Scope: h.Scope, ID: h.ids[name], Name: name}
	for _, permission := range RulesPermissions {
		if delete(h.Model.Roles, [2]string{name, permission}); h.Rand.IntN(5) < 3 {
			h.Model.Roles[[2]string{name, permission}], c.Permissions = true, append(c.Permissions, h.ids[permission])
		}
	}
	if name == "including" {
		c.Includes = &fsm.IncludedRoles{}
		if c.Includes.Roles = []ID{h.ids["flagged"]}; len(h.log) == 0 { // until flagged has its condition, a role drops what it repeats of that
			c.Permissions = nil
			maps.DeleteFunc(h.Model.Roles, func(key [2]string, _ bool) bool { return key[0] == name })
		}
	}
	return c
}

func (h *RulesHistory) toggleMember() fsm.Body {
	member, group := Pick(h.Rand, RulesUsers), RulesGroups[h.Rand.IntN(2)]
	if h.Rand.IntN(5) == 0 {
		member, group = RulesGroups[0], RulesGroups[1]
	}
	if toggle(h.Model.Members, [2]string{member, group}) {
		return &fsm.AddMembers{Scope: h.Scope, Group: group, Members: []string{member}}
	}
	return &fsm.RemoveMembers{Scope: h.Scope, Group: group, Members: []string{member}}
}

func (h *RulesHistory) toggleLink() (_ fsm.Body, isRejected bool) {
	link := ModelLink{Child: h.URI(), Parent: h.URI()}
	if h.Model.Links[link] {
		return h.unlink(link.Child, link.Parent), false
	}
	if isRejected = h.leadsTo(link.Parent, link.Child); !isRejected {
		h.Model.Links[link] = true
	}
	return &fsm.LinkResource{Scope: h.Scope, URI: link.Child, Parent: link.Parent}, isRejected
}

// unlink removes all links between two resources.
func (h *RulesHistory) unlink(child, parent string) fsm.Body {
	maps.DeleteFunc(h.Model.Links, func(link ModelLink, _ bool) bool { return link.Child == child && link.Parent == parent })
	return &fsm.UnlinkResource{Scope: h.Scope, URI: child, Parent: parent}
}

// leadsTo reports whether a resource inherits from another by paths and links, which have no cycles, whatever their limits are.
func (h *RulesHistory) leadsTo(uri, above string) bool {
	for link := range h.Model.Links {
		if Matches(link.Child, uri) && h.leadsTo(link.Parent, above) {
			return true
		}
	}
	return Matches(above, uri)
}

func (h *RulesHistory) toggleRequirement() (_ fsm.Body, isRejected bool) {
	m := h.Model
	r := h.requirement()
	if len(m.Requires) >= 4 { // more would leave little access
		r = Pick(h.Rand, keys(m.Requires))
	}
	formsCycle := slices.ContainsFunc(r.Any[:], func(a ModelAlternative) bool { return h.needs(a.Required, r.Permission) })
	isRejected = formsCycle || h.isPass(r.Permission)
	if !isRejected && !m.Requires[r] {
		m.Requires[r] = true
		isLarge := slices.ContainsFunc(RulesPermissions, func(name string) bool { terms, clauses := h.size(name); return terms > 16 || clauses > 32 })
		if delete(m.Requires, r); isLarge {
			r = Pick(h.Rand, keys(m.Requires))
		}
	}
	var alternatives []fsm.Alternative
	for _, a := range r.Any {
		if a.If != "" {
			alternatives = append(alternatives, fsm.Alternative{Conditions: strings.Split(a.If, " and ")})
		} else if a.Required != "" {
			alternatives = append(alternatives, fsm.Alternative{ID: h.ids[a.Required], On: a.On})
		}
	}
	c, named := &fsm.UpdateRules{Scope: h.Scope, Permission: h.ids[r.Permission]}, []fsm.RequiredPermission{fsm.AnyOf(alternatives...)}
	if isRejected || toggle(m.Requires, r) {
		c.Add = named
	} else {
		c.Remove = named
	}
	return c, isRejected
}

// requirement draws a single permission in a third of the histories, and in the others also conditions and alternatives.
func (h *RulesHistory) requirement() ModelRequirement {
	own, isPlain, count := h.Rand.IntN(3), h.seed%3 == 0, 1
	r, others := ModelRequirement{Permission: RulesPermissions[own]}, RulesPermissions[1:]
	if !isPlain {
		if count = Pick(h.Rand, []int{1, 2, 2, 3}); h.Rand.IntN(4) > 0 { // or most would form a cycle
			others = RulesPermissions[own+1:]
		}
	}
	for i := range count {
		if !isPlain && h.Rand.IntN(3) == 0 {
			r.Any[i].If = Pick(h.Rand, []string{"flag = on", "flag = on", "flag != on", "owner is principal", "flag = on and owner is principal"})
		} else {
			r.Any[i] = ModelAlternative{Required: Pick(h.Rand, others), On: Pick(h.Rand, []string{"", "", "", "", "/*", "/*", "/a/*", "/*/*", "/a", "/"})}
		}
	}
	return r
}

// size returns upper bounds of what counts towards the limits of a permission.
func (h *RulesHistory) size(permission string) (terms, clauses int) {
	for r := range h.Model.Requires {
		if r.Permission != permission {
			continue
		}
		product := 1
		for _, a := range r.Any {
			if more, below := h.size(a.Required); a != (ModelAlternative{}) {
				terms, product = terms+1+more, product*(1+below)
			}
		}
		clauses += product
	}
	return terms, clauses
}

// needs reports whether a permission is another one, or requires it.
func (h *RulesHistory) needs(permission, other string) bool {
	for r := range h.Model.Requires {
		if r.Permission == permission && slices.ContainsFunc(r.Any[:], func(a ModelAlternative) bool { return h.needs(a.Required, other) }) {
			return true
		}
	}
	return permission == other
}

func (h *RulesHistory) toggleStop() fsm.Body {
	m := h.Model
	stop := ModelStop{Principal: Pick(h.Rand, append(RulesUsers[:3:3], fsm.Everyone)), URI: h.URI()}
	if stop.Principal == fsm.Everyone && h.Rand.IntN(3) > 0 || h.Rand.IntN(2) == 0 {
		stop.Permission = Pick(h.Rand, RulesPermissions)
	}
	if len(m.Stops) > 0 && h.Rand.IntN(5) == 0 {
		stop = Pick(h.Rand, keys(m.Stops))
	}
	c := &fsm.StopOnResource{Scope: h.Scope, Principal: stop.Principal, URI: stop.URI, Started: !toggle(m.Stops, stop)}
	if stop.Permission != "" {
		c.Permissions = []ID{h.ids[stop.Permission]}
	} else if c.KeepLimited = c.Started && h.Rand.IntN(2) == 0; c.Started && !c.KeepLimited {
		maps.DeleteFunc(m.Stops, func(other ModelStop, _ bool) bool { return other.Principal == stop.Principal && other.URI == stop.URI })
	}
	return c
}

// replacePermission deletes a permission, and creates another with its name.
func (h *RulesHistory) replacePermission(name string) (_ []fsm.Body, isRejected bool) {
	m, deletion := h.Model, &fsm.DeletePermission{Scope: h.Scope, ID: h.ids[name]}
	if slices.ContainsFunc(RulesPermissions, func(other string) bool { return other != name && h.needs(other, name) }) ||
		slices.ContainsFunc(keys(m.Stops), func(stop ModelStop) bool { return stop.Permission == name }) || h.isPass(name) {
		return []fsm.Body{deletion}, true
	}
	maps.DeleteFunc(m.Requires, func(r ModelRequirement, _ bool) bool { return r.Permission == name })
	maps.DeleteFunc(m.Roles, func(key [2]string, _ bool) bool { return key[1] == name })
	maps.DeleteFunc(m.Grants, func(g ModelGrant, _ bool) bool { return g.Item == name })
	return []fsm.Body{deletion, &fsm.PutPermission{Scope: h.Scope, ID: h.newID(name), Name: name}}, false
}

func (h *RulesHistory) moveOrRemove() (_ fsm.Body, isRejected bool) {
	m, from, to := h.Model, h.URI(), h.URI()
	isLinked := func(link ModelLink, uri string) bool { return Matches(uri, link.Child) || Matches(uri, link.Parent) }
	if from == to || Depth(from) != Depth(to) { // a move keeps the depth, so that RulesResources cover its result
		maps.DeleteFunc(m.Grants, func(g ModelGrant, _ bool) bool { return Matches(from, g.Pattern) })
		maps.DeleteFunc(m.Links, func(link ModelLink, _ bool) bool { return isLinked(link, from) })
		return &fsm.RemoveResource{Scope: h.Scope, URI: from}, false
	}
	move := &fsm.MoveResource{Scope: h.Scope, From: from, To: to}
	if slices.ContainsFunc(keys(m.Links), func(link ModelLink) bool { return isLinked(link, from) || isLinked(link, to) }) {
		return move, true
	}
	rebase(m.Grants, from, to, func(g *ModelGrant) *string { return &g.Pattern })
	rebase(m.Stops, from, to, func(stop *ModelStop) *string { return &stop.URI })
	rebase(m.Closed, from, to, func(uri *string) *string { return uri })
	return move, false
}

func rebase[K comparable](set map[K]bool, from, to string, pathOf func(*K) *string) {
	for _, key := range keys(set) {
		if path := pathOf(&key); Matches(from, *path) {
			delete(set, key)
			*path = to + strings.TrimPrefix(*path, from)
			set[key] = true
		}
	}
}
