package mapping

import (
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// An audience says whose requests wait for a change of a watched table, until the relay has evaluated it.
type audience string

const (
	nobody        audience = "nobody"
	namedUser     audience = "the user that the row names"
	givenUsers    audience = "the users to whom the row gave access"
	rowTenant     audience = "the row's tenant"
	allTenants    audience = "everybody"
	usersOrTenant audience = "the users to whom the row gave access, or its tenant if that was shared"
)

func (s *Source) audienceOf(w *Watch) audience {
	rules := s.accessRules()
	shared := slices.DeleteFunc(slices.Clone(rules), (*rule).isPersonal)
	isGlobal := func(r *rule) bool { return !r.isWithin(r.placeSlot(), s.Tenant) }
	switch {
	case len(rules) == 0:
		return nobody
	case w.user != nil:
		return namedUser
	case s.Restricts() && w.tenant == nil:
		return allTenants
	case s.Restricts():
		return rowTenant
	case len(shared) == 0:
		return givenUsers
	case slices.ContainsFunc(shared, isGlobal):
		return allTenants
	case len(shared) < len(rules):
		return usersOrTenant
	default:
		return rowTenant
	}
}

// A Wait says whose requests wait for a change of a table that may revoke access.
type Wait struct {
	Table string `json:"table"`
	// LookedUpBy is the table with the rules, if that is another one.
	LookedUpBy string `json:"looked_up_by,omitempty"`
	Who        string `json:"who"`
}

// Waits has one entry for the source's table, and one for each lookup.
func (s *Source) Waits() (all []Wait) {
	tables := s.Reads()
	for i, w := range s.Watches {
		wait := Wait{Table: tables[i], Who: string(s.audienceOf(w))}
		if w.Lookup != "" {
			wait.LookedUpBy = s.Name
		}
		all = append(all, wait)
	}
	return all
}

// isPersonal reports whether each of the rule's records affects only one user.
func (r *rule) isPersonal() bool {
	mayBeGroup := func(t *template) bool { return t.isScopable || t.startsWithPath() }
	return r.has(principalSlot) && !slices.ContainsFunc(r.templates[principalSlot], mayBeGroup)
}

// NamesUser reports whether any of its markers can name a user.
func (s *Source) NamesUser() bool {
	return slices.ContainsFunc(s.Watches, func(w *Watch) bool { return w.user != nil })
}

// onlyUser returns the one user that all rules name, or nil.
func (s *Source) onlyUser() (user *template) {
	for _, r := range s.accessRules() {
		alternatives := r.templates[principalSlot]
		if !r.isPersonal() || len(alternatives) > 1 {
			return nil
		}
		if user != nil && user.text != alternatives[0].text {
			return nil
		}
		user = alternatives[0]
	}
	return user
}

// userIn expresses the source's only user in the columns of a watched table, if it can.
func (s *Source) userIn(w *Watch) *template {
	user := s.onlyUser()
	if user == nil {
		return nil
	}
	t := &template{text: user.text, parts: slices.Clone(user.parts), end: user.end}
	for i, p := range t.parts {
		c, isColumn := s.columnAt(s.placeholders[p.name])
		if !isColumn || !c.hasFixedText() {
			return nil
		}
		equal := s.equalColumn(w, c)
		if !equal.isInTriggers() {
			return nil
		}
		t.parts[i].name = equal.Name
	}
	return t
}

// equalColumn returns a column of a watched table that has the value of another one, because it is the same or is looked up by that.
func (s *Source) equalColumn(w *Watch, c reference) *column {
	if c.of == w {
		return c.column
	}
	for i, position := range w.values {
		if value, isColumn := s.columnAt(position); isColumn && value == c && w.key[i].hasTextOf(c.column) {
			return w.key[i].column
		}
	}
	return nil
}

// hasTextOf reports whether it spells a value like another column that has an equal one.
func (c keyColumn) hasTextOf(other *column) bool {
	isPaddedAlike := c.folding == foldPadding && c.Storage.Declared == other.Storage.Declared && c.Storage.Declared != "bpchar"
	return c.folding == noFolding || isPaddedAlike
}

// hasFixedText reports whether its values have the same text in every session.
func (c *column) hasFixedText() bool {
	if c.IsEnum { // whose labels can be renamed
		return false
	}
	return slices.Contains([]string{"integer", "text", "uuid"}, c.family()) || c.IsLoose || c.Type == "bpchar" || c.Type == "numeric"
}

// UserSQL returns an expression for the only user whom a row can affect. That is empty if it can be anybody.
func (w *Watch) UserSQL(row string) string {
	if w.user == nil {
		return "''"
	}
	var parts []string
	for _, p := range w.user.parts {
		parts = append(parts, Literal(p.before), row+"."+pgx.Identifier{p.name}.Sanitize())
	}
	parts = append(parts, Literal(w.user.end))
	name := "concat(" + strings.Join(parts, ", ") + `) COLLATE "C"`
	if mayBeEmpty := placeholder.ReplaceAllString(w.user.text, "") == ""; mayBeEmpty {
		return "coalesce(nullif(" + name + ", ''), ' ')" // a row without a user affects nobody, rather than anybody
	}
	return name
}
