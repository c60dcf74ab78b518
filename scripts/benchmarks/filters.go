package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureFilters fetches the filter of a user with many grants, in a project that has a link, and with and without a closed resource.
func measureFilters(ctx context.Context, s settings) error {
	changes := []remit.Change{remit.LinkResource{Resource: "/ws/2/folder/a", Parent: "/ws/2/folder/b"}}
	for range s.grants {
		changes = append(changes, remit.Grant{Principal: "anna", Resource: "/ws/1/doc/" + uuid.NewString(), Permissions: []string{permission}})
	}
	var all []*row
	for closed, changes := range [][]remit.Change{changes, append(changes, remit.CloseResource{Resource: "/ws/2/private"})} {
		var rows []*row
		for _, binary := range slices.Backward(s.binaries()) {
			c, err := s.startCluster(ctx, layout{binary: binary, flags: withoutSnapshots})
			if err != nil {
				return err
			}
			defer c.stop()
			client, err := remit.New(remit.Config{Addresses: []string{c.leader.GRPC}, Key: c.leader.Key, Project: project, Timeout: harness.Timeout})
			if err != nil {
				return err
			}
			defer client.Close()
			for some := range slices.Chunk(changes, 1000) {
				if _, err := client.Apply(ctx, some); err != nil {
					return err
				}
			}
			rows = append(rows, &row{name: fmt.Sprint(binary, ", ", closed, " closed"), measure: func(ctx context.Context) (metrics, error) { return timeFilters(ctx, client) }})
		}
		all = append(all, comparedWithFirst(rows)...)
	}
	return compare(ctx, 1, 6*s.rounds, all)
}

func timeFilters(ctx context.Context, client *remit.Client) (times metrics, _ error) {
	for _, table := range []remit.Table{
		{Resource: "/ws/{ws:int}/doc/{id:uuid}", Parents: []string{"/ws/{ws}/folder/{folder:uuid}"}}, {Resource: "{path:path}"},
	} {
		started := time.Now()
		if _, err := client.ListFilter(ctx, remit.Principal("anna"), permission, table); err != nil {
			return nil, err
		}
		times = append(times, metric{"ms for " + table.Resource, milliseconds(time.Since(started))})
	}
	return times, nil
}
