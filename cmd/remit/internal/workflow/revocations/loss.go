package revocations

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// A place is where a change is in the history.
type place struct {
	api.Position
	time  time.Time
	index int // within its event
}

// compare uses times only across epochs, in which revisions can repeat.
func (p place) compare(other place) int {
	if p.Epoch != other.Epoch {
		return p.time.Compare(other.time)
	}
	return cmp.Or(cmp.Compare(p.Revision, other.Revision), cmp.Compare(p.index, other.index))
}

type scope struct{ organisation, project string }

// An aspect says what a decision is about.
type aspect byte

const (
	wholeRecord aspect = iota
	rolePermission
	includedRole
	roleCondition
	// allAccess is what a deleted group or a removed principal had. The events omit the former, and of the latter what was gone already.
	allAccess
	apiKey
	providerUser
	// unrepeatable is what an owner's key cannot change, or could not undo.
	unrepeatable
)

// A subject has a record, in which roles and permissions are IDs, since a lost change can have renamed them.
type subject struct {
	aspect aspect
	planner.Record
	part string // of a role, or the ID of a key or a user
}

// A decision is the last lost change of a subject.
type decision struct {
	at place
	// until is how long it left access: 0 after a removal or a restriction, and planner.Never after its opposite.
	until planner.Expiry
}

// A loss has the net effect of the changes after a base. They can arrive in any order, and more than once.
type loss struct {
	base      fsm.Ancestor
	current   fsm.Epoch
	except    Revisions
	decisions map[scope]map[subject]decision
	names     map[string]string // by ID
	splits    []string
	last      place
}

func newLoss(base fsm.Ancestor, current fsm.Epoch, except Revisions) *loss {
	return &loss{base: base, current: current, except: except, decisions: map[scope]map[subject]decision{}, names: map[string]string{}}
}

// has reports whether a change was lost. That includes the epochs of the restores between the base and the current one.
func (l *loss) has(at place) bool {
	if at.Epoch == l.base.Epoch {
		return at.Revision > l.base.Revision
	}
	return at.Epoch != l.current && at.Cluster == l.base.Cluster && at.time.UnixMilli() > l.base.Time
}

// isBefore reports whether a change precedes all lost ones.
func (l *loss) isBefore(at place) bool {
	return !l.has(at) && (at.Epoch == l.base.Epoch || at.Cluster == l.base.Cluster && at.Epoch != l.current)
}

func (l *loss) addEvent(at api.Position, e *historyv1.Event) {
	for i, c := range e.Changes {
		l.add(place{at, e.Time.AsTime(), i}, e.OrganisationId, c)
	}
}

// add ignores a change that was not lost.
func (l *loss) add(at place, organisation string, c *historyv1.Change) {
	if !l.has(at) {
		return
	}
	if at.compare(l.last) > 0 {
		l.last = at
	}
	if l.except.use(at.Revision) {
		return
	}
	for _, named := range slices.Concat(c.Permissions, c.Roles, c.RemovedPermissions, c.RemovedRoles) {
		l.names[named.Id] = named.Name
	}
	if l.names[c.Id] = c.GetRecord().GetName(); c.GetRecord().GetLike() != nil {
		l.splits = append(l.splits, c.Record.Name)
	}
	decisions := l.in(scope{organisation, c.ProjectName})
	decide(c, func(s subject, until planner.Expiry) {
		if old, exists := decisions[s]; !exists || at.compare(old.at) > 0 {
			decisions[s] = decision{at, until}
		}
	})
}

func (l *loss) in(s scope) map[subject]decision {
	if l.decisions[s] == nil {
		l.decisions[s] = map[subject]decision{}
	}
	return l.decisions[s]
}

