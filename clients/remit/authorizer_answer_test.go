package remit

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

type freshnessVector struct {
	Name, Outcome, Invalid, Mapping string
	Result                          json.RawMessage
}

func (v freshnessVector) text() string {
	var raw string
	if json.Unmarshal(v.Result, &raw) == nil {
		return raw
	}
	return strings.ReplaceAll(string(v.Result), "TOKEN", tokenAt(0, 5))
}

type textRow string

func (r textRow) Scan(dest ...any) error { return dest[0].(sql.Scanner).Scan(string(r)) }

// answering returns a database that gives each result in turn, and repeats the last.
func answering(results ...string) Database {
	return Database{queryRow: func(context.Context, string, ...any) scanner {
		next := results[0]
		if len(results) > 1 {
			results = results[1:]
		}
		return textRow(next)
	}}
}

func allowEverything(s seen) (proto.Message, error) {
	if _, isList := s.request.(*accessv1.GetListFilterRequest); isList {
		return &accessv1.GetListFilterResponse{Filter: &accessv1.Expression{Operator: accessv1.Operator_ALWAYS}, Token: tokenAt(0, 20)}, nil
	}
	return &accessv1.BatchCheckResponse{Results: []*accessv1.Answer{{Allowed: true}}, Token: tokenAt(0, 20)}, nil
}

func TestOnlyAnExplicitAnswerIsFresh(t *testing.T) {
	text, err := os.ReadFile("../testdata/freshness.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors []freshnessVector
	if err := json.Unmarshal(text, &vectors); err != nil {
		t.Fatal(err)
	}
	// No field of an earlier poll may stand in for one that is missing.
	const earlier = `{"token": "earlier", "pending": true, "revoking": true, "recent": true, "scope": "/", "horizon": "{}"}`
	for _, v := range vectors {
		t.Run(v.Name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.answers(allowEverything)
				client := w.client(Config{})
				for _, allowStale := range []bool{false, true} {
					config := AuthorizerConfig{Tenant: "/ws/1", AllowStale: allowStale}
					v.assertOutcome(t, NewAuthorizer(client, answering(earlier, v.text()), Principal("user:1"), config))
				}
			})
		})
	}
}

func (v freshnessVector) assertOutcome(t *testing.T, a *Authorizer) {
	reason := ""
	switch {
	case v.Outcome == "unknown":
		reason = FreshnessUnknown
	case v.Outcome == "behind" && !a.config.AllowStale:
		reason = RelayBehind
	}
	wantToken := tokenAt(0, 5)
	if reason != "" || !strings.Contains(v.text(), wantToken) {
		wantToken = ""
	}

	allowed, checkErr := a.Check(t.Context(), "read", "/ws/1/doc/1")
	_, listErr := a.ListFilter(t.Context(), "read", Table{Resource: "/ws/{ws}/doc/{id}"})
	token, tokenErr := a.Token(t.Context())
	mapping, mappingErr := a.FreshMapping(t.Context())
	isCurrent, refreshErr := a.Refresh(t.Context())

	for call, err := range map[string]error{"Check": checkErr, "ListFilter": listErr, "Token": tokenErr, "FreshMapping": mappingErr, "Refresh": refreshErr} {
		if Reason(err) != reason || reason == "" && err != nil {
			t.Fatalf("%+v: %s returned %v, want reason %q", a.config, call, err, reason)
		}
	}
	if allowed != (reason == "") || token != wantToken || isCurrent != (v.Outcome == "current") {
		t.Errorf("%+v: Check returned %t, Token %q and Refresh %t", a.config, allowed, token, isCurrent)
	}
	if reason == "" && mapping != cmp.Or(v.Mapping, ".") {
		t.Errorf("%+v: FreshMapping returned %q", a.config, mapping)
	}
	if v.Invalid == "" {
		return
	}
	for _, part := range []string{fmt.Sprintf("no valid %q", v.Invalid), v.text(), "remit sync init"} {
		if !strings.Contains(checkErr.Error(), part) {
			t.Errorf("the error %q lacks %q", checkErr, part)
		}
	}
}
