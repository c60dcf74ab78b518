package mapping

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/lazyregexp"
)

// listRace describes how a list can miss the rule's restriction, or returns "".
//
// A list filter excludes the restricted resources that remit knows, by their IDs. If a row is committed with its restriction after the
// filter was made, the query selects it. No wait can prevent that.
func (c ruleCheck) listRace() string {
	i := slices.IndexFunc(c.rule.templates[resourceSlot], c.restrictsRows)
	if i < 0 || c.rule.IsSafeInLists {
		return ""
	}
	remedy := "grant on a separate parent and link only the other rows to it (if: not private), " +
		"or let the permission require a condition on the row's column (private = false)"
	if c.rule.has(principalSlot) {
		remedy = "let the permission require a condition on the row's column (blocked is not principal), " +
			"or grant on each row only to those who may see it"
	}
	return fmt.Sprintf("comes too late for lists: a new %s is listed despite it if the row is committed between the filter and the query. "+
		"Replace the rule: %s. If its rows are never listed, or never restricted from their first commit, add safe_in_lists: true to it instead",
		c.rule.templates[resourceSlot][i].text, remedy)
}

// testsPresence matches a condition that only skips the rows without a parent.
var testsPresence = lazyregexp.New(`(?i)^\s*[\w."]+_?id"?\s+is\s+not\s+null\s*$`)

// bypassedLink describes a conditional link that hides no row, or returns "". That is what replacing a close leaves if the grants stay above
// the rows.
func (c ruleCheck) bypassedLink() string {
	if c.rule.kind != planner.Link || c.rule.If == "" || testsPresence.MatchString(c.rule.If) {
		return ""
	}
	problem := c.grantsAboveLink()
	if problem == "" || c.rule.has(permissionSlot) { // bypassedPass reports that
		return ""
	}
	return problem + ". If the link is not meant to hide rows, " +
		"replace its if by an expression under let that is NULL for the rows without a link"
}

// grantsAboveLink describes grants that reach a link's child by path, while none needs the link. Otherwise it returns "".
func (c ruleCheck) grantsAboveLink() string {
	child := c.rule.templates[resourceSlot][0]
	parents := c.rule.templates[parentSlot]
	parent := parents[len(parents)-1] // the root, in a tree
	isParent := func(t *template) bool { return shapeOf(t) == shapeOf(parent) }
	isAboveBoth := func(t *template) bool {
		prefix := strings.TrimSuffix(shapeOf(t), "/") + "/"
		return strings.HasPrefix(shapeOf(child), prefix) && strings.HasPrefix(shapeOf(parent), prefix)
	}
	grants := c.source.mapping.templatesOf(planner.Grant, resourceSlot)
	links := c.source.mapping.templatesOf(planner.Link, resourceSlot)
	above := slices.IndexFunc(grants, isAboveBoth)
	if above < 0 || slices.ContainsFunc(slices.Concat(grants, links), isParent) {
		return ""
	}
	return fmt.Sprintf("hides nothing, because the grants on %s reach every %s, linked or not: to keep rows private, grant on %s instead",
		grants[above].text, child.text, parent.text)
}

// restrictsRows reports whether the rule restricts a resource that can be created together with its restriction. A stop in a whole tenant,
// such as a suspension, and a restriction of a fixed path, such as ./billing, concern what existed before.
func (c ruleCheck) restrictsRows(t *template) bool {
	if !c.rule.kind.IsRestriction() || len(t.parts) == 0 {
		return false
	}
	if strings.Contains(t.text, ":path}") {
		return true
	}
	path := shapeOf(t)
	tenant := c.source.mapping.TenantAt(path)
	if c.source.mapping.TenantPattern == "" && c.rule.kind == planner.StoppedOn && !c.namesOwnRow(t) {
		tenant = c.source.mapping.impliedTenant(path)
	}
	if path == tenant {
		return c.rule.kind == planner.Closed
	}
	return strings.Contains(strings.TrimPrefix(path, tenant), anyColumn)
}

const anyColumn = "{}"

// shapeOf returns a template's text without the names of its columns.
func shapeOf(t *template) string { return placeholder.ReplaceAllString(t.text, anyColumn) }

// namesOwnRow reports whether a template has the whole key of the rule's table.
func (c ruleCheck) namesOwnRow(t *template) bool {
	return !slices.ContainsFunc(c.source.Key, func(name string) bool { return !t.hasPlaceholder(name) })
}

// impliedTenant returns what serves as the tenant of a path in a mapping that declares none: the path up to its first column, if rules
// grant within that, and none grants above it. Otherwise it returns "".
func (m *Mapping) impliedTenant(path string) string {
	before, _, _ := strings.Cut(path, anyColumn)
	tenant := before + anyColumn
	isInside := func(t *template) bool { return strings.HasPrefix(shapeOf(t), tenant) }
	isAbove := func(t *template) bool {
		fixed, _, _ := strings.Cut(t.text, "*")
		return strings.HasPrefix(before, fixed)
	}
	grants := m.templatesOf(planner.Grant, resourceSlot)
	if !slices.ContainsFunc(grants, isInside) || slices.ContainsFunc(grants, isAbove) {
		return ""
	}
	return tenant
}
