package deploy

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
)

// A finder looks for the files of an application and of its dependencies.
type finder struct {
	cmd *cobra.Command
	// inputs are the files that it has found or missed.
	inputs []string
}

// A fileKind is a file that has a conventional name.
type fileKind struct {
	stem, noun string
	// nearMiss matches the names that were probably meant to be the conventional one.
	nearMiss *regexp.Regexp
	// escape continues the hint about such a name.
	escape string
}

func newFileKind(stem, noun, escape string) fileKind {
	return fileKind{stem, noun, regexp.MustCompile(`(?i)^\.?` + stem + `s?(\.ya?ml)+(\.txt)?$`), escape}
}

var (
	projectKind = newFileKind("remit", "project file", "or create that file, which can be empty")
	policyKind  = newFileKind("policy", "policy", "or name the policy in "+ProjectFile)
	mappingKind = newFileKind("mapping", "mapping", "or name the mapping in "+ProjectFile+", which can also say mapping: "+noMapping)
)

// subdirectory can have the policy and the mapping.
const subdirectory = "remit"

// exists is also true of a file that cannot be read, which must not pass for a missing one.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func within(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

func (f *finder) requireDirectory(dir string) error {
	f.inputs = append(f.inputs, filepath.Join(dir, ProjectFile))
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &cli.Failure{Message: "there is no directory " + cli.Name(dir), Cause: err}
	case err != nil:
		return err
	case !info.IsDir():
		return &cli.Failure{Message: cli.Name(dir) + " is not a directory", Hint: "name the directory that has " + ProjectFile + " or policy.yaml"}
	}
	return nil
}

// find returns the named file, or else the conventional one. It returns nothing if there is no such file, nor anything like it.
func (f *finder) find(dir, named string, kind fileKind) (found string, _ error) {
	if named != "" {
		f.inputs = append(f.inputs, within(dir, named))
		return within(dir, named), nil
	}
	below := filepath.Join(dir, subdirectory)
	directories := []string{dir, below}
	if kind == projectKind {
		directories = directories[:1]
	}
	var candidates []string
	for _, directory := range directories {
		for _, extension := range []string{".yaml", ".yml"} {
			path := filepath.Join(directory, kind.stem+extension)
			f.inputs = append(f.inputs, path)
			if isDirectory(directory) && exists(path) {
				candidates = append(candidates, path)
			}
		}
	}
	switch len(candidates) {
	case 0:
		return "", f.requireNoNearMiss(dir, kind)
	case 1:
		return candidates[0], nil
	}
	hint := fmt.Sprintf("delete one, or name it in %s, as in %s: %[2]s.yaml", ProjectFile, kind.stem)
	if kind == projectKind {
		hint = "delete one"
	}
	return "", &cli.Failure{
		Message: fmt.Sprintf("both %s and %s could be the %s", cli.Name(candidates[0]), cli.Name(candidates[1]), kind.noun),
		Hint:    hint,
	}
}

// requireNoNearMiss fails if a file that was not found is probably there under another name, or behind a broken link.
func (f *finder) requireNoNearMiss(dir string, kind fileKind) error {
	below := filepath.Join(dir, subdirectory)
	if _, err := os.Stat(below); err != nil && exists(below) && kind != projectKind {
		return &cli.Failure{
			Message: fmt.Sprintf("cannot look for the %s: %v", kind.noun, err),
			Hint:    "repair or delete " + cli.Name(below) + ", " + kind.escape,
		}
	}
	for _, directory := range []string{dir, below} {
		entries, _ := os.ReadDir(directory) // one that can only be entered has no near miss that anybody could see
		for _, entry := range entries {
			if entry.IsDir() || !kind.nearMiss.MatchString(entry.Name()) {
				continue
			}
			path := filepath.Join(directory, entry.Name())
			f.inputs = append(f.inputs, path)
			return &cli.Failure{
				Message: fmt.Sprintf("%s looks like the %s, but would be ignored", cli.Name(path), kind.noun),
				Hint:    fmt.Sprintf("rename it to %s, %s", cli.Name(filepath.Join(dir, kind.stem+".yaml")), kind.escape),
			}
		}
	}
	return nil
}
