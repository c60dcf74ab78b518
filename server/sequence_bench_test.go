package server

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// uuidOf returns the same UUID for the same kind and number.
func uuidOf(kind string, number int) string {
	sum := sha256.Sum256(fmt.Append(nil, kind, number))
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
}

// patternsOfWiki match the grants and the links of pages.
const patternsOfWiki = "grant\n(?:user\n.+|table\nshares)\n(?:/ws/[^/]+/page/[^/]+)\n(?:role:viewer|role:editor)|" +
	"link\n(?:user\n|table\npages)\n(?:/ws/[^/]+/page/[^/]+)\n(?:/ws/[^/]+/page/[^/]+|/ws/[^/]+/space/[^/]+)"

func wikiRegistration() *mappingsv1.SetMappingRequest {
	return &mappingsv1.SetMappingRequest{ProjectName: project, Name: "app", Digest: "d1", Owned: patternsOfWiki}
}

func wikiPage(number int) string {
	return "/ws/" + uuidOf("tenant", 0) + "/page/" + uuidOf("page", number)
}

// pageLinks returns the changes that make a tree of pages below the first one, and those that remove it.
func pageLinks(count int) (links, unlinks []*changesv1.Change) {
	for i := 1; i <= count; i++ {
		child, parent := wikiPage(i), wikiPage(i/10)
		link := &changesv1.LinkResourceRequest{ResourceUri: child, ParentUri: parent}
		links = append(links, &changesv1.Change{Change: &changesv1.Change_LinkResource{LinkResource: link}})
		unlink := &changesv1.UnlinkResourceRequest{ResourceUri: child, ParentUri: parent, KeepLimited: new(true)}
		unlinks = append(unlinks, &changesv1.Change{Change: &changesv1.Change_UnlinkResource{UnlinkResource: unlink}})
	}
	return links, unlinks
}

// A testRelay sends changes as the relay of a mapping does.
type testRelay struct {
	*apiClient
	steps int
}

func newTestRelay(api *apiClient) *testRelay {
	api.server.changesService().Most = time.Hour // a busy machine must not fail a call
	api.permission("read")
	api.role("viewer", "read")
	api.role("editor", "read")
	api.apply(changeWith(&changesv1.SetCursorRequest{Name: "mapping-app", Value: "0"}))
	do(api, api.mappings().SetMapping, wikiRegistration())
	return &testRelay{apiClient: api}
}

func (r *testRelay) send(all []*changesv1.Change) {
	const transactionSize, callSize = 1000, 8000
	for call := range slices.Chunk(all, callSize) {
		req := &changesv1.ApplySequenceRequest{ProjectName: project}
		for changes := range slices.Chunk(call, transactionSize) {
			cursor := &changesv1.SetCursorRequest{Name: "mapping-app", ExpectedValue: fmt.Sprint(r.steps), Value: fmt.Sprint(r.steps + 1)}
			r.steps++
			req.Transactions = append(req.Transactions, &changesv1.ApplyRequest{Changes: append(changes, changeWith(cursor))})
		}
		do(r.apiClient, changesv1.NewChangesServiceClient(r.conn).ApplySequence, req)
	}
}

// BenchmarkRelayTransactions changes 20,000 rows of one tenant, and reverts that without the timer. "leader" is the whole call over gRPC,
// and "follower" only applies its commands.
func BenchmarkRelayTransactions(b *testing.B) {
	const rows = 20_000
	replaceRoles := func(from, to string) (all []*changesv1.Change) {
		for i := range rows {
			user := "user:" + uuidOf("user", i)
			page := wikiPage(i / 3)
			revoke := &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{UserId: user, ResourceUri: page, Roles: []string{from}}
			grant := grantOf(user, page, to)
			if i%10 == 0 {
				grant.Until = new(time.Date(2090, 1, 1, 0, 0, i, 0, time.UTC).Format(time.RFC3339))
			}
			all = append(all, &changesv1.Change{Change: &changesv1.Change_Revoke{Revoke: revoke}}, grant)
		}
		return all
	}
	links, unlinks := pageLinks(rows)
	for _, c := range []struct {
		name            string
		setup, measured []*changesv1.Change
	}{
		{"replace roles", replaceRoles("editor", "viewer"), replaceRoles("viewer", "editor")},
		{"link", unlinks, links},
		{"unlink", links, unlinks},
	} {
		b.Run(c.name+"/leader", func(b *testing.B) {
			relay := newTestRelay(newNode(b).ready().client(serviceName))
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				relay.send(c.setup)
				b.StartTimer()
				relay.send(c.measured)
			}
		})
		b.Run(c.name+"/follower", func(b *testing.B) {
			relay := newTestRelay(newNode(b).ready().localClient())
			relay.send(c.setup)
			before := relay.store.State()
			relay.log.attempts = nil
			relay.send(c.measured)
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				follower := storeWith(b, before)
				b.StartTimer()
				applyAll(b, follower, relay.log.attempts)
			}
		})
	}
}

func storeWith(t testing.TB, state *fsm.State) *fsm.Store {
	var snapshot bytes.Buffer
	store := fsm.NewStore(func(err error) { t.Fatal(err) })
	if err := state.WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := store.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	return store
}

func applyAll(t testing.TB, store *fsm.Store, commands [][]byte) {
	for _, command := range commands {
		if result := store.Apply(fsm.LogEntry{Index: store.Revision() + 1, Command: command}); result.Err != nil {
			t.Fatal(result.Err)
		}
	}
}
