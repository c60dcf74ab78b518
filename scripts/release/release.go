package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A release is what all parts have in common.
type release struct {
	version string // such as 0.1.0, without v
	commit  string
	time    time.Time // of the commit: every file says that it was made then
	root    string    // folder of the repository
	dist    string    // folder for the files of the release
	work    string    // folder for what is made on the way
	// programs are the binaries, one for each platform.
	programs []program
	// completions is a folder with remit.bash, _remit (zsh), remit.fish and remit.ps1.
	completions string
}

// newRelease reads from the repository what the caller does not say.
func newRelease(version, dist string) (*release, error) {
	root, err := git("", "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	r := &release{
		version: strings.TrimPrefix(version, "v"), root: root,
		dist: cmp.Or(dist, filepath.Join(root, "dist")), work: filepath.Join(root, "bin", "release"),
	}
	if r.dist, err = filepath.Abs(r.dist); err != nil {
		return nil, err
	}
	if r.commit, err = git(root, "rev-parse", "HEAD"); err != nil {
		return nil, err
	}
	if r.time, err = commitTime(root); err != nil {
		return nil, err
	}
	if r.version == "" {
		if r.version, err = versionOfCommit(root, r.time); err != nil {
			return nil, err
		}
	}
	if !semver.IsValid("v"+r.version) || strings.Contains(r.version, "+") {
		return nil, fmt.Errorf("version %q: use three numbers, such as 0.1.0 or 0.2.0-rc.1", r.version)
	}
	return r, errors.Join(os.MkdirAll(r.dist, 0o755), os.MkdirAll(r.work, 0o755))
}

// commitTime is the time of HEAD, or SOURCE_DATE_EPOCH as other tools for reproducible builds know it.
func commitTime(root string) (time.Time, error) {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if text == "" {
		var err error
		if text, err = git(root, "log", "-1", "--format=%ct"); err != nil {
			return time.Time{}, err
		}
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH=%q: use seconds since 1970", text)
	}
	return time.Unix(seconds, 0).UTC(), nil
}

// versionOfCommit is the tag of HEAD, or what go install would call it.
func versionOfCommit(root string, at time.Time) (string, error) {
	tags, err := git(root, "tag", "--points-at", "HEAD", "--sort=-version:refname", "--list", "v[0-9]*")
	if err != nil {
		return "", err
	}
	if tag, _, _ := strings.Cut(tags, "\n"); tag != "" {
		return strings.TrimPrefix(tag, "v"), nil
	}
	commit, err := git(root, "rev-parse", "--short=12", "HEAD")
	if err != nil {
		return "", err
	}
	older, _ := git(root, "describe", "--tags", "--abbrev=0", "--match", "v[0-9]*") // fails if there is none
	return strings.TrimPrefix(module.PseudoVersion(semver.Major(older), older, at, commit), "v"), nil
}

// linkedWorktree reports whether a folder was made by git worktree add. Go finds no commit there, so the
// programs do not say which one they are, and differ from those of a clone.
func linkedWorktree(root string) bool {
	info, err := os.Stat(filepath.Join(root, ".git"))
	return err == nil && !info.IsDir()
}

// git runs git in a folder and returns what it prints.
func git(folder string, args ...string) (string, error) {
	return harness.Exec(context.Background(), folder, "git", args...)
}
