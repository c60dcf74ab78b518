package project

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// Lists treat what a linked resource inherits as if it were granted there. So they have the grants that apply by path first, and then the
// linked resources in order of path. The resource of the list counts as one of them, since it can be below one.

// LinkedWithin yields the canonical URI, and the resources below it that have parents, in order, starting after the given one. It yields
// nothing if there are no links at all.
func (p *Project) LinkedWithin(uri string, requested *RequestLinks, after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !p.followsLinks(requested) || uri > after && !yield(uri) {
			return
		}
		p.budget.Spend(len(requested.All()) / 4)
		last := max(uri, after)
		for child := range merged(Metered(p, LookSteps, p.links.ChildrenBelow(uri, after)), requested.children()) {
			if child > last && index.Covers(uri, child) {
				if last = child; !yield(child) {
					return
				}
			}
		}
	}
}

// linksPerMembership is how many links can be read for the cost of examining one group.
const linksPerMembership = 4

// ancestorsOutside returns the resources outside of some subtrees from which something in them inherits, some repeatedly. ok is false if
// finding them is more work than examining so many groups.
func (p *Project) ancestorsOutside(uris []string, requested *RequestLinks, groups int) (all []string, ok bool) {
	if groups == 0 || !p.followsLinks(requested) {
		return nil, true
	}
	graph, left, seen := p.graph(requested), linksPerMembership*groups, map[string]bool{}
	graph.Barrier, graph.Gate = eval.Barrier{}, nil
	isInside := func(uri string) bool {
		return slices.ContainsFunc(uris, func(subtree string) bool { return index.Covers(subtree, uri) })
	}
	add := func(uri string) {
		if !seen[uri] {
			for _, a := range graph.Ancestors(nil, uri) {
				all, seen[a.URI], left = append(all, a.URI), true, left-1
			}
		}
	}
	fromInside := base.Where(Metered(p, 1, slices.Values(requested.All())), func(link Link) bool { return isInside(link.Child) })
	links := base.FlatMapped(slices.Values(uris), func(uri string) iter.Seq[Link] {
		add(uri)
		return p.LinksFrom(uri, Link{})
	})
	for link := range base.Chained(links, fromInside) {
		if left--; left < 0 {
			return nil, false
		}
		if !isInside(link.Parent) {
			add(link.Parent)
		}
	}
	return all, true
}

// fewGrants are read wherever they are, and so are all grants if they can be in more than maxPlaces.
const fewGrants, maxPlaces = 32, 16

// placesOfGrants returns the resources on, above or below which the grants are that some subtrees can inherit. Everyone, or a support
// group, can have grants in all tenants. So it finds the links that leave the subtrees, unless reading all grants is less work.
func (p *Project) placesOfGrants(holders, uris []string, requested *RequestLinks, wanted index.Wanted) []string {
	for most := fewGrants; !slices.Contains(uris, "/") && most <= maxLookedPerPage && p.haveMoreGrants(holders, wanted, most); most *= 4 {
		outside, ok := p.ancestorsOutside(uris, requested, most/linksPerMembership)
		if !ok {
			continue
		}
		if places := eval.SortPaths(append(outside, uris...), p.budget); len(places) <= maxPlaces {
			return places
		}
		break
	}
	return []string{"/"}
}

// haveMoreGrants reports whether a walk through the wanted grants of some holders stops at more than so many.
func (p *Project) haveMoreGrants(holders []string, wanted index.Wanted, than int) bool {
	for _, holder := range holders {
		for range p.grantsOf(holder).HeldBelow(holder, "/", wanted, "") {
			than--
			if than < 0 || !p.budget.Spend(1) {
				return than < 0
			}
		}
	}
	return false
}

