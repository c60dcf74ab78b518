package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/proto/revision"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

// Changes are JSON in this file. changesFor replaces the placeholders.

// sharedSetup precedes tenantSetup.
const sharedSetup = `{"createPermission": {"name": "member"}}, {"createGroup": {"name": "group:support"}},
	{"setCursor": {"name": "mapping", "value": "1"}},
	{"updatePermissionRules": {"permission": "{custom}", "addRequirements": [{"permission": "member", "on": "/ws/*"}]}}`

// tenantSetup gives each tenant the kinds of records that the fixture lacks.
const tenantSetup = `{"linkResource": {"resourceUri": "{doc}", "parentUri": "{folder}"}},
	{"putLink": {"resourceUri": "{tenant}/shared", "parentUri": "{folder}", "upTo": "{role}"}, "until": "300d"},
	{"setDisplayName": {"resourceUri": "{folder}", "displayName": "Plans"}},
	{"stopOnResource": {"principalId": "{user}", "resourceUri": "{tenant}/archive"}},
	{"grant": {"userId": "{group}", "resourceUri": "{tenant}", "permissions": ["member"]}},
	{"grant": {"userId": "group:support", "resourceUri": "{tenant}", "roles": ["{standard}"]}},
	{"grant": {"userId": "auditor", "resourceUri": "{tenant}", "roles": ["{standard}"]}},
	{"grant": {"everyone": true, "resourceUri": "{tenant}/public", "roles": ["{standard}"]}}`

// mappedPatterns match no record of the writes, but each must be tested against them.
const mappedPatterns = "grant\n(?:user\n.+|table\nshares)\n(?:/ws/[^/]+/page/[^/]+)\n(?:role:editor)"

// A tenantWrite is one change in a tenant.
type tenantWrite struct{ name, change string }

var tenantWrites = []tenantWrite{
	{"grant", `{"grant": {"userId": "guest", "resourceUri": "{folder}", "roles": ["{role}"]}, "until": "30d"}`},
	{"revoke from a group of all tenants", `{"revoke": {"userId": "group:support", "resourceUri": "{tenant}", "roles": ["{standard}"]}}`},
	{"create a role", `{"createScopedRole": {"scope": "{tenant}", "name": "new", "permissions": ["member"]}}`},
	{"edit a role", `{"updateRole": {"id": "{role}", "permissions": ["member"]}}`},
	{"delete a role", `{"deleteRole": {"id": "{role}"}}`},
	{"add a member", `{"addMembers": {"name": "{group}", "members": ["auditor"]}}`},
	{"delete a group", `{"deleteGroup": {"name": "{group}"}}`},
	{"stop a user in the tenant", `{"stopOnResource": {"principalId": "{user}", "resourceUri": "{tenant}"}}`},
	{"close a folder", `{"closeResource": {"resourceUri": "{folder}"}}`},
	{"link", `{"linkResource": {"resourceUri": "{tenant}/new", "parentUri": "{folder}"}}`},
	{"unlink", `{"unlinkResource": {"resourceUri": "{doc}", "parentUri": "{folder}"}}`},
	{"set a display name", `{"setDisplayName": {"resourceUri": "{folder}", "displayName": "Old plans"}}`},
	{"move a resource", `{"moveResource": {"resourceUri": "{tenant}/public", "newResourceUri": "{tenant}/moved"}}`},
	{"remove a folder", `{"removeResource": {"resourceUri": "{folder}"}}`},
	{"remove a user of all tenants from one", `{"removePrincipalFromResource": {"principalId": "auditor", "resourceUri": "{tenant}"}}`},
	{"delete the tenant", `{"removeResource": {"resourceUri": "{tenant}", "removeStops": true}}`},
}

// measureScopedWrites compares what the writes for one tenant cost in a small project and in a large one.
func measureScopedWrites(ctx context.Context, s settings) error {
	small, err := s.measureWritesAmong(ctx, fewTenants)
	if err != nil {
		return err
	}
	large, err := s.measureWritesAmong(ctx, s.tenants)
	if err != nil {
		return err
	}
	var rows []*row
	for i := range tenantWrites {
		rows = append(rows, comparedWithFirst([]*row{small[i], large[i]})...)
	}
	fmt.Printf("The median time of a write for one tenant, measured for %d of them.\n\n", measuredTenants)
	printTable(rows)
	return nil
}

