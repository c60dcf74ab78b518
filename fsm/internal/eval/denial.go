package eval

// A DenialReason says why a check was denied.
type DenialReason int

// These are the reasons. If several are true, the first is reported, except that the last three come right after Stopped.
const (
	NoSuchPermission DenialReason = iota
	Stopped                       // the principal or its actor
	ConditionNotMet               // a grant would give the permission with other values
	HoldsNothing                  // neither the principal nor one of its groups has a grant; those to everyone do not count
	HeldElsewhere                 // the subject has the permission on other resources
	NotHeld
	StoppedOnResource // on or above the resource, or on all links that lead to a grant
	RequirementNotMet // a grant gives the permission, but not one that it requires
	LinkLimited       // the limits of links keep every grant from the resource
)

// ReasonOf returns the reason for a denial of an existing permission to a subject that is not stopped.
func ReasonOf(unmetCondition, holdsNothing, heldElsewhere bool) DenialReason {
	switch {
	case unmetCondition:
		return ConditionNotMet
	case holdsNothing:
		return HoldsNothing
	case heldElsewhere:
		return HeldElsewhere
	}
	return NotHeld
}
