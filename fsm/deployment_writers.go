package fsm

import (
	"reflect"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/fsm/internal/schema"
)

// A definition that a deployment declares has that deployment as its writer. No other deployment can change it. Anybody else can take
// access away, by narrowing or deleting it, and can give back what the deployment declares, but no more. Each command checks before it
// changes anything.
//
// Whoever may update a deployment's record can pose as it. So this prevents mistakes, and is no privilege boundary.

// DeclaredRecordReason is the reason of the errors for a change that only a deployment may make.
const DeclaredRecordReason = "DECLARED_RECORD"

// A deployer is the deployment as which a transaction changes a project. The zero value stands for none.
type deployer struct {
	project ID
	name    string
}

// deploymentIn returns the name of the deployment that makes the current change, or nothing.
func (b *batch) deploymentIn(p *project.Draft) string {
	if b.deployer.project != p.ID {
		return ""
	}
	return b.deployer.name
}

func permissionDeclaration(name string) Declaration {
	return Declaration{Kind: DeclaredPermission, Name: name}
}

func roleDeclaration(name string) Declaration { return Declaration{Kind: DeclaredRole, Name: name} }

func describeDefinition(d Declaration) string {
	if d.Kind == DeclaredMapping {
		return project.TitleOfMapping(base.Excerpt(d.Name))
	}
	return "the " + d.Kind + ` "` + base.Excerpt(d.Name) + `"`
}

// limitingDeployment returns the one whose declarations limit a change by hand, or nil. It fails for a change by another deployment. A relay
// is exempt: while a role moves from the policy to the mapping, the deployment still declares it.
func (b *batch) limitingDeployment(p *project.Draft, definition Declaration) (*Deployment, *Error) {
	owner := p.DeploymentWith(definition)
	switch writer := b.deploymentIn(p); {
	case owner == nil || owner.Name == writer || b.mapping != "":
		return nil, nil
	case writer != "":
		return nil, base.DeclaredByOther.With(owner.Name, describeDefinition(definition))
	}
	return owner, nil
}

func errDeclared(owner *Deployment, definition Declaration, problem string) *Error {
	return base.DeclaredChange.With(owner.Name, describeDefinition(definition), problem)
}

// mayCreateDeclared keeps a definition that was deleted by hand from coming back without its restrictions.
func (b *batch) mayCreateDeclared(p *project.Draft, definition Declaration) *Error {
	owner, err := b.limitingDeployment(p, definition)
	if owner == nil {
		return err
	}
	return errDeclared(owner, definition, "nobody else can create it")
}

// mayDeleteDeclared keeps a deployment from deleting what another one declares or uses.
func (b *batch) mayDeleteDeclared(p *project.Draft, definition Declaration) *Error {
	writer := b.deploymentIn(p)
	if writer == "" {
		return nil
	}
	if _, err := b.limitingDeployment(p, definition); err != nil {
		return err
	}
	for _, d := range p.Deployments() {
		if d.Name != writer && d.Has(definition.With(UsedPart)) {
			return base.DeclaredInUse.With(d.Name, describeDefinition(definition))
		}
	}
	return nil
}

// mayRebindDeclared is for a rename or split. A file would go on to name the old one, and its roles would have what it does not list.
func mayRebindDeclared(p *project.Draft, old, next Declaration) *Error {
	for _, definition := range []Declaration{old, next} {
		if d := p.DeploymentWith(definition); d != nil {
			return base.DeclaredName.With(d.Name, describeDefinition(definition))
		}
	}
	if d := p.DeploymentWith(old.With(UsedPart)); d != nil && p.DeploymentWith(old.With(ReleasedPart)) == nil {
		return base.DeclaredName.With(d.Name, describeDefinition(old))
	}
	return nil
}

// mayStoreRole takes the old version of a role, which is nil for an undeletion, and the next one.
func (b *batch) mayStoreRole(p *project.Draft, old, role *Role) *Error {
	definition := roleDeclaration(role.Name)
	owner, err := b.limitingDeployment(p, definition)
	if owner == nil {
		return err
	}
	var had []string
	if old != nil {
		had = partsOfRole(p, old)
		slices.Sort(had)
	}
	for _, part := range partsOfRole(p, role) {
		if _, isKept := slices.BinarySearch(had, part); !isKept && !owner.Has(definition.With(part)) {
			return errDeclared(owner, definition, "it cannot get the "+part)
		}
	}
	becomesGrantable := role.TenantGrantable && (old == nil || !old.TenantGrantable)
	if becomesGrantable && !owner.Has(definition.With(TenantGrantablePart)) {
		return errDeclared(owner, definition, "it cannot become tenant-grantable")
	}
	conditions := project.ConditionTexts(role)
	if old != nil && project.ImpliesConditions(conditions, project.ConditionTexts(old)) {
		return nil
	}
	for _, declared := range owner.Parts(definition, ConditionPart) {
		if !project.ImpliesConditions(conditions, []string{declared}) {
			return errDeclared(owner, definition, "it must keep the condition "+declared)
		}
	}
	return nil
}

