package project

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
)

// IsClosed reports whether exactly this canonical URI is closed.
func (p *Project) IsClosed(uri string) bool { return p.closed.Has(uri) }

// ClosedAbove returns the nearest closed resource on the canonical URI or above it, or "". Only grants on it or below it apply to the URI.
func (p *Project) ClosedAbove(uri string) string { return p.closed.Above(uri) }

// Applies reports whether a grant on a pattern applies to the canonical URI: it covers the URI, and no closed resource stops it.
func (p *Project) Applies(pattern, uri string) bool { return p.closed.Applies(pattern, uri) }

// Narrow returns where a grant on a pattern applies within the canonical URI: on the URI itself, or on a pattern below it. ok is false if
// that is nowhere.
func (p *Project) Narrow(pattern, uri string) (there string, ok bool) {
	return p.closed.Narrow(pattern, uri)
}

// LeftOut yields the closed resources that a pattern matches or reaches below, and on which a grant on it does not count. It leaves out
// those below others.
func (p *Project) LeftOut(pattern string) iter.Seq[string] { return p.LeftOutAfter(pattern, "") }

// LeftOutAfter is LeftOut, in order, starting after the given closed resource.
func (p *Project) LeftOutAfter(pattern, after string) iter.Seq[string] {
	return p.closed.Stopping(pattern, after, p.budget)
}

// AllOpen returns the project as it would be without closed resources.
func (p *Project) AllOpen() *Project { return p.WithClosed(nil) }

// WithClosed returns the project as it would be if exactly these canonical URIs were closed. The root cannot be closed, and is ignored.
func (p *Project) WithClosed(uris []string) *Project {
	read := *p
	read.closed = nil
	for _, uri := range uris {
		if len(uri) > 1 && !read.IsClosed(uri) {
			read.closed = read.closed.Add(uri)
		}
	}
	return &read
}

// OnlyClosed returns a project that has nothing but some closed resources.
func OnlyClosed(closed *eval.Closed, budget *eval.Budget) *Project {
	return &Project{closed: closed, budget: budget}
}

// ClosedBelow yields the closed resources on the canonical URI and below it, in order, starting after the given one.
func (p *Project) ClosedBelow(uri, after string) iter.Seq[string] {
	return Metered(p, 1, p.closed.Below(uri, after))
}

// BytesOfClosed returns the memory of a closed resource. It is part of level 14.
func BytesOfClosed(uri string) int64 { return 100 + 2*TextBytes(uri) }

// A NamedResource is a canonical URI with its display name.
type NamedResource struct{ URI, Name string }

// bytes is what the name counts as in quotas. It is part of level 19.
func (r NamedResource) bytes() int64 {
	if r.Name == "" {
		return 0
	}
	return 100 + TextBytes(r.URI) + TextBytes(r.Name)
}

// DisplayName returns the display name of a canonical URI, if it has one.
func (p *Project) DisplayName(uri string) string {
	name, _ := p.displayNames.Get(uri)
	return name
}

// NamedResources yields the resources with a display name on the canonical URI and below it, in order, starting after the given one.
func (p *Project) NamedResources(uri, after string) iter.Seq[NamedResource] {
	return Metered(p, 1, func(yield func(NamedResource) bool) {
		if name := p.DisplayName(uri); p.displayNames.Len() == 0 || name != "" && uri > after && !yield(NamedResource{uri, name}) {
			return
		}
		prefix := strings.TrimSuffix(uri, "/") + "/"
		p.displayNames.Tree.Ascend(max(prefix, after), func(below, name string) bool {
			return strings.HasPrefix(below, prefix) && (below == after || below == uri || yield(NamedResource{below, name}))
		})
	})
}

// GrowthBy returns how many bytes setting a display name would add.
func (p View) GrowthBy(r NamedResource) int64 {
	return r.bytes() - NamedResource{r.URI, p.DisplayName(r.URI)}.bytes()
}

// NamedAtOnce returns up to so many named resources on or below a resource, as far as they fit into one history entry if each path grows by
// some bytes, and reports whether there are more.
func (p View) NamedAtOnce(uri string, most, longer int) (found []NamedResource, more bool) {
	room := base.MaxEntryBytes / 16
	for r := range p.NamedResources(uri, "") {
		if len(found) >= most || room <= 0 {
			return found, true
		}
		found, room = append(found, r), room-len(r.URI)-len(r.Name)-longer
	}
	return found, false
}
