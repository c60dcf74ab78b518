// Measure runs clusters of real processes on this machine and prints, as Markdown,
// how long they take to form and to recover from the loss of their leader, what
// writes, checks and imports take, and what the disk holds after a long run.
//
// Every node has its own data folder below a temporary one (TMPDIR says on which
// disk) and free ports. What depends on the machine stands beside a loop of syncs
// of a file on the same disk, or beside a bare gRPC echo, of the same minute;
// configurations that are compared alternate in rounds.
//
// Run it in the repository's root, with bin/remit built, on a machine that does
// nothing else:
//
//	go run ./scripts/benchmarks
//	go run ./scripts/benchmarks -only commit,check
//
// The sections throughput and tenants measure single nodes, and run only if -only names them.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/remit-io/remit/scripts/framework/script"
)

// settings say how much is measured.
type settings struct {
	remit   string
	against string // another remit; may be empty
	etcd    string
	dir     string // of the section that runs
	// firstDisk is where the first node of a cluster has its data; empty for dir.
	firstDisk string

	forms     int
	kills     int
	transfers int
	rounds    int           // of configurations that are compared
	slice     time.Duration // of each measured thing in a round
	fleets    []fleet       // whose commits are compared
	disk      time.Duration // of writes with the default settings of snapshots
	samples   int           // of the disk
	rows      int           // of a table that is imported
	grants    int           // 0 for the default of each section
	settle    time.Duration // after which its memory is looked at again
	hangs     int           // of the leader's disk
	targets   bool          // whether missed targets are reported
	smoke     bool

	scopedTenants int // in the large project of the section scopes
	connections   int // of the section throughput
	tenantSettings
}

// programs returns the settings for each remit that is measured, the newest first.
func (s settings) programs() []settings {
	if s.against == "" {
		return []settings{s}
	}
	other := s
	other.remit = s.against
	return []settings{s, other}
}

// forEachProgram runs a section once per program. It suits figures that depend on timers rather than on the machine's speed.
func forEachProgram(run func(context.Context, settings) error) func(context.Context, settings) error {
	return func(ctx context.Context, s settings) (err error) {
		for i, program := range s.programs() {
			fmt.Printf("\n### %s\n\n", program.remit)
			program.targets = s.targets && i == 0
			err = errors.Join(err, run(ctx, program))
		}
		return err
	}
}

// headings are those of a table with a column for each program.
func (s settings) headings(first string) []string {
	all := []string{first}
	for _, program := range s.programs() {
		all = append(all, program.remit)
	}
	return append(all, "wanted")
}

// A section is one of the tables.
type section struct {
	name, title string
	run         func(ctx context.Context, s settings) error
}

var sections = []section{
	{"form", "Forming", measureForming},
	{"recovery", "Recovery", forEachProgram(measureRecovery)},
	{"hang", "A disk that hangs", measureHangs},
	{"beside", "Writes beside etcd", measureBeside},
	{"writes", "Write targets", measureWrites},
	{"idle", "Idle nodes", measureIdle},
	{"commit", "Commits", measureCommits},
	{"check", "Checks", measureChecks},
	{"sdks", "Checks from Python and TypeScript", measureSDKs},
	{"rest", "Checks over REST", measureREST},
	{"disk", "Disk", measureDisk},
	{"imports", "Imports", measureImports},
	{"large", "A large state", measureLarge},
	{"scopes", "Tenants in one project", measureScopes},
	{"replicas", "Local replicas", measureReplicas},
	{"throughput", "Throughput of checks", measureThroughput},
	{"tenants", "Many tenants", measureTenants},
}

// onRequest is how many sections at the end of the list run only if -only names them.
const onRequest = 2

// defaultGrants has the sizes of the sections that take -grants: in a full run, and in a smoke test.
var defaultGrants = map[string]struct{ full, smoke int }{
	"large": {10_000_000, 20_000}, "rest": {100_000, 1000}, "throughput": {100_000, 1000}, "tenants": {1_000_000, 3000}, "replicas": {1_000_000, 1000},
}

func sectionName(one section) string { return one.name }

