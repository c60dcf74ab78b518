// Package remaining finds the access that a principal still has, and concludes whether any remains.
//
// It reads stored grants, so a grant counts even if a condition, a requirement or a stop on a resource keeps it from applying. The verdict
// NONE needs proof: whatever the caller may not see is a finding, and that finding never depends on what is there.
package remaining

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

type finding = organisationv1.AccessFinding

const (
	none    = organisationv1.AccessVerdict_ACCESS_VERDICT_NONE
	remains = organisationv1.AccessVerdict_ACCESS_VERDICT_REMAINS
	unknown = organisationv1.AccessVerdict_ACCESS_VERDICT_UNKNOWN
	blocked = organisationv1.AccessVerdict_ACCESS_VERDICT_BLOCKED
)

const (
	// maxListed is how many grants, groups or keys of one project get a finding each.
	maxListed = 10
	// maxCounted is how many grants a scan examines once the verdict is known. Until then, only the budget limits it, which fails the call.
	maxCounted = 10_000
)

// A Request selects what Report examines.
type Request struct {
	Work      *rpc.Work
	Project   *fsm.Project
	Principal string
	// URI is canonical. Unless it is empty, only the access on and below it in Project counts.
	URI string
	// Capabilities says what a key can do, as far as the caller may see that.
	Capabilities func(*rpc.Work, *fsm.Key) *organisationv1.KeyCapabilities
}

// A report collects the findings.
type report struct {
	Request
	call     *rpc.Call
	provider *fsm.Provider // of the principal, if that is a provider's user
	findings []*finding
	examined []string // the names of the projects
	// isStoppedKey says that the principal is a key that cannot use its admin grants. Its stop is in the key's own project.
	isStoppedKey bool
}

// Report examines the principal's access. The caller must have been authorized for the project of the request, and must check the budget
// of the work afterwards.
func Report(request Request) *organisationv1.GetRemainingAccessResponse {
	r := &report{Request: request, call: request.Work.Call}
	organisation := r.call.Caller.Organisation
	if organisation.IsOfProvider(r.Principal) && !fsm.IsGroup(r.Principal) {
		r.provider, _ = r.call.State.FindProvider(organisation.ID, r.Principal)
	}
	r.noteSpelling()
	if fsm.IsKeyPrincipal(r.Principal) {
		r.examineKey()
	}
	if !r.Project.IsBuiltIn() {
		r.examine(r.Project)
	}
	seesOrganisation := r.call.Caller.ActsEverywhere() && r.call.MaySee("principal.assignment.list", "principal", r.Principal)
	if r.URI == "" {
		r.examineOtherProjects(seesOrganisation)
	}
	r.examineAdmin(seesOrganisation)

	response := &organisationv1.GetRemainingAccessResponse{
		Verdict: verdictOf(r.findings), Findings: r.findings, ProjectNames: r.examined, Stopped: r.Project.IsStopped(r.Principal),
	}
	response.Summary = r.summary(response.Verdict)
	if r.provider != nil {
		response.IdentityProvider = r.provider.Name
	}
	return response
}

func (r *report) examineOtherProjects(seesOrganisation bool) {
	if !seesOrganisation || !r.call.MaySee("project.get") {
		r.noteHidden("access in other projects")
		return
	}
	for p := range r.call.Caller.Organisation.Projects("") {
		if p.ID != r.Project.ID && !p.IsBuiltIn() && r.Work.Spend(rpc.ReadEntrySteps) {
			r.examine(p)
		}
	}
}

func (r *report) examineAdmin(seesOrganisation bool) {
	builtIn, _ := r.call.Caller.Organisation.Project(fsm.BuiltInProject)
	canHaveAny := r.call.Caller.Organisation.IsOfProvider(r.Principal) || fsm.IsKeyPrincipal(r.Principal)
	switch {
	case seesOrganisation:
		r.examine(builtIn)
	case canHaveAny:
		r.noteHidden("admin permissions")
	}
}

func (r *report) noteHidden(what string) {
	r.findings = append(r.findings, &finding{
		Kind: organisationv1.FindingKind_FINDING_KIND_HIDDEN, Verdict: unknown,
		Message: fmt.Sprintf("you are not allowed to see whether %s has %s", name(r.Principal), what),
		Remedy:  "ask somebody with an admin role on the whole organisation",
	})
}

// noteSpelling keeps a report on corp/Dora from clearing the user who signs in as corp/dora.
func (r *report) noteSpelling() {
	if r.provider == nil || r.call.IsConfined() {
		return
	}
	user, isProvisioned := r.provider.PushedAs(r.Principal)
	if !isProvisioned || r.provider.Principal(user) == r.Principal {
		return
	}
	spelled := name(r.provider.Principal(user))
	r.findings = append(r.findings, &finding{
		Kind: organisationv1.FindingKind_FINDING_KIND_OTHER_SPELLING, Verdict: unknown,
		Message: fmt.Sprintf("the identity provider %s knows %s as %s", r.provider.Name, name(r.Principal), spelled),
		Remedy:  "use the name " + spelled,
	})
}

// verdictOf returns the gravest verdict of some findings.
func verdictOf(findings []*finding) organisationv1.AccessVerdict {
	for _, verdict := range []organisationv1.AccessVerdict{remains, unknown, blocked} {
		if slices.ContainsFunc(findings, func(f *finding) bool { return f.Verdict == verdict }) {
			return verdict
		}
	}
	return none
}

func (r *report) summary(verdict organisationv1.AccessVerdict) string {
	subject := name(r.Principal)
	if r.URI != "" {
		subject += " on " + name(r.URI)
	}
	switch verdict {
	case remains:
		return "some access remains for " + subject
	case unknown:
		return "some access may remain for " + subject
	case blocked:
		return "some access is still stored for " + subject + ", but a stop or a deactivation blocks it"
	}
	if r.notesEveryone() {
		subject += ", except what is granted to everyone"
	}
	return "no access remains for " + subject
}

func (r *report) notesEveryone() bool {
	return slices.ContainsFunc(r.findings, func(f *finding) bool { return f.Kind == organisationv1.FindingKind_FINDING_KIND_EVERYONE })
}
