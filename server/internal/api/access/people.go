package access

import (
	"cmp"
	"context"
	"maps"
	"math"
	"path"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

const (
	// maxPersonEntries limits each list of a person, maxCountedGrants the grants that are read of one holder, and maxUnlisted the groups
	// that a response names for their missing members.
	maxPersonEntries, maxCountedGrants, maxUnlisted = 50, 1000, 100
	// nameSteps is the cost of looking up a display name.
	nameSteps = 16
)

// A roster finds the people of a tenant. Its work depends only on the size of that tenant.
type roster struct {
	work    *rpc.Work
	project *fsm.Project
	tenant  string
	prefix  string // of the IDs to find
	// groups are those that are scoped or have a grant in the tenant, and the groups in them. A scan fills them in.
	groups     map[string]bool
	showsNames bool
	summaries  map[string]summary // of groups
}

// A summary is what one holder was granted in the tenant.
type summary struct {
	access      []*accessv1.TenantAccess
	isTruncated bool
}

func newRoster(w *rpc.Work, p *fsm.Project, tenant string) *roster {
	return &roster{
		work: w, project: withVisibleMembers(w.Call, p), tenant: tenant, showsNames: w.Call.MaySee("principal.list"), summaries: map[string]summary{},
	}
}

// ListPeople returns a page of the principals that have something in a tenant.
func (s *Service) ListPeople(ctx context.Context, req *accessv1.ListPeopleRequest) (*accessv1.ListPeopleResponse, error) {
	c, v, w := rpc.Reading(ctx)
	tenant, err := index.ParseURI(req.ResourceUri)
	if err != nil {
		return nil, err
	}
	list := rpc.ListingOf(v, "people", tenant+"\n"+req.Search+"\n"+req.PrincipalPrefix)
	limit, after, err := list.Page(c.State, req.Pagination, rpc.MaxPage)
	if err != nil {
		return nil, err
	}
	r := newRoster(w, v.Project, tenant)
	resp := &accessv1.ListPeopleResponse{Pagination: &paginationv1.PaginationResponse{}, Token: s.TokenOf(c.State), NamesHidden: !r.showsNames}
	resp.PrincipalPrefix = echoed(req.PrincipalPrefix)
	r.prefix = req.PrincipalPrefix
	found, unlisted := s.findPeople(ctx, r, req.Search, after)
	resp.HiddenGroups = slices.Clone(unlisted.hidden)
	resp.UnresolvedGroups = slices.Clone(unlisted.unresolved)
	bytes, scanned := 0, w.Used() // a large tenant's scan must not end the page, since the next one may repeat it
	for i, principal := range found {
		if i == limit || bytes > convert.MaxPageBytes/2 || w.Used()-scanned > rpc.PageSteps {
			resp.Pagination.NextCursor = list.Cursor(c.State, found[i-1])
			break
		}
		resp.People = append(resp.People, r.describe(principal))
		bytes += proto.Size(resp.People[i])
	}
	return resp, w.Err()
}

func (r *roster) nameOf(principal string) string {
	if !r.showsNames || !r.work.Spend(nameSteps) {
		return ""
	}
	return r.project.PrincipalName(principal)
}

// matcher returns a test for whether a principal's ID or display name contains a text.
func (r *roster) matcher(text string) func(principal string) bool {
	match := r.work.Search(text)
	return func(principal string) bool { return text == "" || match(principal) || match(r.nameOf(principal)) }
}

// find returns a window of the people after one whose ID or display name contains a text.
func (r *roster) find(text, after string) []string {
	w, matches, isDecided := &window[struct{}]{work: r.work, after: after}, r.matcher(text), map[string]bool{}
	r.scan(peopleScan{
		after:  after,
		isPast: w.endsBefore,
		isWanted: func(principal string) bool {
			if !strings.HasPrefix(principal, r.prefix) || principal <= after || w.endsBefore(principal) || isDecided[principal] {
				return false
			}
			isDecided[principal] = !matches(principal)
			return !isDecided[principal]
		},
		add: func(principal string) bool {
			isDecided[principal] = true
			return w.offer(principal, struct{}{})
		},
	})
	return w.keys
}

// A peopleScan says which of a tenant's people to find.
type peopleScan struct {
	after    string
	isPast   func(principal string) bool // whether neither this one nor any later one is wanted
	isWanted func(principal string) bool
	add      func(principal string) (goOn bool)
}

// scan finds the wanted people in no order, and all groups.
func (r *roster) scan(s peopleScan) {
	var queue []string
	r.groups = map[string]bool{}
	isWanted := func(principal string) bool {
		if fsm.IsGroup(principal) {
			return principal != fsm.Everyone && !r.groups[principal]
		}
		return s.isWanted(principal)
	}
	goesOn := true
	add := func(principal string) bool {
		switch {
		case !isWanted(principal):
		case fsm.IsGroup(principal):
			r.groups[principal], queue = true, append(queue, principal)
		default:
			goesOn = s.add(principal)
		}
		return goesOn && r.work.Spend(1)
	}
	r.project.GranteesIn(r.tenant, isWanted)(add)
	rpc.Map(r.project.GroupsIn(r.tenant, ""), convert.GroupName)(add)
	for i := 0; i < len(queue) && goesOn && r.work.Spend(nameSteps); i++ { // members are sorted, so only a part of each group is read
		r.project.Members(queue[i], fsm.GroupPrefix)(func(member string) bool { return fsm.IsGroup(member) && add(member) })
		r.project.Members(queue[i], s.after)(func(member string) bool { return !s.isPast(member) && add(member) })
	}
}

// unlistedGroups are some of those whose members the caller may not see, or remit does not know.
type unlistedGroups struct{ hidden, unresolved []string }

func (r *roster) unlistedGroups() (u unlistedGroups) {
	for _, group := range slices.Sorted(maps.Keys(r.groups)) {
		if isHidden := r.project.HidesMembers(group); isHidden && len(u.hidden) < maxUnlisted {
			u.hidden = append(u.hidden, group)
		} else if !isHidden && !r.project.KnowsMembers(group) && len(u.unresolved) < maxUnlisted {
			u.unresolved = append(u.unresolved, group)
		}
	}
	return u
}

func (r *roster) describe(principal string) *accessv1.TenantPerson {
	p, own := r.project, r.summarize(principal)
	person := &accessv1.TenantPerson{
		PrincipalId: principal, DisplayName: r.nameOf(principal), Access: own.access, Truncated: own.isTruncated, Suspended: p.IsStopped(principal),
		Mapped: slices.ContainsFunc(own.access, func(a *accessv1.TenantAccess) bool { return isMappedGrant(p, p.Grant(principal, a.ResourceUri)) }),
	}
	ends := r.groupsOf(principal)
	person.Groups = slices.Sorted(maps.Keys(ends))
	for _, group := range person.Groups {
		if _, isKnown := r.summaries[group]; !isKnown {
			r.summaries[group] = r.summarize(group)
		}
		for _, a := range r.summaries[group].access {
			if end := ends[group]; end != permanent && (a.Until == nil || a.Until.AsTime().UnixMilli() > end) {
				a = proto.CloneOf(a)
				a.Until = convert.Until(end)
			}
			person.Access = append(person.Access, a)
		}
		person.Truncated = person.Truncated || r.summaries[group].isTruncated
		person.Mapped = person.Mapped || isMappedMembership(p, principal, group)
	}
	r.addStops(person)
	if max(len(person.Access), len(person.Groups), len(person.Stops)) > maxPersonEntries {
		person.Access, person.Groups, person.Stops, person.Truncated = firstEntries(person.Access), firstEntries(person.Groups), firstEntries(person.Stops), true
	}
	return person
}

const permanent = math.MaxInt64

// groupsOf returns until when a principal is in each of the tenant's groups, by the chain of memberships that lasts longest.
func (r *roster) groupsOf(principal string) map[string]int64 {
	ends := map[string]int64{}
	for queue := []string{principal}; len(queue) > 0; queue = queue[1:] {
		for group := range r.project.GroupsNear(queue[0], r.tenant) {
			if !r.work.Spend(1) || len(ends) > maxPersonEntries {
				return ends
			}
			end := min(cmp.Or(ends[queue[0]], permanent), cmp.Or(r.project.MembershipEnd(queue[0], group), permanent))
			if r.groups[group] && !r.project.HidesMembers(group) && end > ends[group] {
				ends[group], queue = end, append(queue, group)
			}
		}
	}
	return ends
}

func firstEntries[T any](all []T) []T { return all[:min(len(all), maxPersonEntries)] }

func (r *roster) addStops(person *accessv1.TenantPerson) {
	add := func(stop fsm.ResourceStop) bool {
		person.Suspended = person.Suspended || stop.All && index.Covers(stop.URI, r.tenant)
		person.Stops = append(person.Stops, convert.StopMessages(stop)...)
		return r.work.Spend(1) && len(person.Stops) <= maxPersonEntries
	}
	for above := path.Dir(r.tenant); above != "/"; above = path.Dir(above) {
		add(r.project.ResourceStop(person.PrincipalId, above))
	}
	r.project.ResourceStopsOf(person.PrincipalId, r.tenant, "")(add)
}

func (r *roster) summarize(holder string) (s summary) {
	byID, counted := map[fsm.ID]*accessv1.TenantAccess{}, 0
	add := func(g fsm.Grant, id fsm.ID, role, permission string) {
		a := byID[id]
		if r.work.Spend(1); a == nil && len(s.access) > maxPersonEntries {
			return
		} else if a == nil {
			if a = (&accessv1.TenantAccess{Role: role, Permission: permission}); fsm.IsGroup(holder) {
				a.Group = holder
			}
			byID[id], s.access = a, append(s.access, a)
		}
		if a.Resources++; a.Resources == 1 || len(g.URI) < len(a.ResourceUri) {
			_, until := r.project.GrantItem(holder, g.URI, id)
			a.ResourceUri, a.Until = g.URI, convert.Until(until)
		}
	}
	for g := range r.project.GrantsWithin(holder, r.tenant, "") {
		if counted++; counted > maxCountedGrants {
			s.isTruncated = true
			break
		} else if !index.Covers(r.tenant, g.URI) { // a pattern from above
			continue
		}
		for _, role := range g.Roles {
			add(g, role.ID, role.Name, "")
		}
		for _, permission := range g.Permissions {
			add(g, permission.ID, "", permission.Name)
		}
	}
	slices.SortStableFunc(s.access, func(a, b *accessv1.TenantAccess) int { return len(a.ResourceUri) - len(b.ResourceUri) })
	return s
}
