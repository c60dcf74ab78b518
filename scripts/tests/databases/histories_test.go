package databases

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/index/sqlfilter"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// rights is a naive model of who reads what. It shares no code with remit.
type rights struct {
	grants map[grant]bool
	closed map[string]bool
}

// A grant is one to everyone if it has no principal.
type grant struct{ principal, uri string }

// reads reports whether somebody was granted the resource or one above it. Only grants count that begin with the nearest
// closed resource.
func (r rights) reads(principal, uri string) bool {
	nearest := uri
	for nearest != "" && !r.closed[nearest] {
		nearest = nearest[:strings.LastIndexByte(nearest, '/')]
	}
	for g := range r.grants {
		if (g.principal == "" || g.principal == principal) && isAbove(g.uri, uri) && strings.HasPrefix(g.uri+"/", nearest+"/") {
			return true
		}
	}
	return false
}

func isAbove(pattern, uri string) bool {
	p, u := strings.Split(pattern, "/"), strings.Split(uri, "/")
	if pattern == "/" {
		return true
	}
	for i := range p {
		if i == len(u) || p[i] != "*" && p[i] != u[i] {
			return false
		}
	}
	return true
}

// An object is one of JSON.
type object = map[string]any

// change draws a change, and makes it in the model. The more there is, the more it takes away.
func (r rights) change(random *rand.Rand, resources []string) object {
	uri := resources[random.IntN(len(resources))]
	if random.IntN(3) == 0 {
		if len(r.closed) > random.IntN(8) {
			uri = slices.Sorted(maps.Keys(r.closed))[random.IntN(len(r.closed))]
			delete(r.closed, uri)
			return object{"open_resource": object{"resource_uri": uri}}
		}
		r.closed[uri] = true
		return object{"close_resource": object{"resource_uri": uri}}
	}
	g := grant{[]string{"", "anna", "anna", "ben"}[random.IntN(4)], uri}
	if random.IntN(3) == 0 {
		parts := strings.Split(uri, "/")
		parts[1+random.IntN(len(parts)-1)] = "*"
		g.uri = strings.Join(parts, "/")
	} else if random.IntN(20) == 0 {
		g.uri = "/"
	}
	name := "grant"
	if len(r.grants) > random.IntN(12) {
		all := slices.SortedFunc(maps.Keys(r.grants), func(a, b grant) int { return cmp.Or(cmp.Compare(a.uri, b.uri), cmp.Compare(a.principal, b.principal)) })
		g, name = all[random.IntN(len(all))], "revoke"
	}
	if r.grants[g] = true; name == "revoke" {
		delete(r.grants, g)
	}
	return object{name: object{"user_id": g.principal, "everyone": g.principal == "", "resource_uri": g.uri, "permissions": []string{"read"}}}
}

// TestHistories: after any changes, a query with what remit lists gives the rows that a naive model allows.
func TestHistories(t *testing.T) {
	random, histories := rand.New(rand.NewPCG(3, 4)), testsize.Of(300, 10_000)
	var resources []string
	for above := []string{""}; len(above[0]) < 8; {
		var below []string
		for _, uri := range above {
			below = append(below, uri+"/a", uri+"/b")
		}
		resources, above = append(resources, below...), below
	}
	columns := newColumns(t, append([]string{"/"}, resources...))
	remit, model := startRemit(t), rights{map[grant]bool{}, map[string]bool{}}
	remit.post("/permissions-service/v1/permissions", object{"project_name": "production", "name": "read"}, nil)
	withClosed := 0
	for history := range histories {
		var changes []object
		for range 1 + random.IntN(4) {
			changes = append(changes, model.change(random, resources))
		}
		remit.post("/changes-service/v1/changes", object{"project_name": "production", "changes": changes}, nil)

		principal := []string{"", "anna", "ben", "nobody"}[random.IntN(4)]
		list := remit.list(principal, 1+random.IntN(5))
		if len(list.Closed) > 0 {
			withClosed++
		}
		for _, c := range columns {
			selected := c.selected(t, "SELECT path", list)
			for _, uri := range resources {
				if _, found := slices.BinarySearch(selected, uri); found != model.reads(principal, uri) {
					t.Fatalf("history %d: %s selects %s for %q: %t. The list: %q\ngrants %q\nclosed %q", history, c.name, uri, principal, found, list,
						slices.Collect(maps.Keys(model.grants)), slices.Collect(maps.Keys(model.closed)))
				}
			}
		}
	}
	if t.Logf("%d of %d lists left out something", withClosed, histories); withClosed < histories/10 {
		t.Error("the histories say little")
	}
}

// list returns all pages of where a principal reads.
func (r remit) list(principal string, limit int) (list sqlfilter.List) {
	r.t.Helper()
	for cursor, first := "", true; first || cursor != ""; first = false {
		var page struct {
			ResourceURIs    []string `json:"resource_uris"`
			ClosedResources []string `json:"closed_resources"`
			Pagination      struct {
				NextCursor string `json:"next_cursor"`
			}
		}
		r.post("/access-service/v1/resources", object{
			"project_name": "production", "principal_id": principal, "everyone": principal == "", "permission": "read", "accept_closed_resources": true,
			"pagination": object{"limit": limit, "cursor": cursor},
		}, &page)
		list.Resources, list.Closed = append(list.Resources, page.ResourceURIs...), append(list.Closed, page.ClosedResources...)
		cursor = page.Pagination.NextCursor
	}
	return list
}
