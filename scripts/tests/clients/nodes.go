package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	remit   = "bin/remit"
	rootKey = "remit_this-is-the-root-key-of-the-test-nodes-0000"
)

// A node is the environment by which the remit command and the clients reach one.
type node []string

func (n node) with(key string) []string { return append(n[:len(n):len(n)], "REMIT_KEY="+key) }

// remit runs the command line with a key.
func (n node) remit(ctx context.Context, key string, args ...string) ([]byte, error) {
	stdout, err := harness.Run(harness.Command(ctx, n.with(key), remit, args...))
	return []byte(stdout), err
}

// query runs the command line with the root key, and decodes its JSON output.
func (n node) query(ctx context.Context, into any, args ...string) error {
	printed, err := n.remit(ctx, rootKey, append(args, "--output", "json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal(printed, into)
}

// createdKey is the output of a command that creates an API key.
type createdKey struct {
	Key struct{ ID, Key string } `json:"api_key"`
}

// newOrganisation creates an organisation with an empty project called production, and returns
// its owner's key.
func (n node) newOrganisation(ctx context.Context, name string) (key string, err error) {
	var owner createdKey
	if err := n.query(ctx, &owner, "organisation", "create", name); err != nil {
		return "", err
	}
	_, err = n.remit(ctx, owner.Key.Key, "project", "create", "production")
	return owner.Key.Key, err
}

// pathWithRemit returns a PATH variable that finds the remit under test first.
func pathWithRemit() string {
	bin, _ := filepath.Abs(filepath.Dir(remit)) // fails only without a working directory, in which case no node has started
	return "PATH=" + bin + ":" + os.Getenv("PATH")
}

// letBobWrite stores what the programs ask about.
func (n node) letBobWrite(ctx context.Context) error {
	for _, args := range [][]string{
		{"permission", "create", "document.write"}, {"permission", "create", "document.delete"},
		{"grant", "bob", "--permission", "document.write", "--on", "/project/456/documents"},
	} {
		if _, err := n.remit(ctx, rootKey, args...); err != nil {
			return err
		}
	}
	return nil
}

// checkAllCalls runs the program that makes all calls, with the key of an organisation of its own.
func (n node) checkAllCalls(ctx context.Context, p *program, key string, pause func() error) error {
	want, err := os.ReadFile(filepath.Join("scripts/tests/clients/testdata", p.name+".txt"))
	if os.IsNotExist(err) { // as a rule they print the same
		want, err = os.ReadFile("scripts/tests/clients/testdata/permissions.txt")
	}
	if err != nil {
		return err
	}
	calls := p.section("All calls")
	calls.output = string(want)
	return p.check(ctx, calls, n.with(key+"\n"), pause) // as from a file that an editor has written
}

// A tlsNode is a cluster of one node, with TLS.
type tlsNode struct {
	node
	settings   settings // for the root key
	http, grpc string
}

// nodeName is in its certificate, beside 127.0.0.1.
const nodeName = "remit.test"

func startTLS(ctx context.Context, dir string) (n *tlsNode, stop func(), err error) {
	certificates := filepath.Join(dir, "certs")
	if _, err := harness.Exec(ctx, "", remit, "cert", "ca", "--dir", certificates); err != nil {
		return nil, nil, err
	}
	server := &harness.Node{Binary: remit, Data: filepath.Join(dir, "data"), Expect: 1, Client: harness.NewClient(rootKey), Log: os.Stderr}
	if err := server.Certify(ctx, remit, certificates, "node", "127.0.0.1", nodeName); err != nil {
		return nil, nil, err
	}
	if err := server.Start(ctx, "--log-level", "error"); err != nil {
		return nil, nil, err
	}
	authority := server.CA
	n = &tlsNode{http: server.HTTP, grpc: server.GRPC}
	n.node = node{"REMIT_ADDR=" + n.grpc, "REMIT_URL=https://" + n.http, "REMIT_TLS_CA=" + authority, "CURL_CA_BUNDLE=" + authority}
	n.settings = settings{URLs: []string{"https://" + n.http}, Addresses: []string{n.grpc}, CA: authority, Key: rootKey, Project: "production"}
	return n, server.Kill, nil
}

// withTLS runs the programs, one after the other, against one node with TLS.
func withTLS(ctx context.Context, dir string, programs []*program) error {
	n, stop, err := startTLS(ctx, dir)
	if err != nil {
		return err
	}
	defer stop()
	if err := n.letBobWrite(ctx); err != nil {
		return err
	}
	for _, p := range programs {
		started := time.Now()
		for _, s := range p.sections {
			if s.output == "" {
				continue
			}
			if err := p.check(ctx, s, n.with(rootKey), nil); err != nil {
				return err
			}
		}
		key, err := n.newOrganisation(ctx, p.name)
		if err != nil {
			return err
		}
		if err := n.checkAllCalls(ctx, p, key, nil); err != nil {
			return err
		}
		fmt.Printf("clients: %s does what its README says, with TLS, in %.0f s\n", p.name, time.Since(started).Seconds())
	}
	return nil
}
