package policy

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// This file compares requirements, reserved permissions and stops on resources. What a file does not mention of them stays as it is.

// declaration returns what a file has to declare for a record to be compared.
func declaration(r planner.Record) planner.Record {
	if r.Kind == planner.Requirement {
		return planner.Record{Kind: planner.Requirement, Name: r.Name}
	}
	return r.List()
}

func reservation(permission string) planner.Record {
	return planner.Record{Kind: planner.Reserved, Name: permission}
}

// addRules adds what a file says about the rules of a permission.
func (p permission) addRules(desired planner.State, declare func(planner.Record) planner.Record) {
	if p.hasRequires {
		declare(declaration(p.record(requirement{})))
	}
	for _, required := range p.requires {
		desired.Put(p.record(required), nil)
	}
	if p.hasReserved {
		declare(reservation(p.text))
	}
	if p.reserved {
		desired.Put(reservation(p.text), nil)
	}
}

// requirements returns a function that lists what a permission requires directly, once the file is applied.
func (f *file) requirements(now *project) func(permission string) []requirement {
	declared := map[string][]requirement{}
	for _, p := range f.permissions {
		if p.hasRequires {
			declared[p.text] = p.requires
		}
	}
	return func(permission string) []requirement {
		if all, ok := declared[permission]; ok {
			return all
		}
		return requirementsOf(now.permissions[permission].GetRequirements())
	}
}

func requirementsOf(all []*permissionsv1.Requirement) []requirement {
	return mapped(all, func(r *permissionsv1.Requirement) requirement {
		return requirement{name{text: r.GetPermission()}, r.GetOn()}
	})
}

// withRequired returns some permissions, and all that they require once the file is applied.
func (f *file) withRequired(now *project, permissions []string) []string {
	requirements := f.requirements(now)
	return planner.PostOrder(permissions, func(permission string) []string { return textsOf(permissionsIn(requirements(permission))) })
}

// keptPermissions returns those that --prune does not delete: the ones that the file names or a stop or link still does, the reserved ones,
// whose grants would go with them, and all that these require.
func (f *file) keptPermissions(now *project) planner.Set {
	kept := slices.Concat(textsOf(f.permissions), textsOf(f.references().permissions), f.elsewhere.permissions())
	kept = slices.Concat(kept, sorted(now.stopped), sorted(now.passes))
	for name, stored := range now.permissions {
		if stored.GetReserved() {
			kept = append(kept, name)
		}
	}
	return planner.SetOf(f.withRequired(now, kept))
}

// managedGrants returns the permissions that the file grants directly, or whose grants it owns.
func (f *file) managedGrants() map[string]bool {
	managed := setOfNames(f.ownsGrantsOf)
	for _, g := range f.grants {
		for _, r := range g.rights {
			if !r.isRole {
				managed[r.text] = true
			}
		}
	}
	return managed
}

// leftGrants returns a function that reports whether a record is a direct grant that may be somebody else's, such as a plan that a billing
// service manages. That holds if the file says so, or says nothing about the grants of a reserved permission.
func (f *file) leftGrants(now *project) func(planner.Record) bool {
	isReserved, managed := f.reservedness(now), f.managedGrants()
	return func(r planner.Record) bool {
		return r.IsDirectGrant() && !managed[r.Name] && (isReserved(r.Name) || f.elsewhere.has(planner.Permission, r.Name))
	}
}

// lookAtStops reads the stops that a file owns in some spans.
func (l looker) lookAtStops(f *file, spans []span) error {
	return eachSpan(spans, func(s span, pages int) (isComplete bool, err error) {
		const stopsPerPage = requestsPerPage * api.MaxPage
		read := 0
		err = l.names.Stops(&accessv1.ListResourceStopsRequest{ResourceUri: s.top}, func(stop *accessv1.ResourceStop) bool {
			l.Take(stored.In(stop), f.ownsEntry)
			read++
			return !s.isPast(stop.ResourceUri) && read/stopsPerPage < pages
		})
		return err == nil && read/stopsPerPage < pages, err
	})
}

// lookAtStopped finds which of the permissions that --prune would delete are named by a stop that stays. If the key may not list stops, the
// node rejects such a deletion.
func (l looker) lookAtStopped(f *file) error {
	unused := slices.DeleteFunc(sorted(l.project.permissions), f.keptPermissions(l.project).Has)
	stopped, err := l.findStops(unused, func(stop planner.Record) bool { return !f.hasStops || !f.owns(stop.Resource) })
	maps.Copy(l.stopped, stopped)
	if api.IsDenied(err) {
		return nil
	}
	return err
}

// findStops returns, for each of some permissions, the resource of the first stop that names it and stays. It first reads all stops,
// for as many requests as it would take to ask for each permission.
func (l looker) findStops(permissions planner.Set, stays func(stop planner.Record) bool) (resources map[string]string, err error) {
	resources = map[string]string{}
	if len(permissions) == 0 {
		return resources, nil
	}
	note := func(stop *accessv1.ResourceStop) {
		for r := range planner.Stops(cli.HolderOf(stop), stop.ResourceUri, stop.Permissions) {
			if permissions.Has(r.Name) && resources[r.Name] == "" && stays(r) {
				resources[r.Name] = r.Resource
			}
		}
	}
	budget := len(permissions) * api.MaxPage
	err = l.names.Stops(&accessv1.ListResourceStopsRequest{ResourceUri: "/"}, func(stop *accessv1.ResourceStop) bool {
		note(stop)
		budget--
		return budget > 0
	})
	if err != nil || budget > 0 {
		return resources, err
	}
	for _, permission := range permissions {
		err := l.names.Stops(&accessv1.ListResourceStopsRequest{ResourceUri: "/", Permission: permission}, func(stop *accessv1.ResourceStop) bool {
			note(stop)
			return resources[permission] == ""
		})
		if err != nil {
			return resources, err
		}
	}
	return resources, nil
}

// usesRequirements reports whether any permission of the project may have requirements, or any link limits.
func (l looker) usesRequirements(f *file) bool {
	top := "/"
	if owned := f.spans(); len(owned) > 0 {
		top = owned[0].top
	}
	_, err := l.export(&changesv1.ExportRequest{ResourceUri: top, GrantsOnly: true}, 1, func(*stored.Entry) bool { return false }, nil)
	return err != nil || l.UsesRequirements
}

// omittedRules returns the stored rules of the file's permissions that it says nothing about.
func (f *file) omittedRules(now *project) (all []planner.Record) {
	for _, p := range f.permissions {
		if f.elsewhere.has(planner.Permission, p.text) {
			continue
		}
		stored := now.permissions[p.text]
		if !p.hasRequires {
			all = append(all, mapped(requirementsOf(stored.GetRequirements()), p.record)...)
		}
		if !p.hasReserved && stored.GetReserved() {
			all = append(all, reservation(p.text))
		}
	}
	return all
}
