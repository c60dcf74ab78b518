// Package deploy makes a cluster and a database match an application's policy file and mapping. DESIGN.md has the order of its steps.
package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/store"
)

// ProjectFile says where an application's files are, unless they follow the convention.
const ProjectFile = "remit.yaml"

const maxProjectFileBytes = 64 << 10

// DefaultDeployment is the name of a deployment whose project file gives none.
const DefaultDeployment = "default"

var deploymentName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,62}$`)

// goType is how the YAML library names the target of a value.
var goType = regexp.MustCompile(` (in type|into) (\[\])?deploy\.\w+`)

// A Layout is the content of the project file, completed by convention. Its paths start with the application's directory.
type Layout struct {
	// Deployment is the name under which the project records what these files declare.
	Deployment string `yaml:"deployment"`
	Policy     string `yaml:"policy"`
	// Mapping is empty for an application without one.
	Mapping       string      `yaml:"mapping"`
	MappingSchema string      `yaml:"mapping_schema"`
	Generate      []Generated `yaml:"generate"`
}

// Generated is a file of remit generate, with that command's options.
type Generated struct {
	File      string `yaml:"file"`
	CamelCase bool   `yaml:"camel_case"`
	Package   string `yaml:"package"`
}

// A Generator is remit generate for one file. It reports whether that was current, and otherwise writes it unless it only checks.
type Generator func(cmd *cobra.Command, policy string, file Generated, onlyChecks bool) (wasCurrent bool, err error)

// ReadLayout finds the files of the application in a directory.
func ReadLayout(cmd *cobra.Command, dir string) (*Layout, error) {
	l := new(Layout)
	path := filepath.Join(dir, ProjectFile)
	if exists(path) {
		text, err := cli.ReadTextFile(cmd, path, maxProjectFileBytes)
		if err != nil {
			return nil, err
		}
		if err := l.parse(text); err != nil {
			return nil, inFile(path, err)
		}
	}
	var err error
	if l.Policy, err = find(dir, l.Policy, "policy"); err != nil {
		return nil, err
	}
	if l.Mapping, err = find(dir, l.Mapping, "mapping"); err != nil {
		return nil, err
	}
	if l.Policy == "" {
		return nil, &cli.Failure{
			Message: "there is no policy.yaml in " + cli.Name(dir) + ", nor in its directory remit",
			Hint:    "run this in the application's directory, or name the file in " + ProjectFile + ", as in policy: authz/rules.yaml",
		}
	}
	l.Deployment = cmp.Or(l.Deployment, DefaultDeployment)
	l.MappingSchema = cmp.Or(l.MappingSchema, store.DefaultSchema)
	for i := range l.Generate {
		l.Generate[i].File = within(dir, l.Generate[i].File)
	}
	return l, nil
}

func (l *Layout) parse(text string) error {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil || document.IsZero() {
		return err
	}
	if err := yaml.Load([]byte(text), l, yaml.WithKnownFields()); err != nil {
		return fmt.Errorf("%s\nexpected the fields deployment, policy, mapping, mapping_schema and generate, as in generate: [{file: src/types.ts}]",
			goType.ReplaceAllString(err.Error(), ""))
	}
	if l.Deployment != "" && !deploymentName.MatchString(l.Deployment) {
		return fmt.Errorf("invalid deployment %q: expected 1 to 63 lowercase letters, digits, - and _, starting with a letter or digit", l.Deployment)
	}
	for _, g := range l.Generate {
		if g.File == "" {
			return errors.New("each entry under generate needs the field file")
		}
	}
	return store.ValidateSchema(l.MappingSchema)
}

// exists is also true of a file that cannot be read, which must not pass for a missing one.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func within(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// conventionalPaths returns where the policy or the mapping can be without a project file.
func conventionalPaths(dir, kind string) (all []string) {
	for _, subdirectory := range []string{".", "remit"} {
		if info, err := os.Stat(filepath.Join(dir, subdirectory)); err == nil && info.IsDir() {
			all = append(all, filepath.Join(dir, subdirectory, kind+".yaml"), filepath.Join(dir, subdirectory, kind+".yml"))
		}
	}
	return all
}

// find returns nothing if there is no such file.
func find(dir, named, kind string) (found string, _ error) {
	if named != "" {
		return within(dir, named), nil
	}
	for _, path := range conventionalPaths(dir, kind) {
		if !exists(path) {
			continue
		}
		if found != "" {
			return "", &cli.Failure{
				Message: fmt.Sprintf("both %s and %s could be the %s", cli.Name(found), cli.Name(path), kind),
				Hint:    fmt.Sprintf("delete one, or name it in %s, as in %s: %[2]s.yaml", ProjectFile, kind),
			}
		}
		found = path
	}
	return found, nil
}

// Inputs returns the paths whose content, or absence, decides what ReadFiles returns. The layout can be nil.
func Inputs(dir string, l *Layout) []string {
	all := append(conventionalPaths(dir, "policy"), conventionalPaths(dir, "mapping")...)
	all = append(all, filepath.Join(dir, ProjectFile))
	if l != nil {
		all = append(all, l.Policy, l.Mapping)
	}
	return all
}

// inFile lists the errors of a file.
func inFile(path string, err error) error {
	if err == nil {
		return nil
	}
	message := "cannot use " + cli.Name(path) + ":"
	for line := range strings.SplitSeq(err.Error(), "\n") {
		message += "\n  " + cli.Printable(line)
	}
	return &cli.Failure{Message: message, Cause: err}
}

// Files are an application's, as far as they are valid without a node or a database.
type Files struct {
	Layout
	Policy *policy.Policy
	// mappingText is parsed for each plan, because binding a mapping changes it.
	mappingText string
}

// ReadFiles prints the errors of the policy, and returns those of the mapping.
func ReadFiles(cmd *cobra.Command, l *Layout) (*Files, error) {
	file, err := policy.ReadPolicy(cmd, l.Policy)
	if err != nil {
		return nil, err
	}
	if err := file.Validate(cmd); err != nil {
		return nil, err
	}
	f := &Files{Layout: *l, Policy: file}
	if !f.HasMapping() {
		return f, nil
	}
	if f.mappingText, err = cli.ReadTextFile(cmd, l.Mapping, mapping.MaxFileBytes); err != nil {
		return nil, err
	}
	m, err := f.ParseMapping()
	if err != nil {
		return nil, err
	}
	if m.Project != "" && file.Project() != "" && m.Project != file.Project() {
		return nil, inFile(l.Mapping, fmt.Errorf("it is for project %q, but the policy is for %q", m.Project, file.Project()))
	}
	return f, inFile(l.Mapping, m.CheckPolicies([]*policy.Policy{file}))
}

// HasMapping reports whether the application has one.
func (f *Files) HasMapping() bool { return f.Mapping != "" }

// ParseMapping returns a new one each time.
func (f *Files) ParseMapping() (*mapping.Mapping, error) {
	m, err := mapping.Parse(f.mappingText)
	return m, inFile(f.Mapping, err)
}

// HasSameMapping reports whether the two would install the same.
func (f *Files) HasSameMapping(other *Files) bool {
	return f.mappingText == other.mappingText && f.MappingSchema == other.MappingSchema
}

// Project returns the one that either file names, or nothing.
func (f *Files) Project() string {
	if m, err := f.ParseMapping(); f.HasMapping() && err == nil && m.Project != "" {
		return m.Project
	}
	return f.Policy.Project()
}
