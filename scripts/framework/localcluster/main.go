// Localcluster runs a test cluster of bin/remit on this machine. scripts/cluster builds it into bin, and calls it with its own name as
// the first argument. The nodes outlive each command, so all that is known about them is in the cluster's directory.
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/remit-io/remit/scripts/framework/script"
)

const usage = `usage: %s COMMAND

  up [N]          form a cluster of N nodes (3)
  demo            run three nodes with sample data, until Ctrl-C
  members         show the nodes
  watch           print a line for each event, until Ctrl-C
  kill NODE       kill a node with SIGKILL
  stop NODE       stop a node with SIGTERM: it drains, and remains a member
  start NODE...   start nodes that are down
  pause NODE      suspend a node with SIGSTOP
  continue NODE   resume a paused node
  wipe NODE       kill and remove a node, then rejoin it with an empty data directory
  replica         add a non-voting replica
  leave NODE      remove a node from the cluster
  env [NODE]      print environment variables for the CLI, to eval (default: any)
  addr NODE KIND  print an address of a node: http, grpc, raft, gossip or metrics
  log NODE        print a node's log
  down            stop all nodes and delete their data

NODE is a number, "leader", "any" for a reachable node, or "dead" for one that is not
running. The data is in %s.

REMIT_CLUSTER_DIR selects another directory, to run a second cluster, and
REMIT_CLUSTER_PORT sets its first port (7600): node 1 uses that port and the next
three, node 2 the ports ten higher, and so on.
`

// self is the name by which the user called scripts/cluster, and bin the directory of this binary and remit.
var self, bin string

func main() {
	self, bin = arg(os.Args, 1), filepath.Dir(os.Args[0])
	script.Main(self, func(ctx context.Context) error {
		err := run(ctx, arg(os.Args, 2), os.Args[min(3, len(os.Args)):])
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() { // the CLI has printed the error
			os.Exit(exit.ExitCode())
		}
		return err
	})
}

// arg returns an argument, or "" if it is missing.
func arg(args []string, i int) string {
	if i < len(args) {
		return args[i]
	}
	return ""
}

// maxArgs has the commands that take arguments. members passes its own on to the CLI.
var maxArgs = map[string]int{
	"up": 1, "kill": 1, "stop": 1, "pause": 1, "continue": 1, "wipe": 1, "leave": 1, "env": 1, "log": 1, "addr": 2, "start": math.MaxInt, "members": math.MaxInt,
}

func run(ctx context.Context, command string, args []string) error {
	if most := maxArgs[command]; len(args) > most { // "down --help" must not delete the cluster
		return fmt.Errorf("unexpected argument %q after %q: see %s help", args[most], command, self)
	}
	name := fmt.Sprint("remit-cluster-", os.Getuid())
	if command == "demo" { // it runs beside that cluster
		name = "remit-run-" + rand.Text()[:10]
	}
	c, err := open(cmp.Or(os.Getenv("REMIT_CLUSTER_DIR"), filepath.Join(os.TempDir(), name)))
	if err != nil {
		return err
	}
	switch command {
	case "up":
		return c.up(ctx, cmp.Or(arg(args, 0), "3"))
	case "demo":
		return c.demo(ctx)
	case "start":
		return c.restart(ctx, args)
	case "down":
		if !exists(c.dir) {
			return fmt.Errorf("there is no cluster in %s", c.dir)
		}
		return c.down()
	case "members", "watch", "replica":
		return c.runOn(ctx, command, "any", args)
	case "env":
		return c.runOn(ctx, command, cmp.Or(arg(args, 0), "any"), args)
	case "kill", "stop", "pause", "continue", "wipe", "leave", "addr", "log":
		return c.runOn(ctx, command, arg(args, 0), args)
	case "help", "-h", "--help":
		fmt.Printf(usage, self, c.dir)
	default:
		fmt.Fprintf(os.Stderr, usage, self, c.dir)
		os.Exit(2)
	}
	return nil
}

// runOn runs a command that needs a node.
func (c *cluster) runOn(ctx context.Context, command, name string, args []string) error {
	n, err := c.find(ctx, name)
	if err != nil {
		return err
	}
	switch command {
	case "members":
		return n.remit(ctx, append([]string{"members"}, args...)...)
	case "watch":
		c.watch(ctx)
	case "replica":
		return c.join(ctx, slices.Max(c.numbers())+1, "--replica")
	case "wipe":
		return c.wipe(ctx, n)
	case "leave":
		return c.leave(ctx, n)
	case "env":
		fmt.Printf("export PATH=%s:\"$PATH\" REMIT_ADDR=%s REMIT_KEY=%s\n", quote(bin), n.GRPC, quote(c.key))
	case "addr":
		kind := slices.Index([]string{"http", "grpc", "raft", "gossip", "metrics"}, arg(args, 1))
		if kind < 0 {
			return errors.New("invalid address kind: expected http, grpc, raft, gossip or metrics")
		}
		fmt.Println(c.address(n.number, kind))
	case "log":
		fmt.Print(n.read("log"))
	default:
		return n.control(command)
	}
	return nil
}

// control runs a command that sends a signal.
func (n *node) control(command string) error {
	switch {
	case !n.alive():
		return fmt.Errorf("node %d is not running: run %s start %[1]d", n.number, self)
	case command == "kill":
		n.end(syscall.SIGKILL)
		fmt.Printf("killed node %d; restart it with %s start %[1]d\n", n.number, self)
	case command == "stop":
		n.end(syscall.SIGTERM)
		fmt.Printf("stopped node %d; restart it with %s start %[1]d\n", n.number, self)
	case command == "pause" && n.paused():
		return fmt.Errorf("node %d is paused: run %s continue %[1]d", n.number, self)
	case command == "pause":
		n.signal(syscall.SIGSTOP)
		fmt.Printf("paused node %d; resume it with %s continue %[1]d\n", n.number, self)
		return n.write("paused", "")
	case !n.paused():
		return fmt.Errorf("node %d is not paused", n.number)
	default:
		n.resume()
		fmt.Printf("resumed node %d\n", n.number)
	}
	return nil
}
