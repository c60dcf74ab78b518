package access

import (
	"fmt"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/client/sources"
	"github.com/remit-io/remit/index"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// stopLines explain a denial by a stop on a resource.
func stopLines(c *api.Connection, who *subject, asked *accessv1.ExplainRequest, answer *accessv1.ExplainResponse) (lines []string) {
	d := answer.GetDenial()
	stop := d.GetStop()
	if stop == nil {
		return []string{who.String() + " is stopped on a resource whose grants you cannot read"}
	}
	stopped := &subject{principal: stop.GetPrincipalId(), everyone: stop.GetEveryone()}
	lines = []string{fmt.Sprintf("%s is stopped %s", stopped, sources.StopExtent(stop))}
	if d.GetBlocked() != nil {
		lines[0] += ", which blocks " + sources.Describe(c, d.GetBlocked())
	}
	if d.GetRevoked() != nil {
		lines = append(lines, "stopped "+when(d.GetRevoked()))
	}
	lifted := stop.GetPermissions()
	if slices.Contains(lifted, asked.GetPermission()) { // the others can stay stopped
		lifted = []string{asked.GetPermission()}
	}
	flags := stopped.flags("--on", stop.GetResourceUri())
	for _, permission := range lifted {
		flags = append(flags, "--permission", permission)
	}
	return append(lines, "to lift the stop: "+c.Command("start", stopped.names(), flags...))
}

// requires names a requirement, as "a requires b on /ws/1".
func requires(r *accessv1.RequirementResult) string {
	text := r.GetRequiredBy() + " requires " + r.GetPermission()
	if r.GetOn() != "" && r.GetResourceUri() != "" {
		text += " on " + cli.Name(r.GetResourceUri())
	}
	return text
}

// metLines name the requirements of an allowed check, each with a grant that meets it.
func metLines(c *api.Connection, answer *accessv1.ExplainResponse) []string {
	return cli.Map(answer.GetRequirements(), func(r *accessv1.RequirementResult) string {
		if len(r.GetSources()) == 0 { // the caller cannot read the grants there
			return requires(r) + ": met"
		}
		return requires(r) + ": met by " + sources.Describe(c, r.GetSources()[0])
	})
}

// unmetLines name the requirements that are not met, each with the explanation of its own denial.
func (e *explainer) unmetLines(who *subject, asked *accessv1.ExplainRequest, answer *accessv1.ExplainResponse) (lines []string) {
	rules := sync.OnceValue(func() *sources.Rules { return sources.ReadRules(e.cmd.Context(), e.c) })
	for _, r := range answer.GetRequirements() {
		if r.GetMet() {
			continue
		}
		var why []string
		switch {
		case r.GetResourceUri() == "":
			why = []string{fmt.Sprintf("it is checked on %s, which matches no path on or above the resource", cli.Name(r.GetOn()))}
		case r.GetDenial() == nil:
			why = []string{"you are not allowed to see why"}
		default:
			term, denied := proto.CloneOf(asked), &accessv1.ExplainResponse{Denial: r.GetDenial()}
			term.Permission, term.ResourceUri = r.GetPermission(), r.GetResourceUri()
			if closed := answer.GetClosedResource(); closed != "" && index.Covers(closed, term.ResourceUri) {
				denied.ClosedResource = closed
			}
			if advice := insteadOfGrant(r, denied, rules().IsReserved(r.GetPermission())); advice != "" && len(e.missing.ofRow) == 0 {
				why = append(e.grantLines(who, term, denied, ""), advice)
			} else {
				why = e.grantLines(who, term, denied, "to meet it")
			}
		}
		lines = append(lines, requires(r)+": not met")
		for _, line := range why {
			lines = append(lines, "  "+line)
		}
	}
	return lines
}

// insteadOfGrant returns advice for an unmet requirement that a direct grant would defeat, such as a gate whose parent was left out.
func insteadOfGrant(r *accessv1.RequirementResult, denied *accessv1.ExplainResponse, isReserved bool) string {
	d := denied.GetDenial()
	switch d.GetReason() {
	case accessv1.DenialReason_STOPPED, accessv1.DenialReason_STOPPED_ON_RESOURCE, accessv1.DenialReason_CONDITION_NOT_MET: // which have their own
		return ""
	}
	takesParents := r.GetOn() == "" && d.GetClosedOff() == nil && denied.GetClosedResource() != r.GetResourceUri()
	switch isElsewhere := takesParents && d.GetReason() == accessv1.DenialReason_HELD_ELSEWHERE; {
	case isElsewhere && d.GetHeldConditionally():
		return "if the resource inherits it from a parent there, add --parent PARENT, and --value for the role's conditions"
	case isElsewhere:
		return "if the resource inherits it from a parent there, add --parent PARENT"
	case isReserved && takesParents:
		return r.GetPermission() + " is reserved: check for a missing --parent or --value, since a direct grant could bypass its rule"
	case isReserved && len(d.GetRoles()) > 0:
		return r.GetPermission() + " is reserved, and comes with these roles: " + cli.NameList(cli.Names(d.GetRoles()))
	case isReserved:
		return r.GetPermission() + " is reserved: a direct grant could bypass its rule"
	}
	return ""
}
