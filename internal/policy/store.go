package policy

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/format/zanzibar"
	"github.com/remit-io/remit/internal/planner"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A Store is what a store of another product comes to, as a file of definitions.
type Store struct {
	file
	rights *zanzibar.Rights
}

// NewStore returns a store as a file of definitions.
func NewStore(path string, rights *zanzibar.Rights) *Store {
	s := &Store{file{path: path}, rights}
	s.permissions = mapped(namesOf(rights.Permissions), func(n name) permission { return permission{name: n} })
	for _, r := range rights.Roles {
		s.roles = append(s.roles, role{name: name{text: r.Name}, permissions: namesOf(r.Permissions), conditions: namesOf(r.Conditions)})
	}
	places := map[string]int{}
	for i, g := range rights.Groups {
		places[g] = i
		s.groups = append(s.groups, group{name: name{text: g}, hasMembers: true})
	}
	for _, m := range rights.Members {
		of := &s.groups[places[m.Group]]
		of.members = append(of.members, member{name{m.Name, place{line: m.Line}}, m.Until})
	}
	for _, g := range rights.Grants {
		at := place{line: g.Line}
		given := right{name{g.Role + g.Permission, at}, g.Role != "", g.Until}
		s.grants = append(s.grants, grant{name{g.Principal, at}, name{g.Resource, at}, []right{given}})
	}
	for _, l := range slices.SortedFunc(slices.Values(rights.Links), func(a, b zanzibar.Link) int { return a.Compare(b.Link) }) {
		at := place{line: l.Line}
		s.addLink(name{l.Child, at}, parent{name: name{l.Parent, at}})
	}
	t := test{}
	for i, q := range rights.Questions {
		at := place{line: i} // among them
		t.questions = append(t.questions, oneQuestion(at, q.Principal, q.Permission, q.Resource, q.IsAllowed))
		t.questions[i].values = q.Values
	}
	s.tests = []test{t}
	return s
}

// A Surprise is a question of a store with another answer than the store expects.
type Surprise struct {
	zanzibar.Question
	Why string
}

// Ask asks the questions of the store, without a node. It fails if a project could not have what the store comes to.
func (s *Store) Ask(cmd *cobra.Command) (surprises []Surprise, err error) {
	if len(s.rights.Questions) == 0 {
		return nil, nil
	}
	now := time.Now()
	m := newModel(&s.file, now)
	if err := m.failure(cmd, s.path); err != nil {
		return nil, err
	}
	_, failed, wrong := s.ask(m, now)
	if len(wrong) > 0 || failed == 0 {
		return nil, wrong.failure(cmd, s.path)
	}
	for f := range s.surprises(m, now) {
		surprises = append(surprises, Surprise{s.rights.Questions[f.at.line], f.why})
	}
	return surprises, nil
}

// Write writes the store as a file for remit test, diff and apply.
func (s *Store) Write(to io.Writer) error {
	written := s.file
	written.grants, written.groups = nil, slices.Clone(s.groups)
	for i, g := range written.groups {
		written.groups[i].members = longest(g.members, func(m member) (string, time.Time) { return m.text, m.until })
	}
	tops := map[string]bool{}
	all := longest(s.grants, func(g grant) (planner.Record, time.Time) { return g.record(g.rights[0]), g.rights[0].until })
	slices.SortStableFunc(all, grant.compare)
	for _, g := range all {
		written.addGrant(g)
	}
	for _, resource := range append(s.granted(), s.described()...) {
		top, _, _ := strings.Cut(resource.text[1:], "/")
		tops["/"+top] = true
	}
	written.ownsResources = sorted(tops)
	size, err := written.write(to)
	if size > maxFile {
		return &cli.Failure{
			Message: fmt.Sprintf("the file would be %d MiB, which exceeds the %d MiB limit of remit apply", size>>20, maxFile>>20),
			Hint:    "import the store directly, without --out",
		}
	}
	return err
}

// longest returns what is different, each with the last of its ends.
func longest[T any, K comparable](all []T, what func(T) (K, time.Time)) (different []T) {
	places := map[K]int{}
	for _, one := range all {
		key, until := what(one)
		i, again := places[key]
		if !again {
			places[key] = len(different)
			different = append(different, one)
		} else if _, before := what(different[i]); !before.IsZero() && (until.IsZero() || until.After(before)) {
			different[i] = one
		}
	}
	return different
}

// A Definition is what gives a project the permissions, the roles and the groups of a store. Members and grants are not among it: there can
// be millions.
type Definition struct {
	Calls [][]*changesv1.Change
	// Narrowed and Widenings are Calls in two parts. What is revoked between them never gets the access that existing roles gain.
	Narrowed, Widenings [][]*changesv1.Change
	Changed             []string // what happens to roles that the project has already, in words
	// TakesAway is whether one of these loses something.
	TakesAway bool
}

// Define compares the store with a project. What the project has already keeps its description and conditions.
func (s *Store) Define(ctx context.Context, c *api.Connection, node grpc.ClientConnInterface) (*Definition, error) {
	wanted := &file{path: s.path, permissions: slices.Clone(s.permissions), roles: slices.Clone(s.roles)}
	wanted.groups = mapped(s.groups, func(g group) group { return group{name: g.name} })
	l := newLooker(ctx, node, c.Project)
	if err := l.look(wanted, false); err != nil {
		return nil, err
	}
	now := l.project
	wanted.permissions = slices.DeleteFunc(wanted.permissions, func(p permission) bool { return now.permissions[p.text] != nil })
	wanted.groups = slices.DeleteFunc(wanted.groups, func(g group) bool { return now.groups[g.text] != nil })
	for i, r := range wanted.roles {
		wanted.roles[i].description = now.roles[r.text].GetDescription()
		wanted.roles[i].tenantGrantable = now.roles[r.text].GetTenantGrantable()
		had := now.roles[r.text].GetConditions()
		added := slices.DeleteFunc(slices.Clone(r.conditions), func(c name) bool { return slices.Contains(had, c.text) })
		wanted.roles[i].conditions = append(namesOf(had), added...)
	}
	d := &Definition{}
	p := newPlan(wanted, now, false, time.Now())
	for i, difference := range p.differences {
		if was, role := difference.StoredDefinition, difference.Definition; was != nil {
			d.Changed = append(d.Changed, p.lines[i])
			d.TakesAway = d.TakesAway || len(was.Permissions.Minus(role.Permissions))+len(was.Includes.Minus(role.Includes)) > 0
		}
	}
	ordered := p.comparison.Order(p.differences).All()
	if i := slices.IndexFunc(ordered, func(d *planner.Difference) bool { return d.Action == planner.Widen }); i >= 0 {
		d.Narrowed, d.Widenings = inCalls(nil, ordered[:i], 0), inCalls(nil, ordered[i:], 0)
	}
	d.Calls = p.parts()
	return d, nil
}
