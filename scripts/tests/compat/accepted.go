package main

import (
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// acceptedFile lists the deliberate differences from the previous release, and describes its own syntax.
//
//go:embed accepted.txt
var acceptedFile string

// accepted is the content of acceptedFile.
type accepted struct {
	steps       []string // headings in the changelog
	differences []*difference
	edits       []edit // for today's SDKs
	patches     []edit // for today's binary
}

type difference struct {
	pattern  *regexp.Regexp
	occurred bool
}

// An edit applies an upgrade step to a page or a test of the previous release. Without a text to replace, it deletes the file.
type edit struct{ file, old, new string }

func parseAccepted(content string) (*accepted, error) {
	a := &accepted{}
	hasReason := false
	for line := range strings.Lines(content) {
		line = strings.TrimSpace(line)
		if line == "" {
			hasReason = false
			continue
		}
		if line[0] == '#' {
			continue
		}
		word, rest, _ := strings.Cut(line, " ")
		if word == "step" || word == "because" {
			hasReason = true
		}
		if !hasReason {
			return nil, fmt.Errorf(`accepted.txt: %q has no reason: start its paragraph with "step" or "because"`, line)
		}
		if err := a.add(word, rest); err != nil {
			return nil, fmt.Errorf("accepted.txt: %q: %w", line, err)
		}
	}
	return a, nil
}

// add adds a line, given as its first word and the rest.
func (a *accepted) add(word, rest string) error {
	switch word {
	case "because":
	case "step":
		a.steps = append(a.steps, rest)
	case "accept":
		pattern, err := regexp.Compile(rest)
		if err != nil {
			return err
		}
		a.differences = append(a.differences, &difference{pattern: pattern})
	case "delete":
		a.edits = append(a.edits, edit{file: rest})
	case "replace", "patch":
		var e edit
		if _, err := fmt.Sscanf(rest, "%s %q %q", &e.file, &e.old, &e.new); err != nil || e.old == "" {
			return errors.New("expected a file and two quoted texts")
		}
		if word == "patch" {
			a.patches = append(a.patches, e)
		} else {
			a.edits = append(a.edits, e)
		}
	default:
		return errors.New("expected step, because, accept, delete, replace or patch")
	}
	return nil
}

// covers reports whether a difference is accepted, and notes that it has occurred.
func (a *accepted) covers(line string) bool {
	for _, d := range a.differences {
		if d.pattern.MatchString(line) {
			d.occurred = true
			return true
		}
	}
	return false
}

// adapt makes the edits of a file, or of those in a directory, in a tree that has them from the previous release.
func (a *accepted) adapt(tree, path string) error {
	for _, e := range a.edits {
		if !strings.HasPrefix(e.file, path) {
			continue
		}
		if err := e.apply(tree); err != nil {
			return fmt.Errorf("accepted.txt: %w", err)
		}
	}
	return nil
}

// patch prepares a tree of the previous release for today's binary.
func (a *accepted) patch(tree string) error {
	for _, e := range a.patches {
		if err := e.apply(tree); err != nil {
			return fmt.Errorf("accepted.txt: %w", err)
		}
	}
	return nil
}

func (e edit) apply(tree string) error {
	path := filepath.Join(tree, e.file)
	if e.old == "" {
		return os.Remove(path)
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if !strings.Contains(string(content), e.old) {
		return fmt.Errorf("%s does not contain %q", e.file, e.old)
	}
	return os.WriteFile(path, []byte(strings.ReplaceAll(string(content), e.old, e.new)), 0o600)
}
