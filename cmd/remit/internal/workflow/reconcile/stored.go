package reconcile

import (
	"context"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/planner/stored"
	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// storedSide is remit's side. It has only the kinds with a query.
type storedSide struct {
	*Comparison
	*stored.Project
	ignored map[string]bool // what else remit stores there
	// grantsEveryone, mentioned and stopColumns are those of the desired side.
	grantsEveryone bool
	mentioned      map[string]bool
	stopColumns    planner.StopColumns
	types          *enforcedTypes
}

func (d *Desired) stored(ctx context.Context) (*storedSide, error) {
	types, err := d.enforcedTypes(ctx)
	if err != nil {
		return nil, err
	}
	s := &storedSide{
		Comparison: d.Comparison, Project: stored.NewProject(), ignored: map[string]bool{}, mentioned: d.mentioned, stopColumns: d.stopColumns, types: types,
		grantsEveryone: d.grantsEveryone,
	}
	// The rows that follow the definitions would include the members of every group with a grant, so they come from a second export.
	for _, withDefinitions := range []bool{true, false} {
		if err := s.export(ctx, withDefinitions); err != nil {
			return nil, err
		}
	}
	if d.On != "/" {
		return s, nil
	}
	return s, s.readStops(ctx, d.State)
}

func (s *storedSide) export(ctx context.Context, withDefinitions bool) error {
	var failed error
	_, err := s.Project.Read(ctx, changesv1.NewChangesServiceClient(s.Remit.Node()), stored.Query{
		Request: &changesv1.ExportRequest{
			ProjectName: s.Remit.Project, ResourceUri: s.On, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
			NeededOnly: true, WithDefinitions: withDefinitions,
		},
		Keep: func(e *stored.Entry) (isCompared bool) {
			isRow := e.Kind == planner.Grant || e.Kind == planner.Membership || e.Kind == planner.StoppedOn
			if failed == nil && isRow != withDefinitions {
				isCompared, failed = s.compares(ctx, e)
			}
			return isCompared
		},
		IsDone: func(page *changesv1.ExportResponse) (bool, error) {
			return withDefinitions && len(page.Rows) > 0, failed
		},
	})
	return err
}

// compares reports whether a record is part of the comparison, and notes what is left out.
func (s *storedSide) compares(ctx context.Context, e *stored.Entry) (bool, error) {
	switch {
	case !slices.Contains(Kinds, e.Kind), e.Kind == planner.Role && e.Definition.IsUnscoped,
		e.Kind == planner.Group && e.Definition.IsUnscoped && s.On != "/": // whatever its name looks like
		return false, nil
	case e.Kind == planner.Group:
		e.Definition = nil // no query has its description
	case e.Kind == planner.Grant:
		s.types.noteUse(e.Resource)
	case e.Kind == planner.Link:
		s.types.noteUse(e.Resource)
		s.types.noteUse(e.Name)
	}
	switch isCovered, err := s.covers(ctx, e.Record); {
	case err != nil || !isCovered:
		return false, err
	case s.Queries[e.Kind] == "":
		s.ignored[Plural(e.Kind)] = true
	case s.stopColumns.Lacks(e.Record) != "":
		s.ignored["stops that need the column "+s.stopColumns.Lacks(e.Record)+" in --resource-stops"] = true
	case e.IsReserved && !s.mentioned[e.Name]:
		s.ignored["grants of the reserved permission "+cli.Name(e.Name)+" (see --reserved)"] = true
	case e.Kind == planner.Grant && e.Principal == fsm.Everyone && !s.grantsEveryone:
		s.ignored["grants that need the column everyone in --grants"] = true
	default:
		return true, nil
	}
	return false, nil
}

// readStops hides the stops that must not be lifted: operators stop API keys and an identity provider's users in an emergency, without
// telling the application. A provider's deactivation is a separate record, which neither this list nor a start affects.
func (s *storedSide) readStops(ctx context.Context, desired planner.State) error {
	list, err := api.Collect(ctx, api.All(), accessv1.NewAccessServiceClient(s.Remit.Node()).ListStoppedPrincipals,
		&accessv1.ListStoppedPrincipalsRequest{ProjectName: s.Remit.Project, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
	if err != nil {
		return err
	}
	for _, e := range stored.In(list) {
		r, principal := e.Record, e.Principal
		switch provider, err := s.Remit.ProviderOf(ctx, principal); {
		case err != nil:
			return err
		case s.Queries[planner.Stopped] == "":
			s.ignored[Plural(planner.Stopped)] = true
		case !desired.Has(r) && (provider != "" || fsm.IsKeyPrincipal(principal)):
			s.ignored["stops of API keys and identity providers' users"] = true
		default:
			s.Put(r, nil)
		}
	}
	return nil
}
