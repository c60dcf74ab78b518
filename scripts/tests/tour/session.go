package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/pages"
)

// The addresses that the pages write.
const (
	defaultHTTP = "127.0.0.1:7600"
	defaultGRPC = "127.0.0.1:7601"
)

// A node is the remit that the pages' commands talk to, on ports of its own.
type node struct {
	harness.Node
	cluster []string // what makes scripts/cluster start nodes beside it
}

// startNode runs a node and returns when it serves.
func startNode(ctx context.Context, remit, data string) (*node, error) {
	n := &node{Node: harness.Node{Binary: remit, Data: data, Log: os.Stderr}}
	if err := n.Start(ctx, "--dev", "--log-level", "warn"); err != nil {
		return nil, err
	}
	key, err := os.ReadFile(filepath.Join(data, "root-key"))
	if err != nil {
		n.Kill()
		return nil, err
	}
	n.Key = strings.TrimSpace(string(key))
	return n, nil
}

// endCluster ends the nodes that the pages have started and not ended.
func (n *node) endCluster() {
	_ = harness.Command(context.Background(), n.cluster, "scripts/cluster", "down").Run() // there are none, as a rule
}

// asActual and asDefault turn the pages' addresses into the node's and back.
func (n *node) asActual(text string) string {
	return strings.NewReplacer(defaultHTTP, n.HTTP, defaultGRPC, n.GRPC).Replace(text)
}

func (n *node) asDefault(text string) string {
	return strings.NewReplacer(n.HTTP, defaultHTTP, n.GRPC, defaultGRPC).Replace(text)
}

// runSession runs the commands in one bash and returns what each printed.
func runSession(ctx context.Context, n *node, dir string, steps []pages.Step) ([]string, error) {
	commands, last := []string{}, ""
	for _, s := range steps {
		command := n.asActual(s.Command)
		if page, _, _ := strings.Cut(s.At, ":"); page != last { // which may have gone to another folder or node
			command, last = `cd "${root:=$PWD}"; REMIT_ADDR=${address:=$REMIT_ADDR} REMIT_KEY=${key:=$REMIT_KEY}`+"\n"+command, page
		}
		commands = append(commands, command)
	}
	env := append(n.ClientEnv(), "PATH="+filepath.Dir(n.Binary)+":"+os.Getenv("PATH"), "TZ=UTC")
	bash := harness.Command(ctx, append(env, n.cluster...), "bash")
	return pages.Run(bash, filepath.Join(dir, "session"), commands)
}
