// Benchmarks measures clusters of real processes on this machine, and prints the results as Markdown. See README.md.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/script"
)

// settings are the flags. README.md lists which sections use them.
type settings struct {
	remit, against, etcd string
	dir                  string // of the running section
	keep                 string
	shapes               string
	calls                *regexp.Regexp

	rounds        int
	slice         time.Duration
	grants        int
	tenants       int
	organisations int
	connections   int
	smoke         bool
}

// binaries returns the builds of remit to compare, the newest first.
func (s settings) binaries() []string {
	if s.against == "" {
		return []string{s.remit}
	}
	return []string{s.remit, s.against}
}

type section struct {
	name, title string
	run         func(ctx context.Context, s settings) error
	grants      int // the default of -grants
}

var sections = []section{
	{"throughput", "Check throughput over gRPC", measureThroughput, 100_000},
	{"rest", "Check throughput over REST", measureREST, 100_000},
	{"check", "Check latency", measureLatency, 1000},
	{"sdks", "Checks from Python and TypeScript", measureSDKs, 0},
	{"replicas", "Local replicas", measureReplicas, 1_000_000},
	{"scaling", "Checks on disposable replicas", measureScaling, 10_000},
	{"slow", "Checks with one slow node", measureSlowNode, 0},
	{"fanout", "What replicas cost the leader", measureFanOut, 0},
	{"filters", "List filters", measureFilters, 20_000},
	{"forwarding", "Writes through a follower", measureForwarding, 0},
	{"writes", "Writes", measureWrites, 0},
	{"transactions", "Transactions", measureTransactions, 0},
	{"backups", "Writes with a continuous backup", measureBackups, 0},
	{"idle", "Idle nodes", measureIdle, 0},
	{"recovery", "Failover", measureRecovery, 0},
	{"hang", "A hung disk", measureHangs, 0},
	{"imports", "Imports", measureImports, 1_000_000},
	{"policies", "Policy files", measurePolicies, 40_000},
	{"commands", "Commands that find little", measureCommands, 200_000},
	{"scopes", "Tenants in one project", measureScopes, 0},
	{"reads", "How reads grow", measureReads, 0},
	{"scoped-writes", "Writes for one tenant", measureScopedWrites, 0},
	{"split", "Splitting a permission", measureSplit, 1_000_000},
	{"large", "A large data set", measureLarge, 10_000_000},
	{"reload", "Memory while a node replaces its data", measureReload, 10_000_000},
	{"tenants", "Many organisations", measureOrganisations, 0},
}

func sectionName(one section) string { return one.name }

// minGrants is the smallest size at which every section works.
const minGrants = 1000

func main() {
	var s settings
	flag.StringVar(&s.remit, "remit", "bin/remit", "the binary to measure")
	flag.StringVar(&s.against, "against", "", "an earlier binary to compare it with")
	flag.StringVar(&s.etcd, "etcd", "bin/etcd", "the etcd binary to compare writes with")
	flag.StringVar(&s.keep, "keep", "", "an existing `directory` in which to keep generated data sets for later runs")
	flag.IntVar(&s.rounds, "rounds", 10, "rounds of each comparison")
	flag.DurationVar(&s.slice, "slice", 2*time.Second, "scales the duration of each measurement in a round")
	flag.IntVar(&s.grants, "grants", 0, "grants in the data set (the default depends on the section)")
	flag.IntVar(&s.tenants, "tenants", 100_000, "scopes and split: tenants in the large project")
	flag.StringVar(&s.shapes, "shapes", "", "policies: the `kinds` of records, separated by commas (default: all)")
	s.calls = regexp.MustCompile("")
	flag.TextVar(s.calls, "calls", s.calls, "reads: a `regexp` for the names of the calls (default: all)")
	flag.IntVar(&s.organisations, "organisations", 1000, "tenants: organisations to create")
	flag.IntVar(&s.connections, "connections", 8, fmt.Sprintf("throughput: connections, each with %d concurrent calls", streamsAtATime))
	flag.BoolVar(&s.smoke, "smoke", false, "only test that the benchmarks work, at tiny sizes")
	only := flag.String("only", "", "the `sections` to run, separated by commas: "+script.Names(sections, sectionName))
	echo := flag.String("echo", "", "internal: run an empty server for this `protocol`")
	flag.Parse()
	if s.smoke {
		s.rounds, s.slice, s.grants, s.tenants, s.organisations = 1, 100*time.Millisecond, minGrants, 3*fewTenants, 3
	}
	script.Main("measure", func(ctx context.Context) error {
		if *echo != "" {
			return serveEcho(ctx, *echo)
		}
		chosen, err := script.Choose("section", *only, sections, sectionName)
		if err := cmp.Or(err, s.validate()); err != nil {
			return err
		}
		return s.run(ctx, chosen)
	})
}

func (s settings) validate() error {
	switch {
	case min(s.rounds, s.connections, s.organisations) < 1 || s.slice <= 0:
		return errors.New("-rounds, -slice, -connections and -organisations must be positive")
	case s.tenants < fewTenants:
		return fmt.Errorf("-tenants %d: specify %d or more", s.tenants, fewTenants)
	case s.grants != 0 && s.grants < minGrants:
		return fmt.Errorf("-grants %d: specify %d or more", s.grants, minGrants)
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
	if s.smoke {
		fmt.Println("This is a smoke test, so the results are meaningless.")
	}
	var failures []error // a failed section does not stop the others
	for _, one := range chosen {
		s := s
		s.grants, s.dir = cmp.Or(s.grants, one.grants), filepath.Join(dir, one.name)
		if err := os.Mkdir(s.dir, 0o700); err != nil {
			return err
		}
		fmt.Printf("\n## %s\n\n", one.title)
		others, started := harness.MachineCPU()-ownCPU(), time.Now()
		if err := one.run(ctx, s); err != nil {
			progress("section %s failed: %v", one.name, err)
			if failures = append(failures, fmt.Errorf("%s: %w", one.name, err)); ctx.Err() != nil {
				break
			}
		}
		others, elapsed := harness.MachineCPU()-ownCPU()-others, time.Since(started)
		fmt.Printf("Measured for %s, while other processes used %.2f cores.\n", elapsed.Round(time.Second), max(others, 0).Seconds()/elapsed.Seconds())
		if err := os.RemoveAll(s.dir); err != nil {
			return err
		}
	}
	return errors.Join(failures...)
}

// progress writes to stderr, so that stdout has only the results.
func progress(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "measure: "+format+"\n", args...)
}
