package fsm

import "github.com/remit-io/remit/fsm/internal/project"

type (
	// A Deployment is a team's policy file and mapping, as far as a project must remember them.
	Deployment = project.Deployment
	// A DeploymentRecord is what a project knows of a deployment, beside its declarations.
	DeploymentRecord = project.DeploymentRecord
	// A FilesVersion is a version of a deployment's files.
	FilesVersion = project.FilesVersion
	// A Declaration is one thing that a deployment's files say.
	Declaration = project.Declaration
)

// DefaultDeployment is the name of a deployment whose files give it none.
const DefaultDeployment = project.DefaultDeployment

// MaxDeclarations limits those of one deployment.
const MaxDeclarations = project.MaxDeclarations

// These are the kinds of declarations that the state machine interprets.
const (
	DeclaredPermission   = project.DeclaredPermission
	DeclaredRole         = project.DeclaredRole
	DeclaredGroup        = project.DeclaredGroup
	DeclaredType         = project.DeclaredType
	DeclaredMapping      = project.DeclaredMapping
	DeclaredRequestValue = project.DeclaredRequestValue
	DeclaredEnforcement  = project.DeclaredEnforcement
	DeclaredReservation  = project.DeclaredReservation
	DeclaredLimitedLink  = project.DeclaredLimitedLink
)

// These are the parts that it interprets. Those that end in a space are followed by a name or a text.
const (
	PermissionPart      = project.PermissionPart
	IncludePart         = project.IncludePart
	ConditionPart       = project.ConditionPart
	RequirementPart     = project.RequirementPart
	TenantGrantablePart = project.TenantGrantablePart
	SensitivePart       = project.SensitivePart
	UsedPart            = project.UsedPart
	ReleasedPart        = project.ReleasedPart
)

// PartOfRequirement returns the part by which a permission declares a requirement.
func PartOfRequirement(alternatives []Alternative) string {
	return project.PartOfRequirement(alternatives)
}

// ValidateDeploymentName fails unless a deployment can have the name.
func ValidateDeploymentName(name string) *Error { return project.ValidateDeploymentName(name) }
