package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
)

// A Way is how a role gives a permission.
type Way struct {
	Included   []*Role     // the role includes the first, and each the next
	Conditions []Condition // of the role and of all these
}

// maxWays is how many ways of one role an explanation has.
const maxWays = 10

// Ways returns how a role gives the subject a permission, or any, those through the fewest conditional roles first. It returns nil if the
// role includes none with conditions: then its own are all that count.
func (p *Project) Ways(who Subject, r *Role, wanted *Permission) (all []Way) {
	if !p.IncludesConditional(r) {
		return nil
	}
	rules := p.evaluator(&who)
	rules.Lookup = func(n number) (eval.Role, bool) { // a flattened list would hide the end of a chain
		if role, ok := p.roles.byNumber(n); ok {
			return role.rule(), true
		}
		return eval.Role{}, false
	}
	var found []*eval.Way
	for way := range rules.Ways(r.number, maxWays) {
		if !p.isAmong(wanted, way.Permissions) || rules.IsRedundant(way, found) {
			continue
		}
		var included []*Role
		for at := way; at.From != nil; at = at.From {
			included = append(included, must(p.roles.byNumber(at.Role)))
		}
		slices.Reverse(included)
		found, all = append(found, way), append(all, Way{included, conditionsOf(way.Conditions)})
		if len(all) == maxWays || len(way.Conditions) == len(r.conditions) {
			break
		}
	}
	return all
}

// isAmong reports whether an ascending list has a permission or, for nil, any that exists.
func (p *Project) isAmong(wanted *Permission, all []number) bool {
	if wanted == nil {
		return slices.ContainsFunc(all, func(n number) bool { return !p.isDeleted(n) })
	}
	return eval.Role{Permissions: all}.Has(wanted.number)
}

// waysOf returns the value of Source.Ways.
func (p *Project) waysOf(who *Subject, roles []*Role, wanted *Permission) (all map[*Role][]Way) {
	for _, role := range roles {
		if ways := p.Ways(*who, role, wanted); ways != nil {
			if all == nil {
				all = map[*Role][]Way{}
			}
			all[role] = ways
		}
	}
	return all
}

// NamedUsers are the principals in those values of a request that a role compares with the principal, in order.
type NamedUsers []string

// NamedUsers returns them for some values.
func (p *Project) NamedUsers(values map[string]string) (all NamedUsers) {
	for name, value := range values {
		for key := range p.userValues.from(name + " ") {
			if strings.HasPrefix(key, name+" ") {
				all = append(all, value)
			}
			break
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Class returns the same for principals that meet the same conditions.
func (all NamedUsers) Class(principal string) string {
	if len(all) > 0 && (principal == Everyone || slices.Contains(all, principal)) {
		return principal
	}
	return ""
}
