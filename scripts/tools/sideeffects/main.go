// Sideeffects reports side effects in if and switch headers that the condition does not test.
//
// It checks the lines of the current Git working tree that are new or changed since a commit. It only parses, so it covers all modules
// and build tags.
package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
)

const (
	exitFindings = 1
	exitError    = 2
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: sideeffects COMMIT")
		os.Exit(exitError)
	}
	os.Exit(run(".", os.Args[1], os.Stderr))
}

// run prints the findings in the repository that contains dir, and returns the exit status.
func run(dir, base string, out io.Writer) int {
	findings, err := findSince(dir, base)
	if err != nil {
		_, _ = fmt.Fprintln(out, err)
		return exitError
	}
	for _, f := range findings {
		_, _ = fmt.Fprintf(out, "%s:%d: the condition does not test %s\n", f.path, f.header.first, f.effect)
	}
	if len(findings) > 0 {
		return exitFindings
	}
	return 0
}

func findSince(dir, base string) ([]finding, error) {
	root, files, err := changesSince(dir, base)
	if err != nil {
		return nil, fmt.Errorf("cannot compare with commit %s: %w\n"+
			"This check needs Git and a clone with that commit. In a shallow clone, run git fetch --unshallow", base, err)
	}
	var findings []finding
	for _, file := range files {
		source, err := os.ReadFile(filepath.Join(root, file.path))
		if err != nil {
			return nil, err
		}
		all, err := find(file.path, source)
		if err != nil {
			return nil, fmt.Errorf("fix this syntax error first: %w", err)
		}
		for _, f := range all {
			if file.touches(f.header) {
				findings = append(findings, f)
			}
		}
	}
	return findings, nil
}
