// Package remittest provides an in-memory fake of remit for unit tests, and a fixture that starts a real node.
//
//	client := remittest.New(t, remit.Grant{Principal: "anna", Resource: "/documents", Permissions: []string{"document.read"}})
//
// The fake runs the server's own handlers and evaluator, without Raft, sockets or background goroutines. It
// supports all reads and writes of [remit.Client], with every admin permission and no rate limits. To load a
// policy file, use [NewNode].
package remittest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/seed"
)

// New returns a fake client whose project is seeded with the given changes and the permissions that they
// refer to. The test fails if a change is rejected. To simulate an outage of remit, close the client.
func New(t testing.TB, changes ...remit.Change) *remit.Client {
	t.Helper()
	client, err := Start(changes...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// seedBatch keeps a large seed within the limits of a transaction.
const seedBatch = 1000

// Start is like New, for use outside a test, such as in an example.
func Start(changes ...remit.Change) (*remit.Client, error) {
	key, hash := seed.NewSecret()
	conn, err := newMemoryConn(hash)
	if err != nil {
		return nil, fmt.Errorf("remittest: %w", err)
	}
	client, err := remit.New(remit.Config{Conn: conn, Key: key, Project: fakeProject})
	if err != nil {
		return nil, err
	}
	// Separate transactions, so that an error has the caller's number for a change.
	for _, step := range [][]remit.Change{createPermissions(changes), changes} {
		for batch := range slices.Chunk(step, seedBatch) {
			if _, err := client.Apply(context.Background(), batch); err != nil {
				return client, err
			}
		}
	}
	return client, nil
}

func createPermissions(changes []remit.Change) (creations []remit.Change) {
	var names []string
	for _, m := range remit.ChangeMessages(changes) {
		names = append(names, slices.Concat(m.GetGrant().GetPermissions(), m.GetCreateRole().GetPermissions(),
			m.GetCreateScopedRole().GetPermissions(), m.GetUpdateRole().GetPermissions(), m.GetStopOnResource().GetPermissions())...)
		if pass := m.GetPutLink().GetHoldersOf(); strings.TrimSpace(pass) != "" {
			names = append(names, pass)
		}
		if rules := m.GetUpdatePermissionRules(); rules != nil {
			names = append(names, rules.Permission)
			for _, required := range conditions.Permissions(rules.AddRequirements...) {
				names = append(names, required.Permission)
			}
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		creations = append(creations, remit.CreatePermission{Name: name})
	}
	return creations
}
