package access

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

const (
	// maxNear is how much a denial names of each kind.
	maxNear = 10
	// similarSteps limits the search for similar names, and historySteps that for an event.
	similarSteps, historySteps = 1 << 20, 1 << 20
	// maxSearchedHolders is about how many groups of the principal the history is searched.
	maxSearchedHolders = 20
	// historyTime also has the time that this search waits for others.
	historyTime = 500 * time.Millisecond
)

// Explain says why a principal has a permission on a resource, or what comes near.
func (s *Service) Explain(ctx context.Context, req *accessv1.ExplainRequest) (*accessv1.ExplainResponse, error) {
	c, v, w := rpc.Reading(ctx)
	who, err := subjectOfRequest(v, c, req, req.Groups)
	uri, uriErr := index.ParseURI(req.ResourceUri)
	if err := cmp.Or(err, uriErr, requirePermission(req.Permission), rpc.ValidateNames([]string{req.Permission})); err != nil {
		return nil, err
	}
	typeError := v.Project.CheckTypes(&who, uri)
	if typeError != nil && v.Project.EnforcesTypes() { // it is not counted: the report is about what applications send
		return nil, v.Project.Schema().Explain(typeError)
	}
	own, actor := who.Apart()
	about := []fsm.Subject{own, actor}
	if who.Actor == "" {
		about = about[:1]
	}
	var all []*explanation
	for _, who := range about {
		e, err := explain(c, w, v, &explanation{who: who, uri: uri, permission: req.Permission})
		if err := cmp.Or(err, w.Err()); err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	w.Done()
	// The response stands without what the history adds to it.
	ctx, cancel := context.WithTimeout(ctx, historyTime)
	defer cancel()
	search := s.Work(ctx, c)
	defer search.Done()
	v.Project = v.Project.WithBudget(search.Budget).WithRedaction(c.Redaction(v.Project))
	for _, e := range all {
		addHistory(search, v, e)
		for _, term := range e.unmet {
			addHistory(search, v, term)
		}
		addRequirementEvent(search, v, e)
	}
	for i, e := range all {
		e.response.HasMapping = hasMapping(v.Project)
		addCauses(c, v, e, i > 0)
	}
	resp := all[0].response
	if resp.Token = s.TokenOf(v.State); who.Actor != "" {
		resp.Actor = all[1].response
		resp.Allowed = resp.Allowed && resp.Actor.Allowed
	}
	resp.Cause = cmp.Or(resp.Denial.GetCause(), resp.Actor.GetDenial().GetCause())
	resp.Omitted, resp.TypeError = omittedIn(resp, v.Project.Schema(), uri, &who), convert.TypeErrorMessage(v.Project.Schema(), typeError)
	return resp, nil
}

// An explanation says why one subject has a permission on a resource, or has not.
type explanation struct {
	who        fsm.Subject
	uri        string
	permission string
	wanted     *fsm.Permission // nil if there is none of that name
	response   *accessv1.ExplainResponse
	unmet      []*explanation           // of its requirements
	giving     []*historyv1.NamedRecord // the permission and roles that have it, if the subject has not

	isRequired       bool // the permission is a requirement of the requested one
	isRequiredOnPath bool // and is checked on a path above the resource

	// The evidence from which a diagnosis picks the cause of a denial.
	ownUnmet          *accessv1.UnmetCondition // of a grant that is not everyone's
	anyUnmet          *accessv1.UnmetCondition // of any grant
	hasParents        bool                     // stored, sent or declared by its type
	hasOneAncestor    bool
	grantedToOthersOn []string // linked ancestors, the nearest first
	isUnknown         bool     // the project has no record of the principal
	loss              loss     // whose event is Denial.Revoked
}

// explain completes an explanation for one subject, whoever acts for it.
func explain(c *rpc.Call, w *rpc.Work, v convert.View, e *explanation) (*explanation, error) {
	who, uri, permission := e.who, e.uri, e.permission
	response := &accessv1.ExplainResponse{ClosedResource: v.Project.ClosedAbove(uri)}
	e.response = response
	wanted, known := v.Project.Permission(permission)
	if !known {
		response.Denial = &accessv1.Denial{Reason: accessv1.DenialReason_NO_SUCH_PERMISSION, SimilarPermissions: similar(w, permission, permissionNames(c, v))}
		return e, nil
	}
	e.wanted = wanted
	e.permission = wanted.Name // the request can have its ID
	whole, redaction := v.Project, c.Redaction(v.Project)
	v.Project = whole.WithRedaction(redaction)
	v.Project.Ancestors(uri, who.Parents) // so that the flag does not depend on what is granted there
	response.Redacted = convert.OnlyTrue(redaction.Applied)
	var sources []fsm.Source
	more := false
	for by, err := range v.Project.Giving(who, uri, wanted) {
		if err != nil && len(sources) == 0 {
			return nil, err
		}
		if more = err != nil; !more {
			sources = append(sources, by)
		}
	}
	response.Allowed = len(sources) > 0 || redaction.Applied && whole.Allows(who, uri, wanted)
	if err := w.Err(); err != nil {
		return nil, err
	}
	response.Sources, response.MoreSources = v.SourceMessages(who.Principal, sources, more, wanted)
	if !response.Allowed {
		response.Denial = e.denial(c, w, v, uri, wanted)
	}
	v.Project = whole
	return e, e.addRequirements(c, w, v, wanted)
}

// permissionNames yields the permissions that the caller may see.
func permissionNames(c *rpc.Call, v convert.View) iter.Seq[string] {
	return func(yield func(string) bool) {
		for p := range v.Project.Permissions("") {
			if c.MaySee("permission.get", "permission", p.Name) && !yield(p.Name) {
				return
			}
		}
	}
}

// similar returns those of the names that may have been meant, as far as it is worth looking.
func similar(w *rpc.Work, name string, names iter.Seq[string]) []string {
	distances, typo, before := map[string]int{}, lookalike.NewTypo(name), w.Used()
	for other := range names {
		if !w.Spend(1+len(other)/2) || w.Used()-before > similarSteps {
			break
		}
		if distance, near := typo.Distance(other); near {
			distances[other] = distance
		}
	}
	all := slices.SortedFunc(maps.Keys(distances), func(a, b string) int {
		return cmp.Or(cmp.Compare(distances[a], distances[b]), strings.Compare(a, b))
	})
	return all[:min(len(all), maxNear)]
}

// giving returns the permission, and the roles that have it and can be granted on the resource: those without conditions first, and of
// these those with the fewest permissions.
func giving(v convert.View, uri string, wanted *fsm.Permission) []*historyv1.NamedRecord {
	all := []*historyv1.NamedRecord{{Id: wanted.ID.String(), Name: wanted.Name}}
	var roles []*fsm.Role
	sizes, conditions := map[*fsm.Role]int{}, map[*fsm.Role][]fsm.Condition{}
	for role := range v.Project.RolesGiving(uri, wanted) { // whose limit covers this work too
		roles, sizes[role], conditions[role] = append(roles, role), v.Project.RoleSize(role), role.Conditions()
		if ways := v.Project.Ways(fsm.Subject{OnConditions: true}, role, wanted); ways != nil {
			conditions[role] = ways[0].Conditions
		}
	}
	slices.SortStableFunc(roles, func(a, b *fsm.Role) int {
		return cmp.Or(cmp.Compare(len(conditions[a]), len(conditions[b])), cmp.Compare(sizes[a], sizes[b]))
	})
	for _, role := range roles {
		all = append(all, &historyv1.NamedRecord{Id: role.ID.String(), Name: role.Name, Conditions: convert.TextsOf(conditions[role])})
	}
	return all
}

// denial says why the subject does not have a permission, and what comes closest.
func (e *explanation) denial(c *rpc.Call, w *rpc.Work, v convert.View, uri string, wanted *fsm.Permission) *accessv1.Denial {
	who, why := e.who, v.Project.WhyDeniedWithin(c.Subtree(v.Project, uri), e.who, uri, wanted, maxNear, maxNear)
	d := &accessv1.Denial{Reason: convert.DenialReasons[why.Reason], HeldOn: why.HeldOn, HeldConditionally: convert.OnlyTrue(why.HeldConditionally)}
	if why.UnmetRequirement != nil {
		d.HeldOn = why.HeldWithParents
		d.UnmetRequirement = new(why.UnmetRequirement.Name)
	}
	if why.SearchedBelow != "" {
		d.SearchedBelow = &why.SearchedBelow
	}
	if why.Blocked != nil {
		d.Blocked = v.SourceMessage(who.Principal, *why.Blocked, wanted)
	}
	if why.Stop != nil {
		d.Stop = convert.StopMessages(*why.Stop)[0]
	}
	if why.Reason == fsm.DeniedStopped || why.Reason == fsm.DeniedStoppedOnResource || why.Reason == fsm.DeniedRequirementNotMet {
		e.giving = []*historyv1.NamedRecord{{Id: wanted.ID.String(), Name: wanted.Name}}
		return d
	}
	if !slices.ContainsFunc(why.Unmet, func(u fsm.UnmetCondition) bool { return !v.Project.Applies(u.URI, uri) }) { // or a chain leads to a grant
		d.ChainEnds = chainEnds(v, uri, &who)
	}
	for _, unmet := range why.Unmet {
		d.UnmetConditions = append(d.UnmetConditions, unmetMessage(who, unmet.Condition, convert.RoleRecord(unmet.Role), unmet.URI))
	}
	if why.ClosedOff != nil {
		d.ClosedOff = v.SourceMessage(who.Principal, *why.ClosedOff, wanted)
	}
	if closed := why.ClosedParent; closed != nil {
		d.ClosedParent = &accessv1.ClosedParent{ResourceUri: closed.URI, Source: v.SourceMessage(who.Principal, closed.Source, wanted)}
	}
	d.BlockingLink = e.blockingLinkMessage(c, v, why.BlockingLink)
	e.addEvidence(c, v, why)
	if e.isUnknown {
		d.SimilarPrincipals = withOtherLetters(similar(w, who.Principal, principalsLike(w, v.Project, who.Principal, uri)), who.Principal)
	}
	e.giving = giving(v, uri, wanted)
	for _, role := range e.giving[1:] {
		if len(d.Roles) == maxNear {
			break
		}
		if found, ok := v.Project.Role(role.Id); ok && c.Caller.ReadsRole(v.Project, found) {
			d.Roles = append(d.Roles, role)
		}
	}
	return d
}

// addHistory adds the latest event that gave the subject some of each source, or that took the permission from it.
func addHistory(w *rpc.Work, v convert.View, e *explanation) {
	who, uri, resp := e.who, e.uri, e.response
	if d := resp.Denial; d != nil {
		history := grantsInHistory(w, v, []string{who.Principal})
		switch d.Reason {
		case accessv1.DenialReason_STOPPED:
			d.Revoked = history.stop(who.Principal)
		case accessv1.DenialReason_STOPPED_ON_RESOURCE:
			d.Revoked = resourceStopEvent(w, v, d.Stop, e.giving[0].Id)
		case accessv1.DenialReason_NO_SUCH_PERMISSION, accessv1.DenialReason_REQUIREMENT_NOT_MET: // it has lost no grant of the permission
		default:
			history.filter.Resource, history.filter.Following = uri, true // so that it has what happened to roles and groups, too
			ancestry, limits := findPastAncestry(w, v, who, uri)
			history.filter.Ancestors = map[fsm.ID][]string{v.Project.ID: ancestry[1:]}
			history.query = lostAccessQuery(w, v, who, ancestry, limits)
			e.loss = newLostAccess(v, w, who, ancestry, limits, e.giving[0].Id).find(e.giving[0].Name, history)
			d.Revoked = e.loss.event
			if e.isUnknown && !isAbsentFromHistory(w, v, who.Principal) {
				e.isUnknown = false
				d.SimilarPrincipals = nil
			}
		}
		return
	}
	// An event gives somebody something: a permission or role on a resource, or what a group has.
	type given struct{ to, what string }
	sources := map[given][]*accessv1.Source{}
	to, where := fsm.NewHistoryQuery(v.Organisation), fsm.NewHistoryQuery(v.Organisation)
	for _, source := range resp.Sources {
		holder := who.Principal
		if source.Everyone {
			holder = fsm.Everyone
		}
		for _, group := range source.Groups {
			sources[given{holder, group}] = append(sources[given{holder, group}], source)
			to.Principal(holder)
			where.Members(group)
			holder = group
		}
		to.Principal(holder)
		where.On(source.ResourceUri)
		for _, record := range slices.Concat(source.Permissions, source.Roles) {
			what := given{holder, record.Id + source.ResourceUri}
			sources[what] = append(sources[what], source)
		}
	}
	var principals []string
	for name := range v.Project.HoldersNear(who, append(v.Project.Ancestors(uri, who.Parents), uri)...) {
		if principals = append(principals, name); len(principals) == maxSearchedHolders {
			break
		}
	}
	missing, history := len(resp.Sources), grantsInHistory(w, v, principals)
	// With scopes, an event lists only the change that gave the source: everyone, or a shared group, has grants in all tenants.
	if v.Project.UsesScopes() {
		history.query = to.New().Both(to, where)
	}
	for event, change := range history.changes() {
		if change.Action != historyv1.Action_GRANTED {
			continue
		}
		whats := []string{change.GetRecord().GetName()} // the group, if it is a membership
		for _, record := range slices.Concat(change.Permissions, change.Roles) {
			whats = append(whats, record.Id+change.ResourceUri)
		}
		for _, what := range whats {
			for _, source := range sources[given{convert.PrincipalOf(change), what}] {
				if source.Granted == nil {
					if source.Granted = event; v.Project.UsesScopes() {
						source.Granted = withOnly(event, change)
					}
					missing--
				}
			}
		}
		if missing == 0 {
			return
		}
	}
}

// A historySearch looks for changes of a project, the latest first, as far as the caller may see them and it is worth
// looking.
type historySearch struct {
	work   *rpc.Work
	filter *events.Filter
	query  *fsm.HistoryQuery // finds at least the changes that are needed; nil for all
	steps  int               // how much work it is worth
	last   fsm.StoredEntry   // where the search ended, if it did not look at everything
	isCut  bool
}

// grantsInHistory searches for what was granted to principals, and revoked.
func grantsInHistory(w *rpc.Work, v convert.View, principals []string) *historySearch {
	filter := &events.Filter{Organisation: w.Call.Caller.Organisation, Project: v.Project.Name, Principals: principals}
	return &historySearch{work: w, filter: filter, query: filter.Query(), steps: historySteps}
}

// withOnly returns a copy of an event with one of its changes.
func withOnly(event *historyv1.Event, change *historyv1.Change) *historyv1.Event {
	all := event.Changes
	defer func() { event.Changes = all }()
	event.Changes = []*historyv1.Change{change}
	return proto.CloneOf(event)
}

// stop returns the event that stopped a principal.
func (h *historySearch) stop(principal string) *historyv1.Event {
	for event, change := range h.changes() {
		if change.Action == historyv1.Action_STOPPED && change.Type != historyv1.RecordType_RESOURCE_STOP && change.PrincipalId == principal {
			return withOnly(event, change)
		}
	}
	return nil
}

func (h *historySearch) changes() iter.Seq2[*historyv1.Event, *historyv1.Change] {
	c, viewer, before := h.work.Call, h.work.Call.Viewer(), h.work.Used()
	return func(yield func(*historyv1.Event, *historyv1.Change) bool) {
		for stored := range c.State.SearchBefore(h.query, fsm.Epoch{}, 0, 0, h.work.Budget) {
			event := c.EventMessage(h.work, viewer, h.filter, stored)
			if h.work.Err() != nil || h.work.Used()-before > h.steps {
				h.last, h.isCut = stored, true
				return
			}
			if event == nil {
				continue
			}
			epoch, revision := stored.Place()
			event.Token = rpc.HistoryPosition{Epoch: epoch, Revision: revision}.Token(c.State.Cluster)
			for _, change := range event.Changes {
				if !yield(event, change) {
					return
				}
			}
		}
	}
}
