package policy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A fileSet is the policy files of one project that a command has, such as a team's and those on which it depends. They can refer to each
// other in any direction, and to what only the project has. All of them have the same schema, with the types of all.
type fileSet struct {
	files []*file
	// openTypes is set if the types refer to one that no file declares. The files then have no schema.
	openTypes *fileMistakes
	// whole is the model of all files as of madeAt, once something has needed it.
	whole  *model
	madeAt time.Time
}

// A fileMistakes has mistakes together with their file.
type fileMistakes struct {
	path  string
	wrong mistakes
}

// readSet prints the errors in the files.
func readSet(cmd *cobra.Command, paths []string) (*fileSet, error) {
	s := new(fileSet)
	for _, path := range paths {
		f, err := parseWith(cmd, path, readPart)
		if err != nil {
			return nil, err
		}
		s.files = append(s.files, f)
	}
	if err := s.requireOneProject(); err != nil {
		return nil, err
	}
	return s, s.combineTypes(cmd)
}

func (s *fileSet) requireOneProject() error {
	var first *file
	for _, f := range s.files {
		switch {
		case f.project.text == "":
		case first == nil:
			first = f
		case f.project.text != first.project.text:
			return &cli.Failure{
				Message: fmt.Sprintf("%s is for project %s, but %s is for %s",
					cli.Name(first.path), cli.Name(first.project.text), cli.Name(f.path), cli.Name(f.project.text)),
				Hint: "files can refer to each other only within one project",
			}
		}
	}
	return nil
}

// definitions returns where the file defines each permission, role and group.
func (f *file) definitions() map[planner.Record]place {
	all := map[planner.Record]place{}
	for _, p := range f.permissions {
		all[planner.Record{Kind: planner.Permission, Name: p.text}] = p.at
	}
	for _, r := range f.roles {
		all[planner.Record{Kind: planner.Role, Name: r.text}] = r.at
	}
	for _, g := range f.groups {
		all[planner.Record{Kind: planner.Group, Name: g.text}] = g.at
	}
	return all
}

const definedTwice = "%s %s is also defined in %s: keep it in one file, to which the other can refer"

// requireDistinct fails if two files define the same permission, role or group.
func (s *fileSet) requireDistinct(cmd *cobra.Command) error {
	if len(s.files) == 1 {
		return nil
	}
	definitions := mapped(s.files, (*file).definitions)
	for i, f := range s.files {
		var wrong mistakes
		for j := i + 1; j < len(s.files); j++ {
			for r, at := range definitions[i] {
				if other, isRepeated := definitions[j][r]; isRepeated {
					wrong.add(at, definedTwice, r.Kind, cli.Name(r.Name), where(s.files[j].path, other))
				}
			}
		}
		if err := wrong.failure(cmd, f.path); err != nil {
			return err
		}
	}
	return nil
}

// combined returns one file with all that bears on access, and with the path and the tests of one of the files. Only places in those tests
// belong to that path.
func (s *fileSet) combined(tested *file) *file {
	if len(s.files) == 1 {
		return tested
	}
	all := newFile(tested.path)
	all.tests = tested.tests
	all.types.schema = tested.types.schema
	for _, f := range s.files {
		all.permissions = append(all.permissions, f.permissions...)
		all.roles = append(all.roles, f.roles...)
		all.groups = append(all.groups, f.groups...)
		all.grants = append(all.grants, f.grants...)
		all.closed = append(all.closed, f.closed...)
		all.stops = append(all.stops, f.stops...)
		all.links = append(all.links, f.links...)
		all.types.permissions = append(all.types.permissions, f.types.permissions...)
	}
	return all
}

// validate fails for files that no project would accept, and prints their errors.
func (s *fileSet) validate(cmd *cobra.Command) error {
	if s.whole != nil {
		return nil
	}
	if err := s.requireNoBypass(cmd); err != nil {
		return err
	}
	now := time.Now()
	whole := newModel(s.combined(s.files[0]), now)
	if len(whole.mistakes) == 0 {
		s.whole = whole
		s.madeAt = now
		return nil
	}
	if len(s.files) == 1 {
		return whole.failure(cmd, s.files[0].path)
	}
	for _, f := range s.files { // only the model of one file can tell where a mistake is
		if err := newModel(f, now).failure(cmd, f.path); err != nil {
			return err
		}
	}
	paths := mapped(s.files, func(f *file) string { return cli.Name(f.path) })
	return &cli.Failure{Message: strings.Join(paths, " and ") + " do not fit together: " + whole.mistakes[0].text}
}

// names returns a project that has only the names of the definitions in all files.
func (s *fileSet) names() *project {
	all := &project{
		permissions: map[string]*permissionsv1.Permission{}, roles: map[string]*permissionsv1.Role{}, groups: map[string]*accessv1.Group{},
	}
	for _, f := range s.files {
		for _, p := range f.permissions {
			all.permissions[p.text] = nil
		}
		for _, r := range f.roles {
			all.roles[r.text] = nil
		}
		for _, g := range f.groups {
			all.groups[g.text] = nil
		}
	}
	return all
}

// subject is how an error about a missing definition names the files.
func (s *fileSet) subject() string {
	if len(s.files) == 1 {
		return "the file"
	}
	return "the policy"
}

// requireComplete fails if a file refers to a definition or a type that none of them has.
func (s *fileSet) requireComplete(cmd *cobra.Command) error {
	if err := s.requireAllTypes(cmd); err != nil {
		return err
	}
	names := s.names()
	for _, f := range s.files {
		if err := f.resolve(s.subject(), names).failure(cmd, f.path); err != nil {
			return err
		}
	}
	return nil
}

// enforcement returns what the files say about it, or nil. It lasts while any of them wants it.
func (s *fileSet) enforcement() (isEnforced *bool) {
	for _, f := range s.files {
		if f.types.enforces() {
			return new(true)
		}
		if f.types.onlyReports() {
			isEnforced = new(false)
		}
	}
	return isEnforced
}

func (s *fileSet) hasTypes() bool {
	return slices.ContainsFunc(s.files, func(f *file) bool { return f.types.hasOwn() })
}

// enforcesTypes reports whether a new project with these files would.
func (s *fileSet) enforcesTypes() bool {
	if stated := s.enforcement(); stated != nil {
		return *stated
	}
	return s.hasTypes()
}
