package project

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A RequiredPermission is a requirement as it is stored. On is the pattern of the path on which it is checked, or empty for the same
// resource.
type RequiredPermission struct {
	ID   ID     `msgpack:"id"`
	Name string `msgpack:"-"`
	On   string `msgpack:"on,omitempty"`
}

// A Term is one of the things that a permission takes besides a grant of it: a requirement, or a requirement of one. A subject meets it if
// a grant gives it Permission on the resource that At returns, and no stop blocks that.
type Term struct {
	Permission, RequiredBy *Permission
	// On is the term's own pattern, or else that of the term that requires it. It is empty for the same resource.
	On string
	// Never says that no resource matches: the pattern is longer than that of the term that requires it.
	Never bool
}

// At returns where the term is checked for a canonical URI, or for all that a pattern matches. ok is false if no path there matches.
func (t Term) At(uri string) (at string, ok bool) {
	at, ok = pathMatching(t.On, uri)
	return at, ok && !t.Never
}

// pathMatching returns the path on or above the URI that has the length of a pattern, if it matches.
func pathMatching(pattern, uri string) (at string, ok bool) {
	if pattern == "" {
		return uri, true
	}
	if pattern == "/" || !index.Covers(pattern, uri) {
		return "/", pattern == "/"
	}
	for end, left := 1, strings.Count(pattern, "/"); end < len(uri); end++ {
		if uri[end] == '/' {
			if left--; left == 0 {
				return uri[:end], true
			}
		}
	}
	return uri, true
}

// requirements has the requirements of a project's permissions. It is immutable, and nil if there are none. A required permission cannot be
// deleted, and a deleted one loses its own requirements, so there are no dead numbers.
type requirements struct {
	rules      base.NumberMap[number, *rule] // by the permission that requires
	requiredBy base.NumberSet[uint64]        // see inclusion
	bytes      int64
}

// A rule has the requirements of one permission. All but direct are derived.
type rule struct {
	direct []requirement // sorted
	terms  []term        // nearest first
	walks  []termWalk    // the terms by pattern, so that a check needs one walk for each
}

type requirement struct {
	permission number
	on         string
}

func (r requirement) compare(other requirement) int {
	return cmp.Or(cmp.Compare(r.permission, other.permission), strings.Compare(r.on, other.on))
}

type term struct {
	requirement
	never      bool
	requiredBy number
}

type termWalk struct {
	on    string
	depth int // of on
	never bool
	want  []eval.Wanted // with the places of terms
}

// of returns the rule of a permission, or nil.
func (r *requirements) of(permission number) (found *rule) {
	if r != nil {
		found, _ = r.rules.Get(permission)
	}
	return found
}

func (r *requirements) directOf(permission number) []requirement {
	if found := r.of(permission); found != nil {
		return found.direct
	}
	return nil
}

// bytesOfRequirements is what the requirements of one permission count as in quotas. It is part of level 25.
func bytesOfRequirements(direct []requirement) (bytes int64) {
	const ruleBytes, requirementBytes = 3000, 50 // with the most terms
	for _, r := range direct {
		bytes += requirementBytes + TextBytes(r.on)
	}
	return bytes + ruleBytes*int64(min(len(direct), 1))
}

func (r *requirements) size() int64 {
	if r == nil {
		return 0
	}
	return r.bytes
}

// copy returns requirements that set and derive can change.
func (r *requirements) copy() *requirements {
	if r == nil {
		return &requirements{rules: base.NumberMap[number, *rule]{}.Copy()}
	}
	return &requirements{r.rules.Copy(), r.requiredBy.Copy(), r.bytes}
}

// orNil returns nil if there are none, so that checks skip them.
func (r *requirements) orNil() *requirements {
	if r == nil || r.rules.Len() == 0 {
		return nil
	}
	return r
}

// set replaces the sorted requirements of a permission. Call derive afterwards, for it and its dependents.
func (r *requirements) set(permission number, direct []requirement) {
	old := r.directOf(permission)
	for i, required := range slices.Concat(old, direct) {
		r.requiredBy.Set(inclusion(required.permission, permission), i >= len(old))
	}
	if r.bytes += bytesOfRequirements(direct) - bytesOfRequirements(old); len(direct) == 0 {
		r.rules.Delete(permission)
	} else {
		r.rules.Set(permission, &rule{direct: direct})
	}
}

