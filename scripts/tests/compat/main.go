// Compat checks that what was written against earlier releases of remit works with the one in this tree: commands,
// calls, data folders, metrics, mappings, Go packages and SDKs. Run it in the repository's root, with bin/remit built:
//
//	go run ./scripts/tests/compat [-only commands,data] [8546b87 v1.2.0 …]
//
// It takes the releases from the history, and starts nodes of both on free ports of this machine.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/script"
)

// A comparison is one earlier release against today's.
type comparison struct {
	*release
	*report
	api       *api
	tree      tree
	rights    []right
	backup    string // a snapshot of the earlier release
	today     string // the program of this repository
	treeToday tree
	dir       string // for all that is temporary
	authority string // the file with the certificate that signs those of nodes
	mixed     *mixedTrees

	mu    sync.Mutex
	nodes harness.Cluster[*node] // all that there ever were
}

type part struct {
	name string
	run  func(*comparison, context.Context) error
}

// The parts, in the order in which they run.
var parts = []part{
	{"commands", (*comparison).commands},
	{"calls", (*comparison).calls},
	{"rights", (*comparison).rightsOfKeys},
	{"data", (*comparison).data},
	{"upgrade", (*comparison).upgrade},
	{"rollback", (*comparison).rollback},
	{"replace", (*comparison).replace},
	{"serve", (*comparison).serve},
	{"limits", (*comparison).limits},
	{"large", (*comparison).large},
	{"closed", (*comparison).closed},
	{"metrics", (*comparison).metrics},
	{"packages", (*comparison).packages},
	{"sdk-types", (*comparison).sdkTypes},
	{"sdk-readmes", (*comparison).sdkReadmes},
	{"java-api", (*comparison).javaAPI},
	{"mapping", (*comparison).mapping},
	{"authorizers", (*comparison).authorizers},
}

func main() {
	only := flag.String("only", "", "run only these `parts`, separated by commas")
	flag.Parse()
	script.Main("compat", func(ctx context.Context) error { return run(ctx, *only, flag.Args()) })
}

func run(ctx context.Context, only string, asked []string) error {
	chosen, err := script.Choose("part", only, parts, func(p part) string { return p.name })
	if err != nil {
		return err
	}
	names, err := releases(ctx, asked)
	if err != nil {
		return err
	}
	accepted, err := readAccepted()
	if err != nil {
		return err
	}
	broken := 0
	for _, name := range names {
		r := &report{since: name, accepted: accepted, compared: map[string]int{}}
		if err := compare(ctx, r, chosen); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		r.write(os.Stdout)
		broken += len(r.broken)
	}
	if len(asked) == 0 && only == "" {
		for _, a := range accepted {
			if !a.occurred {
				fmt.Printf("accepted.txt: nothing differs like this any more, remove it: %s\n", a.difference)
			}
		}
	}
	if broken > 0 {
		return fmt.Errorf("%d promises are broken: mend them, or say in scripts/tests/compat/accepted.txt why one breaks nothing", broken)
	}
	fmt.Println("compat: everything works that worked with", strings.Join(names, " and "))
	return nil
}

// compare runs the parts against one release.
func compare(ctx context.Context, r *report, parts []part) error {
	dir, err := os.MkdirTemp("", "remit-compat-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	earlier, err := checkOut(ctx, r.since, dir)
	if err != nil {
		return err
	}
	today, err := filepath.Abs("bin/remit")
	if err != nil {
		return err
	}
	c := &comparison{release: earlier, report: r, today: today, dir: dir}
	if c.api, err = earlier.readAPI(ctx); err != nil {
		return err
	}
	if c.tree, err = readTree(ctx, c.remit); err != nil {
		return err
	}
	if c.treeToday, err = readTree(ctx, c.today); err != nil {
		return err
	}
	c.authority = filepath.Join(dir, "certificates", "ca.pem")
	if _, err := harness.Exec(ctx, "", c.remit, "cert", "ca", "--dir", filepath.Dir(c.authority)); err != nil {
		return err
	}
	if err := c.askEarlier(ctx); err != nil {
		return err
	}
	for _, part := range parts {
		started := time.Now()
		err := part.run(c, ctx)
		c.nodes.Kill()
		if err != nil {
			if errors.Is(ctx.Err(), context.Canceled) {
				return err
			}
			r.breaks(part.name, "came to no end: %v", err)
		}
		fmt.Printf("compat: %s: %s took %.0f s\n", r.since, part.name, time.Since(started).Seconds())
	}
	return nil
}

// askEarlier gets from a node of the earlier release what several parts need.
func (c *comparison) askEarlier(ctx context.Context) error {
	defer func() { c.nodes.Kill() }()
	caller, err := c.startSingle(ctx, c.remit)
	if err != nil {
		return err
	}
	if c.rights, err = caller.listRights(ctx); err != nil {
		return err
	}
	c.backup = filepath.Join(c.dir, "backup")
	return caller.node.run(ctx, c.remit, "snapshot", "save", c.backup)
}
