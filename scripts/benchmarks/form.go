package main

import (
	"context"
	"fmt"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureForming forms clusters of three, one after the other.
func measureForming(ctx context.Context, s settings) error {
	var took harness.Latencies
	for run := range s.forms {
		progress("forming cluster %d of %d", run+1, s.forms)
		c, err := formCluster(ctx, s, fleet{voters: 3})
		if err != nil {
			return err
		}
		c.end()
		took = append(took, c.forming)
	}
	took.Sorted()
	table([]string{"from the start of three processes until all are ready", "median", "worst"}, [][]string{
		{fmt.Sprintf("%d clusters", len(took)), seconds(took.At(0.5)), seconds(took.Max())},
	})
	s.target("forming a cluster", took.Max(), 10*time.Second)
	return nil
}
