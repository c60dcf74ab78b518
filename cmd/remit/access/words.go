// Package access has the commands that grant and revoke, and that say who may do what, where and why.
package access

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// anyIfNone names the permission that a question is about.
func anyIfNone(permission string) string {
	if permission == "" {
		return "any permission"
	}
	return cli.Name(permission)
}

// what says what a grant gives.
func what(s *accessv1.Source) string {
	var all []string
	for i, role := range s.GetRoles() {
		text := "role " + cli.Name(role.GetName())
		if conditions := role.GetConditions(); len(conditions) > 0 {
			text += " if " + cli.Name(strings.Join(conditions, " and "))
		}
		if included := s.GetIncludedRoles(); i == 0 && len(included) > 0 {
			text += " (includes " + cli.NameList(cli.Names(included)) + ")"
		}
		all = append(all, text)
	}
	for _, permission := range s.GetPermissions() {
		all = append(all, permission.GetName())
	}
	return strings.Join(all, ", ")
}

// source says what a grant gives, on which resource and through which groups and links.
func source(c *api.Connection, s *accessv1.Source) string {
	text := what(s) + " on " + cli.Name(shown(c, s.GetResourceUri()))
	if s.GetEveryone() {
		text += " for everyone"
	}
	if len(s.GetGroups()) > 0 {
		text += " through " + cli.NameList(s.GetGroups())
	}
	return text + chain(s) + cli.AndUntil(s.GetUntil())
}

// chain names the links of a source, as " via /a -> /b -> /c": each resource inherits from the next, by a link or by its path.
func chain(s *accessv1.Source) string {
	var names []string
	for _, link := range s.GetLinks() {
		if link.GetParentUri() == "" {
			names = append(names, "(hidden)")
		} else {
			names = append(names, cli.Name(link.GetResourceUri()), cli.Name(link.GetParentUri()))
		}
	}
	if s.GetMoreLinks() {
		names = append(names, "…")
	}
	if len(names) == 0 {
		return ""
	}
	return " via " + strings.Join(slices.Compact(names), " -> ")
}

// isRedacted reports whether all sources of a holder are on linked resources that the caller cannot read.
func isRedacted(h *accessv1.Holder) bool { return len(h.GetSources()) == 0 && !h.GetMoreSources() }

// redactedAccess says what such a holder has.
func redactedAccess(h *accessv1.Holder) string {
	return "access to " + cli.Name(h.GetResourceUri()) + " through " + api.Unreadable
}

// through says which grants make somebody a holder.
func through(c *api.Connection, h *accessv1.Holder) string {
	var all []string
	for _, s := range h.GetSources() {
		if h.GetEveryone() { // which the row says
			s.Everyone = false
		}
		all = append(all, source(c, s))
	}
	if h.GetMoreSources() {
		all = append(all, "…")
	}
	return strings.Join(all, "; ")
}

// shown returns a resource as the user writes it.
func shown(c *api.Connection, uri string) string {
	if c.Admin {
		return api.BelowOrganisation(uri)
	}
	return uri
}
