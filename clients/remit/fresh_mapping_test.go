package remit

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// wantExemptions compares the header of each call since the last time.
func (w *world) wantExemptions(want ...string) {
	w.t.Helper()
	var got []string
	for _, call := range w.calls() {
		got = append(got, strings.Join(call.headers.Get("Remit-Fresh-Mapping"), "+"))
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the calls have the headers %q, want %q", got, want)
	}
}

func TestEveryRequestOfAReadHasItsFreshMapping(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(allowEverything)
		client := w.client(Config{})
		columns := func(id string) map[string]any { return map[string]any{"id": id} }
		page := Page[string]{Size: 1, Query: func(context.Context, ListFilter, *string, int) ([]string, error) { return []string{"1"}, nil }}
		for _, value := range []string{"", ".", "billing,."} {
			_, err := ListPage(t.Context(), client, Principal("anna"), "read", Table{Resource: "/doc/{id}"}, columns, page, FreshMapping(value))
			if err != nil {
				t.Fatal(err)
			}
			ctx := metadata.AppendToOutgoingContext(t.Context(), "Remit-Fresh-Mapping", value)
			if _, err := accessv1.NewAccessServiceClient(client.Conn()).BatchCheck(ctx, &accessv1.BatchCheckRequest{}); err != nil {
				t.Fatal(err)
			}
			w.wantExemptions(value, value, value)
		}
		for _, value := range []string{"Billing", "a,", "a\n", strings.Repeat("a", 64)} {
			if _, err := w.check(client, FreshMapping(value)); Reason(err) != "INVALID_SETTING" {
				t.Errorf("%q: got %v", value, err)
			}
		}
		w.wantExemptions()
	})
}

func TestOnlyAnAuthorizerThatHasAskedItsDatabaseIsExempt(t *testing.T) {
	const result = `{"token": %q, "pending": false, "revoking": false, "recent": false, "scope": "/", "horizon": "{\"mapping\": \"billing\"}"}`
	for _, test := range []struct {
		db   Database
		want string
	}{
		{answering(fmt.Sprintf(result, tokenAt(0, 5))), "billing"},
		{NoMapping(), ""},
	} {
		inWorld(t, func(t *testing.T, w *world) {
			w.answers(allowEverything)
			a := NewAuthorizer(w.client(Config{Shadow: true}), test.db, Principal("anna"), AuthorizerConfig{})
			_, checkErr := a.Check(t.Context(), "read", "/a", FreshMapping("other"))
			_, listErr := a.ListFilter(t.Context(), "read", Table{Resource: "/doc/{id}"}, FreshMapping("other"))
			_, shadowErr := a.Check(t.Context(), "read", "/b", Expected(true)) // which makes no query
			mapping, err := a.FreshMapping(t.Context())
			if checkErr != nil || listErr != nil || shadowErr != nil || err != nil || mapping != test.want {
				t.Fatal(checkErr, listErr, shadowErr, err, mapping)
			}
			w.wantExemptions(test.want, test.want, "")
			if tail := a.horizonTail(allChanges); strings.Contains(tail, "billing") {
				t.Errorf("the next query sends the name back: %s", tail)
			}
		})
	}
}

func TestCacheServesOnlyCallsWithTheSameExemption(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(new(project).answer)
		client := w.client(Config{CacheMaxAge: time.Minute})
		w.mustCheck(client, FreshMapping("first")) // which starts the follower, and may be cached already
		synctest.Wait()
		w.calls()
		for _, value := range []string{"billing", "billing", "", ".", "", "billing"} {
			w.mustCheck(client, FreshMapping(value))
		}
		w.wantExemptions("billing", "", ".")
	})
}

func TestAStaleMappingIsNeitherRetriedNorAnOutage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(func(seen) (proto.Message, error) { return nil, refusal(codes.FailedPrecondition, MappingStale) })
		client := w.client(Config{FailFastAfter: time.Second})
		for range 10 {
			if _, err := w.check(client); Reason(err) != MappingStale {
				t.Fatal(err)
			}
			time.Sleep(time.Second / 2)
		}
		if calls := len(w.calls()); calls != 10 {
			t.Errorf("10 checks have made %d calls", calls)
		}
	})
}

func TestReplicaAnswersOnlyExemptCallsWhileAMappingIsStale(t *testing.T) {
	stale := replicaState{hasStaleMapping: true, exemptMappings: []string{"billing"}}
	for value, want := range map[string]bool{"": false, ".": false, "bill": false, "billing": true, ".,billing": true} {
		if got := stale.meetsLagBounds(value); got != want {
			t.Errorf("%q: got %t", value, got)
		}
	}
}
