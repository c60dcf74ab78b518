package project

import (
	"sync"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A gate admits the limited links that pass on one target to one subject.
type gate struct {
	target eval.Target
	// byPath is the project without links, and who the subject without values. So a check of a pass counts grants only by path, and
	// without conditions.
	byPath  Project
	who     Subject
	checker Checker

	ignoresPasses bool
	hasSeenRole   bool // so another target may be admitted elsewhere
	isIncomplete  bool // a pass had too many grants to examine

	// used, if set, is called with the grant of each pass that is held.
	used func(holder, uri string)
	// record is a used that appends to recorded. The caller's own would escape to the heap in every check, also without limits.
	record   func(holder, uri string)
	recorded []index.Grant

	// lastHolder had the last pass that was held. found sets it, and calls used.
	lastHolder string
	found      func(holder, uri string)
}

func newGate() *gate {
	g := new(gate)
	g.record = func(holder, uri string) {
		g.recorded = append(g.recorded, index.Grant{Principal: holder, Pattern: uri})
	}
	g.found = func(holder, uri string) {
		g.lastHolder = holder
		if g.used != nil {
			g.used(holder, uri)
		}
	}
	return g
}

// spareGates pools the gates of checks.
var spareGates = sync.Pool{New: func() any { return newGate() }}

// init sets up an empty gate.
func (g *gate) init(p *Project, who *Subject, target eval.Target) *gate {
	g.target = target
	g.ignoresPasses = !p.links.HasPasses()
	g.byPath = *p
	g.byPath.links = nil
	g.byPath.members, g.byPath.redaction, g.byPath.barrier = nil, nil, nil
	g.who = who.Required()
	g.who.Values, g.who.OnConditions, g.who.Parents = nil, false, nil
	g.checker.project = &g.byPath
	g.checker.who = g.who
	g.lastHolder = who.Principal
	return g
}

// release returns the gate to the pool.
func (g *gate) release() {
	g.checker.release()
	clear(g.recorded) // or it would retain an old state
	*g = gate{record: g.record, recorded: g.recorded[:0], found: g.found}
	spareGates.Put(g)
}

// Admits implements eval.Gate.
func (g *gate) Admits(child string, limits eval.Limits) bool {
	if role, ok := limits.Role(); ok {
		g.hasSeenRole = true
		if !g.byPath.evaluator(&g.who).PassesOn(role, g.target) {
			return false
		}
	}
	pass, ok := limits.Pass()
	return !ok || g.ignoresPasses || g.holds(pass, child)
}

// holds reports whether the subject has a pass on a resource.
func (g *gate) holds(pass number, uri string) bool {
	// A pass is usually granted on the child itself, and nested restrictions admit the same group. That takes one lookup, and no walk.
	if p := &g.byPath; p.resourceStops == nil && p.givesOn(&g.who, g.lastHolder, uri, &Permission{number: pass}) {
		g.found(g.lastHolder, uri)
		return true
	}
	var held [1]bool
	_, _, ok := g.checker.markUnstopped(&g.who, uri, []eval.Wanted{{Number: pass}}, held[:], 1, g.found)
	if !ok {
		g.isIncomplete = true
	}
	return ok && held[0]
}

// passesFor returns the grants that give a subject the passes of some links.
func (p *Project) passesFor(who *Subject, links []Link) []index.Grant {
	if len(links) == 0 || !p.links.HasPasses() {
		return nil
	}
	g := spareGates.Get().(*gate).init(p, who, eval.Any)
	defer g.release()
	g.used = g.record
	for _, link := range links {
		if pass, ok := link.Limits.Pass(); ok {
			g.holds(pass, link.Child)
		}
	}
	return append([]index.Grant(nil), g.recorded...)
}

// ReportUse calls used for the grant of a source, and for those of its passes.
func (s *Source) ReportUse(used func(holder, uri string)) {
	used(s.Principal, s.URI)
	for _, pass := range s.Passes {
		used(pass.Principal, pass.Pattern)
	}
}

// projectGate is a project as an eval.Gate. Unless it comes from WithRestrictionsOf, it admits every link whose role exists.
type projectGate Project

// Admits implements eval.Gate.
func (g *projectGate) Admits(child string, limits eval.Limits) bool {
	if g.barrier != nil && g.barrier.gate != nil {
		return g.barrier.gate.Admits(child, limits)
	}
	return !(*Project)(g).isHidden(limits)
}

// Gate returns the gate that admits the limited links which pass on a target to a subject. It is nil if no link has limits.
func (p View) Gate(who Subject, target eval.Target) eval.Gate {
	if !p.links.HasLimited() {
		return nil
	}
	return newGate().init(p.Project, &who, target)
}

// markLimited is markGranted for a project with limited links. A barrier with stops blocks links too, and needs no target.
func (c *Checker) markLimited(
	who *Subject, uri string, barrier eval.Barrier, want []eval.Wanted, held []bool, missing int, used func(holder, uri string),
) (count int, ok bool) {
	p := c.project
	if c.gate == nil {
		c.gate = spareGates.Get().(*gate).init(p, who, eval.Any)
	}
	g := c.gate
	g.used = nil
	if used != nil {
		g.used = g.record
	}
	var space [12]eval.Ancestor // enough for most checks, without an allocation
	graph := p.graph(who.Parents)
	graph.Barrier = barrier
	graph.Gate = g
	ok = true
	for i := 0; ok && i < len(want) && count < missing; i++ {
		g.target = eval.Target(want[i].Number)
		graph.Barrier.Target = g.target
		if held[want[i].Place] || graph.Barrier.Blocks(uri, p.budget) {
			continue
		}
		g.hasSeenRole, g.isIncomplete, g.recorded = false, false, g.recorded[:0]
		ancestry := graph.Ancestors(space[:0], uri)
		// Only roles and stops give each permission its own ancestors.
		isShared := !g.hasSeenRole && barrier.Stops == nil
		sharing, sought := want[i:i+1], 1
		if isShared {
			sharing, sought = want[i:], missing-count
		}
		var more int
		more, ok = c.markInherited(who, ancestry, sharing, held, sought, used)
		count += more
		ok = ok && (!g.isIncomplete || more == sought)
		for j := 0; more > 0 && j < len(g.recorded); j++ {
			used(g.recorded[j].Principal, g.recorded[j].Pattern)
		}
		if isShared {
			break
		}
	}
	return count, ok
}