// An Inheritance selects the grants that a resource inherits through links.
type Inheritance struct {
	URI       string // canonical
	Requested *RequestLinks
	Below     bool // also what the linked resources below it inherit
	// FromOutside leaves out what only passes from one part of the subtree to another, so that a list of stored grants does not repeat them.
	FromOutside bool
	// Holders, if set, are the only principals whose grants count. They must be in order.
	Holders []string
	// Expands, if set, says whether the members of a group follow its grant.
	Expands func(index.Grant) bool
	// Heirs, if set, lets a list with Below skip the resources that cannot inherit its permission. It is the result of Heirs.
	Heirs *Descendants
}

// InheritedGrantees continues GranteesNear with the grants that apply only through links, starting after the given one. Each resource ends
// with a Grantee that has only InheritedOn, so that a page can end there.
func (p *Project) InheritedGrantees(in Inheritance, after Grantee) iter.Seq[Grantee] {
	return func(yield func(Grantee) bool) {
		if after.InheritedOn != "" && after.Principal != "" && !p.granteesOn(&in, after, yield) {
			return
		}
		for on := range p.inheriting(&in, after.InheritedOn) {
			if on != in.URI && (!in.Below || in.FromOutside && in.URI == "/") || !p.granteesOn(&in, Grantee{InheritedOn: on}, yield) {
				return
			}
		}
	}
}

// inheriting yields the resources whose inherited grants a list examines.
func (p *Project) inheriting(in *Inheritance, after string) iter.Seq[string] {
	if in.Heirs == nil || !in.Below || !p.mayRead(in.URI) {
		return p.LinkedWithin(in.URI, in.Requested, after)
	}
	return in.Heirs.After(p, after)
}

// granteesOn yields the remaining grantees that one resource inherits, and reports whether to continue.
func (p *Project) granteesOn(in *Inheritance, after Grantee, yield func(Grantee) bool) bool {
	on := after.InheritedOn
	members := func(grant index.Grant, after Membership) bool {
		expands := in.Expands != nil && IsGroup(grant.Principal) && in.Expands(grant)
		return !expands || p.yieldMembers(grant, on, after, yield)
	}
	if after.Principal != "" && !members(after.Grant, after.Membership) {
		return false
	}
	for _, pattern := range p.patternsToList(in, on) {
		from := ""
		if pattern < after.Grant.Pattern {
			continue
		} else if pattern == after.Grant.Pattern {
			from = after.Grant.Principal
		}
		principals := p.grants.On(pattern, from)
		if in.Holders != nil {
			principals = following(in.Holders, from, func(name string) string { return name })
		}
		for principal := range principals {
			grant := index.Grant{Principal: principal, Pattern: pattern}
			if !yield(Grantee{Principal: principal, Grant: grant, InheritedOn: on}) || !members(grant, Membership{}) {
				return false
			}
		}
	}
	return yield(Grantee{InheritedOn: on})
}

func (p *Project) patternsToList(in *Inheritance, on string) []string {
	if !in.FromOutside || on == in.URI {
		return p.inheritedPatterns(on, in.Requested)
	}
	leaves := func(parent string) bool { return !index.Covers(in.URI, parent) }
	if p.budget.Spend(HoldingSteps); !slices.ContainsFunc(p.parentsWith(on, in.Requested), leaves) {
		return nil
	}
	return slices.DeleteFunc(p.inheritedPatterns(on, in.Requested), func(pattern string) bool { return index.Covers(in.URI, pattern) })
}

// parentsWith returns the stored parents of exactly this resource, and those of a request.
func (p *Project) parentsWith(uri string, requested *RequestLinks) []string {
	all, links := p.Parents(uri), requested.All()
	i, _ := slices.BinarySearchFunc(links, Link{Child: uri}, Link.Compare)
	for ; i < len(links) && links[i].Child == uri; i++ {
		all = append(all, links[i].Parent)
	}
	return all
}

// ChainTo returns the links through which a grant on a pattern applies to the canonical URI. ok is false if the grant does not apply.
func (p *Project) ChainTo(pattern, uri string, requested *RequestLinks) (links []Link, ok bool) {
	all := p.ancestry(nil, uri, requested)
	for i, a := range all {
		if index.Covers(pattern, a.URI) && eval.Counts(pattern, a.Closed) && (i == 0 || !p.redaction.hides(a.URI)) {
			return all.Chain(i, p.links), true
		}
	}
	return nil, false
}

