package databases

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"sync"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
)

// noWait makes an authorizer decide by its first query. A wait would hide both a failed bystander and a result that is fresh too early.
const noWait = -1

// A requestKind says how a request uses its authorizer.
type requestKind string

const (
	byCheck requestKind = "check"
	byList  requestKind = "list"
	// byToken checks with the token of another user's authorizer.
	byToken requestKind = "token"
)

// A mappedRequest asks for all permissions on some resources of one tenant.
type mappedRequest struct {
	kind      requestKind
	who       sdk.Subject
	resources []string
	// since is the oldest state of the phase that it may see.
	since int
	// isStale gives it the largest MaxStaleness that still rules out the states before that.
	isStale    bool
	authorizer *sdk.Authorizer
}

func (q mappedRequest) tenant() string { return mappedTenant(q.resources[0]) }

func (q mappedRequest) String() string {
	return fmt.Sprintf("a %s of %s (actor %q, MaxStaleness %t) in %s after transaction %d", q.kind, q.who.Principal, q.who.Actor, q.isStale, q.tenant(), q.since)
}

func (q mappedRequest) questions() (all []sdk.Question) {
	for _, resource := range q.resources {
		for _, permission := range standardRoles["editor"] {
			all = append(all, sdk.Question{Subject: q.who, Permission: permission, Resource: resource})
		}
	}
	return all
}

func (f facts) allowsSubject(q sdk.Question) bool {
	if q.Subject.Actor != "" && !f.allows(mappedQuestion{q.Subject.Actor, q.Permission, q.Resource}) {
		return false
	}
	return f.allows(mappedQuestion{q.Subject.Principal, q.Permission, q.Resource})
}

// mappedRequests makes requests through authorizers, and compares their decisions with the model.
type mappedRequests struct {
	run            *mappingRun
	client         *sdk.Client
	direct, pooled sdk.Database

	mu sync.Mutex
	// open are those of this phase, whose authorizers are used again.
	open     []mappedRequest
	outcomes map[string]int
}

func newMappedRequests(r *mappingRun) *mappedRequests {
	pooler := r.at(r.pg.dir, r.startPgBouncer())
	return &mappedRequests{
		run:      r,
		client:   r.client(sdk.Config{Timeout: patient.Wait}),
		direct:   sdk.SQL(open(r.t, "pgx", r.url)),
		pooled:   sdk.SQL(open(r.t, "pgx", pooler.url+"&default_query_exec_mode=exec")),
		outcomes: map[string]int{},
	}
}

// begin gives a request its authorizer.
func (m *mappedRequests) begin(q mappedRequest, db sdk.Database) mappedRequest {
	config := sdk.AuthorizerConfig{Tenant: q.tenant(), Wait: noWait}
	if q.isStale {
		config.MaxStaleness = time.Since(m.run.committed()[q.since].by)
	}
	who := q.who
	if q.kind == byToken {
		who = sdk.Principal("user:unmapped")
	}
	q.authorizer = sdk.NewAuthorizer(m.client, db, who, config)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open = append(m.open, q)
	return q
}

func (m *mappedRequests) begun() []mappedRequest {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.open
}

func (m *mappedRequests) endAll() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open = nil
}

func (m *mappedRequests) count(outcome string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.outcomes[outcome]++
}

// askFor begins a request for some access that was just revoked, and continues an earlier one. Concurrent writers call it, so the
// seed could not repeat its choices.
func (m *mappedRequests) askFor(revoked []mappedQuestion) {
	if len(revoked) == 0 {
		return
	}
	lost := revoked[rand.N(len(revoked))]
	states := m.run.committed()
	q := mappedRequest{kind: byCheck, who: sdk.Principal(lost.who), resources: []string{lost.on}, since: len(states) - 1}
	other := mappedUsers[rand.N(len(mappedUsers))]
	if other != lost.who && states[q.since].allowed[mappedQuestion{other, lost.permission, lost.on}] {
		q.who = sdk.Subject{Principal: other, Actor: lost.who}
	}
	m.ask(m.begin(q, m.pooled))
	earlier := m.begun()
	m.ask(earlier[rand.N(len(earlier))])
}

