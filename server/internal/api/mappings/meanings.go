package mappings

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
)

// A catalogue has the roles or the permissions of a project.
type catalogue struct {
	project *fsm.Project
	isRole  bool
}

func (c catalogue) find(idOrName string) (id fsm.ID, name string, exists bool) {
	if c.isRole {
		if role, exists := c.project.Role(idOrName); exists {
			return role.ID, role.Name, true
		}
	} else if permission, exists := c.project.Permission(idOrName); exists {
		return permission.ID, permission.Name, true
	}
	return fsm.ID{}, "", false
}

// meaningsIn returns what the names in a mapping's redirects stand for, and the redirects that have become misleading.
func meaningsIn(p *fsm.Project, m *fsm.Mapping) (meanings []*mappingsv1.Meaning, obsolete []uint64) {
	redirects := map[bool][]fsm.Redirect{}
	for x := range m.NameRedirects() {
		isRole := x.Kind == fsm.RedirectOfRole
		redirects[isRole] = append(redirects[isRole], x)
	}
	for _, isRole := range []bool{false, true} {
		c := catalogue{p, isRole}
		var names []string
		for _, x := range redirects[isRole] {
			names = append(names, x.From, x.To)
			leadsNowhere := len(c.withCopies(x.Target, redirects[isRole])) == 0
			_, _, isTaken := c.find(x.To)
			if leadsNowhere && isTaken {
				obsolete = append(obsolete, x.Number)
			}
		}
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			current := c.meaningOf(name, redirects[isRole])
			isUnrelated := c.isUnrelated(name, redirects[isRole])
			if isUnrelated || !slices.Equal(current, []string{name}) {
				meanings = append(meanings, &mappingsv1.Meaning{Name: name, IsRole: isRole, CurrentNames: current, Unrelated: isUnrelated})
			}
		}
	}
	return meanings, obsolete
}

// isUnrelated reports whether redirects lead to a name, but not to what has that name now.
func (c catalogue) isUnrelated(name string, redirects []fsm.Redirect) bool {
	id, _, exists := c.find(name)
	leadsThere := func(x fsm.Redirect) bool { return x.To == name }
	leadsToIt := func(x fsm.Redirect) bool { return x.To == name && x.Target == id }
	return exists && slices.ContainsFunc(redirects, leadsThere) && !slices.ContainsFunc(redirects, leadsToIt)
}

// meaningOf returns the role or permission that has a name, or else the last one that was renamed from it, with all that was split off that.
// It goes by IDs, because a name can be reused for something else.
func (c catalogue) meaningOf(name string, redirects []fsm.Redirect) []string {
	id, _, exists := c.find(name)
	for _, x := range redirects {
		if !exists && x.From == name && x.Kind != fsm.RedirectOfSplit {
			id = x.Target
		}
	}
	return c.withCopies(id, redirects)
}

// withCopies returns the names of a role or permission and of all that was split off it, as far as they exist.
func (c catalogue) withCopies(id fsm.ID, redirects []fsm.Redirect) (current []string) {
	ids := []fsm.ID{id}
	for _, x := range redirects {
		if x.Kind == fsm.RedirectOfSplit && slices.Contains(ids, x.Source) {
			ids = append(ids, x.Target)
		}
	}
	for _, id := range ids {
		if _, name, exists := c.find(id.String()); exists {
			current = append(current, name)
		}
	}
	return current
}
