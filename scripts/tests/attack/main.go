// Attack treats real remit processes as hostile callers would, on this machine alone,
// and prints what it sent, what that cost the node, and the most it may cost.
//
// Strangers have no key. Tenants have one, and share the node with a tenant that is
// honest. Every attack has a node of its own, which may take 2 GiB of memory: beyond, it
// is ended as the kernel would. Latencies are compared with those of the same node
// before the attack.
//
// Run it in the repository's root, on Linux, with bin/remit built:
//
//	go run ./scripts/tests/attack
//	go run ./scripts/tests/attack -only searches,fill
//	go run ./scripts/tests/attack -remit PATH   # another build
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/script"
)

// An attack is one way to harm a node.
type attack struct {
	name string
	run  func(ctx context.Context, s *scene) error
}

var attacks = []attack{
	// Of strangers, who have no key.
	{"reflection", attackReflection},
	{"timeouts", attackTimeouts},
	{"refusals", attackRefusals},
	{"resets", attackResets},
	{"headers", attackHeaders},
	{"metadata", attackMetadata},
	{"crumbs", attackCrumbs},
	{"unfinished", attackUnfinished},
	{"idle", attackIdle},
	{"churn", attackChurn},
	{"http-headers", attackHTTPHeaders},
	{"requests", attackRequests},
	{"unread", attackUnread},
	{"gossip", attackGossip},
	{"gossip-nodes", attackGossipNodes},
	{"gossip-length", attackGossipLength},
	{"gossip-bomb", attackGossipBomb},
	// Of tenants, who have one.
	{"searches", attackSearches},
	{"previews", attackPreviews},
	{"wildcards", attackWildcards},
	{"roles", attackRoles},
	{"lists", attackLists},
	{"writes", attackWrites},
	{"changes", attackChanges},
	{"imports", attackImports},
	{"messages", attackMessages},
	{"empty-names", attackEmptyNames},
	{"answers", attackAnswers},
	{"health-beside-key", attackHealthBesideKey},
	{"watch-beside-key", attackWatchBesideKey},
	{"written", attackWritten},
	{"long-uris", attackLongURIs},
	{"json", attackJSON},
	{"json-answers", attackJSONAnswers},
	{"connections", attackConnections},
	{"fill", attackFill},
}

// brief are the attacks of a short run: one of each kind.
const brief = "reflection,timeouts,headers,metadata,idle,gossip,searches,wildcards,fill"

func attackName(one attack) string { return one.name }

func main() {
	remit := flag.String("remit", "bin/remit", "the remit to attack")
	only := flag.String("only", "", "the `attacks` to run, separated by commas: "+script.Names(attacks, attackName))
	smoke := flag.Bool("smoke", false, "a short run: a few attacks, and smaller ones")
	flag.Parse()
	if *only == "" && *smoke {
		*only = brief
	}
	script.Main("attack", func(ctx context.Context) error {
		if flag.Arg(0) == assaulting {
			return assail(ctx, flag.Args()[1:])
		}
		return run(ctx, *only, *remit, *smoke)
	})
}

// run runs the attacks one after the other, and fails if one of them did more harm than
// it may.
func run(ctx context.Context, only, remit string, smoke bool) error {
	chosen, err := script.Choose("attack", only, attacks, attackName)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "remit-attack-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fmt.Printf("%s on %d CPUs, %s\n\n", remit, runtime.NumCPU(), time.Now().UTC().Format(time.RFC3339))
	fmt.Println("| attack | sent | effect | measured | at most | |\n|---|---|---|---|---|---|")
	started := time.Now()
	var broken []string
	for _, one := range chosen {
		s := &scene{remit: remit, dir: filepath.Join(dir, one.name), smoke: smoke}
		err := s.play(ctx, one)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", one.name, err)
		}
		s.report(one.name)
		if s.broken() {
			broken = append(broken, one.name)
		}
	}
	fmt.Printf("\n%d attacks in %s\n", len(chosen), time.Since(started).Round(time.Second))
	if len(broken) > 0 {
		return fmt.Errorf("%d attacks do more harm than they may: %s", len(broken), strings.Join(broken, ", "))
	}
	return nil
}
