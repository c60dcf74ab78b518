// Clients runs the programs below clients against real nodes, by the commands that their
// READMEs show, and compares what they print. Run it in the repository's root, with bin/remit built:
//
//	go run ./scripts/tests/clients [flags] [go python remit-python …]
//
// All of it runs against one node with TLS. Then the programs call three nodes, which hang, drain, die and come
// back. Examples, such as mcp, have a test of their own. So have the packages that people install: the flags are about these.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/script"
)

// timeout is long enough to download and compile everything on a busy machine, which takes over half an hour.
const timeout = 90 * time.Minute

// A client is a folder of programs in one language.
type client struct {
	name  string
	tools map[string]string // the commands that it needs, and how people call them
	// example tests a program that shows one use, with three nodes. It is nil for those that show all calls in a language.
	example func(c *cluster, ctx context.Context, p *program) error
}

var clients = []client{
	{"go", map[string]string{"go": "Go 1.26 or newer"}, nil},
	{"python", map[string]string{"python3": "Python 3.10 or newer"}, nil},
	{"typescript", map[string]string{"node": "Node.js 20 or newer", "npm": "npm, which comes with Node.js"}, nil},
	{"java", map[string]string{"javac": "a JDK, 17 or newer", "mvn": "Maven 3.8 or newer"}, nil},
	{"rust", map[string]string{"cargo": "Rust 1.88 or newer, with Cargo"}, nil},
	{"curl", map[string]string{"curl": "curl 7.76 or newer"}, nil},
	{"remit", map[string]string{"git": "git"}, nil},
	{"remit-python", map[string]string{"python3": "Python 3.10 or newer"}, nil},
	{"remit-typescript", map[string]string{"node": "Node.js 20 or newer", "npm": "npm, which comes with Node.js"}, nil},
	{"remit-java", map[string]string{"javac": "a JDK, 17 or newer", "mvn": "Maven 3.8 or newer"}, nil},
	{permio, map[string]string{"python3": "Python 3.10 or newer"}, nil},
	{"mcp", map[string]string{"python3": "Python 3.10 or newer"}, (*cluster).guardTools},
}

func main() {
	var t trial
	only := flag.String("only", strings.Join(parts, ","), "the `parts` to run")
	flag.StringVar(&t.named, "named", "", "play only the cases that have this `text` in their name")
	flag.IntVar(&t.histories, "histories", 50, "number of random histories to add to the cases")
	flag.Uint64Var(&t.seed, "seed", 1, "seed of the first history")
	flag.DurationVar(&t.kills, "kills", time.Minute, "how long to keep killing the leader every five seconds")
	flag.StringVar(&t.pages, "pages", "", "take the SDKs' READMEs from this `directory`, the sources of the last release")
	flag.Parse()
	script.Main("clients", func(ctx context.Context) (err error) {
		if t.parts, err = script.Choose("part", *only, parts, func(name string) string { return name }); err != nil {
			return err
		}
		return run(ctx, flag.Args(), t)
	})
}

func run(ctx context.Context, names []string, t trial) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	chosen, err := script.Choose("client", strings.Join(names, ","), clients, func(c client) string { return c.name })
	if err != nil {
		return err
	}
	if err := missingTools(chosen); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "remit-clients-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	var programs, examples []*program
	for _, c := range chosen {
		if puppets[c.name] != nil {
			t.packages = append(t.packages, c.name)
			continue
		}
		p, err := newProgram(c)
		if err != nil {
			return err
		}
		started := time.Now()
		if _, err := p.run(ctx, p.section("Install"), nil, nil); err != nil {
			return err
		}
		fmt.Printf("clients: %s is installed, in %.0f s\n", p.name, time.Since(started).Seconds())
		switch {
		case p.name == permio:
			if err := callWithPermio(ctx, p, filepath.Join(dir, permio)); err != nil {
				return err
			}
		case p.example != nil:
			examples = append(examples, p)
		default:
			programs = append(programs, p)
		}
	}
	if len(t.packages) > 0 {
		if err := t.run(ctx, dir); err != nil {
			return err
		}
	}
	if len(programs)+len(examples) == 0 {
		return nil
	}
	if len(programs) > 0 {
		if err := withTLS(ctx, filepath.Join(dir, "tls"), programs); err != nil {
			return fmt.Errorf("one node with TLS: %w", err)
		}
	}
	if err := withThreeNodes(ctx, filepath.Join(dir, "cluster"), programs, examples); err != nil {
		return fmt.Errorf("three nodes: %w", err)
	}
	return nil
}

func withThreeNodes(ctx context.Context, dir string, programs, examples []*program) error {
	c, err := newCluster(ctx, dir)
	defer c.nodes.Kill()
	if err != nil {
		return err
	}
	for _, p := range examples {
		if err := p.example(c, ctx, p); err != nil {
			return err
		}
	}
	if len(programs) == 0 {
		return nil
	}
	if err := c.killLeaders(ctx, programs); err != nil {
		return err
	}
	if err := c.loseAnswers(ctx, programs); err != nil {
		return err
	}
	return c.disturb(ctx, programs)
}

func missingTools(clients []client) error {
	var missing []error
	for _, c := range clients {
		for command, name := range c.tools {
			if _, err := exec.LookPath(command); err != nil {
				missing = append(missing, fmt.Errorf("%s needs %s: install %s", c.name, command, name))
			}
		}
	}
	return errors.Join(missing...)
}
