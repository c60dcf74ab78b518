package transfer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/internal/format/zanzibar"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/owners"
	"github.com/remit-io/remit/server/lazyregexp"
)

const rolesHint = "--create-roles needs the columns role and permission, or a matrix with one of these words above its row labels\n" +
	"use --column to map a column with another name: --column permission=Feature"

// A roleSet collects the roles that a table defines.
type roleSet struct {
	known *names
	// axis is what the rows of a matrix are, and marks are its other columns. A list has none.
	axis  field
	marks []int
	// crossDenies says that x means no, since the matrix has check marks.
	crossDenies bool

	roles    map[string]map[string]bool
	labels   map[string]string // what the file calls a permission, by its name
	pairs    int
	unmarked []string // rows of a matrix whose role has no permissions
}

// rolesResult is what an import of roles came to, for programs.
type rolesResult struct {
	result
	DryRun      bool                `json:"dry_run,omitempty"`
	Roles       map[string][]string `json:"created_roles"`
	Permissions []string            `json:"created_permissions"`
}

// createRoles creates the roles of a table that the project lacks, and the permissions that they need.
func (o *options) createRoles(c *api.Connection, cmd *cobra.Command, client clients, path string, content []byte, s *source, w *writer) error {
	t, l, err := o.open(cmd, content)
	if err != nil {
		return err
	}
	set, err := newRoleSet(t, l, s.names)
	if err != nil {
		return err
	}
	if set.crossDenies {
		cmd.PrintErrln("note: the matrix has check marks, so x is read as no")
	}
	if err := o.eachRow(c, cmd, path, t, l, s, set.add); err != nil {
		return err
	}
	wanted, conflicts := set.missing()
	warnings := set.warnings(t.Columns, wanted)
	if s.names.failed != nil {
		return s.names.failed
	}
	tell(cmd, "", slices.Concat(warnings, conflicts)...)
	if len(conflicts) > 0 && !o.skipBad {
		return &cli.Failure{
			Message: "nothing changed: an import never changes an existing role",
			Hint:    "--skip-bad creates the other roles; remit role update and remit apply change existing ones",
		}
	}
	defined, err := policy.NewStore(path, wanted).Define(cmd.Context(), c, client.node)
	if err != nil {
		return err
	}
	if len(defined.Changed) > 0 {
		return &cli.Failure{Message: "nothing changed: one of these roles was created concurrently", Hint: "run the same command again"}
	}
	if err := owners.RequireNone(definedBy(defined.Calls), s.owners.Has); err != nil {
		return err
	}
	w.operation = operationOf(content, c.Project, "roles"+o.columns.given(), time.Now())
	if !o.dryRun {
		if err := w.define(cmd, defined.Calls); err != nil {
			return err
		}
		defer api.HintAtUndo(c, cmd, w.tokens...)
	}
	if err := o.reportRoles(c, cmd, w, s, set, wanted); err != nil || !o.exitCode || len(wanted.Roles) == 0 {
		return err
	}
	return cli.ErrDenied
}

func (o *options) reportRoles(c *api.Connection, cmd *cobra.Command, w *writer, s *source, set *roleSet, made *zanzibar.Rights) error {
	r := rolesResult{result: resultOf(w, s), DryRun: o.dryRun, Roles: map[string][]string{}, Permissions: append([]string{}, made.Permissions...)}
	r.Changed = len(made.Roles) + len(made.Permissions)
	verb := "created"
	if o.dryRun {
		verb = "would create"
	}
	lines := []string{fmt.Sprintf("%s %s and %s", verb, cli.Count(len(made.Roles), "role"), cli.Count(len(made.Permissions), "permission"))}
	if same := len(set.roles) - len(made.Roles); same > 0 {
		lines[0] += fmt.Sprintf("; left %s unchanged", cli.Count(same, "existing role"))
	}
	for _, role := range made.Roles {
		r.Roles[role.Name] = append([]string{}, role.Permissions...)
		if len(lines) <= maxShown {
			lines = append(lines, fmt.Sprintf("  %s: %s", cli.Name(role.Name), cmp.Or(someNames(role.Permissions), "no permissions")))
		}
	}
	if c.Output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), r)
	}
	if len(made.Roles) > maxShown {
		lines = append(lines, "  … -o json shows all")
	}
	return cli.WriteLines(cmd, lines)
}

// remarks are the columns of a matrix that describe its rows.
var remarks = []string{"", "description", "comment", "comments", "note", "notes", "category", "area", "module", "section", "id", "no"}

