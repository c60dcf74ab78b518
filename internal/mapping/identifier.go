package mapping

import (
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/planner"
)

// A use is a placeholder in the name of a principal, resource, group or scoped role.
type use struct {
	source   *Source
	rule     *rule
	ruleID   ruleID
	template *template
	part     part
	value    expression
	inputs   []input
	// place is the text before it, with hole for each placeholder. Uses with the same place name the same things, as with "user:".
	place string
	// path is the whole path or scope that it is in, written in the same way. It is empty outside of one.
	path string
}

// hole and pathHole stand for placeholders such as {id} and {location:path}.
const hole, pathHole = "{}", "{:path}"

func usesOf(sources []*Source) (all []use) {
	for _, s := range sources {
		for _, r := range s.rules {
			for _, t := range slices.Concat(r.templates[:]...) {
				if !r.kind.IsName() && t.identifies(r) {
					all = append(all, s.usesIn(r, t)...)
				}
			}
		}
	}
	return all
}

// identifies is false for permissions and the policy's roles, of which remit rejects any other spelling.
func (t *template) identifies(r *rule) bool {
	switch t.slot {
	case principalSlot, resourceSlot, parentSlot, groupSlot:
		return true
	case roleSlot:
		return r.kind == planner.Role || strings.Contains(t.text, "@")
	case includesSlot:
		return strings.Contains(t.text, "@")
	}
	return false
}

func (s *Source) usesIn(r *rule, t *template) (all []use) {
	whole := placeholder.ReplaceAllString(t.text, "{$2}")
	pathStart := 0
	if t.isScopable {
		pathStart = strings.Index(whole, "@/") + 1
	}
	id := s.mapping.idOf(s.Table, r)
	at := 0
	for _, p := range t.parts {
		at += len(p.before)
		value := s.outputs[s.placeholders[p.name]]
		u := use{source: s, rule: r, ruleID: id, template: t, part: p, value: value, inputs: s.inputsOf(value), place: whole[:at]}
		if p.isSegment {
			u.path = whole[pathStart:]
			u.place = whole[pathStart:at]
		}
		all = append(all, u)
		at += strings.Index(whole[at:], "}") + 1
	}
	return all
}

// isUser reports whether it is part of a principal that the application sends.
func (u use) isUser() bool { return u.template.slot == principalSlot && !u.template.isScopable }

// peers returns the uses that name the same things.
func (u use) peers(all []use) []use {
	return slices.DeleteFunc(slices.Clone(all), func(other use) bool { return !u.isPeer(other) })
}

func (u use) isPeer(other use) bool {
	return other.place == u.place && other.isUser() == u.isUser() && other.part.isPath == u.part.isPath
}

// A Declaration says how resource types write a path segment that the mapping writes too.
type Declaration struct {
	// Path and Place are those of a use.
	Path  string         `json:"path"`
	Place string         `json:"place"`
	Kind  fsm.ColumnKind `json:"kind"`
	// Columns are the types' columns, such as page.slug.
	Columns planner.Set `json:"columns"`
}

// Conflicts returns the declarations with which the sources may disagree. Most mappings have none, so a relay can record them.
func Conflicts(sources []*Source, types []*fsm.ResourceType) []Declaration {
	all := []Declaration{}
	for _, u := range usesOf(sources) {
		for _, d := range u.declarations(types) {
			isKnown := slices.ContainsFunc(all, func(other Declaration) bool { return other.isAbout(u) && other.Kind == d.Kind })
			if !isKnown && len(u.doubtsUnder(d)) > 0 {
				all = append(all, d)
			}
		}
	}
	return all
}

func (d Declaration) isAbout(u use) bool { return d.Path == u.path && d.Place == u.place }

func isTextual(k fsm.ColumnKind) bool { return k == fsm.ColumnText || k == fsm.ColumnEscaped }

// declarations returns one for each kind that the types' paths and parents give to the segment.
func (u use) declarations(types []*fsm.ResourceType) (all []Declaration) {
	if !u.part.isSegment { // a principal can look like a path
		return nil
	}
	if !strings.HasPrefix(u.place, "/") || strings.Contains(u.place, pathHole) { // the number of its segment is unknown
		return nil
	}
	segments := strings.Split(u.path, "/")[1:]
	at := strings.Count(u.place, "/") - 1
	columns := map[fsm.ColumnKind]planner.Set{}
	for _, t := range types {
		for _, path := range pathsOf(t) {
			if at >= len(path) || path[at].Column == "" || !sharesBranch(segments, path) {
				continue
			}
			p := path[at]
			if isTextual(p.Kind) || segments[at] == p.Prefix+hole+p.Suffix {
				columns[p.Kind] = planner.SetOf(columns[p.Kind], []string{t.Name + "." + p.Column})
			}
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(columns)) {
		if isTextual(kind) || len(columns) == 1 { // beside /doc/{slug}, the type /doc/{id:int} does not require an integer
			all = append(all, Declaration{Path: u.path, Place: u.place, Kind: kind, Columns: columns[kind]})
		}
	}
	return all
}

func pathsOf(t *fsm.ResourceType) []fsm.Template {
	all := []fsm.Template{t.Resource}
	for _, e := range t.Edges {
		all = append(all, e.Child, e.Parent)
	}
	return all
}

// sharesBranch reports whether a path of the mapping can be on, above or below one of a type.
func sharesBranch(segments []string, path fsm.Template) bool {
	for i := range min(len(segments), len(path)) {
		if !canEqual(segments[i], path[i]) {
			return false
		}
		if strings.Contains(segments[i], pathHole) {
			break
		}
	}
	return true
}

func canEqual(segment string, p fsm.TemplatePart) bool {
	prefix, _, hasHole := strings.Cut(segment, "{")
	switch {
	case segment == index.Wildcard:
		return true
	case hasHole:
		return strings.HasPrefix(p.Prefix, prefix) || p.Column != "" && strings.HasPrefix(prefix, p.Prefix)
	case p.Column == "":
		return segment == p.Prefix
	}
	value, hasPrefix := strings.CutPrefix(segment, p.Prefix)
	value, hasSuffix := strings.CutSuffix(value, p.Suffix)
	return hasPrefix && hasSuffix && p.Kind.Accepts(value)
}
