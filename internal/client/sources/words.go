// Package sources describes the grants that give a principal access, and reports those that remain after a revocation.
package sources

import (
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// Gives says what a grant gives.
func Gives(s *accessv1.Source) string {
	var all []string
	for i, role := range s.GetRoles() {
		text := "role " + cli.Name(role.GetName()) + ifMet(role.GetConditions())
		if included := s.GetIncludedRoles(); i == 0 && len(included) > 0 {
			text += " (includes " + cli.NameList(cli.Names(included)) + ")"
		}
		all = append(all, text)
	}
	for _, permission := range s.GetPermissions() {
		all = append(all, permission.GetName()+ifMet(permission.GetConditions())) // those of its requirements
	}
	return strings.Join(all, ", ")
}

func ifMet(conditions []string) string {
	if len(conditions) == 0 {
		return ""
	}
	return " if " + cli.Name(strings.Join(conditions, " and "))
}

// Describe says what a grant gives, on which resource and through which groups and links.
func Describe(c *api.Connection, s *accessv1.Source) string {
	text := Gives(s) + " on " + cli.Name(c.Shown(s.GetResourceUri()))
	if s.GetEveryone() {
		text += " for everyone"
	}
	if len(s.GetGroups()) > 0 {
		text += " through " + cli.NameList(s.GetGroups())
	}
	return text + Chain(s) + cli.AndUntil(s.GetUntil())
}

// Chain names the links of a source, as " via /a -> /b -(up to role viewer)-> /c": each resource inherits from the next, by a link or by
// its path.
func Chain(s *accessv1.Source) string {
	var chain, last string
	add := func(arrow, name string) {
		switch {
		case chain == "":
			chain = " via " + name
		case name != last:
			chain += arrow + name
		}
		last = name
	}
	const plainArrow = " -> "
	for _, link := range s.GetLinks() {
		if link.GetParentUri() == "" {
			add(plainArrow, "(hidden)")
			continue
		}
		add(plainArrow, cli.Name(link.GetResourceUri()))
		if api.HasLimits(link) {
			add(" -("+strings.TrimSpace(api.LinkLimits(link))+")-> ", cli.Name(link.GetParentUri()))
		} else {
			add(plainArrow, cli.Name(link.GetParentUri()))
		}
	}
	if s.GetMoreLinks() {
		add(plainArrow, "…")
	}
	return chain
}

// IsRedacted reports whether all sources of a holder are on linked resources that the caller cannot read.
func IsRedacted(h *accessv1.Holder) bool { return len(h.GetSources()) == 0 && !h.GetMoreSources() }

// Redacted says what such a holder has.
func Redacted(h *accessv1.Holder) string {
	return "access to " + cli.Name(h.GetResourceUri()) + " through " + api.Unreadable
}

// Through says which grants make somebody a holder.
func Through(c *api.Connection, h *accessv1.Holder) string {
	var all []string
	for _, s := range h.GetSources() {
		if h.GetEveryone() { // which the row says
			s.Everyone = false
		}
		all = append(all, Describe(c, s))
	}
	if h.GetMoreSources() {
		all = append(all, "…")
	}
	return strings.Join(all, "; ")
}
