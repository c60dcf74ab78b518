package main

import (
	"context"
	"os"
	"path/filepath"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// mixedTrees are two source trees with the release's tests. Each has the SDKs of one version, and bin/remit of the other.
type mixedTrees struct {
	releasedSDKs string
	currentSDKs  string
}

// testDirs have the SDKs' tests, and what those need.
var testDirs = []string{
	databaseTests, "scripts/framework", "clients/testdata", "clients/remit-python/tests", "clients/remit-typescript/test", javaSDK + "/tests/src",
}

// mixedTrees creates the trees on first use, so that parts share what they compile there.
func (c *comparison) mixedTrees(ctx context.Context) (*mixedTrees, error) {
	if c.mixed != nil {
		return c.mixed, nil
	}
	if _, err := harness.Exec(ctx, "", "make", "compat-tools"); err != nil {
		return nil, err
	}
	trees := &mixedTrees{releasedSDKs: filepath.Join(c.dir, "released-sdks"), currentSDKs: filepath.Join(c.dir, "current-sdks")}
	if err := harness.Extract(ctx, ".", c.commit, trees.releasedSDKs); err != nil {
		return nil, err
	}
	if err := c.accepted.patch(trees.releasedSDKs); err != nil {
		return nil, err
	}
	if err := copySources(ctx, ".", trees.currentSDKs); err != nil {
		return nil, err
	}
	for _, dir := range testDirs {
		target := filepath.Join(trees.currentSDKs, dir)
		if err := os.RemoveAll(target); err != nil {
			return nil, err
		}
		if err := harness.Extract(ctx, ".", c.commit+":"+dir, target); err != nil {
			return nil, err
		}
		if err := c.accepted.adapt(trees.currentSDKs, dir); err != nil {
			return nil, err
		}
	}
	if err := linkTools(trees.releasedSDKs, c.today); err != nil {
		return nil, err
	}
	if err := linkTools(trees.currentSDKs, c.remit); err != nil {
		return nil, err
	}
	c.mixed = trees
	return trees, nil
}

// copySources copies the files of a directory that Git does not ignore.
func copySources(ctx context.Context, from, to string) error {
	const copying = `mkdir -p "$0" && git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -T - -c | tar -x -C "$0"`
	_, err := harness.Exec(ctx, from, "sh", "-c", copying, to)
	return err
}

// linkTools gives a source tree a binary, and the libraries that make compat-tools has installed.
func linkTools(sources, binary string) error {
	for _, libraries := range []string{"clients/remit-python/.venv", "clients/remit-typescript/node_modules"} {
		installed, err := filepath.Abs(libraries)
		if err != nil {
			return err
		}
		if err := os.Symlink(installed, filepath.Join(sources, libraries)); err != nil {
			return err
		}
	}
	if err := os.Mkdir(filepath.Join(sources, "bin"), 0o755); err != nil {
		return err
	}
	return os.Symlink(binary, filepath.Join(sources, "bin/remit"))
}