func main() {
	s := settings{samples: 12, settle: time.Minute, targets: true, fleets: []fleet{
		{voters: 1}, {voters: 3}, {voters: 3, replicas: 2}, {voters: 3, replicas: 4},
		{voters: 3, replicas: 2, aside: true}, {voters: 3, replicas: 4, aside: true},
	}, tenantSettings: tenantSettings{checkRounds: 41, checks: 500, baseline: 10 * time.Second, quiet: 4 * time.Second, managing: 20_000}}
	flag.StringVar(&s.remit, "remit", "bin/remit", "the remit to measure")
	flag.StringVar(&s.against, "against", "", "an earlier remit, to measure beside it in the sections recovery, hang, beside, writes, idle, check, rest, imports, large and throughput")
	flag.StringVar(&s.etcd, "etcd", "bin/etcd", "the etcd to measure beside it")
	flag.IntVar(&s.forms, "forms", 10, "clusters to form")
	flag.IntVar(&s.kills, "kills", 20, "leaders to kill")
	flag.IntVar(&s.transfers, "transfers", 20, "times to hand leadership over")
	flag.IntVar(&s.rounds, "rounds", 10, "rounds of what is compared")
	flag.DurationVar(&s.slice, "slice", 2*time.Second, "how long each thing is measured in a round")
	flag.DurationVar(&s.disk, "disk", 10*time.Minute, "how long to write while the disk is watched; a fifth of it again with frequent snapshots")
	flag.IntVar(&s.rows, "rows", 1_000_000, "rows of the tables that are imported")
	flag.IntVar(&s.grants, "grants", 0, "grants in the sections large (10000000), replicas (1000000), rest and throughput (100000) and tenants (1000000, of what is deleted)")
	flag.IntVar(&s.scopedTenants, "tenants", manyTenants, "scopes: tenants in the large project")
	flag.IntVar(&s.connections, "connections", 8, fmt.Sprintf("throughput: connections, each with %d calls at a time", streamsAtATime))
	flag.IntVar(&s.organisations, "organisations", 1000, "tenants: organisations to create")
	flag.IntVar(&s.projects, "projects", 10, "tenants: projects of each organisation")
	flag.IntVar(&s.keys, "keys", 10, "tenants: API keys of each project")
	flag.IntVar(&s.callers, "callers", 256, "tenants: calls at a time while the state is created")
	flag.BoolVar(&s.snapshots, "snapshots", false, "tenants: let the node take snapshots while writes are measured, which delays them")
	flag.IntVar(&s.hangs, "hangs", 5, "times that the leader's disk hangs")
	only := flag.String("only", script.Names(sections[:len(sections)-onRequest], sectionName), "the sections to run; there are also throughput and tenants")
	flag.BoolVar(&s.smoke, "smoke", false, "only try that all of it works, with tiny numbers")
	echo, raftFolder := flag.Bool("echo", false, ""), flag.String("raft", "", "")
	httpEcho := flag.String("http", "", "")
	flag.Parse()
	if s.smoke {
		s.forms, s.kills, s.transfers, s.rounds, s.slice, s.disk, s.samples, s.rows = 1, 1, 1, 1, 100*time.Millisecond, time.Second, 2, 20_000
		s.settle, s.hangs, s.scopedTenants = time.Second, 1, 3*fewTenants
		s.tenantSettings = tenantSettings{
			organisations: 3, projects: 2, keys: 2, managing: 1500, callers: 64, snapshots: s.snapshots,
			checkRounds: 3, checks: 20, baseline: 300 * time.Millisecond, quiet: 300 * time.Millisecond,
		}
		s.fleets, s.targets = []fleet{{voters: 1}, {voters: 3}, {voters: 3, replicas: 1, aside: true}}, false
	}

	script.Main("measure", func(ctx context.Context) error {
		if *httpEcho != "" {
			return serveHTTPEcho(ctx, *httpEcho)
		}
		if *echo {
			return serveEcho(ctx, *raftFolder, flag.Args())
		}
		if s.smoke {
			fmt.Println("a smoke test: too short for its figures to mean anything")
		}
		chosen, err := script.Choose("section", *only, sections, sectionName)
		if err := cmp.Or(err, s.validate()); err != nil {
			return err
		}
		return s.run(ctx, chosen)
	})
	if s.smoke {
		fmt.Println("\nall of it works")
	}
}

func (s settings) validate() error {
	if min(s.forms, s.kills, s.transfers, s.rounds, s.rows, s.hangs, s.connections, s.organisations, s.projects, s.keys, s.callers) < 1 || min(s.slice, s.disk) <= 0 {
		return errors.New("every number must be more than 0")
	}
	if s.scopedTenants < fewTenants {
		return fmt.Errorf("-tenants %d: specify %d or more", s.scopedTenants, fewTenants)
	}
	if s.grants != 0 && s.grants < 10*rareHolders {
		return fmt.Errorf("-grants %d: give %d or more", s.grants, 10*rareHolders)
	}
	return nil
}

func (s settings) run(ctx context.Context, chosen []section) error {
	dir, err := os.MkdirTemp("", "remit-measure-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fmt.Printf("%s/%s, %d CPUs, data in %s, %s\n", runtime.GOOS, runtime.GOARCH, runtime.NumCPU(), filepath.Dir(dir), time.Now().UTC().Format(time.RFC3339))
	var failures []error // a failed section does not stop the others
	for _, one := range chosen {
		s := s
		if s.smoke {
			s.grants = defaultGrants[one.name].smoke
		}
		s.grants = cmp.Or(s.grants, defaultGrants[one.name].full)
		s.dir = filepath.Join(dir, one.name)
		if err := os.Mkdir(s.dir, 0o700); err != nil {
			return err
		}
		fmt.Printf("\n## %s\n\n", one.title)
		machine, own, started := busy(), ownCPU(), time.Now()
		if err := one.run(ctx, s); err != nil {
			progress("section %s failed: %v", one.name, err)
			if failures = append(failures, fmt.Errorf("%s: %w", one.name, err)); ctx.Err() != nil {
				break
			}
		}
		elapsed := time.Since(started)
		fmt.Printf("\nMeasured for %s; other processes took %s of the machine's CPUs.\n",
			elapsed.Round(time.Second), utilisation(busy()-machine-(ownCPU()-own), elapsed))
		if err := os.RemoveAll(s.dir); err != nil {
			return err
		}
	}
	return errors.Join(failures...)
}

// progress tells whoever waits what is going on; the result is on stdout.
func progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "measure: "+format+"\n", args...)
}
