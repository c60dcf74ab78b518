package revocations

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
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
	roleWithheld // from tenants
	// allAccess is what a deleted group or a removed principal had. The events omit the former, and of the latter what was gone already.
	allAccess
	// allOnResource is what goes with a removed resource.
	allOnResource
	// grantsOn are all grants of a principal on a pattern, and grantsBelow also those below it.
	grantsOn
	grantsBelow
	// allBetween are all links from a resource to a parent. The history has a request to remove them as one for the link without limits.
	allBetween
	// unrecorded are the requests of an entry that had too many.
	unrecorded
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
	// movedTo is set if the record has only moved. To remove it would leave nothing to move again.
	movedTo string
	// renamed is the principal whose rename has moved the record.
	renamed string
	// isCarried means that the change named the other end of a move or rename.
	isCarried bool
	// isByRelay means that a mapping made the change, so it counts only where the restored project has none that would repeat it.
	isByRelay bool
}

// A loss has the net effect of the changes after a base. They can arrive in any order, and more than once.
type loss struct {
	base      fsm.Ancestor
	here      api.Position
	except    Revisions
	decisions map[scope]map[subject]decision
	moves     map[move]place
	names     map[string]string // by ID
	splits    map[string]string // the old permissions by the new ones
	last      map[fsm.Epoch]place
	// requests are the decisions that no change shows. They count only after applyRequests.
	requests map[request]decision
	// mapped has the last time that a mapping gave each record.
	mapped map[scopedSubject]place
	// byRelays has the lost changes of mappings, or is nil.
	byRelays *loss
}

// A move is that of a resource, or the rename of a principal.
type move struct {
	scope
	fsm.Cause
	event      api.Position
	isExcepted bool
}

func newLoss(base fsm.Ancestor, here api.Position, except Revisions) *loss {
	return &loss{
		base: base, here: here, except: except, decisions: map[scope]map[subject]decision{}, moves: map[move]place{}, names: map[string]string{},
		splits: map[string]string{}, last: map[fsm.Epoch]place{},
		requests: map[request]decision{}, mapped: map[scopedSubject]place{},
	}
}

// has reports whether a change was lost. That includes the epochs between the base and the current one, which can be another cluster's.
func (l *loss) has(at place) bool {
	if at.Epoch == l.base.Epoch {
		return at.Revision > l.base.Revision
	}
	return at.Epoch != l.here.Epoch && l.base.Time != 0 && at.time.UnixMilli() > l.base.Time
}

// end returns the time of the latest lost change, or zero.
func (l *loss) end() (latest time.Time) {
	for _, at := range l.last {
		if at.time.After(latest) {
			latest = at.time
		}
	}
	return latest
}

func (l *loss) isEarlierEpoch(at place) bool {
	return at.Epoch != l.here.Epoch && (at.Cluster == l.base.Cluster || at.Cluster == l.here.Cluster)
}

// isBefore reports whether a change precedes all lost ones.
func (l *loss) isBefore(at place) bool {
	return !l.has(at) && (at.Epoch == l.base.Epoch || l.isEarlierEpoch(at) && l.base.Time != 0)
}

func (l *loss) addEvent(at api.Position, e *historyv1.Event) {
	add := l.add
	if e.GetMapped() {
		add = l.addMapped
	}
	for i, c := range e.Changes {
		add(place{at, e.Time.AsTime(), i}, e.OrganisationId, c)
	}
}

// addMapped is for a change by a mapping's relay, which repeats that itself if the mapping still exists. Repeated here, a
// restriction would be an operator's, and would outlive its row.
func (l *loss) addMapped(at place, organisation string, c *historyv1.Change) {
	if !l.has(at) {
		return
	}
	if l.byRelays == nil {
		l.byRelays = newLoss(l.base, l.here, l.except)
		l.byRelays.names = l.names
	}
	l.byRelays.add(at, organisation, c)
	l.noteMapped(at, scope{organisation, c.ProjectName}, c)
	l.except.use(at.Position)
	if at.compare(l.last[at.Epoch]) > 0 {
		l.last[at.Epoch] = at
	}
}

