package remit

import (
	"context"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// An Explanation says why a check is allowed or denied.
type Explanation struct {
	Allowed     bool
	Sources     []Source
	MoreSources bool    // Sources is truncated
	Denial      *Denial // nil if the principal has the permission
	// Actor explains the actor's access, if the subject has one. Allowed then requires both.
	Actor          *Explanation
	ClosedResource string // the nearest closed resource at or above this one, if any
	Redacted       bool   // as in [Listing]
	Token          string
	// Requirements are the permissions that this one requires, directly or through others.
	Requirements []RequirementResult
	// Omitted is set for a denial that could depend on parents or values that the request did not send.
	Omitted *Omitted
	// TypeError is set if the request does not fit the project's resource types, while they are not enforced.
	TypeError *TypeError
}

// A Denial has the reason for a denied check, and up to 10 near matches of each kind.
type Denial struct {
	Reason          accessv1.DenialReason
	HeldOn          []string // other resources on which the principal has the permission, possibly with other values or parents
	Roles           []string // roles that would provide it
	UnmetConditions []UnmetCondition
	// Blocked is a grant that would apply if the resource BlockedBy were not closed.
	Blocked   *Source
	BlockedBy string
	Revoked   *Event // the event that took the access away, if known
	// Stop is set with STOPPED_ON_RESOURCE, if the API key can read it. With that reason or REQUIREMENT_NOT_MET,
	// Restricted is a grant that would otherwise apply.
	Stop       *ResourceStop
	Restricted *Source

	SimilarPermissions, SimilarPrincipals []string
	// ChainEnds says where the chains of links from the resource end, none of which leads to a grant.
	ChainEnds []ChainEnd
}

// A ChainEnd is a resource from which another inherits, and which has no further parents.
type ChainEnd struct {
	Resource string
	Type     string // empty if it has none
	Links    []Link // that lead to it, up to 100
	Closed   bool   // if so, its own links have no effect
}

// An UnmetCondition prevents a role that is granted on a resource from applying.
type UnmetCondition struct {
	Role, Resource, Condition string
	Name                      string  // of the value that it tests
	Value                     *string // nil if the request has none
}

// Explain is like [Client.Check], but also returns why. It does not use the cache.
func (c *Client) Explain(ctx context.Context, who Subject, permission, resource string, options ...QuestionOption) (Explanation, error) {
	o := questionOptionsOf(options)
	request := &accessv1.ExplainRequest{
		ProjectName: c.project, Permission: permission, ResourceUri: resource, Groups: who.Groups, Values: o.values, Parents: linkMessages(o.parents),
	}
	request.PrincipalId, request.Everyone, request.Acting = who.fields()
	r, response := c.reading(o), new(accessv1.ExplainResponse)
	if err := r.read(ctx, accessv1.AccessService_Explain_FullMethodName, request, response); err != nil {
		return Explanation{}, err
	}
	return explanationOf(response), nil
}

func explanationOf(m *accessv1.ExplainResponse) Explanation {
	e := Explanation{
		Allowed: m.Allowed, Sources: mapSlice(m.Sources, sourceOf), MoreSources: m.MoreSources,
		ClosedResource: m.ClosedResource, Redacted: m.GetRedacted(), Token: m.Token, Requirements: mapSlice(m.Requirements, requirementResultOf),
		Omitted: omittedOf(m.Omitted), TypeError: typeErrorOf(m.TypeError),
	}
	if m.Actor != nil {
		e.Actor = new(explanationOf(m.Actor))
	}
	if m.Denial != nil {
		e.Denial = denialOf(m.Denial, m.ClosedResource)
	}
	return e
}

func denialOf(m *accessv1.Denial, closed string) *Denial {
	d := &Denial{Reason: m.Reason, HeldOn: m.HeldOn, Roles: namesOf(m.Roles), SimilarPermissions: m.SimilarPermissions, SimilarPrincipals: m.SimilarPrincipals}
	for _, u := range m.UnmetConditions {
		d.UnmetConditions = append(d.UnmetConditions, UnmetCondition{u.Role.GetName(), u.ResourceUri, u.Condition, u.Name, u.Value})
	}
	for _, end := range m.ChainEnds {
		d.ChainEnds = append(d.ChainEnds, ChainEnd{end.ResourceUri, end.Type, mapSlice(end.Links, linkOf), end.Closed})
	}
	if m.ClosedOff != nil {
		d.Blocked, d.BlockedBy = new(sourceOf(m.ClosedOff)), closed
	} else if source := m.ClosedParent.GetSource(); source != nil {
		d.Blocked, d.BlockedBy = new(sourceOf(source)), m.ClosedParent.ResourceUri
	}
	if m.Stop != nil {
		d.Stop = new(resourceStopOf(m.Stop))
	}
	if m.Blocked != nil {
		d.Restricted = new(sourceOf(m.Blocked))
	}
	if m.Revoked != nil {
		d.Revoked = new(eventOf(m.Revoked))
	}
	return d
}
