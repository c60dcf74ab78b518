package remittest

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func scopeInName(name string) string {
	_, scope := index.SplitScopedName(name)
	return scope
}

// scopeOf returns the scope of a role or group, or "" if it has none.
func (s *state) scopeOf(name string) string {
	if !s.usesScopes {
		return ""
	}
	return scopeInName(name)
}

// isScopedIn reports whether the scope of a role or group is on or below a resource.
func (s *state) isScopedIn(name, resource string) bool {
	return s.scopeOf(name) != "" && beginsWith(s.scopeOf(name), resource)
}

// requireWithin fails if a role or group is used outside its scope: on a pattern, or in another scope.
func (s *state) requireWithin(name, where string) error {
	if scope := s.scopeOf(name); scope != "" && !beginsWith(where, scope) {
		return refuse(codes.InvalidArgument, "OUTSIDE_SCOPE", "%q can be used only on or below its scope '%s'", name, scope)
	}
	return nil
}

func (s *state) requireGrantInScope(g grant) error {
	if isGroup(g.principal) {
		return cmp.Or(s.requireWithin(g.principal, g.pattern), s.requireWithin(g.role, g.pattern))
	}
	return s.requireWithin(g.role, g.pattern)
}

// validateScopedName rejects a name that only resembles a scoped one, which would be usable in all tenants.
func (s *state) validateScopedName(full string) error {
	name, scope := index.SplitScopedName(full)
	if s.usesScopes && (name == "group:" || scope == "" && strings.Contains(full, "@/")) {
		return refuse(codes.InvalidArgument, "INVALID_NAME", "invalid scoped name %q: expected a name such as reviewer@/ws/1 or group:eng@/ws/1", full)
	}
	return nil
}

// belowRoot validates a scope.
func belowRoot(scope string) (string, error) {
	uri, err := resourceOf(index.ParseURI(scope))
	if uri == "/" {
		return "", refuse(codes.InvalidArgument, "INVALID_SCOPE", "invalid scope %q: expected a resource below '/', such as /ws/1", scope)
	}
	return uri, err
}

// createScoped turns scopes on, and creates a role or group under its full name.
func (s *state) createScoped(name, scope string, create func(fullName string) error) error {
	scope, err := belowRoot(cmp.Or(scope, "/"))
	if err != nil {
		return err
	}
	if name == "" || strings.Contains(name, "/") {
		return refuse(codes.InvalidArgument, "INVALID_NAME", "invalid name %q: the name of a scoped role or group cannot be empty or contain '/'", name)
	}
	if !s.usesScopes {
		if taken := s.ambiguousName(); taken != "" {
			return refuse(codes.FailedPrecondition, "SCOPED_NAME_IN_USE",
				"cannot start to use scopes, because the unscoped %q has the form of a scoped name", taken)
		}
	}
	s.usesScopes = true
	return create(index.ScopedName(name, scope))
}

// ambiguousName returns a name whose meaning would change if scopes were turned on, or "".
func (s *state) ambiguousName() string {
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(s.roles)), maps.Keys(s.groups)) {
		if scopeInName(name) != "" {
			return name
		}
	}
	for g := range s.grants {
		if scope := scopeInName(g.principal); isGroup(g.principal) && scope != "" && !beginsWith(g.pattern, scope) {
			return g.principal
		}
	}
	return ""
}

func (s *state) removePrincipalFrom(principal, resource string) error {
	resource, err := belowRoot(resource)
	if err := cmp.Or(err, validateRemoved(principal)); err != nil {
		return err
	}
	maps.DeleteFunc(s.grants, func(g grant, _ time.Time) bool { return g.principal == principal && beginsWith(g.pattern, resource) })
	maps.DeleteFunc(s.members, func(m membership, _ time.Time) bool { return m.member == principal && s.isScopedIn(m.group, resource) })
	return nil
}

// deleteScoped deletes the roles and groups whose scope is on or below a resource. So is the scope of each group that contains one of them.
func (s *state) deleteScoped(resource string) {
	maps.DeleteFunc(s.roles, func(name string, _ role) bool { return s.isScopedIn(name, resource) })
	maps.DeleteFunc(s.groups, func(name, _ string) bool { return s.isScopedIn(name, resource) })
	maps.DeleteFunc(s.members, func(m membership, _ time.Time) bool { return s.isScopedIn(m.group, resource) })
}

// scopedIn returns the names of the records whose scope is on or below a resource, sorted by scope and name.
func scopedIn[V any](s *state, records map[string]V, resource string) []string {
	key := func(full string) string {
		name, scope := index.SplitScopedName(full)
		return strings.ReplaceAll(scope, "/", "\x01") + "\x00" + name // so that /ws/1/a precedes /ws/1-b
	}
	names := slices.DeleteFunc(slices.Collect(maps.Keys(records)), func(name string) bool { return !s.isScopedIn(name, resource) })
	slices.SortFunc(names, func(a, b string) int { return strings.Compare(key(a), key(b)) })
	return names
}

func sortedOnce(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func (s *state) scopedRoles(scope string) (roles []*permissionsv1.Role, err error) {
	scope, err = resourceOf(index.ParseURI(scope))
	for _, name := range scopedIn(s, s.roles, scope) {
		r := s.roles[name]
		message := &permissionsv1.Role{
			Name: name, Description: r.description, IncludedRoles: &permissionsv1.IncludedRoles{Roles: sortedOnce(r.includes)},
		}
		for _, permission := range sortedOnce(r.permissions) {
			message.Permissions = append(message.Permissions, &permissionsv1.Permission{Name: permission})
		}
		roles = append(roles, message)
	}
	return roles, err
}

func (s *state) scopedGroups(scope string) (groups []*accessv1.Group, err error) {
	scope, err = resourceOf(index.ParseURI(scope))
	for _, name := range scopedIn(s, s.groups, scope) {
		groups = append(groups, &accessv1.Group{Name: name, Description: s.groups[name]})
	}
	return groups, err
}
