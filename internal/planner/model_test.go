package planner

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"testing"
	"time"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// The model is a naive node. It applies the changes that would be sent, and shares no logic with the planner.

var (
	modelResources  = []string{"/ws", "/ws/1", "/ws/1/a", "/ws/2", "/ws/2/a", "/x", "/y"}
	modelExpiries   = []Expiry{1000, 2000, Never, Never}
	modelConditions = []Set{nil, {"x"}, {"y"}, {"x", "y"}}
)

const modelMaxParents = 2

type model struct {
	State
}

func (m model) clone() model {
	return model{State{maps.Clone(m.Records), maps.Clone(m.Names), maps.Clone(m.PrincipalNames)}}
}

func draw(random *rand.Rand, hasLimits bool) model {
	m := model{NewState()}
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	some := func(all []string) []string {
		return slices.DeleteFunc(slices.Clone(all), func(string) bool { return oneIn(2) })
	}
	pick := func(all []string) string { return all[random.IntN(len(all))] }
	add := func(r Record) { m.Records[r] = Value{Until: modelExpiries[random.IntN(len(modelExpiries))]} }
	permissions, principals, roles := append(some([]string{"s"}), "p", "q"), []string{"anna"}, []string{}
	for _, name := range permissions {
		m.Put(Record{Kind: Permission, Name: name}, &Definition{Sensitive: oneIn(2)})
	}
	for _, n := range random.Perm(3)[random.IntN(2):] {
		name, role := fmt.Sprint("r", n), &Definition{Includes: SetOf(some(roles)), Description: pick([]string{"", "text"})}
		if oneIn(2) {
			role.Conditions = modelConditions[random.IntN(len(modelConditions))]
		}
		role.Permissions = SetOf(some(permissions)).Minus(m.gives(role.Includes, nil))
		m.Put(Record{Kind: Role, Name: name}, role)
		roles = append(roles, name)
	}
	for _, n := range random.Perm(2)[random.IntN(2):] {
		name := fmt.Sprint("group:", n)
		m.Put(Record{Kind: Group, Name: name}, &Definition{Description: pick([]string{"", "text"})})
		for _, member := range some(principals) {
			add(Record{Kind: Membership, Principal: member, Name: name})
		}
		principals = append(principals, name)
	}
	if oneIn(8) {
		m.Put(Record{Kind: Stopped, Principal: "anna"}, nil)
	}
	for _, uri := range modelResources {
		if oneIn(6) {
			m.Put(Record{Kind: Closed, Resource: uri}, nil)
		}
		if oneIn(2) {
			add(Record{Kind: Grant, IsRole: true, Principal: pick(principals), Resource: uri, Name: pick(roles)})
		}
		if oneIn(4) {
			add(Record{Kind: Grant, Principal: pick(principals), Resource: uri, Name: pick(permissions)})
		}
		if oneIn(4) {
			m.Names[uri] = Label{Text: pick([]string{"A", "B"})}
		}
	}
	for range 10 {
		link := Record{Kind: Link, Resource: pick(modelResources), Name: pick(modelResources)}
		if hasLimits && oneIn(2) {
			link.HoldersOf = pick(permissions)
		}
		if hasLimits && oneIn(3) {
			link.UpTo = pick(roles)
		}
		if m.Has(link) {
			continue
		}
		add(link)
		if m.validate() != nil {
			delete(m.Records, link)
		}
	}
	return m
}

// gives returns the permissions of roles if some conditions are met.
func (m model) gives(roles []string, met Set) (all Set) {
	for _, name := range roles {
		if role := m.Role(name); role != nil && len(role.Conditions.Minus(met)) == 0 {
			all = SetOf(all, role.Permissions, m.gives(role.Includes, met))
		}
	}
	return all
}

// edges leads from each resource, member and role to its parents, groups and included roles.
func (m model) edges() map[string][]string {
	all := map[string][]string{}
	for _, uri := range modelResources {
		all[uri] = []string{path.Dir(uri)}
	}
	for r, v := range m.Records {
		switch r.Kind {
		case Link, Membership:
			all[r.Resource+r.Principal] = append(all[r.Resource+r.Principal], r.Name)
		case Role:
			all[r.Name] = v.Definition.Includes
		}
	}
	return all
}

func reach(edges map[string][]string, from string, seen map[string]bool) map[string]bool {
	for _, next := range edges[from] {
		if !seen[next] {
			seen[next] = true
			reach(edges, next, seen)
		}
	}
	return seen
}