// newRoleSet tells a matrix from a list. It takes the columns of a matrix out of the layout, since their names say nothing about what they hold.
func newRoleSet(t *table.Table, l *layout, known *names) (*roleSet, error) {
	set := &roleSet{known: known, roles: map[string]map[string]bool{}, labels: map[string]string{}}
	if l.has(role) && l.has(permission) {
		for _, f := range []field{principal, resource, group, until, everyone} {
			if found := l.places[f]; len(found) > 0 {
				name := l.header[found[0]]
				hint := "ignore it with " + ignoring(name)
				if f == resource && l.templates[permission] == nil {
					hint = "make it part of the permission: --permission " + cli.ShellWord("{"+name+"}.{"+l.header[l.places[permission][0]]+"}")
				}
				return nil, &cli.Failure{Message: fmt.Sprintf("a role has no %s, but the table has the column %s", f.noun(), quoted(name)), Hint: hint}
			}
		}
		return set, nil
	}
	if set.axis = role; l.has(permission) {
		set.axis = permission
	}
	isRemark := func(place int) bool { return slices.Contains(remarks, plain(l.header[place])) }
	set.marks = slices.DeleteFunc(slices.Clone(l.others), isRemark)
	l.others = slices.DeleteFunc(l.others, func(place int) bool { return !isRemark(place) })
	if len(set.marks) == 0 {
		return nil, &cli.Failure{Message: fmt.Sprintf("the table has only a %s column", set.axis), Hint: rolesHint}
	}
	has := func(marks ...string) bool {
		return slices.ContainsFunc(t.Rows, func(row table.Row) bool {
			return row.Problem == "" && slices.ContainsFunc(set.marks, func(place int) bool { return slices.Contains(marks, row.Cells[place]) })
		})
	}
	set.crossDenies = has("✓", "✔", "✔️", "☑", "✅") && has("x", "X")
	return set, nil
}

// add adds what a row says, unless it has causes to be wrong.
func (set *roleSet) add(r *reader, row table.Row) (causes []string, err error) {
	var roles, permissions []string
	if set.axis != role {
		permissions, causes = r.labels(row, permission, set.axis == "")
	}
	if set.axis != permission {
		var wrong []string
		roles, wrong = r.labels(row, role, set.axis == "")
		causes = append(causes, wrong...)
	}
	marked, wrong := set.marked(r.header, row)
	switch causes = append(causes, wrong...); set.axis {
	case role:
		permissions = marked
	case permission:
		roles = marked
	}
	switch {
	case len(causes) > 0:
		return causes, nil
	case set.axis != "" && len(marked) == 0: // such as the title of a section
		set.unmarked = append(set.unmarked, roles...)
		return nil, nil
	case len(roles) == 0:
		return []string{"the role is missing"}, nil
	case len(permissions) == 0:
		return []string{"the permission is missing"}, nil
	}
	for i := range roles {
		if name := set.known.lookUp(roles[i], role); name != "" {
			roles[i] = name
		} else if err := fsm.ValidateRoleName(roles[i], fsm.MaxLevel); err != nil {
			causes = append(causes, err.Message)
		}
	}
	for i := range permissions {
		var cause string
		if permissions[i], cause = set.permissionName(permissions[i]); cause != "" {
			causes = append(causes, cause)
		}
	}
	if set.pairs += len(roles) * len(permissions); set.pairs > maxEntries {
		return nil, fmt.Errorf("the roles in the table have more than %d permissions in total: split it into several files", maxEntries)
	}
	if len(causes) > 0 {
		return causes[:min(len(causes), maxPlaces)], nil
	}
	for _, name := range roles {
		if set.roles[name] == nil {
			set.roles[name] = map[string]bool{}
		}
		for _, p := range permissions {
			set.roles[name][p] = true
		}
	}
	return nil, nil
}

// labels returns the roles or permissions of a row. They need not exist, so in a list every separator counts.
func (r *reader) labels(row table.Row, f field, isList bool) (all []string, causes []string) {
	return r.values(row, f, func(cell string) ([]string, string) {
		if !isList || r.split == noSplit || r.names.exists(cell, f) {
			return []string{cell}, ""
		}
		items := splitAt(cell, ",;|\n"+r.split)
		if words := strings.Fields(cell); f == permission && len(items) == 1 && every(words, func(word string) bool { return strings.ContainsAny(word, ".:") }) {
			return words, "" // OAuth scopes
		}
		return items, ""
	})
}

// marked returns the columns of a matrix that say yes in a row.
func (set *roleSet) marked(header []string, row table.Row) (names, causes []string) {
	for _, place := range set.marks {
		switch cell := row.Cells[place]; {
		case row.Unreadable[place] != "":
			causes = append(causes, fmt.Sprintf("the column %s %s", quoted(header[place]), row.Unreadable[place]))
		case cell == "", isOneOf(cell, noWords, denyWords, emptyWords), set.crossDenies && strings.EqualFold(cell, "x"):
		case isOneOf(cell, yesWords, allowWords):
			names = append(names, header[place])
		default:
			causes = append(causes, fmt.Sprintf("the column %s contains %s, which is neither yes nor no: use x or an empty cell, or use %s",
				quoted(header[place]), quoted(cell), ignoring(header[place])))
		}
	}
	return names, causes[:min(len(causes), maxPlaces)]
}

