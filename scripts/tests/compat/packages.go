package main

import (
	"context"
	"os"
	"path/filepath"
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

// changedPackage matches a line of apidiff about a name in a package, or about a whole package.
var changedPackage = regexp.MustCompile(`^(?:\./([^.]+)\.|package ` + regexp.QuoteMeta(module) + `/(\S+):)`)

// brokenAPI returns the lines of apidiff's report that break a promise of the release.
func (r *release) brokenAPI(differences string) (broken []string) {
	for line := range strings.Lines(differences) {
		line, isChange := strings.CutPrefix(strings.TrimSpace(line), "- ")
		if !isChange {
			continue
		}
		pkg := "" // a type of another module, which any package may expose
		if match := changedPackage.FindStringSubmatch(line); match != nil {
			pkg = match[1] + match[2]
		}
		if r.promised(pkg) {
			broken = append(broken, strings.TrimPrefix(line, "./"))
		}
	}
	return broken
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

	tool, err := harness.Go(ctx, "", "tool", "-n", "-modfile=scripts/tools/go.mod", "apidiff")
	if err != nil {
		return err
	}
	before, now := filepath.Join(filepath.Dir(c.remit), "exported"), filepath.Join(c.dir, "exported")
	if _, err := os.Stat(before); err != nil {
		if _, err := harness.Exec(ctx, c.sources, tool, "-m", "-w", before, module); err != nil {
			return err
		}
	}
	if _, err := harness.Exec(ctx, "", tool, "-m", "-w", now, module); err != nil {
		return err
	}
	differences, err := harness.Exec(ctx, "", tool, "-m", "-incompatible", before, now)
	if err != nil {
		return err
	}
	promised, err := c.promisedPackages(ctx)
	if err != nil {
		return err
	}
	c.count("Go packages", len(promised))
	for _, line := range c.brokenAPI(differences) {
		c.breaks("Go packages", "%s", line)
	}
	return nil
}