// measureWritesAmong starts a node with so many tenants, and returns a row for each of tenantWrites.
func (s settings) measureWritesAmong(ctx context.Context, tenants int) (rows []*row, err error) {
	backup, err := s.makeBackup(ctx, s.remit, fmt.Sprint("tenants-", tenants), withTenants(tenants))
	if err != nil {
		return nil, err
	}
	c, err := s.startCluster(ctx, layout{flags: []string{"--snapshot-interval", "1s"}})
	if err != nil {
		return nil, err
	}
	defer c.stop()
	if _, err := c.restoreAndRestart(ctx, backup); err != nil {
		return nil, err
	}
	if err := setUpTenants(ctx, c.leader, tenants); err != nil {
		return nil, err
	}
	for _, write := range tenantWrites {
		name := fmt.Sprintf("%s, among %d", write.name, tenants)
		cost, err := write.measure(ctx, c.leader)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		rows = append(rows, &row{name: name, rounds: []metrics{cost}})
	}
	return rows, nil
}

func setUpTenants(ctx context.Context, n *harness.Node, tenants int) error {
	const tenantsAtOnce = 100
	all := []string{changesFor(fixture.NewTenant(0), sharedSetup)}
	for number := range tenants {
		all = append(all, changesFor(fixture.NewTenant(number), tenantSetup))
	}
	for some := range slices.Chunk(all, tenantsAtOnce) {
		req, err := transactionOf(strings.Join(some, ","))
		if err != nil {
			return err
		}
		if _, err := changesv1.NewChangesServiceClient(n).Apply(ctx, req); err != nil {
			return err
		}
	}
	mapping := &mappingsv1.SetMappingRequest{ProjectName: project, Digest: "1", Owned: mappedPatterns}
	_, err := mappingsv1.NewMappingsServiceClient(n).SetMapping(ctx, mapping)
	return err
}

func changesFor(t fixture.Tenant, changes string) string {
	return strings.NewReplacer(
		"{tenant}", t.Path, "{folder}", t.Resources[0], "{doc}", t.Resources[len(t.Groups)], "{user}", t.Members[0], "{group}", t.Groups[0],
		"{role}", t.Roles[0], "{standard}", role, "{custom}", customPermission,
	).Replace(changes)
}

func transactionOf(changes string) (*changesv1.ApplyRequest, error) {
	req := new(changesv1.ApplyRequest)
	err := protojson.Unmarshal(fmt.Appendf(nil, `{"projectName": %q, "changes": [%s]}`, project, changes), req)
	return req, err
}

// measure previews, makes and undoes the write for each measured tenant. The undo fails if the write has changed nothing.
func (w tenantWrite) measure(ctx context.Context, n *harness.Node) (metrics, error) {
	client := changesv1.NewChangesServiceClient(n)
	var previews, writes, undos harness.Latencies
	for number := range measuredTenants {
		req, err := transactionOf(changesFor(fixture.NewTenant(number), w.change))
		if err != nil {
			return nil, err
		}
		req.DryRun = true
		started := time.Now()
		if _, err := client.Apply(ctx, req); err != nil {
			return nil, err
		}
		previews = append(previews, time.Since(started))

		req.DryRun = false
		started = time.Now()
		resp, err := client.Apply(ctx, req)
		if err != nil {
			return nil, err
		}
		writes = append(writes, time.Since(started))

		token, _ := revision.Parse(resp.Token) // the undo rejects the revision of an invalid one
		started = time.Now()
		if _, err := client.Undo(ctx, &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{token.Revision}}); err != nil {
			return nil, err
		}
		undos = append(undos, time.Since(started))
	}
	return metrics{
		{"preview, ms", milliseconds(previews.Sorted().At(0.5))},
		{"write, ms", milliseconds(writes.Sorted().At(0.5))},
		{"undo, ms", milliseconds(undos.Sorted().At(0.5))},
	}, nil
}
