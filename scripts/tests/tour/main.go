// Tour checks the examples in the docs against the remit that this repository builds.
// Run it in the repository's root:
//
//	go run ./scripts/tests/tour
//
// It builds bin/remit, starts a node and runs every ```console block of the pages, in
// order, in one bash session: a line that starts with "$ " is a command, which goes on in lines
// that are indented by four spaces, and what follows is what it prints. A block may
// start more nodes with scripts/cluster; they get a folder and ports of their own, and
// are ended if the page does not end them.
//
// Some things differ from run to run and are compared by their place alone: ids (any
// UUID), tokens (the value of "token" in JSON), secrets, digests, revisions, times, which node
// leads, and the node's addresses, which the pages write as the default ones.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/pages"
	"github.com/remit-io/remit/scripts/framework/script"
)

// toured are the pages. They are read one after the other.
var toured = []string{
	"docs/getting-started/quickstart.md", "docs/guides/modelling.md", "docs/operations/nodes.md", "docs/guides/agents.md", "docs/guides/import.md",
	"docs/guides/openfga-spicedb.md", "docs/guides/migrate.md", "docs/guides/recipes.md", "docs/operations/restore-tenant.md",
	"docs/guides/changing-permissions.md", "docs/guides/offboarding.md", "docs/guides/write-api.md", "docs/guides/teams.md",
}

const (
	// timeout only ends a tour that hangs. It includes the build, and a busy machine takes several times as long as an idle one.
	timeout = 10 * time.Minute
	// clusterNodes is how many nodes the pages may start with scripts/cluster.
	clusterNodes = 4
)

func main() { script.Main("tour", run) }

func run(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var blocks []pages.Block
	for _, page := range toured {
		text, err := os.ReadFile(page)
		if err != nil {
			return err
		}
		blocks = append(blocks, pages.Blocks(page, string(text))...)
	}
	steps, err := pages.Steps(blocks)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "remit-tour-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	remit, err := filepath.Abs("bin/remit") // which scripts/cluster runs too
	if err != nil {
		return err
	}
	if _, err := harness.Go(ctx, "", "build", "-o", remit, "./cmd/remit"); err != nil {
		return err
	}
	n, err := startNode(ctx, remit, filepath.Join(dir, "data"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Stop()) }()
	port, err := freeport.Take(10 * clusterNodes) // scripts/cluster takes ten for each
	if err != nil {
		return err
	}
	n.cluster = []string{"REMIT_CLUSTER_DIR=" + filepath.Join(dir, "cluster"), fmt.Sprint("REMIT_CLUSTER_PORT=", port)}
	defer n.endCluster()

	return checkSteps(ctx, n, dir, steps)
}

// checkSteps runs the commands and says where one prints something else.
func checkSteps(ctx context.Context, n *node, dir string, steps []pages.Step) error {
	if _, err := exec.LookPath("curl"); err != nil {
		all := len(steps)
		steps = slices.DeleteFunc(steps, func(s pages.Step) bool { return strings.HasPrefix(s.Command, "curl ") })
		fmt.Printf("tour: curl is not installed: %d commands are NOT checked\n", all-len(steps))
	}
	outputs, err := runSession(ctx, n, dir, steps)
	if err != nil {
		return err
	}
	for i := range outputs {
		outputs[i] = n.asDefault(outputs[i])
	}
	if err := pages.Compare(steps, outputs); err != nil {
		return err
	}
	fmt.Printf("tour: %d commands print what %s show\n", len(steps), strings.Join(toured, " and "))
	return nil
}
