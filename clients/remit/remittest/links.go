package remittest

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const maxParents = 16

type link struct{ child, parent string }

func parseLink(child, parent string) (link, error) {
	if parent == "" {
		return link{}, refuse(codes.InvalidArgument, "INVALID_LINK", "the link from %q has no parent: specify the parent's path", child)
	}
	child, err := resourceOf(index.ParseURI(child))
	parent, wrong := resourceOf(index.ParseURI(parent))
	if err = cmp.Or(err, wrong); err == nil && (child == "/" || parent == "/") {
		err = refuse(codes.InvalidArgument, "INVALID_LINK", "invalid link from %q to %q: specify two resources below '/'", child, parent)
	}
	return link{child, parent}, err
}

// touches reports whether one end is on or below a resource.
func (l link) touches(resource string) bool {
	return beginsWith(l.child, resource) || beginsWith(l.parent, resource)
}

func (s *state) parentsOf(resource string) (all []string) {
	for l := range s.links {
		if l.child == resource {
			all = append(all, l.parent)
		}
	}
	slices.Sort(all)
	return all
}

func (s *state) link(r *changesv1.LinkResourceRequest) error {
	l, err := parseLink(r.ResourceUri, r.ParentUri)
	if err != nil {
		return err
	}
	if r.PreviousParentUri != nil {
		previous, err := parseLink(l.child, *r.PreviousParentUri)
		if err != nil {
			return err
		}
		if !s.links[previous] {
			return refuse(codes.FailedPrecondition, "LINK_NOT_FOUND", "%q is not linked to %q: look up its current parents", l.child, previous.parent)
		}
		delete(s.links, previous)
	}
	if s.links[l] = true; len(s.parentsOf(l.child)) > maxParents {
		return refuse(codes.ResourceExhausted, "LIMIT_REACHED", "%q has reached the limit of %d parents: unlink one", l.child, maxParents)
	}
	// Closed resources count, because they can be reopened.
	for ancestors, i := []string{l.parent}, 0; i < len(ancestors); i++ {
		if beginsWith(ancestors[i], l.child) {
			return refuse(codes.FailedPrecondition, "LINK_CYCLE", "linking %q to %q would create an inheritance cycle: choose another parent", l.child, l.parent)
		}
		for next := range s.links {
			if beginsWith(ancestors[i], next.child) && !slices.Contains(ancestors, next.parent) {
				ancestors = append(ancestors, next.parent)
			}
		}
	}
	return nil
}

func (s *state) unlink(child, parent string) error {
	l, err := parseLink(child, parent)
	delete(s.links, l)
	return err
}

func (s *state) setDisplayName(resource, name string) error {
	resource, err := resourceOf(index.ParseURI(resource))
	if name == "" {
		delete(s.displayNames, resource)
		return err
	}
	s.displayNames[resource] = name
	return cmp.Or(validateName(name), err)
}

// linksFor returns the stored links, and those of a request about a resource.
func (s *state) linksFor(q question, resource string) ([]link, error) {
	_, isList := q.(*accessv1.ListResourcesRequest)
	all := slices.Collect(maps.Keys(s.links))
	for _, m := range q.GetParents() {
		if isList && m.ResourceUri == "" {
			return nil, refuse(codes.InvalidArgument, "INVALID_LINK", "the link to %q has no resource: specify the resource that inherits", m.ParentUri)
		}
		l, err := parseLink(cmp.Or(m.ResourceUri, resource), m.ParentUri)
		if err != nil {
			return nil, err
		}
		all = append(all, l)
	}
	return all, nil
}

// withLinked adds the resources that inherit from some patterns, as if they had the grant themselves.
func (s *state) withLinked(patterns []string, links []link) []string {
	for i := 0; i < len(patterns); i++ {
		for _, l := range links {
			if index.Covers(patterns[i], l.parent) && s.counts(patterns[i], l.parent) && !s.closed[l.child] && !slices.Contains(patterns, l.child) {
				patterns = append(patterns, l.child)
			}
		}
	}
	return patterns
}

func (s *state) describe(resources []string) (all []*accessv1.Resource, _ error) {
	for _, resource := range resources {
		uri, err := resourceOf(index.ParseURI(resource))
		if err != nil {
			return nil, err
		}
		all = append(all, &accessv1.Resource{ResourceUri: uri, DisplayName: s.displayNames[uri], ParentUris: s.parentsOf(uri), Closed: s.closed[uri]})
	}
	return all, nil
}

func (s *state) linksTo(parent string) (all []*permissionsv1.Link, err error) {
	parent, err = resourceOf(index.ParseURI(parent))
	for l := range s.links {
		if l.parent == parent {
			all = append(all, &permissionsv1.Link{ResourceUri: l.child, ParentUri: parent})
		}
	}
	slices.SortFunc(all, func(a, b *permissionsv1.Link) int { return cmp.Compare(a.ResourceUri, b.ResourceUri) })
	return all, err
}
