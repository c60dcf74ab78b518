package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A writeTarget is the least that remit should reach of etcd's throughput.
type writeTarget struct {
	name            string
	voters, writers int
	ratio           float64
}

var writeTargets = []writeTarget{{"3 nodes, 1 writer", 3, 1, 0.8}, {"1 node, 64 writers", 1, 64, 1}}

// importTarget is the most that the p99 of writes should be while another organisation imports.
const importTarget = 16 * time.Millisecond

// measureWrites is the short form of measureBeside, and adds the latency of writes during an import.
func measureWrites(ctx context.Context, s settings) error {
	var rows [][]string
	for _, target := range writeTargets {
		progress("writes with %s", target.name)
		more, err := target.measure(ctx, s)
		if err != nil {
			return fmt.Errorf("%s: %w", target.name, err)
		}
		rows = append(rows, more...)
	}
	fmt.Printf("Grants in remit and puts in etcd, as medians of %d rounds of %s. Raft behind gRPC has remit's log store and no state or TLS.\n\n",
		s.rounds, s.slice/4)
	table([]string{"load", "system", "writes/s", "ratio to etcd", "target"}, rows)
	return measureWritesDuringImport(ctx, s)
}

// measure returns a row for each system. Starting them would take longer than a round, so they all keep running.
func (t writeTarget) measure(ctx context.Context, s settings) (rows [][]string, err error) {
	type system struct {
		name  string
		open  opener
		write harness.Call
		rates []float64
	}
	all := []*system{{name: "etcd", open: openEtcd}}
	for _, program := range s.programs() {
		all = append(all, &system{name: program.remit, open: openRemit(program, false)})
	}
	all = append(all, &system{name: "Raft behind gRPC", open: openServedRaft})
	for i, one := range all {
		var end func()
		if one.write, end, err = one.open(ctx, s, filepath.Join(s.dir, fmt.Sprint(t.voters, "-", i)), t.voters); err != nil {
			return nil, fmt.Errorf("%s: %w", one.name, err)
		}
		defer end()
	}
	order := slices.Clone(all)
	for round := range s.rounds {
		for _, one := range order {
			rate, err := writeRate(ctx, t.writers, s.slice/4, from(round*1_000_000, one.write))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", one.name, err)
			}
			one.rates = append(one.rates, rate)
		}
		slices.Reverse(order)
	}
	for _, one := range all {
		rows = append(rows, []string{t.name, one.name, fmt.Sprintf("%.0f", median(one.rates)), ratio(one.rates, all[0].rates), ""})
	}
	rows[1][4] = fmt.Sprintf("%.2f", t.ratio)
	return rows, nil
}

// importRounds are the results of one program, by round.
type importRounds struct {
	quiet, during     []float64 // p99 of writes, in nanoseconds
	alone, withWrites []float64 // rows per second
}

func measureWritesDuringImport(ctx context.Context, s settings) error {
	programs, rounds := s.programs(), (s.rounds+3)/4
	results := make([]importRounds, len(programs))
	for round := range rounds {
		progress("writes during an import, round %d of %d", round+1, rounds)
		for i, program := range programs {
			if err := results[i].measure(ctx, program); err != nil {
				return fmt.Errorf("%s during an import: %w", program.remit, err)
			}
		}
	}
	var rows [][]string
	for i, r := range results {
		rows = append(rows, []string{
			programs[i].remit, ms(time.Duration(median(r.quiet))), ms(time.Duration(median(r.during))), ratio(r.during, r.quiet), ms(importTarget),
			fmt.Sprintf("%.0f", median(r.alone)), fmt.Sprintf("%.0f", median(r.withWrites)),
		})
	}
	fmt.Printf("\nGrants on one node while another organisation imports in calls of %d rows, as medians of %d rounds.\n\n", harness.ImportRows, rounds)
	table([]string{"system", "p99 before", "p99 during", "ratio", "target", "imported rows/s, alone", "with the writer"}, rows)
	return nil
}

// measure adds a round on a new node.
func (r *importRounds) measure(ctx context.Context, s settings) error {
	c, err := formCluster(ctx, s, fleet{voters: 1})
	if err != nil {
		return err
	}
	defer c.end()
	conn, err := harness.Dial(c.leader.GRPC, nil) // on a shared connection, writes would wait for the import's messages
	if err != nil {
		return err
	}
	defer conn.Close()
	_, importer, err := harness.NewClient(c.leader.Key, conn).CreateOrganisation(ctx, "importer")
	if err != nil {
		return err
	}
	if err := importer.CreatePermissions(ctx, permission); err != nil {
		return err
	}
	batches := 0
	importBatch := func(ctx context.Context, _, _ int) error {
		batches++
		return importer.ImportBatch(ctx, batches)
	}
	writer := harness.Load{During: s.slice / 2, Pause: time.Millisecond}
	quiet, quietErr := writer.Run(ctx, c.leader.grant)
	alone, aloneErr := harness.Load{During: s.slice / 2}.Run(ctx, importBatch)
	stop := writer.Start(ctx, from(1_000_000, c.leader.grant))
	withWrites, importErr := harness.Load{During: 2 * s.slice}.Run(ctx, importBatch)
	during, err := stop()
	r.quiet, r.during = append(r.quiet, float64(quiet.At(0.99))), append(r.during, float64(during.At(0.99)))
	r.alone, r.withWrites = append(r.alone, alone.Rate*harness.ImportRows), append(r.withWrites, withWrites.Rate*harness.ImportRows)
	return errors.Join(quietErr, aloneErr, importErr, err)
}
