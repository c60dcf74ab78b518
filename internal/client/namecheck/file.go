package namecheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/server/lookalike"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A File has the grants and memberships that a command is about to add.
type File struct {
	Uses     iter.Seq[Use]
	Groups   []string // that the file creates
	Place    string   // what says where something is: line, row or tuple
	Everyone string   // how this kind of file grants to everybody
}

// A Use is a grant, a membership, which has no resource, or a resource alone.
type Use struct{ Principal, Resource Mention }

// A Mention is a name at a place of a file.
type Mention struct {
	Name         string
	Line, Column int
}

// A Warning is about a name in a file. The one that says that there are more has no line.
type Warning struct {
	Mention
	Text string
}

const (
	maxWarnings = 20
	// maxListed is how many principals and groups of the project are read, and maxSiblings how many children of a resource.
	maxListed, maxSiblings = 10_000, 1000
	// listedPerUse keeps these lists in proportion to the file. Names that are not listed are looked up singly.
	listedPerUse = 10
)

// A budget is how many more calls a review may make for one purpose. Each has its own, so that ordinary names cannot use up the
// calls that suspicious ones need.
type budget int

var errBudget = errors.New("the request budget is exhausted")

func (b *budget) spend() bool {
	*b--
	return *b >= 0
}

// A review finds the warnings of one file.
type review struct {
	File
	ctx         context.Context
	c           *api.Connection
	permissions permissionsv1.PermissionsServiceClient
	access      accessv1.AccessServiceClient
	warnings    []Warning
	listed      int // how many names a list has at most
}

// Warnings returns what remit grant and remit group add would warn about. It leaves out what exists already, so that a file can be
// applied again, and what it cannot look up within a few seconds and a few hundred calls. With JSON output, it is as quiet as they are.
func (f File) Warnings(ctx context.Context, c *api.Connection, node grpc.ClientConnInterface) []Warning {
	ctx, cancel := api.Aside(ctx)
	defer cancel()
	r := &review{File: f, ctx: ctx, c: c, permissions: permissionsv1.NewPermissionsServiceClient(node), access: accessv1.NewAccessServiceClient(node)}
	for range f.Uses {
		if r.listed += listedPerUse; r.listed >= maxListed {
			break
		}
	}
	r.listed = max(r.listed, api.MaxPage)
	r.holders()
	if c.Output != cli.AsJSON {
		r.principals()
		r.resources()
	}
	slices.SortStableFunc(r.warnings, func(a, b Warning) int { return cmp.Compare(a.Line, b.Line) })
	if len(r.warnings) > maxWarnings {
		return append(r.warnings[:maxWarnings], Warning{Text: fmt.Sprintf("only the first %d warnings are shown", maxWarnings)})
	}
	return r.warnings
}

func (r *review) warn(about Mention, text string) {
	if text != "" {
		r.warnings = append(r.warnings, Warning{about, text})
	}
}

// uses yields the uses until a step has more warnings than can be shown.
func (r *review) uses(yield func(Use) bool) {
	before := len(r.warnings)
	for use := range r.Uses {
		if len(r.warnings) > before+maxWarnings || !yield(use) {
			return
		}
	}
}

// list reads up to so many names, and reports whether they are all.
func (r *review) list(most int, search NameSearch) (names []string, isAll bool, err error) {
	next, err := (&api.Paging{Limit: min(most, r.listed)}).Each(func(page *paginationv1.PaginationRequest) (int, *paginationv1.PaginationResponse, error) {
		found, next, err := search(r.ctx, "", page)
		names = append(names, found...)
		return len(found), next, err
	})
	return names, err == nil && next.GetNextCursor() == "", err
}

