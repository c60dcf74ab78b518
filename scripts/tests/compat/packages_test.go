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

func TestPromisedPackages(t *testing.T) {
	sources := writeModule(t, map[string]string{
		"proto/a/b/c/d/v1/a.go":          "package v1",
		"server/a.go":                    "package server",
		"server/node/a.go":               "package node",
		"server/internal/rights/a.go":    "package rights",
		"server/example/a.go":            "package main",
		"server/e2e/a_test.go":           "package e2e",
		"cmd/remit/api/a.go":             "package api",
		"scripts/framework/harness/a.go": "package harness",
	})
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

// writeModule writes files into a new module with remit's path, and returns its directory.
func writeModule(t *testing.T, files map[string]string) string {
	sources := t.TempDir()
	files["go.mod"] = "module " + module + "\n\ngo 1.26"
	for name, text := range files {
		file := filepath.Join(sources, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return sources
}
