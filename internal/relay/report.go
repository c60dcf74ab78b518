package relay

import (
	"context"
	"math"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/relay/store"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
)

// The leading relay reports its status to remit, for those who cannot read the database. It does that beside its rounds, so that it cannot
// delay a revocation.

const (
	// reportInterval is the shortest pause between two reports, and maxReportAge the longest.
	reportInterval = 3 * time.Second
	maxReportAge   = time.Minute
	// reportPauseFactor makes the pause that many times as long as reading the status has taken, which counts all that is pending.
	reportPauseFactor = 100
	// stopReportTimeout is short, because the next relay waits meanwhile.
	stopReportTimeout = 500 * time.Millisecond

	maxReportedTenants  = 200
	maxReportedProblems = 10
	maxReportedText     = 400
)

// A position is how far a relay has come as the leader of a registered mapping.
type position struct {
	mapping, term string
	round         int64
}

// A publisher sends the reports of one relay.
type publisher struct {
	relay *Relay
	// sent is the latest report, and at is the position that it describes.
	sent   *mappingsv1.MappingReport
	sentAt time.Time
	at     *position
	// nextAt is when it may read the status again.
	nextAt time.Time
	// unsafe are the findings of the installed rules.
	unsafe []string
}

func (p *publisher) publish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxLag)
	defer cancel()
	at := p.relay.position.Load()
	if at == nil {
		p.publishFailure(ctx)
		return
	}
	isDue := time.Since(p.sentAt) >= maxReportAge || p.at == nil || p.at.term != at.term
	isIdleAndWell := !isDue && *p.at == *at && proto.Equal(p.sent, &mappingsv1.MappingReport{Relay: p.relay.config.Name})
	if isDue {
		p.examineRules(ctx)
	}
	began := time.Now()
	if isIdleAndWell || !isDue && began.Before(p.nextAt) {
		return
	}
	report, err := p.readReport(ctx)
	p.nextAt = began.Add(reportPauseFactor * time.Since(began))
	if err != nil { // the rounds then fail too, or the next attempt succeeds
		return
	}
	if !isDue && proto.Equal(report, p.sent) || p.send(ctx, at.mapping, report) {
		p.at = at
	}
}

// publishFailure says once why a relay has stopped leading. Another one that takes over replaces that.
func (p *publisher) publishFailure(ctx context.Context) {
	result := p.relay.result.Load()
	if p.at == nil || result == nil || *result == nil {
		return
	}
	report := &mappingsv1.MappingReport{Relay: p.relay.config.Name, Blocked: true, Problems: []string{shorten("the relay has failed: " + (*result).Error())}}
	p.send(ctx, p.at.mapping, report)
	p.at = nil
}

// publishStop keeps the last report of a relay that has shut down from passing for the current state.
func (p *publisher) publishStop(ctx context.Context) {
	if p.at == nil || p.relay.position.Load() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopReportTimeout)
	defer cancel()
	problem := "the relay has shut down, and no other has reported since: run remit sync"
	report := proto.CloneOf(p.sent)
	report.Blocked = true
	report.Problems = append(report.Problems, problem)
	p.send(ctx, p.at.mapping, report)
}

func (p *publisher) send(ctx context.Context, name string, report *mappingsv1.MappingReport) (isSent bool) {
	project := p.relay.config.Project
	_, err := project.Registry().SetMapping(ctx, &mappingsv1.SetMappingRequest{
		ProjectName: project.Name, Name: name, Report: report, Progress: mappingsv1.RelayProgress_UNCHANGED,
	})
	if err != nil { // the mapping then shows as not reporting
		return false
	}
	p.sent = report
	p.sentAt = time.Now()
	return true
}

func (p *publisher) readReport(ctx context.Context) (*mappingsv1.MappingReport, error) {
	c := p.relay.config
	s, err := ReadStatus(ctx, c.Database)
	if err != nil {
		return nil, err
	}
	report := &mappingsv1.MappingReport{Relay: c.Name, Activity: s.Activity, Bad: s.Bad, Blocked: s.Blocked > 0 || s.isBehind && s.Repairing == 0}
	for _, problem := range s.Problems[:min(len(s.Problems), maxReportedProblems)] {
		report.Problems = append(report.Problems, shorten(problem))
	}
	p.addUnsafe(report)
	if s.LagSeconds > 1 { // otherwise a busy relay would write a report each time
		report.Pending = s.Pending
		report.LagSeconds = math.Round(s.LagSeconds)
	}
	if report.Bad == 0 && report.LagSeconds == 0 {
		return report, nil
	}
	if err := addTenants(ctx, c.Database, report); err != nil {
		return nil, err
	}
	for proto.Size(report) > fsm.MaxMappingReportBytes && len(report.BadRows) > 0 {
		report.BadRows = report.BadRows[:len(report.BadRows)*3/4]
		report.Tenants = report.Tenants[:len(report.Tenants)*3/4]
		report.Incomplete = true
	}
	return report, nil
}

func addTenants(ctx context.Context, db *store.Database, report *mappingsv1.MappingReport) error {
	tenants, err := db.CountByTenant(ctx, maxReportedTenants+1)
	if err != nil {
		return err
	}
	report.Incomplete = len(tenants) > maxReportedTenants
	bytes := 0
	for _, t := range tenants[:min(len(tenants), maxReportedTenants)] {
		bytes += len(t.Tenant)
		if bytes > fsm.MaxMappingReportBytes/2 {
			report.Incomplete = true
			break
		}
		report.Tenants = append(report.Tenants, &mappingsv1.TenantReport{Tenant: t.Tenant, Pending: t.Pending, LagSeconds: math.Round(t.LagSeconds), Bad: t.Bad})
	}
	if report.Bad == 0 {
		return nil
	}
	rows, err := db.BadRowsByTenant(ctx, maxBadRows)
	for _, b := range rows {
		report.Blocked = report.Blocked || b.Holds && b.Tenant == "" // which can concern any tenant
		report.BadRows = append(report.BadRows, &mappingsv1.BadRow{
			Table: b.Table, Key: shorten(b.Key), Tenant: b.Tenant, Record: shorten(b.Record), Error: shorten(b.Error), Holds: b.Holds,
		})
	}
	return err
}

func shorten(text string) string {
	if len(text) > maxReportedText {
		text = text[:maxReportedText] + "…"
	}
	return strings.ToValidUTF8(text, "")
}
