package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// untagged are the releases from before there were tags. Every tag is one, too.
var untagged = []string{"8546b87", "69e4297", "c100ae5e", "f84dd6ac", "e2817214", "cef604d2"}

// A release is what its sources in the history became.
type release struct {
	name    string
	commit  string
	sources string // a folder that is there for this run alone
	remit   string
	protos  string // a file with all descriptors
}

// has reports whether the release's sources have a file or directory.
func (r *release) has(path string) bool {
	_, err := os.Stat(filepath.Join(r.sources, path))
	return err == nil
}

// releases returns the names of all releases, unless some were asked for.
func releases(ctx context.Context, asked []string) ([]string, error) {
	if shallow, err := harness.Exec(ctx, "", "git", "rev-parse", "--is-shallow-repository"); err != nil || shallow == "true" {
		return nil, errors.Join(err, errors.New("earlier releases are built from the history, which this clone does not have: run git fetch --unshallow --tags"))
	}
	if len(asked) > 0 {
		return asked, nil
	}
	tags, err := harness.Exec(ctx, "", "git", "tag", "--merged")
	return slices.Concat(untagged, strings.Fields(tags)), err
}

// checkOut puts the sources of a release below a folder, and builds it if the cache does not have it.
func checkOut(ctx context.Context, name, dir string) (*release, error) {
	remit, err := harness.BuildRelease(ctx, ".", name)
	if err != nil {
		return nil, err
	}
	kept := filepath.Dir(remit)
	r := &release{name: name, commit: filepath.Base(kept), sources: filepath.Join(dir, "sources"), remit: remit, protos: filepath.Join(kept, "protos.binpb")}
	if err := harness.Extract(ctx, ".", r.commit, r.sources); err != nil {
		return nil, err
	}
	if _, err := os.Stat(r.protos); err != nil {
		if _, err := buf(ctx, "build", r.sources, "-o", r.protos); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// buf runs the binary that BUF_PROGRAM names, if it exists. Otherwise it compiles buf, which takes minutes.
func buf(ctx context.Context, args ...string) (string, error) {
	if prebuilt, err := exec.LookPath(os.Getenv("BUF_PROGRAM")); err == nil {
		return harness.Exec(ctx, "", prebuilt, args...)
	}
	return harness.Go(ctx, "", append([]string{"tool", "-modfile=scripts/tools/buf/go.mod", "buf"}, args...)...)
}
