package main

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A side is a server, or a way to call it, with what was measured of it.
type side struct {
	name   string
	server *node
	calls  lightClient
	checks int       // in each call
	rates  []float64 // checks a second, by round
	cpu    time.Duration
	total  float64 // calls
}

// measureThroughput counts the checks that a node serves over gRPC, singly and in calls of 100, and compares them with the same node under
// Go's default garbage collection, and with the echo. All get the same bytes from the same light client. Short runs alternate, so that
// whatever else the machine does affects all alike.
func measureThroughput(ctx context.Context, s settings) error {
	during := s.slice / 2
	nodes := []struct{ name, binary, env string }{{"remit", s.remit, "GOGC="}, {"remit with GOGC=100", s.remit, "GOGC=100"}}
	if s.against != "" {
		nodes = append(nodes, struct{ name, binary, env string }{"the other remit", s.against, "GOGC="})
	}
	var sides []*side
	for i, n := range nodes {
		p := newSingle(n.binary, filepath.Join(s.dir, fmt.Sprint(i)), n.env, "REMIT_NO_RATE_LIMITS=true")
		defer p.Kill()
		if _, err := p.restart(ctx, withoutSnapshots...); err != nil {
			return err
		}
		both, err := loaded(ctx, p, s)
		if err != nil {
			return err
		}
		both[0].name, both[1].name = n.name, n.name+", in calls of 100"
		sides = append(sides, both...)
	}
	for _, echo := range []struct{ name, env string }{
		{"an empty gRPC server", "GOGC="},
		{"the same with remit's headroom", "GOGC=6400"}, // 256 MiB: its heap counts as 4 MiB
	} {
		server, err := startEcho(ctx, "no key", []string{echo.env})
		if err != nil {
			return err
		}
		defer server.Kill()
		bare := *sides[0]
		bare.name, bare.server, bare.calls.addr = echo.name, server, server.GRPC
		bare.calls.answer = proto.Size(&permissionsv1.CheckPermissionResponse{Passed: true, Token: echoToken})
		sides = append(sides, &bare)
	}

	for round := range s.rounds + 1 {
		for _, one := range sides {
			cpu := one.server.cpu()
			calls, err := one.calls.drive(ctx, s.connections, during)
			if err != nil {
				return fmt.Errorf("%s: %w", one.name, err)
			}
			if round > 0 { // all are warm then
				one.rates = append(one.rates, calls*float64(one.checks))
				one.cpu += one.server.cpu() - cpu
				one.total += calls * during.Seconds()
			}
		}
	}
	reportThroughput(s, during, sides)
	return nil
}

// loaded puts grants into a node, and returns two ways to check them: one by one, and 100 in a call.
func loaded(ctx context.Context, p *node, s settings) ([]*side, error) {
	progress("loading %d grants", s.grants)
	requests, err := loadRoles(ctx, p.Client, s.grants)
	if err != nil {
		return nil, err
	}
	single, batches := &side{server: p, checks: 1}, &side{server: p, checks: 100}
	for _, one := range []*side{single, batches} {
		one.calls = lightClient{addr: p.GRPC, key: p.Key, method: permissionsv1.PermissionsService_Check_FullMethodName}
	}
	batches.calls.method = accessv1.AccessService_BatchCheck_FullMethodName
	for i, r := range requests {
		message, _ := proto.Marshal(r)
		single.calls.requests = append(single.calls.requests, message)
		// A page of documents for one user, who reaches them through different grants.
		batch := &accessv1.BatchCheckRequest{ProjectName: project}
		for j := range batches.checks {
			g := grantOf(i%(s.grants/grantsPerPrincipal)*grantsPerPrincipal + j%grantsPerPrincipal)
			batch.Checks = append(batch.Checks, &accessv1.Question{PrincipalId: g.principal, Permission: r.Permissions[0], ResourceUri: fmt.Sprintf("%s/document/%d", g.uri, j)})
		}
		message, _ = proto.Marshal(batch)
		batches.calls.requests = append(batches.calls.requests, message)
	}
	// All answers have the same length: that of one that allows all.
	answer, err := p.Permissions().Check(ctx, requests[0])
	if err == nil && !answer.GetPassed() {
		err = fmt.Errorf("the check of %v was denied", requests[0])
	}
	if err != nil {
		return nil, err
	}
	single.calls.answer = proto.Size(answer)
	all := &accessv1.BatchCheckResponse{Token: answer.Token}
	for range batches.checks {
		all.Results = append(all.Results, &accessv1.Answer{Allowed: true})
	}
	batches.calls.answer = proto.Size(all)
	return []*side{single, batches}, nil
}

func reportThroughput(s settings, during time.Duration, sides []*side) {
	fmt.Printf("%d grants; %d connections with %d calls at a time each; %d rounds of %s. Ratios are by round: their median, and the quartiles.\n\n",
		s.grants, s.connections, streamsAtATime, s.rounds, during)
	var rows [][]string
	for _, one := range sides {
		rows = append(rows, []string{
			one.name, fmt.Sprintf("%.0f", median(one.rates)), ratio(one.rates, sides[0].rates), fmt.Sprintf("%.1f µs", float64(one.cpu.Microseconds())/one.total),
		})
	}
	table([]string{"", "checks/s", "to remit", "the server's CPU per call"}, rows)
	fmt.Println("\nWanted: the empty server with remit's headroom makes 1.05 of remit's at most.")
}
