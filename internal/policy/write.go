package policy

import (
	"bytes"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/lazyregexp"
)

// write writes a file as people would, but without a project, and without tests that have grants of their own. What may change alone has a
// line of its own, so that Git shows what has changed.
func (f *file) write(to io.Writer) (size int, err error) {
	w := writer{new(bytes.Buffer)}
	w.line(0, "# yaml-language-server: $schema="+schemaAddress)
	w.line(0, "owns: "+inBrackets(f.owned()))
	w.types(f.types)
	w.section("permissions", len(f.permissions))
	for _, p := range f.permissions {
		w.permission(p)
	}
	w.definitions(f)
	if f.hasClosed || len(f.closed) > 0 {
		w.list(0, "\nclosed:", written(f.closed))
	}
	w.section("stops", len(f.stops))
	for _, s := range f.stops {
		w.line(1, "- "+s.written())
	}
	w.links(f)
	isPublic := func(g grant) bool { return g.principal.text == fsm.Everyone }
	grants := slices.DeleteFunc(slices.Clone(f.grants), isPublic)
	w.section("grants", len(grants))
	for i, g := range grants {
		if i == 0 || g.resource.text != grants[i-1].resource.text {
			w.line(1, key(1, g.resource.text))
		}
		w.rights(2, g.principal.text, g.rights)
	}
	w.section("everyone", len(f.grants)-len(grants))
	for _, g := range f.grants {
		if isPublic(g) {
			w.rights(1, g.resource.text, g.rights)
		}
	}
	if len(f.tests) > 0 && len(f.tests[0].given) == 0 { // the first has all questions without grants
		w.questions(f)
	}
	return to.Write(w.Bytes())
}

// schemaAddress is in users' policy files, so the schema must not move.
const schemaAddress = "https://raw.githubusercontent.com/remit-io/remit/main/cmd/remit/definitions/rights.schema.json"

// owned returns what the file owns, as it is written.
func (f *file) owned() (all []string) {
	if f.ownsPermissions {
		all = append(all, allPermissions)
	}
	if f.ownsRoles {
		all = append(all, allRoles)
	}
	if f.ownsGroups {
		all = append(all, allGroups)
	}
	return append(all, mapped(f.ownsResources, scalar)...)
}

// A writer writes YAML.
type writer struct{ *bytes.Buffer }

func (w writer) line(depth int, text string) {
	w.WriteString(strings.Repeat("  ", depth))
	w.WriteString(text)
	w.WriteByte('\n')
}

func (w writer) section(name string, entries int) {
	if entries > 0 {
		w.line(0, "\n"+name+":")
	}
}

// definitions writes the roles and groups: first the unscoped ones, then those of each scope.
func (w writer) definitions(f *file) {
	roles, groups, scopes := map[string][]role{}, map[string][]group{}, map[string]bool{}
	for _, r := range f.roles {
		roles[r.scope], scopes[r.scope] = append(roles[r.scope], r), true
	}
	for _, g := range f.groups {
		groups[g.scope], scopes[g.scope] = append(groups[g.scope], g), true
	}
	w.section("roles", len(roles[""]))
	for _, r := range roles[""] {
		w.role(1, r)
	}
	w.section("groups", len(groups[""]))
	for _, g := range groups[""] {
		w.group(1, g)
	}
	delete(scopes, "")
	w.section("scopes", len(scopes))
	for _, scope := range sorted(scopes) {
		w.line(1, key(1, scope))
		for i, r := range roles[scope] {
			if i == 0 {
				w.line(2, "roles:")
			}
			w.role(3, r)
		}
		for i, g := range groups[scope] {
			if i == 0 {
				w.line(2, "groups:")
			}
			w.group(3, g)
		}
	}
}

// links writes the links and display names. It omits empty sections.
func (w writer) links(f *file) {
	w.section("links", len(f.links))
	for _, l := range f.links {
		if len(l.parents) == 1 {
			w.line(1, key(1, l.text)+" "+l.parents[0].written())
		} else {
			w.list(1, key(1, l.text), mapped(l.parents, parent.written))
		}
	}
	w.section("display_names", len(f.displayNames))
	for _, d := range f.displayNames {
		w.line(1, key(1, d.of.text)+" "+scalar(d.text))
	}
	w.section("principal_names", len(f.principalNames))
	for _, d := range f.principalNames {
		w.line(1, key(1, d.of.text)+" "+scalar(d.text))
	}
}

