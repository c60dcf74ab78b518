package access

import (
	"fmt"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"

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
	lines = append(lines, "to lift the stop: "+c.Command("start", stopped.names(), flags...))
	return append(lines, mappedStopLines(answer)...)
}

// mappedStopLines follow the command that lifts a stop, which fails for a mapping's.
func mappedStopLines(answer *accessv1.ExplainResponse) []string {
	if !answer.GetHasMapping() {
		return nil
	}
	return []string{"if a row has placed the stop, change that row instead: remit sync why finds it"}
}

// required names a requirement or an alternative, as "b on /ws/1".
func required(r *accessv1.RequirementResult) string {
	text := cli.Printable(r.GetPermission())
	if r.GetOn() != "" && r.GetResourceUri() != "" {
		text += " on " + cli.Name(r.GetResourceUri())
	}
	return text
}

func requires(r *accessv1.RequirementResult) string {
	return r.GetRequiredBy() + " requires " + required(r)
}

// metLines name the requirements of an allowed check, each with an alternative or a grant that meets it.
func metLines(c *api.Connection, answer *accessv1.ExplainResponse) []string {
	return cli.Map(answer.GetRequirements(), func(r *accessv1.RequirementResult) string {
		line, through := requires(r)+": met", " by "
		if i := slices.IndexFunc(r.GetAlternatives(), (*accessv1.RequirementResult).GetMet); i >= 0 {
			r = r.Alternatives[i]
			line, through = line+" by "+required(r), ", granted as "
		}
		if len(r.GetSources()) == 0 { // it takes none, or the caller cannot read the grants there
			return line
		}
		return line + through + sources.Describe(c, r.GetSources()[0])
	})
}

// unmetLines name the requirements that are not met, each with the explanation of its own denial.
func (e *explainer) unmetLines(who *subject, asked *accessv1.ExplainRequest, answer *accessv1.ExplainResponse) (lines []string) {
	rules := sync.OnceValue(func() *sources.Rules { return sources.ReadRules(e.cmd.Context(), e.c) })
	why := func(r *accessv1.RequirementResult, isAlternative bool) []string {
		switch {
		case len(r.GetAlternatives()) > 0:
			return nil
		case len(r.GetConditions()) > 0:
			return cli.Distinct(cli.Map(r.GetDenial().GetUnmetConditions(), func(unmet *accessv1.UnmetCondition) string { return e.needs(unmet, asked) }))
		case r.GetResourceUri() == "":
			return []string{fmt.Sprintf("it is checked on %s, which matches no path on or above the resource", cli.Name(r.GetOn()))}
		case r.GetDenial() == nil:
			return []string{"you are not allowed to see why"}
		}
		term, denied := proto.CloneOf(asked), &accessv1.ExplainResponse{Denial: r.GetDenial()}
		term.Permission, term.ResourceUri = r.GetPermission(), r.GetResourceUri()
		if closed := answer.GetClosedResource(); closed != "" && index.Covers(closed, term.ResourceUri) {
			denied.ClosedResource = closed
		}
		if isAlternative { // a grant is only one of the remedies
			return e.grantLines(who, term, denied, "")
		}
		if advice := insteadOfGrant(r, denied, rules().IsReserved(r.GetPermission())); advice != "" && len(e.missing.OfRow) == 0 {
			return append(e.grantLines(who, term, denied, ""), advice)
		}
		return e.grantLines(who, term, denied, "to meet it")
	}
	add := func(indent, name string, r *accessv1.RequirementResult) {
		lines = append(lines, indent+name+": not met")
		for _, line := range why(r, indent != "") {
			lines = append(lines, indent+"  "+line)
		}
	}
	for _, r := range answer.GetRequirements() {
		if r.GetMet() {
			continue
		}
		add("", requires(r), r)
		for _, one := range r.GetAlternatives() {
			if one.GetRequiredBy() == r.GetRequiredBy() {
				add("  ", required(one), one)
			} else {
				add("  ", requires(one), one)
			}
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