// add ignores a change that was not lost.
func (l *loss) add(at place, organisation string, c *historyv1.Change) {
	if !l.has(at) || organisation == "" { // such as the creation of the recovered cluster
		return
	}
	if at.compare(l.last[at.Epoch]) > 0 {
		l.last[at.Epoch] = at
	}
	in, isExcepted, movedTo := scope{organisation, c.ProjectName}, l.except.use(at.Position), ""
	if kind, isMove := moveKinds[c.GetCause().GetType()]; isMove && c.Cause.From != "" && c.Cause.To != "" && c.Type != historyv1.RecordType_PROVIDER_USER {
		movedTo = c.Cause.To
		cause := fsm.Cause{Kind: kind, From: c.Cause.From, To: movedTo}
		l.moves[move{in, cause, at.Position, isExcepted}] = at
	}
	// Nobody has lifted a restriction that went with its resource.
	if isExcepted || c.GetCause().GetType() != 0 && c.ResourceUri != "" && (c.Action == historyv1.Action_STARTED || c.Action == historyv1.Action_OPENED) {
		return
	}
	for _, named := range slices.Concat(c.Permissions, c.Roles, c.RemovedPermissions, c.RemovedRoles) {
		l.names[named.Id] = named.Name
	}
	for _, limit := range []*historyv1.NamedRecord{c.GetRecord().GetHoldersOf(), c.GetRecord().GetUpTo()} {
		if limit.GetName() != "" {
			l.names[limit.Id] = limit.Name
		}
	}
	if l.names[c.Id] = c.GetRecord().GetName(); c.GetRecord().GetLike() != nil {
		l.splits[c.Record.Name] = c.Record.Like.Name
	}
	if c.Action == historyv1.Action_REQUESTED {
		decide(c, func(s subject, until planner.Expiry) { l.addRequest(in, s, decision{at: at, until: until}) })
		return
	}
	d := decision{at: at}
	if c.Action == historyv1.Action_REVOKED {
		d.movedTo = movedTo
	}
	if c.GetCause().GetType() == historyv1.CauseType_PRINCIPAL_RENAMED {
		d.renamed = c.Cause.From
	}
	decide(c, func(s subject, until planner.Expiry) {
		d.until = until
		l.set(in, s, d)
	})
}

var moveKinds = map[historyv1.CauseType]fsm.CauseKind{
	historyv1.CauseType_RESOURCE_MOVED: fsm.ResourceMoved, historyv1.CauseType_PRINCIPAL_RENAMED: fsm.PrincipalRenamed,
}

func (l *loss) set(in scope, s subject, d decision) {
	if old, exists := l.in(in)[s]; !exists || d.at.compare(old.at) > 0 {
		l.decisions[in][s] = d
	}
}

// followMoves copies removals to both ends of the lost moves, since the cluster can have a record at either: somebody may have repeated the move.
func (l *loss) followMoves() {
	carry := func(m move, by fsm.Cause, side int) {
		for s, d := range maps.Clone(l.decisions[m.scope]) {
			if s.aspect == allOnResource && !m.isExcepted { // the other end has records of its own
				continue
			}
			to, isCarried := by.Carry(fsm.Record{Who: s.Principal, On: s.Resource})
			if isCarried && s.Kind != planner.Requirement && d.until != planner.Never && d.movedTo == "" && d.at.compare(l.moves[m]) == side {
				s.Principal, s.Resource = to.Who, to.On
				d.isCarried = true
				l.set(m.scope, s, d)
			}
		}
	}
	moves := slices.SortedFunc(maps.Keys(l.moves), func(a, b move) int { return l.moves[a].compare(l.moves[b]) })
	for _, m := range slices.Backward(moves) {
		carry(m, m.Inverse(), +1)
	}
	for _, m := range moves {
		if !m.isExcepted {
			carry(m, m.Cause, -1)
		}
	}
}

func (l *loss) in(s scope) map[subject]decision {
	if l.decisions[s] == nil {
		l.decisions[s] = map[subject]decision{}
	}
	return l.decisions[s]
}