func (p parent) written() string {
	var fields []string
	if p.holdersOf.text != "" {
		fields = append(fields, "holders_of: "+scalar(p.holdersOf.text))
	}
	if p.upTo.text != "" {
		fields = append(fields, "up_to: "+scalar(p.upTo.text))
	}
	if !p.until.IsZero() {
		fields = append(fields, "until: "+p.until.UTC().Format(time.RFC3339Nano))
	}
	if len(fields) == 0 {
		return scalar(p.text)
	}
	return "{parent: " + scalar(p.text) + ", " + strings.Join(fields, ", ") + "}"
}

func (w writer) rights(depth int, of string, all []right) {
	if rights := mapped(all, right.written); len(rights) == 1 {
		w.line(depth, key(depth, of)+" "+rights[0])
	} else {
		w.line(depth, key(depth, of)+" "+inBrackets(rights))
	}
}

// questions writes the questions without grants of their own. If a principal is called everyone, none can be about everyone.
func (w writer) questions(f *file) {
	all := slices.Collect(f.tests[0].each)
	if f.names(everyone) {
		all = slices.DeleteFunc(all, func(q question) bool { return q.principal.text == fsm.Everyone })
	}
	w.section("tests", len(all))
	for _, q := range all {
		if q.principal.text == fsm.Everyone {
			q.principal.text = everyone
		}
		w.line(1, "- "+q.written())
	}
}

func (w writer) permission(p permission) {
	var fields []string
	if p.sensitive {
		fields = append(fields, "sensitive: true")
	}
	if p.reserved {
		fields = append(fields, "reserved: true")
	}
	if len(p.requires) > 0 {
		fields = append(fields, "requires: "+inBrackets(mapped(p.requires, requirement.written)))
	}
	text := key(1, p.text)
	switch {
	case len(fields) > 0 && p.description != "":
		text += " {description: " + scalar(p.description) + ", " + strings.Join(fields, ", ") + "}"
	case len(fields) > 0:
		text += " {" + strings.Join(fields, ", ") + "}"
	case p.description != "":
		text += " " + scalar(p.description)
	}
	w.line(1, text)
}

func (r requirement) written() string {
	all := mapped(r.alternatives(), func(a fsm.Alternative) string {
		switch texts := mapped(a.Conditions, func(c string) string { return scalar(conditions.Format(c)) }); {
		case len(texts) == 1:
			return "{if: " + texts[0] + "}"
		case len(texts) > 1:
			return "{if: " + inBrackets(texts) + "}"
		case a.On == "":
			return scalar(a.Name)
		}
		return "{permission: " + scalar(a.Name) + ", on: " + scalar(a.On) + "}"
	})
	switch len(all) {
	case 0: // a form of a later release
		return scalar(r.text)
	case 1:
		return all[0]
	}
	return "{any: " + inBrackets(all) + "}"
}

func (s stop) written() string {
	text := "{everyone: true"
	if s.principal.text != fsm.Everyone {
		text = "{principal: " + scalar(s.principal.text)
	}
	if text += ", on: " + scalar(s.resource.text); len(s.permissions) > 0 {
		text += ", permissions: " + inBrackets(written(s.permissions))
	}
	return text + "}"
}

func (w writer) role(depth int, r role) {
	short := shortName(r.text, r.scope)
	if r.description == "" && len(r.includes)+len(r.conditions) == 0 && !r.tenantGrantable {
		w.list(depth, key(depth, short), written(r.permissions))
		return
	}
	w.line(depth, key(depth, short))
	if r.description != "" {
		w.line(depth+1, "description: "+scalar(r.description))
	}
	if len(r.includes) > 0 {
		w.line(depth+1, "includes: "+inBrackets(written(r.includes)))
	}
	if len(r.includes) == 0 || len(r.permissions) > 0 {
		w.list(depth+1, "permissions:", written(r.permissions))
	}
	if len(r.conditions) > 0 {
		w.list(depth+1, "if:", mapped(r.conditions, func(c name) string { return scalar(conditions.Format(c.text)) }))
	}
	if r.tenantGrantable {
		w.line(depth+1, "tenant_grantable: true")
	}
}