// holders warns about keys, and about groups that are missing or lack their prefix.
func (r *review) holders() {
	checksGroups := r.c.Output != cli.AsJSON && r.c.Project != api.AdminProject
	groups, isAll := map[string]bool{}, false
	if checksGroups {
		names, all, err := r.list(maxListed, func(ctx context.Context, _ string, page *paginationv1.PaginationRequest) ([]string, *paginationv1.PaginationResponse, error) {
			answer, err := r.access.ListGroups(ctx, &accessv1.ListGroupsRequest{ProjectName: r.c.Project, Pagination: page})
			return cli.Names(answer.GetGroups()), answer.GetPagination(), err
		})
		for _, name := range slices.Concat(names, r.Groups) {
			groups[strings.TrimPrefix(name, fsm.GroupPrefix)] = true
		}
		checksGroups, isAll = err == nil || api.IsDenied(err), all // a tenant's key can get its own
	}
	var near *catalogue.Suggestions
	calls, unlistedGroups, unlistedNames := budget(100), budget(100), budget(maxWarned)
	done, asked := map[string]bool{}, map[string]bool{}
	for use := range r.uses {
		who := use.Principal.Name
		if who == "" || who == fsm.Everyone || done[who] {
			continue
		}
		short, isGroup := strings.CutPrefix(who, fsm.GroupPrefix)
		isListed := isAll && api.ScopeInName(who) == catalogue.Unscoped // the list has no scoped groups
		if checksGroups && !isGroup && !groups[short] && !isListed && !asked[who] && unlistedNames.spend() {
			asked[who] = true
			if exists, _ := r.hasGroup(fsm.GroupPrefix + who); exists { // a warning is optional
				groups[short] = true
			}
		}
		warning := ""
		if use.Resource.Name != "" {
			warning = keyWarning(r.ctx, r.c, who)
		}
		if warning == "" && checksGroups {
			warning = groupWarning(r.ctx, r.c, who, groups[short])
		}
		if warning == "" {
			continue
		}
		if done[who] = true; checksGroups && isGroup && !isListed && !(unlistedGroups.spend() && r.lacksGroup(who)) {
			continue
		}
		if !calls.spend() {
			return
		}
		if !r.isNew(use) {
			continue
		}
		if checksGroups && isGroup {
			if near == nil {
				near = catalogue.NewSuggestions(maps.Keys(groups))
			}
			if meant := near.Nearest(short); meant != "" {
				warning += "; did you mean " + cli.Apart(fsm.GroupPrefix+meant, who) + "?"
			}
		}
		r.warn(use.Principal, warning)
	}
}

func (r *review) hasGroup(name string) (bool, error) {
	_, err := r.access.GetGroup(r.ctx, &accessv1.GetGroupRequest{ProjectName: r.c.Project, Name: name})
	return cli.Exists(err)
}

func (r *review) lacksGroup(name string) bool {
	found, err := r.hasGroup(name)
	return err == nil && !found
}

// isNew reports whether the principal surely has no grant on the resource yet or, for a membership, is in no group.
func (r *review) isNew(use Use) bool {
	if use.Resource.Name != "" {
		isNew, _ := r.lookAround(use)
		return isNew
	}
	in, err := r.access.ListGroups(r.ctx, &accessv1.ListGroupsRequest{ProjectName: r.c.Project, Member: use.Principal.Name})
	return err == nil && len(in.GetGroups()) == 0
}

// lookAround reports whether a grant is surely new, and which resources look like its own, or like the beginning of it.
func (r *review) lookAround(use Use) (isNew bool, alike []string) {
	who := cli.Holder(use.Principal.Name)
	held, err := r.permissions.GetUserPermissionsAndRolesOnResource(r.ctx, &permissionsv1.GetUserPermissionsAndRolesOnResourceRequest{
		ProjectName: r.c.Project, UserId: who.GetPrincipalId(), Everyone: who.GetEveryone(), ResourceUri: use.Resource.Name, IncludeLookAlikes: true,
		Stored: new(true),
	})
	return err == nil && len(held.GetRoles())+len(held.GetPermissions()) == 0, held.GetLookAlikes()
}

