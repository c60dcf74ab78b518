package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	mappingStale = "MAPPING_STALE"
	relayBehind  = "RELAY_BEHIND"
	minMaxLag    = 5 * time.Second
)

// A mappedProject has a mapping without a name and the mapping billing, whose relays have loaded them and are now dead.
type mappedProject struct {
	env      []string
	settings settings
	db       *postgres
	main     *mapping
	billing  *mapping
}

type mapping struct{ name, schema, file string }

// loseRelays shows whom each SDK still serves once a mapping has exceeded its lag bound.
func (n *tlsNode) loseRelays(ctx context.Context, dir string, kinds []kind) error {
	started := time.Now()
	key, err := n.newOrganisation(ctx, "mapped")
	if err != nil {
		return err
	}
	db, err := startPostgres(ctx)
	if err != nil {
		return err
	}
	defer db.stop()
	m := &mappedProject{settings: n.settings, db: db}
	m.settings.Key = key
	m.settings.TimeoutMs = patience.Milliseconds() / 2 // a JVM's first call is slow on a busy machine
	m.env = append(n.with(key), "REMIT_PROJECT=production", "REMIT_DATABASE="+m.url())
	m.main = &mapping{schema: "remit_sync", file: `tables: {members: [{grant: {to: "user:{name}", permission: read, on: /docs}}]}`}
	m.billing = &mapping{name: "billing", schema: "billing_sync", file: `
name: billing
authorizers_wait: false
tables: {payers: [{grant: {to: "user:{name}", permission: read, on: /invoices}}]}`}
	if err := m.install(ctx, dir); err != nil {
		return err
	}
	all, err := startAll(ctx, withLocalReplicas(kinds))
	if err != nil {
		return err
	}
	defer all.end()
	steps := []func(context.Context, troupe) error{
		m.whileNeitherIsStale, m.whileMainIsStale, m.whileBothAreStale, m.whileBillingIsStale, m.whileARevocationIsPending,
	}
	for _, step := range steps {
		if err := step(ctx, all); err != nil {
			return err
		}
	}
	fmt.Printf("clients: with a stale mapping, only its own authorizers are served, in %.0f s\n", time.Since(started).Seconds())
	return nil
}

// withLocalReplicas returns a second kind for each that has a local replica. Only that one keeps hasReplica.
func withLocalReplicas(kinds []kind) (all []kind) {
	for _, k := range kinds {
		if k.hasReplica {
			local := k
			local.name += "-replica"
			all = append(all, local)
		}
		k.hasReplica = false
		if !k.plain { // the node has TLS
			all = append(all, k)
		}
	}
	return all
}

func (m *mappedProject) url() string {
	return "postgresql://127.0.0.1:" + m.db.port + "/postgres?user=postgres"
}

func (m *mappedProject) sql(ctx context.Context, statements string) error {
	_, err := harness.Run(harness.Command(ctx, m.db.env(), postgresScript, "exec", "psql", "-c", statements))
	return err
}

func (m *mappedProject) remit(ctx context.Context, args ...string) error {
	_, err := harness.Run(harness.Command(ctx, m.env, remit, args...))
	return err
}

func (m *mappedProject) install(ctx context.Context, dir string) error {
	err := m.sql(ctx, `CREATE TABLE members (name text PRIMARY KEY); INSERT INTO members VALUES ('anna'), ('ben');
		CREATE TABLE payers (name text PRIMARY KEY); INSERT INTO payers VALUES ('ben')`)
	if err != nil {
		return err
	}
	if err := m.remit(ctx, "permission", "create", "read"); err != nil {
		return err
	}
	for _, each := range []*mapping{m.main, m.billing} {
		file := filepath.Join(dir, each.schema+".yaml")
		if err := os.WriteFile(file, []byte(each.file), 0o600); err != nil {
			return err
		}
		if err := m.remit(ctx, "sync", "init", "--mapping", file, "--mapping-schema", each.schema); err != nil {
			return err
		}
		if err := m.load(ctx, each); err != nil {
			return err
		}
		if err := m.setMaxLag(ctx, each, time.Hour); err != nil {
			return err
		}
	}
	return nil
}

// load runs a relay until the lag bound applies, and kills it.
func (m *mappedProject) load(ctx context.Context, of *mapping) error {
	relay, err := harness.Start(harness.Command(ctx, m.env, remit, "sync", "--mapping-schema", of.schema))
	if err != nil {
		return err
	}
	defer relay.Kill()
	if err := m.remit(ctx, "sync", "status", "--mapping-schema", of.schema, "--wait", harness.Timeout.String()); err != nil {
		return err
	}
	return harness.Until(ctx, harness.Timeout, 50*time.Millisecond, "the relay does not report its progress", func() (bool, error) {
		listed, err := harness.Run(harness.Command(ctx, m.env, remit, "sync", "list"))
		return !strings.Contains(listed, "does not apply"), err
	})
}