func (w writer) group(depth int, g group) {
	short := strings.TrimPrefix(shortName(g.text, g.scope), fsm.GroupPrefix)
	if fsm.IsGroup(short) { // which would be another one
		short = fsm.GroupPrefix + short
	}
	members := mapped(g.members, func(m member) string { return ending("member", m.text, m.until) })
	switch {
	case g.description == "" && !g.hasMembers:
		w.line(depth, key(depth, short))
	case g.description == "":
		w.list(depth, key(depth, short), members)
	default:
		w.line(depth, key(depth, short))
		w.line(depth+1, "description: "+scalar(g.description))
		if g.hasMembers {
			w.list(depth+1, "members:", members)
		}
	}
}

func (w writer) list(depth int, key string, items []string) {
	if len(items) == 0 {
		w.line(depth, key+" []")
		return
	}
	w.line(depth, key)
	for _, item := range items {
		w.line(depth+1, "- "+item)
	}
}

func inBrackets(items []string) string { return "[" + strings.Join(items, ", ") + "]" }

func written(names []name) []string { return mapped(textsOf(names), scalar) }

func (r right) written() string {
	switch {
	case !r.isRole && r.until.IsZero():
		return "{permission: " + scalar(r.text) + "}"
	case !r.isRole:
		return ending("permission", r.text, r.until)
	}
	return ending("role", r.text, r.until)
}

// written is the sentence that asks a question or, if it could be read in two ways, a map.
func (q question) written() string {
	may := "may"
	if !q.isAllowed {
		may = "may not"
	}
	text := q.principal.text + " " + may + " " + q.permission.text + " on " + q.resource.text
	if strings.Count(text+" ", " may ") == 1 && q.actor.text == "" && len(q.values)+len(q.parents) == 0 {
		return scalar(text)
	}
	text = "{who: " + scalar(q.principal.text) + ", " + may + ": " + scalar(q.permission.text) + ", on: " + scalar(q.resource.text)
	if q.actor.text != "" {
		text += ", as: " + scalar(q.actor.text)
	}
	if len(q.values) > 0 {
		values := mapped(sorted(q.values), func(key string) string { return scalar(key) + ": " + scalar(q.values[key]) })
		text += ", values: {" + strings.Join(values, ", ") + "}"
	}
	if len(q.parents) > 0 {
		text += ", parents: " + q.writtenParents()
	}
	return text + "}"
}

func (q question) writtenParents() string {
	all := make([]string, len(q.parents))
	for i, link := range q.parents {
		if all[i] = scalar(link.Parent); link.Child != "" {
			all[i] = "{" + scalar(link.Child) + ": " + all[i] + "}"
		}
	}
	return inBrackets(all)
}

// ending writes a name or, if that ends by itself, a map that says until when.
func ending(kind, name string, until time.Time) string {
	if until.IsZero() {
		return scalar(name)
	}
	return "{" + kind + ": " + scalar(name) + ", until: " + until.UTC().Format(time.RFC3339Nano) + "}"
}

// longestKey is how long a key can be that stands before its colon without a sign.
const longestKey = 1000

// key writes the key of a map, with its colon.
func key(depth int, text string) string {
	if text = scalar(text); len(text) > longestKey {
		return "? " + text + "\n" + strings.Repeat("  ", depth) + ":"
	}
	return text + ":"
}

// plain is a text that means itself everywhere in YAML, unless it is one of the words.
var (
	plain      = lazyregexp.New(`^[\pL_/][\pL\pM\pN_./@*+'()-]*([ :][\pL\pM\pN_./@*+'()-]+)*$`)
	otherWords = lazyregexp.New(`^(?i:null|true|false|yes|no|on|off|y|n)$`)
)

// scalar writes a text. With quotation marks, it can have every character, and shows those that cannot be seen.
func scalar(text string) string {
	if plain.MatchString(text) && !otherWords.MatchString(text) && !separated.MatchString(text) {
		return text
	}
	return strconv.Quote(text)
}
