package databases

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const callTimeout = 10 * time.Second

// leaks has the revoked access that has returned, and how each was first seen.
type leaks struct {
	mu   sync.Mutex
	seen map[access]string
}

func (l *leaks) add(a access, how string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen == nil {
		l.seen = map[access]string{}
	}
	if l.seen[a] == "" {
		l.seen[a] = how
	}
}

func (l *leaks) all() map[access]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.seen)
}

// check returns nil if a node allows an application's check.
func check(ctx context.Context, n *harness.Node, a access) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	client := n.As(a.project.checkKey).In(a.project.name)
	return client.Check(ctx, client.CheckRequest(a.user, a.resource))
}

// forbidden returns what no node may allow. The only exceptions are what the operator has failed to do by hand.
func (d *drill) forbidden() (all []access) {
	leavesOut := d.operator.leavesOut
	for _, r := range d.removals {
		if !slices.Contains(leavesOut, repeatByHand) || !d.isAfterSources(r) {
			all = append(all, r.access)
		}
	}
	for _, key := range d.retiredKeys {
		all = append(all, key.wanted())
	}
	// Only the database can bring back a deleted row, and a restored row needs a relay like any other.
	awaitsRow := d.hasLostRows && (slices.Contains(leavesOut, restoreRows) || !d.mappingRelay.Running())
	if !awaitsRow {
		all = append(all, d.suspendedUser())
	}
	return all
}

// findLeaks asks every running node, whether or not it is a member of the recovered cluster.
func (d *drill) findLeaks(when string) {
	d.useRetiredKeys(d.node.GRPC, d.node.TLS)
	var checks sync.WaitGroup
	for _, n := range d.members() {
		if !n.Running() {
			continue
		}
		for _, a := range d.forbidden() {
			checks.Go(func() {
				if check(d.t.Context(), n, a) == nil {
					d.leaks.add(a, n.Name+" allows it "+when)
				}
			})
		}
	}
	checks.Wait()
}

func (d *drill) verifyNoLeaks() {
	d.findLeaks("at the end")
	for a, how := range d.leaks.all() {
		d.t.Errorf("%s: %s", a, how)
	}
}

func (d *drill) awaitAllowed(nodes []*harness.Node, all ...access) {
	d.t.Helper()
	for _, n := range nodes {
		for _, a := range all {
			d.eventually(func() error {
				if err := check(d.t.Context(), n, a); err != nil {
					return fmt.Errorf("%s: %s: %w", n.Name, a, err)
				}
				return nil
			})
		}
	}
}

// untouched returns the access in a project that nobody has taken away on purpose.
func (d *drill) untouched(p *drillProject) (all []access) {
	for i := len(d.removals); i <= drillUsers; i++ {
		all = append(all, p.user(i))
		if p == d.mapped {
			all = append(all, d.member(i))
		}
	}
	return all
}

// verifyServing shows that nodes serve checks, so that they deny revoked access for the right reason.
func (d *drill) verifyServing(nodes ...*harness.Node) {
	for _, p := range d.projects() {
		d.awaitAllowed(nodes, d.untouched(p)...)
	}
	owner := d.node.As(d.foreign.ownerKey).In(d.foreign.name)
	must(d.t, owner.Grant(d.t.Context(), "newcomer", "/ws/1"))
}

// verifyRecovered is for a runbook that was followed in full.
func (d *drill) verifyRecovered() {
	_, err := d.members().AwaitHealthy(d.t.Context(), d.node.Client)
	must(d.t, err)
	d.verifyServing(d.members()...)
	d.verifyNoLeaks()
	d.awaitMetrics(d.mappingRelay, "mapping_drift_total 0")
}

// verifyRelayWaits runs while the relay's key is unverified, and the relay has a lost grant to repeat.
func (d *drill) verifyRelayWaits() {
	const advice = "remit recover revocations"
	d.awaitLog(d.mappingRelay, advice)
	d.awaitStatus(false, advice)
	status, err := harness.Run(d.command(d.t.Context(), "sync status", d.relayKey))
	must(d.t, err)
	if !strings.Contains(status, " 0 bad rows") || !d.mappingRelay.Running() {
		d.t.Errorf("the relay has given up: %s", status)
	}
}

// verifyOnlyMappingFails runs after a release that no relay has prepared.
func (d *drill) verifyOnlyMappingFails() {
	nodes := []*harness.Node{d.node}
	d.awaitAllowed(nodes, d.untouched(d.unmapped)...)
	d.awaitAllowed(nodes, d.untouched(d.foreign)...)
	if err := check(d.t.Context(), d.node, d.member(drillUsers)); reason.Of(err) != "MAPPING_STALE" {
		d.t.Errorf("a check in the unrepaired project: want MAPPING_STALE, got %v", err)
	}
}
