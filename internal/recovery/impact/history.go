package impact

import (
	"hash/maphash"
	"iter"

	"github.com/remit-io/remit/fsm"
)

// A subject names something that a change can take away or restrict. Which fields are set depends on the kind.
type subject struct {
	kind         fsm.RestrictionKind
	organisation fsm.ID
	project      string
	who, on      string
	id, role     fsm.ID
}

// These kinds of subjects stand for many records, which the history does not list.
const (
	// deletedByID is a role, a permission, a key or an organisation, and deletedGroup a group.
	deletedByID  fsm.RestrictionKind = "deleted"
	deletedGroup fsm.RestrictionKind = "deleted group"
	// allOn is everything that a principal has on one pattern, and allBelow also what it has below it.
	allOn    fsm.RestrictionKind = "all on"
	allBelow fsm.RestrictionKind = "all below"
)

// A call is an entry of the history that matters to remit recover revocations.
type call struct {
	entry fsm.StoredEntry
	group *Group // shared by the calls of one operation
}

// A history says which calls since the backup have taken what away.
//
// To save memory, the maps have only the hash of a subject, with the number of the last call that removed it, or that asked
// for that and found nothing. Calls count from 1, so that 0 stands for none.
type history struct {
	states    States
	calls     []call
	seed      maphash.Seed
	removed   map[uint64]int
	requested map[uint64]int
	// hasGrantedAgain says that the entry being read brings back what an earlier one removed.
	hasGrantedAgain bool
}

// An operation is the calls that their caller has given one name.
type operation struct {
	epoch, key fsm.ID
	name       string
}

func readHistory(s States) *history {
	h := &history{states: s, calls: make([]call, 1), seed: maphash.MakeSeed(), removed: map[uint64]int{}, requested: map[uint64]int{}}
	operations := map[operation]*Group{}
	unfinished := map[fsm.Cause]*Group{} // the requests that a later call continues
	for stored := range entriesSince(s.Current, s.Backup) {
		e := stored.Read()
		h.hasGrantedAgain = false
		h.index(e)
		if onlyAdds(e) && !h.hasGrantedAgain {
			continue
		}
		name := operation{e.Epoch, e.Key, e.Operation}
		group := operations[name]
		for _, cause := range e.Causes {
			if group == nil {
				group = unfinished[requestOf(cause)]
			}
			delete(unfinished, requestOf(cause))
		}
		if group == nil {
			group = &Group{limit: maxWhole}
		}
		if e.Operation != "" {
			operations[name] = group
		}
		for _, cause := range e.Causes {
			if cause.More {
				unfinished[requestOf(cause)] = group
			}
		}
		group.calls = append(group.calls, len(h.calls))
		h.calls = append(h.calls, call{stored, group})
	}
	return h
}

// requestOf returns what is the same in all calls of a request.
func requestOf(c fsm.Cause) fsm.Cause {
	return fsm.Cause{Kind: c.Kind, Project: c.Project, From: c.From, To: c.To}
}

// entriesSince yields the entries after a backup, as far as the history has them.
func entriesSince(current, backup *fsm.State) iter.Seq[fsm.StoredEntry] {
	if entries, isComplete := current.HistoryAfter(backup.Epoch, backup.Revision); isComplete {
		return entries
	}
	return func(yield func(fsm.StoredEntry) bool) {
		entries, ok := current.HistoryAfter(current.HistoryStart())
		if !ok {
			return
		}
		lastChanged := backup.LastChanged()
		for e := range entries {
			epoch, revision := e.Place()
			isLater := revision > backup.Revision
			if epoch != backup.Epoch {
				isLater = e.Header().Time > lastChanged
			}
			if isLater && !yield(e) {
				return
			}
		}
	}
}