func (m model) validate() error {
	edges := m.edges()
	for from, next := range edges {
		if reach(edges, from, map[string]bool{})[from] {
			return fmt.Errorf("%s is in a cycle", from)
		} else if from[0] == '/' && len(next) > 1+modelMaxParents {
			return fmt.Errorf("%s has too many parents", from)
		}
	}
	for r, v := range m.Records {
		var needed []Record
		switch {
		case r.Kind == Grant && r.IsRole:
			needed = []Record{{Kind: Role, Name: r.Name}}
		case r.Kind == Grant:
			needed = []Record{{Kind: Permission, Name: r.Name}}
		case r.Kind == Membership && r.Principal != "anna":
			needed = []Record{{Kind: Group, Name: r.Name}, {Kind: Group, Name: r.Principal}}
		case r.Kind == Membership:
			needed = []Record{{Kind: Group, Name: r.Name}}
		case r.Kind == Link:
			needed = []Record{{Kind: Permission, Name: r.HoldersOf}, {Kind: Role, Name: r.UpTo}}
			needed = slices.DeleteFunc(needed, func(limit Record) bool { return limit.Name == "" })
		case r.Kind == Role:
			for _, name := range v.Definition.Permissions {
				needed = append(needed, Record{Kind: Permission, Name: name})
			}
			for _, name := range v.Definition.Includes {
				needed = append(needed, Record{Kind: Role, Name: name})
			}
		}
		if slices.ContainsFunc(needed, func(other Record) bool { return !m.Has(other) }) {
			return fmt.Errorf("%v refers to something that does not exist", r)
		}
	}
	return nil
}

type access struct {
	uri, permission string
	conditions      int
	at              Expiry
}

// allowed returns all that anna may do.
func (m model) allowed() map[access]bool {
	all := map[access]bool{}
	for _, at := range modelExpiries[:3] {
		groups := map[string][]string{}
		for r, v := range m.Records {
			if r.Kind == Membership && v.Until >= at {
				groups[r.Principal] = append(groups[r.Principal], r.Name)
			}
		}
		principals := reach(groups, "anna", map[string]bool{"anna": true})
		for r, v := range m.Records {
			if r.Kind != Grant || v.Until < at || !principals[r.Principal] || m.Has(Record{Kind: Stopped, Principal: "anna"}) {
				continue
			}
			for i, met := range modelConditions {
				permissions := Set{r.Name}
				if r.IsRole {
					permissions = m.gives(permissions, met)
				}
				for _, permission := range permissions {
					all[access{r.Resource, permission, i, at}] = true
				}
			}
		}
	}
	inherited := maps.Clone(all)
	for a := range all {
		for uri := range reach(m.heirs(a, all), a.uri, map[string]bool{}) {
			inherited[access{uri, a.permission, a.conditions, a.at}] = true
		}
	}
	return inherited
}

// heirs leads from each resource to those that inherit a permission from it, given what anna is granted.
func (m model) heirs(a access, granted map[access]bool) map[string][]string {
	isOpen := func(uri string) bool { return !m.Has(Record{Kind: Closed, Resource: uri}) }
	hasPass := func(link Record) bool {
		for uri := link.Resource; uri != "/"; uri = path.Dir(uri) {
			if has := granted[access{uri, link.HoldersOf, 0, a.at}]; has || !isOpen(uri) {
				return has
			}
		}
		return false
	}
	all := map[string][]string{}
	for _, uri := range modelResources {
		if isOpen(uri) {
			all[path.Dir(uri)] = append(all[path.Dir(uri)], uri)
		}
	}
	for r, v := range m.Records {
		switch {
		case r.Kind != Link || v.Until < a.at || !isOpen(r.Resource):
		case r.HoldersOf != "" && !hasPass(r):
		case r.UpTo != "" && !m.gives([]string{r.UpTo}, nil).Has(a.permission):
		default:
			all[r.Name] = append(all[r.Name], r.Resource)
		}
	}
	return all
}

// remove deletes a role, a permission or a group, and all that refers to it.
func (m model) remove(kind Kind, name string) error {
	if !m.Has(Record{Kind: kind, Name: name}) {
		return errors.New("it does not exist")
	}
	for r, v := range m.Records {
		if r.Name == name || r.Principal == name {
			delete(m.Records, r)
		} else if r.Kind == Role {
			role := *v.Definition
			role.Permissions, role.Includes = role.Permissions.Minus(Set{name}), role.Includes.Minus(Set{name})
			m.Put(r, &role)
		}
	}
	return nil
}

