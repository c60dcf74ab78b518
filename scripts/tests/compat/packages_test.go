package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

var (
	narrowRelease = release{commit: "69e4297000000000000000000000000000000000"}
	wideRelease   = release{commit: "c100ae5e00000000000000000000000000000000"}
)

func TestBrokenAPI(t *testing.T) {
	for _, c := range []struct {
		line         string
		narrow, wide bool
	}{
		{"- ./proto/access/v1.Holder.Role: removed", true, true},
		{"- ./server/node.(*Node).Close: changed from func() error to func()", true, true},
		{"- package " + module + "/index/sqlfilter: removed", true, true},
		{"- ./server/nodes.Open: removed", false, true},
		{"- ./server.Config.Logger: removed", false, true},
		{"- ./fsm.(*State).Digest: removed", false, true},
		{"- ./clients/remit/remittest.New: removed", false, true},
		{"- package " + module + "/server/kept: removed", false, true},
		{"- google.golang.org/grpc.ServiceDesc.Metadata: removed", false, true},
		{"- ./server/internal/rights.Rules: removed", false, false},
		{"- ./cmd/remit/api.Dialled: changed from ./server.A to ./server.B", false, false},
		{"- package " + module + "/scripts/framework/harness: removed", false, false},
		{"Incompatible changes:", false, false},
	} {
		narrow, wide := len(narrowRelease.brokenAPI(c.line+"\n")) > 0, len(wideRelease.brokenAPI(c.line+"\n")) > 0
		if narrow != c.narrow || wide != c.wide {
			t.Errorf("%s: breaks the narrow promise: %t, the wide one: %t; want %t and %t", c.line, narrow, wide, c.narrow, c.wide)
		}
	}
}

func TestPromisedPackages(t *testing.T) {
	sources := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":                         "module " + module,
		"proto/a/b/c/d/v1/a.go":          "package v1",
		"server/a.go":                    "package server",
		"server/node/a.go":               "package node",
		"server/internal/rights/a.go":    "package rights",
		"server/example/a.go":            "package main",
		"server/e2e/a_test.go":           "package e2e",
		"cmd/remit/api/a.go":             "package api",
		"scripts/framework/harness/a.go": "package harness",
	} {
		file := filepath.Join(sources, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for r, want := range map[release][]string{
		narrowRelease: {module + "/proto/a/b/c/d/v1", module + "/server/node"},
		wideRelease:   {module + "/proto/a/b/c/d/v1", module + "/server", module + "/server/node"},
	} {
		r.sources = sources
		if got, err := r.promisedPackages(t.Context()); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s promises %q, want %q: %v", r.commit, got, want, err)
		}
	}
}
