// Package mutant builds remit with mistakes that are made on purpose, to show that a test notices them. The tree and the modules
// stay as they are: the compiler is given other files for the tree's, and copies of the modules.
package mutant

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// An Edit replaces a text that stands once in a source file. Without an old text, it adds the file.
type Edit struct {
	Module   string // that the tree uses; "" for the tree itself
	File     string // from the root of the tree or the module, or absolute
	Old, New string
}

// Flags writes the edited files below dir, and returns the flags with which go build and go test take them. root is the tree.
func Flags(ctx context.Context, root, dir string, edits ...Edit) ([]string, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	copies := &modules{root: root, dir: dir}
	replace := map[string]string{}
	for _, e := range edits {
		var from, to string
		if e.Module != "" {
			folder, err := copies.folder(ctx, e.Module)
			if err != nil {
				return nil, err
			}
			from = filepath.Join(folder, e.File)
			to = from
		} else if from = e.in(root); replace[from] != "" {
			from, to = replace[from], replace[from]
		} else {
			to = filepath.Join(dir, fmt.Sprintf("%d-%s", len(replace), filepath.Base(from)))
			replace[from] = to
		}
		text, err := e.apply(from)
		if err == nil {
			err = os.WriteFile(to, []byte(text), 0o600)
		}
		if err != nil {
			return nil, err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return nil, err
	}
	flags := []string{"-overlay", filepath.Join(dir, "overlay.json")}
	if copies.file != "" {
		flags = append(flags, "-modfile", copies.file)
	}
	return flags, os.WriteFile(flags[1], overlay, 0o600)
}

// Build builds the program remit with edits.
func Build(ctx context.Context, root, program string, edits ...Edit) error {
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	flags, err := Flags(ctx, root, dir, edits...)
	if err == nil {
		_, err = harness.Go(ctx, root, append(append([]string{"build", "-buildvcs=false", "-o", program}, flags...), "./cmd/remit")...)
	}
	return err
}

// Fit finds an edit of the tree that has not followed the code, without a build.
func Fit(root string, edits ...Edit) error {
	for _, e := range edits {
		if e.Module == "" {
			if _, err := e.apply(e.in(root)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e Edit) in(root string) string {
	if filepath.IsAbs(e.File) {
		return e.File
	}
	return filepath.Join(root, e.File)
}

// apply returns the text of a file with the edit.
func (e Edit) apply(path string) (string, error) {
	if e.Old == "" {
		return e.New, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	if n := strings.Count(string(text), e.Old); n != 1 {
		return "", fmt.Errorf("%s has %q %d times: the edit has to follow the code", e.File, e.Old, n)
	}
	return strings.Replace(string(text), e.Old, e.New, 1), nil
}

// modules are copies of modules, since the compiler takes no other files for those in its cache.
type modules struct {
	root, dir string
	file      string // the go.mod that names the copies; "" while there is none
}

// folder returns where the copy of a module is.
func (m *modules) folder(ctx context.Context, module string) (string, error) {
	to := filepath.Join(m.dir, "modules", module)
	if _, err := os.Stat(to); err == nil {
		return to, nil
	}
	from, err := harness.Go(ctx, m.root, "list", "-m", "-f", "{{.Dir}}", module)
	if err != nil {
		return "", err
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return "", err
	}
	if m.file == "" {
		m.file = filepath.Join(m.dir, "mutant.mod")
		for _, kind := range []string{".mod", ".sum"} {
			text, err := os.ReadFile(filepath.Join(m.root, "go"+kind))
			if err == nil {
				err = os.WriteFile(filepath.Join(m.dir, "mutant"+kind), text, 0o600)
			}
			if err != nil {
				return "", err
			}
		}
	}
	_, err = harness.Go(ctx, m.root, "mod", "edit", "-replace", module+"="+to, m.file)
	return to, err
}

// Goroot returns the folder by which edits name the files of Go itself. A toolchain that Go has downloaded lies among the modules,
// where no file can be replaced. So from then on, this process calls it by a link.
func Goroot(ctx context.Context, root string) (string, error) {
	text, err := harness.Go(ctx, root, "env", "GOROOT", "GOMODCACHE")
	goroot, cache, _ := strings.Cut(text, "\n")
	if err != nil || !strings.HasPrefix(goroot, cache+string(filepath.Separator)) {
		return goroot, err
	}
	link, err := filepath.Abs(filepath.Join(root, "bin", filepath.Base(goroot)))
	if err == nil {
		err = os.MkdirAll(filepath.Dir(link), 0o755)
	}
	if err == nil {
		err = os.Symlink(goroot, link)
	}
	if err != nil && !errors.Is(err, os.ErrExist) {
		return "", err
	}
	return link, errors.Join(os.Setenv("GOROOT", link), os.Setenv("GO", filepath.Join(link, "bin", "go")), os.Setenv("GOTOOLCHAIN", "local"))
}
