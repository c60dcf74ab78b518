package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/remit-io/remit/scripts/framework/harness"
)

//go:embed sample.sh
var sample string

const welcome = `
Three nodes are running with sample data. Press Ctrl-C to stop them and delete the data.

Open the console:      http://{http1}/console/
Sign in with the key:  {key}

Or use the CLI in another terminal:

  cd {root}
  export PATH="$PWD/bin:$PATH" REMIT_CLUSTER_DIR={dir}
  export REMIT_ADDR={grpc1} REMIT_KEY={quoted key}

List bob's grants:

  remit grants bob

He can edit this document through a role on its folder. Node 2 gives the same result:

  remit check bob document.write --on /project/456/documents/789
  remit check bob document.write --on /project/456/documents/789 --addr {grpc2}

Call the REST API on node 3:

  curl http://{http3}/permissions-service/v1/permissions/check \
    -H "Authorization: Bearer $REMIT_KEY" -H "Content-Type: application/json" \
    -d '{"project_name":"production","principal_id":"bob","resource_uris":["/project/456/documents/789"],"permissions":["document.delete"]}'

Kill the leader, write through a surviving node, then restart the old leader:

  remit members
  scripts/cluster kill leader
  eval "$(scripts/cluster env any)"
  remit grant dave --role document_viewer --on /project/456
  scripts/cluster start dead
  remit members
  remit verify

For more, run remit --help or scripts/cluster help. Cluster events follow.

`

// demo is make run. Its cluster is in a temporary directory, unless REMIT_CLUSTER_DIR names one.
func (c *cluster) demo(ctx context.Context) (err error) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a closed stdout must not prevent the cleanup
	if err = c.up(ctx, "3"); err == nil {
		err = errors.Join(c.showSample(ctx), c.down())
	}
	if ctx.Err() != nil && !exists(c.dir) {
		fmt.Println("remit stopped, and the sample data was deleted.")
		return nil
	}
	return err
}

func (c *cluster) showSample(ctx context.Context) error {
	first := c.node(1)
	load := harness.Group(harness.Command(ctx, append(first.ClientEnv(), "PATH="+bin+":"+os.Getenv("PATH")), "sh", "-c", sample))
	load.Stderr = os.Stderr
	if err := load.Run(); err != nil {
		return err
	}
	fmt.Print(strings.NewReplacer("{root}", quote(filepath.Dir(bin)), "{dir}", quote(c.dir), "{key}", c.key, "{quoted key}", quote(c.key),
		"{http1}", first.HTTP, "{grpc1}", first.GRPC, "{grpc2}", c.node(2).GRPC, "{http3}", c.node(3).HTTP).Replace(welcome))
	c.watch(ctx)
	return nil
}

var shellSyntax = regexp.MustCompile(`[^\w./:@+-]`)

// quote makes a text one word for a shell.
func quote(text string) string {
	return shellSyntax.ReplaceAllString(text, `\$0`)
}
