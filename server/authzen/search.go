package authzen

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/httpapi"
)

const (
	searchSubjectPath  = base + "/search/subject"
	searchResourcePath = base + "/search/resource"
	searchActionPath   = base + "/search/action"
)

const (
	// maxPage is how many results remit returns at once.
	maxPage = 100
	// maxLists is how many lists remit looks through for one page of results, and maxList how long they can be.
	maxLists, maxList = 10, 1000
)

var limitWrong = reason.New(codes.InvalidArgument, "INVALID_MEMBER", "invalid page.limit %s: expected a non-negative integer", "value")

// A found answers a search.
type found[T any] struct {
	Results []T       `json:"results"`
	Page    *nextPage `json:"page,omitempty"`
	Context unnamed   `json:"context,omitzero"`
}

type nextPage struct {
	Token string `json:"next_token"`
}

type subject struct {
	Type string `json:"type"`
	ID   string `json:"id"`
}

type action struct {
	Name string `json:"name"`
}

// An unnamed is what a search found and cannot name as results.
type unnamed struct {
	Everyone         bool     `json:"everyone,omitempty"`
	UnresolvedGroups []string `json:"unresolved_groups,omitempty"`
	ResourceURIs     []string `json:"resource_uris,omitempty"`
	Redacted         bool     `json:"redacted,omitempty"`
	// These replace Everyone and UnresolvedGroups where those would overstate the access, so a client that ignores them sees less.
	EveryoneExcept []subject `json:"everyone_except,omitempty"`
	PartialGroups  []string  `json:"partial_groups,omitempty"`
	Incomplete     bool      `json:"incomplete,omitempty"`
}

// addSubjects adds what a list of holders says about principals that it does not name.
func (u *unnamed) addSubjects(resp *accessv1.ListHoldersResponse) {
	partial := resp.GetPartialGroups()
	u.Redacted = u.Redacted || resp.GetRedacted()
	for _, holder := range resp.GetHolders() {
		var except []subject
		for _, e := range holder.Exceptions {
			if e.ResourceUri == holder.ResourceUri { // those below do not matter
				except = append(except, subjectOf(e.PrincipalId))
			}
		}
		switch isExact := except == nil && !holder.GetMoreExceptions(); {
		case holder.Everyone && isExact:
			u.Everyone = true
		case holder.Everyone && holder.GetMoreExceptions():
			u.Incomplete = true
		case holder.Everyone:
			u.EveryoneExcept = except
		case !slices.Contains(resp.UnresolvedGroups, holder.PrincipalId):
		case isExact:
			u.UnresolvedGroups = append(u.UnresolvedGroups, strings.TrimPrefix(holder.PrincipalId, groupPrefix))
		default:
			partial = append(partial, holder.PrincipalId)
		}
	}
	for _, name := range partial {
		u.PartialGroups, u.Incomplete = append(u.PartialGroups, strings.TrimPrefix(name, groupPrefix)), true
	}
}

// A list is a part of what remit has, from which a search leaves some out.
type list[T any] struct {
	results []T
	ends    []int // how long the list has to be for each of the results
	// describe adds what the list has besides results. It is not called for a list that turns out too long.
	describe func(*unnamed)
	next     *paginationv1.PaginationResponse
}

func (l *list[T]) add(result T, at int) {
	l.results, l.ends = append(l.results, result), append(l.ends, at+1)
}

// fill fills a page with the results of as many lists as that takes. If a list has too many, it asks for a shorter one: its
// end is where the next page begins.
func (f *found[T]) fill(page *paginationv1.PaginationRequest, ask func() (list[T], error)) (next *paginationv1.PaginationResponse, err error) {
	limit := int(page.GetLimit())
	for lists := 1; ; lists++ {
		l, err := ask()
		missing := limit - len(f.Results)
		switch {
		case err != nil && next != nil: // it comes again with the next page
			return next, nil
		case err != nil:
			return l.next, err
		case len(l.results) > missing:
			page.Limit = proto.Int32(int32(l.ends[missing-1]))
			continue
		}
		f.Results, next = append(f.Results, l.results...), l.next
		l.describe(&f.Context)
		if len(f.Results) == limit || next.GetNextCursor() == "" || lists >= maxLists {
			return next, nil
		}
		// The longer it looks in vain, the longer are the lists.
		page.Cursor, page.Limit = proto.String(next.GetNextCursor()), proto.Int32(min(10*page.GetLimit(), maxList))
	}
}

// finish says where the next page is, if the caller asked for pages or needs one.
func (f *found[T]) finish(request object, next *paginationv1.PaginationResponse, err error) (any, error) {
	if reason.Of(err) == "PERMISSION_NOT_FOUND" { // nobody can do what does not exist
		err = nil
	}
	if isSet(request["page"]) || next.GetNextCursor() != "" {
		f.Page = &nextPage{next.GetNextCursor()}
	}
	return f, err
}

