package transfer

import (
	"slices"

	"github.com/remit-io/remit/internal/cli"
)

// A match is what the columns of a header can have.
type match struct {
	*columns
	header  []string
	names   []columnName
	found   map[field][]int
	taken   map[int]bool // by a field or a flag
	unknown []string     // names in flags that no column has
}

// A columnName is the name of a column in the forms that are compared.
type columnName struct {
	place       int
	plain, bare string
}

// maxColumnName bounds the work for a row that is no header.
const maxColumnName = 200

// find matches a header with the flags first, and then with the names that columns usually have.
func (c *columns) find(header []string) *match {
	m := &match{columns: c, header: header, found: map[field][]int{}, taken: map[int]bool{}}
	for i, column := range header {
		if column != "" && len(column) <= maxColumnName {
			m.names = append(m.names, columnName{i, plain(column), bare(column)})
		}
	}
	for _, f := range slices.Concat(allFields, namedQualifiers) {
		if name := c.named[f]; name != "" {
			m.found[f] = m.take(name)
		}
	}
	for _, name := range c.ignored {
		for _, i := range placesOf(header, name) {
			m.taken[i] = true
		}
	}
	if c.ofLinks {
		m.findLinks()
		return m
	}
	if c.ofRoles {
		m.findRoles()
		return m
	}
	// A column in a template is only that, unless it says who: /home/{user}, or /teams/{team} in a table without principals.
	if m.recognise(principal); !m.has(principal, group) {
		m.recognise(group)
	}
	m.takeTemplates()
	m.recognise(fields...)
	if !m.has(until) {
		m.assign(until, func(name columnName) bool { return expiryName.MatchString(name.bare) })
	}
	if c.templates[resource] != nil { // such a column would narrow it
		m.guess(resource)
	}
	if m.isComplete() {
		return m
	}
	for _, f := range []field{principal, resource} {
		if !m.has(f) {
			m.guess(f)
		}
	}
	for _, f := range []field{role, permission, group} {
		if !m.has(f, role, permission) {
			m.guess(f)
		}
	}
	return m
}

// findRoles matches the header of a table of roles. The other columns of a matrix can have any name, such as User or Member.
func (m *match) findRoles() {
	m.takeTemplates()
	if m.recognise(role, permission); !m.has(permission) {
		m.guess(permission)
	}
	if !m.has(role, permission) {
		m.assign(permission, func(name columnName) bool { return slices.Contains(rowLabels, name.bare) })
	}
	if m.isComplete() {
		m.recognise(fields...)
	}
}

// rowLabels are what a role matrix calls its permissions, beside the usual names.
var rowLabels = []string{"feature", "features", "task", "tasks", "operation", "operations", "function", "activity", "actions", "permissionrole"}

// take returns the places of a column that a flag names.
func (m *match) take(name string) []int {
	places := placesOf(m.header, name)
	if len(places) == 0 {
		m.unknown = append(m.unknown, name)
	}
	for _, i := range places {
		m.taken[i] = true
	}
	return places
}

func (m *match) takeTemplates() {
	for _, f := range allFields {
		for _, name := range m.templates[f].columns() {
			m.take(name)
		}
	}
}

// assign gives a field the free columns that pass a test, unless a flag names its column.
func (m *match) assign(f field, is func(columnName) bool) {
	if m.named[f] != "" {
		return
	}
	for _, name := range m.names {
		if is(name) && !m.taken[name.place] {
			m.found[f], m.taken[name.place] = append(m.found[f], name.place), true
		}
	}
}

// recognise gives fields the columns with their usual names.
func (m *match) recognise(some ...field) {
	for _, f := range some {
		m.assign(f, func(name columnName) bool { return slices.Contains(usual[f], name.plain) })
	}
}

// guess gives a field the columns with its less usual names.
func (m *match) guess(f field) {
	m.assign(f, func(name columnName) bool {
		return slices.Contains(usual[f], name.bare) || slices.Contains(lessUsual[f], name.bare)
	})
}

// has reports whether a column or a flag gives any of some fields.
func (m *match) has(some ...field) bool {
	return slices.ContainsFunc(some, func(f field) bool { return len(m.found[f]) > 0 || m.templates[f] != nil })
}

// isComplete reports whether the columns and the flags say who has what.
func (m *match) isComplete() bool {
	if m.ofLinks {
		hasParent := m.has(parent, limitedParent)
		return m.has(resource) && (hasParent || m.has(displayName)) || m.has(principal) && m.has(displayName) && !hasParent
	}
	if m.ofRoles {
		return m.has(role) && m.has(permission)
	}
	return m.has(principal, group, everyone) && m.has(role, permission) && m.has(resource) || m.has(principal) && m.has(group)
}

// isHeader reports whether a row names the columns.
func (c *columns) isHeader(header []string) bool {
	m := c.find(header)
	isMatrix := c.ofRoles && len(header) > 1 && m.has(role, permission)
	return len(m.unknown) == 0 && len(m.taken) > 0 && (isMatrix || m.isComplete() || m.listsStops())
}

// score counts the columns of a row that are recognised.
func (c *columns) score(header []string) int { return len(c.find(header).taken) }

// whyNoHeader says what a row lacks to be the header. It returns nil if the row is nothing like one.
func (c *columns) whyNoHeader(header []string) *cli.Failure {
	m := c.find(header)
	has := "; its columns are " + someNames(header)
	switch {
	case len(m.taken) == 0:
		return nil
	case len(m.unknown) > 0:
		return &cli.Failure{Message: "the table has no column " + cli.Name(m.unknown[0]) + has}
	case c.ofLinks:
		return &cli.Failure{Message: "the table lacks a resource or parent column" + has, Hint: linksHint}
	case c.ofRoles:
		return &cli.Failure{Message: "the table has no role or permission column" + has, Hint: rolesHint}
	case !m.has(principal, group, everyone) && m.has(role) && m.has(permission):
		return &cli.Failure{
			Message: "the table has roles and permissions, but no principals" + has,
			Hint:    "--create-roles creates the roles that it lists; if a column contains the principals, specify it: --column principal=NAME",
		}
	case !m.has(principal, group, everyone):
		return &cli.Failure{
			Message: "the table has no principal column" + has,
			Hint:    "specify it: --column principal=NAME; for a matrix of roles and permissions, use --create-roles; for resources and their parents, --links",
		}
	case m.has(role, permission):
		return &cli.Failure{
			Message: "the table has no resource column" + has,
			Hint: "set one resource for all rows (--resource /app), build it from columns (--resource '/projects/{project}'),\n" +
				"or specify the column that contains the paths (--column resource=NAME)",
		}
	case !m.has(principal, everyone):
		return &cli.Failure{Message: "the table has groups, but no members or roles" + has, Hint: "specify their column: --column principal=NAME or --column role=NAME"}
	}
	return &cli.Failure{
		Message: "the table has no role, permission or group column" + has,
		Hint:    "specify it (--column role=NAME, --column group=NAME), or set one for all rows (--role NAME, --group NAME)",
	}
}
