package access

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/typecheck"
)

// GetResourceTypes returns the resource types of a project.
func (s *Service) GetResourceTypes(ctx context.Context, _ *accessv1.GetResourceTypesRequest) (*accessv1.GetResourceTypesResponse, error) {
	_, v, w := rpc.Reading(ctx)
	schema := v.Project.Schema().String()
	if !w.Spend(len(schema)) {
		return nil, w.Err()
	}
	return &accessv1.GetResourceTypesResponse{
		ResourceTypes: convert.TypesMessage(schema), Enforced: v.Project.EnforcesTypes(), Token: s.TokenOf(v.State),
	}, nil
}

// SetResourceTypes replaces the resource types of a project, or switches their enforcement.
func (s *Service) SetResourceTypes(ctx context.Context, req *accessv1.SetResourceTypesRequest) (*accessv1.SetResourceTypesResponse, error) {
	c, v := rpc.InProject(ctx)
	command := &fsm.SetResourceTypes{Scope: v.Scope(), Enforced: req.Enforced}
	if req.ResourceTypes != nil {
		schema, err := convert.Schema(req.ResourceTypes)
		if err != nil {
			return nil, err
		}
		command.Types = new(schema.String())
		areFirst := schema != nil && v.Project.Schema() == nil && !v.Project.IsBuiltIn() // which the command rejects
		if areFirst && req.Enforced == nil {
			// Enforcement could fail the checks of a running application, and without it /page/007 escapes a restriction of /page/7.
			if v.Project.IsGranted("/") {
				return nil, problem.EnforcementUnstated.With()
			}
			command.Enforced = new(true)
		}
	}
	result, token, err := s.Write(ctx, c, command)
	return &accessv1.SetResourceTypesResponse{Changed: new(len(result.Changes) > 0), Token: token}, err
}

// ListStoredTypeErrors returns a page of the stored records that do not fit the project's types, or those of the request.
func (s *Service) ListStoredTypeErrors(ctx context.Context, req *accessv1.ListStoredTypeErrorsRequest) (*accessv1.ListStoredTypeErrorsResponse, error) {
	c, v := rpc.InProject(ctx)
	schema, err := convert.Schema(req.ResourceTypes)
	if err != nil {
		return nil, err
	}
	list := rpc.ListingOf(v, "type errors", fmt.Sprintf("%t %x", req.ResourceTypes == nil, sha256.Sum256([]byte(schema.String()))))
	records, next, token, err := rpc.VersionPage(ctx, s.versions, c, v, list, req, func(v convert.View) (rpc.Source[typecheck.Record], error) {
		if req.ResourceTypes == nil {
			schema = v.Project.Schema()
		}
		const messageBytes = 1000
		return rpc.Source[typecheck.Record]{
			After: func(place string) iter.Seq[typecheck.Record] { return typecheck.Stored(v.Project, schema, place) },
			Place: func(r typecheck.Record) string { return r.Place },
			Keep:  func(r typecheck.Record) bool { return r.Error != nil },
			Weigh: func(r typecheck.Record) int { return len(r.Place) + len(r.Error.Condition) + messageBytes },
		}, nil
	})
	return &accessv1.ListStoredTypeErrorsResponse{Pagination: next, Token: token, Errors: convert.All(records, func(r typecheck.Record) *accessv1.StoredTypeError {
		name, everyone := convert.Named(r.Name)
		return &accessv1.StoredTypeError{Error: convert.TypeErrorMessage(schema, r.Error), RecordType: r.Type, Name: name, Everyone: everyone}
	})}, err
}

// omittedIn returns what a denied request omitted, unless the denial does not depend on that.
func omittedIn(resp *accessv1.ExplainResponse, schema *fsm.Schema, uri string, who *fsm.Subject) *permissionsv1.Omitted {
	if resp.Allowed || schema == nil {
		return nil
	}
	var denials []*accessv1.Denial
	for _, e := range []*accessv1.ExplainResponse{resp, resp.Actor} {
		denials = append(denials, e.GetDenial())
		for _, r := range e.GetRequirements() {
			denials = append(denials, r.Denial)
		}
	}
	if slices.ContainsFunc(denials, func(d *accessv1.Denial) bool { return isFinal(d, uri) }) {
		return nil
	}
	return convert.Omitted(schema, uri, who, func(value string) bool {
		return slices.ContainsFunc(denials, func(d *accessv1.Denial) bool {
			return slices.ContainsFunc(d.GetUnmetConditions(), func(u *accessv1.UnmetCondition) bool {
				return u.Name == value || strings.HasSuffix(u.Condition, " $"+value)
			})
		})
	})
}

// isFinal reports whether no parent or value could lift a denial.
func isFinal(d *accessv1.Denial, uri string) bool {
	reason := d.GetReason()
	return reason == accessv1.DenialReason_NO_SUCH_PERMISSION || reason == accessv1.DenialReason_STOPPED ||
		d.GetStop() != nil && index.Covers(d.Stop.ResourceUri, uri)
}

func chainEnds(v convert.View, uri string, who *fsm.Subject) []*accessv1.ChainEnd {
	return convert.All(v.Project.ChainEnds(uri, who.Parents, maxNear), func(end fsm.ChainEnd) *accessv1.ChainEnd {
		m := &accessv1.ChainEnd{ResourceUri: end.URI, Closed: v.Project.IsClosed(end.URI)}
		if m.Links, _ = v.ChainMessages(end.Links); v.Project.Schema().TypeOf(end.URI) != nil {
			m.Type = v.Project.Schema().TypeOf(end.URI).Name
		}
		return m
	})
}
