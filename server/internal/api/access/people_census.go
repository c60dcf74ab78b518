package access

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"weak"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/server/internal/rpc"
)

const (
	// maxCensusBytes and maxCensusSteps limit a census to about 250,000 people. Beyond that, each page scans the tenant.
	maxCensusBytes, maxCensusSteps = 16 << 20, rpc.MaxSteps * 3 / 4
	// maxCensusChanges is how many changes a page reads before it takes a new census instead.
	maxCensusChanges = 1000
	// maxCensuses is how many a node takes at once. No other limit counts their memory until they are complete.
	maxCensuses = 2
	// sortSteps is the cost of sorting one name.
	sortSteps = 4
)

// A census has all people of a tenant, as one caller saw them at one revision. No index has them in order, so without it each page of a
// list would scan the tenant. Its people never change. A page still comes from the newest state: it looks up in the history whose grants
// and memberships have changed since, and examines those people again. Any other relevant change outdates the census.
type census struct {
	at         fsm.Since
	rights     weak.Pointer[fsm.Project] // the built-in project, which says whose members the caller sees
	usesScopes bool

	// unpaidSteps starts at what it has cost. Once it is outdated, pages scan until they have cost as much, and only then take a new one.
	// So a tenant that keeps changing costs at most twice its scans.
	unpaidSteps atomic.Int64

	isLarge  bool // then the rest is empty
	people   []string
	groups   map[string]bool
	unlisted unlistedGroups
	bytes    int64
}

func rightsOf(c *rpc.Call) weak.Pointer[fsm.Project] {
	builtIn, _ := c.Caller.Organisation.Project(fsm.BuiltInProject)
	return weak.Make(builtIn)
}

// findPeople is roster.find, and also returns the groups whose members are missing. Many callers read only the first page, so that takes
// no census.
func (s *Service) findPeople(ctx context.Context, r *roster, text, after string) ([]string, unlistedGroups) {
	if after != "" {
		all, changed, isUsable := s.censusOf(ctx, r)
		if isUsable {
			return r.findIn(all, changed, text, after), all.unlisted
		}
		defer func() { all.unpaidSteps.Add(-int64(r.work.Used())) }()
	}
	found := r.find(text, after)
	return found, r.unlistedGroups()
}

// censusOf returns a census of a roster's tenant, and the principals about whom it may be wrong by now.
func (s *Service) censusOf(ctx context.Context, r *roster) (all *census, changed map[string]bool, isUsable bool) {
	c := r.work.Call
	name := strings.Join(append([]string{"people", r.project.ID.String(), r.tenant}, c.Caller.Holders()...), "\n")
	if kept, ok := s.versions.Live.Get(name, s.versions.Uptime()).(*census); ok {
		if !kept.isLarge {
			changed, isUsable = r.changedSince(kept)
		}
		if isUsable || kept.unpaidSteps.Load() > 0 {
			return kept, changed, isUsable
		}
	}
	defer s.censuses.Add(-1)
	if s.censuses.Add(1) > maxCensuses {
		return &census{isLarge: true}, nil, false
	}
	r.work.Pause()
	w := s.Work(ctx, c) // so that the page has its whole budget if the tenant is too large
	defer w.Done()
	all = newRoster(w, r.project.WithBudget(w.Budget), r.tenant).takeCensus()
	if w.Err() != nil {
		return &census{isLarge: true}, nil, false
	}
	all.unpaidSteps.Store(int64(w.Used()))
	s.versions.Live.Put(name, all, all.bytes, s.versions.Uptime())
	return all, nil, !all.isLarge
}

