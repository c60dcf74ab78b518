package preview

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A Difference is a permission that a principal gains or loses on a resource and below it. It covers only the places where the principal
// did not have the permission before, or no longer has it. It does not extend into a closed resource, nor to where a stop or a requirement
// denies the principal anyway: what changes there is a difference of its own. The same goes for each member of a group, or of everyone.
type Difference struct {
	Principal  string
	Permission *Permission
	URI        string // canonical, maybe with wildcards
	Gained     bool
	// Conditions are those of the roles that give the permission and meet its requirements. Otherwise are those under which the principal
	// had it there before, for a gain, or still has it, for a loss.
	Conditions, Otherwise []project.Condition
	// Until and PreviousUntil differ if the principal keeps the permission for now, and only its expiry changes. Then Gained says that
	// it expires later. They are Unix milliseconds, or 0 for no expiry. Only Effect.WithExpiries has such differences.
	Until, PreviousUntil int64
	// GainedUntil is the expiry of a permission that the principal gains, or 0. Only Effect.WithExpiries sets it.
	GainedUntil int64
	// PreviousURI is the path of the resource before it moved. Only the effect of a move sets it.
	PreviousURI string
	// UnmetRequirement is set if the difference holds only for a request whose parents or groups give the principal this required
	// permission. Only Effect.WithUnmet has such differences.
	UnmetRequirement *Permission
}

// An Effect is how some changes alter access in a project. EffectOf finds the principals and resources that may be affected. For each of
// these principals, Impacts compares its access there before and after.
type Effect struct {
	before, after side
	principals    []string // who may be affected, in order
	isPartial     bool     // others may be affected too
	concerned     map[number]bool
	all           bool            // every permission may be affected
	places        []string        // the patterns on which something may differ, in order; nil if that can be anywhere
	region        string          // the lowest common ancestor of the places
	wildCovers    map[string]bool // whether a pattern with wildcards covers one of them
	closed        *eval.Closed    // resources that are closed on one side only
	limits        limits
	withExpiries  bool
	withUnmet     bool
	steps         int    // that the budget is expected to have
	rules         *rules // nil unless requirements, stops on resources or the limits of links matter
	// hasLinkLimits says that a link of either side has limits or expires.
	hasLinkLimits bool
	// rewrite, if set, turns the differences of a principal into those that are reported.
	rewrite func([]Difference) []Difference
	shared  sharing
}

// A side is the project before or after the changes, with caches for its grants.
type side struct {
	project project.View
	gives   map[string][]limited     // the affected permissions that the value of a grant gives
	items   map[packed.Set][]limited // all that one permission or role gives
	groups  map[string]*grantList    // what groups give their members
	above   func(member string) iter.Seq[string]
	// within, if set, is the root of the only subtree that is compared. It is reported under the path as.
	within, as string
	// pending, if set, is a resource whose grants and stops have yet to move to within.
	pending string
	// places has the closed resources under the paths that are reported.
	places *Project
	// inherited caches inherits. relinked has, by pattern, the places on which its grants are compared too: see addInherited.
	inherited, relinked map[string][]string
	readable            map[string][]string   // by resource, the inherited patterns that are not redacted
	terms               map[number][]term     // caches termsOf
	parents             *project.ParentSearch // see parentSearch
	passed              map[[2]number]bool    // caches passesOn
	passItems           map[number]bool       // caches itemGivesPass
}

// limited is a permission with optional conditions.
type limited struct {
	permission number
	limit      limit
}

// granted is a permission on a pattern.
type granted struct {
	limited
	pattern string
	until   int64 // noExpiry if it does not expire
}

func newEffect(before, after *Project) *Effect {
	return &Effect{
		before: newSide(before), after: newSide(after), region: "/", concerned: map[number]bool{}, wildCovers: map[string]bool{}, limits: newLimits(),
		steps: effectSteps, hasLinkLimits: hasLinkLimits(before) || hasLinkLimits(after),
	}
}

func newSide(p *Project) side {
	return side{
		project: project.ViewOf(p), places: p, above: project.ViewOf(p).AboveIn(&project.Subject{}),
		gives: map[string][]limited{}, items: map[packed.Set][]limited{}, groups: map[string]*grantList{},
		inherited: map[string][]string{}, relinked: map[string][]string{}, readable: map[string][]string{},
	}
}

// IsPartial reports whether the changes affect more than the budget allows to compare, so that some differences are omitted. The others are
// exact. The result is final once Impacts has run.
func (e *Effect) IsPartial() bool { return e.isPartial }

// Differences yields who gains and who loses which permission where, in order of principal, starting after the given one.
func (e *Effect) Differences(after string) iter.Seq[Difference] {
	return base.FlatMapped(e.Impacts(after), Impact.Differences)
}

// compare returns the differences between what a principal had and has.
func (e *Effect) compare(had, has *grantList) (all []Difference) {
	if slices.Equal(had.all, has.all) {
		return nil
	}
	for _, d := range [...]struct {
		side, other   *side
		these, others *grantList
		gained        bool
	}{{&e.before, &e.after, had, has, false}, {&e.after, &e.before, has, had, true}} {
		for _, g := range e.beyond(d.side.places, d.other, d.these, d.others, d.gained) {
			found := e.difference(d.side, g)
			found.Gained, found.Otherwise = d.gained, e.otherwise(d.other, g, d.others)
			if d.gained && g.until != noExpiry {
				found.GainedUntil = g.until
			}
			all = append(all, found)
		}
	}
	if e.withExpiries {
		all = append(all, e.changedExpiries(had, has)...)
	}
	return all
}

func (e *Effect) difference(s *side, g granted) Difference {
	permission, _ := s.project.PermissionTable().ByNumber(g.permission)
	return Difference{Permission: permission, URI: g.pattern, Conditions: project.ConditionsOf(e.limits.all[g.limit])}
}

func (g granted) compare(other granted) int {
	if g.permission != other.permission {
		return int(g.permission) - int(other.permission)
	}
	return cmp.Or(strings.Compare(g.pattern, other.pattern), int(g.limit)-int(other.limit))
}

// beyond returns the entries of these that no entry of others covers. It omits those that another entry of the result covers; with
// byExpiry, only if that one lasts as long.
func (e *Effect) beyond(project *Project, other *side, these, others *grantList, byExpiry bool) (all []granted) {
	var further []granted
	for _, g := range these.all {
		_, same := slices.BinarySearchFunc(others.all, g, granted.compare)
		if !same && !slices.ContainsFunc(other.near(others, g), func(i int) bool { return e.reaches(other, others.all[i], g) }) {
			further = append(further, g)
		}
	}
	list := &grantList{all: further}
	for place, g := range further {
		if !e.isCovered(project, list, place, byExpiry) {
			all = append(all, g)
		}
	}
	return all
}

// isCovered reports whether another entry of a list covers the one at an index. Of two equivalent entries, the first is kept.
func (e *Effect) isCovered(p *Project, list *grantList, place int, byExpiry bool) bool {
	own := list.all[place]
	return slices.ContainsFunc(list.near(own, project.ViewOf(p).Budget()), func(i int) bool {
		g := list.all[i]
		return i != place && (!byExpiry || g.until >= own.until) && e.covers(p, g, own) && (i < place || !e.covers(p, own, g))
	})
}

// cached returns the value of a key in a cache, and computes it the first time.
func cached[K comparable, V any](cache map[K]V, key K, compute func() V) V {
	v, known := cache[key]
	if !known {
		v = compute()
		cache[key] = v
	}
	return v
}
