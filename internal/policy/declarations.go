package policy

import (
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/conditions"
)

// A Declaration is one thing that a deployment has put into a project, and that a later one may therefore remove.
type Declaration struct {
	planner.Record
	// Part is a permission, included role or condition of a role, after one of the prefixes below, or a limit. For what the planner has no
	// record of, it is one of kindsWithoutRecord, and only the name is set beside it.
	Part string
}

// These are stored.
const (
	permissionPart = fsm.PermissionPart
	includePart    = fsm.IncludePart
	conditionPart  = fsm.ConditionPart
	expiryPart     = "until "
	sensitivePart  = fsm.SensitivePart
	// operatorsPart precedes the part of a restriction that an operator had placed before the file had it.
	operatorsPart = "operator's "
	// pathKind is that of a pattern on which a mapping has records.
	pathKind = "path"
	// mappedLinkPart marks the pattern of the links that a rule of a mapping yields.
	mappedLinkPart = "mapped"
)

var kindsWithoutRecord = []string{fsm.DeclaredType, fsm.DeclaredRequestValue, fsm.DeclaredEnforcement, fsm.DeclaredMapping, pathKind}

var enforcementDeclaration = Declaration{Part: fsm.DeclaredEnforcement}

// TypeDeclaration returns that of a resource type.
func TypeDeclaration(name string) Declaration {
	return Declaration{planner.Record{Name: name}, fsm.DeclaredType}
}

func requestValueDeclaration(name string) Declaration {
	return Declaration{planner.Record{Name: name}, fsm.DeclaredRequestValue}
}

// MappingDeclaration says that a mapping was deployed with the policy.
func MappingDeclaration(name string) Declaration {
	return Declaration{planner.Record{Name: name}, fsm.DeclaredMapping}
}

// UseOfPath says that a deployment's mapping needs a pattern to fit the resource types.
func UseOfPath(pattern string) Declaration {
	return Declaration{planner.Record{Name: pattern}, pathKind}
}

// UseOfLink says that a deployment's mapping yields the links of a pattern, whose restrictions the types of other teams must not bypass.
func UseOfLink(pattern planner.Record) Declaration { return Declaration{pattern, mappedLinkPart} }

// UseOf says that a deployment refers to a permission, role or group that it does not declare.
func UseOf(definition planner.Record) Declaration { return Declaration{definition, fsm.UsedPart} }

// Stored returns it as a node has it.
func (d Declaration) Stored() fsm.Declaration {
	if slices.Contains(kindsWithoutRecord, d.Part) {
		return fsm.Declaration{Kind: d.Part, Name: d.Name}
	}
	return fsm.Declaration{
		Kind: storedKind(d.Record), Name: d.Name, Part: d.Part, Principal: d.Principal, Resource: d.Resource, IsRole: d.IsRole,
		HoldersOf: d.HoldersOf, UpTo: d.UpTo,
	}
}

func storedKind(r planner.Record) string {
	if r.HasLimits() {
		return fsm.DeclaredLimitedLink
	}
	return r.Kind.String()
}

// declarationOf is the inverse of Stored. It does not know the kinds of later releases, which this one cannot remove.
func declarationOf(stored fsm.Declaration) (_ Declaration, isKnown bool) {
	if slices.Contains(kindsWithoutRecord, stored.Kind) {
		return Declaration{planner.Record{Name: stored.Name}, stored.Kind}, true
	}
	for kind := range planner.Kinds {
		r := planner.Record{Kind: kind, IsRole: stored.IsRole, Principal: stored.Principal, Resource: stored.Resource, Name: stored.Name}
		if kind == planner.Link {
			r.HoldersOf, r.UpTo = stored.HoldersOf, stored.UpTo
		}
		if storedKind(r) == stored.Kind {
			if kind == planner.Requirement {
				r.Principal = conditions.Requoted(r.Principal)
			}
			return Declaration{r, stored.Part}, true
		}
	}
	return Declaration{}, false
}