// page reads which page a request asks for.
func (r *reader) page(request object) *paginationv1.PaginationRequest {
	limit, cursor := float64(maxPage), "" // JSON may write 2 as 2.0
	if isSet(request["page"]) {
		page := r.object(request["page"], "page")
		r.isObject(page["properties"], "page.properties")
		if isSet(page["limit"]) {
			r.read(page["limit"], "page.limit", "a number", &limit)
		}
		if isSet(page["token"]) {
			r.read(page["token"], "page.token", "a string", &cursor)
		}
	}
	if limit < 0 || limit != math.Trunc(limit) {
		r.err = cmp.Or(r.err, limitWrong.With(limit))
	}
	if limit < 1 || limit > maxPage {
		limit = maxPage
	}
	return &paginationv1.PaginationRequest{Limit: proto.Int32(int32(limit)), Cursor: &cursor}
}

// searchSubject finds who may do something with a resource.
func (h *handler) searchSubject(request object) (respond, error) {
	var r reader
	kind, prefix := r.kind(r.object(request["subject"], "subject"), "subject")
	in := r.context(request["context"])
	permission := r.permission(request["action"])
	uri, parents := r.resource(request["resource"], h.templates)
	asked := &accessv1.ListHoldersRequest{
		ActorId: in.actor, Values: in.values,
		Permission: permission, ResourceUri: uri, Parents: parents, Pagination: r.page(request), ExpandGroups: prefix != groupPrefix,
		AcceptStops: true, AcceptClosedResources: true,
		MaxClosedResources: 1, OmitStopsBelow: true, // what is below the resource does not matter
	}
	return func(c *httpapi.Call) (any, error) {
		answer := &found[subject]{Results: []subject{}}
		next, err := answer.fill(asked.Pagination, func() (list[subject], error) {
			resp, err := h.access.ListHolders(c.Context, asked, c.Header())
			l := list[subject]{next: resp.GetPagination(), describe: func(u *unnamed) { u.addSubjects(resp) }}
			for i, holder := range resp.GetHolders() {
				who := subjectOf(holder.PrincipalId)
				if holder.Everyone {
					who = subject{Type: everyoneType}
				}
				if who.Type == kind {
					l.add(who, i)
				}
			}
			return l, err
		})
		return answer.finish(request, next, err)
	}, r.err
}

// searchResource finds the resources of a type with which a subject may do something.
func (h *handler) searchResource(request object) (respond, error) {
	var r reader
	who := r.subject(request["subject"])
	resource := r.object(request["resource"], "resource")
	parents := r.parents(resource, h.templates)
	in := r.context(request["context"])
	acting := who.acting(in.actor)
	asked := &accessv1.ListResourcesRequest{
		PrincipalId: who.principal, Everyone: who.everyone, Acting: acting, Groups: who.groups, Values: in.values, Permission: r.permission(request["action"]), Pagination: r.page(request),
		Below: uriOfType(r.text(resource["type"], "resource.type")), Parents: parents, AcceptClosedResources: true,
	}
	return func(c *httpapi.Call) (any, error) {
		answer := &found[foundResource]{Results: []foundResource{}}
		next, err := answer.fill(asked.Pagination, func() (list[foundResource], error) {
			resp, err := h.access.ListResources(c.Context, asked, c.Header())
			var many []string
			l := list[foundResource]{next: resp.GetPagination(), describe: func(u *unnamed) { u.ResourceURIs = append(u.ResourceURIs, many...) }}
			for i, uri := range resp.GetResourceUris() {
				if resource, ok := h.templates.resourceAt(uri); ok {
					l.add(resource, i)
				} else if !hasExceptions(uri, resp.ClosedResources) { // it stands for resources that remit does not know by name
					many = append(many, uri)
				}
			}
			return l, err
		})
		return answer.finish(request, next, err)
	}, r.err
}

// hasExceptions reports whether there is a closed or stopped resource in which the URI of a list does not count. They are in order.
func hasExceptions(uri string, closed []string) bool {
	plain, _, hasWildcards := strings.Cut(uri, "*")
	if !hasWildcards {
		plain = strings.TrimSuffix(uri, "/") + "/"
	}
	first, _ := slices.BinarySearch(closed, plain)
	for _, c := range closed[first:] {
		if !strings.HasPrefix(c, plain) {
			break
		}
		if !hasWildcards || meets(uri, c) {
			return true
		}
	}
	return false
}

// meets reports whether a URI with wildcards stands for a resource on or below another one, or above it.
func meets(pattern, uri string) bool {
	wanted, segments := strings.Split(pattern, "/"), strings.Split(uri, "/")
	n := min(len(wanted), len(segments))
	return slices.EqualFunc(wanted[:n], segments[:n], func(want, segment string) bool { return want == "*" || want == segment })
}

// searchAction finds what a subject may do with a resource.
func (h *handler) searchAction(request object) (respond, error) {
	var r reader
	who := r.subject(request["subject"])
	in := r.context(request["context"])
	acting := who.acting(in.actor)
	uri, parents := r.resource(request["resource"], h.templates)
	asked := &accessv1.ListHeldPermissionsRequest{
		PrincipalId: who.principal, Everyone: who.everyone, Acting: acting, Groups: who.groups, Values: in.values, ResourceUri: uri, Parents: parents, Pagination: r.page(request),
	}
	return func(c *httpapi.Call) (any, error) {
		resp, err := h.access.ListHeldPermissions(c.Context, asked, c.Header())
		answer := &found[action]{Results: []action{}}
		for _, name := range resp.GetPermissions() {
			answer.Results = append(answer.Results, action{name})
		}
		return answer.finish(request, resp.GetPagination(), err)
	}, r.err
}
