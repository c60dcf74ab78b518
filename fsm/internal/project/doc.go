// Package project has the stored data of organisations and their projects, the queries on it, and its snapshot and replica formats.
//
// A published [Project] or [Organisation] never changes. Commands change a [Draft] or an [OrganisationDraft], which copy on write.
//
// Package fsm has aliases for Project, Organisation and their records, so every exported method and field of those is public API. What
// only other layers of fsm need is a method of [View] or of a draft, or a package-level function. None of these has an alias.
package project

import "github.com/remit-io/remit/fsm/internal/base"

type (
	// An ID identifies a record.
	ID = base.ID
	// An Error is the reason why a command or a request was rejected.
	Error = base.Error
)