func (m model) apply(c *changesv1.Change) error {
	until := Never
	if t, err := time.Parse(time.RFC3339, c.GetUntil()); err == nil {
		until = Expiry(t.UnixMilli())
	}
	give := func(r Record) { m.Records[r] = Value{Until: max(until, m.Records[r].Until)} }
	take := func(r Record) error {
		if !m.Has(r) {
			return fmt.Errorf("%v does not exist", r)
		}
		if m.Records[r] = (Value{Until: min(until, m.Records[r].Until)}); c.Until == nil {
			delete(m.Records, r)
		}
		return nil
	}
	var err error
	switch c := c.Change.(type) {
	case *changesv1.Change_Grant:
		for r := range Grants(c.Grant.UserId, c.Grant.ResourceUri, c.Grant.Permissions, c.Grant.Roles) {
			give(r)
		}
	case *changesv1.Change_Revoke:
		for r := range Grants(c.Revoke.UserId, c.Revoke.ResourceUri, c.Revoke.Permissions, c.Revoke.Roles) {
			err = cmp.Or(err, take(r))
		}
	case *changesv1.Change_AddMembers:
		for _, member := range c.AddMembers.Members {
			give(Record{Kind: Membership, Principal: member, Name: c.AddMembers.Name})
		}
	case *changesv1.Change_RemoveMembers:
		for _, member := range c.RemoveMembers.Members {
			err = cmp.Or(err, take(Record{Kind: Membership, Principal: member, Name: c.RemoveMembers.Name}))
		}
	case *changesv1.Change_LinkResource:
		give(Record{Kind: Link, Resource: c.LinkResource.ResourceUri, Name: c.LinkResource.ParentUri})
	case *changesv1.Change_UnlinkResource:
		err = take(Record{Kind: Link, Resource: c.UnlinkResource.ResourceUri, Name: c.UnlinkResource.ParentUri})
		if !c.UnlinkResource.GetKeepLimited() {
			err = errors.New("it would also remove the links with limits")
		}
	case *changesv1.Change_PutLink:
		l := c.PutLink
		give(Record{Kind: Link, Resource: l.ResourceUri, Name: l.ParentUri, HoldersOf: l.GetHoldersOf(), UpTo: l.GetUpTo()})
	case *changesv1.Change_DeleteLink:
		l := c.DeleteLink
		err = take(Record{Kind: Link, Resource: l.ResourceUri, Name: l.ParentUri, HoldersOf: l.GetHoldersOf(), UpTo: l.GetUpTo()})
	case *changesv1.Change_CloseResource:
		give(Record{Kind: Closed, Resource: c.CloseResource.ResourceUri})
	case *changesv1.Change_OpenResource:
		err = take(Record{Kind: Closed, Resource: c.OpenResource.ResourceUri})
	case *changesv1.Change_StopPrincipal:
		give(Record{Kind: Stopped, Principal: c.StopPrincipal.PrincipalId})
	case *changesv1.Change_StartPrincipal:
		err = take(Record{Kind: Stopped, Principal: c.StartPrincipal.PrincipalId})
	case *changesv1.Change_SetDisplayName:
		if m.Names[c.SetDisplayName.ResourceUri] = (Label{Text: c.SetDisplayName.DisplayName}); c.SetDisplayName.DisplayName == "" {
			delete(m.Names, c.SetDisplayName.ResourceUri)
		}
	case *changesv1.Change_CreatePermission:
		r := Record{Kind: Permission, Name: c.CreatePermission.Name}
		m.Put(r, &Definition{Sensitive: *cmp.Or(c.CreatePermission.Sensitive, &cmp.Or(m.Records[r].Definition, undefined).Sensitive)})
	case *changesv1.Change_CreateGroup:
		m.Put(Record{Kind: Group, Name: c.CreateGroup.Name}, &Definition{Description: c.CreateGroup.Description})
	case *changesv1.Change_CreateRole:
		old, includes := cmp.Or(m.Role(c.CreateRole.Name), undefined), c.CreateRole.IncludedRoles.Roles
		m.Put(Record{Kind: Role, Name: c.CreateRole.Name}, &Definition{
			Permissions: SetOf(c.CreateRole.Permissions).Minus(m.gives(includes, nil).Minus(old.Permissions)), // inherited ones do not become its own
			Includes:    includes, Conditions: old.Conditions, Description: c.CreateRole.Description,
		})
	case *changesv1.Change_SetRoleConditions:
		role := *m.Role(c.SetRoleConditions.Role)
		role.Conditions = c.SetRoleConditions.Conditions
		m.Put(Record{Kind: Role, Name: c.SetRoleConditions.Role}, &role)
	case *changesv1.Change_DeleteRole:
		err = m.remove(Role, c.DeleteRole.Id)
	case *changesv1.Change_DeletePermission:
		err = m.remove(Permission, c.DeletePermission.Name)
	case *changesv1.Change_DeleteGroup:
		err = m.remove(Group, c.DeleteGroup.Name)
	}
	return cmp.Or(err, m.validate())
}

