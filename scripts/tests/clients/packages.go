package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// parts are what is tried with the packages.
var parts = []string{"own", "slow", "cases", "faults", "scaling", "readme"}

// puppets are those of each package. Go's is built by goPuppet.
var puppets = map[string][]kind{
	"remit": {{name: "go", command: []string{goPuppet}, hasFake: true, hasReplica: true}},
	"remit-python": {
		{name: "python", folder: "clients/remit-python", command: []string{".venv/bin/python", "tests/puppet.py"}},
		{name: "python-async", folder: "clients/remit-python", command: []string{".venv/bin/python", "tests/puppet.py", "--async"}},
	},
	"remit-java": {{name: "java", folder: "clients/remit-java/tests", small: true,
		command: []string{"./run", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "io.remit.tests.Puppet"}}},
	"remit-typescript": {
		{name: "typescript", folder: "clients/remit-typescript", command: []string{"node", "build/test/puppet.js"}},
		{name: "typescript-fetch", folder: "clients/remit-typescript", command: []string{"node", "build/test/puppet.js", "--fetch"}, plain: true},
	},
}

const goPuppet = "bin/puppet"

// A trial says what is tried with the packages.
type trial struct {
	packages  []string
	parts     []string
	pages     string
	named     string // a part of the names of the cases to play
	histories int
	seed      uint64
	kills     time.Duration
}

func (t trial) run(ctx context.Context, dir string) error {
	var kinds []kind
	for _, name := range t.packages {
		if err := t.prepare(ctx, name); err != nil {
			return err
		}
		kinds = append(kinds, puppets[name]...)
	}
	n, stop, err := startTLS(ctx, filepath.Join(dir, "one"))
	if err != nil {
		return err
	}
	defer stop()
	if slices.Contains(t.parts, "cases") {
		if err := t.playCases(ctx, n, kinds); err != nil {
			return fmt.Errorf("one node with TLS: %w", err)
		}
	}
	if slices.Contains(t.parts, "faults") {
		if err := n.loseRelays(ctx, dir, kinds); err != nil {
			return fmt.Errorf("relays that are down: %w", err)
		}
		if err := n.haveOneName(ctx, dir, kinds); err != nil {
			return fmt.Errorf("one name with several addresses: %w", err)
		}
		if err := t.playFaults(ctx, filepath.Join(dir, "three"), kinds); err != nil {
			return fmt.Errorf("three nodes: %w", err)
		}
	}
	if slices.Contains(t.parts, "scaling") {
		if err := scaleOut(ctx, dir, kinds); err != nil {
			return fmt.Errorf("disposable replicas: %w", err)
		}
	}
	if slices.Contains(t.parts, "readme") {
		return t.followPages(ctx, n, filepath.Join(dir, "user"))
	}
	return nil
}

// prepare builds a package's puppets, and runs its own linters and tests. Those of Go are among the module's.
func (t trial) prepare(ctx context.Context, name string) error {
	started, args := time.Now(), []string{"make", "-C", filepath.Join("clients", name), "install"}
	if slices.Contains(t.parts, "own") {
		args = append(args, "lint", "test")
	}
	if slices.Contains(t.parts, "slow") && name == "remit-typescript" {
		args = append(args, "test-slow")
	}
	if name == "remit" {
		args = []string{"go", "build", "-o", goPuppet, "./scripts/tests/clients/puppet"}
	}
	if _, err := harness.Run(harness.Command(ctx, nil, args[0], args[1:]...)); err != nil {
		return err
	}
	fmt.Printf("clients: %s passes %s, in %.0f s\n", name, args, time.Since(started).Seconds())
	return nil
}