// requiring yields the permissions that require one directly, in ascending order.
func (r *requirements) requiring(permission number) iter.Seq[number] {
	return func(yield func(number) bool) {
		if r == nil {
			return
		}
		for key := range r.requiredBy.From(inclusion(permission, 0)) {
			if number(key>>32) != permission || !yield(number(key)) {
				return
			}
		}
	}
}

// withDependents returns a permission, and then all that require it, directly or through others.
func (r *requirements) withDependents(permission number) []number {
	all, seen := []number{permission}, map[number]bool{permission: true}
	for i := 0; i < len(all); i++ {
		for other := range r.requiring(all[i]) {
			if !seen[other] {
				all, seen[other] = append(all, other), true
			}
		}
	}
	return all
}

// derive computes the terms of a permission. It fails if there are too many, or if the permission is among them.
func (r *requirements) derive(permission number, name func(number) string) *Error {
	next := &rule{direct: r.directOf(permission)}
	if next.direct == nil {
		return nil
	}
	all := []term{{requirement: requirement{permission: permission}}}
	for i := 0; i < len(all); i++ {
		outer := all[i]
		for _, required := range r.directOf(outer.permission) {
			t := term{requirement{required.permission, cmp.Or(required.on, outer.on)}, outer.never, outer.permission}
			t.never = t.never || outer.on != "" && depthOf(t.on) > depthOf(outer.on)
			switch {
			case t.permission == permission:
				return base.RequirementCycle.With(name(permission), name(outer.permission))
			case slices.ContainsFunc(all, func(other term) bool { return other.requirement == t.requirement && other.never == t.never }):
			case len(all) > base.MaxRequirements:
				return base.TooManyRequirements.With(name(permission), base.MaxRequirements)
			default:
				all = append(all, t)
			}
		}
	}
	next.terms = all[1:]
	for place, t := range next.terms {
		i := slices.IndexFunc(next.walks, func(w termWalk) bool { return w.on == t.on && w.never == t.never })
		if i < 0 {
			i, next.walks = len(next.walks), append(next.walks, termWalk{on: t.on, depth: depthOf(t.on), never: t.never})
		}
		w := &next.walks[i]
		w.want = append(w.want, eval.Wanted{Number: t.permission, Place: place})
		slices.SortFunc(w.want, eval.Wanted.Compare)
	}
	r.rules.Set(permission, next)
	return nil
}

// depthOf returns the number of segments of a canonical pattern.
func depthOf(pattern string) int { return strings.Count(strings.TrimSuffix(pattern, "/"), "/") }

// deriveRequirements validates requirements that were set one by one, and gives them to the project.
func (p *Project) deriveRequirements(loaded *requirements) *Error {
	if p.requirements = loaded.orNil(); p.requirements == nil {
		return nil
	}
	var permissions []number // collected first, because derive changes the tree
	for n := range loaded.rules.All {
		permissions = append(permissions, n)
	}
	for _, n := range permissions {
		for _, required := range append([]requirement{{permission: n}}, loaded.directOf(n)...) {
			if _, exists := p.permissions.ByNumber(required.permission); !exists {
				return base.PermissionNotFound.With(required.permission)
			}
		}
		if err := loaded.derive(n, p.permissionName); err != nil {
			return err
		}
	}
	return nil
}

func (p *Project) permissionName(n number) string {
	if permission, ok := p.permissions.ByNumber(n); ok {
		return permission.Name
	}
	return ""
}

// HasRequirements reports whether any permission has requirements.
func (p *Project) HasRequirements() bool { return p.requirements != nil }

// Requirements returns the direct requirements of a permission, sorted by name and pattern.
func (p *Project) Requirements(permission *Permission) (all []RequiredPermission) {
	for _, r := range p.requirements.directOf(permission.number) {
		required := base.Must(p.permissions.ByNumber(r.permission))
		all = append(all, RequiredPermission{required.ID, required.Name, r.on})
	}
	slices.SortFunc(all, func(a, b RequiredPermission) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.On, b.On))
	})
	return all
}

