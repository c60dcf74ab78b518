package mapping

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
)

// This file finds the limits of link rules that the policy defeats, above all because checks reach the parent on another route.

// LinkPatterns returns the links that the rules can yield, with a * for each column. It omits those whose paths come from a column.
func (m *Mapping) LinkPatterns() (all []planner.Record) {
	for _, t := range m.Tables {
		for _, r := range m.rules[t] {
			for from, to := range r.linkEnds {
				if link, isKnown := r.linkPattern(from, to); isKnown {
					all = append(all, link)
				}
			}
		}
	}
	return all
}

// linkEnds yields each combination of a child and a parent.
func (r *rule) linkEnds(yield func(from, to *template) bool) {
	for _, from := range r.templates[resourceSlot] {
		for _, to := range r.templates[parentSlot] {
			if !yield(from, to) {
				return
			}
		}
	}
}

func (r *rule) linkPattern(from, to *template) (link planner.Record, isKnown bool) {
	pattern := func(t *template) string { return placeholder.ReplaceAllString(t.text, index.Wildcard) }
	link = planner.Record{Kind: planner.Link, Resource: pattern(from), Name: pattern(to)}
	if r.has(permissionSlot) {
		link.HoldersOf = pattern(r.templates[permissionSlot][0])
	}
	return link, !slices.ContainsFunc(slices.Concat(from.parts, to.parts), func(p part) bool { return p.isPath })
}

// checkLinkLimits returns an error for each rule whose limit cannot work with the policies.
func (m *Mapping) checkLinkLimits(policies []*policy.Policy) (all []error) {
	var limited []*rule
	for _, t := range m.Tables {
		for _, r := range m.rules[t] {
			if r.kind == planner.Link && (r.has(permissionSlot) || r.has(roleSlot)) {
				limited = append(limited, r)
			}
		}
	}
	if len(limited) == 0 {
		return nil
	}
	links := m.LinkPatterns()
	var types *fsm.Schema // one of the policies has those of all
	requiring := map[string]string{}
	for _, p := range policies {
		if types == nil {
			types = p.Types
		}
		for r := range p.Records {
			if r.Kind == planner.Link {
				links = append(links, r)
			} else if r.Kind == planner.Requirement {
				requiring[r.Name] = p.Path
			}
		}
	}
	hierarchy := policy.NewHierarchy(types, links)
	for _, r := range limited {
		all = append(all, at(r.line, r.checkPass(requiring)), at(r.line, r.checkBypass(types, hierarchy)))
	}
	return all
}

// checkPass takes the permissions that have requirements, each with its policy file.
func (r *rule) checkPass(requiring map[string]string) error {
	for _, pass := range r.constants(permissionSlot) {
		if file, hasRequirements := requiring[pass]; hasRequirements {
			return fmt.Errorf("permission %q has requirements in %s, so it cannot be the pass of a link: use one without requirements", pass, file)
		}
	}
	return nil
}

func (r *rule) checkBypass(types *fsm.Schema, hierarchy *policy.Hierarchy) error {
	for from, to := range r.linkEnds {
		err := policy.CheckLimitByPath(from.text, to.text)
		if err == nil && r.has(permissionSlot) {
			err = r.checkRestriction(hierarchy, from, to)
		}
		if err == nil {
			err = checkUnsent(types, from, to)
		}
		if err != nil {
			return fmt.Errorf("the limit of the link from %s to %s %w", from.text, to.text, err)
		}
	}
	return nil
}

func (r *rule) checkRestriction(hierarchy *policy.Hierarchy, from, to *template) error {
	link, isKnown := r.linkPattern(from, to)
	if isKnown {
		return hierarchy.CheckRestriction(link.Resource, link.Name)
	}
	isPath := func(p part) bool { return p.isPath }
	if slices.ContainsFunc(from.parts, isPath) {
		link.Resource = ""
	}
	if slices.ContainsFunc(to.parts, isPath) {
		link.Name = ""
	}
	return hierarchy.CheckRestrictionsAmong(link.Resource, link.Name)
}

// checkUnsent fails if the child's type sends the very parent of a limited link. Another one of the same type is fine: a space can belong
// to one team, and be shared with others.
func checkUnsent(types *fsm.Schema, from, to *template) error {
	for _, t := range types.Types() {
		for i, e := range t.Edges {
			if slices.Equal(e.Child, t.Resource) && isSameLink(e, from.text, to.text) {
				return fmt.Errorf("is bypassed, because the type %s sends the same parent, %s, without a limit: "+
					"remove that parent from the type, and list its type under links", t.Name, t.Parents[i].Parent)
			}
		}
	}
	return nil
}

// isSameLink reports whether two templates yield the link of an edge. Columns with the same names are taken for those of one row. Their
// names do not matter if the child determines the parent, as in a link from /ws/{id}/doc/{doc} to /ws/{id}/public.
func isSameLink(e fsm.TypeEdge, from, to string) bool {
	children, parents := strings.Split(from, "/")[1:], strings.Split(to, "/")[1:]
	if len(children) != len(e.Child) || len(parents) != len(e.Parent) {
		return false
	}
	inRule := map[string]string{} // the rule's column for each of the child's
	isSameRow := true
	for i, typed := range e.Child {
		column, fits := columnIn(children[i], typed)
		if !fits {
			return false
		}
		inRule[typed.Column] = column
		isShared := slices.Contains(e.Parent, typed) // as the tenant is, which a rule can look up in another table
		isSameRow = isSameRow && (isShared || column == typed.Column)
	}
	for i, typed := range e.Parent {
		column, fits := columnIn(parents[i], typed)
		ofChild, isShared := inRule[typed.Column]
		isSame := isShared && column == ofChild || !isShared && (typed.Column == "" || isSameRow && column == typed.Column)
		if !fits || !isSame {
			return false
		}
	}
	return true
}

// columnIn returns the column of a rule's segment, if that has the same text around it as a type's segment.
func columnIn(segment string, typed fsm.TemplatePart) (column string, fits bool) {
	written, err := fsm.ParseTemplatePart(segment)
	fits = err == nil && written.Prefix == typed.Prefix && written.Suffix == typed.Suffix && (written.Column == "") == (typed.Column == "")
	return written.Column, fits
}
