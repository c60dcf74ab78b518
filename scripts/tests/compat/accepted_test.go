package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAcceptedRemovalsHaveUpgradeSteps(t *testing.T) {
	a, err := parseAccepted(acceptedFile)
	if err != nil {
		t.Fatal(err)
	}
	changelog, err := os.ReadFile("../../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range a.steps {
		if !strings.Contains(string(changelog), step) {
			t.Errorf("CHANGELOG.md has no upgrade step %q: add it, or correct accepted.txt", step)
		}
	}
}

func TestInvalidAcceptedLines(t *testing.T) {
	for content, want := range map[string]string{
		"accept x":                       "has no reason",
		"because y\n\naccept x":          "has no reason",
		"step y\nx is gone":              "expected step",
		"step y\naccept (":               "missing closing )",
		"step y\nreplace README.md a b":  "two quoted texts",
		"step y\nreplace a.md \"\" \"\"": "two quoted texts",
	} {
		if _, err := parseAccepted(content); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}

func TestPatchesAreOnlyForTodaysBinary(t *testing.T) {
	tree := t.TempDir()
	path := filepath.Join(tree, "test.sh")
	if err := os.WriteFile(path, []byte("restore"), 0o600); err != nil {
		t.Fatal(err)
	}
	a, err := parseAccepted("step Holds\n" + `patch test.sh "restore" "restore --hold=false"`)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(a.adapt(tree, ""), a.patch(tree)); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); string(got) != "restore --hold=false" {
		t.Errorf("the test has %q: %v", got, err)
	}
}

func TestAdapt(t *testing.T) {
	tree := t.TempDir()
	for _, name := range []string{"README.md", "old_test.go"} {
		if err := os.WriteFile(filepath.Join(tree, name), []byte("Guard(client)\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a, err := parseAccepted("step Guards\ndelete old_test.go\n" + `replace README.md "Guard(client)\n" "Authorization(client, db)"`)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.adapt(tree, ""); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(tree, "README.md")); string(got) != "Authorization(client, db)" {
		t.Errorf("the page has %q: %v", got, err)
	}
	if _, err := os.Stat(filepath.Join(tree, "old_test.go")); err == nil {
		t.Error("the test is still there")
	}
	if err := a.adapt(tree, "README"); err == nil {
		t.Error("an edit whose text is missing was accepted")
	}
}
