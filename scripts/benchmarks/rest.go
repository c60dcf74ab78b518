package main

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"time"
)

// restConnections is how many connections make REST calls, each one at a time.
const restConnections = 64

// A restSide is an HTTP server, with what was measured of it by round.
type restSide struct {
	name   string
	server *node
	client *restClient
	rates  []float64 // calls a second
	cpu    []float64 // of the server, in µs per call
}

// measureREST compares checks over REST with empty net/http servers that decode and encode the same JSON. Short runs alternate, so that
// whatever else the machine does affects all alike.
func measureREST(ctx context.Context, s settings) error {
	var sides []*restSide
	var bodies [][]byte
	for i, program := range s.programs() {
		p := newSingle(program.remit, filepath.Join(s.dir, fmt.Sprint(i)), "GOGC=", "REMIT_NO_RATE_LIMITS=true")
		defer p.Kill()
		var err error
		if bodies, err = startLoaded(ctx, p, s.grants); err != nil {
			return err
		}
		sides = append(sides, &restSide{name: []string{"remit", "the other remit"}[i], server: p, client: newRESTClient(p.HTTP, p.Key, bodies)})
	}
	for _, echo := range []struct{ name, env, kind string }{
		{"an empty net/http server", "GOGC=", bareEcho},
		{"the same with remit's headroom", "GOGC=6400", bareEcho}, // 256 MiB: its heap counts as 4 MiB
		{"the same with remit's headroom, timeouts and response headers", "GOGC=6400", fullEcho},
	} {
		server, err := startEcho(ctx, sides[0].server.Key, []string{echo.env}, "-http", echo.kind)
		if err != nil {
			return err
		}
		defer server.Kill()
		server.Close() // the gRPC connections: this echo speaks HTTP/1.1 on its only port
		sides = append(sides, &restSide{name: echo.name, server: server, client: newRESTClient(server.GRPC, server.Key, bodies)})
	}

	calls := max(restConnections, int(s.slice/(100*time.Microsecond)))
	for _, one := range sides {
		defer one.client.close()
		// Until a server has used all of its headroom once, it pays for page faults.
		if err := one.client.drive(ctx, 5*calls); err != nil {
			return fmt.Errorf("%s: %w", one.name, err)
		}
	}
	progress("the servers are warm")
	for range s.rounds {
		for _, one := range sides {
			cpu, started := one.server.cpu(), time.Now()
			if err := one.client.drive(ctx, calls); err != nil {
				return fmt.Errorf("%s: %w", one.name, err)
			}
			one.rates = append(one.rates, float64(calls)/time.Since(started).Seconds())
			one.cpu = append(one.cpu, float64((one.server.cpu()-cpu).Microseconds())/float64(calls))
		}
	}

	fmt.Printf("%d grants; %d connections; %d rounds of %d calls. Ratios are by round: their median, and the quartiles.\n\n", s.grants, restConnections, s.rounds, calls)
	var rows [][]string
	for _, one := range sides {
		rows = append(rows, []string{one.name, fmt.Sprintf("%.0f", median(one.rates)), ratio(sides[0].rates, one.rates), fmt.Sprintf("%.1f µs", median(one.cpu))})
	}
	table([]string{"", "checks/s", "remit ÷ this", "the server's CPU per call"}, rows)
	fmt.Println("\nWanted: remit ÷ an empty net/http server is 0.8 at least.")
	return nil
}

// startLoaded starts a node with so many grants, and returns the bodies of checks that pass.
func startLoaded(ctx context.Context, p *node, grants int) (bodies [][]byte, err error) {
	if _, err := p.restart(ctx, withoutSnapshots...); err != nil {
		return nil, err
	}
	progress("loading %d grants", grants)
	requests, err := loadRoles(ctx, p.Client, grants)
	for _, r := range requests {
		body, _ := json.Marshal(jsonCheck{r.ProjectName, r.PrincipalId, r.ResourceUris, r.Permissions}) // strings cannot fail
		bodies = append(bodies, body)
	}
	return bodies, err
}
