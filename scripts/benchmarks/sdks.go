package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// An sdk has a program that times its clients in interleaved rounds.
type sdk struct {
	language, dir, interpreter, program string
	clients                             []string // the baseline first
	warmUp                              int      // rounds: V8 optimizes a function after thousands of calls
}

var sdks = []sdk{
	{"Python", "clients/remit-python", ".venv/bin/python", "tests/measure.py", []string{"http.client", "Remit", "AsyncRemit", "httpx"}, 2},
	{"TypeScript", "clients/remit-typescript", "node", "build/test/measure.js", []string{"node:http", "Remit", "fetch"}, 80},
}

// measureSDKs compares sequential checks from the SDKs that use REST with bare keep-alive requests in the same process.
func measureSDKs(ctx context.Context, s settings) error {
	c, err := s.startCluster(ctx, layout{flags: withoutSnapshots})
	if err != nil {
		return err
	}
	defer c.stop()
	principal, uri := roleGrant(0)
	if _, err := c.leader.Assign(ctx, principal, uri, nil, []string{role}); err != nil {
		return err
	}
	rounds, calls := 10*s.rounds, "100"
	if s.smoke {
		calls = "1"
	}
	var all []*row
	for _, k := range sdks {
		progress("checking from %s", k.language)
		rows, err := k.measure(ctx, c.leader, rounds, calls, principal, permission, uri)
		if err != nil {
			return fmt.Errorf("%s: %w", k.dir, err)
		}
		all = append(all, comparedWithFirst(rows)...)
	}
	fmt.Printf("Sequential checks, in %d rounds of %s calls.\n\n", rounds, calls)
	printTable(all)
	return nil
}

// measure builds the SDK, runs its program with some more arguments, and returns a row for each client.
func (k sdk) measure(ctx context.Context, n *harness.Node, rounds int, args ...string) (rows []*row, err error) {
	if _, err := harness.Exec(ctx, k.dir, "make", "install"); err != nil {
		return nil, err
	}
	env := []string{"REMIT_URL=" + n.URL(""), "REMIT_KEY=" + n.Key, "REMIT_PROJECT=" + project}
	cmd := harness.Command(ctx, env, k.interpreter, append([]string{k.program, strconv.Itoa(k.warmUp + rounds)}, args...)...)
	cmd.Dir = k.dir
	out, err := harness.Run(cmd)
	if err != nil {
		return nil, err
	}
	results := map[string][]metrics{}
	for line := range strings.Lines(out) {
		var round struct {
			Name      string
			Wall, CPU float64 // seconds per call
		}
		if err := json.Unmarshal([]byte(line), &round); err != nil {
			return nil, fmt.Errorf("%s printed %q: %w", k.program, line, err)
		}
		results[round.Name] = append(results[round.Name], metrics{{"latency, µs", round.Wall * 1e6}, {"client CPU, µs", round.CPU * 1e6}})
	}
	for _, client := range k.clients {
		if len(results[client]) != k.warmUp+rounds {
			return nil, fmt.Errorf("%s printed %d rounds of %s, expected %d", k.program, len(results[client]), client, k.warmUp+rounds)
		}
		rows = append(rows, &row{name: k.language + ", " + client, rounds: results[client][k.warmUp:]})
	}
	return rows, nil
}
