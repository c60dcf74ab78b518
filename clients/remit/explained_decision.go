package remit

import (
	"cmp"
	"context"
	"sync"
)

// An ExplainedDecision is the decision of a check, with its cause. Printing it, or encoding it as JSON, reveals only what
// the denied user may see.
type ExplainedDecision struct {
	Allowed bool
	// PublicMessage is the only part that is safe to show to the denied user. It is empty if the check is allowed.
	PublicMessage string

	details StaffDetails
}

// StaffDetails can name resources, groups and rules that are secret. Log them, or show them to your support staff, but
// never to the denied user.
type StaffDetails struct {
	// Code is that of the [DenialCause], or one of [AccessChanged], [CauseUnknown], [KeyCannotExplain] and [ShadowMode].
	// Like Message, it is empty if remit explains an allowed check.
	Code    string
	Message string
	// Explanation is nil with [AccessChanged], [KeyCannotExplain] and [ShadowMode].
	Explanation *Explanation
}

// Codes of a decision for which remit has no cause.
const (
	// AccessChanged means that remit now decides otherwise than the check, whose decision stands.
	AccessChanged = "ACCESS_CHANGED"
	// CauseUnknown means that the node runs an older release.
	CauseUnknown = "CAUSE_UNKNOWN"
	// KeyCannotExplain means that the API key can check, but lacks the admin role viewer.
	KeyCannotExplain = "KEY_CANNOT_EXPLAIN"
	// ShadowMode means that the decision is that of your previous system.
	ShadowMode = "SHADOW_MODE"
)

const genericDenial = "You do not have permission to do this."

// StaffOnly returns what the denied user must not see.
func (d ExplainedDecision) StaffOnly() StaffDetails { return d.details }

// String returns the public message.
func (d ExplainedDecision) String() string { return d.PublicMessage }

// explainedDecision never overrules the check, and never pairs it with the explanation of another decision.
func explainedDecision(allowed bool, e Explanation) ExplainedDecision {
	switch {
	case e.Allowed != allowed:
		return withoutCause(allowed, StaffDetails{Code: AccessChanged, Message: "Access has changed since the check."})
	case allowed:
		return withoutCause(allowed, StaffDetails{Explanation: &e})
	case e.Cause == nil:
		return withoutCause(allowed, StaffDetails{Code: CauseUnknown, Message: "The node reports no cause: upgrade every node.", Explanation: &e})
	}
	details := StaffDetails{Code: e.Cause.Code, Message: e.Cause.Message, Explanation: &e}
	return ExplainedDecision{PublicMessage: cmp.Or(e.Cause.PublicMessage, genericDenial), details: details}
}

// unexplainedDecision keeps the check's decision if only the key stands in the way of its explanation. Such a key would
// otherwise turn every denial into an outage.
func unexplainedDecision(allowed bool, err error) (ExplainedDecision, error) {
	if Reason(err) != "PERMISSION_MISSING" {
		return ExplainedDecision{}, err
	}
	const message = "The API key needs the admin role viewer to explain a check. Create such a key: remit key create NAME --admin-role viewer"
	return withoutCause(allowed, StaffDetails{Code: KeyCannotExplain, Message: message}), nil
}

func shadowDecision(allowed bool) ExplainedDecision {
	return withoutCause(allowed, StaffDetails{Code: ShadowMode, Message: "The previous system decides in shadow mode."})
}

func withoutCause(allowed bool, details StaffDetails) ExplainedDecision {
	if allowed {
		return ExplainedDecision{Allowed: true, details: details}
	}
	return ExplainedDecision{PublicMessage: genericDenial, details: details}
}

// Explain is like [Authorizer.Check], but also returns why. The API key needs the admin role viewer.
func (a *Authorizer) Explain(ctx context.Context, permission, resource string, options ...QuestionOption) (ExplainedDecision, error) {
	return a.explain(ctx, options, a.questions([]string{permission}, []string{resource}, options))
}

// explain makes the check first, so that it waits, fails and remembers exactly as a check does.
func (a *Authorizer) explain(ctx context.Context, options []QuestionOption, bind binder) (ExplainedDecision, error) {
	bind = sync.OnceValues(bind) // an unsaved row gets another ID each time
	allowed, err := single(a.check(ctx, 1, options, bind))
	if err != nil {
		return ExplainedDecision{}, err
	}
	if a.client.isShadow(questionOptionsOf(options)) {
		return shadowDecision(allowed), nil
	}
	explanation, err := a.explanation(ctx, bind, allowed)
	if err != nil {
		return unexplainedDecision(allowed, a.mark(err))
	}
	return explainedDecision(allowed, explanation), nil
}

// explanation reads a state that is as fresh as the one that has decided the check.
func (a *Authorizer) explanation(ctx context.Context, bind binder, allowed bool) (Explanation, error) {
	questions, err := bind()
	if err != nil {
		return Explanation{}, err
	}
	if err := a.outageError(ctx); err != nil { // a remembered check has not noticed it
		return Explanation{}, err
	}
	needed := ownChanges
	if allowed {
		needed = ownRevocations
	}
	point, err := a.pointFor(ctx, pathsOf(questions), needed)
	if err != nil {
		return Explanation{}, err
	}
	q := questions[0]
	return readAt(ctx, a, point, func(ctx context.Context) (Explanation, error) {
		return a.client.Explain(ctx, q.Subject, q.Permission, q.Resource,
			Values(q.Values), Links(q.Parents...), AtLeast(point.token), FreshMapping(point.mapping))
	})
}
