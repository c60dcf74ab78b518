package remit

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// An Authorizer makes the checks of one request as fresh as a database with a mapping. By default, it reflects every
// mapped revocation that was committed before its first use, or else fails; docs/concepts/reliability.md lists the
// exceptions, such as options that accept stale data and an undo that brings a record back. It remembers its decisions
// until [Authorizer.Refresh], and is safe for concurrent use. For generated types, see [ResourceType.For].
//
// Its methods take the options of the client's, except for [AtLeast], [Consistent] and [FreshMapping].
type Authorizer struct {
	client *Client
	db     Database
	who    Subject
	config AuthorizerConfig

	isOfAuthorization bool
	failsFast         bool
	unusable          error // of every use, as for an anonymous request

	mu sync.Mutex
	authorizerState
}

// authorizerState is what Refresh forgets.
type authorizerState struct {
	token     string
	scopes    coveredScopes
	rows      string // with a fixture, instead of the two above
	mapping   string // of the last accepted result
	failure   error  // of Prepare, for the tenant
	horizon   map[string]any
	waited    time.Duration
	staleness time.Duration
	isPending bool
	decisions map[decisionKey]decision
}

type decision struct {
	isAllowed  bool
	isReported bool // as a mismatch, which shadow mode does once
}

type decisionKey struct {
	question string
	isShadow bool // so it may be stale
}

// maxDecisions bounds the memory of an authorizer in a batch job.
const maxDecisions = 100_000

// AuthorizerConfig configures an [Authorizer]. All fields are optional.
type AuthorizerConfig struct {
	// Tenant is a path such as /ws/1, to which lists are limited.
	Tenant string
	// Values are the request values. An address, such as "ip", loses its port, and is omitted if it is invalid.
	Values map[string]string
	// Wait is how long the request waits for the relay in total. The default is 2 seconds.
	Wait time.Duration
	// AllowStale accepts decisions that may lack a revocation, instead of failing with [RelayBehind].
	AllowStale bool
	// Schema is the relay's --mapping-schema. The default is remit_sync.
	Schema string
	// MaxStaleness accepts decisions that may lack a revocation of at most this age, after a wait of 250 ms. It never
	// applies after a restore of remit, and cannot be combined with AllowStale. The default, 0, accepts none.
	MaxStaleness time.Duration
	// AllowStandby accepts a database that is a standby. Decisions are then only as fresh as that replica.
	AllowStandby bool
}

func (c AuthorizerConfig) validate() error {
	if c.MaxStaleness < 0 {
		return invalidArgument("INVALID_SETTING", "invalid MaxStaleness %v: expected a positive duration, or 0", c.MaxStaleness)
	}
	if c.MaxStaleness > 0 && c.AllowStale {
		return invalidArgument("INVALID_SETTING", "MaxStaleness cannot be combined with AllowStale, which accepts any staleness")
	}
	return nil
}

// NewAuthorizer makes no call yet. If the configuration is invalid, the first use fails.
func NewAuthorizer(client *Client, db Database, who Subject, config AuthorizerConfig) *Authorizer {
	config.Tenant = cmp.Or(config.Tenant, "/")
	config.Wait = cmp.Or(config.Wait, defaultWait)
	return &Authorizer{client: client, db: db, who: who, config: config, failsFast: client != nil && client.failsFast}
}

// Check reports whether the user has a permission on a resource. It returns false on error.
func (a *Authorizer) Check(ctx context.Context, permission, resource string, options ...QuestionOption) (bool, error) {
	return single(a.check(ctx, 1, options, a.questions([]string{permission}, []string{resource}, options)))
}

// Require is like Check, but a denial is an error that wraps [ErrAccessDenied].
func (a *Authorizer) Require(ctx context.Context, permission, resource string, options ...QuestionOption) error {
	allowed, err := a.Check(ctx, permission, resource, options...)
	return a.denial(permission, allowed, err)
}

func (a *Authorizer) denial(permission string, allowed bool, err error) error {
	if err != nil {
		return err
	}
	return a.mark(denial(permission, allowed, nil))
}

// Prefetch checks each permission on each resource in one call, so that those checks need none.
func (a *Authorizer) Prefetch(ctx context.Context, permissions, resources []string, options ...QuestionOption) error {
	return a.prefetch(ctx, a.questions(permissions, resources, options))
}

// ListFilter returns a filter that selects the tenant's rows on which the user has a permission.
func (a *Authorizer) ListFilter(ctx context.Context, permission string, table Table, options ...QuestionOption) (filter ListFilter, err error) {
	return listWith(ctx, a, table, a.withValues(untypedKinds, options), func(ctx context.Context, options []QuestionOption) (ListFilter, error) {
		return a.client.ListFilter(ctx, a.who, permission, table, options...)
	})
}

