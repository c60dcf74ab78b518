package databases

import (
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestMappingRevocations revokes by SQL, commits, and checks on any node, while relays are paused and killed.
func TestMappingRevocations(t *testing.T) {
	t.Parallel()
	const users = 20
	rounds := 400
	if os.Getenv("REMIT_NIGHTLY") != "" {
		rounds = 10_000
	}
	nodes := startSyncCluster(t, memoryDir(t))
	s := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), nodes...)
	relays := []syncRelay{s.tracker(), s.relay()}
	clients := []*sdk.Client{s.client(sdk.Config{LocalReplica: true}), s.client(sdk.Config{CacheMaxAge: time.Minute})}
	for _, n := range nodes {
		clients = append(clients, s.client(sdk.Config{Addresses: []string{n.GRPC}}))
	}
	var denied, failed, stale atomic.Int64
	round := func(user int) error {
		row, client := issue{int64(user % 5), 1, "a"}, clients[rand.N(len(clients))]
		check := func(config sdk.AuthorizerConfig) (bool, error) {
			return issues.For(s.authorizer(client, user, config)).Check(t.Context(), "issue.read", row)
		}
		_, err := s.db.Exec(fmt.Sprintf(`DELETE FROM bans WHERE id = %[2]d;
			INSERT INTO members VALUES (%[1]d, %[2]d) ON CONFLICT (ws, id) DO UPDATE SET team = 'a'`, row.ws, user))
		if err == nil {
			err = harness.Until(t.Context(), 2*harness.Timeout, 20*time.Millisecond, "never allowed", func() (bool, error) { return check(patient) })
		}
		if err == nil {
			_, err = s.db.Exec([]string{
				`DELETE FROM members WHERE ws = $1 AND id = $2`, `UPDATE members SET team = 'b' WHERE ws = $1 AND id = $2`, `INSERT INTO bans VALUES ($1, $2)`,
			}[rand.N(3)], row.ws, user)
		}
		if err != nil {
			return err
		}
		if allowed, _ := issues.Check(t.Context(), client, sdk.Principal(fmt.Sprint("user:", user)), "issue.read", row); allowed { // the control
			stale.Add(1)
		}
		switch outcome := outcomeOf(check(sdk.AuthorizerConfig{Wait: 1 + rand.N(time.Second)})); outcome {
		case "false":
			denied.Add(1)
		case sdk.RelayBehind:
			failed.Add(1)
		default:
			return fmt.Errorf("after a revocation, a check is %s", outcome)
		}
		return nil
	}
	var all sync.WaitGroup
	defer all.Wait()
	for user := range users {
		all.Go(func() {
			for i := 0; i < rounds/users && !t.Failed(); i++ {
				if err := round(10 + user); err != nil {
					t.Error(err)
				}
			}
		})
	}
	faults := 0
	for next := 100; next < rounds; next, faults = next+max(100, rounds/40), faults+1 {
		must(t, harness.Until(t.Context(), 4*harness.Timeout, 5*time.Millisecond, "no progress", func() (bool, error) {
			return int(denied.Load()+failed.Load()) >= next || t.Failed(), nil
		}))
		if i := faults / 2 % 2; faults%2 == 1 {
			relays[i].Kill()
			relays[i] = s.relay()
		} else {
			must(t, relays[i].Pause())
			time.Sleep(time.Second + rand.N(2*time.Second)) // around the time of a takeover
			must(t, relays[i].Resume())
		}
	}
	all.Wait()
	t.Logf("%d faults, %d denied, %d failed closed; without an authorizer, %d were allowed", faults, denied.Load(), failed.Load(), stale.Load())
	if denied.Load() == 0 || failed.Load() == 0 || stale.Load() == 0 {
		t.Error("the rounds have not covered every outcome")
	}
}
