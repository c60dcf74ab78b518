package remit

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/proto/reason"
)

// waitingVectors are described in ../DESIGN.md.
type waitingVectors struct {
	Results   map[string]json.RawMessage
	Scenarios []waitingScenario
}

type waitingScenario struct {
	Name         string
	WaitMs       int  `json:"wait_ms"`
	MaxStaleness int  `json:"max_staleness"`
	AllowStale   bool `json:"allow_stale"`
	AllowStandby bool `json:"allow_standby"`
	Steps        []waitingStep
}

type waitingStep struct {
	Call, Want, Message string
	On, Results         []string
	Sent                []int
	Expected            *bool
	Repeats             bool
	Staleness           float64
}

var withTokens = strings.NewReplacer("OLD", tokenAt(0, 5), "NEW", tokenAt(0, 6)).Replace

func readWaitingVectors(t *testing.T) (v waitingVectors) {
	text, err := os.ReadFile("../testdata/waiting.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(withTokens(string(text))), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// allowByName answers like a node that has only the revision of the request's token.
func allowByName(s seen) (proto.Message, error) {
	if request, isExplain := s.request.(*accessv1.ExplainRequest); isExplain {
		return explainByName(request)
	}
	request, isCheck := s.request.(*accessv1.BatchCheckRequest)
	if !isCheck {
		return allowEverything(s)
	}
	response := &accessv1.BatchCheckResponse{Token: request.Token}
	for _, check := range request.Checks {
		name := path.Base(check.ResourceUri)
		allowed := name == "old" || name == "new" && request.Token == withTokens("NEW")
		response.Results = append(response.Results, &accessv1.Answer{Allowed: allowed})
	}
	return response, nil
}

func explainByName(request *accessv1.ExplainRequest) (proto.Message, error) {
	name := path.Base(request.ResourceUri)
	switch path.Base(path.Dir(request.ResourceUri)) {
	case "unreadable":
		return nil, reason.Error(codes.PermissionDenied, "PERMISSION_MISSING", "Permission denied", nil)
	case "stopped":
		return nil, reason.Error(codes.PermissionDenied, "API_KEY_STOPPED", "Permission denied", nil)
	}
	allowed := name == "old" || name == "changed" || name == "new" && request.Token == withTokens("NEW")
	response := &accessv1.ExplainResponse{Allowed: allowed, Token: request.Token}
	if !allowed && name != "uncaused" {
		response.Cause = &accessv1.DenialCause{Code: "NOT_GRANTED", PublicMessage: "Ask for access."}
	}
	return response, nil
}

func TestAuthorizerWaiting(t *testing.T) {
	vectors := readWaitingVectors(t)
	for _, scenario := range vectors.Scenarios {
		t.Run(scenario.Name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) { scenario.run(t, w, vectors.Results) })
		})
	}
}

func (s waitingScenario) run(t *testing.T, w *world, results map[string]json.RawMessage) {
	const noWait = -1
	w.answers(allowByName)
	a := NewAuthorizer(w.client(Config{}), Database{}, Principal("user:1"), AuthorizerConfig{
		Tenant:       "/ws/1",
		Wait:         cmp.Or(time.Duration(s.WaitMs)*time.Millisecond, noWait),
		MaxStaleness: time.Duration(s.MaxStaleness) * time.Second,
		AllowStale:   s.AllowStale,
		AllowStandby: s.AllowStandby,
	})
	began := time.Now()
	for _, step := range s.Steps {
		isOwn := step.Call != "token" && step.Call != "refresh"
		type options struct{ Own, Standby, Staleness, Partial bool }
		want := options{Own: isOwn, Standby: s.AllowStandby, Staleness: s.MaxStaleness > 0}
		queries := 0
		a.db.queryRow = func(_ context.Context, _ string, args ...any) scanner {
			queries++
			var got options
			if err := json.Unmarshal([]byte("{"+args[3].(string)), &got); err != nil {
				t.Fatal(err)
			}
			if got != want || queries > len(step.Results) && !step.Repeats {
				t.Fatalf("%+v: unexpected query %d with %v", step, queries, args)
			}
			return textRow(results[step.Results[min(queries, len(step.Results))-1]])
		}
		got, err := step.call(t.Context(), a)
		if err != nil {
			got = Reason(err)
		}
		if fmt.Sprint(got) != step.Want || !strings.Contains(fmt.Sprint(err), step.Message) {
			t.Fatalf("%+v: got %v, %v", step, got, err)
		}
		sent := batchSizes(w.calls())
		if queries < len(step.Results) || !slices.Equal(sent, step.Sent) || a.Staleness().Seconds() != step.Staleness {
			t.Fatalf("%+v: got %d queries, batches of %v, and a staleness of %v", step, queries, sent, a.Staleness())
		}
	}
	if took := time.Since(began); took > briefWait+maxPoll {
		t.Errorf("it took %v", took)
	}
}

func (s waitingStep) call(ctx context.Context, a *Authorizer) (any, error) {
	switch s.Call {
	case "prefetch":
		return "ok", a.Prefetch(ctx, []string{"read"}, s.On)
	case "explain":
		why, err := a.Explain(ctx, "read", s.On[0])
		return fmt.Sprintf("%t|%s|%s", why.Allowed, why.StaffOnly().Code, why.PublicMessage), err
	case "list":
		_, err := a.ListFilter(ctx, "read", Table{Resource: "/ws/{ws}/doc/{id}"})
		return "ok", err
	case "token":
		return a.Token(ctx)
	case "refresh":
		return a.Refresh(ctx)
	}
	if s.Expected != nil {
		return a.Check(ctx, "read", s.On[0], Expected(*s.Expected))
	}
	return a.Check(ctx, "read", s.On[0])
}

