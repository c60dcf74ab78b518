// Package dev runs a node and a relay for an application on a developer's machine, and keeps them matching its files.
package dev

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/remit-io/remit/cluster/fileutil"
	"github.com/remit-io/remit/internal/cli"
)

// stateName is the default directory, beside the application's files.
const stateName = ".remit"

// ignoreAll is that directory's .gitignore, by which it is also recognized.
const ignoreAll = "# Created by remit dev\n*\n"

// A stateDir has what outlasts a run.
type stateDir string

// openState rejects a directory with other content, such as a production node's, because it overwrites files and advises to delete it.
func openState(path string) (stateDir, error) {
	s := stateDir(path)
	if err := os.MkdirAll(path, 0o700); err != nil {
		return s, &cli.Failure{Message: "cannot create the data directory: " + err.Error(), Hint: "choose another --data-dir", Cause: err}
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return s, err
	}
	if len(entries) == 0 {
		return s, os.WriteFile(s.path(".gitignore"), []byte(ignoreAll), 0o600)
	}
	ignored, err := s.read(".gitignore")
	if err == nil && ignored != ignoreAll {
		err = &cli.Failure{
			Message: "the data directory " + cli.Name(path) + " has files that remit dev has not created",
			Hint:    "name a new or empty directory with --data-dir",
		}
	}
	return s, err
}

func (s stateDir) path(name string) string { return filepath.Join(string(s), name) }

// read returns nothing for a missing file.
func (s stateDir) read(name string) (string, error) {
	content, err := os.ReadFile(s.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(content), err
}

func (s stateDir) write(name, text string) error {
	// The state is disposable, and lies beside the sources, which may be on a shared mount.
	return fileutil.WriteFile(s.path(name), []byte(text), fileutil.Options{NoSync: true})
}

// key returns the node's root key, which stays the same so that other terminals and the console keep working.
func (s stateDir) key() (string, error) {
	key, err := s.read("key")
	if err != nil || key != "" {
		return strings.TrimSpace(key), err
	}
	key = "remit_dev_" + rand.Text()
	return key, s.write("key", key+"\n")
}

// writeSettings saves variables for a shell to read, which then has the same as the application.
func (s stateDir) writeSettings(variables []string) error {
	var text strings.Builder
	fmt.Fprintln(&text, "unset", strings.Join(clusterVariables, " "))
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		fmt.Fprintf(&text, "export %s=%s\n", name, cli.ScriptWord(value))
	}
	return s.write("env", text.String())
}

const trustedFile = "databases"

func trustedLine(d database) string { return fmt.Sprintf("%s %q\n", d.server, d.name) }

func (s stateDir) isTrusted(d database) (bool, error) {
	text, err := s.read(trustedFile)
	return slices.Contains(slices.Collect(strings.Lines(text)), trustedLine(d)), err
}

func (s stateDir) trust(d database) error {
	text, err := s.read(trustedFile)
	if err != nil {
		return err
	}
	return s.write(trustedFile, text+trustedLine(d))
}
