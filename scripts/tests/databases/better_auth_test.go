package databases

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const betterAuthData = "testdata/better_auth"

// TestBetterAuth follows the tables of the real Better Auth, and compares all decisions after each random operation through its API.
func TestBetterAuth(t *testing.T) {
	installed := os.Getenv("REMIT_TEST_BETTER_AUTH")
	if installed == "" {
		t.Skip("run make test-better-auth")
	}
	seed := setting(t, "REMIT_TEST_SEED", rand.IntN(1e9))
	count := setting(t, "REMIT_TEST_OPERATIONS", 200*max(1, setting(t, "REMIT_NIGHTLY", 0)))
	t.Logf("REMIT_TEST_SEED=%d", seed)

	s := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startRemit(t).node)
	app := startBetterAuth(t, installed, s.url, seed)
	var missing []string // the operations that have not run yet
	app.read(&missing)

	mapping := filepath.Join(betterAuthData, "mapping.yaml")
	policy := filepath.Join(betterAuthData, "policy.yaml")
	t.Log(s.prints("is valid", "sync validate --mapping "+mapping+" --policy "+policy))
	s.prints("applied", "apply --yes -f "+policy)
	s.prints("is ready", "sync init --mapping "+mapping)
	s.relay()

	client := s.client(sdk.Config{})
	operations := map[string]int{}
	outcomes := map[betterAuthOutcome]int{}
	for done := 0; done < count || len(missing) > 0; done++ {
		var step struct{ Operation, Details string }
		app.call("operate", &step)
		operations[step.Operation]++
		missing = slices.DeleteFunc(missing, func(name string) bool { return name == step.Operation })

		// Better Auth clears an expired ban at the next sign-in. The relay must lift it without that, so it comes first.
		s.awaitExpiredBans()
		s.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`)
		token := s.value(`SELECT token FROM remit_sync.freshness()`)
		var decisions []betterAuthDecision
		app.call("decide", &decisions)
		if differences := s.differencesFrom(decisions, client, token); len(differences) > 0 {
			t.Fatalf("after operation %d, %s %s, %d decisions differ:\n%.2000s\n%s",
				done+1, step.Operation, step.Details, len(differences), strings.Join(differences, "\n"), s.prints("", "sync status"))
		}
		for _, d := range decisions {
			outcomes[betterAuthOutcome{InOrganization: d.On != "/", Allowed: d.Allowed}]++
		}
	}

	t.Logf("operations: %v", operations)
	t.Logf("checks: %+v", outcomes)
	if len(outcomes) != 4 {
		t.Error("want allowed and denied checks for both plugins")
	}
	if status := s.prints("", "sync status --check"); warningsIn(status) != "" {
		t.Error(status)
	}
}

type betterAuthDecision struct {
	User, Permission, On string
	Allowed              bool
}

type betterAuthOutcome struct{ InOrganization, Allowed bool }

// awaitExpiredBans waits until remit has no stop for a user whose ban has expired. No row changes then, so freshness does not cover it.
func (s *mappingRig) awaitExpiredBans() {
	s.t.Helper()
	expired := strings.Fields(s.value(`SELECT coalesce(string_agg('user:' || id, ' '), '') FROM "user" WHERE banned AND "banExpires" < now()`))
	for _, user := range expired {
		s.eventually(func() error {
			stored, _ := s.stored()
			if _, isStopped := stored[fact{kind: "stop", who: user}]; isStopped {
				return fmt.Errorf("%s is still stopped", user)
			}
			return nil
		})
	}
}

func (s *mappingRig) differencesFrom(decisions []betterAuthDecision, client *sdk.Client, token string) (differences []string) {
	s.t.Helper()
	for batch := range slices.Chunk(decisions, 100) {
		var checks []sdk.Question
		for _, d := range batch {
			checks = append(checks, sdk.Question{Subject: sdk.Principal("user:" + d.User), Permission: d.Permission, Resource: d.On})
		}
		allowed, err := client.CheckMany(s.t.Context(), checks, sdk.AtLeast(token))
		must(s.t, err)
		for i, d := range batch {
			if allowed[i] != d.Allowed {
				differences = append(differences, fmt.Sprintf("Better Auth decides %+v", d))
			}
		}
	}
	return differences
}

// A betterAuthApp is a process that runs app.js.
type betterAuthApp struct {
	t         *testing.T
	requests  io.Writer
	responses *json.Decoder
}

// startBetterAuth runs app.js in the directory that has its node_modules.
func startBetterAuth(t *testing.T, installed, url string, seed int) betterAuthApp {
	t.Helper()
	env := []string{"DATABASE_URL=" + url, fmt.Sprint("SEED=", seed), "BETTER_AUTH_TELEMETRY=0"}
	command := harness.Command(t.Context(), env, "node", filepath.Join(installed, "app.js"))
	command.Stderr = os.Stderr
	requests, err := command.StdinPipe()
	must(t, err)
	responses, err := command.StdoutPipe()
	must(t, err)
	must(t, command.Start())
	t.Cleanup(func() { _ = command.Wait() }) // the end of the test's context kills it
	return betterAuthApp{t, requests, json.NewDecoder(responses)}
}

func (a betterAuthApp) call(request string, response any) {
	a.t.Helper()
	_, err := fmt.Fprintln(a.requests, request)
	must(a.t, err)
	a.read(response)
}

func (a betterAuthApp) read(response any) {
	a.t.Helper()
	if err := a.responses.Decode(response); err != nil {
		a.t.Fatalf("read the response of app.js: %v", err)
	}
}
