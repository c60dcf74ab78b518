package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// neighbours starts a node with a tenant that attacks it and one that is honest.
func (s *scene) neighbours(ctx context.Context, n *node) (hostile, honest *tenant, err error) {
	if err := n.start(ctx); err != nil {
		return nil, nil, err
	}
	if honest, err = n.tenant(ctx, "honest"); err != nil {
		return nil, nil, err
	}
	hostile, err = n.tenant(ctx, "hostile")
	return hostile, honest, err
}

// disturb starts a node, lets a hostile tenant prepare (if that is not nil), make calls of a kind again and again, so many at once,
// and then give all of them up. It judges the calls of an honest tenant meanwhile, and from one second later on.
func (s *scene) disturb(ctx context.Context, n *node, honestCalls func(*tenant) []*probe, callers int, call string, prepare func(*tenant) error) error {
	hostile, honest, err := s.neighbours(ctx, n)
	if err == nil && prepare != nil {
		err = prepare(hostile)
	}
	if err != nil {
		return err
	}
	probes := honestCalls(honest)
	during := time.Duration(s.size(6, 2)) * time.Second
	quiet, err := observeAll(ctx, probes, func() error { return harness.Sleep(ctx, during/2) })
	if err != nil {
		return err
	}
	growth, err := n.growth(ctx)
	if err != nil {
		return err
	}
	attacker, err := hostile.assault(ctx, callers, call)
	if err != nil {
		return err
	}
	meanwhile, err := observeAll(ctx, probes, func() error { return harness.Sleep(ctx, during) })
	attacker.Kill()
	if err = errors.Join(err, harness.Sleep(ctx, time.Second)); err != nil {
		return err
	}
	after, err := observeAll(ctx, probes, func() error { return harness.Sleep(ctx, during/2) })
	if err != nil {
		return err
	}
	for i, p := range probes {
		s.calls(p.what, quiet[i], meanwhile[i], slowdown)
		s.calls("the same one second after all is given up", quiet[i], after[i], recovered)
	}
	s.memory("memory", growth(), tenantsMemory)
	return n.death()
}

// noSnapshots is for a growing state, whose snapshots would be most of the work.
var noSnapshots = []string{"--snapshot-threshold", "1000000000"}

// attackSearches searches among very many principals for what none of them has.
func attackSearches(ctx context.Context, s *scene) error {
	principals, callers := s.size(1_000_000, 100_000), s.size(500, 64)
	s.sent = fmt.Sprintf("%d searches at once over %d principals", callers, principals)
	return s.disturb(ctx, s.node(noSnapshots...), checks, callers, "searches", func(hostile *tenant) error {
		return hostile.populate(ctx, principals, permission)
	})
}

// attackPreviews asks again and again what a change of a role would come to that very many principals have.
func attackPreviews(ctx context.Context, s *scene) error {
	principals, callers := s.size(100_000, 10_000), s.size(64, 16)
	s.sent = fmt.Sprintf("%d previews at once of a change that concerns %d principals", callers, principals)
	return s.disturb(ctx, s.node(noSnapshots...), checks, callers, "previews", func(hostile *tenant) error {
		if _, err := hostile.CreateRole(ctx, everybody, permission); err != nil {
			return err
		}
		if err := hostile.populate(ctx, principals, everybody); err != nil {
			return err
		}
		const most = time.Second
		took := make([]time.Duration, 3) // a single sample also measures the machine's neighbours
		for i := range took {
			started := time.Now()
			if err := preview(ctx, hostile); err != nil {
				return err
			}
			took[i] = time.Since(started)
		}
		fastest := slices.Min(took)
		s.judge("one of them, alone (the fastest of three)", ms(fastest), ms(most), fastest <= most)
		return nil
	})
}

const (
	// depth makes 2^depth grants with wildcards that all reach the same resource.
	depth = 11
	// resources is how many one check may ask about.
	resources = 10_000
	// wild is the principal who has the grants.
	wild = "wild"
	// absent is a permission that nobody holds, so that every grant has to be looked at.
	absent = "document.absent"
)

// attackWildcards checks many resources that very many grants reach.
func attackWildcards(ctx context.Context, s *scene) error {
	callers := s.size(64, 16)
	s.sent = fmt.Sprintf("%d checks at once of %d resources, each reached by %d grants with wildcards", callers, resources, 1<<depth)
	return s.checkMany(ctx, callers, 0)
}

// attackRoles is attackWildcards with grants of large roles.
func attackRoles(ctx context.Context, s *scene) error {
	callers := s.size(64, 16)
	const roles = 10
	s.sent = fmt.Sprintf("the same, with grants of %d roles of %d permissions", roles, rolePermissions)
	return s.checkMany(ctx, callers, roles)
}

// checkMany makes grants on every pattern of depth segments, and checks resources that
// all of them reach.
func (s *scene) checkMany(ctx context.Context, callers, roles int) error {
	return s.disturb(ctx, s.node(), checks, callers, "checks", func(hostile *tenant) error {
		if err := errors.Join(hostile.CreatePermissions(ctx, absent), hostile.createRoles(ctx, roles)); err != nil {
			return err
		}
		return harness.Each(ctx, 64, 1<<depth, func(ctx context.Context, i int) error {
			_, err := hostile.Assign(ctx, wild, pattern(i, depth), []string{permission}, roleNames(roles))
			return err
		})
	})
}

// pattern returns a URI of some segments, which are wildcards where a number has its bits set.
func pattern(number, segments int) (uri string) {
	for bit := range segments {
		uri += []string{"/a", "/*"}[number>>bit&1]
	}
	return uri
}

// attackLists asks for lists whose answers are as large as they may be.
func attackLists(ctx context.Context, s *scene) error {
	callers := s.size(64, 16)
	s.sent = fmt.Sprintf("%d lists at once of roles with %d permissions each", callers, rolePermissions)
	return s.disturb(ctx, s.node(), checks, callers, "lists", func(hostile *tenant) error { return hostile.createRoles(ctx, 10) })
}

// checks are the calls of a tenant that only reads.
func checks(t *tenant) []*probe { return []*probe{{what: "checks of another tenant", call: t.check}} }

// daily are the calls that a tenant makes all the time.
func daily(t *tenant) []*probe {
	var next atomic.Int64
	return append(checks(t), &probe{what: "grants of another tenant", call: func(ctx context.Context) error {
		return t.Grant(ctx, "usr_2", fmt.Sprintf("/project/%d", next.Add(1)))
	}})
}

// attackWrites grants large roles without end.
func attackWrites(ctx context.Context, s *scene) error {
	callers := s.size(256, 64)
	s.sent = fmt.Sprintf("%d grants at once of %d roles each", callers, grantedRoles)
	return s.disturb(ctx, s.node(), daily, callers, "writes", func(hostile *tenant) error { return hostile.createRoles(ctx, grantedRoles) })
}

// togetherChanges is how many changes one call can have.
const togetherChanges = 10_000

// attackChanges makes as many changes together as a call can have, again and again.
func attackChanges(ctx context.Context, s *scene) error {
	callers := s.size(64, 16)
	s.sent = fmt.Sprintf("%d calls at once of %d changes each", callers, togetherChanges)
	return s.disturb(ctx, s.node(), daily, callers, "changes", nil)
}

// attackImports imports a table without end, in the largest calls there are, as remit import does.
func attackImports(ctx context.Context, s *scene) error {
	s.sent = fmt.Sprintf("a table without end, in calls of %d grants", togetherChanges)
	return s.disturb(ctx, s.node(), daily, 1, "imports", nil)
}
