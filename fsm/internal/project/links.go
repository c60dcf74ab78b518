package project

import (
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A Link makes a resource, its Child, and everything below that inherit from a Parent.
type Link = eval.Link

// ParseLink validates a link, and returns it with canonical URIs.
func ParseLink(child, parent string) (Link, error) {
	link, err := CanonicalLink(child, parent)
	return link, base.OrNil(err)
}

// CanonicalLink is ParseLink with a concrete error type.
func CanonicalLink(child, parent string) (Link, *Error) {
	uri, err := index.ParseURI(child)
	if err != nil {
		return Link{}, base.InvalidURI(err)
	}
	return parseParent(uri, parent)
}

// parseParent is CanonicalLink for a canonical child.
func parseParent(child, parent string) (Link, *Error) {
	link := Link{Child: child}
	if parent == "" {
		return link, base.ParentNotNamed.With(base.Excerpt(child))
	}
	var err error
	if link.Parent, err = index.ParseURI(parent); err != nil {
		return link, base.InvalidURI(err)
	}
	if link.Child == "/" || link.Parent == "/" {
		return link, base.RootLinked.With(base.Excerpt(link.Child), base.Excerpt(link.Parent))
	}
	return link, nil
}

// RequestLinks are links that apply to one request, in addition to the stored ones. nil has none.
type RequestLinks struct{ sorted []Link }

// ParseRequestLinks validates the links of a request. One without a child is a parent of each of the request's resources.
func ParseRequestLinks(links []Link, resources ...string) (*RequestLinks, error) {
	var all []Link
	var first []Link // from the resources to their first parent; validating a long path again for each parent could take seconds
	for _, l := range links {
		var link Link
		var err *Error
		switch {
		case l.Child != "":
			link, err = CanonicalLink(l.Child, l.Parent)
			all = append(all, link)
		case len(resources) == 0:
			err = base.ChildNotNamed.With(base.Excerpt(l.Parent))
		case first == nil:
			start := len(all)
			for i := 0; i < len(resources) && err == nil && len(all) <= base.MaxRequestLinks; i++ {
				link, err = CanonicalLink(resources[i], l.Parent)
				all = append(all, link)
			}
			first = all[start:]
		default:
			link, err = parseParent(first[0].Child, l.Parent)
			for _, other := range first {
				all = append(all, Link{Child: other.Child, Parent: link.Parent})
			}
		}
		if err != nil {
			return nil, err
		}
		if len(all) > base.MaxRequestLinks {
			return nil, base.TooManyRequestLinks.With(base.MaxRequestLinks)
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	slices.SortFunc(all, Link.Compare)
	return &RequestLinks{slices.Compact(all)}, nil
}

// All returns the links in order. Do not change them.
func (r *RequestLinks) All() []Link {
	if r == nil {
		return nil
	}
	return r.sorted
}

// children returns the child of each link, in order.
func (r *RequestLinks) children() (all []string) {
	for _, link := range r.All() {
		all = append(all, link.Child)
	}
	return all
}

// LinkCount returns the number of pairs of resources with stored links.
func (p *Project) LinkCount() int { return p.links.Len() }

// HasLink reports whether a link with exactly these limits is stored.
func (p *Project) HasLink(link Link) bool { return p.links.Has(link) && !p.isHidden(link.Limits) }

// Parents returns the stored parents of exactly this canonical URI, in order, whatever the limits of their links are.
func (p *Project) Parents(uri string) (all []string) {
	for link := range p.links.Of(uri) {
		if !p.isHidden(link.Limits) {
			all = append(all, link.Parent)
		}
	}
	return slices.Compact(all)
}

// LinksFrom yields the stored links whose child is on the canonical URI or below it, by child and parent, starting after one of them.
func (p *Project) LinksFrom(uri string, after Link) iter.Seq[Link] {
	return p.visible(Metered(p, HoldingSteps, p.links.From(uri, after)))
}

// LinksTo yields the stored links whose parent is on the canonical URI or below it, by parent and child, starting after one of them.
func (p *Project) LinksTo(uri string, after Link) iter.Seq[Link] {
	return p.visible(Metered(p, LookSteps, p.links.To(uri, after)))
}

// followsLinks reports whether a request can have any links to follow.
func (p *Project) followsLinks(requested *RequestLinks) bool {
	return p.links != nil || requested != nil
}

// ancestry appends to an empty slice the canonical URI and the resources that it inherits from through links.
func (p *Project) ancestry(space eval.Ancestry, uri string, requested *RequestLinks) eval.Ancestry {
	return p.graph(requested).Ancestors(space, uri)
}

// graph must be inlined, or a check allocates.
func (p *Project) graph(requested *RequestLinks) *eval.Graph {
	g := &eval.Graph{Closed: p.closed, Stored: p.links, Requested: requested.All(), Gate: (*projectGate)(p), Budget: p.budget}
	if p.barrier != nil {
		g.Barrier = p.barrier.stops
	}
	return g
}

// A route is one way in which a grant on a pattern applies to a resource: through the ancestor at a position.
type route struct {
	pattern    string
	ancestor   int
	isRepeated bool // an earlier route has the same grant
}

// walkAncestry yields the routes of a principal's grants, except redacted ones. If there are too many, the last has an empty pattern.
func (p *Project) walkAncestry(all eval.Ancestry, principal string, yield func(r route, value string) bool) {
	seen := map[string]bool{}
	all.Walk(p.grantsOf(principal), principal, p.budget, func(i int, pattern, value string) bool {
		if i > 0 && p.redaction.hides(all[i].URI) {
			return true
		}
		r := route{pattern, i, seen[pattern]}
		if len(all) > 1 {
			seen[pattern] = true
		}
		return yield(r, value) && pattern != ""
	})
}

// Ancestors returns the resources that the canonical URI inherits from through links, except redacted ones. A grant that applies to one
// of them applies to the URI, unless a link has limits: only after WithRestrictionsOf does it stop at those.
func (p *Project) Ancestors(uri string, requested *RequestLinks) (all []string) {
	if !p.followsLinks(requested) {
		return nil
	}
	for _, a := range p.ancestry(nil, uri, requested)[1:] {
		if !p.redaction.hides(a.URI) {
			all = append(all, a.URI)
		}
	}
	return all
}

// ApplicablePatterns yields the patterns on which anybody has a grant that applies to the canonical URI, by its path or through stored links.
func (p *Project) ApplicablePatterns(uri string) iter.Seq[string] {
	return base.Chained(p.patternsAbove(uri), slices.Values(p.inheritedPatterns(uri, nil)))
}

// inheritedPatterns returns the patterns on which anybody has a grant that applies to the canonical URI only through links, in order.
func (p *Project) inheritedPatterns(uri string, requested *RequestLinks) []string {
	found := map[string]bool{}
	for _, ancestor := range p.Ancestors(uri, requested) {
		for pattern := range p.patternsAbove(ancestor) {
			if !p.Applies(pattern, uri) {
				found[pattern] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// A Redaction hides from one read what resources inherit from linked resources that the caller may not read.
type Redaction struct {
	mayRead func(uri string) bool
	known   map[string]bool // results of mayRead, up to maxKept
	// Applied says that the read has encountered such a resource.
	Applied bool
}

// NewRedaction returns a redaction. If mayRead accepts the root, it must accept every resource.
func NewRedaction(mayRead func(uri string) bool) *Redaction { return &Redaction{mayRead: mayRead} }

func (r *Redaction) hides(uri string) bool {
	if r == nil || r.MayRead("/") || r.MayRead(uri) {
		return false
	}
	r.Applied = true
	return true
}

// MayRead reports whether the caller may read what applies on a resource.
func (r *Redaction) MayRead(uri string) bool {
	may, isKnown := r.known[uri]
	if !isKnown {
		if r.known == nil || len(r.known) == maxKept {
			r.known = map[string]bool{}
		}
		may = r.mayRead(uri)
		r.known[uri] = may
	}
	return may
}

// mayRead reports whether the project's redaction, if it has one, hides nothing on or below a resource.
func (p *Project) mayRead(uri string) bool { return p.redaction == nil || p.redaction.MayRead(uri) }

// Hides reports whether a source is redacted. It is for a list that has to count such sources, but may not show them.
func (r *Redaction) Hides(by Source) bool {
	return len(by.Links) > 0 && r.hides(by.Links[len(by.Links)-1].Parent)
}

// WithRedaction returns the project for explanations, lists and previews with a redaction, which may be nil. Checks ignore it.
func (p *Project) WithRedaction(r *Redaction) *Project {
	read := *p
	read.redaction = r
	return &read
}

// RequireNoLinks fails if a link has an end on or below a resource. A path move works in parts, so it could not keep links consistent.
func (p View) RequireNoLinks(uri string) *Error {
	links := base.Chained(p.links.From(uri, Link{}), p.links.To(uri, Link{}))
	for link := range links {
		if p.IsHiddenLink(link) { // no list has it
			return base.HiddenLinkMoved.With(base.Excerpt(uri))
		}
		return base.LinksMoved.With(base.Excerpt(uri))
	}
	return nil
}

// IsLinkedBelow reports whether a resource, or one above it but below the closed resource, has parents. closed may be empty.
func (p View) IsLinkedBelow(uri, closed string) bool {
	for ; p.links != nil && len(uri) > max(len(closed), 1); uri = eval.Parent(uri) {
		if len(p.links.Parents(uri)) > 0 {
			return true
		}
	}
	return false
}

// AncestorsThrough returns what Ancestors would if these were the only links, such as those of an earlier time. It sorts them.
func (p *Project) AncestorsThrough(uri string, links []Link) []string {
	if len(links) == 0 {
		return nil
	}
	read := *p
	read.links = nil
	p.budget.Spend(SortSteps * len(links))
	slices.SortFunc(links, Link.Compare)
	return read.Ancestors(uri, &RequestLinks{links})
}
