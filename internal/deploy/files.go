// Package deploy makes a cluster and a database match an application's policy file and mapping. DESIGN.md has the order of its steps.
package deploy

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/policy"
)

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
	// Misfit says why the mapping does not fit the policy and its dependencies. Other deployments can make up for that, so the plan decides.
	Misfit error
	// mappingText is parsed for each plan, because binding a mapping changes it.
	mappingText string
}

// ReadFiles prints the errors of the policy, and returns those of the mapping. It also runs the tests that need no project.
func ReadFiles(cmd *cobra.Command, l *Layout) (*Files, error) {
	file, err := l.ReadPolicy(cmd)
	if err != nil {
		return nil, err
	}
	if err := file.Validate(cmd); err != nil {
		return nil, err
	}
	f := &Files{Layout: *l, Policy: file}
	if f.HasMapping() {
		if err := f.readMapping(cmd); err != nil {
			return nil, err
		}
	}
	return f, file.TestBeforeShipping(cmd)
}

func (f *Files) readMapping(cmd *cobra.Command) (err error) {
	if f.mappingText, err = cli.ReadTextFile(cmd, f.Mapping, mapping.MaxFileBytes); err != nil {
		return err
	}
	m, err := f.ParseMapping()
	if err != nil {
		return err
	}
	if project := f.Policy.Project(); m.Project != "" && project != "" && m.Project != project {
		return inFile(f.Mapping, fmt.Errorf("it is for project %q, but the policy is for %q", m.Project, project))
	}
	f.Misfit = inFile(f.Mapping, m.CheckPolicies(f.Policy.WithDependencies()))
	if isOneOfSeveral := f.Deployment != fsm.DefaultDeployment; isOneOfSeveral {
		f.Misfit = cli.SetHint(f.Misfit, policy.DependencyHint)
	}
	return nil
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
