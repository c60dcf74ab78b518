package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	// sampled is how many projects are asked about; each gets a grant.
	sampled = 1000
	// emptyKeys is how many keys the empty node is asked with: so many that HTTP/2
	// does not remember their headers there either.
	emptyKeys = 100
)

const principal = "usr_1"

// An asker has a client for each of some keys of a node.
type asker struct {
	clients []harness.Client
	took    harness.Latencies
}

// compareTenantChecks asks both nodes in turn, one call after another, each with a
// random key.
func compareTenantChecks(ctx context.Context, large, empty *node, m *made, s settings) (onLarge, onEmpty harness.Latencies, err error) {
	progress("checking")
	many, one := &asker{}, &asker{}
	random := rand.New(rand.NewPCG(1, 2))
	places := random.Perm(s.organisations * s.projects)
	for _, place := range places[:min(sampled, len(places))] {
		o := m.organisations[place/s.projects]
		p := o.projects[place%s.projects]
		if err := grantSample(ctx, large.As(o.owner).In(p.name)); err != nil {
			return nil, nil, err
		}
		for _, key := range p.keys {
			many.clients = append(many.clients, large.As(key).In(p.name))
		}
	}
	if err := grantSample(ctx, empty.Client); err != nil {
		return nil, nil, err
	}
	for i := range emptyKeys {
		_, secret, err := empty.CreateKey(ctx, fmt.Sprintf("key %d", i))
		if err != nil {
			return nil, nil, err
		}
		one.clients = append(one.clients, empty.As(secret))
	}
	askers := []*asker{many, one}
	for round := range s.checkRounds {
		for _, a := range askers {
			for range s.checks {
				c := a.clients[random.IntN(len(a.clients))]
				request, sent := c.CheckRequest(principal, "/project/1/documents/7"), time.Now()
				if err := c.Check(ctx, request); err != nil {
					return nil, nil, err
				}
				if round > 0 { // both are warm now
					a.took = append(a.took, time.Since(sent))
				}
			}
		}
		slices.Reverse(askers)
	}
	return many.took.Sorted(), one.took.Sorted(), nil
}

// grantSample grants what the checks ask for.
func grantSample(ctx context.Context, c harness.Client) error {
	if err := c.CreatePermissions(ctx, permission); err != nil {
		return err
	}
	return c.Grant(ctx, principal, "/project/1")
}