var (
	// inWords matches a permission that is described and not named, such as "View reports (own)".
	inWords  = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._:/(),'&-]* [A-Za-z0-9 ._:/(),'&-]+$`)
	notAName = lazyregexp.New(`[^a-z0-9._:-]+`)
)

// nameFromWords returns a name such as view_reports for a permission in words. Other texts stay as they are.
func nameFromWords(label string) string {
	if !strings.Contains(label, " ") || !inWords.MatchString(label) {
		return label
	}
	return strings.Trim(notAName.ReplaceAllString(strings.ToLower(label), "_"), "_")
}

// permissionName returns the name of the permission with a label.
func (set *roleSet) permissionName(label string) (name, cause string) {
	name = nameFromWords(label)
	if known := set.known.lookUp(name, permission); known != "" {
		name = known
	} else if err := fsm.ValidatePermissionName(name); err != nil {
		return "", err.Message
	}
	if other, ok := set.labels[name]; ok && !strings.EqualFold(other, label) && (inWords.MatchString(other) || inWords.MatchString(label)) {
		return "", fmt.Sprintf("%s and %s would both become the permission %s: rename one", quoted(other), quoted(label), name)
	}
	set.labels[name] = label
	return name, ""
}

// missing returns the roles that the project lacks, with the permissions that it lacks for them, and how existing roles differ from the table.
func (set *roleSet) missing() (wanted *zanzibar.Rights, conflicts []string) {
	wanted = &zanzibar.Rights{}
	needed := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(set.roles)) {
		permissions := slices.Sorted(maps.Keys(set.roles[name]))
		if !set.known.exists(name, role) {
			wanted.Roles = append(wanted.Roles, zanzibar.Role{Name: name, Permissions: permissions})
			maps.Copy(needed, set.roles[name])
			continue
		}
		has := planner.SetOf(set.known.holds(name))
		var differences []string
		if lacks := planner.Set(permissions).Minus(has); len(lacks) > 0 {
			differences = append(differences, "lacks "+someNames(lacks))
		}
		if more := has.Minus(permissions); len(more) > 0 {
			differences = append(differences, "also has "+someNames(more))
		}
		if len(differences) > 0 {
			conflicts = append(conflicts, fmt.Sprintf("role %s already exists and differs from the table: it %s", cli.Name(name), strings.Join(differences, ", and ")))
		}
	}
	wanted.Permissions = slices.DeleteFunc(slices.Sorted(maps.Keys(needed)), func(p string) bool { return set.known.exists(p, permission) })
	return wanted, conflicts
}

// warnings names what the user may not expect: new names that are much like existing ones, roles that are left out, and names made from words.
func (set *roleSet) warnings(header []string, wanted *zanzibar.Rights) (lines []string) {
	compare := func(name string, f field) {
		if len(lines) == maxPlaces {
			return
		}
		if near := set.known.of[f].Nearest(name); near != "" {
			lines = append(lines, fmt.Sprintf("warning: %s %s is new, and looks like %s, which already exists", f, cli.Apart(name, near), cli.Apart(near, name)))
		}
	}
	for _, r := range wanted.Roles {
		compare(r.Name, role)
	}
	for _, p := range wanted.Permissions {
		compare(p, permission)
	}
	if i := slices.IndexFunc(wanted.Roles, func(r zanzibar.Role) bool { return api.ScopeInName(r.Name) != catalogue.Unscoped }); i >= 0 {
		if name := wanted.Roles[i].Name; !set.known.hasScopes(api.ScopeInName(name)) {
			lines = append(lines, unscopedWarning(name, role))
		}
	}
	for _, place := range set.marks {
		if name := header[place]; set.axis == permission && set.roles[cmp.Or(set.known.lookUp(name, role), name)] == nil {
			set.unmarked = append(set.unmarked, name)
		}
	}
	if len(set.unmarked) > 0 {
		lines = append(lines, "note: skipped because no permission is marked: "+someNames(set.unmarked))
	}
	if i := slices.IndexFunc(wanted.Permissions, func(p string) bool { return set.labels[p] != p }); i >= 0 {
		name := wanted.Permissions[i]
		lines = append(lines, fmt.Sprintf("note: permission names cannot contain spaces, so %s becomes %s, and so on", quoted(set.labels[name]), name))
	}
	return lines
}
