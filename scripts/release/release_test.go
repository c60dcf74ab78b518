package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const testVersion = "0.1.0-test"

// testPlatform is what a container on this machine runs.
var testPlatform = "linux/" + runtime.GOARCH

// built is the release of this working tree for one platform, made once for all tests.
var built = sync.OnceValues(func() (string, error) {
	dist := filepath.Join(testFolder, "dist")
	return dist, run([]string{"-version", testVersion, "-platforms", testPlatform, "-dist", dist})
})

var testFolder string

func TestMain(m *testing.M) {
	var err error
	if testFolder, err = os.MkdirTemp("", "remit-release-"); err != nil {
		panic(err)
	}
	code := m.Run()
	os.RemoveAll(testFolder)
	os.Exit(code)
}

func build(t *testing.T) (dist string) {
	t.Helper()
	dist, err := built()
	if err != nil {
		t.Fatal(err)
	}
	return dist
}

// Another clone of the same commit, in another folder, makes the same files.
func TestReproducible(t *testing.T) {
	if linkedWorktree("../..") {
		t.Skip("Go finds no commit in a linked worktree of git: run this in a clone")
	}
	changes, err := git("../..", "status", "--porcelain")
	if err != nil {
		t.Fatal(err)
	}
	if changes != "" {
		t.Skipf("a clone would lack these changes, so commit them first:\n%s", changes)
	}
	first := build(t)
	clone := filepath.Join(t.TempDir(), "another", "path")
	command(t, "git", "clone", "-q", "--no-hardlinks", "../..", clone)
	second := t.TempDir()
	command(t, "go", "-C", filepath.Join(clone, "scripts", "release"), "run", ".", "-version", testVersion, "-platforms", testPlatform, "-dist", second)
	if a, b := read(t, first, sumsFile), read(t, second, sumsFile); a != b {
		t.Errorf("two clones make different files:\n%s\n%s", a, b)
	}
}

func TestArchive(t *testing.T) {
	dist := build(t)
	name := "remit_" + testVersion + "_linux_" + runtime.GOARCH
	folder := t.TempDir()
	command(t, "tar", "-xzf", filepath.Join(dist, name+".tar.gz"), "-C", folder)
	remit := filepath.Join(folder, name, "remit")
	if got := command(t, remit, "--version"); got != "remit version "+testVersion+"\n" {
		t.Errorf("the program says %q", got)
	}
	for shell, file := range map[string]string{"bash": "remit.bash", "zsh": "_remit", "fish": "remit.fish"} {
		if read(t, folder, name, "completions", file) != command(t, remit, "completion", shell) {
			t.Errorf("completions/%s is not what remit completion %s prints", file, shell)
		}
	}
	if !strings.Contains(read(t, folder, name, "LICENSE"), "Apache License") {
		t.Error("the licence is missing")
	}
	sums := exec.Command("sha256sum", "--check", "--strict", "--quiet", sumsFile)
	sums.Dir = dist
	if output, err := sums.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

func TestVersionOfCommit(t *testing.T) {
	folder := t.TempDir()
	commit := func() string {
		command(t, "git", "-C", folder, "-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-q", "--allow-empty", "-m", "a")
		return command(t, "git", "-C", folder, "rev-parse", "--short=12", "HEAD")[:12]
	}
	version := func() string {
		at, err := commitTime(folder)
		if err != nil {
			t.Fatal(err)
		}
		version, err := versionOfCommit(folder, at)
		if err != nil {
			t.Fatal(err)
		}
		return version
	}
	t.Setenv("GIT_COMMITTER_DATE", "2026-12-01T10:00:00Z")
	t.Setenv("SOURCE_DATE_EPOCH", "")
	command(t, "git", "init", "-q", folder)
	if id := commit(); version() != "0.0.0-20261201100000-"+id {
		t.Errorf("without tags: %s", version())
	}
	command(t, "git", "-C", folder, "tag", "v0.9.0")
	command(t, "git", "-C", folder, "tag", "v0.10.0")
	if version() != "0.10.0" {
		t.Errorf("with tags: %s", version())
	}
	if id := commit(); version() != "0.10.1-0.20261201100000-"+id {
		t.Errorf("after a tag: %s", version())
	}
}

func TestWrongFlags(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"-version 1.x", `version "1.x": use three numbers`},
		{"-platforms plan9/386", `"plan9/386" is none: use some of linux/amd64`},
		{"-binary remit", "say which, such as -platforms linux/amd64"},
		{"-only archive", `there is no part "archive": use some of archives`},
		{"archives", `unknown argument "archives"`},
	} {
		err := run(append([]string{"-dist", t.TempDir()}, strings.Fields(c.args)...))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.args, err, c.want)
		}
	}
}

// command runs a program and returns what it prints.
func command(t *testing.T, name string, args ...string) string {
	t.Helper()
	output, err := harness.Run(exec.Command(name, args...))
	if err != nil {
		t.Fatal(err)
	}
	return output
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