// SearchFilter is like [Authorizer.ListFilter], for a search index. See [Client.SearchFilter].
func (a *Authorizer) SearchFilter(
	ctx context.Context, permission string, table Table, index SearchIndex, options ...QuestionOption,
) (SearchFilter, error) {
	options = a.withValues(untypedKinds, options)
	return listWith(ctx, a, table, options, func(ctx context.Context, options []QuestionOption) (SearchFilter, error) {
		return a.client.SearchFilter(ctx, a.who, permission, table, index, options...)
	})
}

// Token returns a revision token for other reads about the tenant, such as [Client.Who]. Unlike a check, it
// waits for the changes of all users.
func (a *Authorizer) Token(ctx context.Context) (token string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	err = a.cover(ctx, []string{a.config.Tenant}, allChanges)
	if a.db.isNoMapping {
		return a.client.Token(), a.mark(err)
	}
	return a.token, a.mark(err)
}

// FreshMapping returns the name for the option [FreshMapping] in the reads that get [Authorizer.Token], and waits like
// that method. It is empty if the authorizer makes no freshness query. Do not store it.
func (a *Authorizer) FreshMapping(ctx context.Context) (string, error) {
	point, err := a.pointFor(ctx, []string{a.config.Tenant}, allChanges)
	if err != nil {
		return "", a.mark(err)
	}
	return point.mapping, nil
}

// Refresh forgets all decisions, and reads the database now. It reports whether remit has all of the tenant's
// committed changes. Call it after a commit, or after waiting for a lock. In shadow mode, it only forgets.
func (a *Authorizer) Refresh(ctx context.Context) (isCurrent bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.authorizerState = (authorizerState{}); a.client.shadow != nil {
		return true, nil
	}
	err = a.cover(ctx, []string{a.config.Tenant}, allChanges)
	return err == nil && !a.isPending, a.mark(err)
}

// Staleness returns the highest age of a possibly missing revocation that [AuthorizerConfig.MaxStaleness] has
// accepted since the last [Authorizer.Refresh], or 0 if it has accepted none.
func (a *Authorizer) Staleness() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.staleness
}

// A binder returns checks. It is called late, so that shadow mode also covers its errors.
type binder func() ([]Question, error)

func (a *Authorizer) questions(permissions, resources []string, options []QuestionOption) binder {
	return func() (all []Question, _ error) {
		o := questionOptionsOf(a.withValues(untypedKinds, options))
		for _, resource := range resources {
			for _, permission := range permissions {
				all = append(all, Question{a.who, permission, resource, o.values, slices.Concat(o.parents, o.extraParents)})
			}
		}
		return all, nil
	}
}

var untypedKinds = map[string]string{"ip": "ip"}

// withValues adds the request values to those of a call.
func (a *Authorizer) withValues(kinds map[string]string, options []QuestionOption) []QuestionOption {
	values := map[string]string{}
	maps.Copy(values, a.config.Values)
	maps.Copy(values, questionOptionsOf(options).values)
	for name, text := range values {
		if kinds[name] != "ip" {
			continue
		}
		address, err := netip.ParseAddr(strings.Trim(text, " []"))
		if err != nil {
			withPort, _ := netip.ParseAddrPort(strings.TrimSpace(text))
			address = withPort.Addr()
		}
		if values[name] = address.WithZone("").String(); !address.IsValid() {
			delete(values, name)
		}
	}
	return append(slices.Clip(options), Values(values))
}

func (a *Authorizer) check(ctx context.Context, count int, options []QuestionOption, bind binder) ([]bool, error) {
	o := questionOptionsOf(options)
	return a.client.compare(ctx, o, count, func(limited context.Context) ([]bool, error) {
		return a.decide(limited, bind, o.expected, a.client.isShadow(o))
	})
}

func (a *Authorizer) prefetch(ctx context.Context, bind binder) error {
	fetch := func(ctx context.Context) error {
		_, err := a.decide(ctx, bind, nil, a.client.shadow != nil)
		return err
	}
	if a.client.shadow == nil {
		return fetch(ctx)
	}
	a.client.shadow.run(ctx, fetch)
	return nil
}

func (a *Authorizer) decide(ctx context.Context, bind binder, expected []bool, isShadow bool) ([]bool, error) {
	if a.unusable != nil {
		return nil, a.mark(a.unusable)
	}
	all, err := a.recallOrAsk(ctx, bind, expected, isShadow)
	return all, a.mark(err)
}

