package preview

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// No index finds the grants of a role or a permission, so a change to one scans the grants in its scope.

const (
	// holderSteps is what it typically takes to sort and compare a principal.
	holderSteps = 2 * project.PrincipalSteps
	// sampleSteps are those after which a scan of all grants stops if the rest would not fit anyway. They suffice for 10,000 principals.
	sampleSteps = effectSteps / 20
	// maxCarriers limits the result of carriers.
	maxCarriers = 1000
)

// addRedefined adds the grants in the scopes whose permissions have changed, or require something else now. A principal that got such a
// grant only now is added by the change of that grant.
func (s *effectSearch) addRedefined() {
	slices.SortFunc(s.scopes, project.ByAncestry)
	differs, last, carriers := map[string]bool{}, "", s.carriers() // many grants have the same value
	concernsPass := s.concernsPass()
	for _, scope := range s.scopes {
		if last != "" && index.Covers(last, scope) {
			continue
		}
		last = scope
		scanned, known := 0, len(s.holders)
		for g := range s.before.project.GrantEntriesWithin(scope) {
			is := (carriers == nil || hasAnyOf(packed.Set(g.Value), carriers)) && cached(differs, g.Value, func() bool {
				return !slices.Equal(s.gives(&s.before, packed.Set(g.Value), s.isConcerned), s.gives(&s.after, packed.Set(g.Value), s.isConcerned)) ||
					s.givesReruled(g.Value)
			})
			if !s.hasRoom(0) {
				return
			}
			if is {
				s.add(g.Principal, g.Pattern)
			}
			if is && concernsPass {
				s.passPatterns[g.Pattern] = true
			}
			if scanned++; scope == "/" && s.isHopeless(scanned, len(s.holders)-known) {
				// The members of the groups that were found get a sample's worth of steps, too.
				s.isSample, s.lastStep = true, s.budget.Used()+project.PrincipalSteps*len(s.holders)+s.sampleSteps
				return
			}
		}
	}
}

// isHopeless reports whether a scan of all grants has a sample, and would exceed the budget if it went on like that. Its result would then be
// partial anyway, only later.
func (s *effectSearch) isHopeless(scanned, holders int) bool {
	steps := int64(scanned + holderSteps*holders)
	return s.lastStep > 0 && steps >= int64(s.sampleSteps) &&
		steps*int64(s.before.project.GrantIndex().Len()) > int64(s.steps)*int64(scanned)
}

// carriers returns the redefined roles and those that include them. A scan skips the grants without any, and so need not expand the roles of
// every tenant. It returns nil if they are many, or if a permission is redefined too.
func (s *effectSearch) carriers() map[number]bool {
	if len(s.redefined) == 0 || slices.ContainsFunc(s.redefined, func(n number) bool { return !n.IsRole() }) || len(s.reruled) > 0 {
		return nil
	}
	found := map[number]bool{}
	for queue := slices.Clone(s.redefined); len(queue) > 0; queue = queue[1:] {
		if found[queue[0]] {
			continue
		}
		found[queue[0]] = true
		for role := range s.before.project.Includers(queue[0]) {
			if queue = append(queue, project.NumberOf(role)); len(found)+len(queue) > maxCarriers || !s.budget.Spend(includerSteps) {
				return nil
			}
		}
	}
	return found
}

func hasAnyOf(value packed.Set, items map[number]bool) bool {
	for item := number(0); value != ""; {
		if item, value = value.Next(item); items[item] {
			return true
		}
	}
	return false
}
