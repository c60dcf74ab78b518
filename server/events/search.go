package events

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

var (
	// scopedTypes are those whose records can have a scope.
	scopedTypes = []fsm.RecordType{fsm.TypeRole, fsm.TypeGroup, fsm.TypeMembership}
	// sharedTypes can concern every resource of a project, unless they have a scope. A stop on a resource is found by its path instead.
	sharedTypes = append(slices.Clone(scopedTypes), fsm.TypePermission, fsm.TypeResourceTypes,
		fsm.TypeProvider, fsm.TypePushedUser, fsm.TypePushedGroup, fsm.TypePushedMembership)
)

// Query returns a query that finds all changes of the filter's organisation that match. It is nil if the filter names no subject.
// It does not narrow the search to escalations.
func (f *Filter) Query() *fsm.HistoryQuery { return f.query(nil) }

// query is Query with a query that finds the escalations that the filter asks for. That can be nil.
func (f *Filter) query(escalations *fsm.HistoryQuery) *fsm.HistoryQuery {
	q := fsm.NewHistoryQuery(f.Organisation.ID)
	var subjects []*fsm.HistoryQuery // a change has to be in each, or be one that is held
	if f.Resource != "" && f.Resource != "/" {
		subjects = append(subjects, f.addStopped(f.addResource(q.New())))
	}
	if len(f.Principals) > 0 && !f.Following { // who follows hears of all groups
		subjects = append(subjects, f.addPrincipals(q.New()))
	}
	if f.Role != "" {
		subjects = append(subjects, addRecord(q.New().RoleName(f.Role), f.Role))
	}
	if _, isID := fsm.ParseID(f.Permission); isID {
		subjects = append(subjects, f.addPermission(q.New()))
	}
	if escalations != nil && len(subjects) > 0 { // on its own, it comes after the filters below, which usually find less
		subjects = append(subjects, escalations)
	}
	switch {
	case len(subjects) > 1:
		return f.addStopsOfEveryone(f.addHeld(q.Both(subjects[0], subjects[1])))
	case len(subjects) == 1:
		return f.addStopsOfEveryone(f.addHeld(subjects[0]))
	case f.Key != "":
		return q.Caller(f.Key)
	case f.OnBehalfOf != "":
		return q.OnBehalfOf(f.OnBehalfOf)
	case f.Reviews:
		return q.Unscoped(fsm.TypeReview)
	}
	return escalations
}

func (f *Filter) addResource(q *fsm.HistoryQuery) *fsm.HistoryQuery {
	if !f.Following { // then what is scoped above the resource does not match
		for _, ancestors := range f.Ancestors {
			for _, uri := range ancestors {
				q.ResourcesAbove(uri)
			}
		}
		return q.NearResources(f.Resource)
	}
	addAncestors(q, f.Ancestors).Near(f.Resource)
	q.Unscoped(sharedTypes...).Unscoped(fsm.TypeProject, fsm.TypeKey, fsm.TypeReview, fsm.TypeOrganisation)
	if !f.usesScopes(f.Project) {
		q.Scoped(scopedTypes...).Unscoped(fsm.TypeResource)
	}
	return q
}

// addStopped adds the stops of principals, of which a watch of a resource has to hear too.
func (f *Filter) addStopped(q *fsm.HistoryQuery) *fsm.HistoryQuery {
	if f.Following {
		q.Unscoped(fsm.TypePrincipal)
	}
	return q
}

func (f *Filter) addPrincipals(q *fsm.HistoryQuery) *fsm.HistoryQuery {
	for _, principal := range f.Principals {
		if q.Principal(principal); fsm.IsGroup(principal) {
			q.Group(principal).Members(principal)
		}
	}
	return q
}

// addStopsOfEveryone adds what addPrincipals cannot, since its query is one side of an intersection.
func (f *Filter) addStopsOfEveryone(q *fsm.HistoryQuery) *fsm.HistoryQuery {
	if len(f.Principals) == 0 || f.Following {
		return q
	}
	if f.Resource == "" || f.Resource == "/" {
		return q.StopsOfEveryone()
	}
	return q.Both(q.New().StopsOfEveryone(), f.addResource(q.New()))
}

func (f *Filter) addPermission(q *fsm.HistoryQuery) *fsm.HistoryQuery {
	for id := range f.Required {
		q.Record(id).Uses(id)
	}
	if f.Following {
		q.Unscoped(fsm.TypeResourceStop)
	}
	return addRecord(q, f.Permission)
}

func (f *Filter) addHeld(q *fsm.HistoryQuery) *fsm.HistoryQuery {
	for id := range f.Held {
		q.Record(id)
	}
	return q
}

func addRecord(q *fsm.HistoryQuery, idOrName string) *fsm.HistoryQuery {
	if id, isID := fsm.ParseID(idOrName); isID {
		q.Record(id).Uses(id)
	}
	return q
}

// Query returns a query that finds all that the viewer may see and the filter matches, or nil to read everything. The cost of a search
// shows in where its pages end. So the query names a subject only if the viewer may read about it, and otherwise selects what the viewer
// may see.
func (v *Viewer) Query(f *Filter) *fsm.HistoryQuery {
	q := v.query(f)
	if q != nil && v.Operator {
		q.Organisations()
	}
	return q
}

