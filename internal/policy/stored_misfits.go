package policy

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/conditions"
)

// How many stored misfits a warning counts, and how many of them it shows.
const maxCounted, maxExamples = 10_000, 5

// warnOfStoredMisfits warns about the stored data that a plan keeps, and that does not fit the types that it sets or starts to enforce.
// It never fails, since the plan may revoke access.
func (l looker) warnOfStoredMisfits(cmd *cobra.Command, p *plan) {
	if p.types.desired.schema == nil || !p.types.replaces() && !p.types.startsEnforced() {
		return
	}
	request := &accessv1.ListStoredTypeErrorsRequest{
		ProjectName: l.name, ResourceTypes: typesMessage(p.types.desired.schema), Consistency: l.names.Freshness(), Token: l.names.Token(),
	}
	isGone, found, examples := p.removals(), map[planner.Record]bool{}, []string{}
	err := api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		request.Pagination = page
		answer, err := l.access.ListStoredTypeErrors(l.ctx, request)
		for _, e := range answer.GetErrors() {
			if r := recordOf(e); !found[r] && !isGone(r, e.GetError().GetCondition()) { // a page can come twice
				if found[r] = true; len(examples) < maxExamples {
					examples = append(examples, "  "+storedWords(r)+": "+cli.Printable(cli.InShellWords(e.GetError().GetMessage())))
				}
			}
		}
		if len(found) >= maxCounted {
			return nil, err
		}
		return answer.GetPagination(), err
	})
	if len(found) == 0 {
		if err != nil {
			cmd.PrintErrf("warning: cannot tell whether the stored data fits the types: %v\n", err)
		}
		return
	}
	count, consequence := cli.Count(len(found), "stored record"), ""
	if err != nil || len(found) >= maxCounted {
		count = "at least " + count
	}
	if p.types.desired.enforced {
		consequence = ", and checks of paths that do not fit would be rejected"
	}
	cmd.PrintErrln("warning: " + count + " would not fit the types" + consequence + ":")
	for _, example := range examples {
		cmd.PrintErrln(example)
	}
	if len(found) > len(examples) {
		cmd.PrintErrln("  … remit type errors lists all of them, once the types are applied")
	}
}

// recordOf returns the record that does not fit. For a grant, a stop or a requirement, it stands for all on its resource.
func recordOf(e *accessv1.StoredTypeError) planner.Record {
	uri, holder := e.GetError().GetResourceUri(), e.GetName()
	if e.GetEveryone() {
		holder = fsm.Everyone
	}
	switch e.GetRecordType() {
	case historyv1.RecordType_GRANT:
		return planner.Record{Kind: planner.Grant, Principal: holder, Resource: uri}
	case historyv1.RecordType_RESOURCE_STOP:
		return planner.Record{Kind: planner.StoppedOn, Principal: holder, Resource: uri}
	case historyv1.RecordType_PERMISSION:
		return planner.Requires(e.GetName(), "", uri)
	case historyv1.RecordType_ROLE:
		return planner.Record{Kind: planner.Role, Name: e.GetName()}
	case historyv1.RecordType_GROUP:
		return planner.Record{Kind: planner.Group, Name: e.GetName()}
	case historyv1.RecordType_RESOURCE:
		return closedMark(uri)
	case historyv1.RecordType_LINK, historyv1.RecordType_LIMITED_LINK:
		return link(uri, e.GetError().GetParentUri())
	}
	return planner.Record{Kind: planner.DisplayName, Resource: uri}
}

// asReported returns the results of recordOf that a stored record can have. An error about a link may name only one of its ends.
func asReported(r planner.Record) []planner.Record {
	switch r.Kind {
	case planner.Grant, planner.StoppedOn:
		r.IsRole, r.Name = false, ""
	case planner.Requirement:
		alternatives, _ := conditions.RequirementOf(r.Requirement())
		var all []planner.Record
		for _, a := range alternatives {
			all = append(all, planner.Requires(r.Name, "", a.On))
			for _, c := range a.Conditions {
				all = append(all, planner.Requires(r.Name, c, ""))
			}
		}
		return all
	case planner.Link:
		return []planner.Record{link(r.Resource, r.Name), link(r.Resource, ""), link(r.Name, "")}
	}
	return []planner.Record{r}
}

// removals returns a function that reports whether a plan removes a result of recordOf, or the condition of a role.
func (p *plan) removals() func(r planner.Record, condition string) bool {
	removed, gone := map[planner.Record]bool{}, map[planner.Record]bool{}
	for _, d := range p.differences {
		if marks[d.Action] == "-" {
			removed[d.Record] = true
			for _, r := range asReported(d.Record) {
				gone[r] = true
			}
		}
	}
	for stored := range p.comparison.Stored.Records {
		if len(gone) > 0 && !removed[stored] {
			for _, r := range asReported(stored) {
				delete(gone, r)
			}
		}
	}
	return func(r planner.Record, condition string) bool {
		if r.Kind == planner.Requirement {
			r.Principal, condition = condition, ""
		}
		role := p.comparison.Desired.Role(r.Name)
		return gone[r] || condition != "" && role != nil && !slices.Contains(role.Conditions, condition) ||
			r.Kind == planner.Requirement && removed[planner.Record{Kind: planner.Permission, Name: r.Name}] ||
			r.Kind == planner.Grant && removed[planner.Record{Kind: planner.Group, Name: r.Principal}]
	}
}

// storedWords names a result of recordOf, without the path that its error has.
func storedWords(r planner.Record) string {
	switch r.Kind {
	case planner.Grant:
		return "grant to " + cli.Holder(r.Principal).String()
	case planner.StoppedOn:
		return "stop of " + cli.Holder(r.Principal).String()
	case planner.Requirement:
		return "requirement of " + cli.Name(r.Name)
	case planner.Role, planner.Group:
		return subject(r)
	}
	return r.Kind.Noun()
}
