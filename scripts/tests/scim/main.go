// Scim runs scim2-tester, a compliance checker for RFC 7643 and RFC 7644, against a new node. make test-scim installs the checker and
// runs this in the repository's root. Arguments go to check.py:
//
//	go run ./scripts/tests/scim -- --seed 7
package main

import (
	"context"
	"flag"
	"os"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/script"
)

var (
	binary = flag.String("remit", "bin/remit", "the `binary` to test")
	python = flag.String("python", "bin/scim2-tester/bin/python", "an `interpreter` with the packages of requirements.txt")
)

func main() {
	flag.Parse()
	script.Main("scim", run)
}

func run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	data, err := os.MkdirTemp("", "remit-scim-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(data) }()
	node := &harness.Node{Binary: *binary, Data: data, Expect: 1, Client: harness.NewClient(harness.NewKey())}
	if err := node.StartReady(ctx); err != nil {
		return err
	}
	defer node.Kill()
	// No token is verified, so the node never contacts this issuer.
	if _, err := node.CLI(ctx, "login", "configure", "corp", "--issuer", "https://corp.invalid", "--audience", "remit"); err != nil {
		return err
	}
	key, err := node.CLI(ctx, "login", "scim", "corp")
	if err != nil {
		return err
	}
	args := append([]string{"scripts/tests/scim/check.py", node.URL("/scim/v2"), "docs/guides/scim.md"}, flag.Args()...)
	check := harness.Command(ctx, []string{"SCIM_KEY=" + strings.TrimSpace(key)}, *python, args...)
	check.Stdout, check.Stderr = os.Stdout, os.Stderr
	return check.Run()
}
