package project

import (
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/membership"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// StoredGrantsOf yields the grants of a principal, of its groups and of everyone as they are stored, starting after the given one. Unlike
// GrantsOf and Giving, it ignores stops, conditions and closed resources. Like AllGrants, it skips many grants that do not concern the
// canonical URI below, and yields empty ones.
func (p *Project) StoredGrantsOf(principal, below string, after index.Grant) iter.Seq[Source] {
	return func(yield func(Source) bool) {
		h := p.storedHolders(principal, p.areaOf(nil, below))
		for i, holder := range h.all {
			if after.Principal != "" && holder.name != after.Principal {
				continue
			}
			for g := range p.AllGrants(holder.name, below, after.Pattern) {
				if !yield(Source{Grant: g, Groups: h.path(i)}) {
					return
				}
			}
			after = index.Grant{}
		}
	}
}

// StoredHolders returns the principals whose grants StoredGrantsOf yields, each with its Source.Groups.
func (p *Project) StoredHolders(principal string) map[string][]string {
	return p.StoredHoldersIn(principal, "/")
}

// StoredHoldersIn is StoredHolders, but it can omit the groups whose grants do not reach a subtree, by path or through stored links.
func (p *Project) StoredHoldersIn(principal, uri string) map[string][]string {
	h, all := p.storedHolders(principal, p.areaOf(nil, uri)), map[string][]string{}
	if outside, ok := p.ancestorsOutside([]string{uri}, nil, h.omitted()); !ok {
		h = p.storedHolders(principal, nil)
	} else if outside != nil {
		h = p.storedHolders(principal, p.areaOf(outside, uri))
	}
	for i, holder := range slices.Backward(h.all) {
		all[holder.name] = h.path(i)
	}
	return all
}

// storedHolders returns a principal, its groups, and everyone last. Of several paths to a group it takes the one that expires last, so that
// SourceEnd is when the principal really leaves it. It can omit the groups outside of an area, unless that is nil.
func (p *Project) storedHolders(principal string, area *membership.Area) *holders {
	h := &holders{all: []holder{{principal, -1}}}
	places, expiries := map[string]int{principal: 0}, []int64{0}
	for queue := []int{0}; len(queue) > 0 && p.budget.Spend(MembershipSteps); queue = queue[1:] {
		from := queue[0]
		member := h.all[from].name
		if byScope := p.groupsByScope(member); byScope != nil && area != nil {
			h.partial = append(h.partial, partialHolder{from, byScope})
		}
		for group := range p.groupsNear(member, area) {
			if !p.budget.Spend(1) {
				break
			}
			expiry := earlier(expiries[from], p.MembershipEnd(member, group))
			switch at, isKnown := places[group]; {
			case !isKnown:
				places[group], queue = len(h.all), append(queue, len(h.all))
				h.all, expiries = append(h.all, holder{group, from}), append(expiries, expiry)
			case IsLater(expiry, expiries[at]):
				h.all[at].member, expiries[at], queue = from, expiry, append(queue, at)
			}
		}
	}
	if !IsGroup(principal) {
		h.all = append(h.all, holder{base.Everyone, 0})
	}
	h.expanded = len(h.all)
	return h
}

// StoredGrant returns a grant as it is stored, with only the permissions and roles that have the wanted permission, whatever their
// conditions are. Without a permission it returns all of it, even a role that has no permissions.
func (p *Project) StoredGrant(principal, pattern string, wanted *Permission) Grant {
	g := p.Grant(principal, pattern)
	if wanted != nil {
		rules := p.evaluator(&AnyCondition)
		g.Permissions = slices.DeleteFunc(g.Permissions, func(p *Permission) bool { return !rules.ItemGives(p.number, wanted.target()) })
		g.Roles = slices.DeleteFunc(g.Roles, func(r *Role) bool { return !rules.ItemGives(r.number, wanted.target()) })
	}
	return g
}

// GrantItem reports whether a stored grant has a permission or role, which may be deleted but kept, and when that expires.
func (p *Project) GrantItem(principal, pattern string, id ID) (exists bool, until int64) {
	value, _ := p.grantsOf(principal).Get(principal, pattern)
	n, known := p.numberOfID(id)
	if !known || !slices.Contains(packed.Set(value).Numbers(), n) {
		return false, 0
	}
	return true, p.expiries.Of(GrantExpiry(principal, pattern, n))
}

// HeldBy returns the IDs of the permissions and roles that a principal was granted anywhere in the project, including kept deletions.
func (p *Project) HeldBy(principal string) map[ID]bool {
	numbers, ids := map[number]bool{}, map[ID]bool{}
	for _, value := range p.grantsOf(principal).Held(principal, "") {
		for _, n := range packed.Set(value).Numbers() {
			if !p.budget.Spend(1) {
				return nil
			}
			numbers[n] = true
		}
	}
	for _, id := range p.idsOf(slices.Collect(maps.Keys(numbers))) {
		ids[id] = true
	}
	return ids
}

// OwnOf returns the IDs of a role's own permissions and included roles, including kept deletions. The role itself may be deleted, too.
func (p *Project) OwnOf(id ID) (permissions, roles []ID) {
	if role, ok := p.roles.ByID(id); ok {
		return p.idsOf(role.own), p.idsOf(role.includes)
	}
	for _, d := range slices.Backward(p.deletions.withID(id)) {
		if d.Role != nil {
			return p.idsOf(d.Role.Own), p.idsOf(d.Role.Includes)
		}
	}
	return nil, nil
}

// idsOf returns the IDs of permissions and roles. It omits deleted ones, unless the project keeps the deletion.
func (p *Project) idsOf(numbers []number) (ids []ID) {
	for _, n := range numbers {
		if permission, ok := p.permissions.ByNumber(n); ok {
			ids = append(ids, permission.ID)
		} else if role, ok := p.roles.ByNumber(n); ok {
			ids = append(ids, role.ID)
		} else if one := p.deletions.Of(n); one != nil {
			ids = append(ids, one.ID)
		}
	}
	return ids
}

// numberOfID returns the number of a permission or role that exists or is kept.
func (p *Project) numberOfID(id ID) (number, bool) {
	if role, ok := p.roles.ByID(id); ok {
		return role.number, true
	}
	if permission, ok := p.permissions.ByID(id); ok {
		return permission.number, true
	}
	if all := p.deletions.withID(id); len(all) > 0 {
		return all[0].Number, true
	}
	return 0, false
}
