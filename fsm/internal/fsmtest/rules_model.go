package fsmtest

import (
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// A RulesModel decides access as the manual describes it, by recursion over plain sets. It shares no code with the evaluator.
type RulesModel struct {
	Requires map[ModelRequirement]bool
	Roles    map[[2]string]bool // role and permission
	Grants   map[ModelGrant]bool
	Members  map[[2]string]bool // member and group
	Closed   map[string]bool
	Links    map[ModelLink]bool
	Stops    map[ModelStop]bool
	// DeletedRoles keep their permissions, grants and links, which count again after an undeletion.
	DeletedRoles map[string]bool
}

// A ModelLink works only for the holders of Pass on its child, and passes on at most Role. An empty name is no limit.
type ModelLink struct{ Child, Parent, Pass, Role string }

// A ModelRequirement says that a permission requires one of some alternatives. Empty ones do not count.
type ModelRequirement struct {
	Permission string
	Any        [3]ModelAlternative
}

// A ModelAlternative is a permission, on the same resource if On is empty, or conditions that are joined by " and ".
type ModelAlternative struct{ Required, On, If string }

// meets reports whether the request meets the conditions of a ModelAlternative.
func (q Request) meets(conditions string) bool {
	isMet := map[string]bool{
		"flag = on": q.Values["flag"] == "on", "flag != on": q.Values["flag"] != "on" && q.Values["flag"] != "",
		"owner is principal": q.Values["owner"] == q.Principal && q.Principal != fsm.Everyone,
	}
	return q.OnConditions || !slices.ContainsFunc(strings.Split(conditions, " and "), func(c string) bool { return !isMet[c] })
}

// A ModelGrant grants one permission or role.
type ModelGrant struct{ Principal, Pattern, Item string }

// A ModelStop stops one permission, or all if that is empty.
type ModelStop struct{ Principal, URI, Permission string }

// A Request is a subject in plain data.
type Request struct {
	Principal, Actor string
	Groups           []string
	Values           map[string]string
	Parents          []fsm.Link
	// OnConditions treats the conditions as met for the principal, but not for its actor.
	OnConditions bool
}

// Subject returns the request as the state takes it.
func (q Request) Subject() fsm.Subject {
	parents, err := fsm.ParseRequestLinks(q.Parents)
	if err != nil {
		panic(err)
	}
	return fsm.Subject{Principal: q.Principal, Actor: q.Actor, Groups: q.Groups, Values: q.Values, Parents: parents, OnConditions: q.OnConditions}
}

// Clone returns a copy that later steps do not change.
func (m *RulesModel) Clone() *RulesModel {
	return &RulesModel{
		maps.Clone(m.Requires), maps.Clone(m.Roles), maps.Clone(m.Grants), maps.Clone(m.Members), maps.Clone(m.Closed), maps.Clone(m.Links),
		maps.Clone(m.Stops), maps.Clone(m.DeletedRoles),
	}
}

// Allows is the check.
func (m *RulesModel) Allows(q Request, permission, uri string) bool {
	return m.For(q).Allows(permission, uri)
}

// A ModelSubject answers many checks for one request. The model must not change meanwhile.
type ModelSubject struct {
	model     *RulesModel
	principal string
	request   Request
	links     []ModelLink
	closed    []string
	requires  []ModelRequirement
	stops     []ModelStop
	// own are the permissions that the subject was granted, with roles resolved. required adds those of everyone for a group.
	own, required []ModelGrant
	// unconditional are those of required that take no conditional role. Only they count as passes.
	unconditional []ModelGrant
	actor         *ModelSubject
}

// For prepares the checks of one request.
func (m *RulesModel) For(q Request) *ModelSubject {
	s := m.subject(q.Principal, q)
	if q.Actor != "" {
		q.Groups, q.OnConditions = nil, false
		s.actor = m.subject(q.Actor, q)
	}
	return s
}

// GroupsOf returns some principals and all groups that they are in, without everyone.
func (m *RulesModel) GroupsOf(principals ...string) []string {
	all := slices.Clone(principals)
	for i := 0; i < len(all); i++ {
		for membership := range m.Members {
			if membership[0] == all[i] && !slices.Contains(all, membership[1]) {
				all = append(all, membership[1])
			}
		}
	}
	return all
}

func (m *RulesModel) subject(principal string, q Request) *ModelSubject {
	s := &ModelSubject{
		model: m, principal: principal, request: q, links: slices.Collect(maps.Keys(m.Links)),
		closed: slices.Collect(maps.Keys(m.Closed)), requires: slices.Collect(maps.Keys(m.Requires)),
	}
	for _, link := range q.Parents {
		s.links = append(s.links, ModelLink{Child: link.Child, Parent: link.Parent})
	}
	for stop := range m.Stops {
		if stop.Principal == principal || stop.Principal == fsm.Everyone {
			s.stops = append(s.stops, stop)
		}
	}
	holders := m.GroupsOf(append([]string{principal}, q.Groups...)...)
	for g := range m.Grants {
		isOwn := slices.Contains(holders, g.Principal) || g.Principal == fsm.Everyone && !strings.HasPrefix(principal, "group:")
		for _, permission := range RulesPermissions {
			if one := (ModelGrant{g.Principal, g.Pattern, permission}); (isOwn || g.Principal == fsm.Everyone) && m.gives(g.Item, permission, q) {
				if s.required = append(s.required, one); isOwn {
					s.own = append(s.own, one)
				}
				if m.GivesAlways(g.Item, permission) {
					s.unconditional = append(s.unconditional, one)
				}
			}
		}
	}
	return s
}

// gives reports whether a permission or role gives a permission to a request.
func (m *RulesModel) gives(item, permission string, q Request) bool {
	switch {
	case item == permission:
		return true
	case m.DeletedRoles[item]:
		return false
	case q.OnConditions:
	case item == "flagged" && q.Values["flag"] != "on", item == "owning" && (q.Values["owner"] != q.Principal || q.Principal == fsm.Everyone):
		return false
	}
	isIncluded := slices.ContainsFunc(includedRoles[item], func(role string) bool { return m.gives(role, permission, q) })
	return m.Roles[[2]string{item, permission}] || isIncluded
}

// includedRoles has the roles that each role includes.
var includedRoles = map[string][]string{"including": {"flagged"}, "outer": {"viewer", "flagged"}}

// GivesAlways reports whether a permission or role gives a permission without conditions. A request without values meets none.
func (m *RulesModel) GivesAlways(item, permission string) bool {
	return m.gives(item, permission, Request{Principal: fsm.Everyone})
}

// WithoutLimits returns a copy in which the links have no limits. Those of deleted roles are gone.
func (m *RulesModel) WithoutLimits() *RulesModel {
	plain := m.Clone()
	clear(plain.Links)
	for link := range m.Links {
		if !m.DeletedRoles[link.Role] {
			plain.Links[ModelLink{Child: link.Child, Parent: link.Parent}] = true
		}
	}
	return plain
}

// Allows is the check.
func (s *ModelSubject) Allows(permission, uri string) bool {
	return s.has(s.own, permission, uri) && (s.actor == nil || s.actor.Allows(permission, uri))
}

// IsGranted is Allows for the principal alone, and without the permission's requirements.
func (s *ModelSubject) IsGranted(permission, uri string) bool {
	return s.inherits(s.own, permission, uri, &[]string{})
}

// Meets reports whether a grant gives the principal a required permission, whatever that requires in turn.
func (s *ModelSubject) Meets(permission, uri string) bool {
	return s.inherits(s.required, permission, uri, &[]string{})
}

// WouldInherit reports whether a grant of a permission on one of some patterns would reach a resource. It would not count as a pass.
func (s *ModelSubject) WouldInherit(patterns []string, permission, uri string) bool {
	var grants []ModelGrant
	for _, pattern := range patterns {
		grants = append(grants, ModelGrant{s.principal, pattern, permission})
	}
	return s.inherits(grants, permission, uri, &[]string{})
}

// HoldsPass reports whether the principal has a permission on a resource by its path, and without conditions.
func (s *ModelSubject) HoldsPass(pass, uri string) bool {
	closed := uri
	for closed != "/" && !slices.Contains(s.closed, closed) {
		closed = parentOf(closed)
	}
	return !s.isStopped(pass, uri) && isGrantedByPath(s.unconditional, pass, uri, closed)
}

// Follows reports whether a link passes on a permission to the principal.
func (s *ModelSubject) Follows(link ModelLink, permission string) bool {
	if link.Role != "" && !s.model.GivesAlways(link.Role, permission) {
		return false
	}
	return link.Pass == "" || s.HoldsPass(link.Pass, link.Child)
}

func (s *ModelSubject) isStopped(permission, uri string) bool {
	return slices.ContainsFunc(s.stops, func(stop ModelStop) bool {
		return Matches(stop.URI, uri) && (stop.Permission == "" || stop.Permission == permission)
	})
}

func (s *ModelSubject) has(grants []ModelGrant, permission, uri string) bool {
	if !s.inherits(grants, permission, uri, &[]string{}) {
		return false
	}
	isMet := func(a ModelAlternative) bool {
		if a.Required == "" {
			return a.If != "" && s.request.meets(a.If)
		}
		at := uri
		for a.On != "" && Depth(at) > Depth(a.On) {
			at = parentOf(at)
		}
		return (a.On == "" || Matches(a.On, at)) && s.has(s.required, a.Required, at)
	}
	return !slices.ContainsFunc(s.requires, func(r ModelRequirement) bool {
		return r.Permission == permission && !slices.ContainsFunc(r.Any[:], isMet)
	})
}

// inherits goes up the path as far as the nearest closed resource, and follows the links that it passes.
func (s *ModelSubject) inherits(grants []ModelGrant, permission, uri string, visited *[]string) bool {
	if slices.Contains(*visited, uri) || s.isStopped(permission, uri) {
		return false
	}
	*visited = append(*visited, uri)
	closed := uri
	for ; closed != "/" && !slices.Contains(s.closed, closed); closed = parentOf(closed) {
		for _, link := range s.links {
			if link.Child == closed && s.Follows(link, permission) && s.inherits(grants, permission, link.Parent, visited) {
				return true
			}
		}
	}
	return isGrantedByPath(grants, permission, uri, closed)
}

// isGrantedByPath reports whether a grant covers a resource, and is not above the nearest closed one.
func isGrantedByPath(grants []ModelGrant, permission, uri, closed string) bool {
	return slices.ContainsFunc(grants, func(g ModelGrant) bool {
		return g.Item == permission && Matches(g.Pattern, uri) && Matches(closed, g.Pattern)
	})
}

// Matches reports whether a path is on or below one that a pattern matches.
func Matches(pattern, path string) bool {
	for pattern, path = pattern[1:], path[1:]; pattern != ""; {
		var want, have string
		want, pattern, _ = strings.Cut(pattern, "/")
		if have, path, _ = strings.Cut(path, "/"); have == "" || want != have && want != "*" {
			return false
		}
	}
	return true
}

// Depth returns the number of segments of a path.
func Depth(path string) int { return strings.Count(strings.TrimSuffix(path, "/"), "/") }

func parentOf(path string) string { return path[:max(strings.LastIndexByte(path, '/'), 1)] }
