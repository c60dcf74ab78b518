package mappings

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

const (
	// maxSilence lets a relay miss one of its reports, which come every minute.
	maxSilence = 150 * time.Second
	// maxLagSeconds is where remit sync status reports a problem too.
	maxLagSeconds = 30
)

// ListMappings returns the mappings of a project.
func (s *Service) ListMappings(ctx context.Context, req *mappingsv1.ListMappingsRequest) (*mappingsv1.ListMappingsResponse, error) {
	c, v := rpc.InProject(ctx)
	tenant := req.Tenant
	if tenant != "" {
		canonical, err := index.ParseURI(tenant)
		if err != nil {
			return nil, err
		}
		tenant = canonical
	}
	resp := &mappingsv1.ListMappingsResponse{Token: s.States.TokenOf(c.State)}
	for m := range v.Project.Mappings() {
		described := describe(m, tenant, time.Now())
		if described.Report != nil && tenant == "" && c.MayAskAbout(v.Project.Name, "/") {
			described.Report.Problems = append(described.Report.Problems, formerNames(c.Caller.Organisation, v.Project, m)...)
		}
		resp.Mappings = append(resp.Mappings, described)
	}
	return resp, nil
}

// formerNames reports where the rows and an identity provider disagree: a renamed user has her mapped access only once they agree again.
// That is no problem of the relay's, so it does not change the mapping's state.
func formerNames(o *fsm.Organisation, p *fsm.Project, m *fsm.Mapping) (problems []string) {
	const maxProblems = 5
	if len(o.Providers()) == 0 {
		return nil
	}
	for name := range p.Stopped("") {
		if !o.IsOfProvider(name) || !p.IsStoppedOnlyByProvider(name) {
			continue
		}
		record, hasAccess := firstAccess(p, m, name)
		if !hasAccess {
			continue
		}
		if len(problems) == maxProblems {
			return append(problems, "rows have further names that their identity provider has renamed or deleted")
		}
		problems = append(problems, fmt.Sprintf("%s still has %q, whom the identity provider has renamed or deleted, so that name is stopped: "+
			"give the rows the user's new name, or delete them", cmp.Or(strings.Join(m.TablesOf(record), " or "), "a table"), name))
	}
	return problems
}

// firstAccess returns a grant or membership that a mapping has given a principal.
func firstAccess(p *fsm.Project, m *fsm.Mapping, principal string) (fsm.MappedRecord, bool) {
	for r := range fsm.RecordsOfPrincipal(p, principal, "") {
		if r.Kind != fsm.MappedKind(fsm.TypePrincipalName) && fsm.WriterOf(p, r) == m {
			return r, true
		}
	}
	return fsm.MappedRecord{}, false
}

func describe(m *fsm.Mapping, tenant string, now time.Time) *mappingsv1.Mapping {
	described := &mappingsv1.Mapping{
		Name: m.Name(), Digest: m.Digest, State: mappingsv1.MappingState_NOT_REPORTING,
		MaxLagSeconds: m.Lag.BoundSeconds(), Bounded: m.Lag.IsBounded(), Stale: m.Lag.IsStale(), Unrepaired: m.Lag.AwaitsRepair(),
	}
	if tenant == "" {
		described.Redirects = int32(m.RedirectCount())
	}
	report := new(mappingsv1.MappingReport)
	if len(m.Report) == 0 || proto.Unmarshal(m.Report, report) != nil {
		return described
	}
	isBusy := report.Activity != ""
	if tenant != "" {
		report = ofTenant(report, tenant)
	}
	described.Report = report
	described.ReportedAt = convert.Timestamp(m.ReportedAt)
	switch {
	case now.Sub(time.UnixMilli(m.ReportedAt)) > maxSilence:
		described.State = mappingsv1.MappingState_NOT_REPORTING
	case m.Lag.IsStale() || report.Blocked || report.Bad > 0 || report.LagSeconds > maxLagSeconds && !isBusy:
		described.State = mappingsv1.MappingState_NEEDS_ATTENTION
	case isBusy:
		described.State = mappingsv1.MappingState_CATCHING_UP
	default:
		described.State = mappingsv1.MappingState_FOLLOWING
	}
	return described
}

// ofTenant leaves out all that could tell of another tenant, such as the text of a problem.
func ofTenant(all *mappingsv1.MappingReport, path string) *mappingsv1.MappingReport {
	isBelow := func(tenant string) bool { return tenant != "" && index.Covers(path, tenant) }
	own := &mappingsv1.MappingReport{Blocked: all.Blocked, Incomplete: all.Incomplete}
	for _, t := range all.Tenants {
		if isBelow(t.Tenant) {
			own.Tenants = append(own.Tenants, t)
			own.Pending += t.Pending
			own.Bad += t.Bad
			own.LagSeconds = max(own.LagSeconds, t.LagSeconds)
		}
	}
	for _, row := range all.BadRows {
		if isBelow(row.Tenant) {
			own.BadRows = append(own.BadRows, row)
		}
	}
	return own
}
