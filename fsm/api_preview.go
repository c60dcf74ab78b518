package fsm

import "github.com/remit-io/remit/fsm/internal/preview"

// This file exports the public part of internal/preview, which has the full documentation.

type (
	// A Difference is what a principal gains or loses by a change: a permission on a resource and below it, as far as it did not have
	// it there before, or has it there no more.
	Difference = preview.Difference
	// An Effect is the difference that changes make to who has what in a project.
	Effect = preview.Effect
	// An Impact is what changes mean for one principal.
	Impact = preview.Impact
)

// EffectOf returns the effect of changes that led from one version of a project to another.
func EffectOf(before, after *Project, changes []Change) *Effect {
	return preview.EffectOf(before, after, changes)
}
