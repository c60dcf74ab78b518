package fsm

import (
	"fmt"

	"github.com/remit-io/remit/index"
)

// linksRecord has all parents of a resource, in order.
type linksRecord struct {
	URI     string   `msgpack:"uri"`
	Parents []string `msgpack:"parents"`
}

type displayNameRecord struct {
	URI  string `msgpack:"uri"`
	Name string `msgpack:"name"`
}

func (w *snapshotWriter) resources(p *Project) {
	for uri := range p.links.ChildrenBelow("/", "") {
		w.record(recordLinks, &linksRecord{uri, p.links.Parents(uri)})
	}
	for r := range p.NamedResources("/", "") {
		w.record(recordDisplayName, &displayNameRecord{r.URI, r.Name})
	}
}

// addLinks does not search for cycles: every walk has a visited set.
func (b *loader) addLinks(r *linksRecord) error {
	if b.level < levelOfLinks || b.project.IsBuiltIn() {
		return fmt.Errorf("%q is linked in a project or level that does not support links", excerpt(r.URI))
	}
	if len(r.Parents) == 0 || len(r.Parents) > MaxParents || r.URI == b.lastLinked {
		return fmt.Errorf("%q has an invalid number of parents", excerpt(r.URI))
	}
	b.lastLinked = r.URI
	for _, parent := range r.Parents {
		if link, err := parseLink(r.URI, parent); err != nil || link != (Link{Child: r.URI, Parent: parent}) || !b.links.Add(link) {
			return fmt.Errorf("invalid or misplaced link from %q to %q", excerpt(r.URI), excerpt(parent))
		}
	}
	return nil
}

func (b *loader) addDisplayName(r *displayNameRecord) error {
	p := b.project
	if b.level < levelOfLinks || p.IsBuiltIn() {
		return fmt.Errorf("%q has a display name in a project or level that does not support them", excerpt(r.URI))
	}
	if err := validateDisplayName(r.Name, b.level); err != nil {
		return err
	}
	if p.displayNames.tree == nil {
		p.displayNames = p.displayNames.copy()
	}
	uri, err := index.ParseURI(r.URI)
	if _, isDuplicate := p.displayNames.tree.Load(r.URI, r.Name); err != nil || uri != r.URI || isDuplicate {
		return fmt.Errorf("invalid or duplicate named resource %q", excerpt(r.URI))
	}
	p.resourceBytes += NamedResource{r.URI, r.Name}.bytes()
	return nil
}