// partsOfRole returns those that give access.
func partsOfRole(p *project.Draft, role *Role) (all []string) {
	rule := project.RuleOf(role)
	for _, permission := range p.PermissionTable().Existing(rule.Permissions) {
		all = append(all, PermissionPart+permission.Name)
	}
	for _, included := range p.RoleTable().Existing(rule.Includes) {
		all = append(all, IncludePart+included.Name)
	}
	return all
}

// mayReturnToRoles fails if an undeletion would give a declared role a part that its deployment lacks.
func (b *batch) mayReturnToRoles(p *project.Draft, deleted number, part string) *Error {
	for _, d := range p.Deployments() {
		for _, name := range d.Names(DeclaredRole) {
			role, exists := p.RoleTable().Named(name)
			if !exists {
				continue
			}
			rule := project.RuleOf(role)
			hasDeleted := slices.Contains(rule.Permissions, deleted) || slices.Contains(rule.Includes, deleted)
			if definition := roleDeclaration(name); hasDeleted && !d.Has(definition.With(part)) {
				return errDeclared(d, definition, "it cannot get back the "+part)
			}
		}
	}
	return nil
}

// mayStorePermission takes the old version of a permission, which is nil for an undeletion, and the next one. The requirements are the next
// ones, and count only if the change lifts any.
func (b *batch) mayStorePermission(p *project.Draft, old, permission *Permission, lifts bool, requirements []RequiredPermission) *Error {
	definition := permissionDeclaration(permission.Name)
	owner, err := b.limitingDeployment(p, definition)
	if owner == nil {
		return err
	}
	if (old == nil || old.Sensitive) && !permission.Sensitive && owner.Has(definition.With(SensitivePart)) {
		return errDeclared(owner, definition, "it must stay sensitive")
	}
	if (old == nil || old.Reserved) && !permission.Reserved && owner.Has(Declaration{Kind: DeclaredReservation, Name: permission.Name}) {
		return errDeclared(owner, definition, "it must stay reserved")
	}
	if !lifts {
		return nil
	}
	var kept []string
	for _, r := range requirements {
		kept = append(kept, project.PartOfRequirement(r.Alternatives()))
	}
	for _, declared := range owner.Parts(definition, RequirementPart) {
		if !slices.Contains(kept, RequirementPart+declared) {
			return errDeclared(owner, definition, "it must keep requiring "+declared)
		}
	}
	return nil
}

// mayReplaceTypes fails unless the next types have those of all other deployments as they are. Their checks would fail otherwise.
func (b *batch) mayReplaceTypes(p *project.Draft, text string) *Error {
	if len(p.Deployments()) == 0 || len(text) > schema.MaxBytes {
		return nil
	}
	parsed, err := schema.Parse(text)
	if err != nil { // which the command reports
		return nil
	}
	next := typeParts(parsed)
	stored := typeParts(p.Schema())
	for _, d := range p.Deployments() {
		if d.Name == b.deploymentIn(p) {
			continue
		}
		for _, kind := range []string{DeclaredType, DeclaredRequestValue} {
			for _, name := range d.Names(kind) {
				definition := Declaration{Kind: kind, Name: name}
				if was, exists := stored[definition]; exists && !reflect.DeepEqual(was, next[definition]) {
					return errDeclared(d, definition, "nobody else can change or remove it")
				}
			}
		}
	}
	return nil
}

// typeParts returns the content of each type and request value.
func typeParts(s *Schema) map[Declaration]any {
	all := map[Declaration]any{}
	declared := s.Declarations()
	for _, t := range declared.Types {
		all[Declaration{Kind: DeclaredType, Name: t.Name}] = t
	}
	for name, kind := range declared.RequestValues {
		all[Declaration{Kind: DeclaredRequestValue, Name: name}] = kind
	}
	return all
}
