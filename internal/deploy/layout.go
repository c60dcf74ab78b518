package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/store"
)

// ProjectFile says where an application's files are, unless they follow the convention.
const ProjectFile = "remit.yaml"

const maxProjectFileBytes = 64 << 10

// noMapping is the value of the field mapping that says that there is none.
const noMapping = "none"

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
	DependsOn     []string    `yaml:"depends_on"`
	Generate      []Generated `yaml:"generate"`

	// Path is that of the project file, or empty if there is none.
	Path string `yaml:"-"`
	// HasSettings is whether the project file says more than that there is no mapping.
	HasSettings bool `yaml:"-"`
	// RulesOutMapping is whether the project file says that there is none, so that no file can be missing.
	RulesOutMapping bool `yaml:"-"`
	// Dependencies are the direct and indirect ones. Each follows its own, unless they form a cycle.
	Dependencies []Dependency `yaml:"-"`
}

// Generated is a file of remit generate, with that command's options.
type Generated struct {
	File      string `yaml:"file"`
	CamelCase bool   `yaml:"camel_case"`
	Package   string `yaml:"package"`
}

// A Generator is remit generate for one file. It reports whether that was current, and otherwise writes it unless it only checks.
type Generator func(cmd *cobra.Command, policies []string, file Generated, onlyChecks bool) (wasCurrent bool, err error)

// ReadLayout finds the files of the application in a directory.
func ReadLayout(cmd *cobra.Command, dir string) (*Layout, error) {
	l, _, err := WatchLayout(cmd, dir)
	return l, err
}

// WatchLayout is ReadLayout, and also returns the paths whose content, or absence, decides what it and ReadFiles return. It does so after an
// error too, which a change of one of them can end.
func WatchLayout(cmd *cobra.Command, dir string) (l *Layout, inputs []string, err error) {
	f := &finder{cmd: cmd}
	l, err = f.readApplication(dir)
	return l, f.inputs, err
}

func (f *finder) readApplication(dir string) (*Layout, error) {
	l, err := f.readTeam(dir)
	if err != nil {
		return nil, err
	}
	if l.RulesOutMapping {
		l.Mapping = ""
	} else if l.Mapping, err = f.find(dir, l.Mapping, mappingKind); err != nil {
		return nil, err
	}
	l.MappingSchema = cmp.Or(l.MappingSchema, store.DefaultSchema)
	for i := range l.Generate {
		l.Generate[i].File = within(dir, l.Generate[i].File)
	}
	l.Dependencies, err = f.dependenciesOf(l)
	return l, err
}

// readTeam completes only what other teams need of a layout.
func (f *finder) readTeam(dir string) (*Layout, error) {
	if err := f.requireDirectory(dir); err != nil {
		return nil, err
	}
	l, err := f.readProjectFile(dir)
	if err != nil {
		return nil, err
	}
	if l.Policy, err = f.find(dir, l.Policy, policyKind); err != nil {
		return nil, err
	}
	if l.Policy == "" {
		return nil, &cli.Failure{
			Message: "there is no policy.yaml in " + cli.Name(dir) + ", nor in its directory remit",
			Hint:    "run this in the application's directory, or name the file in " + ProjectFile + ", as in policy: authz/rules.yaml",
		}
	}
	l.Deployment = cmp.Or(l.Deployment, fsm.DefaultDeployment)
	for i, path := range l.DependsOn {
		l.DependsOn[i] = within(dir, path)
	}
	return l, nil
}

func (f *finder) readProjectFile(dir string) (*Layout, error) {
	path, err := f.find(dir, "", projectKind)
	if err != nil || path == "" {
		return new(Layout), err
	}
	text, err := cli.ReadTextFile(f.cmd, path, maxProjectFileBytes)
	if err != nil {
		return nil, err
	}
	l := &Layout{Path: path}
	return l, inFile(path, l.parse(text))
}

func (l *Layout) parse(text string) error {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil || document.IsZero() {
		return err
	}
	if err := yaml.Load([]byte(text), l, yaml.WithKnownFields()); err != nil {
		return fmt.Errorf("%s\nexpected the fields deployment, policy, mapping and mapping_schema, and the lists depends_on and generate, "+
			"as in depends_on: [../platform] and generate: [{file: src/types.ts}]", goType.ReplaceAllString(err.Error(), ""))
	}
	fields := document.Content[0].Content
	if err := requireValues(fields); err != nil {
		return err
	}
	l.RulesOutMapping = l.Mapping == noMapping
	onlyRulesOutMapping := l.RulesOutMapping && len(fields) == 2
	l.HasSettings = len(fields) > 0 && !onlyRulesOutMapping
	if err := fsm.ValidateDeploymentName(cmp.Or(l.Deployment, fsm.DefaultDeployment)); err != nil {
		return err
	}
	for _, g := range l.Generate {
		if g.File == "" {
			return errors.New("each entry under generate needs the field file")
		}
	}
	return store.ValidateSchema(l.MappingSchema)
}

// requireValues takes keys and values in turn. An empty value, as a template leaves it, must not select the default.
func requireValues(fields []*yaml.Node) error {
	isEmpty := func(n *yaml.Node) bool {
		return n.Kind == yaml.ScalarNode && (n.Value == "" || n.ShortTag() == "!!null")
	}
	for field := range slices.Chunk(fields, 2) {
		key, value := field[0], field[1]
		switch {
		case key.Value == "generate":
		case key.Value == "mapping" && isEmpty(value):
			return fmt.Errorf("line %d: mapping has no value: name the file, or write mapping: %s", key.Line, noMapping)
		case isEmpty(value):
			return fmt.Errorf("line %d: %s has no value: add one, or remove the field", key.Line, key.Value)
		case slices.ContainsFunc(value.Content, isEmpty):
			return fmt.Errorf("line %d: %s has an empty entry: add a path, or remove the entry", key.Line, key.Value)
		}
	}
	return nil
}

// Policies returns the path of the policy, and then those of its dependencies.
func (l *Layout) Policies() []string {
	return append([]string{l.Policy}, cli.Map(l.Dependencies, func(d Dependency) string { return d.Policy })...)
}

// ReadPolicy reads the policy with its dependencies.
func (l *Layout) ReadPolicy(cmd *cobra.Command) (*policy.Policy, error) {
	return policy.ReadPolicy(cmd, l.Policy, l.Policies()[1:]...)
}
