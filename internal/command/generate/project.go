package generate

import (
	"errors"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/deploy"
)

// runProject is the command without -f, which takes what its arguments omit from the project file.
func (o *options) runProject(cmd *cobra.Command, args []string) error {
	layout, err := deploy.ReadLayout(cmd, o.dir)
	if err != nil {
		return err
	}
	files, err := o.selectFiles(cmd, layout.Generate, args)
	if err != nil {
		return err
	}
	var differs error
	for _, file := range files {
		err := optionsOf(layout.Policies(), file, o.check).run(cmd, file.File)
		if errors.Is(err, cli.ErrDiffers) { // --check names all outdated files
			differs = err
		} else if err != nil {
			return err
		}
	}
	return differs
}

// selectFiles returns the file in the arguments, or else all listed ones. Flags override the listed options.
func (o *options) selectFiles(cmd *cobra.Command, listed []deploy.Generated, args []string) ([]deploy.Generated, error) {
	hasCamelCase, hasPackage := cmd.Flags().Changed("camel-case"), cmd.Flags().Changed("package")
	if len(args) == 0 {
		switch {
		case len(listed) == 0:
			return nil, cli.Usagef("FILE is required, unless %s lists files, as in generate: [{file: src/types.ts}]", deploy.ProjectFile)
		case hasCamelCase || hasPackage:
			return nil, cli.Usagef("--camel-case and --package need a FILE: name one, or set camel_case or package in %s", deploy.ProjectFile)
		}
		return listed, nil
	}
	file := deploy.Generated{File: args[0]}
	for _, entry := range listed {
		if isSamePath(entry.File, file.File) {
			file = entry
		}
	}
	if hasCamelCase {
		file.CamelCase = o.camelCase
	}
	if hasPackage {
		file.Package = o.packageName
	}
	return []deploy.Generated{file}, nil
}

// isSamePath compares names, because the file may not exist yet.
func isSamePath(a, b string) bool {
	a, errA := filepath.Abs(a)
	b, errB := filepath.Abs(b)
	return errA == nil && errB == nil && a == b
}

func optionsOf(policies []string, file deploy.Generated, check bool) *options {
	return &options{policies: policies, check: check, camelCase: file.CamelCase, packageName: file.Package}
}