// String names it in a sentence, without its part.
func (d Declaration) String() string {
	switch d.Part {
	case fsm.DeclaredType:
		return "type " + cli.Name(d.Name)
	case fsm.DeclaredRequestValue:
		return "request value " + cli.Name(d.Name)
	case pathKind:
		return "the mapped path " + cli.Name(d.Name)
	case fsm.DeclaredEnforcement:
		return "enforce_types: true"
	case fsm.DeclaredMapping:
		if d.Name == "" {
			return "the mapping"
		}
		return "the mapping " + cli.Name(d.Name)
	}
	return subject(d.Record)
}

// BelongsTo reports whether it is that of a definition, a type or a mapping, or one of its parts and rules. A mark is not, so that it lasts
// until the definition is declared again.
func (d Declaration) BelongsTo(whole Declaration) bool {
	isMark := d.Part == fsm.UsedPart || strings.HasPrefix(d.Part, operatorsPart)
	if d == whole || whole.Part != "" || d.Name != whole.Name || isMark {
		return d == whole
	}
	switch d.Kind {
	case planner.Requirement, planner.Reserved:
		return whole.Kind == planner.Permission
	case planner.Membership:
		return whole.Kind == planner.Group
	}
	return d.Record == whole.Record
}

// Declarations are those of a deployment. They are nil before the first.
type Declarations map[Declaration]bool

// Union returns both.
func (all Declarations) Union(other Declarations) Declarations {
	both := Declarations{}
	maps.Copy(both, all)
	maps.Copy(both, other)
	return both
}

// Equal tells no declarations from no deployment.
func (all Declarations) Equal(other Declarations) bool {
	return (all == nil) == (other == nil) && maps.Equal(all, other)
}

// IsUnrelatedTo reports whether both have definitions, but none in common. If one has none, it compares the other records, which two
// applications can share.
func (all Declarations) IsUnrelatedTo(other Declarations) bool {
	isDefinition := func(d Declaration) bool { return d.Part == "" && d.Stored().IsExclusive() }
	isRecord := func(d Declaration) bool { return d.Part == "" }
	for _, counts := range []func(Declaration) bool{isDefinition, isRecord} {
		isShared := func(d Declaration) bool { return counts(d) && other[d] }
		if all.hasAny(counts) && other.hasAny(counts) {
			return !all.hasAny(isShared)
		}
	}
	return false
}

func (all Declarations) hasAny(matches func(Declaration) bool) bool {
	for d := range all {
		if matches(d) {
			return true
		}
	}
	return false
}

// Without returns those that the others lack.
func (all Declarations) Without(others Declarations) (rest []Declaration) {
	for d := range all {
		if !others[d] {
			rest = append(rest, d)
		}
	}
	return rest
}

// operatorsMark says that a restriction was an operator's first. Nobody can lift it while the file has it, and no rollback does.
func (d Declaration) operatorsMark() Declaration {
	return Declaration{d.Record, operatorsPart + d.Part}
}

// Removable returns those that a later version of the files can remove.
func (all Declarations) Removable() Declarations {
	removable := maps.Clone(all)
	for d := range all {
		if part, isMark := strings.CutPrefix(d.Part, operatorsPart); isMark {
			delete(removable, Declaration{d.Record, part})
		}
	}
	return removable
}

// Mappings returns the names of the declared ones.
func (all Declarations) Mappings() (names []string) {
	for d := range all {
		if d.Part == fsm.DeclaredMapping {
			names = append(names, d.Name)
		}
	}
	return names
}

// listsOf returns the lists of a role by their prefix.
func listsOf(role *planner.Definition) map[string]*planner.Set {
	return map[string]*planner.Set{permissionPart: &role.Permissions, includePart: &role.Includes, conditionPart: &role.Conditions}
}

// PartsOf returns those of a role.
func PartsOf(role planner.Record, definition *planner.Definition) (all []Declaration) {
	for prefix, list := range listsOf(definition) {
		for _, text := range *list {
			all = append(all, Declaration{role, prefix + text})
		}
	}
	if definition.TenantGrantable {
		all = append(all, Declaration{role, fsm.TenantGrantablePart})
	}
	return all
}