// content lists the records that a filter accepts.
func (m model) content(filter Boundary) (all []string) {
	for r, v := range m.Records {
		if filter(r) {
			all = append(all, fmt.Sprint(r, v.Until, *cmp.Or(v.Definition, undefined)))
		}
	}
	for uri, name := range m.Names {
		if filter(Record{Kind: DisplayName, Resource: uri}) {
			all = append(all, uri+" "+name.Text)
		}
	}
	return SetOf(all)
}

// drawComparison returns a comparison whose result is valid, and the states before and after it.
func drawComparison(random *rand.Rand) (c Comparison, before, after model) {
	isOutside := map[string]bool{}
	for range random.IntN(4) {
		isOutside[modelResources[random.IntN(len(modelResources))]] = true
	}
	c.Boundary = func(r Record) bool { return !isOutside[r.Resource] }
	hasLimits := random.IntN(2) == 0
	for {
		before, after = draw(random, hasLimits), draw(random, hasLimits)
		c.Stored, c.Desired = before.clone().State, after.clone().State
		maps.DeleteFunc(after.Records, func(r Record, _ Value) bool { return isOutside[r.Resource] })
		maps.DeleteFunc(after.Names, func(uri string, _ Label) bool { return isOutside[uri] })
		isCascading := false // deleting a group deletes its grants outside the boundary too
		for r, v := range before.Records {
			if isOutside[r.Resource] {
				after.Records[r] = v
				c.UsesRequirements = c.UsesRequirements || r.HasLimits() // as an export reports
				isCascading = isCascading || r.Kind == Grant && r.Principal != "anna" && !after.Has(Record{Kind: Group, Name: r.Principal})
			}
		}
		for uri := range isOutside {
			if name, ok := before.Names[uri]; ok {
				after.Names[uri] = name
			}
		}
		if !isCascading && after.validate() == nil {
			maps.DeleteFunc(c.Stored.Records, func(r Record, _ Value) bool { return isOutside[r.Resource] }) // callers need not read these
			return c, before, after
		}
	}
}

func TestRandomPlans(t *testing.T) {
	everything := func(Record) bool { return true }
	for seed := range uint64(500) {
		c, before, after := drawComparison(rand.New(rand.NewPCG(seed, 0)))
		outside := func(r Record) bool { return !c.Boundary(r) }
		either, untouched := before.allowed(), before.content(outside)
		maps.Copy(either, after.allowed())
		ordered := c.Order(c.Differences()).All()
		if again := show(c.Order(c.Differences()).All()); again != show(ordered) {
			t.Fatalf("seed %d: two orders:\n%s\n%s", seed, show(ordered), again)
		}
		for name, differences := range map[string][]*Difference{"Order": ordered, "Atomic": c.Atomic(c.Differences())} {
			m := before.clone()
			changes, _ := Changes(differences, Limits{Grant: 2, Membership: 2})
			for _, change := range changes {
				fail := func(what any) { t.Fatalf("seed %d, %s: %s\nafter %v: %v", seed, name, show(differences), change, what) }
				if err := m.apply(change); err != nil {
					fail(err)
				}
				if !slices.Equal(m.content(outside), untouched) {
					fail("a record outside the boundary has changed")
				}
				if name == "Atomic" {
					continue
				}
				for a := range m.allowed() {
					if !either[a] {
						fail(fmt.Sprintf("anna has %v, which neither side allows", a))
					}
				}
			}
			if got, want := m.content(everything), after.content(everything); !slices.Equal(got, want) {
				t.Fatalf("seed %d, %s: %s\nleaves %q instead of %q", seed, name, show(differences), Set(got).Minus(want), Set(want).Minus(got))
			}
		}
	}
}
