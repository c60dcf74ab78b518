package policy

import (
	"slices"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// lookAtDefinitions reads the permissions, roles and groups that a file names and, with prune, those that it owns.
func (l looker) lookAtDefinitions(f *file, prune bool) error {
	if err := l.names.Pin(); err != nil {
		return err
	}
	l.token = l.names.Token()
	outside := f.references()
	var scopes []span
	if prune && f.hasScopes {
		scopes = f.scopeSpans()
	}
	if err := lookUp(l.names.Permissions, prune && f.ownsPermissions, nil, f.permissions, outside.permissions); err != nil {
		return err
	}
	if err := lookUp(l.names.Roles, prune && f.ownsRoles, scopes, f.roles, outside.roles); err != nil {
		return err
	}
	if err := lookUp(l.names.Groups, prune && f.ownsGroups, scopes, f.groups, nil); err != nil {
		return err
	}
	if err := l.lookAtMemberGroups(textsOf(outside.groups)); err != nil {
		return err
	}
	return l.lookAtIncluded(f)
}

// lookAtMemberGroups reads the groups that a file only names as members. A tenant's key can add an unscoped group that it cannot read,
// so such a group is assumed to exist, and the node rejects the change if it does not.
func (l looker) lookAtMemberGroups(groups []string) error {
	if err := l.names.Groups.FindAll(groups); !api.IsDenied(err) {
		return err
	}
	for _, group := range groups {
		if _, err := l.names.Groups.Find(group); api.IsDenied(err) {
			l.groups[group] = &accessv1.Group{Name: group}
		} else if err != nil {
			return err
		}
	}
	return nil
}

// lookUp reads the records of one kind: all unscoped ones if they are owned, all in the scopes, and those with these names.
func lookUp[T catalogue.Record, D named](all *catalogue.Names[T], ownsUnscoped bool, scopes []span, defined []D, used []name) error {
	if ownsUnscoped {
		if err := all.ReadAll(catalogue.Unscoped); err != nil {
			return err
		}
	}
	if err := readScopes(all, scopes); err != nil {
		return err
	}
	return all.FindAll(append(planner.SetOf(textsOf(defined)), textsOf(used)...))
}

// readScopes reads all records of one kind in some scopes.
func readScopes[T catalogue.Record](all *catalogue.Names[T], scopes []span) error {
	if err := all.Expect(len(scopes)); err != nil {
		return err
	}
	for _, s := range scopes {
		read := all.ReadAll
		if s.last != "" {
			read = all.ReadScope
		}
		if err := read(s.top); err != nil {
			return err
		}
	}
	return nil
}

// scopeSpans returns the spans in which the file owns scopes.
func (f *file) scopeSpans() []span {
	return slices.DeleteFunc(f.spans(), func(s span) bool { return s.last != "" && (s.top == "/" || !f.ownsExactly[s.top]) })
}

// lookAtIncluded reads the roles that those of the file will include indirectly: what they inherit does not become their own.
func (l looker) lookAtIncluded(f *file) (err error) {
	defined := f.roleDefinitions()
	planner.PostOrder(textsOf(f.roles), func(name string) []string {
		if role := defined(name); role != nil {
			return role.Includes
		}
		if err == nil {
			_, err = l.names.Roles.Find(name)
		}
		return l.roles[name].GetIncludedRoles().GetRoles()
	})
	return err
}

// lookAround reads more of the unscoped names, for suggestions and warnings, if the file has one that the project lacks.
func (l looker) lookAround(f *file) error {
	outside := f.references()
	if err := sampleIfNew(l.names.Permissions, f.permissions, outside.permissions); err != nil {
		return err
	}
	if err := sampleIfNew(l.names.Roles, f.roles, outside.roles); err != nil {
		return err
	}
	return sampleIfNew(l.names.Groups, f.groups, outside.groups)
}

func sampleIfNew[T catalogue.Record, D named](all *catalogue.Names[T], defined []D, used []name) error {
	for _, text := range append(planner.SetOf(textsOf(defined)), textsOf(used)...) {
		if _, exists := all.Known[text]; !exists && api.ScopeInName(text) == catalogue.Unscoped {
			_, err := all.Sample(catalogue.Unscoped, catalogue.SamplePages)
			return err
		}
	}
	return nil
}