// Names returns the permission or the role that a part of a role names.
func (d Declaration) Names() (_ planner.Record, namesOne bool) {
	if name, isPermission := strings.CutPrefix(d.Part, permissionPart); isPermission {
		return planner.Record{Kind: planner.Permission, Name: name}, true
	}
	name, isRole := strings.CutPrefix(d.Part, includePart)
	return planner.Record{Kind: planner.Role, Name: name}, isRole
}

// limitOf returns the part for a record's expiry, or for a permission's being sensitive.
func limitOf(r planner.Record, v planner.Value) (_ Declaration, hasOne bool) {
	if r.Kind == planner.Permission {
		return Declaration{r, sensitivePart}, v.Definition.Sensitive
	}
	if v.Until == planner.Never {
		return Declaration{}, false
	}
	return Declaration{r, expiryPart + v.Until.String()}, true
}

// declarationsOf returns all that a state has.
func declarationsOf(s planner.State) Declarations {
	all := Declarations{}
	for r, v := range s.Records {
		all[Declaration{Record: r}] = true
		if limit, hasLimit := limitOf(r, v); hasLimit {
			all[limit] = true
		}
		if r.Kind == planner.Requirement {
			all[requirementPartOf(r)] = true
		}
		if r.Kind != planner.Role {
			continue
		}
		for _, part := range PartsOf(r, v.Definition) {
			all[part] = true
		}
	}
	for resource := range s.Names {
		all[Declaration{Record: planner.Record{Kind: planner.DisplayName, Resource: resource}}] = true
	}
	for principal := range s.PrincipalNames {
		all[Declaration{Record: planner.NameOf(principal)}] = true
	}
	return all
}

// requirementPartOf returns a requirement in the form that a node can compare with a stored one.
func requirementPartOf(r planner.Record) Declaration {
	alternatives, _ := conditions.RequirementOf(r.Requirement()) // the reader or a node has accepted it
	return Declaration{planner.Record{Kind: planner.Permission, Name: r.Name}, fsm.PartOfRequirement(alternatives)}
}

// isRestriction is true of what an operator may have added to take access away.
func (d Declaration) isRestriction() bool {
	isLimit := d.Part == sensitivePart || strings.HasPrefix(d.Part, expiryPart)
	return isLimit || strings.HasPrefix(d.Part, conditionPart) || d.Part == "" && d.Kind.IsRestriction()
}

// fileWith returns a file that names some records, so that a looker reads them.
func fileWith(records []planner.Record) *file {
	f := newFile("")
	hasGroup := map[string]bool{}
	for _, r := range records {
		named, principal, resource := name{text: r.Name}, name{text: r.Principal}, name{text: r.Resource}
		if r.Resource != "" && r.Kind != planner.Requirement {
			f.ownsExactly[r.Resource] = true
		}
		switch r.Kind {
		case planner.Permission, planner.Requirement, planner.Reserved:
			f.permissions = append(f.permissions, permission{name: named})
		case planner.Role:
			f.roles = append(f.roles, role{name: named})
		case planner.Group, planner.Membership:
			if !hasGroup[r.Name] {
				hasGroup[r.Name] = true
				f.groups = append(f.groups, group{name: named, hasMembers: true})
			}
		case planner.Grant:
			f.addGrant(grant{principal: principal, resource: resource})
		case planner.Closed:
			f.hasClosed = true
			f.closed = append(f.closed, resource)
		case planner.StoppedOn:
			f.hasStops = true
			f.stops = append(f.stops, stop{principal: principal, resource: resource})
		case planner.Link:
			f.hasLinks = true
			f.links = append(f.links, linked{name: resource})
		case planner.DisplayName:
			f.hasDisplayNames = true
			f.displayNames = append(f.displayNames, displayName{of: resource})
		case planner.PrincipalName:
			f.hasPrincipalNames = true
			f.principalNames = append(f.principalNames, displayName{of: principal})
		}
	}
	return f
}
