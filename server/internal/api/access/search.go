package access

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

const (
	// MaxFound is how many names of each kind a search returns, and searchSteps is how far it looks for them: about
	// 50 ms.
	MaxFound, searchSteps = 10, 1 << 20
)

// Search finds names of all kinds that the caller may list.
func (s *Service) Search(ctx context.Context, req *accessv1.SearchRequest) (*accessv1.SearchResponse, error) {
	_, v, w := rpc.Reading(ctx)
	resp := &accessv1.SearchResponse{Token: s.TokenOf(v.State)}
	if req.Search == "" {
		return resp, nil
	}
	f := finder{Work: w, match: w.Search(req.Search)}
	switch {
	case req.TenantsOnly:
		resp.NamedResources = f.findTenants(v.Project, isNamed(req.Search))
		if req.PartialNames && len(resp.NamedResources) == 0 && !f.more {
			resp.NamedResources = f.findTenants(v.Project, f.match)
		}
	case req.Tenant != "":
		tenant, err := index.ParseURI(req.Tenant)
		if err != nil {
			return nil, err
		}
		f.findInTenant(v, tenant, req.Search, resp)
	case req.LookAlikesOnly:
		f.findLookAlikes(v, req.Search, resp)
	case req.NamedPrincipalsOnly:
		if w.Call.MaySee("principal.list") {
			resp.NamedPrincipals = f.findNamedPrincipals(v.Project, nil, hintSteps)
		}
	default:
		f.findInProject(v, req, resp)
	}
	resp.More = f.more
	names := slices.Concat(resp.Principals, resp.Groups, resp.Roles, resp.Permissions, resp.ResourceUris)
	resp.LookAlikes = slices.DeleteFunc(names, func(name string) bool { return !lookalike.Are(name, req.Search) })
	if plain := lookalike.Plain(req.Search); plain != req.Search {
		resp.Plain = &plain
	}
	return resp, w.Err()
}

func (f *finder) findInProject(v convert.View, req *accessv1.SearchRequest, resp *accessv1.SearchResponse) {
	c, w := f.Call, f.Work
	var scope string
	f.path, scope = pathInScope(v.Project, req.Search)
	f.onlyPrefix = scope != ""
	if c.MaySee("principal.list") {
		resp.Principals = f.findPrincipals(func(all lookalike.Sorted) []string { return f.find(req.Search, all, isPerson) }, v.Project)
		if req.Search[0] != '/' {
			resp.NamedPrincipals = f.findNamedPrincipals(v.Project, resp.Principals, displayNameSteps)
		}
		all, byScope := namesOf(v.Project.Groups, convert.GroupName), namesOf(v.Project.GroupsByScopePrefix, convert.GroupName)
		resp.Groups = f.findScoped(fsm.GroupPrefix+req.Search, all, byScope)
	}
	if c.MaySee("role.list") {
		resp.Roles = f.findScoped(req.Search, namesOf(v.Project.Roles, convert.RoleName), namesOf(v.Project.RolesByScopePrefix, convert.RoleName))
	}
	if c.MaySee("permission.list") {
		resp.Permissions = f.find(req.Search, namesOf(v.Project.Permissions, convert.PermissionName), keepAll)
	}
	f.findInSubtrees(v, req.Search, resp)
	typed, isPath := parentOf(req.Search)
	if parent := rpc.AsGranted(v, w, c, typed); isPath && c.MayAskAbout(v.Project.Name, parent) {
		f.onlyPrefix = f.onlyPrefix && f.path == scope // below the scope, the other children are the tenant's own
		beginning := parent + req.Search[len(typed):]
		resp.ResourceUris = f.find(beginning, func(after string) iter.Seq[string] { return v.Project.Children(parent, after) }, v.Project.IsGranted)
	} else if !isPath && c.MayAskAbout(v.Project.Name, "/") {
		resp.ResourceUris = f.find(req.Search, func(after string) iter.Seq[string] { return resourcesNamed(v, f.match, after) }, v.Project.IsGranted)
	}
	resp.NamedResources = f.findNamed(v.Project, "/", req.Search)
}

// parentOf returns the resource whose children a text begins to name, if it is the beginning of a path.
func parentOf(text string) (parent string, isPath bool) {
	if text[0] != '/' {
		return "", false
	}
	return cmp.Or(text[:strings.LastIndexByte(text, '/')], "/"), true
}

// A finder looks for names that match a text.
type finder struct {
	*rpc.Work
	match func(name string) bool
	more  bool // whether there may be more
	// A text with a path in a scope is about that tenant. Then only names that begin with the text are searched, and roles and groups whose
	// scope begins with the path.
	path       string
	onlyPrefix bool
}

// mayGoOn spends a step, and reports whether the search for one kind has any left. All kinds together must not exhaust the call's budget,
// which would lose what they have found.
func (f *finder) mayGoOn(before, steps int) bool {
	return f.Spend(1) && f.Used()-before <= steps && f.Used() < rpc.MaxSteps-searchSteps/2
}

// find returns names that match and are to be kept: first those that begin with the text, which are near each other, then
// all others.
func (f *finder) find(text string, from func(after string) iter.Seq[string], keep func(name string) bool) (found []string) {
	before := f.Used()
	starts := []string{lookalike.JustBefore(text)}
	if text != "" && !f.onlyPrefix {
		starts = append(starts, "")
	}
	for _, after := range starts {
		for name := range from(after) {
			if after != "" && !strings.HasPrefix(name, text) {
				break
			}
			isFound := name != "" && f.match(name) && !slices.Contains(found, name) && keep(name)
			if !f.mayGoOn(before, searchSteps) || isFound && len(found) == MaxFound {
				f.more = true
				return found
			}
			if isFound {
				found = append(found, name)
			}
		}
	}
	return found
}

func keepAll(string) bool { return true }

// namesOf turns a list of records into one of their names.
func namesOf[T any](list func(string) iter.Seq[T], name func(T) string) func(string) iter.Seq[string] {
	return func(text string) iter.Seq[string] { return rpc.Map(list(text), name) }
}

// resourcesNamed yields the resources that match, each up to the segment that does, if it is one.
func resourcesNamed(v convert.View, match func(string) bool, after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		last := ""
		for uri := range v.Project.Resources(after) {
			found := "" // still counts as work
			if match(uri) {
				end := 0
				for segment := range strings.SplitSeq(uri[1:], "/") {
					if end += 1 + len(segment); match(segment) {
						break
					}
				}
				if found = uri[:end]; found == last {
					found = ""
				} else {
					last = found
				}
			}
			if !yield(found) {
				return
			}
		}
	}
}
