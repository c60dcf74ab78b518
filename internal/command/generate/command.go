// Package generate has remit generate, which writes typed code for the resource types of a policy file. The code only declares them: the
// logic is in the SDKs.
package generate

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/deploy"
	"github.com/remit-io/remit/internal/policy"
)

type options struct {
	policies    []string
	check       bool
	camelCase   bool
	packageName string
	dir         string
}

// NewCommand returns remit generate.
func NewCommand() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:        "generate [FILE]",
		SuggestFor: []string{"codegen"},
		Short:      "Write typed code for the resource types in a policy file, offline",
		Long: `Writes a file with the resource types of a policy file, for the SDK of the language that the file's
extension selects: .ts, .py, .go or .java. Your application passes its rows to these types for checks
and list filters. A misspelt permission or a missing column is then a compile error. The file also has
the names of the roles.

Without -f, the command finds the policy as remit dev does: in remit.yaml in --dir, or
else as policy.yaml. It then writes every file that remit.yaml lists under generate, or only FILE, with
the options listed there. With -f, FILE is required and remit.yaml is not read.

The code also has the types and roles of the policies under depends_on in remit.yaml, or of each -f.

It needs no node or API key, and never replaces a file that it did not generate.

The exit code is 0 on success, 1 if --check finds that a file is not current, and 2 on an error.`,
		Example: `  remit generate
  remit generate -f policy.yaml src/resource-types.ts --camel-case
  remit generate -f policy.yaml app/resource_types.py
  remit generate -f policy.yaml src/main/java/com/example/Types.java
  remit generate -f policy.yaml internal/authz/types.go --check`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && len(o.policies) == 0 {
				return nil
			}
			return cli.ExactArgs("FILE")(cmd, args)
		},
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return []string{"ts", "py", "go", "java"}, cobra.ShellCompDirectiveFilterFileExt
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(o.policies) > 0 && cmd.Flags().Changed("dir") {
				return cli.Usagef("--dir cannot be combined with -f, which does not read remit.yaml")
			}
			if len(o.policies) > 0 {
				return o.run(cmd, args[0])
			}
			return o.runProject(cmd, args)
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVarP(&o.policies, "file", "f", nil, "policy `file`, or - for standard input (repeat it for the files to which it refers)")
	cli.MarkFiles(flags, "file")
	flags.StringVar(&o.dir, "dir", ".", "`directory` that contains remit.yaml or policy.yaml; not with -f")
	cli.MarkDirectory(cmd, "dir")
	flags.BoolVar(&o.check, "check", false, "write nothing, and fail unless the files are current")
	flags.BoolVar(&o.camelCase, "camel-case", false, "TypeScript: name the column team_id as teamId, in rows and in list filters")
	flags.StringVar(&o.packageName, "package", "", "Go, Java: the package `name` (default: from the directory's path or, in Go, its other files)")
	return cmd
}

func (o *options) run(cmd *cobra.Command, path string) error {
	types, wasCurrent, err := o.update(cmd, path)
	switch {
	case err != nil:
		return err
	case wasCurrent:
		return cli.Printf(cmd, "%s is current\n", cli.Name(path))
	case o.check:
		cmd.PrintErrf("%s is not current: run this command without --check\n", cli.Name(path))
		return cli.ErrDiffers
	}
	return cli.Printf(cmd, "wrote %s with %s\n", cli.Name(path), cli.Count(types, "type"))
}

// File is the command for a file that a project file lists. It reports whether that was current, and otherwise writes it unless it only checks.
func File(cmd *cobra.Command, policies []string, file deploy.Generated, onlyChecks bool) (wasCurrent bool, err error) {
	_, wasCurrent, err = optionsOf(policies, file, onlyChecks).update(cmd, file.File)
	return wasCurrent, err
}

func (o *options) update(cmd *cobra.Command, path string) (types int, wasCurrent bool, _ error) {
	render, err := o.renderer(path)
	if err != nil {
		return 0, false, err
	}
	schema, roles, err := policy.ReadTypes(cmd, o.policies...)
	if err != nil {
		return 0, false, err
	}
	if schema == nil {
		return 0, false, &cli.Failure{Message: "the policy declares no resource types", Hint: `add a section such as: types: {doc: "/doc/{id:int}"}`}
	}
	text, err := render(schema, roles)
	if err != nil {
		return 0, false, err
	}
	text += renderRoles(filepath.Ext(path), roles, text)
	file, err := readOutput(path)
	if err != nil {
		return 0, false, err
	}
	wasCurrent = file.has(text)
	if wasCurrent || o.check {
		return len(schema.Types()), wasCurrent, nil
	}
	if err := file.replace(text); err != nil {
		return 0, false, fmt.Errorf("cannot write %s: %w", cli.Name(path), err)
	}
	return len(schema.Types()), false, nil
}

// renderer chooses the language.
func (o *options) renderer(path string) (func(s *fsm.Schema, roles []string) (string, error), error) {
	extension := filepath.Ext(path)
	isTypeScript := extension == ".ts" || extension == ".mts" || extension == ".cts"
	hasPackage := extension == ".go" || extension == ".java"
	switch {
	case !isTypeScript && extension != ".py" && !hasPackage:
		return nil, cli.Usagef("cannot tell the language of %s: use a name that ends in .ts, .py, .go or .java", cli.Name(path))
	case o.camelCase && !isTypeScript:
		return nil, cli.Usagef("--camel-case is only for TypeScript: omit it")
	case o.packageName != "" && !hasPackage:
		return nil, cli.Usagef("--package is only for Go and Java: omit it")
	case isTypeScript:
		return func(s *fsm.Schema, _ []string) (string, error) { return renderTypeScript(s, o.camelCase) }, nil
	case extension == ".py":
		return func(s *fsm.Schema, _ []string) (string, error) { return renderPython(s) }, nil
	case extension == ".java":
		name, class, err := javaNamesOf(path, o.packageName)
		return func(s *fsm.Schema, roles []string) (string, error) { return renderJava(s, roles, name, class) }, err
	}
	name, err := goPackageOf(path, o.packageName)
	return func(s *fsm.Schema, _ []string) (string, error) { return renderGo(s, name) }, err
}
