package policy

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// lookAtTypes reads the types of a project. A file that does not mention them can do without: the node validates its changes anyway.
func (l looker) lookAtTypes(t resourceTypes) error {
	answer, err := l.access.GetResourceTypes(l.ctx, &accessv1.GetResourceTypesRequest{
		ProjectName: l.name, Consistency: l.names.Freshness(), Token: l.names.Token(),
	})
	isMentioned := t.isDeclared || t.enforced != nil
	switch {
	case api.IsDenied(err) && !isMentioned:
		return nil
	case err != nil:
		return err
	}
	schema, err := schemaOf(answer.GetResourceTypes())
	if err == nil {
		l.types = typeState{schema, answer.GetEnforced()}
	} else if isMentioned {
		return err
	}
	return nil
}

// dropDangling forgets the references of types to permissions that do not exist, if the project's types have them already. Deleting a
// permission leaves those behind, and an export has to stay valid.
func (f *file) dropDangling(now *project) (warnings mistakes) {
	exists, listed := known(f.permissions, now.permissions), map[string]bool{}
	for _, t := range now.types.schema.Types() {
		for _, permission := range t.Permissions {
			listed[permission] = true
		}
	}
	f.types.permissions = slices.DeleteFunc(f.types.permissions, func(p name) bool {
		isDangling := listed[p.text] && !exists[p.text]
		if isDangling {
			warnings.add(p.at, "there is no permission %s: define it, or remove it from the type", cli.Name(p.text))
		}
		return isDangling
	})
	return warnings
}

// checkTypes validates a file against the types that its project will have. If they will be enforced, a misfit is an error, unless the
// project already lives with it under enforcement, or it restricts access: otherwise old data would block every revocation.
func (l looker) checkTypes(cmd *cobra.Command, f *file, p *plan) error {
	if p.types.conflict != nil {
		return &cli.Failure{
			Message: "nothing was changed: the types of " + cli.Name(f.path) + " do not go with the other types of project " + cli.Name(l.name) +
				": " + cli.Printable(p.types.conflict.Error()),
			Hint: "remit type list shows those; if a type refers to another team's, deploy that team's files first\n" +
				"only its deployment removes a type, or else remit apply --prune of a file that owns permissions or /",
		}
	}
	if p.types.isByDefault {
		if err := l.requireNoGrants(f.path); err != nil {
			return err
		}
	}
	var wrong mistakes
	s := p.types.desired.schema
	if err := f.bypassedLinks(s, f.links).failure(cmd, f.path); err != nil {
		return err
	}
	if f.types.enforces() && s == nil {
		wrong.add(f.types.enforcedAt, "project %s has no types to enforce: declare some, or remove enforce_types", cli.Name(l.name))
	}
	warnings, isTolerated := f.misfitsInTests(s), l.tolerance(p)
	for u, e := range f.misfits(s) {
		if !p.types.desired.enforced || isTolerated(u) {
			warnings.addMisfit(u.at, s, e)
		} else {
			wrong.addMisfit(u.at, s, e)
		}
	}
	if len(wrong) > 0 && s != nil {
		return cli.AddHint(wrong.failure(cmd, f.path), "the types are enforced: correct the file or the types, or set enforce_types: false to only report this")
	}
	warnings.warn(cmd, f.path)
	return wrong.failure(cmd, f.path)
}

// tolerance returns a function that reports whether a project that enforces its types can have a misfit.
func (l looker) tolerance(p *plan) func(typedUse) bool {
	if !p.types.staysEnforced() {
		return func(typedUse) bool { return false }
	}
	added, accepted := map[planner.Record]bool{}, map[string]bool{}
	for _, d := range p.differences {
		switch {
		case d.Kind == planner.Grant && !d.Restricts():
			added[d.List()] = true
		case d.Kind != planner.Grant:
			added[d.Record] = true
		}
	}
	return func(u typedUse) bool {
		isAdded := added[u.Record]
		switch {
		case u.Kind == planner.Role:
			stored := l.roles[u.Name]
			isAdded = stored == nil || u.condition != "" && !slices.Contains(stored.GetConditions(), u.condition)
		case u.Kind == planner.Group:
			isAdded = added[planner.Record{Kind: planner.Group, Name: u.Name}]
		case isAdded && (u.Kind == planner.Closed || u.Kind == planner.StoppedOn):
			if _, isAsked := accepted[u.Resource]; !isAsked {
				accepted[u.Resource] = len(accepted) >= maxShown || l.mayRestrict(p, u.Resource)
			}
			return accepted[u.Resource]
		}
		return !isAdded && u.check(p.types.stored.schema) != nil
	}
}

// mayRestrict asks whether a path that fits no type can be closed or stopped, which depends on whether it is in use.
func (l looker) mayRestrict(p *plan, uri string) bool {
	closing := (&planner.Difference{Action: planner.Close, Record: closedMark(uri)}).Change()
	_, err := l.changes.Apply(l.ctx, &changesv1.ApplyRequest{ProjectName: l.name, Changes: append(p.types.first(), closing), DryRun: true})
	return reason.Of(err) != "TYPE_MISMATCH"
}
