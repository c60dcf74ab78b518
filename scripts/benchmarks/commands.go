package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// The size of each tenant of measureCommands.
const tenantGrants, tenantUsers, tenantFolders = 100, 20, 50

// unusedPermission is granted to nobody.
const unusedPermission = "document.purge"

// measureCommands compares the CPU time of commands that find little or nothing in a large project.
func measureCommands(ctx context.Context, s settings) error {
	var changes []*changesv1.Change
	for tenant := range s.grants / tenantGrants {
		changes = append(changes, linkedTenant(tenant)...)
	}
	var clusters []*cluster
	for _, binary := range slices.Backward(s.binaries()) {
		c, err := s.startCluster(ctx, layout{binary: binary, flags: withoutSnapshots})
		if err != nil {
			return err
		}
		defer c.stop()
		if err := c.leader.CreatePermissions(ctx, unusedPermission); err != nil {
			return err
		}
		for part := range slices.Chunk(changes, 200) {
			if err := transact(ctx, c.leader, part); err != nil {
				return err
			}
		}
		if err := createTenantKeys(ctx, c.leader, s.grants/tenantGrants); err != nil {
			return err
		}
		clusters = append(clusters, c)
	}
	known, unknown, folder := "user:"+fixedUUID("user", 0, 0), "user:"+fixedUUID("nobody", 0, 0), tenantFolder(0, 0)
	var all []*row
	for _, command := range []struct{ name, line string }{
		{"version", "version"},
		{"check, known user", fmt.Sprintf("check %s %s --on %s", known, permission, folder)},
		{"check, unknown user", fmt.Sprintf("check %s %s --on %s", unknown, permission, folder)},
		{"where, known user", "where " + known},
		{"where, unknown user", "where " + unknown},
		{"grants, known user", "grants " + known},
		{"grants, unknown user", "grants " + unknown},
		{"who, no holders", "who " + unusedPermission + " --on / --below"},
		{"history, no escalations", "history --escalations"},
		{"grant, new user and tenant", fmt.Sprintf("grant %s --permission %s --on %s --dry-run", unknown, permission, tenantFolder(-1, 0))},
		{"start, not stopped", "start " + known},
	} {
		var rows []*row
		for _, c := range clusters {
			rows = append(rows, &row{name: command.name + ", " + c.leader.Binary, measure: func(ctx context.Context) (metrics, error) {
				return commandCPU(ctx, c.leader, s.slice, strings.Fields(command.line))
			}})
		}
		all = append(all, comparedWithFirst(rows)...)
	}
	fmt.Printf("CPU time with %d grants and %d links in %d tenants.\n\n", s.grants, s.grants/tenantGrants*tenantFolders, s.grants/tenantGrants)
	return compare(ctx, 0, s.rounds, all)
}

func fixedUUID(kind string, tenant, i int) string {
	return uuid.NewSHA1(uuid.Nil, fmt.Appendf(nil, "%s %d %d", kind, tenant, i)).String()
}

func tenantFolder(tenant, i int) string {
	return "/ws/" + fixedUUID("tenant", tenant, 0) + "/folder/" + fixedUUID("folder", tenant, i)
}

// linkedTenant returns the changes for a tree of linked folders with grants, of which a fifth expire, and its users' names.
func linkedTenant(tenant int) (changes []*changesv1.Change) {
	for i := 1; i <= tenantFolders; i++ {
		link := &changesv1.LinkResourceRequest{ResourceUri: tenantFolder(tenant, i), ParentUri: tenantFolder(tenant, (i-1)/3)}
		changes = append(changes, &changesv1.Change{Change: &changesv1.Change_LinkResource{LinkResource: link}})
	}
	for i := range tenantGrants {
		change := grantChange("user:"+fixedUUID("user", tenant, i%tenantUsers), tenantFolder(tenant, i%(tenantFolders+1)))
		if i%5 == 4 {
			change.Until = new(time.Date(2090, 1, 1, 0, 0, tenant*tenantGrants+i, 0, time.UTC).Format(time.RFC3339))
		}
		changes = append(changes, change)
	}
	for i := range tenantUsers {
		name := &changesv1.SetPrincipalNameRequest{PrincipalId: "user:" + fixedUUID("user", tenant, i), DisplayName: fmt.Sprint("Anna Smith ", i)}
		changes = append(changes, &changesv1.Change{Change: &changesv1.Change_SetPrincipalName{SetPrincipalName: name}})
	}
	return changes
}

func createTenantKeys(ctx context.Context, n *harness.Node, tenants int) error {
	client := organisationv1.NewOrganisationServiceClient(n)
	for tenant := range tenants {
		_, err := client.CreateAPIKey(ctx, &organisationv1.CreateAPIKeyRequest{ProjectName: project, Name: fixedUUID("tenant", tenant, 0)})
		if err != nil {
			return err
		}
	}
	return nil
}

// commandCPU repeats a command for a while, because the node's CPU time has a resolution of 10 ms. It returns the means.
func commandCPU(ctx context.Context, n *harness.Node, during time.Duration, args []string) (metrics, error) {
	const denied = 1 // the exit code of a check
	var inCLI time.Duration
	before := n.Process.CPU()
	result, err := harness.Load{During: during}.Run(ctx, func(ctx context.Context, _, _ int) error {
		cmd := harness.Command(ctx, n.ClientEnv(), n.Binary, args...)
		_, err := harness.Run(cmd)
		if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != denied) {
			return err
		}
		inCLI += cpuOf(cmd)
		return nil
	})
	if err != nil {
		return nil, err
	}
	inNode := n.Process.CPU() - before
	mean := func(total time.Duration) float64 { return milliseconds(total) / float64(len(result.Latencies)) }
	return metrics{{"CLI, ms", mean(inCLI)}, {"node, ms", mean(inNode)}, {"both, ms", mean(inCLI + inNode)}}, nil
}
