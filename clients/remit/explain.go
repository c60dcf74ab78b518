package remit

import (
	"context"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// An Explanation says why a check is allowed or denied. Only the PublicMessage of its Cause is safe to show to the denied user.
type Explanation struct {
	Allowed     bool
	Sources     []Source
	MoreSources bool    // Sources is truncated
	Denial      *Denial // nil if the principal has the permission
	// Cause is nil if the check is allowed, or the node runs an older release.
	Cause *DenialCause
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

// A DenialCause is the one obstacle that best explains a denial, of the principal or else of its actor.
type DenialCause struct {
	Code    string // stable, such as GRANT_EXPIRED; later releases may add others
	Message string // one sentence with display names, for support staff and logs
	// PublicMessage is the only part that is safe to show to the denied user.
	PublicMessage string
	Facts         CauseFacts
	Remedy        string // GRANT, START, CHANGE_ROW or empty
	Advice        string // what to do, if there is more to say than the remedy
}

// CauseFacts identify what a cause is about. Fields that do not apply, or that the API key cannot read, are empty.
type CauseFacts struct {
	Principal string // that lacks the permission; empty for an anonymous user
	IsActor   bool   // it is the actor that lacks it
	// Permission is lacking on Resource. It is the requested one, or one that RequiredBy requires.
	Permission, Resource, RequiredBy string
	On                               string // the resource of the stop or grant, the closed one, or the child of the link
	Holder                           string // of the grant or membership: the principal, or one of its groups
	Group, Role                      string
	Parent                           string // of the link that blocks, was removed or has expired
	Condition                        *UnmetCondition
	Stop                             *ResourceStop
	Mapping                          string // that has placed the stop, or closed the resource
	Event                            *Event // that created the obstacle
	Pass                             string // with PASS_MISSING, the permission that is lacking on On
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
	// BlockingLink is set with LINK_LIMITED, if the API key can read the grants of its resource.
	BlockingLink *BlockingLink
}

// A BlockingLink is the nearest link whose limit keeps a grant from being inherited.
type BlockingLink struct {
	Link        StoredLink
	PassMissing bool    // the principal lacks the link's pass; otherwise the link's role lacks the permission
	Source      *Source // a grant that would apply if no link had limits; nil if the API key cannot read it
}

// A ChainEnd is a resource from which another inherits, and which has no further parents.
type ChainEnd struct {
	Resource string
	Type     string // empty if it has none
	Links    []Link // that lead to it, up to 100
	Closed   bool   // if so, its own links have no effect
	// LimitedChain is as in [Source].
	LimitedChain []StoredLink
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
	if m.Cause != nil {
		e.Cause = causeOf(m.Cause)
	}
	if m.Denial != nil {
		e.Denial = denialOf(m.Denial, m.ClosedResource)
	}
	return e
}

func causeOf(m *accessv1.DenialCause) *DenialCause {
	return &DenialCause{
		Code: m.Code, Message: m.Message, PublicMessage: m.PublicMessage, Facts: causeFactsOf(m.Facts), Remedy: m.Remedy, Advice: m.Advice,
	}
}

func causeFactsOf(m *accessv1.CauseFacts) CauseFacts {
	if m == nil {
		return CauseFacts{}
	}
	facts := CauseFacts{
		Principal: m.PrincipalId, IsActor: m.Actor, Permission: m.Permission, Resource: m.ResourceUri, RequiredBy: m.RequiredBy,
		On: m.On, Holder: m.Holder, Group: m.Group, Role: m.Role, Parent: m.ParentUri, Mapping: m.Mapping, Pass: m.Pass,
	}
	if m.Condition != nil {
		facts.Condition = new(unmetConditionOf(m.Condition))
	}
	if m.Stop != nil {
		facts.Stop = new(resourceStopOf(m.Stop))
	}
	if m.Event != nil {
		facts.Event = new(eventOf(m.Event))
	}
	return facts
}

func unmetConditionOf(m *accessv1.UnmetCondition) UnmetCondition {
	return UnmetCondition{m.Role.GetName(), m.ResourceUri, m.Condition, m.Name, m.Value}
}

func denialOf(m *accessv1.Denial, closed string) *Denial {
	d := &Denial{Reason: m.Reason, HeldOn: m.HeldOn, Roles: namesOf(m.Roles), SimilarPermissions: m.SimilarPermissions, SimilarPrincipals: m.SimilarPrincipals}
	for _, u := range m.UnmetConditions {
		d.UnmetConditions = append(d.UnmetConditions, unmetConditionOf(u))
	}
	for _, end := range m.ChainEnds {
		links, limited := chainOf(end.Links)
		d.ChainEnds = append(d.ChainEnds, ChainEnd{end.ResourceUri, end.Type, links, end.Closed, limited})
	}
	if m.BlockingLink != nil {
		d.BlockingLink = blockingLinkOf(m.BlockingLink)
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

func blockingLinkOf(m *accessv1.BlockingLink) *BlockingLink {
	blocking := &BlockingLink{Link: storedLinkOf(m.Link), PassMissing: m.PassMissing}
	if m.Source != nil {
		blocking.Source = new(sourceOf(m.Source))
	}
	return blocking
}
