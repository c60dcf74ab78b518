package main

import (
	"context"
	"fmt"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	projectsPerOrganisation = 10 // including the default one
	keysPerProject          = 10
)

// measureOrganisations measures how much memory organisations, projects and API keys take on one node. The runtime reports whole MiB, so
// the results need large counts.
func measureOrganisations(ctx context.Context, s settings) error {
	c, err := s.startCluster(ctx, layout{env: []string{harness.TraceHeap}, flags: withoutSnapshots})
	if err != nil {
		return err
	}
	defer c.stop()
	before, err := c.liveHeap(ctx)
	if err != nil {
		return err
	}
	owners := make([]harness.Client, s.organisations)
	// The first projects are the default ones, which come with their organisations.
	inProject := func(i int) harness.Client {
		if i < len(owners) {
			return owners[i]
		}
		return owners[i%len(owners)].In(fmt.Sprint("project-", i/len(owners)))
	}
	projects := len(owners) * projectsPerOrganisation
	var rows []*row
	for _, stage := range []struct {
		name   string
		count  int
		create func(ctx context.Context, i int) error
	}{
		{"organisations", len(owners), func(ctx context.Context, i int) (err error) {
			_, owners[i], err = c.leader.CreateOrganisation(ctx, fmt.Sprint("organisation ", i))
			return err
		}},
		{"more projects", projects - len(owners), func(ctx context.Context, i int) error {
			return inProject(len(owners) + i).CreateProject(ctx)
		}},
		{"API keys", projects * keysPerProject, func(ctx context.Context, i int) error {
			_, _, err := inProject(i%projects).CreateKey(ctx, fmt.Sprint("key ", i/projects))
			return err
		}},
	} {
		name := fmt.Sprint(stage.count, " ", stage.name)
		progress("creating %s", name)
		if err := harness.Each(ctx, loaders, stage.count, stage.create); err != nil {
			return fmt.Errorf("create %s: %w", name, err)
		}
		heap, err := c.liveHeap(ctx)
		if err != nil {
			return err
		}
		measured := metrics{{"heap, MiB", float64(heap >> 20)}, {"bytes each", float64(heap-before) / float64(stage.count)}}
		rows, before = append(rows, &row{name: name, rounds: []metrics{measured}}), heap
	}
	printTable(rows)
	return nil
}