// recallOrAsk sends the checks that it does not remember, and those whose mismatch a node must record.
func (a *Authorizer) recallOrAsk(ctx context.Context, bind binder, expected []bool, isShadow bool) ([]bool, error) {
	questions, err := bind()
	if err != nil {
		return nil, err
	}
	var (
		open   []Question
		places []int
		o      questionOptions
		agreed uint32
	)
	all, keys := make([]bool, len(questions)), make([]decisionKey, len(questions))
	a.mu.Lock()
	if a.decisions == nil || len(a.decisions) > maxDecisions {
		a.decisions = map[decisionKey]decision{}
	}
	decisions := a.decisions // which Refresh replaces, so that a call in flight adds nothing to the new ones
	for i, q := range questions {
		keys[i] = decisionKey{string(q.appendKey(nil)), isShadow}
		known, isKnown := decisions[keys[i]]
		all[i] = known.isAllowed
		if isKnown && len(expected) > 0 && expected[i] == known.isAllowed {
			agreed++
			continue
		}
		if isKnown && (len(expected) == 0 || known.isReported) {
			continue
		}
		open = append(open, q)
		places = append(places, i)
		if len(expected) > 0 {
			o.expected = append(o.expected, expected[i])
		}
	}
	a.mu.Unlock()
	a.client.countAgreements(agreed)
	if len(open) == 0 {
		return all, nil
	}
	results, err := a.ask(ctx, open, o.expected, isShadow)
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for i, place := range places {
		isMismatch := len(expected) > 0 && expected[place] != results[i]
		all[place] = results[i]
		decisions[keys[place]] = decision{isAllowed: results[i], isReported: isShadow && isMismatch}
	}
	return all, nil
}

// ask sends checks, and waits for new access only if remit denies one.
func (a *Authorizer) ask(ctx context.Context, questions []Question, expected []bool, isShadow bool) ([]bool, error) {
	if isShadow && a.client.fixture == nil { // shadow mode leaves the database alone
		return a.send(ctx, readPoint{}, questions, expected)
	}
	needed := ownRevocations
	if len(expected) > 0 { // a node would record a provisional denial as a mismatch
		needed = ownChanges
	}
	point, err := a.pointFor(ctx, pathsOf(questions), needed)
	if err != nil {
		return nil, err
	}
	results, err := a.send(ctx, point, questions, expected)
	if err != nil || needed == ownChanges {
		return results, err
	}
	return a.retryDenied(ctx, point, questions, results)
}

// retryDenied waits for new access that could allow the denied checks, and sends them again if any may have arrived.
func (a *Authorizer) retryDenied(ctx context.Context, first readPoint, questions []Question, results []bool) ([]bool, error) {
	var denied []Question
	var places []int
	for i, allowed := range results {
		if !allowed {
			denied = append(denied, questions[i])
			places = append(places, i)
		}
	}
	if len(denied) == 0 {
		return results, nil
	}
	point, err := a.pointFor(ctx, pathsOf(denied), ownChanges)
	if err != nil {
		return nil, err
	}
	if point.token == first.token {
		return results, nil
	}
	retried, err := a.send(ctx, point, denied, nil)
	if err != nil {
		return nil, err
	}
	for i, place := range places {
		results[place] = retried[i]
	}
	return results, nil
}

func (a *Authorizer) send(ctx context.Context, point readPoint, questions []Question, expected []bool) ([]bool, error) {
	return readAt(ctx, a, point, func(ctx context.Context) ([]bool, error) {
		return a.client.checkMany(ctx, questions, &questionOptions{token: point.token, freshMapping: point.mapping, expected: expected})
	})
}

// pathsOf returns the resources and parents of checks.
func pathsOf(questions []Question) (paths []string) {
	for _, q := range questions {
		paths = append(paths, q.Resource)
		for _, link := range q.Parents {
			paths = append(paths, link.Parent)
		}
	}
	return paths
}

func listWith[T any](ctx context.Context, a *Authorizer, table Table, options []QuestionOption, list func(context.Context, []QuestionOption) (T, error)) (result T, _ error) {
	below := cmp.Or(questionOptionsOf(options).below, a.config.Tenant)
	point, err := a.pointFor(ctx, []string{table.scopeOf(below)}, ownChanges)
	if err != nil {
		return result, a.mark(err)
	}
	result, err = readAt(ctx, a, point, func(ctx context.Context) (T, error) {
		return list(ctx, append(options, Below(below), AtLeast(point.token), FreshMapping(point.mapping)))
	})
	return result, a.mark(err)
}
