package preview

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A RoleDifference is a permission that one role gains or loses, or that a number of roles do.
type RoleDifference struct {
	Role       *Role // nil if the roles are only counted
	Count      int
	AreScoped  bool
	Permission *Permission
	Gained     bool
	// Conditions are those under which the role gives the permission, including its own. Otherwise are those under which it gave it before,
	// for a gain, or still gives it, for a loss.
	Conditions, Otherwise []project.Condition
}

const (
	// maxListed and maxListedScoped limit the unscoped and the scoped roles that a summary names. It counts the others.
	maxListed, maxListedScoped = 50, 10
	// maxRoleDifferences limits the differences of the named roles, and likewise those of the counted ones.
	maxRoleDifferences = 500
	// includerSteps is the cost of reading a role, and looking for those that include it.
	includerSteps = 8
)

// A shift is a permission that a role gives on one side only, or there on weaker conditions.
type shift struct {
	limited
	otherwise limit
	gained    bool
}

// A shape stands for roles that have the same shifts, since they agree in all that those depend on. Most custom roles have one of a few.
type shape struct {
	id     int
	shifts []shift
	counts [2]int // of the unscoped and the scoped roles that are not listed
}

// A roleSummary goes from the edited roles up to those that include them. It reads no grants.
type roleSummary struct {
	*Effect
	budget    *eval.Budget
	isVisible func(*Role) bool
	edited    map[number]bool
	wanted    []number // the permissions that an edited role gains or loses, ascending
	shapes    map[string]*shape
	shapeIDs  map[number]int // of the roles that were found to have includers
	seen      map[number]bool
	key       []byte // a reused buffer

	listed []RoleDifference
	named  [2]int // as shape.counts
}

// A reached role has shifts, and waits for its includers to be visited.
type reached struct {
	number number
	shape  int
	// listsScoped says that the roles that include it belong to the same tenant as an edited role.
	listsScoped bool
}

// RoleDifferences returns what the roles that some changes edit gain and lose, and the roles that include those or a deleted role. It names
// the first few roles, and counts the others. It omits those that are not visible, and then the result is not complete. Nor is it if it is
// too long or the budget ends, but counts are never too high.
func RoleDifferences(before, after *Project, changes []Change, isVisible func(*Role) bool) (all []RoleDifference, isComplete bool) {
	s := &roleSummary{
		Effect: newEffect(before, after), budget: project.ViewOf(before).Budget(), isVisible: isVisible,
		edited: map[number]bool{}, shapes: map[string]*shape{}, shapeIDs: map[number]int{}, seen: map[number]bool{},
	}
	queue := s.addEdited(changes)
	for ; len(queue) > 0 && s.budget.Err() == nil; queue = queue[1:] {
		queue = s.addIncluders(queue, queue[0])
	}
	return append(s.listed, s.counted()...), !s.isPartial && s.budget.Err() == nil
}

// addEdited adds the roles that the changes name, and returns those that have shifts.
func (s *roleSummary) addEdited(changes []Change) (queue []reached) {
	wanted := map[number]bool{}
	for i := range changes {
		c := &changes[i]
		if c.Type != journal.TypeRole || c.Project != s.before.project.ID || !s.budget.Spend(includerSteps) {
			continue
		}
		was, existed := s.before.project.RoleTable().ByID(c.ID)
		now, exists := s.after.project.RoleTable().ByID(c.ID)
		if !existed && !exists {
			continue
		}
		n := project.NumberOf(cmp.Or(now, was))
		if s.edited[n] || s.isNew(n) {
			continue
		}
		s.edited[n] = true
		one := s.newShape(binary.AppendUvarint([]byte{'e'}, uint64(n)), s.shiftsOf(n, anyPermission))
		if len(one.shifts) == 0 {
			continue
		}
		for _, shift := range one.shifts {
			wanted[shift.permission] = true
		}
		if existed && exists { // that a deleted role gives nothing goes without saying
			s.add(now, one, true)
		}
		queue = append(queue, reached{n, one.id, s.before.project.ScopeOf(cmp.Or(now, was).Name) != ""})
	}
	s.wanted = slices.Sorted(maps.Keys(wanted))
	return queue
}

// addIncluders adds the roles that include one directly, and queues those that have shifts.
func (s *roleSummary) addIncluders(queue []reached, included reached) []reached {
	p, isFirst := s.before.project, true
	for role := range p.Includers(included.number) {
		n := project.NumberOf(role)
		if isFirst {
			s.shapeIDs[included.number], isFirst = included.shape, false
		}
		if !s.budget.Spend(includerSteps) {
			break
		}
		if s.edited[n] || s.seen[n] {
			continue
		}
		if len(project.RuleOf(role).Includes) > 1 { // nothing else leads to the others
			s.seen[n] = true
		}
		if one := s.shapeOf(role); len(one.shifts) > 0 {
			s.add(role, one, included.listsScoped)
			if p.Including(n) != nil {
				queue = append(queue, reached{n, one.id, included.listsScoped})
			}
		}
	}
	return queue
}