func (r *review) listPrincipals(
	ctx context.Context, _ string, page *paginationv1.PaginationRequest,
) ([]string, *paginationv1.PaginationResponse, error) {
	answer, err := r.permissions.ListPrincipals(ctx, &permissionsv1.ListPrincipalsRequest{ProjectName: r.c.Project, Pagination: page})
	return answer.GetPrincipals(), answer.GetPagination(), err
}

// principals warns about new principals. The list of those with grants settles most. A search has the rest, and the members of groups.
func (r *review) principals() {
	listed, _, err := r.list(maxListed, r.listPrincipals)
	if err != nil {
		return
	}
	all, done := newCrowd(), make(map[string]bool, len(listed))
	for _, name := range listed {
		all.expect(name)
	}
	for use := range r.Uses {
		all.expect(use.Principal.Name)
	}
	for _, name := range listed {
		all.add(Mention{Name: name})
		done[name] = true
	}
	suspicious, odd, plain := budget(100), budget(20), budget(maxWarned)
	for use := range r.uses {
		who := use.Principal
		if who.Name == "" || who.Name == fsm.Everyone || done[who.Name] {
			continue
		}
		warning, calls := nameWarning("principal", who.Name, r.Everyone), &plain
		if other, ok := all.add(who); ok {
			warning = r.alike("principal", who, other)
		}
		if warning != "" {
			calls = &suspicious
		} else if !isPlain(who.Name) {
			calls = &odd
		}
		if !calls.spend() {
			continue
		}
		done[who.Name] = true
		found, err := r.access.Search(r.ctx, &accessv1.SearchRequest{ProjectName: r.c.Project, Search: who.Name, LookAlikesOnly: true})
		known := slices.Concat(found.GetPrincipals(), found.GetGroups())
		if err != nil || slices.Contains(known, who.Name) {
			continue
		}
		if i := slices.IndexFunc(known, func(other string) bool { return lookalike.Are(other, who.Name) }); i >= 0 {
			warning = r.alike("principal", who, Mention{Name: known[i]})
		}
		r.warn(who, warning)
	}
}

// alike is the warning about a name that looks like another, which has no line if the project has it.
func (f File) alike(kind string, name, other Mention) string {
	if other.Line == 0 {
		return alikeWarning(kind, name.Name, other.Name) + ", which already exists"
	}
	return fmt.Sprintf("%s, in %s %d", alikeWarning(kind, name.Name, other.Name), f.Place, other.Line)
}

// resources warns about new resources.
func (r *review) resources() {
	known := tree{review: r, children: map[string]*siblings{}, added: newCrowd(), lists: 100, odd: 50, plain: maxWarned, patterns: 50}
	for use := range r.Uses {
		if !isPlain(use.Resource.Name) {
			for _, path := range lineage(use.Resource.Name) {
				known.added.expect(path)
			}
		}
	}
	done := map[string]bool{}
	for use := range r.uses {
		if done[use.Resource.Name] {
			continue
		}
		at, warning := use.Resource, ""
		if !strings.Contains(at.Name, "/"+index.Wildcard) {
			at, warning = known.check(at)
		} else if known.patterns.spend() { // what is below a wildcard cannot be listed
			at, warning = r.checkPattern(use)
			done[use.Resource.Name] = warning == ""
		}
		if warning != "" && !done[at.Name] {
			done[at.Name] = true
			r.warn(at, warning)
		}
	}
}

func (r *review) checkPattern(use Use) (at Mention, warning string) {
	at = use.Resource
	switch isNew, alike := r.lookAround(use); {
	case len(alike) > 0:
		at.Name = FirstSegments(at.Name, strings.Count(alike[0], "/"))
		return at, r.alike("resource", at, Mention{Name: alike[0]})
	case isNew:
		return at, nameWarning("resource", at.Name, "")
	}
	return at, ""
}

// lineage yields each path from the top down to a resource, with its parent.
func lineage(resource string) iter.Seq2[string, string] {
	return func(yield func(parent, path string) bool) {
		for end := 0; end+1 < len(resource); {
			segment, _, _ := strings.Cut(resource[end+1:], "/")
			parent := cmp.Or(resource[:end], "/")
			if end += 1 + len(segment); !yield(parent, resource[:end]) {
				return
			}
		}
	}
}

