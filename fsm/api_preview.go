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
)

// EffectOf returns the effect of changes that led from one version of a project to another.
func EffectOf(before, after *Project, changes []Change) *Effect {
	return preview.EffectOf(before, after, changes)
}
