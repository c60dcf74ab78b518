package policy

import (
	"slices"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/lookalike"
)

// This file reads managed_elsewhere, by which a file says that it leaves something out on purpose.

// The sections that others can manage.
const linksSection, scopesSection, closedSection, stopsSection = "links", "scopes", "closed", "stops"

// elsewhere has what others manage, with its place in the file. The zero value has nothing.
type elsewhere struct {
	sections map[string]place
	// definitions are permissions with their direct grants, roles, and groups with their members.
	definitions map[planner.Record]place
}

func (e elsewhere) hasSection(section string) bool {
	_, has := e.sections[section]
	return has
}

func (e elsewhere) has(kind planner.Kind, name string) bool {
	_, has := e.definitions[planner.Record{Kind: kind, Name: name}]
	return has
}

// takesOver reports whether a deployment leaves a record that its file has dropped. That goes for the named definitions, with their members
// and rules, and for restrictions. A dropped grant or link is still removed, because the statement cannot tell it from those of others.
func (e elsewhere) takesOver(r planner.Record) bool {
	switch r.Kind {
	case planner.Closed:
		return e.hasSection(closedSection)
	case planner.StoppedOn:
		return e.hasSection(stopsSection)
	case planner.Membership:
		return e.has(planner.Group, r.Name)
	case planner.Requirement, planner.Reserved:
		return e.has(planner.Permission, r.Name)
	}
	return e.has(r.Kind, r.Name)
}

func (e elsewhere) permissions() (all []string) {
	for r := range e.definitions {
		if r.Kind == planner.Permission {
			all = append(all, r.Name)
		}
	}
	return all
}

func (r *reader) managedElsewhere(n *yaml.Node) {
	const expected = "links, scopes, closed, stops, {permission: NAME}, {role: NAME} or {group: NAME}"
	e := elsewhere{sections: map[string]place{}, definitions: map[planner.Record]place{}}
	r.file.elsewhere = e
	definitions := func(kind planner.Kind) field {
		return field{kind.Noun(), func(n *yaml.Node) {
			for _, named := range r.texts(n, "a "+kind.Noun()+" name") {
				if kind == planner.Group {
					named.text = cli.GroupName(named.text)
				}
				e.definitions[planner.Record{Kind: kind, Name: named.text}] = named.at
			}
		}}
	}
	sections := []string{linksSection, scopesSection, closedSection, stopsSection}
	for _, item := range r.list(n) {
		if item.Kind == yaml.MappingNode && len(item.Content) > 0 {
			r.fields(item, definitions(planner.Permission), definitions(planner.Role), definitions(planner.Group))
			continue
		}
		section, ok := r.text(item, expected)
		if !ok {
			continue
		}
		if slices.Contains(sections, section.text) {
			e.sections[section.text] = section.at
			continue
		}
		advice := didYouMean(section.text, lookalike.NewIndex(slices.Values(sections)).Nearest(section.text))
		if advice == "" {
			advice = ": expected " + expected
		}
		r.add(section.at, "managed_elsewhere cannot list %s%s", cli.Name(section.text), advice)
	}
}

// contradictions finds what a file both manages and leaves to others. Deleting the last entry of that would keep its access unnoticed.
func (f *file) contradictions() (wrong mistakes) {
	isPresent := map[string]bool{linksSection: f.hasLinks, scopesSection: f.hasScopes, closedSection: f.hasClosed, stopsSection: f.hasStops}
	for section, at := range f.elsewhere.sections {
		if isPresent[section] {
			wrong.add(at, "managed_elsewhere lists %s, but the file has that section: remove one of them", section)
		}
	}
	reject := func(kind planner.Kind, name, how string) {
		r := planner.Record{Kind: kind, Name: name}
		if at, has := f.elsewhere.definitions[r]; has {
			wrong.add(at, "managed_elsewhere lists %s, but the file %s: remove one of them", subject(r), how)
		}
	}
	for _, permission := range sorted(f.managedGrants()) {
		reject(planner.Permission, permission, "has or owns direct grants of it")
	}
	for _, r := range f.roles {
		reject(planner.Role, r.text, "defines it")
	}
	for _, g := range f.groups {
		if g.hasMembers {
			reject(planner.Group, g.text, "lists its members")
		}
	}
	return wrong
}
