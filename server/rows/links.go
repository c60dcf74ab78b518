package rows

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/convert"
)

// Links yields only the links whose child is on or below a resource, and then the display names there, starting behind a place.
func Links(p *fsm.Project, below, place string) iter.Seq[Exported] {
	return func(yield func(Exported) bool) { links(p, below, strings.TrimPrefix(place, "\n"), yield) }
}

// HasLinks reports whether Links yields anything.
func HasLinks(p *fsm.Project, below string) bool {
	return !links(p, below, "", func(Exported) bool { return false })
}

func links(p *fsm.Project, below, place string, yield func(Exported) bool) bool {
	if after, isDone := behind(place, linkKind); !isDone {
		v := convert.View{Project: p} // who may export a child may see the roles that are scoped above it
		for link := range p.LinksFrom(below, convert.LinkAt(after)) {
			if !yield(Exported{on: linkKind + convert.LinkPlace(link), definition: definition{link: v.LinkMessage(link)}}) {
				return false
			}
		}
	}
	after, isDone := behind(place, displayNameKind)
	if isDone {
		return true
	}
	for r := range p.NamedResources(below, after) {
		if !yield(Exported{on: displayNameKind + r.URI, definition: definition{named: r}}) {
			return false
		}
	}
	return true
}
