package project

import (
	"slices"
	"strings"
)

// A Declaration is one thing that a deployment's files say. It names a record, or a part of one. The state machine interprets only the
// kinds and parts below, and keeps all others for the deployment's next plan.
type Declaration struct {
	Kind      string `msgpack:"kind"`
	Name      string `msgpack:"name,omitempty"`
	Part      string `msgpack:"part,omitempty"`
	Principal string `msgpack:"principal,omitempty"`
	Resource  string `msgpack:"resource,omitempty"`
	IsRole    bool   `msgpack:"is_role,omitempty"`
	// HoldersOf and UpTo are the pass and the role of a limited link.
	HoldersOf string `msgpack:"holders_of,omitempty"`
	UpTo      string `msgpack:"up_to,omitempty"`
}

// These kinds are stored. Of the first five, only one deployment can declare each name.
const (
	DeclaredPermission   = "permission"
	DeclaredRole         = "role"
	DeclaredGroup        = "group"
	DeclaredType         = "type"
	DeclaredMapping      = "mapping"
	DeclaredRequestValue = "request_value"
	DeclaredEnforcement  = "enforce_types"
	DeclaredReservation  = "reservation"
	DeclaredGrant        = "grant"
	DeclaredLimitedLink  = "limited_link"
)

// These parts are stored. Those that end in a space are followed by a name or a text.
const (
	PermissionPart  = "permission "
	IncludePart     = "role "
	ConditionPart   = "if "
	RequirementPart = "requires "
	SensitivePart   = "sensitive"
	// TenantGrantablePart is a part of a role.
	TenantGrantablePart = "tenant_grantable"
	// UsedPart says that the deployment refers to a definition that it does not declare.
	UsedPart = "used"
	// ReleasedPart lets anybody rename or split a definition that deployments only use.
	ReleasedPart = "released"
)

// IsExclusive reports whether only one deployment can have the declaration.
func (d Declaration) IsExclusive() bool {
	kinds := []string{DeclaredPermission, DeclaredRole, DeclaredGroup, DeclaredType, DeclaredMapping}
	return slices.Contains(kinds, d.Kind) && d == Declaration{Kind: d.Kind, Name: d.Name}
}

// With returns the declaration of a part of the record.
func (d Declaration) With(part string) Declaration {
	d.Part = part
	return d
}

// renamed returns a declaration as it is after a role or permission has got another name, if it gives or uses that. A restriction keeps
// the old name, and so stays in force as an operator's.
func (d Declaration) renamed(definition Declaration, to string) Declaration {
	isRole := definition.Kind == DeclaredRole
	prefix := PermissionPart
	if isRole {
		prefix = IncludePart
	}
	isGrant := d.Kind == DeclaredGrant && d.IsRole == isRole
	switch {
	case d.Name == definition.Name && (isGrant || d.Kind == definition.Kind):
		d.Name = to
	case d.Kind == DeclaredRole && d.Part == prefix+definition.Name:
		d.Part = prefix + to
	case d.Kind == DeclaredLimitedLink && isRole && d.UpTo == definition.Name:
		d.UpTo = to
	case d.Kind == DeclaredLimitedLink && !isRole && d.HoldersOf == definition.Name:
		d.HoldersOf = to
	}
	return d
}

const (
	fieldSeparator    = "\x00"
	declarationFields = 6
	limitFields       = 2 // which a key has only if one of them is set
	roleMark          = "r"
)

// Key sorts declarations, with the parts of a definition next to each other.
func (d Declaration) Key() string {
	mark := ""
	if d.IsRole {
		mark = roleMark
	}
	fields := []string{d.Kind, d.Name, d.Part, d.Principal, d.Resource, mark, d.HoldersOf, d.UpTo}
	return strings.Join(fields[:d.keyFields()], fieldSeparator)
}

func (d Declaration) keyFields() int {
	if d.HoldersOf == "" && d.UpTo == "" {
		return declarationFields
	}
	return declarationFields + limitFields
}

func (d Declaration) isValid() bool {
	key := d.Key()
	hasFields := strings.Count(key, fieldSeparator) == d.keyFields()-1
	return hasFields && len(key) <= MaxDeclarationBytes && d.Kind != ""
}

// declarationAt is the inverse of Key.
func declarationAt(key string) Declaration {
	fields := strings.Split(key, fieldSeparator)
	d := Declaration{Kind: fields[0], Name: fields[1], Part: fields[2], Principal: fields[3], Resource: fields[4], IsRole: fields[5] == roleMark}
	if len(fields) > declarationFields {
		d.HoldersOf = fields[6]
		d.UpTo = fields[7]
	}
	return d
}

// PartOfRequirement returns the part by which a permission declares a requirement. It does not depend on IDs, or on any order.
func PartOfRequirement(alternatives []Alternative) string {
	var texts []string
	for _, a := range alternatives {
		switch {
		case len(a.Conditions) > 0:
			conditions := slices.Compact(slices.Sorted(slices.Values(a.Conditions)))
			texts = append(texts, "("+strings.Join(conditions, " and ")+")")
		case a.On != "":
			texts = append(texts, a.Name+" on "+a.On)
		default:
			texts = append(texts, a.Name)
		}
	}
	slices.Sort(texts)
	return RequirementPart + strings.Join(slices.Compact(texts), " or ")
}
