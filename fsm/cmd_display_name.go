package fsm

import (
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm/internal/visible"
	"github.com/remit-io/remit/index"
)

// levelOfLongNames is the level from which on a display name has up to MaxDisplayNameBytes, and the invisible characters of any script.
const levelOfLongNames = 23

// SetDisplayName sets the name by which people find a resource. An empty name removes it.
type SetDisplayName struct {
	Scope
	URI  string `msgpack:"uri"`
	Name string `msgpack:"name,omitempty"`
}

// A NamedResource is a canonical URI with its display name.
type NamedResource struct{ URI, Name string }

// bytes is what the name counts as in quotas. It is a part of level 19.
func (r NamedResource) bytes() int64 {
	if r.Name == "" {
		return 0
	}
	return 100 + textBytes(r.URI) + textBytes(r.Name)
}

// ValidateDisplayName fails if a text cannot be the display name of a resource at MaxLevel. See also CleanDisplayName.
func ValidateDisplayName(name string) *Error { return validateDisplayName(name, MaxLevel) }

func validateDisplayName(name string, level uint32) *Error {
	const field = "display name"
	switch {
	case level < levelOfLongNames || name == "":
		return validateText(field, name, levelOfLinks)
	case len(name) > MaxDisplayNameBytes:
		return nameTooLong.with(field, excerpt(name), len(name), MaxDisplayNameBytes)
	case !utf8.ValidString(name):
		return nameNotUTF8.with(field, excerpt(name))
	}
	for _, r := range name {
		if visible.DisruptsLine(r) {
			return nameInvisible.with(field, name, fmt.Sprintf("%U", r))
		}
	}
	return nil
}

// DisplayName returns the display name of a canonical URI, if it has one.
func (p *Project) DisplayName(uri string) string {
	name, _ := p.displayNames.get(uri)
	return name
}

// NamedResources yields the resources with a display name on the canonical URI and below it, in order, starting after the given one.
func (p *Project) NamedResources(uri, after string) iter.Seq[NamedResource] {
	return metered(p, 1, func(yield func(NamedResource) bool) {
		if name := p.DisplayName(uri); p.displayNames.len() == 0 || name != "" && uri > after && !yield(NamedResource{uri, name}) {
			return
		}
		prefix := strings.TrimSuffix(uri, "/") + "/"
		p.displayNames.tree.Ascend(max(prefix, after), func(below, name string) bool {
			return strings.HasPrefix(below, prefix) && (below == after || below == uri || yield(NamedResource{below, name}))
		})
	})
}

func (c *SetDisplayName) apply(b *batch) Result {
	o, p, err := b.linkableProject(c.Scope)
	if err == nil && c.Name != "" {
		err = validateDisplayName(c.Name, b.state.Level)
	}
	if err != nil {
		return failed(err)
	}
	uri, wrong := index.ParseURI(c.URI)
	if wrong != nil {
		return failed(invalidURI(wrong))
	}
	named := NamedResource{uri, c.Name}
	if err := b.checkQuotas(o, Usage{Bytes: p.growthBy(named)}); err != nil {
		return failed(err)
	}
	if p.DisplayName(uri) == c.Name {
		b.noOp(p.ID, Record{Type: TypeDisplayName, On: uri})
	}
	b.setDisplayName(c.Scope, p, named)
	return Result{}
}

func (p *Project) growthBy(r NamedResource) int64 {
	return r.bytes() - NamedResource{r.URI, p.DisplayName(r.URI)}.bytes()
}

func (b *batch) setDisplayName(scope Scope, p *projectDraft, r NamedResource) {
	old := p.DisplayName(r.URI)
	if old == r.Name {
		return
	}
	p.setDisplayName(r)
	c := Change{Action: Created, Type: TypeDisplayName, Scope: scope, Grant: Grant{URI: r.URI}, Content: Content{Name: r.Name}}
	if r.Name == "" {
		c.Action, c.Name = Deleted, old
	} else if old != "" {
		c.Action, c.Before.Name = Updated, old
	}
	b.changed(c)
}

// namedAtOnce returns up to so many named resources on or below a resource, as far as they fit into an entry of the history if each path
// grows by some bytes, and reports whether there are more.
func (p *Project) namedAtOnce(uri string, most, longer int) (found []NamedResource, more bool) {
	room := maxEntryBytes / 16
	for r := range p.NamedResources(uri, "") {
		if len(found) >= most || room <= 0 {
			return found, true
		}
		found, room = append(found, r), room-len(r.URI)-len(r.Name)-longer
	}
	return found, false
}

// removeDisplayNames removes up to so many display names on or below a resource, and reports whether more remain.
func (b *batch) removeDisplayNames(scope Scope, p *projectDraft, uri string, most int) (more bool) {
	found, more := p.namedAtOnce(uri, most, 0)
	for _, r := range found {
		b.setDisplayName(scope, p, NamedResource{URI: r.URI})
	}
	return more
}

// mayMoveDisplayNames fails unless the names can be set below another resource.
func (b *batch) mayMoveDisplayNames(o *organisationDraft, p *projectDraft, found []NamedResource, from, to string) *Error {
	var growth Usage
	for _, r := range found {
		there, err := index.ParseURI(rebase(r.URI, from, to))
		if err != nil {
			return b.hideMoved(o, p, invalidURI(err), from)
		}
		growth.Bytes += p.growthBy(NamedResource{there, r.Name}) - r.bytes()
	}
	return b.checkQuotas(o, growth)
}