func (r *roster) takeCensus() *census {
	const entryBytes = 24
	c, people := r.work.Call, map[string]bool{}
	all := &census{at: fsm.Since{Epoch: c.State.Epoch, Revision: c.State.Revision}, rights: rightsOf(c), usesScopes: r.project.UsesScopes()}
	hasRoom := func() bool { return all.bytes <= maxCensusBytes && r.work.Used() <= maxCensusSteps }
	r.scan(peopleScan{
		isWanted: func(principal string) bool { return !people[principal] },
		isPast:   func(string) bool { return false },
		add: func(principal string) bool {
			people[strings.Clone(principal)] = true // it may be part of a page of an index
			all.bytes += entryBytes + int64(len(principal))
			return r.work.Spend(sortSteps) && hasRoom()
		},
	})
	all.groups = map[string]bool{}
	for group := range r.groups {
		all.groups[strings.Clone(group)] = true
		all.bytes += 2*entryBytes + int64(len(group))
	}
	if !hasRoom() {
		return &census{isLarge: true}
	}
	r.groups = all.groups
	all.people = slices.Sorted(maps.Keys(people))
	all.unlisted = r.unlistedGroups()
	return all
}

// changedSince returns the people who may have joined or left the tenant since a census. ok is false if more than that may have changed.
func (r *roster) changedSince(all *census) (changed map[string]bool, ok bool) {
	c, p := r.work.Call, r.project
	if all.at.Epoch != c.State.Epoch || all.at.Revision > c.State.Revision || all.rights != rightsOf(c) || all.usesScopes != p.UsesScopes() {
		return nil, false
	}
	q := fsm.NewHistoryQuery(c.Caller.Organisation.ID).Near(r.tenant)
	q.Unscoped(fsm.TypePermission, fsm.TypeRole, fsm.TypeGroup, fsm.TypeMembership)
	q.Unscoped(fsm.TypeProvider, fsm.TypePushedUser, fsm.TypePushedGroup, fsm.TypePushedMembership)
	if !p.UsesScopes() {
		q.Scoped(fsm.TypeRole, fsm.TypeGroup, fsm.TypeMembership)
	}
	entries, complete := c.State.SearchAfter(q, all.at.Epoch, all.at.Revision, r.work.Budget)
	if !complete {
		return nil, false
	}
	changed = map[string]bool{}
	read := 0
	for stored := range entries {
		if !r.work.Spend(rpc.StepsToRead(stored, 1)) {
			return nil, false
		}
		changes := stored.Read().Changes
		read += 1 + len(changes)
		if read > maxCensusChanges {
			return nil, false
		}
		for i := range changes {
			switch change := &changes[i]; {
			case !r.isAffectedBy(change):
			case (change.Type == fsm.TypeGrant || change.Type == fsm.TypeMembership) && !fsm.IsGroup(change.Grant.Principal):
				changed[change.Grant.Principal] = true
			default:
				return nil, false
			}
		}
	}
	return changed, true
}

// isAffectedBy reports whether a change may decide who is in the tenant.
func (r *roster) isAffectedBy(c *fsm.Change) bool {
	switch c.Type {
	case fsm.TypeLink, fsm.TypeResource, fsm.TypeResourceStop, fsm.TypePrincipal, fsm.TypeDisplayName, fsm.TypePrincipalName, fsm.TypeReview:
		return false
	case fsm.TypeGrant:
		return c.Project == r.project.ID && index.Covers(r.tenant, c.Grant.URI)
	}
	return c.Project == r.project.ID || c.Type.IsOfProvider() || c.Action == fsm.Restored
}

// findIn is find with a census.
func (r *roster) findIn(all *census, changed map[string]bool, text, after string) []string {
	r.groups = all.groups
	w, matches := &window[struct{}]{work: r.work, after: after}, r.matcher(text)
	for principal := range changed {
		if principal > after && strings.HasPrefix(principal, r.prefix) && matches(principal) && r.has(principal) {
			w.offer(principal, struct{}{})
		}
	}
	first, _ := slices.BinarySearch(all.people, max(after, r.prefix))
	for _, principal := range all.people[first:] {
		if w.endsBefore(principal) || !strings.HasPrefix(principal, r.prefix) || !r.work.Spend(1) {
			break
		}
		if !changed[principal] && matches(principal) {
			w.offer(principal, struct{}{})
		}
	}
	return w.keys
}

// has reports whether a scan would find a principal that is no group.
func (r *roster) has(principal string) bool {
	if len(r.groupsOf(principal)) > 0 {
		return true
	}
	for g := range r.project.GrantsWithin(principal, r.tenant, "") {
		if index.Covers(r.tenant, g.URI) && g.HoldsAnything() {
			return true
		}
	}
	return false
}
