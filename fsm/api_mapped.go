package fsm

import (
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
)

type (
	// A Mapping makes a project follow the tables of a database.
	Mapping = project.Mapping
	// A MappingRecord is what a project knows of a mapping.
	MappingRecord = project.MappingRecord
	// A MappingLag is the state of a mapping's lag bound.
	MappingLag = project.MappingLag
	// A MappedRecord identifies something that a row can yield.
	MappedRecord = mapped.Record
	// A MappedKind has the values of RecordType.
	MappedKind = mapped.Kind
	// OwnedPatterns match the records that a mapping's rules could yield.
	OwnedPatterns = mapped.Owned
	// A Redirect records that a command has taken a mapping's records elsewhere.
	Redirect = mapped.Redirect
	// A RedirectKind says which command has.
	RedirectKind = mapped.RedirectKind
	// Redirects are indexed by their sources and targets.
	Redirects = mapped.Redirects
	// A RedirectStep is a record that some redirects lead to, or come from.
	RedirectStep = mapped.Step
)

// These are the kinds of redirects.
const (
	RedirectOfRole       = mapped.RoleRenamed
	RedirectOfPermission = mapped.PermissionRenamed
	RedirectOfSplit      = mapped.PermissionSplit
	RedirectOfPrincipal  = mapped.PrincipalRenamed
	RedirectOfResource   = mapped.ResourceMoved
)

// These occur only in the patterns of a mapping.
const (
	MappedUnscopedRole = mapped.UnscopedRole
	MappedRolePart     = mapped.RolePart
	MappedTableClass   = mapped.TableClass
	MappedAnyName      = mapped.AnyName
)

// These limit a mapping's lag bound.
const (
	DefaultMaxLagSeconds = project.DefaultMaxLagSeconds
	MinMaxLagSeconds     = project.MinMaxLagSeconds
	MaxMaxLagSeconds     = project.MaxMaxLagSeconds
)

// DefaultMappingName stands for a project's only mapping, or for the one without a name.
const DefaultMappingName = project.DefaultMappingName

// MaxOwnedBytes limits the expression of a mapping's patterns.
const MaxOwnedBytes = mapped.MaxExpressionBytes

// MaxHandMade and MaxHandMadeBytes limit the hand-made records that a mapping leaves in place, and the sum of their fields' lengths.
const (
	MaxHandMade      = project.MaxHandMade
	MaxHandMadeBytes = project.MaxHandMadeBytes
)

// ParseOwnedPatterns takes the expression of a MappingRecord.
func ParseOwnedPatterns(expression string) (OwnedPatterns, error) {
	return mapped.ParseOwned(expression)
}

// ExpressionsOverlap reports whether some text matches two regular expressions in full. They must have no anchors or flags.
func ExpressionsOverlap(a, b string) bool { return mapped.Overlaps(a, b) }

// MaxMappingReportBytes limits what a relay reports.
const MaxMappingReportBytes = project.MaxMappingReportBytes

// MappingCursor returns the name of the cursor of a mapping, whose name can be empty.
func MappingCursor(name string) string {
	if name == "" {
		return project.MappingCursor
	}
	return project.MappingCursor + "-" + name
}

// MappedRecordsOf returns the records of a change that a row could yield.
func MappedRecordsOf(c *Change) (all []MappedRecord) {
	r := MappedRecord{Kind: MappedKind(c.Type), Principal: c.Grant.Principal, Resource: c.Grant.URI}
	switch c.Type {
	case TypeGrant, TypeResourceStop:
		if c.Type == TypeResourceStop && len(c.Grant.Permissions) == 0 {
			return []MappedRecord{r}
		}
		for _, permission := range c.Grant.Permissions {
			r.Name = permission.Name
			all = append(all, r)
		}
		for _, role := range c.Grant.Roles {
			r.Name = role.Name
			r.IsRole = true
			all = append(all, r)
		}
		return all
	case TypeRole, TypeGroup:
		return []MappedRecord{{Kind: r.Kind, Name: c.Name}}
	case TypeMembership:
		r.Name = c.Name
	case TypeLink:
		r.Name = c.Parent
		for _, pass := range c.Grant.Permissions {
			r.HoldersOf = pass.Name
		}
		for _, role := range c.Grant.Roles {
			r.UpTo = role.Name
		}
	case TypeDisplayName, TypePrincipalName, TypeResource, TypePrincipal:
	default:
		return nil
	}
	return []MappedRecord{r}
}