// A tree has the resources of the project, as far as they were read.
type tree struct {
	*review
	children                    map[string]*siblings
	added                       *crowd // the resources of the file
	lists, odd, plain, patterns budget
}

// check returns the warning about a resource, or about the first path above it that is new and looks like another.
func (t *tree) check(resource Mention) (at Mention, warning string) {
	at, isNew := resource, false
	for parent, path := range lineage(resource.Name) {
		if at.Name = path; !isNew {
			var other string
			if isNew, other = t.lacks(parent, path); other != "" {
				return at, t.alike("resource", at, Mention{Name: other})
			}
		}
		if other, ok := t.added.add(at); ok && isNew {
			return at, t.alike("resource", at, other)
		}
	}
	if !isNew {
		return at, ""
	}
	return at, nameWarning("resource", at.Name, "")
}

// siblings are children of one resource.
type siblings struct {
	exists map[string]bool   // false if a search did not find it
	looks  map[string]string // by how they look
	isAll  bool
}

func (s *siblings) add(paths []string) {
	for _, path := range paths {
		s.exists[path], s.looks[look(path)] = true, path
	}
}

// lacks reports whether a resource surely does not exist, and which of its siblings looks like it then.
func (t *tree) lacks(parent, path string) (isNew bool, alike string) {
	s, calls := t.children[parent], &t.plain
	if !isPlain(path) {
		calls = &t.odd
	}
	if s == nil {
		if t.lists <= 0 && *calls <= 0 {
			return false, ""
		}
		s = &siblings{exists: map[string]bool{}, looks: map[string]string{}}
		t.children[parent] = s
		paths, isAll, _ := t.list(maxSiblings, t.childrenOf(parent, "", &t.lists))
		s.add(paths)
		s.isAll = isAll
	}
	if _, isSettled := s.exists[path]; !isSettled && !s.isAll {
		if *calls <= 0 {
			return false, ""
		}
		if below, _, _ := t.list(1, t.childrenOf(path, "", &t.lists)); len(below) > 0 { // which saves a search through all its siblings
			s.exists[path] = true
			return false, ""
		}
		paths, isAll, _ := t.list(maxSiblings, t.childrenOf(parent, path[strings.LastIndexByte(path, '/')+1:], calls))
		s.exists[path] = !isAll
		s.add(paths)
	}
	if s.exists[path] {
		return false, ""
	}
	return true, s.looks[look(path)]
}

// childrenOf lists all children, or those whose last segment looks like a given one.
func (t *tree) childrenOf(parent, segment string, calls *budget) NameSearch {
	return func(ctx context.Context, _ string, page *paginationv1.PaginationRequest) ([]string, *paginationv1.PaginationResponse, error) {
		if !calls.spend() {
			return nil, nil, errBudget
		}
		answer, err := t.access.ListChildResources(ctx, &accessv1.ListChildResourcesRequest{
			ProjectName: t.c.Project, ResourceUri: parent, Search: api.Given(segment), LookAlikesOnly: true, Pagination: page,
		})
		return answer.GetResourceUris(), answer.GetPagination(), err
	}
}

// DefinitionWarnings returns what remit role create and its like would warn about for the new names of one kind.
func (f File) DefinitionWarnings(kind string, existing []string, added []Mention) (warnings []Warning) {
	all := newCrowd()
	for _, name := range existing {
		all.expect(name)
	}
	for _, name := range added {
		all.expect(name.Name)
	}
	for _, name := range existing {
		all.add(Mention{Name: name})
	}
	for _, name := range added {
		warning := nameWarning(kind, name.Name, "")
		if other, ok := all.add(name); ok {
			warning = f.alike(kind, name, other)
		}
		if warning != "" && len(warnings) < maxWarnings {
			warnings = append(warnings, Warning{name, warning})
		}
	}
	return warnings
}