// onlyAdds reports whether an entry does nothing but create records, so that a range of revisions may include it without any effect.
func onlyAdds(e *fsm.Entry) bool {
	for i := range e.Changes {
		c := &e.Changes[i]
		isAddition := c.Action == fsm.Granted || c.Action == fsm.Linked || c.Action == fsm.Created
		if !isAddition || c.Until != 0 {
			return false
		}
	}
	return len(e.Changes) > 0 && len(e.Causes) == 0 && len(e.Requests()) == 0
}

// index notes what the next call does.
func (h *history) index(e *fsm.Entry) {
	for c := range e.Edits() {
		h.indexChange(c)
	}
	for _, request := range e.Requests() {
		h.indexChange(&request)
	}
	for _, cause := range e.Causes {
		s := subject{organisation: e.Organisation, id: cause.Project, who: cause.From, on: cause.To}
		switch cause.Kind {
		case fsm.PrincipalRemoved, fsm.PrincipalRemovedFrom, fsm.GrantsRevokedBelow:
			s.kind = allBelow
		case fsm.GrantsRevoked:
			s.kind = allOn
		default:
			continue
		}
		h.note(s, fsm.Requested)
	}
}

// note records what the next call does to a subject.
func (h *history) note(s subject, action fsm.Action) {
	hash := maphash.Comparable(h.seed, s)
	switch action {
	case fsm.Requested:
		h.requested[hash] = len(h.calls)
	case fsm.Granted, fsm.Linked, fsm.Created, fsm.Opened, fsm.Started:
		h.hasGrantedAgain = h.hasGrantedAgain || h.removed[hash] != 0 || h.requested[hash] != 0
		delete(h.removed, hash)
		delete(h.requested, hash)
	default:
		h.removed[hash] = len(h.calls)
	}
}

func (h *history) indexChange(c *fsm.Change) {
	inProject := func(kind fsm.RestrictionKind, who, on string) subject {
		return subject{kind: kind, organisation: c.Organisation, project: c.ProjectName, who: who, on: on}
	}
	inOrganisation := func(kind fsm.RestrictionKind) subject {
		return subject{kind: kind, organisation: c.Organisation, who: c.Name}
	}
	principal, uri := c.Grant.Principal, c.Grant.URI
	isUpdate := c.Action == fsm.Updated
	setsExpiry := c.Until != 0 && (isUpdate || c.Action == fsm.Granted)
	noteExpiry := func(principal, detail string) {
		if setsExpiry {
			h.note(inProject(fsm.RestrictionExpiry, fsm.InWords(principal), detail), fsm.Updated)
		}
	}

	switch c.Type {
	case fsm.TypeGrant:
		s := inProject(kindGrant, principal, uri)
		for r := range c.Records() {
			s.id = r.ID
			if !isUpdate {
				h.note(s, c.Action)
			}
		}
		if !setsExpiry {
			return
		}
		for _, role := range c.Grant.Roles {
			noteExpiry(principal, expiryOfRole(nameIn(h.states.Current, c.Scope, role.ID, role.Name), uri))
		}
		for _, permission := range c.Grant.Permissions {
			noteExpiry(principal, expiryOfPermission(nameIn(h.states.Current, c.Scope, permission.ID, permission.Name), uri))
		}
	case fsm.TypeMembership:
		if !isUpdate {
			h.note(inProject(kindMembership, principal, c.Name), c.Action)
		}
		noteExpiry(principal, expiryOfMembership(c.Name))
	case fsm.TypeKey:
		if c.Action == fsm.Invalidated {
			h.note(inProject(fsm.RestrictionInvalidatedKey, c.ID.String(), ""), c.Action)
			h.note(subject{kind: deletedByID, id: c.ID}, c.Action)
		}
		noteExpiry(fsm.KeyPrincipal(c.ID), "key "+c.Name)
	case fsm.TypeLink:
		s := inProject(kindLink, c.Parent, uri)
		for r := range c.Records() {
			s.id = r.Pass
			s.role = r.ID
		}
		if !isUpdate {
			h.note(s, c.Action)
		}
		noteExpiry(uri, expiryOfLink(c.Parent))
	case fsm.TypeResource:
		h.note(inProject(fsm.RestrictionClosedResource, uri, ""), c.Action)
	case fsm.TypePrincipal:
		h.note(inProject(fsm.RestrictionStop, principal, ""), c.Action)
	case fsm.TypeResourceStop:
		if c.Action != fsm.Started { // which may leave other permissions stopped
			h.note(inProject(fsm.RestrictionResourceStop, fsm.InWords(principal), uri), c.Action)
		}
	case fsm.TypeGroup:
		if c.Action == fsm.Deleted { // a new group of the same name is empty
			h.note(inProject(deletedGroup, c.Name, ""), c.Action)
		}
	case fsm.TypeProject:
		if c.Action == fsm.Deleted {
			h.note(inProject(fsm.RestrictionDeletedProject, c.Name, ""), c.Action)
			h.indexKeysOf(c.Scope)
		}
	case fsm.TypeProvider:
		if c.Action != fsm.Created {
			h.note(inOrganisation(fsm.RestrictionProvider), c.Action)
		}
	case fsm.TypePushedUser:
		if c.Action == fsm.Deleted {
			h.note(inOrganisation(fsm.RestrictionDeletedUser), c.Action)
		} else if c.Action == fsm.Stopped {
			h.note(inOrganisation(fsm.RestrictionDeactivatedUser), c.Action)
		}
	case fsm.TypeRole, fsm.TypePermission, fsm.TypeOrganisation:
		if isUpdate {
			h.indexDefinition(c)
		} else {
			h.note(subject{kind: deletedByID, id: c.ID}, c.Action)
		}
	}
}