// Terms returns all that a permission requires, directly or through others, the nearest first. A nil permission and a role have none.
func (p *Project) Terms(wanted *Permission) (all []Term) {
	if wanted == nil || p.requirements.of(wanted.number) == nil {
		return nil
	}
	for _, t := range p.requirements.of(wanted.number).terms {
		all = append(all, Term{base.Must(p.permissions.ByNumber(t.permission)), base.Must(p.permissions.ByNumber(t.requiredBy)), t.on, t.never})
	}
	return all
}

// Dependents returns the permissions that require one, directly or through others, sorted by name.
func (p *Project) Dependents(permission *Permission) []*Permission {
	all := p.requirements.withDependents(permission.number)[1:]
	p.budget.Spend(ResolveSteps * len(all))
	return p.permissions.Existing(all)
}

// WithoutRequirements returns the project as it would be if no permission had requirements. Its queries evaluate single terms.
func (p *Project) WithoutRequirements() *Project {
	if p.requirements == nil {
		return p
	}
	read := *p
	read.requirements = nil
	return &read
}

// RequiredBy returns a permission that requires this one directly, or nil.
func (p View) RequiredBy(permission *Permission) *Permission {
	for n := range p.requirements.requiring(permission.number) {
		return base.Must(p.permissions.ByNumber(n))
	}
	return nil
}

// PermissionContent returns what the history records of a permission, with its requirements.
func (p View) PermissionContent(permission *Permission) Content {
	c := permission.content()
	var lines []string
	for _, r := range p.Requirements(permission) {
		lines = append(lines, r.ID.String()+" "+r.Name+" "+r.On)
	}
	c.Requirements = strings.Join(lines, "\n")
	return c
}

// RequirementsIn parses Content.Requirements.
func RequirementsIn(c *Content) (all []RequiredPermission) {
	for line := range strings.Lines(c.Requirements) {
		id, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		var r RequiredPermission
		r.ID, _ = base.ParseID(id)
		r.Name, r.On, _ = strings.Cut(rest, " ")
		all = append(all, r)
	}
	return all
}

// A RequirementsChange is a validated change of one permission's requirements, which Draft.SetRequirements applies.
type RequirementsChange struct {
	next *requirements
	// Growth is in bytes. Visited is how many permissions were validated.
	Growth  int64
	Visited int
	// Lifts says that a requirement goes.
	Lifts bool
}

// ChangeRequirements validates removing and then adding requirements of a permission, which need not be stored yet.
func (p View) ChangeRequirements(permission *Permission, remove, add []RequiredPermission) (c RequirementsChange, err *Error) {
	if len(add) > base.MaxRequirements {
		return c, base.TooManyRequirements.With(permission.Name, base.MaxRequirements)
	}
	old := p.requirements.directOf(permission.number)
	direct := slices.Clone(old)
	for i, r := range slices.Concat(remove, add) {
		required, exists := p.permissions.ByID(r.ID)
		var wrong error
		if r.On != "" {
			r.On, wrong = index.ParsePattern(r.On)
		}
		switch isAdded := i >= len(remove); {
		case wrong != nil:
			return c, base.InvalidURI(wrong)
		case !exists && isAdded:
			return c, base.PermissionNotFound.With(r.ID)
		case exists:
			one := requirement{required.number, r.On}
			if direct = slices.DeleteFunc(direct, func(other requirement) bool { return other == one }); isAdded {
				direct = append(direct, one)
			}
		}
	}
	slices.SortFunc(direct, requirement.compare)
	if slices.Equal(direct, old) {
		return RequirementsChange{next: p.requirements}, nil
	}
	next := p.requirements.copy()
	next.set(permission.number, direct)
	name := func(n number) string { return cmp.Or(p.permissionName(n), permission.Name) }
	affected := next.withDependents(permission.number)
	for _, n := range affected {
		if err := next.derive(n, name); err != nil {
			return c, err
		}
	}
	lifts := slices.ContainsFunc(old, func(r requirement) bool { return !slices.Contains(direct, r) })
	return RequirementsChange{next.orNil(), next.bytes - p.requirements.size(), len(affected), lifts}, nil
}

// SetRequirements applies a change that was validated against the draft.
func (d *Draft) SetRequirements(c RequirementsChange) { d.requirements = c.next }
