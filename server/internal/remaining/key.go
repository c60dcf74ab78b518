package remaining

import (
	"fmt"

	"github.com/remit-io/remit/fsm"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// examineKey adds the finding about a principal that names an API key. Grants do not decide it, because a key without any can still run
// checks, and may operate the cluster, take snapshots or provision users.
func (r *report) examineKey() {
	key, exists := r.call.State.KeyOf(r.call.Caller.Organisation, r.Principal)
	if !exists || !r.maySeeKey(key) { // one finding for both, so that it does not reveal which keys exist
		r.findings = append(r.findings, &finding{
			Kind: organisationv1.FindingKind_FINDING_KIND_HIDDEN, Verdict: unknown,
			Message: fmt.Sprintf("%s matches the ID of no API key that you are allowed to see", name(r.Principal)),
			Remedy:  "name a key as key:ID, with the ID that remit key list shows, or ask somebody who can list the key",
		})
		return
	}

	can := r.Capabilities(r.Work, key)
	f := &finding{Kind: organisationv1.FindingKind_FINDING_KIND_API_KEY, Verdict: remains, ProjectName: key.Project}
	r.findings = append(r.findings, f)
	subject := fmt.Sprintf("API key %s of project %s", name(key.Name), key.Project)
	state := "valid"
	switch can.State {
	case organisationv1.KeyState_KEY_STATE_EXPIRED, organisationv1.KeyState_KEY_STATE_INVALIDATED:
		f.Verdict = none
		f.Message = subject + " is no longer valid"
		return
	case organisationv1.KeyState_KEY_STATE_STOPPED:
		r.isStoppedKey = true
		f.Verdict = blocked
		state = "stopped"
	case organisationv1.KeyState_KEY_STATE_UNVERIFIED:
		state = "unverified after a restore"
	default:
	}
	f.Message = fmt.Sprintf("%s is %s (capabilities: %s)", subject, state, can.Summary)
	if r.URI != "" && !r.reachesWholeProject(key) {
		f.Verdict = none // its admin grants decide
		return
	}
	f.Remedy = "invalidate the API key"
}

// maySeeKey reports whether ListAPIKeys or WhoAmI would show the caller a key.
func (r *report) maySeeKey(key *fsm.Key) bool {
	caller := r.call.Caller
	return key.ID == caller.ID() || caller.ActsOn(key.ProjectID) && r.call.MaySee("apiKeys.list", "project", key.Project)
}

// reachesWholeProject reports whether a key can read or affect all resources of the request's project without an admin grant.
func (r *report) reachesWholeProject(key *fsm.Key) bool {
	_, isSCIMKey := r.call.Caller.Organisation.PushingProvider(key.ID)
	if key.Backup || isSCIMKey || r.call.State.IsOperator(key.ID) {
		return true
	}
	isValidThere := key.Project == fsm.BuiltInProject || key.ProjectID == r.Project.ID
	return isValidThere && !key.IsConfined()
}