func (v *Viewer) query(f *Filter) *fsm.HistoryQuery {
	grant := fsm.Change{Type: fsm.TypeGrant, Scope: fsm.Scope{Organisation: v.Organisation.ID}, Grant: fsm.Grant{URI: "/"}}
	p, inProject := v.Organisation.Project(f.Project)
	if inProject {
		grant.Project, grant.ProjectName = p.ID, p.Name
	}
	allowed := *f
	if v.audits(&grant) {
		return allowed.query(v.escalations(f, grant))
	}
	if allowed.Key, allowed.OnBehalfOf = "", ""; v.mayRead(&grant) {
		return allowed.query(v.escalations(f, grant))
	}
	if grant.Grant.URI = f.Resource; f.Resource != "" && (v.audits(&grant) || v.mayRead(&grant)) {
		q := f.addHeld(f.addResource(fsm.NewHistoryQuery(v.Organisation.ID)))
		if !inProject || v.holds("principal.list") { // without a project, it may audit one
			f.addStopped(q)
		}
		return q
	}
	if !inProject {
		return nil
	}
	return v.reachIn(p)
}

// escalations returns a query for those that a filter asks for, or nil. The viewer may see a grant on the root of the filter's project.
// Of each type of record that it may not see in full, the query finds all changes, so that its cost does not tell which are escalations.
func (v *Viewer) escalations(f *Filter, grant fsm.Change) *fsm.HistoryQuery {
	q := fsm.NewHistoryQuery(v.Organisation.ID)
	switch {
	case !f.Escalations:
		return nil
	case v.ActsEverywhere() && v.holds(auditRight):
		return q.Escalations()
	case grant.ProjectName == "":
		return nil
	}
	for t := range recordTypes {
		switch {
		case t.IsOfProvider() && (f.Following || len(f.Principals) > 0): // these match although they are in another project
			q.Unscoped(t)
		case v.audits(&grant) || v.readsAll(t, grant):
			q.EscalationsIn(f.Project, t)
		default:
			q.Unscoped(t).Scoped(t)
		}
	}
	return q
}

// readsAll reports whether the viewer may read every record of a type in the project of a change, which is on the root.
func (v *Viewer) readsAll(t fsm.RecordType, c fsm.Change) bool {
	c.Type = t
	c.Name = index.Wildcard // stands for any name
	c.Parent = c.Grant.URI
	switch t {
	case fsm.TypeRole:
		return v.mayRead(&c) && v.holdsOn("role.get", &c, "/")
	case fsm.TypeGroup, fsm.TypeMembership:
		return v.mayRead(&c) && v.holdsOn("principal.assignment.list", &c, "/")
	}
	return v.mayRead(&c)
}

// reachIn returns a query for all that the viewer may see in a project, if its admin permissions cover only some of the resources.
func (v *Viewer) reachIn(p *fsm.Project) *fsm.HistoryQuery {
	q := fsm.NewHistoryQuery(v.Organisation.ID).Unscoped(sharedTypes...)
	if v.holds("principal.list") { // every tenant adds to these
		q.Unscoped(fsm.TypePrincipal, fsm.TypePrincipalName)
	}
	if !p.UsesScopes() {
		q.Scoped(scopedTypes...)
	}
	administration, _ := v.Organisation.Project(fsm.BuiltInProject)
	root := fsm.ManagementURI(v.Organisation.ID, "project", p.Name, "resource")
	for _, holder := range v.Holders() {
		for g := range administration.Grants(holder, "") {
			if index.Covers(g.URI, root) {
				return nil
			}
			if index.ReachesBelow(g.URI, root) {
				q.Near(cmp.Or(strings.TrimPrefix(index.Narrow(g.URI, root), root), "/"))
			}
		}
	}
	return q
}

// StoredEvent is Event for an entry that is not read yet. If the filter limits the changes, and all of them are wanted and visible, it
// only counts the rest.
func (v *Viewer) StoredEvent(stored fsm.StoredEntry, f *Filter) *historyv1.Event {
	if _, isNarrowed := stored.Narrowed(); f.Requests && !isNarrowed {
		return v.Event(stored.Read().WithRequests(), f)
	}
	if f.MaxChanges == 0 || len(f.Principals) > 0 || f.Resource != "" {
		return v.Event(stored.Read(), f)
	}
	e, count, kinds := stored.Beginning(f.MaxChanges)
	if e == nil || slices.ContainsFunc(kinds, func(c fsm.Change) bool { return !f.matches(e, &c) || !v.audits(&c) }) {
		return v.Event(stored.Read(), f)
	}
	event := v.Event(e, f)
	if event != nil {
		omit(event, count-len(e.Changes))
	}
	return event
}

// omit counts changes that an event leaves out.
func omit(event *historyv1.Event, changes int) {
	if changes > 0 {
		event.OmittedChanges = new(event.GetOmittedChanges() + int32(changes))
	}
}
