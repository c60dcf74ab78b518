package project

import (
	"fmt"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/index"
)

// LinksRecord has all parents of a resource, in order.
type LinksRecord struct {
	URI     string   `msgpack:"uri"`
	Parents []string `msgpack:"parents"`
}

type DisplayNameRecord struct {
	URI  string `msgpack:"uri"`
	Name string `msgpack:"name"`
}

func writeResources(w *codec.RecordWriter, p *Project) {
	for uri := range p.links.ChildrenBelow("/", "") {
		w.Record(codec.RecordLinks, &LinksRecord{uri, p.links.Parents(uri)})
	}
	for r := range p.NamedResources("/", "") {
		w.Record(codec.RecordDisplayName, &DisplayNameRecord{r.URI, r.Name})
	}
}

// addLinks does not search for cycles: every walk has a visited set.
func (b *Loader) addLinks(r *LinksRecord) error {
	if b.level < base.LevelOfLinks || b.project.IsBuiltIn() {
		return fmt.Errorf("%q is linked in a project or level that does not support links", base.Excerpt(r.URI))
	}
	if len(r.Parents) == 0 || len(r.Parents) > base.MaxParents || r.URI == b.lastLinked {
		return fmt.Errorf("%q has an invalid number of parents", base.Excerpt(r.URI))
	}
	b.lastLinked = r.URI
	for _, parent := range r.Parents {
		if link, err := CanonicalLink(r.URI, parent); err != nil || link != (Link{Child: r.URI, Parent: parent}) || !b.links.Add(link) {
			return fmt.Errorf("invalid or misplaced link from %q to %q", base.Excerpt(r.URI), base.Excerpt(parent))
		}
	}
	return nil
}

func (b *Loader) addDisplayName(r *DisplayNameRecord) error {
	p := b.project
	if b.level < base.LevelOfLinks || p.IsBuiltIn() {
		return fmt.Errorf("%q has a display name in a project or level that does not support them", base.Excerpt(r.URI))
	}
	if err := base.ValidateDisplayNameAt(r.Name, b.level); err != nil {
		return err
	}
	if p.displayNames.Tree == nil {
		p.displayNames = p.displayNames.Copy()
	}
	uri, err := index.ParseURI(r.URI)
	if _, isDuplicate := p.displayNames.Tree.Load(r.URI, r.Name); err != nil || uri != r.URI || isDuplicate {
		return fmt.Errorf("invalid or duplicate named resource %q", base.Excerpt(r.URI))
	}
	p.resourceBytes += NamedResource{r.URI, r.Name}.bytes()
	return nil
}