// indexKeysOf notes the keys that have gone with a project.
func (h *history) indexKeysOf(scope fsm.Scope) {
	if p, ok := projectIn(h.states.After, scope); ok {
		for key := range p.Keys("") {
			h.note(subject{kind: deletedByID, id: key.ID}, fsm.Deleted)
		}
	}
}

// indexDefinition notes how an update restricts a role or a permission.
func (h *history) indexDefinition(c *fsm.Change) {
	notePart := func(id fsm.ID, action fsm.Action) {
		h.note(subject{kind: kindRolePermission, organisation: c.Organisation, project: c.ProjectName, role: c.ID, id: id}, action)
	}
	for _, permission := range c.Removed {
		notePart(permission.ID, fsm.Revoked)
	}
	for _, permission := range c.Added {
		notePart(permission.ID, fsm.Granted)
	}
	for _, role := range c.Excluded {
		notePart(role.ID, fsm.Revoked)
	}
	for _, role := range c.Included {
		notePart(role.ID, fsm.Granted)
	}
	name := nameIn(h.states.After, c.Scope, c.ID, c.Name)
	for kind, isChanged := range map[fsm.RestrictionKind]bool{
		fsm.RestrictionRoleConditions: c.Conditions != c.Before.Conditions,
		fsm.RestrictionRequirement:    c.Requirements != c.Before.Requirements,
		fsm.RestrictionReserved:       c.Reserved != c.Before.Reserved,
	} {
		if isChanged {
			h.note(subject{kind: kind, organisation: c.Organisation, project: c.ProjectName, who: name}, c.Action)
		}
	}
}

func projectIn(s *fsm.State, scope fsm.Scope) (*fsm.Project, bool) {
	o, ok := s.Organisation(scope.Organisation)
	if !ok {
		return nil, false
	}
	return o.ProjectByID(scope.Project)
}

// nameIn returns the name that a role or a permission has in a state. A restriction is listed under that, and a change has the name at its
// time, which is the fallback.
func nameIn(s *fsm.State, scope fsm.Scope, id fsm.ID, fallback string) string {
	p, ok := projectIn(s, scope)
	if !ok {
		return fallback
	}
	if role, ok := p.Role(id.String()); ok {
		return role.Name
	}
	if permission, ok := p.Permission(id.String()); ok {
		return permission.Name
	}
	return fallback
}
