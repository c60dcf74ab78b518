// Package journal defines the entries of the history: the changes of a command, their encoding, and the index for searching them.
// Package history stores the encoded entries.
//
// The encoding is frozen. The index is derived from the entries and never read by apply, so it can change in any release.
package journal

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// These types of lower layers are part of a change.
type (
	ID         = base.ID
	Scope      = base.Scope
	Content    = project.Content
	Grant      = project.Grant
	Permission = project.Permission
	Role       = project.Role
)
