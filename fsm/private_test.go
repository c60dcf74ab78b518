package fsm

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// This file reads details of the lower layers for tests that need the commands, models or golden states of this package.

// private returns a field of a struct, even an unexported one of another package. Use it only where View and the drafts have no access.
func private(pointer any, path ...string) reflect.Value {
	v := reflect.ValueOf(pointer).Elem()
	for _, name := range path {
		v = v.FieldByName(name)
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// field is private for a field whose type has a name here.
func field[T any](pointer any, path ...string) *T {
	return private(pointer, path...).Addr().Interface().(*T)
}

func ownerCount(o *Organisation) int { return project.EditOrganisation(o).OwnerCount() }

func deletedProjects(o *Organisation) []string {
	return project.EditOrganisation(o).DeletedProjectURIs()
}

// providersIn returns a project's copy of its organisation's providers.
func providersIn(p *Project) []*Provider {
	list := private(p, "providers")
	if list.IsNil() {
		return nil
	}
	return list.Elem().Convert(reflect.TypeFor[[]*Provider]()).Interface().([]*Provider)
}

// hasDeactivated reports whether a project's copy of the providers has deactivated a principal.
func hasDeactivated(p *Project, principal string) bool {
	return private(p, "providers").Interface().(interface{ HasDeactivated(string) bool }).HasDeactivated(principal)
}

// keptDeletions returns the deletions that can be undone, in order of revision.
func keptDeletions(p *Project) (all []*project.Deletion) {
	view := project.ViewOf(p)
	for n := number(0); len(all) < view.KeptDeletions().Len() && n < 2*view.NextNumber(); n++ {
		if d := view.KeptDeletions().Of(n); d != nil {
			all = append(all, d)
		}
	}
	slices.SortFunc(all, func(a, b *project.Deletion) int { return cmp.Compare(a.Revision, b.Revision) })
	return all
}

// sweepOf returns a record that has only the state of a project's sweep.
func sweepOf(p *Project) (r project.ProjectRecord) {
	private(&r, "Sweep").Set(private(p, "sweep"))
	return r
}

// deletedGroupCount returns how many deleted groups still have members or grants.
func deletedGroupCount(p *Project) int {
	groups := private(p, "groups")
	if groups.IsNil() {
		return 0
	}
	return private(groups.Interface(), "deleted", "names").Addr().Interface().(interface{ Len() int }).Len()
}

// partOf returns the number of the change of a transaction that failed, or 0.
func partOf(err *Error) int { return base.RecordOfError(err, 0).Part }

// hiddenCount returns how many changes an entry has only for undo.
func hiddenCount(e *Entry) int { return len(*field[[]Change](e, "hidden")) }

func noOpCount(e *Entry) int { return len(slices.Collect(e.NoOps())) }