func batchSizes(calls []seen) (sizes []int) {
	for _, call := range calls {
		if request, isCheck := call.request.(*accessv1.BatchCheckRequest); isCheck {
			sizes = append(sizes, len(request.Checks))
		}
	}
	return sizes
}

// Both checks are denied before either waits, so the second finds that the wait is already over.
func TestAuthorizerRetriesConcurrentDenials(t *testing.T) {
	results := readWaitingVectors(t).Results
	inWorld(t, func(t *testing.T, w *world) {
		var denials, checks sync.WaitGroup
		denials.Add(2)
		w.answers(func(s seen) (proto.Message, error) {
			if s.request.(*accessv1.BatchCheckRequest).Token == withTokens("OLD") {
				denials.Done()
				denials.Wait()
			}
			return allowByName(s)
		})
		db := answering(string(results["adding"]), string(results["delivered"]))
		a := NewAuthorizer(w.client(Config{}), db, Principal("user:1"), AuthorizerConfig{})
		for _, permission := range []string{"read", "write"} {
			checks.Go(func() {
				if allowed, err := a.Check(t.Context(), permission, "/ws/1/doc/new"); !allowed {
					t.Errorf("%s is denied: %v", permission, err)
				}
			})
		}
		checks.Wait()
	})
}

type failedRow struct{ err error }

func (r failedRow) Scan(...any) error { return r.err }

func TestAuthorizerIgnoresAnEndedTransactionButNotCancellation(t *testing.T) {
	adding := string(readWaitingVectors(t).Results["adding"])
	for queryErr, want := range map[error]error{sql.ErrTxDone: nil, context.Canceled: context.Canceled} {
		inWorld(t, func(t *testing.T, w *world) {
			w.answers(allowByName)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			a := NewAuthorizer(w.client(Config{}), answering(adding), Principal("user:1"), AuthorizerConfig{})
			if _, err := a.Check(ctx, "read", "/ws/1/doc/old"); err != nil {
				t.Fatal(err)
			}
			a.db.queryRow = func(context.Context, string, ...any) scanner {
				if errors.Is(queryErr, context.Canceled) {
					cancel()
				}
				return failedRow{queryErr}
			}
			if allowed, err := a.Check(ctx, "read", "/ws/1/doc/new"); allowed || !errors.Is(err, want) {
				t.Errorf("after %v: got %v, %v", queryErr, allowed, err)
			}
		})
	}
}

func TestAuthorizerWarnsOfStalenessOnceAMinute(t *testing.T) {
	db := answering(string(readWaitingVectors(t).Results["age 60"]))
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	inWorld(t, func(t *testing.T, w *world) {
		client := w.client(Config{})
		for range 9 {
			a := NewAuthorizer(client, db, Principal("user:1"), AuthorizerConfig{MaxStaleness: time.Minute})
			if _, err := a.Token(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
		}
	})
	if strings.Count(logged.String(), "scope=/ws/1 age=1m0s") != 2 {
		t.Errorf("want two warnings in 90 seconds, got %s", &logged)
	}
}

func TestAuthorizerRejectsAnInvalidBound(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		for _, config := range []AuthorizerConfig{{MaxStaleness: -1}, {MaxStaleness: time.Minute, AllowStale: true}} {
			a := NewAuthorizer(w.client(Config{}), Database{}, Principal("user:1"), config)
			if _, err := a.Check(t.Context(), "read", "/a"); Reason(err) != "INVALID_SETTING" {
				t.Errorf("%+v: got %v", config, err)
			}
		}
	})
}

// The function can return a horizon as it was sent, with both snapshots.
func TestAuthorizerKeepsOnlyItsFirstSnapshot(t *testing.T) {
	const result = `{"token": "t", "pending": false, "revoking": false, "recent": false, "scope": "/", "horizon": %q}`
	f, err := parseFreshness(fmt.Sprintf(result, `{"snapshot":"9:9:","snapshot":"7:7:","own":true,"additions":12345678901}`))
	if err != nil {
		t.Fatal(err)
	}
	a := Authorizer{authorizerState: authorizerState{horizon: f.horizon}}
	const want = `"additions":12345678901,"own":false,"snapshot":"7:7:","staleness":false,"standby":false}`
	if got := a.horizonTail(allChanges); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCoveredScopes(t *testing.T) {
	scopes := coveredScopes{"/ws/1": ownChanges, "/": ownRevocations}
	for _, c := range []struct {
		path   string
		needed coverage
		want   string
	}{
		{"/ws/1", ownChanges, "/ws/1"},
		{"/ws/1/issue/7", ownRevocations, "/ws/1"},
		{"/ws/1/issue/7", allChanges, ""},
		{"/ws/10", ownChanges, ""},
		{"/ws/10", ownRevocations, "/"},
		{"/ws", ownChanges, ""},
		{"/", ownRevocations, "/"},
	} {
		scope, isFound := scopes.covering(c.path, c.needed)
		if isFound != (c.want != "") || isFound && scope != c.want {
			t.Errorf("%+v: got %q, %t", c, scope, isFound)
		}
	}
}
