package project

import (
	"fmt"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/eval"
)

// A LimitedLinkRecord is a link that has limits or expires, in a snapshot.
type LimitedLinkRecord struct {
	Parent string  `msgpack:"parent"`
	Pass   *number `msgpack:"pass,omitempty"`
	Role   *number `msgpack:"role,omitempty"`
	Until  int64   `msgpack:"until,omitempty"`
}

func writeLinks(w *codec.RecordWriter, p *Project) {
	for uri := range p.links.ChildrenBelow("/", "") {
		r := LinksRecord{URI: uri}
		for link := range p.links.Of(uri) {
			one := LimitedLinkRecord{Parent: link.Parent, Until: p.LinkEnd(link)}
			if link.Limits.IsZero() && one.Until == 0 {
				r.Parents = append(r.Parents, link.Parent)
				continue
			}
			if pass, ok := link.Limits.Pass(); ok {
				one.Pass = &pass
			}
			if role, ok := link.Limits.Role(); ok {
				one.Role = &role
			}
			r.Limited = append(r.Limited, one)
		}
		w.Record(codec.RecordLinks, &r)
	}
}

// A linkLoader collects the links of a project.
type linkLoader struct {
	links     eval.LinkLoader
	lastChild string
	// expiries are apart from those of grants, because the backlog loads links while grants are read.
	expiries expiryLoader
}

// addLinks does not search for cycles: every walk has a visited set.
func (b *Loader) addLinks(r *LinksRecord) error {
	if b.level < base.LevelOfLinks || b.project.IsBuiltIn() || b.level < base.LevelOfLimitedLinks && len(r.Limited) > 0 {
		return fmt.Errorf("%q is linked in a project or level that does not support such links", base.Excerpt(r.URI))
	}
	if r.URI <= b.links.lastChild {
		return fmt.Errorf("the links of %q are misplaced", base.Excerpt(r.URI))
	}
	b.links.lastChild = r.URI
	var last Link
	parents, between := 0, 0
	for plain, limited := r.Parents, r.Limited; len(plain)+len(limited) > 0; {
		var next LimitedLinkRecord
		if len(limited) == 0 || len(plain) > 0 && plain[0] <= limited[0].Parent {
			next.Parent, plain = plain[0], plain[1:]
		} else {
			next, limited = limited[0], limited[1:]
		}
		link, err := b.addLink(r.URI, next, last)
		if err != nil {
			return err
		}
		if link.Parent != last.Parent {
			parents++
			between = 0
		}
		between++
		if between > base.MaxLinksBetween {
			return fmt.Errorf("%q has too many links to %q", base.Excerpt(r.URI), base.Excerpt(link.Parent))
		}
		last = link
	}
	if parents == 0 || parents > base.MaxParentsAt(b.level) {
		return fmt.Errorf("%q has an invalid number of parents", base.Excerpt(r.URI))
	}
	return nil
}

// addLink adds a link that must follow another.
func (b *Loader) addLink(child string, r LimitedLinkRecord, last Link) (Link, error) {
	link, err := CanonicalLink(child, r.Parent)
	isValid := err == nil && link == Link{Child: child, Parent: r.Parent}
	if r.Pass != nil {
		isValid = isValid && !r.Pass.IsRole() && *r.Pass/2 < b.project.nextNumber
		link.Limits = eval.WithPass(link.Limits, *r.Pass)
	}
	if r.Role != nil {
		isValid = isValid && r.Role.IsRole() && *r.Role/2 < b.project.nextNumber
		link.Limits = eval.WithRole(link.Limits, *r.Role)
	}
	if !isValid || link.Compare(last) <= 0 || !b.links.links.Add(link) {
		return link, fmt.Errorf("invalid or misplaced link from %q to %q", base.Excerpt(child), base.Excerpt(r.Parent))
	}
	if r.Until != 0 {
		b.links.expiries.add(LinkExpiry(link), r.Until)
	}
	return link, ValidateStoredExpiry(b.level, r.Until)
}

// validatePasses fails if the pass of a link does not exist, or has requirements.
func (p *Project) validatePasses() error {
	for _, pass := range p.links.Passes() {
		if p.isDeleted(pass) || p.requirements.of(pass) != nil {
			return fmt.Errorf("permission %d cannot be the pass of a link", pass)
		}
	}
	return nil
}
