package policy

import (
	"fmt"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// This file finds the limited links that restrict nothing, because checks reach the same ancestors on another route. The parents
// of a request have no limits, and one working route suffices.

// A Bypass is a route around the limits of a link. Its message continues a sentence about that link.
type Bypass struct {
	Problem, Remedy string
	// isPlainLink means that the route is a plain link to the same parent. A project can store both, so a file can list both.
	isPlainLink bool
}

func (b *Bypass) Error() string { return b.Problem + ": " + b.Remedy }

// A Hierarchy says which kinds of resources can inherit from which through stored links and by path. A kind is the shape of a type's path,
// or of a path above one: its template with a * for each column, such as /ws/*/page/*.
type Hierarchy struct {
	types *fsm.Schema
	// byDepth has all shapes, by their number of segments.
	byDepth map[int][]string
	// hasSubpaths has those that also stand for all paths below them.
	hasSubpaths map[string]bool
	linked      map[string]planner.Set

	// A file can have thousands of links with the same shapes.
	shapes   map[string][]string
	bypasses map[[2]string]*Bypass
}

// NewHierarchy takes the types, which may be nil, and the links that are stored. A * in their resources stands for a column.
func NewHierarchy(types *fsm.Schema, links []planner.Record) *Hierarchy {
	h := &Hierarchy{
		types: types, byDepth: map[int][]string{}, hasSubpaths: map[string]bool{}, linked: map[string]planner.Set{},
		shapes: map[string][]string{}, bypasses: map[[2]string]*Bypass{},
	}
	for _, t := range types.Types() {
		for depth := 1; depth <= len(t.Resource); depth++ {
			h.byDepth[depth] = planner.SetOf(h.byDepth[depth], []string{shapeOf(t.Resource[:depth])})
		}
		h.hasSubpaths[shapeOf(t.Resource)] = t.Subpaths
	}
	for _, t := range types.Types() {
		for _, name := range t.Links {
			parent, _ := types.Named(name) // the schema is valid
			h.link(shapeOf(t.Resource), shapeOf(parent.Resource))
		}
	}
	for _, l := range links {
		for _, child := range h.shapesOf(l.Resource) {
			h.link(child, h.shapesOf(l.Name)...)
		}
	}
	return h
}

func (h *Hierarchy) link(child string, parents ...string) {
	h.linked[child] = planner.SetOf(h.linked[child], parents)
}

func shapeOf(t fsm.Template) string {
	var shape strings.Builder
	for _, part := range t {
		shape.WriteString("/" + part.Prefix)
		if part.Column != "" {
			shape.WriteString(index.Wildcard + part.Suffix)
		}
	}
	return shape.String()
}

// shapesOf returns the most specific shape that has all resources of a pattern or, if there is none, those that have some.
func (h *Hierarchy) shapesOf(pattern string) []string {
	if known, isKnown := h.shapes[pattern]; isKnown || len(pattern) <= 1 {
		return known
	}
	var best string
	var found []string
	for _, shape := range h.byDepth[strings.Count(pattern, "/")] {
		covers, overlaps := compareShapes(shape, pattern)
		if covers && literalBytes(shape) > literalBytes(best) {
			best = shape
		}
		if overlaps {
			found = append(found, shape)
		}
	}
	if best != "" {
		found = []string{best}
	}
	if found == nil {
		found = slices.DeleteFunc(slices.Clone(h.shapesOf(path.Dir(pattern))), func(above string) bool { return !h.hasSubpaths[above] })
	}
	h.shapes[pattern] = found
	return found
}

func literalBytes(shape string) int { return len(shape) - strings.Count(shape, index.Wildcard) }

// compareShapes takes two with the same number of segments.
func compareShapes(shape, pattern string) (covers, overlaps bool) {
	matches := func(segment, text string) bool {
		prefix, _, hasColumn := strings.Cut(segment, index.Wildcard)
		suffix := segment[strings.LastIndex(segment, index.Wildcard)+1:]
		return segment == text || hasColumn && strings.HasPrefix(text, prefix) && strings.HasSuffix(text, suffix)
	}
	covers = true
	others := strings.Split(pattern, "/")
	for i, segment := range strings.Split(shape, "/") {
		if matches(segment, others[i]) {
			continue
		}
		if !matches(others[i], segment) {
			return false, false
		}
		covers = false
	}
	return covers, true
}

// above returns some shapes and all that they inherit from, with the parents that a request sends. It does not go on from the barrier.
func (h *Hierarchy) above(shapes []string, sent map[string][]string, barrier string) planner.Set {
	return planner.SetOf(planner.PostOrder(shapes, func(shape string) []string {
		if shape == barrier || shape == "/" {
			return nil
		}
		return slices.Concat([]string{path.Dir(shape)}, h.linked[shape], sent[shape])
	}))
}

// sentBy returns the parents that a check of a type sends, by child.
func (h *Hierarchy) sentBy(t *fsm.ResourceType) map[string][]string {
	sent := map[string][]string{}
	for _, e := range t.Edges {
		for _, child := range h.shapesOf(shapeOf(e.Child)) {
			sent[child] = append(sent[child], h.shapesOf(shapeOf(e.Parent))...)
		}
	}
	return sent
}

// CheckRestriction fails if the parents of a type bypass a link with holders_of. The error continues a sentence about that link.
func (h *Hierarchy) CheckRestriction(child, parent string) error {
	if bypass := h.bypassOf(child, parent); bypass != nil {
		return bypass
	}
	return nil
}

func (h *Hierarchy) bypassOf(child, parent string) *Bypass {
	for _, from := range h.shapesOf(child) {
		for _, to := range h.shapesOf(parent) {
			key := [2]string{from, to}
			if _, isKnown := h.bypasses[key]; !isKnown {
				h.bypasses[key] = h.findBypass(from, to)
			}
			if bypass := h.bypasses[key]; bypass != nil {
				return bypass
			}
		}
	}
	return nil
}

// CheckRestrictionsAmong is CheckRestriction for a link of which one end, or each, is empty because it can be any resource. It tests the
// links between types that fit the other end, or links to all types if there are none.
func (h *Hierarchy) CheckRestrictionsAmong(child, parent string) error {
	var all []string
	for _, t := range h.types.Types() {
		all = append(all, shapeOf(t.Resource))
	}
	children := all
	if child != "" {
		children = h.shapesOf(child)
	}
	for _, from := range children {
		parents := []string(h.linked[from])
		switch {
		case parent != "":
			parents = []string{parent}
		case child != "" && len(parents) == 0:
			parents = all
		}
		for _, to := range parents {
			if err := h.CheckRestriction(from, to); err != nil {
				return err
			}
		}
	}
	return nil
}

func (h *Hierarchy) findBypass(child, parent string) *Bypass {
	for _, t := range h.types.Types() {
		if len(t.Edges) == 0 {
			continue
		}
		sent := h.sentBy(t)
		if !h.above([]string{shapeOf(t.Resource)}, sent, "").Has(child) {
			continue
		}
		guarded := h.guardedBy(child, parent, sent)
		byPath := h.above([]string{path.Dir(shapeOf(t.Resource))}, nil, child)
		isAncestor := guarded.Has(shapeOf(t.Resource)) // whose own path is no way around the link
		if !isAncestor && slices.ContainsFunc(byPath, func(shape string) bool { return shape != child && guarded.Has(shape) }) {
			return &Bypass{
				Problem: fmt.Sprintf("is bypassed, because the type %s inherits from the restricted resource, but its own path reaches the same "+
					"ancestors without the pass", t.Name),
				Remedy: "give it a path outside of those, or below the restricted resource",
			}
		}
		for i, e := range t.Edges {
			barrier := child // what the type reaches through such a resource is subject to that resource's links
			if leaves(e, child) {
				barrier = ""
			}
			reached := h.above(h.shapesOf(shapeOf(e.Parent)), sent, barrier)
			if slices.ContainsFunc(reached, func(shape string) bool { return shape != barrier && guarded.Has(shape) }) {
				return bypassBySent(t, t.Parents[i].Parent, shapeOf(t.Resource) == child)
			}
		}
	}
	return nil
}

// guardedBy returns the ancestors that a child is to inherit from only through its link. Those that both ends have by path are not.
func (h *Hierarchy) guardedBy(child, parent string, sent map[string][]string) planner.Set {
	shared := h.above([]string{planner.CommonAncestor([]string{path.Dir(child), parent})}, sent, child).Minus(planner.Set{child})
	guarded := h.above([]string{parent}, nil, "").Minus(shared)
	// If stored links only nest such resources, all that a tree of them inherits comes from the parents that they send.
	if slices.Equal(guarded, planner.Set{child}) {
		return h.above([]string{parent}, sent, "").Minus(shared)
	}
	return guarded
}

// leaves reports whether an edge leads out of a resource of some shape. Its parent is then another resource, even if it has that shape too.
func leaves(e fsm.TypeEdge, shape string) bool {
	depth := strings.Count(shape, "/")
	if len(e.Child) < depth {
		return false
	}
	if covers, _ := compareShapes(shape, shapeOf(e.Child[:depth])); !covers {
		return false
	}
	return len(e.Parent) < depth || !slices.Equal(e.Child[:depth], e.Parent[:depth])
}

func bypassBySent(t *fsm.ResourceType, sent string, isChild bool) *Bypass {
	remedy := "remove that parent from the type, which inherits from it through the restricted resource"
	if isChild {
		remedy = "remove that parent from the type, list its type under links, and store the link for unrestricted resources too"
	}
	problem := fmt.Sprintf("is bypassed, because the type %s sends the parent %s, "+
		"through which its checks reach the same ancestors without the pass", t.Name, cli.Name(sent))
	return &Bypass{Problem: problem, Remedy: remedy}
}

// CheckLimitByPath fails if a link with a limit leads to a resource that its child inherits from anyway. It takes resources or templates.
// The error continues a sentence about that link.
func CheckLimitByPath(child, parent string) error {
	if !strings.HasPrefix(child, parent+"/") {
		return nil
	}
	return fmt.Errorf("is bypassed, because %s is below %s by path, and so inherits from it without a limit: "+
		"give it a path outside of that parent", cli.Name(child), cli.Name(parent))
}

// IneffectiveLinks yields, in order, those of a project's links whose limits another route bypasses.
func IneffectiveLinks(types *fsm.Schema, links map[planner.Record]planner.Expiry) iter.Seq2[planner.Record, *Bypass] {
	return func(yield func(planner.Record, *Bypass) bool) {
		var limited []planner.Record
		for r := range links {
			if r.HasLimits() {
				limited = append(limited, r)
			}
		}
		if len(limited) == 0 {
			return
		}
		slices.SortFunc(limited, planner.Record.Compare)
		h := NewHierarchy(types, slices.Collect(maps.Keys(links)))
		for _, r := range limited {
			var bypass *Bypass
			if until, hasPlain := links[link(r.Resource, r.Name)]; hasPlain && until >= links[r] {
				bypass = &Bypass{
					Problem: "limits nothing, because the resource also has that link without limits", Remedy: "remove one of the two",
					isPlainLink: true,
				}
			} else if r.HoldersOf != "" {
				bypass = h.bypassOf(r.Resource, r.Name)
			}
			if bypass != nil && !yield(r, bypass) {
				return
			}
		}
	}
}

// bypassedLinks finds the file's links with holders_of that the types bypass, given all links that are stored with them.
func (f *file) bypassedLinks(types *fsm.Schema, stored []linked) (wrong mistakes) {
	if passes, roles := limitsOf(f.links); len(passes)+len(roles) == 0 {
		return nil
	}
	expiries := map[planner.Record]planner.Expiry{}
	for _, l := range stored {
		for _, p := range l.parents {
			expiries[l.record(p)] = max(expiries[l.record(p)], planner.ExpiryAt(p.until))
		}
	}
	bypasses := maps.Collect(IneffectiveLinks(types, expiries))
	for _, l := range f.links {
		for _, p := range l.parents {
			if bypass := bypasses[l.record(p)]; bypass != nil && !bypass.isPlainLink && !wrong.isFull() {
				wrong.add(p.holdersOf.at, "the %s %v", subject(l.record(p)), bypass)
			}
		}
	}
	return wrong
}

// requireNoBypass prints the links of the files that their types bypass.
func (s *fileSet) requireNoBypass(cmd *cobra.Command) error {
	all := s.combined(s.files[0])
	for _, f := range s.files {
		if err := f.bypassedLinks(all.types.schema, all.links).failure(cmd, f.path); err != nil {
			return err
		}
	}
	return nil
}

// requireNoBypass fails if the types bypass a restriction of the deployment, or begin to bypass one of a peer. Only a deployment knows the
// types and links of all teams.
func (d *Deployment) requireNoBypass(types typesPlan) error {
	owners := map[planner.Record]string{}
	var links []planner.Record
	note := func(owner string, all Declarations) {
		for one := range all {
			if one.Kind != planner.Link || one.Part != "" && one.Part != mappedLinkPart {
				continue
			}
			links = append(links, one.Record)
			if one.HoldersOf != "" {
				owners[one.Record] = owner
			}
		}
	}
	for _, peer := range d.target.Peers {
		note(peer.Name, peer.Declares)
	}
	note(d.target.Name, d.Declares)
	if len(owners) == 0 {
		return nil
	}
	before, after := NewHierarchy(types.stored.schema, links), NewHierarchy(types.desired.schema, links)
	slices.SortFunc(links, planner.Record.Compare)
	for _, r := range links {
		owner, isRestricted := owners[r]
		if !isRestricted {
			continue
		}
		err := after.CheckRestriction(r.Resource, r.Name)
		if err != nil && (owner == d.target.Name || before.CheckRestriction(r.Resource, r.Name) == nil) {
			return &cli.Failure{Message: fmt.Sprintf("nothing was changed: the %s of the deployment %s %v", subject(r), cli.Name(owner), err)}
		}
	}
	return nil
}
