// Package policyshapes writes large policy files, each with many records of one kind.
package policyshapes

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// Empty is a file of every shape once all its records are dropped.
const Empty = owns + permissions + roles + "links: {}\nscopes: {}\nclosed: []\nstops: []\ndisplay_names: {}\n"

const (
	owns        = "owns: [permissions, roles, groups, /ws]\n"
	permissions = "permissions:\n  read:\n"
	roles       = "roles:\n  reader: [read]\n"
	base        = owns + permissions + roles
)

// A Shape is a kind of large file.
type Shape struct {
	Name string
	// OnlyTests means that the records are not stored in a project.
	OnlyTests bool
	// Text returns a file with about so many records.
	Text func(records int) string
}

// All are the shapes.
var All = []Shape{
	{Name: "grants", Text: func(n int) string { return base + grants(n) }},
	{Name: "permissions", Text: func(n int) string {
		return owns + roles + permissions + lines(n, func(i int) string { return fmt.Sprintf("  p%d:", i) })
	}},
	{Name: "requirements", Text: func(n int) string {
		return owns + roles + permissions + lines(n/2, func(i int) string { return fmt.Sprintf("  p%d: {requires: [read]}", i) })
	}},
	{Name: "roles", Text: func(n int) string {
		return base + lines(n, func(i int) string { return fmt.Sprintf("  r%d: [read]", i) })
	}},
	{Name: "groups", Text: func(n int) string {
		return base + "groups:\n" + lines(n/2, func(i int) string { return fmt.Sprintf("  g%d: [%s]", i, uuid(i)) })
	}},
	{Name: "members", Text: func(n int) string {
		return base + "groups:\n  all:\n" + lines(n, func(i int) string { return "    - " + uuid(i) })
	}},
	{Name: "scopes", Text: func(n int) string {
		return base + "scopes:\n" + lines(n/2, func(i int) string { return fmt.Sprintf("  /ws/%d: {roles: {own: [read]}, groups: {team: []}}", i) })
	}},
	{Name: "links", Text: func(n int) string {
		return base + "links:\n" + lines(n, func(i int) string { return fmt.Sprintf("  %s: /ws/%d/root", resource(i), i/perTenant) })
	}},
	{Name: "stops", Text: func(n int) string {
		return base + "stops:\n" + lines(n, func(i int) string { return fmt.Sprintf("  - {principal: %s, on: /ws/%d}", uuid(i), i) })
	}},
	{Name: "closed", Text: func(n int) string {
		return base + "closed:\n" + lines(n, func(i int) string { return "  - " + resource(i) })
	}},
	{Name: "names", Text: func(n int) string {
		return base + "display_names:\n" + lines(n, func(i int) string { return fmt.Sprintf("  %s: Document %d", resource(i), i) })
	}},
	{Name: "assertions", OnlyTests: true, Text: func(n int) string {
		return base + grants(n) + "tests:\n" + lines(n, func(i int) string { return "  - " + assertion(i) })
	}},
	{Name: "fixtures", OnlyTests: true, Text: func(n int) string {
		return base + grants(n) + "tests:\n" + lines(n, func(i int) string {
			return fmt.Sprintf("  - {given: {/doc/%d: {anna: reader}}, then: anna may read on /doc/%[1]d}", i)
		})
	}},
	{Name: "holders", OnlyTests: true, Text: func(n int) string {
		return base + grants(n) + "tests:\n" + lines(n/10, func(i int) string {
			return fmt.Sprintf("  - {exactly: [%s], may: read, on: %s}", uuid(i), resource(i))
		})
	}},
}

const perTenant = 10

func grants(n int) string {
	return "grants:\n" + lines(n, func(i int) string { return fmt.Sprintf("  %s: {%s: reader}", resource(i), uuid(i)) })
}

func assertion(i int) string { return uuid(i) + " may read on " + resource(i) }

func resource(i int) string { return fmt.Sprintf("/ws/%d/doc/%s", i/perTenant, uuid(-1-i)) }

func uuid(i int) string {
	b := sha256.Sum256(fmt.Append(nil, i))
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

func lines(n int, line func(i int) string) string {
	var text strings.Builder
	for i := range n {
		text.WriteString(line(i) + "\n")
	}
	return text.String()
}