// setMaxLag applies at once, so the steps share one wait for the shortest bound.
func (m *mappedProject) setMaxLag(ctx context.Context, of *mapping, bound time.Duration) error {
	return m.remit(ctx, "sync", "max-lag", bound.String(), "--name="+of.name)
}

// mayRead is a check of the client.
func mayRead(user, freshMapping string) command {
	return command{Op: "check", question: question{Principal: "user:" + user, Permission: "read", Resource: "/docs"}, FreshMapping: freshMapping}
}

// authorize asks the same of an authorizer, which has no mapping if that is nil.
func (m *mappedProject) authorize(call, user string, of *mapping) command {
	c := mayRead(user, "")
	c.Op = "authorize"
	c.Authorizer = &authorizer{Call: call}
	if of != nil {
		c.Authorizer.Database = m.url()
		c.Authorizer.Schema = of.schema
	}
	return c
}

var authorizerCalls = []string{"check", "explain", "list_page", "who"}

// awaitStale repeats a command, which also keeps a cache's poller running.
func (p *puppet) awaitStale(c command) {
	p.until(patience, asJSON(c)+" does not fail with "+mappingStale, func() bool { return p.do(c).reason() == mappingStale })
}

func (m *mappedProject) whileNeitherIsStale(_ context.Context, all troupe) error {
	return all.play(func(p *puppet) {
		s := m.settings
		s.LocalReplica = p.hasReplica
		if !p.hasReplica {
			s.CacheMs = time.Hour.Milliseconds() // so only a node's report can empty it
		}
		p.open(s)
		p.want(mayRead("anna", ""), true)
		p.want(m.authorize("check", "anna", nil), true)
		p.want(m.authorize("check", "anna", m.main), true)
	})
}

func (m *mappedProject) whileMainIsStale(ctx context.Context, all troupe) error {
	if err := m.setMaxLag(ctx, m.main, minMaxLag); err != nil {
		return err
	}
	return all.play(func(p *puppet) {
		p.awaitStale(mayRead("anna", ""))
		for _, call := range authorizerCalls {
			p.want(m.authorize(call, "ben", m.main), true)
			p.refuse(m.authorize(call, "ben", nil), mappingStale)
			p.refuse(m.authorize(call, "ben", m.billing), mappingStale)
		}
		p.refuse(mayRead("ben", ""), mappingStale) // although a cache has the authorizer's decision
		p.refuse(mayRead("ben", "billing"), mappingStale)
		p.want(mayRead("ben", "."), true)
		if p.hasReplica {
			fallbacks := command{Op: "replica_fallbacks"}
			before := p.must(fallbacks)
			p.want(m.authorize("check", "ben", m.main), true)
			p.want(fallbacks, before)
		}
	})
}

func (m *mappedProject) whileBothAreStale(ctx context.Context, all troupe) error {
	if err := m.setMaxLag(ctx, m.billing, minMaxLag); err != nil {
		return err
	}
	return all.play(func(p *puppet) {
		p.awaitStale(m.authorize("check", "ben", m.main))
		p.refuse(m.authorize("check", "ben", m.billing), mappingStale)
		p.want(mayRead("ben", ".,billing"), true)
	})
}

func (m *mappedProject) whileBillingIsStale(ctx context.Context, all troupe) error {
	if err := m.setMaxLag(ctx, m.main, time.Hour); err != nil {
		return err
	}
	return all.play(func(p *puppet) {
		for _, call := range authorizerCalls {
			p.want(m.authorize(call, "ben", m.billing), true)
			p.refuse(m.authorize(call, "ben", m.main), mappingStale)
		}
		p.refuse(mayRead("ben", ""), mappingStale)
	})
}

func (m *mappedProject) whileARevocationIsPending(ctx context.Context, all troupe) error {
	if err := m.setMaxLag(ctx, m.billing, time.Hour); err != nil {
		return err
	}
	if err := m.setMaxLag(ctx, m.main, minMaxLag); err != nil {
		return err
	}
	if err := m.sql(ctx, `DELETE FROM members WHERE name = 'anna'`); err != nil {
		return err
	}
	return all.play(func(p *puppet) {
		p.awaitStale(mayRead("anna", ""))
		p.want(m.authorize("check", "ben", m.main), true)
		removed := m.authorize("check", "anna", m.main)
		p.refuse(removed, relayBehind)
		removed.Authorizer.AllowStale = true
		p.want(removed, true)
	})
}
