package main

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const module = "github.com/remit-io/remit"

// narrowReleases promised only narrowPackages. Every later release promises all importable packages outside cmd and scripts.
var (
	narrowReleases = []string{"8546b87", "69e4297"}
	narrowPackages = regexp.MustCompile(`^(proto/.*|index/sqlfilter|server/node)$`)
)

// promised reports whether a release promises the API of a package, given by its path in the module.
func (r *release) promised(pkg string) bool {
	if slices.ContainsFunc(narrowReleases, func(commit string) bool { return strings.HasPrefix(r.commit, commit) }) {
		return narrowPackages.MatchString(pkg)
	}
	elements := strings.Split(pkg, "/")
	return elements[0] != "cmd" && elements[0] != "scripts" && !slices.Contains(elements, "internal")
}

// promisedPackages returns the importable packages that the release promises.
func (r *release) promisedPackages(ctx context.Context) ([]string, error) {
	listed, err := harness.Go(ctx, r.sources, "list", "-find", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./...")
	return slices.DeleteFunc(strings.Fields(listed), func(path string) bool { return !r.promised(strings.TrimPrefix(path, module+"/")) }), err
}

// packages compares the protos, and what Go packages export.
func (c *comparison) packages(ctx context.Context) error {
	c.count("methods in the protos", len(c.api.methods)+len(c.api.permio))
	protos, err := buf(ctx, "breaking", "--against", c.protos)
	if err != nil && protos == "" {
		return err
	}
	for line := range strings.Lines(protos) {
		c.breaks("protos", "%s", strings.TrimSpace(line))
	}

	promised, err := c.promisedPackages(ctx)
	if err != nil {
		return err
	}
	c.count("Go packages", len(promised))
	before, err := readGoAPI(ctx, c.sources, promised)
	if err != nil {
		return err
	}
	now, err := readGoAPI(ctx, "", promised) // fails if a package was removed
	if err != nil {
		return err
	}
	for _, line := range incompatible(before, now) {
		if pkg, _, _ := strings.Cut(line, "."); c.promised(pkg) { // a promised package can refer to types of others
			c.breaks("Go packages", "%s", line)
		}
	}
	return nil
}
