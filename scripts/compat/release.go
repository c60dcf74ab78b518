package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// untagged are the releases from before there were tags. Every tag is one, too.
var untagged = []string{"8546b87", "69e4297", "c100ae5e"}

// cache keeps what was built of releases. make clean removes it.
const cache = "bin/compat"

// A release is what its sources in the history became.
type release struct {
	name    string
	commit  string
	sources string // a folder that is there for this run alone
	remit   string
	protos  string // a file with all descriptors
}

// releases returns the names of all releases, or checks those that were asked for.
func releases(ctx context.Context, asked []string) ([]string, error) {
	if shallow, err := command(ctx, "", "git", "rev-parse", "--is-shallow-repository"); err != nil || strings.TrimSpace(shallow) == "true" {
		return nil, errors.Join(err, errors.New("earlier releases are built from the history, which this clone does not have: run git fetch --unshallow --tags"))
	}
	names := asked
	if len(names) == 0 {
		tags, err := command(ctx, "", "git", "tag", "--merged")
		if err != nil {
			return nil, err
		}
		names = append(untagged[:len(untagged):len(untagged)], strings.Fields(tags)...)
	}
	for _, name := range names {
		if _, err := command(ctx, "", "git", "rev-parse", "--verify", "--quiet", name+"^{commit}"); err != nil {
			return nil, fmt.Errorf("the history has no release %q: give a tag or a commit, or run git fetch --tags", name)
		}
	}
	return names, nil
}

// checkOut puts the sources of a release below a folder, and builds it if the cache does not have it.
func checkOut(ctx context.Context, name, dir string) (*release, error) {
	commit, err := command(ctx, "", "git", "rev-parse", name+"^{commit}")
	if err != nil {
		return nil, err
	}
	commit = strings.TrimSpace(commit)
	kept, err := filepath.Abs(filepath.Join(cache, commit))
	if err != nil {
		return nil, err
	}
	r := &release{name: name, commit: commit, sources: filepath.Join(dir, "sources"), remit: filepath.Join(kept, "remit"), protos: filepath.Join(kept, "protos.binpb")}
	if err := errors.Join(os.MkdirAll(r.sources, 0o755), os.MkdirAll(kept, 0o755)); err != nil {
		return nil, err
	}
	if _, err := command(ctx, "", "sh", "-c", `git archive "$1" | tar -x -C "$2"`, "sh", name, r.sources); err != nil {
		return nil, err
	}
	if _, err := os.Stat(r.remit); err != nil {
		if _, err := command(ctx, r.sources, goTool(), "build", "-buildvcs=false", "-trimpath", "-o", r.remit, "./cmd/remit"); err != nil {
			return nil, err
		}
	}
	if _, err := os.Stat(r.protos); err != nil {
		if _, err := buf(ctx, "build", r.sources, "-o", r.protos); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func goTool() string {
	if tool := os.Getenv("GO"); tool != "" {
		return tool
	}
	return "go"
}

// buf runs the binary that BUF_PROGRAM names, if it exists. Otherwise it compiles buf, which takes minutes.
func buf(ctx context.Context, args ...string) (string, error) {
	if prebuilt, err := exec.LookPath(os.Getenv("BUF_PROGRAM")); err == nil {
		return command(ctx, "", prebuilt, args...)
	}
	return command(ctx, "", goTool(), append([]string{"tool", "-modfile=scripts/tools/buf/go.mod", "buf"}, args...)...)
}

// command runs a program in a folder, and returns its standard output. The error has the rest.
func command(ctx context.Context, dir, name string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, stderr.String())
	}
	return string(out), err
}
