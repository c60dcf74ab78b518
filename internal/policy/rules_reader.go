package policy

import (
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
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
		if alternatives := r.requirement(item, false); alternatives != nil {
			m := alternatives.Message()
			required := requirement{name{m.Permission, at(item)}, m.On}
			for pair := range slices.Chunk(item.Content, 2) { // mistakes point at the name
				if pair[0].Value == "permission" {
					required.at = at(pair[1])
				}
			}
			if r.isFirst(seen, name{p.record(required).Required(), required.at}) {
				p.requires = append(p.requires, required)
			}
		}
	}
}

// requirement reads a requirement, or an alternative of one. It returns nil after a mistake.
func (r *reader) requirement(n *yaml.Node, isAlternative bool) (all conditions.Requirement) {
	var named fsm.Alternative
	before, kinds := len(r.mistakes), 0
	permission := func(n *yaml.Node) {
		kinds++
		if m := (&permissionsv1.Requirement{Permission: n.Value}); conditions.IsPlain(m) {
			text, ok := r.name(n, "a permission name")
			if err := fsm.ValidatePermissionName(text.text); ok && isAlternative && err != nil { // it becomes part of a text
				r.check(text.at, err)
			}
			named.Name = text.text
		} else if parsed, err := conditions.NewRequirementOf(m); r.isPlain(n) && r.check(at(n), err) { // as an older CLI exports it
			all = parsed
		}
	}
	if n.Kind != yaml.MappingNode {
		permission(n)
	} else {
		r.fields(n,
			field{"permission", permission},
			field{"on", func(n *yaml.Node) {
				if on, ok := r.text(n, "a pattern such as /ws/*"); ok && r.canonical(&on, index.ParsePattern) {
					named.On = on.text
				}
			}},
			field{"if", func(n *yaml.Node) {
				kinds, all = kinds+1, conditions.Requirement{{Conditions: r.requiredConditions(n)}}
			}},
			field{"any", func(n *yaml.Node) {
				if kinds++; isAlternative {
					r.add(at(n), "any cannot be nested: list these alternatives in the outer one")
					return
				}
				for _, item := range r.someOf(n, "alternatives") {
					all = append(all, r.requirement(item, true)...)
				}
			}},
		)
	}
	switch {
	case len(r.mistakes) > before:
	case kinds > 1:
		r.add(at(n), "expected only one of permission, if and any: write a requirement for each")
	case named.Name != "":
		return conditions.Requirement{named}
	case kinds == 0:
		r.add(at(n), "permission is missing")
	case named.On != "":
		r.add(at(n), "on applies only to a permission: conditions apply on every resource, and each alternative has its own")
	case len(all) > fsm.MaxRequirements:
		r.add(at(n), "a requirement can have at most %d alternatives, but this one has %d", fsm.MaxRequirements, len(all))
	default:
		return all
	}
	return nil
}

// someOf reads a list that must not be empty.
func (r *reader) someOf(n *yaml.Node, what string) []*yaml.Node {
	if isNothing(n) || n.Kind == yaml.SequenceNode && len(n.Content) == 0 {
		r.add(at(n), "expected %s, but found none: add some, or remove the requirement", what)
		return nil
	}
	return r.list(n)
}

func (r *reader) requiredConditions(n *yaml.Node) []string {
	var texts []string
	for _, item := range r.someOf(n, "conditions") {
		if text, ok := r.text(item, "a condition such as mfa = true"); ok {
			texts = append(texts, text.text)
		}
	}
	stored, err := conditions.ParseRequired(texts...)
	r.check(at(n), err)
	return stored
}

// alternatives returns those of a valid requirement.
func (r requirement) alternatives() conditions.Requirement {
	all, _ := conditions.RequirementOf(&permissionsv1.Requirement{Permission: r.text, On: r.on})
	return all
}

// permissionsIn returns each permission that some requirements name, as a requirement of its own.
func permissionsIn(requirements []requirement) (all []requirement) {
	for _, r := range requirements {
		for _, one := range conditions.Permissions(&permissionsv1.Requirement{Permission: r.text, On: r.on}) {
			all = append(all, requirement{name{one.Permission, r.at}, one.On})
		}
	}
	return all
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
				if s.permissions = r.optionalTexts(n, "a permission name"); len(s.permissions) == 0 && len(r.mistakes) == before {
					r.add(at(n), "expected the permissions to stop: omit permissions to stop all")
				}
			}},
		)
		switch {
		case len(r.mistakes) > before:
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
