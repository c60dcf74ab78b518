// Package preview compares two versions of a project to find who gains and loses access, and finds the later writes that invalidate
// such a preview.
//
// It only reads, and apply never calls it, so its rules can change in any release.
package preview

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

// These types of lower layers are the input of a preview.
type (
	ID         = base.ID
	Scope      = base.Scope
	Budget     = project.Budget
	Grant      = project.Grant
	Permission = project.Permission
	Project    = project.Project
	Role       = project.Role
	Change     = journal.Change
	number     = packed.Number
)
