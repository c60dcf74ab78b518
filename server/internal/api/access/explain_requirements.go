package access

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// addRequirements says for each clause of a permission whether the subject meets it.
func (e *explanation) addRequirements(c *rpc.Call, w *rpc.Work, v convert.View, wanted *fsm.Permission) (err error) {
	clauses, known := v.Project.Clauses(wanted), map[fsm.Term]*accessv1.RequirementResult{}
	v.Project = v.Project.WithoutRequirements()
	for _, clause := range clauses {
		result := &accessv1.RequirementResult{Permission: conditions.OfClause(clause...).String(), RequiredBy: clause[0].RequiredBy.Name, ResourceUri: e.uri}
		denial := &accessv1.Denial{Reason: accessv1.DenialReason_REQUIREMENT_NOT_MET}
		for _, t := range clause {
			if known[t] == nil {
				if known[t], err = e.explainTerm(c, w, v, t); err != nil {
					return err
				}
			}
			one := known[t]
			result.Alternatives, result.Met = append(result.Alternatives, one), result.Met || one.Met
			denial.UnmetConditions = append(denial.UnmetConditions, one.Denial.GetUnmetConditions()...)
		}
		if len(clause) == 1 {
			result = result.Alternatives[0]
		} else if !result.Met {
			result.Denial, denial.UnmetConditions = denial, denial.UnmetConditions[:min(len(denial.UnmetConditions), maxNear)]
			if len(denial.UnmetConditions) > 0 { // a grant would not help
				denial.Reason = accessv1.DenialReason_CONDITION_NOT_MET
			}
		}
		e.response.Requirements = append(e.response.Requirements, result)
		if own := e.response.Denial; result.Met && hasAlternative(result, own.GetUnmetRequirement()) {
			own.UnmetRequirement = nil
		}
	}
	return nil
}

// hasAlternative reports whether a permission is among the alternatives of a requirement.
func hasAlternative(required *accessv1.RequirementResult, permission string) bool {
	return permission != "" && slices.ContainsFunc(alternativesOf(required), func(r *accessv1.RequirementResult) bool { return r.Permission == permission })
}

// explainTerm says whether the subject meets a term. It explains a permission if the caller could ask about that itself.
func (e *explanation) explainTerm(c *rpc.Call, w *rpc.Work, v convert.View, t fsm.Term) (*accessv1.RequirementResult, error) {
	who, m := e.who.Required(), conditions.OfClause(t).Message()
	result := &accessv1.RequirementResult{Permission: m.Permission, RequiredBy: t.RequiredBy.Name, On: m.On, Conditions: m.Conditions}
	if m.Conditions != nil {
		denial := &accessv1.Denial{Reason: accessv1.DenialReason_CONDITION_NOT_MET}
		for _, condition := range t.Conditions() {
			if !who.Meets([]string{condition.String()}) { // the SDKs need a role
				denial.UnmetConditions = append(denial.UnmetConditions, unmetMessage(who, condition, &historyv1.NamedRecord{}, e.uri))
			}
		}
		if result.ResourceUri, result.Met = e.uri, denial.UnmetConditions == nil; !result.Met {
			result.Denial = denial
		}
		return result, nil
	}
	at, ok := t.At(e.uri)
	if !ok {
		return result, nil
	}
	if result.ResourceUri = at; !c.Redaction(v.Project).MayRead(at) || !c.MaySee("permission.get", "permission", t.Permission.Name) {
		result.Met = v.Project.Allows(who, at, t.Permission)
		return result, nil
	}
	term, err := explain(c, w, v, &explanation{who: who, uri: at, permission: t.Permission.Name, isRequired: true, isRequiredOnPath: m.On != ""})
	if err != nil {
		return nil, err
	}
	const maxSources = 10 // of up to 32 terms
	if result.Met, result.Denial = term.response.Allowed, term.response.Denial; !result.Met && !e.response.Allowed {
		e.unmet = append(e.unmet, term)
	}
	result.Sources = term.response.Sources[:min(len(term.response.Sources), maxSources)]
	return result, nil
}

func unmetMessage(who fsm.Subject, c fsm.Condition, role *historyv1.NamedRecord, uri string) *accessv1.UnmetCondition {
	m := &accessv1.UnmetCondition{Role: role, ResourceUri: uri, Condition: c.String(), Name: c.Name, Failure: new(failureOf(c, who))}
	if value, ok := who.Values[c.Name]; ok {
		m.Value = &value
	}
	return m
}

// resourceStopEvent returns the event that placed a stop on a resource.
func resourceStopEvent(w *rpc.Work, v convert.View, stop *accessv1.ResourceStop, permission string) *historyv1.Event {
	if stop == nil {
		return nil
	}
	history := grantsInHistory(w, v, nil)
	history.query = fsm.NewHistoryQuery(v.Organisation).On(stop.ResourceUri)
	for event, change := range history.changes() {
		isPlaced := change.Type == historyv1.RecordType_RESOURCE_STOP && change.Action == historyv1.Action_STOPPED
		if !isPlaced || change.ResourceUri != stop.ResourceUri || change.PrincipalId != stop.PrincipalId {
			continue
		}
		isSame := len(change.Permissions)+len(stop.Permissions) == 0
		for _, named := range change.Permissions {
			isSame = isSame || len(stop.Permissions) > 0 && named.Id == permission
		}
		if isSame {
			return withOnly(event, change)
		}
	}
	return nil
}
