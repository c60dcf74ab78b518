package policy

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

func (r *reader) links(n *yaml.Node) {
	if isNothing(n) {
		r.add(at(n), "expected resources with their parents: write {} for none, so that --prune unlinks all that the file owns, or omit links")
		return
	}
	r.file.hasLinks, r.file.links = true, r.linked(n)
}

// linked reads a map from resources to their parents.
func (r *reader) linked(n *yaml.Node) (all []linked) {
	r.plainResources(n, "resources to their parents", func(child name, value *yaml.Node) {
		if isNothing(value) {
			r.add(at(value), "expected the parents of %s: write [] to remove all of them", cli.Name(child.text))
			return
		}
		l, seen := linked{name: child}, map[planner.Record]bool{}
		for _, item := range r.list(value) {
			p, ok := r.parentOf(child, item)
			switch {
			case !ok:
			case seen[l.record(p)]:
				r.twice(p.name)
			default:
				seen[l.record(p)] = true
				l.parents = append(l.parents, p)
			}
		}
		all = append(all, l)
	})
	return all
}

// parentOf reads a parent resource, or a map that also has the limits and the expiry of the link.
func (r *reader) parentOf(child name, n *yaml.Node) (p parent, ok bool) {
	before := len(r.mistakes)
	resource := func(n *yaml.Node) { p.name, _ = r.name(n, "a parent resource") }
	if n.Kind != yaml.MappingNode {
		resource(n)
	} else {
		r.fields(n,
			field{"parent", resource},
			field{"holders_of", func(n *yaml.Node) { p.holdersOf = r.limit(n, "holders_of", "a permission name") }},
			field{"up_to", func(n *yaml.Node) { p.upTo = r.limit(n, "up_to", "a role name") }},
			field{"until", func(n *yaml.Node) { p.until = r.until(n) }},
		)
	}
	if len(r.mistakes) > before || r.isFull() {
		return p, false
	}
	if p.text == "" {
		r.add(at(n), "parent is missing: write {parent: /folder/1, up_to: viewer}")
		return p, false
	}
	link, err := fsm.ParseLink(child.text, p.text)
	if !r.check(p.at, err) {
		return p, false
	}
	p.text = link.Parent
	record := linked{name: child}.record(p)
	if err := CheckLimitByPath(child.text, p.text); err != nil && record.HasLimits() {
		r.add(p.at, "the %s %v", subject(record), err)
		return p, false
	}
	return p, true
}

// limit reads the pass or the role of a link. An empty one is an error, since a link without the limit would give more.
func (r *reader) limit(n *yaml.Node, key, what string) name {
	if isNothing(n) || n.Kind == yaml.ScalarNode && strings.TrimSpace(n.Value) == "" {
		r.add(at(n), "%s is empty: expected %s, or omit %[1]s for a link without that limit", key, what)
		return name{}
	}
	text, _ := r.text(n, what)
	return text
}

// allLinks returns the links of the file, and those of its tests.
func (f *file) allLinks() []linked {
	all := slices.Clip(f.links)
	for _, t := range f.tests {
		all = append(all, t.links...)
	}
	return all
}

// limitsOf returns the passes and the roles that some links name. They can repeat.
func limitsOf(links []linked) (passes, roles []name) {
	for _, l := range links {
		for _, p := range l.parents {
			if p.holdersOf.text != "" {
				passes = append(passes, p.holdersOf)
			}
			if p.upTo.text != "" {
				roles = append(roles, p.upTo)
			}
		}
	}
	return passes, roles
}

func (r *reader) displayNames(n *yaml.Node) {
	if isNothing(n) {
		r.add(at(n), "expected resources with their names: write {} for none, so that --prune removes all that the file owns, or omit display_names")
		return
	}
	r.file.hasDisplayNames = true
	r.plainResources(n, "resources to their display names", func(resource name, value *yaml.Node) {
		if text, ok := r.text(value, "a display name"); ok { // the plan compares it with the stored name, which is clean
			r.file.displayNames = append(r.file.displayNames, displayName{resource, fsm.CleanDisplayName(text.text, fsm.MaxLevel)})
		}
	})
}

// plainResources reads a map of distinct resources without wildcards.
func (r *reader) plainResources(n *yaml.Node, what string, each func(resource name, value *yaml.Node)) {
	seen := map[string]bool{}
	r.entries(n, what, func(key name, value *yaml.Node) {
		if r.canonical(&key, index.ParseURI) && r.isFirst(seen, key) {
			each(key, value)
		}
	})
}

// maxTestParents bounds the work for one assertion.
const maxTestParents = 100

// requestParents reads the parents in a test: those of the checked resource, and maps from other resources to theirs.
func (r *reader) requestParents(n *yaml.Node) (all []fsm.Link) {
	for _, item := range r.list(n) {
		if item.Kind == yaml.MappingNode {
			for _, l := range r.linked(item) {
				for _, p := range l.parents {
					if l.record(p).HasLimits() || !p.until.IsZero() {
						r.add(p.at, "the parents of a request have no limits or expiry: move this link to links, beside given and then")
					}
					all = append(all, fsm.Link{Child: l.text, Parent: p.text})
				}
			}
		} else if parent, ok := r.name(item, "a parent resource"); ok {
			_, err := index.ParseURI(parent.text)
			r.check(parent.at, err)
			if strings.Contains(parent.text, "=/") && !isQuoted(item) { // the syntax of --parent, with which a "may not" test would always pass
				r.doubt(parent, cli.Name(parent.text)+" is treated as one parent: write a link as {CHILD: PARENT}. If it is one path, quote it")
			}
			all = append(all, fsm.Link{Parent: parent.text})
		}
	}
	if len(all) > maxTestParents {
		r.add(at(n), "this test has %d parents, but the limit is %d: declare the others under links", len(all), maxTestParents)
	}
	return all
}
