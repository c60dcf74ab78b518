package tenantrestore

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
)

// effectsOnOthers lists the links between tenants across which the steps can change access. Nothing else crosses a tenant's boundary, since
// its roles and groups cannot be used outside. A node's preview lists a difference only where it starts, and only for one transaction.
func effectsOnOthers(c *planner.Comparison, steps []*planner.Difference, inbound []planner.Record, t tenant) (all []crossing) {
	for _, d := range steps {
		if d.Kind == planner.Link && !t.has(d.Name) {
			link := crossingOf(d.Record)
			link.isOutbound = true
			link.Unlinked = d.Action == planner.Remove
			if !link.Unlinked {
				link.Changes = []plantext.Change{plantext.ChangeOf(d)}
			}
			all = append(all, link)
		}
	}
	outbound := outboundLinks(c.Desired, t)
	if len(inbound)+len(outbound) == 0 {
		return all
	}
	s, byParent := newSpread(c, steps), map[string][]*planner.Difference{}
	add := func(link planner.Record, steps []*planner.Difference) {
		if len(steps) > 0 {
			affected := crossingOf(link)
			affected.Changes = plantext.ChangesOf(steps[:min(len(steps), maxCrossingChanges)])
			affected.MoreChanges = len(steps) - len(affected.Changes)
			affected.isOutbound = !t.has(link.Name)
			all = append(all, affected)
		}
	}
	if len(outbound) > 0 {
		passing := s.passingOn()
		for _, link := range outbound {
			affecting := passing[link.Resource]
			if link.HasLimits() { // the tenant has its role, and the grants of its pass
				affecting = s.inOrder(affecting, s.reaching(link.Resource))
			}
			add(link, affecting)
		}
	}
	for _, link := range inbound {
		reaching, isKnown := byParent[link.Name]
		if !isKnown {
			reaching = s.reaching(link.Name)
			byParent[link.Name] = reaching
		}
		add(link, reaching)
	}
	return all
}

// outboundLinks returns those to parents outside the tenant, in a fixed order.
func outboundLinks(s planner.State, t tenant) (all []planner.Record) {
	for r := range s.Records {
		if r.Kind == planner.Link && !t.has(r.Name) {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, planner.Record.Compare)
	return all
}

const maxCrossingChanges = 100

// A spread finds the steps that can change who has access to a resource. It follows the records of both sides, and ignores closed
// resources and conditions, so it errs towards listing a step.
type spread struct {
	steps     []*planner.Difference
	parents   map[string][]string         // by resource
	linkRoles map[string][]string         // by resource, those that limit its links
	grants    map[string][]planner.Record // by pattern
	wildcards []string                    // the patterns that have any
	inside    map[node][]node             // the members of groups, and the roles that roles include
	stepsOf   map[node][]int
}

// A node is a resource or pattern, a principal or a role.
type node struct {
	kind planner.Kind // Link, Group or Role, in that order
	name string
}

func newSpread(c *planner.Comparison, steps []*planner.Difference) *spread {
	s := &spread{steps: steps, parents: map[string][]string{}, grants: map[string][]planner.Record{}, inside: map[node][]node{}, stepsOf: map[node][]int{}}
	s.linkRoles = map[string][]string{}
	for _, side := range [...]planner.State{c.Stored, c.Desired} {
		for r, v := range side.Records {
			switch r.Kind {
			case planner.Link:
				s.parents[r.Resource] = append(s.parents[r.Resource], r.Name)
				if r.UpTo != "" {
					s.linkRoles[r.Resource] = append(s.linkRoles[r.Resource], r.UpTo)
				}
			case planner.Grant:
				if s.grants[r.Resource] == nil && strings.Contains(r.Resource, index.Wildcard) {
					s.wildcards = append(s.wildcards, r.Resource)
				}
				s.grants[r.Resource] = append(s.grants[r.Resource], r)
			case planner.Membership:
				group := node{planner.Group, r.Name}
				s.inside[group] = append(s.inside[group], node{planner.Group, r.Principal})
			case planner.Role:
				for _, included := range v.Definition.Includes {
					role := node{planner.Role, r.Name}
					s.inside[role] = append(s.inside[role], node{planner.Role, included})
				}
			}
		}
	}
	for i, d := range steps {
		at := node{planner.Link, d.Resource}
		switch {
		case d.Kind == planner.Membership:
			at = node{planner.Group, d.Name}
		case d.Kind == planner.Role && d.Action != planner.Update: // which changes only the description
			at = node{planner.Role, d.Name}
		case d.Kind.IsName() || d.Resource == "":
			continue
		}
		s.stepsOf[at] = append(s.stepsOf[at], i)
	}
	return s
}

// ancestors includes the resource itself.
func (s *spread) ancestors(resource string) []string {
	return planner.PostOrder([]string{resource}, func(uri string) []string {
		if i := strings.LastIndexByte(uri, '/'); i > 0 {
			return append(slices.Clip(s.parents[uri]), uri[:i])
		}
		return s.parents[uri]
	})
}

// passingOn returns, by resource, the steps that change how far its access is inherited.
func (s *spread) passingOn() map[string][]*planner.Difference {
	all := map[string][]*planner.Difference{}
	for _, d := range s.steps {
		from := d.Resource
		if d.Kind == planner.Link {
			from = d.Name
		} else if d.Kind != planner.Closed {
			continue
		}
		for _, uri := range s.ancestors(from) {
			all[uri] = append(all[uri], d)
		}
	}
	return all
}

// inOrder returns the steps that are in either list.
func (s *spread) inOrder(some, others []*planner.Difference) []*planner.Difference {
	isListed := map[*planner.Difference]bool{}
	for _, d := range slices.Concat(some, others) {
		isListed[d] = true
	}
	return slices.DeleteFunc(slices.Clone(s.steps), func(d *planner.Difference) bool { return !isListed[d] })
}

func (s *spread) reaching(resource string) (all []*planner.Difference) {
	var found []int
	seen := map[node]bool{}
	var visit func(n node)
	visit = func(n node) {
		if !seen[n] {
			seen[n], found = true, append(found, s.stepsOf[n]...)
			for _, next := range s.inside[n] {
				visit(next)
			}
		}
	}
	ancestors := s.ancestors(resource)
	patterns := slices.DeleteFunc(slices.Clone(s.wildcards), func(pattern string) bool {
		return !slices.ContainsFunc(ancestors, func(uri string) bool { return index.Covers(pattern, uri) })
	})
	for _, pattern := range append(patterns, ancestors...) {
		visit(node{planner.Link, pattern})
		for _, role := range s.linkRoles[pattern] {
			visit(node{planner.Role, role})
		}
		for _, grant := range s.grants[pattern] {
			if visit(node{planner.Group, grant.Principal}); grant.IsRole {
				visit(node{planner.Role, grant.Name})
			}
		}
	}
	slices.Sort(found)
	for _, i := range found {
		all = append(all, s.steps[i])
	}
	return all
}
