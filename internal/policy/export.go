package policy

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

// An Export is a file of what a project has, with which remit apply makes it again elsewhere.
type Export struct {
	file
	members     map[string][]member               // by group
	storedLinks map[planner.Record]planner.Expiry // which come in two lists
	err         error                             // of reading the types
}

// NewExport returns a file of a whole project or, unless below is the root, of the grants on a resource and below it. Then it has only
// the roles and groups that are scoped there, and the other definitions that are needed, which it does not own.
func NewExport(below string) *Export {
	isWhole := below == "/"
	return &Export{members: map[string][]member{}, storedLinks: map[planner.Record]planner.Expiry{}, file: file{
		ownsPermissions: isWhole, ownsRoles: isWhole, ownsGroups: isWhole, ownsResources: []string{below},
		hasClosed: isWhole, // an empty list lets diff see what is closed later
	}}
}

// Add adds a page of an export with definitions.
func (e *Export) Add(page *changesv1.ExportResponse) {
	rules := map[string]*accessv1.UpdatePermissionRulesRequest{}
	for _, r := range page.GetDefinitions().GetPermissionRules() {
		rules[r.Permission] = r
	}
	for _, p := range page.GetDefinitions().GetPermissions() {
		requires, reserved := requirementsOf(rules[p.Name].GetAddRequirements()), rules[p.Name].GetReserved()
		e.permissions = append(e.permissions, permission{name{text: p.Name}, p.Description, p.GetSensitive(), requires, reserved, len(requires) > 0, reserved})
	}
	for _, r := range page.GetDefinitions().GetRoles() {
		e.addRole(r, "", nil)
	}
	for _, r := range page.GetDefinitions().GetConditionalRoles() {
		e.addRole(r.GetRole(), "", conditions.Unformat(r.Conditions))
	}
	for _, r := range page.GetDefinitions().GetScopedRoles() {
		e.addRole(r.GetRole(), r.Scope, conditions.Unformat(r.Conditions))
	}
	for _, g := range page.GetDefinitions().GetGroups() {
		e.addGroup(g, "")
	}
	for _, g := range page.GetDefinitions().GetScopedGroups() {
		e.addGroup(g.GetGroup(), g.Scope)
	}
	e.closed = append(e.closed, namesOf(page.GetDefinitions().GetClosedResources())...)
	for _, link := range slices.Concat(page.GetDefinitions().GetLinks(), page.GetDefinitions().GetLimitedLinks()) {
		r, v := planner.LinkOf(link)
		e.storedLinks[r] = v.Until
	}
	for _, r := range page.GetDefinitions().GetDisplayNames() {
		e.displayNames = append(e.displayNames, displayName{name{text: r.ResourceUri}, r.DisplayName})
	}
	for _, named := range page.GetDefinitions().GetPrincipalNames() {
		e.principalNames = append(e.principalNames, displayName{name{text: named.PrincipalId}, named.DisplayName})
	}
	if types := page.GetDefinitions().GetResourceTypes(); types != nil {
		e.types.enforced = new(types.GetEnforced())
		e.types.schema, e.err = schemaOf(types.GetResourceTypes())
	}
	for _, row := range page.GetRows() {
		until, holder := planner.ExpiryOf(row.Until).Time(), cli.HolderOf(row)
		if row.Group != "" {
			e.members[row.Group] = append(e.members[row.Group], member{name{text: row.PrincipalId}, until})
			continue
		}
		if row.GetStoppedOn() != "" {
			e.stops = append(e.stops, stop{name{text: holder}, name{text: row.GetStoppedOn()}, namesOf(row.Permissions)})
			continue
		}
		g := grant{principal: name{text: holder}, resource: name{text: row.ResourceUri}}
		for r := range planner.RecordsOf(row) {
			g.rights = append(g.rights, right{name{text: r.Name}, r.IsRole, until})
		}
		e.addGrant(g)
	}
}

func (e *Export) addRole(r *permissionsv1.CreateRoleRequest, scope string, conditions []string) {
	e.roles = append(e.roles, role{
		name: name{text: r.Name}, scope: scope, description: r.Description, permissions: namesOf(r.Permissions),
		includes: namesOf(r.GetIncludedRoles().GetRoles()), conditions: namesOf(conditions), tenantGrantable: r.GetTenantGrantable(),
	})
}

func (e *Export) addGroup(g *accessv1.CreateGroupRequest, scope string) {
	e.groups = append(e.groups, group{name: name{text: g.Name}, scope: scope, description: g.Description, hasMembers: true})
}

