package definitions

import (
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/catalogue"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// requires reads the requirements of a permission. An empty list says that it has none.
func (r *reader) requires(n *yaml.Node, p *permission) {
	if isNothing(n) {
		r.add(at(n), "expected the permissions that %s requires: write [] to remove all of its requirements, or omit requires", cli.Name(p.text))
		return
	}
	p.hasRequires = true
	seen := map[string]bool{}
	for _, item := range r.list(n) {
		required, before := requirement{}, len(r.mistakes)
		if item.Kind != yaml.MappingNode {
			required.name, _ = r.name(item, "a permission name")
		} else {
			r.fields(item,
				field{"permission", func(n *yaml.Node) { required.name, _ = r.name(n, "a permission name") }},
				field{"on", func(n *yaml.Node) {
					if on, ok := r.text(n, "a pattern such as /ws/*"); ok && r.canonical(&on, index.ParsePattern) {
						required.on = on.text
					}
				}},
			)
		}
		switch {
		case len(r.mistakes) > before || !r.isWhole(item):
		case required.text == "":
			r.add(at(item), "permission is missing")
		case r.isFirst(seen, name{p.record(required).Required(), required.at}):
			p.requires = append(p.requires, required)
		}
	}
}

func (p permission) record(r requirement) planner.Record {
	return planner.Requires(p.text, r.text, r.on)
}

// stops reads a list of stops on resources.
func (r *reader) stops(n *yaml.Node) (all []stop) {
	if isNothing(n) {
		r.add(at(n), "expected a list of stops: write [] for none, so that --prune lifts all that the file owns, or omit stops")
		return nil
	}
	for _, item := range r.list(n) {
		s, isEveryone, before := stop{}, false, len(r.mistakes)
		r.fields(item,
			field{"principal", func(n *yaml.Node) { s.principal, _ = r.name(n, "a principal name") }},
			field{"everyone", func(n *yaml.Node) { r.truth(n, &isEveryone) }},
			field{"on", func(n *yaml.Node) { s.resource, _ = r.name(n, "a resource") }},
			field{"permissions", func(n *yaml.Node) {
				if s.permissions = r.optionalTexts(n, "a permission name"); len(s.permissions) == 0 && len(r.mistakes) == before && r.isWhole(n) {
					r.add(at(n), "expected the permissions to stop: omit permissions to stop all")
				}
			}},
		)
		switch {
		case len(r.mistakes) > before || !r.isWhole(item):
			continue
		case isEveryone == (s.principal.text != "") || s.resource.text == "":
			r.add(at(item), "expected a stop such as {principal: anna, on: /ws/1} or {everyone: true, on: /ws/1}")
			continue
		case s.principal.text == fsm.Everyone:
			r.add(s.principal.at, "%v", fsm.ValidatePrincipal(s.principal.text, fsm.MaxLevel))
			continue
		case isEveryone:
			s.principal = name{fsm.Everyone, at(item)}
		case cli.MistakenForEveryone(s.principal.text) != "":
			r.doubt(s.principal, cli.MistakenForEveryone(s.principal.text)+": to stop everyone, write everyone: true")
		}
		var err error
		if s.resource.text, err = catalogue.CheckStop(s.principal.text, s.resource.text); r.check(at(item), err) {
			all = append(all, s)
		}
	}
	return all
}

// stopped returns the resource of each stop.
func (f *file) stopped() []name { return mapped(f.stops, func(s stop) name { return s.resource }) }

// allStops returns the stops of the file, and those of its tests.
func (f *file) allStops() []stop {
	all := slices.Clip(f.stops)
	for _, t := range f.tests {
		all = append(all, t.stops...)
	}
	return all
}

// reservedness returns whether a permission is reserved once the file is applied to a project.
func (f *file) reservedness(now *project) func(permission string) bool {
	declared := map[string]bool{}
	for _, p := range f.permissions {
		if p.hasReserved {
			declared[p.text] = p.reserved
		}
	}
	return func(permission string) bool {
		if isReserved, ok := declared[permission]; ok {
			return isReserved
		}
		return now.Reserved[permission] || now.permissions[permission].GetReserved()
	}
}

// reservedInScopes finds the reserved permissions that scoped roles list.
func (f *file) reservedInScopes(now *project) (wrong mistakes) {
	isReserved := f.reservedness(now)
	for _, r := range f.roles {
		for _, p := range r.permissions {
			if r.scope != "" && isReserved(p.text) {
				wrong.check(p.at, catalogue.ReservedInScope(r.text, p.text))
			}
		}
	}
	return wrong
}