// decide calls set with each subject of a change, and with how long the change leaves its access.
func decide(c *historyv1.Change, set func(subject, planner.Expiry)) {
	name, until := c.GetRecord().GetName(), planner.ExpiryOf(c.GetRecord().GetUntil())
	switch c.Action { // unlike planner.DirectionOfEvent, this must be exact for keys and provisioned users too
	case historyv1.Action_REVOKED, historyv1.Action_UNLINKED, historyv1.Action_DELETED, historyv1.Action_INVALIDATED, historyv1.Action_STOPPED,
		historyv1.Action_CLOSED:
		until = 0
	}
	record := func(kind planner.Kind, name string) subject {
		return subject{Record: planner.Record{Kind: kind, Principal: cli.HolderOf(c), Resource: c.ResourceUri, Name: name}}
	}
	manual := func(text string) subject { return subject{aspect: unrepeatable, part: text} }
	if c.GetCause().GetType() == historyv1.CauseType_PRINCIPAL_REMOVED && !fsm.IsGroup(c.Cause.From) && c.Cause.From != "" {
		set(subject{aspect: allAccess, part: c.Cause.From}, 0)
	}
	switch c.Type {
	case historyv1.RecordType_GRANT:
		for r := range planner.Grants(cli.HolderOf(c), c.ResourceUri, ids(c.Permissions), ids(c.Roles)) {
			set(subject{Record: r}, until)
		}
	case historyv1.RecordType_RESOURCE_STOP:
		for r := range planner.Stops(cli.HolderOf(c), c.ResourceUri, ids(c.Permissions)) {
			set(subject{Record: r}, until)
		}
	case historyv1.RecordType_MEMBERSHIP:
		set(record(planner.Membership, name), until)
	case historyv1.RecordType_LINK:
		set(record(planner.Link, c.GetRecord().GetParentUri()), until)
	case historyv1.RecordType_RESOURCE:
		set(record(planner.Closed, ""), until)
	case historyv1.RecordType_PRINCIPAL:
		set(record(planner.Stopped, ""), until)
	case historyv1.RecordType_GROUP:
		if set(record(planner.Group, name), until); until == 0 {
			set(subject{aspect: allAccess, part: name}, 0)
		}
	case historyv1.RecordType_ROLE:
		if set(record(planner.Role, c.Id), until); c.Action == historyv1.Action_UPDATED {
			decideOnRole(c, set)
		}
	case historyv1.RecordType_PERMISSION:
		if set(record(planner.Permission, c.Id), until); c.Action == historyv1.Action_UPDATED {
			decideOnRestrictions(rulesOf(c.Id, c.Before), rulesOf(c.Id, c.Record), set)
		}
	case historyv1.RecordType_API_KEY:
		set(subject{aspect: apiKey, part: c.Id}, until)
	case historyv1.RecordType_PROVIDER_USER:
		if c.Action != historyv1.Action_UPDATED { // which leaves a user deactivated
			set(subject{aspect: providerUser, part: c.Id}, until)
		}
	case historyv1.RecordType_PROVIDER_MEMBERSHIP:
		set(manual("have the identity provider remove "+cli.Name(c.PrincipalId)+" from "+cli.Name(name)), until)
	case historyv1.RecordType_PROVIDER, historyv1.RecordType_PROVIDER_GROUP, historyv1.RecordType_PROJECT, historyv1.RecordType_ORGANISATION:
		if what := strings.ToLower(strings.ReplaceAll(c.Type.String(), "_", " ")) + " " + cli.Name(name); c.Action == historyv1.Action_DELETED {
			set(manual("delete "+what), 0)
		} else if c.Type == historyv1.RecordType_PROVIDER && c.Action == historyv1.Action_UPDATED {
			set(manual("reconfigure "+what), 0)
		}
	}
}

func ids(all []*historyv1.NamedRecord) []string { return cli.Map(all, (*historyv1.NamedRecord).GetId) }

func decideOnRole(c *historyv1.Change, set func(subject, planner.Expiry)) {
	parts := func(a aspect, texts []string) []subject {
		return cli.Map(texts, func(text string) subject { return subject{a, planner.Record{Kind: planner.Role, Name: c.Id}, text} })
	}
	// To lack a permission or a role restricts it, as to have a condition does.
	decideOnRestrictions(parts(rolePermission, ids(c.Permissions)), parts(rolePermission, ids(c.RemovedPermissions)), set)
	decideOnRestrictions(parts(includedRole, ids(c.Roles)), parts(includedRole, ids(c.RemovedRoles)), set)
	decideOnRestrictions(parts(roleCondition, c.GetBefore().GetConditions()), parts(roleCondition, c.GetRecord().GetConditions()), set)
}

func decideOnRestrictions(before, after []subject, set func(subject, planner.Expiry)) {
	isLifted := map[subject]bool{}
	for _, s := range before {
		isLifted[s] = true
	}
	for _, s := range after {
		if !isLifted[s] {
			set(s, 0)
		}
		delete(isLifted, s)
	}
	for s := range isLifted {
		set(s, planner.Never)
	}
}

func rulesOf(permission string, r *historyv1.Record) (all []subject) {
	for _, required := range r.GetRequirements() {
		all = append(all, subject{Record: planner.Requires(permission, required.Name, required.On)})
	}
	if r.GetReserved() {
		all = append(all, subject{Record: planner.Record{Kind: planner.Reserved, Name: permission}})
	}
	return all
}
