package remit

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// Results of the freshness query.
var (
	idle     = withTokens(`{"token": "OLD", "pending": false, "revoking": false, "recent": false, "scope": "/", "horizon": "{}"}`)
	revoking = withTokens(`{"token": "OLD", "pending": true, "revoking": true, "recent": true, "scope": "/ws/1", "horizon": "{}"}`)
)

// A countingDatabase has one result for every query. Without one, it has no free connection.
type countingDatabase struct {
	result  string
	queries int
}

func (d *countingDatabase) pool() Database {
	return Database{
		queryRow: func(ctx context.Context, _ string, _ ...any) scanner {
			d.queries++
			if d.result == "" {
				<-ctx.Done()
				return failedRow{ctx.Err()}
			}
			return textRow(d.result)
		},
		begin: func(context.Context, bool) (Database, func(), error) { return Database{}, nil, sql.ErrConnDone },
	}
}

func captureLog(t *testing.T) *strings.Builder {
	output := new(strings.Builder)
	log.SetOutput(output)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	return output
}

func TestAuthorizationNeedsADatabaseOrNoMapping(t *testing.T) {
	for want, z := range map[string]Authorization{
		"no Client":       {Database: NoMapping()},
		"remit.NoMapping": {Client: new(Client)},
		"MaxStaleness":    {Client: new(Client), Database: NoMapping(), Config: AuthorizerConfig{MaxStaleness: -1}},
	} {
		if err := z.Validate(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want an error about %s", err, want)
		}
	}
}

func TestChecksAfterPrepareNeedNoConnection(t *testing.T) {
	for _, test := range []struct{ name, tenant, result, want string }{
		{"nothing pending", "/ws/1", idle, ""},
		{"nothing pending, no tenant", "", idle, ""},
		{"relay down", "/ws/1", revoking, RelayBehind},
		{"pool exhausted", "/ws/1", "", FreshnessUnknown},
		{"pool exhausted, no tenant", "", "", FreshnessUnknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.answers(allowEverything)
				db := &countingDatabase{result: test.result}
				a := Authorization{Client: w.client(Config{}), Database: db.pool()}.Job(Principal("anna"), test.tenant)
				began := time.Now()
				a.Prepare(t.Context())
				db.queries = 0
				err := a.Require(t.Context(), "read", "/ws/1/page/1")
				if Reason(err) != test.want || db.queries != 0 || time.Since(began) > defaultWait {
					t.Errorf("got %v after %v and %d queries", err, time.Since(began), db.queries)
				}

				db.result = idle
				_, err = a.Refresh(t.Context())
				if err := errors.Join(err, a.Require(t.Context(), "read", "/ws/1/page/1")); err != nil {
					t.Errorf("after Refresh: %v", err)
				}
			})
		})
	}
}

func TestWithTransactionAvoidsAnExhaustedPool(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(allowEverything)
		z := Authorization{Client: w.client(Config{}), Database: new(countingDatabase).pool()}
		err := z.Job(Principal("anna"), "").Require(t.Context(), "read", "/a")
		if Reason(err) != FreshnessUnknown || !strings.Contains(err.Error(), "WithTransaction") {
			t.Errorf("on the pool: %v", err)
		}
		ctx := WithTransaction(t.Context(), answering(idle))
		if err := z.Job(Principal("anna"), "").Require(ctx, "read", "/a"); err != nil {
			t.Errorf("in the transaction: %v", err)
		}
	})
}

func TestUnexpectedMappingIsLoggedOnceAMinute(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		output := captureLog(t)
		w.answers(func(seen) (proto.Message, error) {
			return &accessv1.BatchCheckResponse{Results: []*accessv1.Answer{{Allowed: true}}, Token: tokenAt(0, 20), HasMapping: new(true)}, nil
		})
		c := w.client(Config{})
		for i, step := range []struct {
			db      Database
			pause   time.Duration
			reports int
		}{{answering(idle), 0, 0}, {NoMapping(), 0, 1}, {NoMapping(), time.Second, 1}, {NoMapping(), time.Minute, 2}} {
			time.Sleep(step.pause)
			err := Authorization{Client: c, Database: step.db}.Job(Principal("anna"), "").Require(t.Context(), "read", "/a")
			if got := strings.Count(output.String(), "the project has a mapping"); err != nil || got != step.reports {
				t.Errorf("step %d: got %v and %d reports", i, err, got)
			}
		}
	})
}

func TestAgreementsShareOneCallThatIsNotRetried(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(allowEverything)
		c := w.client(Config{Shadow: true})
		a := NewAuthorizer(c, Database{}, Principal("anna"), AuthorizerConfig{})
		if err := a.Prefetch(t.Context(), []string{"read"}, []string{"/a"}); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			_, _ = a.Check(t.Context(), "read", "/a", Expected(false))
		}
		if got := len(w.calls()); got != 2 {
			t.Errorf("a prefetch and a repeated mismatch made %d calls", got)
		}

		w.answers(failWith(refusal(codes.Unavailable, "NODE_NOT_READY")))
		for range 3 {
			_, _ = a.Check(t.Context(), "read", "/a", Expected(true))
		}
		time.Sleep(time.Minute)
		calls := w.calls()
		if len(calls) != 1 || !proto.Equal(calls[0].request, &accessv1.BatchCheckRequest{ProjectName: c.project, AgreedChecks: 3}) {
			t.Errorf("got %v", calls)
		}
	})
}

// unusedFixture fails if it is asked for rows.
type unusedFixture struct{}

func (unusedFixture) Read(func(string) (string, error)) (string, error) {
	return "", errors.New("the fixture has read the rows")
}

func (unusedFixture) Catalog() string { return "" }

func TestFixtureSaysThatItNeedsPostgreSQL(t *testing.T) {
	sqlite := Database{queryRow: func(_ context.Context, query string, _ ...any) scanner {
		if query == "SELECT sqlite_version()" {
			return textRow("3.50.0")
		}
		return failedRow{errors.New("no such function: pg_is_in_recovery")}
	}}
	a := NewAuthorizer(&Client{fixture: unusedFixture{}}, sqlite, Principal("anna"), AuthorizerConfig{})
	if _, err := a.Check(t.Context(), "read", "/a"); !strings.Contains(fmt.Sprint(err), "needs PostgreSQL, but the database is SQLite 3.50.0") {
		t.Errorf("got %v", err)
	}
}
