package relay

import (
	"cmp"
	"context"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const (
	// maxRowsOfRecord is reached by a record that many rows yield, such as a group.
	maxRowsOfRecord    = 10
	maxRowsOfPrincipal = 500
)

// A Provenance says which rows are behind a principal's access.
type Provenance struct {
	// Allowed is set for a check.
	Allowed *bool `json:"allowed,omitempty"`
	// Cause is the node's, for a denial.
	Cause *Cause `json:"cause,omitempty"`
	// DependsOn says which parts of the request were omitted, although they could allow it. The caller sets it.
	DependsOn string         `json:"depends_on,omitempty"`
	Records   []TracedRecord `json:"records"`
	// IsIncomplete means that further records or rows were omitted.
	IsIncomplete bool `json:"incomplete,omitempty"`
	// Warnings say why the rows can differ from what remit has.
	Warnings []string `json:"warnings,omitempty"`
}

// A Cause is a part of the API's DenialCause.
type Cause struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// A TracedRecord has no rows if the mapping does not yield it.
type TracedRecord struct {
	Record string      `json:"record"`
	Rows   []TracedRow `json:"rows"`
	// IsOfRequest marks a link or a membership that the request has supplied.
	IsOfRequest bool `json:"of_request,omitempty"`
}

// A TracedRow is a row of the application.
type TracedRow struct {
	Table string `json:"table"`
	// Key has the values of its key as a JSON array.
	Key string `json:"key"`
}

// A Tracer finds rows through the ledger.
type Tracer struct {
	db      *store.Database
	project *remote.Project
}

// NewTracer fails unless the database feeds the project.
func NewTracer(ctx context.Context, db *store.Database, project *remote.Project) (*Tracer, error) {
	state, err := db.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := verifyPairing(ctx, db, project, state); err != nil {
		return nil, err
	}
	return &Tracer{db: db, project: project}, nil
}

// OfPrincipal returns the grants, memberships and stops that rows yield for a principal.
func (t *Tracer) OfPrincipal(ctx context.Context, principal string) (*Provenance, error) {
	origins, err := t.db.OriginsFor(ctx, principal, maxRowsOfPrincipal+1)
	if err != nil {
		return nil, err
	}
	p := &Provenance{Records: []TracedRecord{}, IsIncomplete: len(origins) > maxRowsOfPrincipal}
	rows := map[string][]TracedRow{}
	for _, o := range origins[:min(len(origins), maxRowsOfPrincipal)] {
		record := o.Record.String()
		rows[record] = append(rows[record], TracedRow{Table: o.Table, Key: o.Key})
	}
	for record, its := range rows {
		p.Records = append(p.Records, TracedRecord{Record: record, Rows: sortedRows(its)})
	}
	slices.SortFunc(p.Records, func(a, b TracedRecord) int { return cmp.Compare(a.Record, b.Record) })
	return p, t.addWarnings(ctx, p)
}

func (t *Tracer) addWarnings(ctx context.Context, p *Provenance) error {
	s, err := ReadStatus(ctx, t.db)
	if err != nil {
		return err
	}
	if !s.IsFollowing() || s.LagSeconds > 1 {
		p.Warnings = append(p.Warnings, "the relay is behind, so these are the rows as it has last read them: run remit sync status")
	}
	if s.Bad > 0 {
		p.Warnings = append(p.Warnings, "the mapping has bad rows, which give no access even if they are listed here: remit sync status shows them")
	}
	return nil
}

// OfCheck returns the records that decide a check: those that give the permission, or those behind the cause of the denial.
func (t *Tracer) OfCheck(ctx context.Context, request *accessv1.ExplainRequest, explained *accessv1.ExplainResponse) (*Provenance, error) {
	p := &Provenance{Allowed: &explained.Allowed, Records: []TracedRecord{}, IsIncomplete: explained.MoreSources || explained.Actor.GetMoreSources()}
	if cause := explained.Cause; cause != nil {
		p.Cause = &Cause{Code: cause.Code, Message: cause.Message}
	}
	isSupplied := suppliedBy(request)
	records, err := t.decidingRecords(ctx, request, explained)
	if err != nil {
		return nil, err
	}
	for _, record := range withoutDuplicates(records) {
		origins, err := t.db.OriginsOf(ctx, []ledger.Record{record}, maxRowsOfRecord+1)
		if err != nil {
			return nil, err
		}
		p.IsIncomplete = p.IsIncomplete || len(origins) > maxRowsOfRecord
		traced := TracedRecord{Record: record.String(), Rows: []TracedRow{}}
		for _, o := range origins[:min(len(origins), maxRowsOfRecord)] {
			traced.Rows = append(traced.Rows, TracedRow{Table: o.Table, Key: o.Key})
		}
		traced.Rows = sortedRows(traced.Rows)
		traced.IsOfRequest = isSupplied[record.Record]
		if len(traced.Rows) > 0 || record.Kind != planner.Role { // most roles are from the policy
			p.Records = append(p.Records, traced)
		}
	}
	return p, t.addWarnings(ctx, p)
}

func sortedRows(rows []TracedRow) []TracedRow {
	slices.SortFunc(rows, func(a, b TracedRow) int { return cmp.Or(cmp.Compare(a.Table, b.Table), cmp.Compare(a.Key, b.Key)) })
	return rows
}

// principalOf returns fsm.Everyone for an anonymous user.
func principalOf(request *accessv1.ExplainRequest) string {
	if request.Acting != nil {
		return cli.HolderOf(request.Acting)
	}
	return cli.HolderOf(request)
}

// suppliedBy returns the links and memberships that a request has sent.
func suppliedBy(request *accessv1.ExplainRequest) map[planner.Record]bool {
	isSupplied := map[planner.Record]bool{}
	for _, group := range request.Groups {
		isSupplied[planner.Record{Kind: planner.Membership, Principal: principalOf(request), Name: group}] = true
	}
	for _, link := range request.Parents {
		// The node has accepted both paths.
		child, _ := index.ParseURI(cmp.Or(link.ResourceUri, request.ResourceUri))
		parent, _ := index.ParseURI(link.ParentUri)
		isSupplied[planner.Record{Kind: planner.Link, Resource: child, Name: parent}] = true
	}
	return isSupplied
}

func (t *Tracer) decidingRecords(
	ctx context.Context, request *accessv1.ExplainRequest, explained *accessv1.ExplainResponse,
) ([]planner.Record, error) {
	if !explained.Allowed {
		return recordsOfDenial(explained), nil
	}
	ofPrincipal := recordsOfSources(principalOf(request), explained)
	ofActor := recordsOfSources(request.Acting.GetActorId(), explained.Actor)
	passes, err := t.recordsOfPasses(ctx, principalOf(request), request.Groups, ofPrincipal, explained.Token)
	if err != nil {
		return nil, err
	}
	actorsPasses, err := t.recordsOfPasses(ctx, request.Acting.GetActorId(), nil, ofActor, explained.Token)
	return slices.Concat(ofPrincipal, passes, ofActor, actorsPasses), err
}

// recordsOfPasses returns what gives a principal the pass of each link among some records. An explanation names only the links.
func (t *Tracer) recordsOfPasses(
	ctx context.Context, principal string, groups []string, records []planner.Record, token string,
) (all []planner.Record, _ error) {
	who := cli.Holder(principal)
	for _, link := range withoutDuplicates(records) {
		if link.HoldersOf == "" {
			continue
		}
		explained, err := accessv1.NewAccessServiceClient(t.project.Conn).Explain(ctx, &accessv1.ExplainRequest{
			ProjectName: t.project.Name, PrincipalId: who.GetPrincipalId(), Everyone: who.GetEveryone(), Groups: groups,
			Permission: link.HoldersOf, ResourceUri: link.Resource, Token: token,
		})
		if err != nil {
			return nil, err
		}
		for _, source := range explained.Sources {
			if len(source.Links) == 0 { // a pass does not count through links
				all = append(all, recordsOfSource(principal, source)...)
			}
		}
	}
	return all, nil
}

func withoutDuplicates(records []planner.Record) (all []ledger.Record) {
	for _, r := range records {
		if record := (ledger.Record{Record: r}); !slices.Contains(all, record) {
			all = append(all, record)
		}
	}
	return all
}

// recordsOfDenial returns the link or the restriction that is the cause of a denial.
func recordsOfDenial(explained *accessv1.ExplainResponse) []planner.Record {
	code := explained.Cause.GetCode()
	if code != "PASS_MISSING" && code != "ROLE_LIMIT" {
		return recordsOfCause(explained.Cause)
	}
	facts := explained.Cause.GetFacts()
	for _, denial := range []*accessv1.Denial{explained.Denial, explained.Actor.GetDenial()} {
		if link := denial.GetBlockingLink().GetLink(); link != nil && link.ResourceUri == facts.GetOn() {
			return recordsOfLink(link)
		}
	}
	if facts.GetOn() == "" { // the caller cannot read it
		return nil
	}
	// The link blocks a required permission, so only the cause describes it.
	return recordsOfLink(&permissionsv1.Link{ResourceUri: facts.On, ParentUri: facts.ParentUri, HoldersOf: &facts.Pass, UpTo: &facts.Role})
}

// recordsOfLink returns a link, and the role that limits it.
func recordsOfLink(link *permissionsv1.Link) []planner.Record {
	record, _ := planner.LinkOf(link)
	if record.UpTo == "" {
		return []planner.Record{record}
	}
	return []planner.Record{record, {Kind: planner.Role, Name: record.UpTo}}
}

// recordsOfCause returns the restriction that a cause names. Other obstacles are records that do not exist, and so have no rows.
func recordsOfCause(cause *accessv1.DenialCause) []planner.Record {
	facts := cause.GetFacts()
	switch code := cause.GetCode(); {
	case code == "STOPPED":
		return []planner.Record{{Kind: planner.Stopped, Principal: facts.GetPrincipalId()}}
	case code == "STOPPED_ON_RESOURCE" && facts.GetStop() != nil:
		return slices.Collect(planner.Stops(cli.HolderOf(facts.Stop), facts.Stop.ResourceUri, facts.Stop.Permissions))
	case code == "CLOSED" && facts.GetOn() != "":
		return []planner.Record{{Kind: planner.Closed, Resource: facts.On}}
	case code == "CONDITION_NOT_MET" && facts.GetRole() != "":
		return []planner.Record{{Kind: planner.Role, Name: facts.Role}}
	default:
		return nil
	}
}

func recordsOfSources(principal string, explained *accessv1.ExplainResponse) (all []planner.Record) {
	for _, source := range explained.GetSources() {
		all = append(all, recordsOfSource(principal, source)...)
	}
	return all
}

// recordsOfSource follows one way from the principal to the resource: memberships, the grant and its roles, and links.
func recordsOfSource(principal string, source *accessv1.Source) (all []planner.Record) {
	holder := principal
	for _, group := range source.Groups {
		all = append(all, planner.Record{Kind: planner.Membership, Principal: holder, Name: group})
		holder = group
	}
	if source.Everyone {
		holder = fsm.Everyone
	}
	grant := planner.Record{Kind: planner.Grant, Principal: holder, Resource: source.ResourceUri}
	for _, permission := range source.Permissions {
		grant.Name = permission.Name
		all = append(all, grant)
	}
	grant.IsRole = true
	for _, role := range source.Roles {
		grant.Name = role.Name
		all = append(all, grant)
	}
	for _, role := range slices.Concat(source.Roles, source.IncludedRoles) {
		all = append(all, planner.Record{Kind: planner.Role, Name: role.Name})
	}
	for _, link := range source.Links {
		all = append(all, recordsOfLink(link)...)
	}
	return all
}
