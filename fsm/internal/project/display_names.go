package project

import (
	"cmp"
	"fmt"
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/index"
)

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
		p.displayNames.Ascend(max(prefix, after), func(below, name string) bool {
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

// A NamedPrincipal is a principal with its display name.
type NamedPrincipal struct {
	Principal string `msgpack:"principal"`
	Name      string `msgpack:"name"`
}

var noNames index.Index

func (p *Project) names() *index.Index { return cmp.Or(p.principalNames, &noNames) }

// PrincipalNames returns the index that has the display names of principals.
func (p View) PrincipalNames() *index.Index { return p.names() }

// PrincipalName returns the display name of a principal, if it has one.
func (p *Project) PrincipalName(principal string) string {
	name, _ := p.names().Get(principal, "/")
	return name
}

// NamedPrincipals yields the principals with a display name, in order, starting after the given one.
func (p *Project) NamedPrincipals(after string) iter.Seq[NamedPrincipal] {
	named := func(g index.Grant) NamedPrincipal { return NamedPrincipal{g.Principal, g.Value} }
	return Metered(p, 1, base.Mapped(p.names().Grants(index.Grant{Principal: after, Pattern: "/"}), named))
}

// ValidateNamedPrincipal fails unless a principal can have a display name, which may be empty.
func ValidateNamedPrincipal(n NamedPrincipal, level uint32) *Error {
	switch err := base.ValidatePrincipal(n.Principal, level); {
	case err != nil:
		return err
	case IsGroup(n.Principal) || IsKeyPrincipal(n.Principal):
		return base.NotNameable.With(n.Principal)
	case n.Name == "":
		return nil
	}
	return base.ValidateDisplayNameAt(n.Name, level)
}

// GrowthByName returns how many bytes setting the display name of a principal would add.
func (d *Draft) GrowthByName(n NamedPrincipal) int64 {
	if n.Name == "" {
		return 0
	}
	return d.names().Build().GrowthBy(d.Estimate, n.Principal, "/", n.Name)
}

// SetPrincipalName sets the display name of a principal, or removes it if the name is empty.
func (d *Draft) SetPrincipalName(n NamedPrincipal) {
	next := d.names().Build()
	if n.Name == "" {
		next.Delete(n.Principal, "/")
	} else {
		next.Put(n.Principal, "/", n.Name)
	}
	if d.principalNames = new(next.Index()); d.principalNames.Len() == 0 {
		d.principalNames = nil
	}
}

func (b *Loader) addPrincipalName(n *NamedPrincipal) error {
	b.principalNames = cmp.Or(b.principalNames, new(index.Loader))
	if b.level < base.LevelOfTypes || b.project.IsBuiltIn() || n.Name == "" || ValidateNamedPrincipal(*n, b.level) != nil ||
		!b.principalNames.IsBefore(n.Principal, "/") {
		return fmt.Errorf("invalid or misplaced display name of principal %q", base.Excerpt(n.Principal))
	}
	b.principalNames.Add(n.Principal, "/", n.Name)
	return nil
}