// Write writes the file, and returns what people should know about it. The same content is always the same text.
func (e *Export) Write(to io.Writer) (notes []string, err error) {
	if e.err != nil {
		return nil, e.err
	}
	slices.SortFunc(e.roles, func(a, b role) int { return strings.Compare(a.text, b.text) }) // those with conditions came by themselves
	slices.SortFunc(e.groups, func(a, b group) int { return strings.Compare(a.text, b.text) })
	for i, g := range e.groups {
		e.groups[i].members = e.members[g.text]
	}
	e.links = nil
	for _, r := range slices.SortedFunc(maps.Keys(e.storedLinks), planner.Record.Compare) {
		e.addLink(name{text: r.Resource}, parent{name{text: r.Name}, name{text: r.HoldersOf}, name{text: r.UpTo}, e.storedLinks[r].Time()})
	}
	if !e.ownsRoles {
		e.keepWhatIsUsed()
	}
	notes = append(e.leaveOutInherited(), e.typeNotes()...)
	for r, bypass := range IneffectiveLinks(e.types.schema, e.storedLinks) {
		if bypass.isPlainLink {
			continue
		}
		notes = append(notes, fmt.Sprintf("remit apply rejects the file until you correct what remit lint lists: the %s %s",
			subject(r), bypass.Problem))
		break
	}
	if keys := len(slices.DeleteFunc(e.Principals(), func(name string) bool { return !fsm.IsKeyPrincipal(name) })); keys > 0 {
		notes = append(notes, "the file refers to "+cli.Count(keys, "API key")+", which other organisations do not have")
	}
	slices.SortFunc(e.grants, grant.compare)
	for _, g := range e.grants {
		slices.SortFunc(g.rights, right.compare)
	}
	size, err := e.write(to)
	if size > maxFile {
		notes = append(notes, fmt.Sprintf("the file is %d MiB, which exceeds the %d MiB limit of remit apply: export it in parts with --on, or use --format csv and remit import",
			size>>20, maxFile>>20))
	}
	return notes, err
}

// typeNotes says what keeps other projects from accepting the file.
func (e *Export) typeNotes() (notes []string) {
	if e.types.enforces() {
		for _, misfit := range e.misfits(e.types.schema) {
			notes = append(notes, fmt.Sprintf("to copy the project, set enforce_types: false first, because stored data does not fit the types: %s",
				cli.InShellWords(e.types.schema.Explain(misfit).Error())))
			break
		}
	}
	defined := setOfNames(e.permissions)
	for _, t := range e.types.schema.Types() {
		if missing := slices.DeleteFunc(slices.Clone(t.Permissions), func(p string) bool { return defined[p] }); len(missing) > 0 {
			notes = append(notes, fmt.Sprintf("to copy the project, remove the permissions that do not exist from the type %s: %s", t.Name, cli.NameList(missing)))
		}
	}
	return notes
}

// compare sorts roles before permissions.
func (r right) compare(other right) int {
	switch {
	case r.isRole == other.isRole:
		return strings.Compare(r.text, other.text)
	case r.isRole:
		return -1
	}
	return 1
}

// keepWhatIsUsed drops the definitions that the file does not own, and that nothing in it needs.
func (e *Export) keepWhatIsUsed() {
	var usedGroups []string
	passes, limiting := limitsOf(e.links)
	permissions, usedRoles := setOfNames(passes), textsOf(limiting)
	for _, r := range e.roles {
		if r.scope != "" && e.owns(r.scope) {
			usedRoles = append(usedRoles, r.text)
		}
	}
	for _, g := range e.groups {
		if g.scope != "" && e.owns(g.scope) {
			usedGroups = append(usedGroups, g.text)
		}
	}
	for _, g := range e.grants {
		usedGroups = append(usedGroups, g.principal.text)
		for _, r := range g.rights {
			if r.isRole {
				usedRoles = append(usedRoles, r.text)
			} else {
				permissions[r.text] = true
			}
		}
	}
	roles := planner.SetOf(e.roleDefinitions().IncludedFirst(usedRoles))
	groups := planner.SetOf(planner.PostOrder(usedGroups, func(group string) []string { return textsOf(e.members[group]) }))
	e.roles = slices.DeleteFunc(e.roles, func(r role) bool { return !roles.Has(r.text) })
	e.groups = slices.DeleteFunc(e.groups, func(g group) bool { return !groups.Has(g.text) })
	for _, r := range e.roles {
		maps.Copy(permissions, setOfNames(r.permissions))
	}
	for _, s := range e.stops {
		maps.Copy(permissions, setOfNames(s.permissions))
	}
	needed := planner.SetOf(e.withRequired(&project{}, sorted(permissions)))
	e.permissions = slices.DeleteFunc(e.permissions, func(p permission) bool { return !needed.Has(p.text) })
}

// leaveOutInherited leaves out the permissions that roles also have from those that they include: a role that is made with both has
// them from these alone.
func (e *Export) leaveOutInherited() (notes []string) {
	inheritedBy := e.roleDefinitions().Inherited(textsOf(e.roles))
	for i, r := range e.roles {
		inherited := inheritedBy[r.text]
		e.roles[i].permissions = slices.DeleteFunc(r.permissions, func(p name) bool {
			if inherited.Has(p.text) {
				notes = append(notes, fmt.Sprintf("role %s has %s both directly and through an included role: the file keeps only the latter", cli.Name(r.text), cli.Name(p.text)))
			}
			return inherited.Has(p.text)
		})
	}
	return notes
}

// Principals returns those that have a grant, a membership or a stop in the file that was written, in order.
func (e *Export) Principals() []string {
	all := e.principals()
	for _, g := range e.groups {
		maps.Copy(all, setOfNames(g.members))
	}
	for _, s := range e.stops {
		all[s.principal.text] = true
	}
	return sorted(all)
}
