package main

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureTransactions compares single grants with transactions of 100, from one writer.
func measureTransactions(ctx context.Context, s settings) error {
	const size = 100
	c, err := s.startCluster(ctx, layout{flags: withoutSnapshots})
	if err != nil {
		return err
	}
	defer c.stop()
	workspace := "/workspace/" + uuid.NewString() + "/document/"
	single := func(ctx context.Context, _, _ int) error {
		_, err := c.leader.Assign(ctx, "user:"+uuid.NewString(), workspace+uuid.NewString(), nil, []string{role})
		return err
	}
	together := func(ctx context.Context, _, _ int) error {
		changes := make([]*changesv1.Change, size)
		for i := range changes {
			changes[i] = grantChange("user:"+uuid.NewString(), workspace+uuid.NewString())
		}
		return transact(ctx, c.leader, changes)
	}
	rowOf := func(grants int, write harness.Call) *row {
		return &row{name: fmt.Sprint(grants, " in each call"), measure: func(ctx context.Context) (metrics, error) {
			before := c.leader.Process.CPU()
			result, err := harness.Load{During: s.slice}.Run(ctx, write)
			cpu := microseconds(c.leader.Process.CPU()-before) / float64(grants*len(result.Latencies))
			return metrics{{"grants/s", result.Rate * float64(grants)}, {"node's CPU time per grant, µs", cpu}}, err
		}}
	}
	return compare(ctx, 1, s.rounds, comparedWithFirst([]*row{rowOf(size, together), rowOf(1, single)}))
}

func grantChange(principal, uri string) *changesv1.Change {
	request := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: principal, ResourceUri: uri, Roles: []string{role}}
	return &changesv1.Change{Change: &changesv1.Change_Grant{Grant: request}}
}

func transact(ctx context.Context, n *harness.Node, changes []*changesv1.Change) error {
	_, err := changesv1.NewChangesServiceClient(n).Apply(ctx, &changesv1.ApplyRequest{ProjectName: project, Changes: changes})
	return err
}
