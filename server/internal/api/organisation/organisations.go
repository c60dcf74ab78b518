package organisation

import (
	"context"
	"iter"

	"github.com/remit-io/remit/fsm"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// Names of what a new organisation has.
const (
	defaultProject = "default"
	ownerKeyName   = "owner"
)

func organisationMessage(o *fsm.Organisation) *organisationv1.Organisation {
	return &organisationv1.Organisation{Id: o.ID.String(), Name: o.Name, CreatedAt: convert.Timestamp(o.Created), UpdatedAt: convert.Timestamp(o.Updated)}
}

// CreateOrganisation creates an organisation and its first owner key.
func (s *Service) CreateOrganisation(ctx context.Context, req *organisationv1.CreateOrganisationRequest) (*organisationv1.CreateOrganisationResponse, error) {
	c := rpc.CallOf(ctx)
	drawn := c.Origin.Seed
	secret, hash, err := drawSecret(c, "")
	if err != nil {
		return nil, err
	}
	result, token, err := s.Write(ctx, c, &fsm.CreateOrganisation{
		Organisation: drawn.ID("organisation"), Name: req.Name,
		BuiltIn: drawn.ID("built-in project"), Project: drawn.ID("project"), ProjectName: defaultProject,
		Key: drawn.ID("key"), KeyName: ownerKeyName, KeyHash: hash,
	})
	if err != nil {
		return nil, err
	}
	return &organisationv1.CreateOrganisationResponse{
		Organisation: organisationMessage(result.Organisation), ApiKey: newKeyMessage(result.Key, secret), Token: token,
	}, nil
}

func replayCreateOrganisation(c *rpc.Call, _ *organisationv1.CreateOrganisationRequest, id fsm.ID, token string) (*organisationv1.CreateOrganisationResponse, error) {
	secret, k, o, ok := drawnKey(c)
	if !ok || o.ID != id {
		return nil, problem.SecretShownOnce.With("organisation", id)
	}
	return &organisationv1.CreateOrganisationResponse{Organisation: organisationMessage(o), ApiKey: newKeyMessage(k, secret), Token: token}, nil
}

// GetOrganisation returns the caller's organisation.
func (s *Service) GetOrganisation(ctx context.Context, req *organisationv1.GetOrganisationRequest) (*organisationv1.GetOrganisationResponse, error) {
	c := rpc.CallOf(ctx)
	return &organisationv1.GetOrganisationResponse{Organisation: organisationMessage(c.Caller.Organisation), Token: s.TokenOf(c.State)}, nil
}

// ListOrganisations returns a page of all organisations, by id.
func (s *Service) ListOrganisations(ctx context.Context, req *organisationv1.ListOrganisationsRequest) (*organisationv1.ListOrganisationsResponse, error) {
	c := rpc.CallOf(ctx)
	w := s.Work(ctx, c)
	defer w.Done()
	match := w.Search(req.GetSearch())
	taken, next, err := rpc.Page(w, rpc.Listing{Call: "organisations", About: req.GetSearch()}, req.Pagination, rpc.Source[*fsm.Organisation]{
		After: func(id string) iter.Seq[*fsm.Organisation] {
			after, _ := fsm.ParseID(id)
			return c.State.Organisations(after)
		},
		Place: func(o *fsm.Organisation) string { return o.ID.String() },
		Keep:  func(o *fsm.Organisation) bool { return match(o.Name) },
		Weigh: func(o *fsm.Organisation) int { return convert.FieldBytes + len(o.Name) },
	})
	return &organisationv1.ListOrganisationsResponse{Organisations: convert.All(taken, organisationMessage), Pagination: next, Token: s.TokenOf(c.State)}, err
}

// UpdateOrganisation renames the caller's organisation.
func (s *Service) UpdateOrganisation(ctx context.Context, req *organisationv1.UpdateOrganisationRequest) (*organisationv1.UpdateOrganisationResponse, error) {
	c := rpc.CallOf(ctx)
	result, token, err := s.Write(ctx, c, &fsm.UpdateOrganisation{Organisation: c.Caller.Organisation.ID, Name: req.Name})
	if err != nil {
		return nil, err
	}
	return &organisationv1.UpdateOrganisationResponse{Organisation: organisationMessage(result.Organisation), Token: token}, nil
}

func replayUpdateOrganisation(c *rpc.Call, req *organisationv1.UpdateOrganisationRequest, _ fsm.ID, token string) (*organisationv1.UpdateOrganisationResponse, error) {
	o := organisationMessage(c.Caller.Organisation)
	o.Name = req.Name
	return &organisationv1.UpdateOrganisationResponse{Organisation: o, Token: token}, nil
}

// DeleteOrganisation deletes an organisation with its projects, keys and grants.
func (s *Service) DeleteOrganisation(ctx context.Context, req *organisationv1.DeleteOrganisationRequest) (*organisationv1.DeleteOrganisationResponse, error) {
	c := rpc.CallOf(ctx)
	id, err := convert.ParseID(req.Id, problem.OrganisationIDWrong)
	if err != nil {
		return nil, err
	}
	_, token, err := s.Write(ctx, c, &fsm.DeleteOrganisation{Organisation: id})
	return &organisationv1.DeleteOrganisationResponse{Token: token}, err
}
