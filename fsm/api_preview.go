package fsm

import "github.com/remit-io/remit/fsm/internal/preview"

// This file exports the public part of internal/preview, which has the full documentation.

type (
	// A Difference is a permission that a principal gains or loses on a resource and below it.
	Difference = preview.Difference
	// An Effect is how some changes alter access in a project.
	Effect = preview.Effect
	// An Impact has the differences of one principal.
	Impact = preview.Impact
	// A Direction says which way changes can alter access.
	Direction = preview.Direction
	// A RoleDifference is a permission that one role gains or loses, or that a number of roles do.
	RoleDifference = preview.RoleDifference
)

// DirectionOf returns the direction of changes that led from one version of an organisation to another. It does not cover what a moved
// resource inherits.
func DirectionOf(before, after *Organisation, changes []Change, budget *Budget) Direction {
	return preview.DirectionOf(before, after, changes, budget)
}

// DirectionOfAction returns the direction of an action on any record of a type. An unknown type can go either way.
func DirectionOfAction(t RecordType, a Action) Direction { return preview.DirectionOfAction(t, a) }

// RoleDifferences returns what the visible roles gain and lose by changes that led from one version of a project to another.
func RoleDifferences(before, after *Project, changes []Change, isVisible func(*Role) bool) (all []RoleDifference, isComplete bool) {
	return preview.RoleDifferences(before, after, changes, isVisible)
}

// EffectOf returns the effect of changes that led from one version of a project to another.
func EffectOf(before, after *Project, changes []Change) *Effect {
	return preview.EffectOf(before, after, changes)
}