// ask requires that a request gets no revoked access. It returns the decisions of its questions, or nil if it has failed closed.
func (m *mappedRequests) ask(q mappedRequest) []bool {
	decisions, err := m.decide(q)
	if err != nil {
		m.count("failed")
		if sdk.Reason(err) != sdk.RelayBehind {
			m.run.t.Errorf("%v: %v", q, err)
		}
		return nil
	}
	m.count("served")
	limit := widest(m.run.committed()[q.since:])
	for i, question := range q.questions() {
		if decisions[i] && !limit.allowsSubject(question) {
			m.run.t.Errorf("revoked access is allowed: %s on %s, for %v", question.Permission, question.Resource, q)
			break
		}
	}
	return decisions
}

// askAsBystander requires that a request is served, and gets exactly what the tables allow.
func (m *mappedRequests) askAsBystander(q mappedRequest) {
	decisions := m.ask(q)
	if decisions == nil {
		m.run.t.Errorf("a bystander is not served: %v", q)
		return
	}
	m.count("of bystanders")
	states := m.run.committed()
	for i, question := range q.questions() {
		if decisions[i] != states[len(states)-1].facts.allowsSubject(question) {
			m.run.t.Errorf("a bystander gets %t for %s on %s: %v", decisions[i], question.Permission, question.Resource, q)
			break
		}
	}
}

func (m *mappedRequests) decide(q mappedRequest) ([]bool, error) {
	switch q.kind {
	case byList:
		return m.list(q)
	case byToken:
		return m.checkWithToken(q)
	default:
		return m.check(q)
	}
}

func (m *mappedRequests) check(q mappedRequest) (decisions []bool, _ error) {
	ctx := m.run.t.Context()
	nonce := fmt.Sprint(rand.Int()) // or the authorizer would repeat its earlier decisions
	unique := sdk.Values(map[string]string{"nonce": nonce, "region": mappedRegion})
	if err := q.authorizer.Prefetch(ctx, standardRoles["editor"], q.resources, unique); err != nil {
		return nil, err
	}
	for _, question := range q.questions() {
		allowed, err := q.authorizer.Check(ctx, question.Permission, question.Resource, unique)
		if err != nil {
			return nil, err
		}
		decisions = append(decisions, allowed)
	}
	return decisions, nil
}

func (m *mappedRequests) checkWithToken(q mappedRequest) ([]bool, error) {
	ctx := m.run.t.Context()
	// This covers the tenant for the authorizer's own user, which must not count for the token.
	if _, err := q.authorizer.Check(ctx, "read", q.resources[0]); err != nil {
		return nil, err
	}
	token, err := q.authorizer.Token(ctx)
	if err != nil {
		return nil, err
	}
	return m.client.CheckMany(ctx, q.questions(), sdk.AtLeast(token))
}

// list needs resources that are numbered from 1, below one path.
func (m *mappedRequests) list(q mappedRequest) (decisions []bool, _ error) {
	parent := path.Dir(q.resources[0])
	listed := map[string][]string{}
	for _, permission := range standardRoles["editor"] {
		filter, err := q.authorizer.ListFilter(m.run.t.Context(), permission, sdk.Table{Resource: parent + "/{id:int}"})
		if err != nil {
			return nil, err
		}
		where, args, err := filter.Postgres("$1")
		if err != nil {
			return nil, err
		}
		ids, err := database{DB: m.run.db}.keys(fmt.Sprintf("SELECT id FROM generate_series(1, %d) id WHERE %s", len(q.resources), where), args)
		if err != nil {
			return nil, err
		}
		for _, id := range ids {
			listed[permission] = append(listed[permission], fmt.Sprint(parent, "/", id))
		}
	}
	for _, question := range q.questions() {
		decisions = append(decisions, slices.Contains(listed[question.Permission], question.Resource))
	}
	return decisions, nil
}