// shapeOf returns the shape of a role that is the same on both sides. It depends on its conditions, on the wanted permissions among its own,
// and on what it includes.
func (s *roleSummary) shapeOf(role *Role) *shape {
	rule := project.RuleOf(role)
	fewer, more := rule.Permissions, s.wanted
	if len(fewer) > len(more) {
		fewer, more = more, fewer
	}
	steps := len(fewer) + len(rule.Includes)
	for _, c := range rule.Conditions {
		steps += conditionSteps + len(c.Operands)
	}
	s.budget.Spend(steps)
	s.key = binary.AppendUvarint(append(s.key[:0], 'i'), uint64(s.limits.of(rule.Conditions)))
	for _, n := range fewer {
		if contains(more, n) {
			s.key = binary.AppendVarint(s.key, int64(n))
		}
	}
	for _, n := range rule.Includes { // the numbers of roles differ from those of permissions, and both from negative IDs
		s.key = binary.AppendVarint(s.key, cmp.Or(-int64(s.shapeIDs[n]), int64(n)))
	}
	if known, ok := s.shapes[string(s.key)]; ok {
		return known
	}
	return s.newShape(s.key, s.shiftsOf(project.NumberOf(role), func(n number) bool { return contains(s.wanted, n) }))
}

func (s *roleSummary) newShape(key []byte, shifts []shift) *shape {
	one := &shape{id: len(s.shapes) + 1, shifts: shifts}
	s.shapes[string(key)] = one
	return one
}

// add lists or counts a role that has shifts.
func (s *roleSummary) add(role *Role, one *shape, listsScoped bool) {
	if !s.isVisible(role) {
		s.isPartial = true
		return
	}
	kind, most := 0, maxListed
	if s.before.project.ScopeOf(role.Name) != "" {
		kind, most = 1, maxListedScoped
	}
	room := maxRoleDifferences - len(s.listed)
	if s.named[kind] == most || kind == 1 && !listsScoped || room < len(one.shifts) && len(s.listed) > 0 {
		one.counts[kind]++
		return
	}
	s.named[kind]++
	rows := make([]RoleDifference, len(one.shifts))
	for i, shift := range one.shifts {
		rows[i] = s.roleDifference(shift, kind, 1)
		rows[i].Role = role
	}
	s.listed = append(s.listed, s.first(rows)...)
}

// counted returns the differences of the roles that are not listed.
func (s *roleSummary) counted() []RoleDifference {
	type row struct {
		shift
		kind int
	}
	counts := map[row]int{}
	for _, one := range s.shapes {
		for _, shift := range one.shifts {
			for kind, count := range one.counts {
				if count > 0 {
					counts[row{shift, kind}] += count
				}
			}
		}
	}
	rows := slices.SortedFunc(maps.Keys(counts), func(a, b row) int { // map order must not show, even among rows that sort alike later
		return cmp.Or(a.order(b.limited), cmp.Compare(a.otherwise, b.otherwise), a.kind-b.kind)
	})
	all := make([]RoleDifference, len(rows))
	for i, r := range rows {
		all[i] = s.roleDifference(r.shift, r.kind, counts[r])
	}
	return s.first(all)
}

// first sorts differences, and returns as many as may be shown. Losses come first, so that they are the last to be cut.
func (s *roleSummary) first(all []RoleDifference) []RoleDifference {
	rank := func(d RoleDifference) int {
		if d.Gained {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b RoleDifference) int {
		return cmp.Or(rank(a)-rank(b), b.Count-a.Count, len(a.Conditions)-len(b.Conditions), strings.Compare(a.Permission.Name, b.Permission.Name))
	})
	s.isPartial = s.isPartial || len(all) > maxRoleDifferences
	return all[:min(len(all), maxRoleDifferences)]
}

func (s *roleSummary) roleDifference(one shift, kind, count int) RoleDifference {
	side := &s.before
	if one.gained {
		side = &s.after
	}
	permission, _ := side.project.PermissionTable().ByNumber(one.permission)
	return RoleDifference{
		Count: count, AreScoped: kind == 1, Permission: permission, Gained: one.gained,
		Conditions: project.ConditionsOf(s.limits.all[one.limit]), Otherwise: project.ConditionsOf(s.limits.all[one.otherwise]),
	}
}

func anyPermission(number) bool { return true }

// shiftSteps is the cost of a shift. It is high enough for the budget to limit memory too.
const shiftSteps = 16

// shiftsOf returns the shifts of a role among the wanted permissions, or nothing if the budget ends.
func (e *Effect) shiftsOf(role number, isWanted func(number) bool) (all []shift) {
	budget, value := e.before.project.Budget(), packed.Make([]number{role})
	had, has := e.gives(&e.before, value, isWanted), e.gives(&e.after, value, isWanted)
	budget.Spend(2*shiftSteps + len(had) + len(has))
	for _, d := range [...]struct {
		these, others []limited
		gained        bool
	}{{had, has, false}, {has, had, true}} {
		for _, g := range d.these {
			if _, same := slices.BinarySearchFunc(d.others, g, limited.order); same {
				continue
			}
			follows := func(other limited) bool {
				return budget.Spend(1+len(e.limits.all[g.limit])*len(e.limits.all[other.limit])) && e.limits.implies(g.limit, other.limit)
			}
			isRedundant := func(other limited) bool { // of two equivalent ways, the first is kept
				return other != g && follows(other) && (other.limit < g.limit || !e.limits.implies(other.limit, g.limit))
			}
			others := waysTo(d.others, g.permission)
			if !budget.Spend(shiftSteps) || slices.ContainsFunc(others, follows) || slices.ContainsFunc(waysTo(d.these, g.permission), isRedundant) {
				continue
			}
			if all = append(all, shift{limited: g, gained: d.gained}); len(others) > 0 {
				all[len(all)-1].otherwise = others[0].limit
			}
		}
	}
	if budget.Err() != nil {
		return nil
	}
	return all
}

// waysTo returns the entries of a sorted list for one permission.
func waysTo(all []limited, permission number) []limited {
	from, _ := slices.BinarySearchFunc(all, limited{permission: permission}, limited.order)
	to, _ := slices.BinarySearchFunc(all, limited{permission: permission + 1}, limited.order)
	return all[from:to]
}
