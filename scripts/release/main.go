// Release builds the files of a release into dist: make release runs it. Two runs for one commit make the
// same files, byte for byte.
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/script"
)

type part struct {
	name     string
	programs bool // it needs release.programs
	make     func(*release) error
}

func partName(p part) string { return p.name }

// parts are what a release consists of, in the order in which they are made. Each writes its files to
// release.dist.
var parts = []part{
	{"archives", true, makeArchives},
	{"packages", true, makeLinuxPackages},
	{"image", true, makeImage},
	{"sbom", true, makeSBOM},
	{"chart", false, makeChart},
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	flags := flag.NewFlagSet("release", flag.ExitOnError)
	version := flags.String("version", "", "version of everything, such as 0.1.0 (default: the tag of the commit, else Go's pseudo-version)")
	platforms := flags.String("platforms", strings.Join(allPlatforms, ","), "what to build for")
	binary := flags.String("binary", "", "pack this program, instead of building one (with one platform)")
	only := flags.String("only", "", "make only these parts: "+script.Names(parts, partName))
	dist := flags.String("dist", "", "folder for the files (default: dist in the repository)")
	_ = flags.Parse(args) // exits if it fails
	if flags.NArg() > 0 {
		return fmt.Errorf("unknown argument %q: release takes only flags", flags.Arg(0))
	}
	chosen, err := script.Choose("part", *only, parts, partName)
	if err != nil {
		return err
	}

	r, err := newRelease(*version, *dist)
	if err != nil {
		return err
	}
	started := time.Now()
	fmt.Printf("release: version %s, commit of %s\n", r.version, r.time.Format(time.RFC3339))
	if linkedWorktree(r.root) {
		fmt.Println("release: warning: Go finds no commit in a linked worktree of git: build what you publish in a clone")
	}
	if *only == "" {
		if err := r.removeOld(); err != nil {
			return err
		}
	}
	if err := r.makeCompletions(); err != nil {
		return err
	}
	for _, part := range chosen {
		if part.programs && r.programs == nil {
			if err := r.addPrograms(strings.Split(*platforms, ","), *binary); err != nil {
				return err
			}
		}
		if err := part.make(r); err != nil {
			return fmt.Errorf("%s: %w", part.name, err)
		}
		fmt.Printf("release: %s: done after %s\n", part.name, time.Since(started).Round(time.Second))
	}
	return r.writeSums()
}