// Descendants finds the linked resources on which a subject may inherit a permission. It either follows the links down from the subject's
// grants, or takes all linked resources in the subtree, whichever is less work. All calls must get the same version of one project.
type Descendants struct {
	Subject Subject
	URI     string      // canonical; the subtree of the list
	Wanted  *Permission // nil stands for any
	// IsReused says that later pages reuse the result, which justifies a longer search.
	IsReused bool

	isOfAnybody bool // see Heirs
	found       *descendants
}

// descendants never change, so the pages of a list can share them.
type descendants struct {
	uris  []string // in order; nil for all in the subtree
	bytes int64
}

// After yields a superset of the resources on which the subject inherits the permission, in order, starting after the given one.
func (d *Descendants) After(p *Project, after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !p.followsLinks(d.Subject.Parents) {
			return
		}
		if d.found == nil {
			d.found = d.find(p)
		}
		if d.found.uris == nil {
			p.LinkedWithin(d.URI, d.Subject.Parents, after)(yield)
		} else {
			following(d.found.uris, after, func(uri string) string { return uri })(yield)
		}
	}
}

// Grantees yields the subject's grants as GrantsOf does, and then these resources, starting after the given one.
func (d *Descendants) Grantees(p *Project, after Grantee) iter.Seq[Grantee] {
	return func(yield func(Grantee) bool) {
		if after.InheritedOn == "" {
			for grant := range p.GrantsOf(d.Subject, d.URI, d.Wanted, after.Grant) {
				if !yield(Grantee{Principal: d.Subject.Principal, Grant: grant}) {
					return
				}
			}
		}
		d.After(p, after.InheritedOn)(func(on string) bool { return yield(Grantee{Principal: d.Subject.Principal, InheritedOn: on}) })
	}
}

// Bytes returns about how much memory the result takes, or 0 if there is none yet.
func (d *Descendants) Bytes() int64 {
	if d.found == nil {
		return 0
	}
	return 100 + d.found.bytes
}

// Result returns the result of the search, for Reuse.
func (d *Descendants) Result() any { return d.found }

// Reuse adopts the Result of an identical search.
func (d *Descendants) Reuse(result any) { d.found = result.(*descendants) }

// maxLookedPerPage limits a search that each page repeats.
const maxLookedPerPage = 20_000

func (d *Descendants) find(p *Project) *descendants {
	if d.isOfAnybody {
		return d.findHeirs(p)
	}
	if p.links.HasLimited() {
		p = p.WithRestrictionsOf(d.Subject, d.Wanted)
	}
	search := descent{project: p, uri: d.URI, requested: d.Subject.Parents, most: maxLookedPerPage}
	if d.IsReused {
		search.most = maxSurveyed
	}
	linked := d.Subject.Parents.children()
	patterns, rules := slices.Clone(linked), p.evaluator(&d.Subject)
	holders, mayGive := slices.Collect(p.holdersIn(d.Subject, d.URI).names), p.mayGive(d.Wanted)
	for _, place := range p.placesOfGrants(holders, []string{d.URI}, d.Subject.Parents, mayGive) {
		for _, holder := range holders {
			for pattern, value := range p.grantsOf(holder).HeldBelow(holder, place, mayGive, "") {
				if !search.goesOn(0) {
					return &descendants{}
				}
				if rules.Gives(packed.Set(value), d.Wanted.target()) {
					patterns = append(patterns, pattern)
				}
			}
		}
	}
	found, ok := search.from(patterns)
	if !ok {
		return &descendants{}
	}
	found = slices.DeleteFunc(slices.Concat(found, linked, []string{d.URI}), func(uri string) bool { return !index.Covers(d.URI, uri) })
	return &descendants{eval.SortPaths(found, p.budget), search.bytes}
}
