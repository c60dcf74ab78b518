package access

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// maxLinkChanges bounds what a search for lost access remembers.
const maxLinkChanges = 5000

// maxCandidates bounds how many changes of one event are tested, besides the one that cut the last path.
const maxCandidates = 16

// lostAccess finds the event that took a permission on a resource from a principal. Access is a path of links: from a
// principal to its groups, from these to what they were granted here, and from roles to what is in them. The search
// takes the links of today back to those of an earlier time, and then replays all changes, to see when the last path
// was cut. So it does not matter whether that was due to a grant, a group or a role. Resources that are not closed are links, too,
// and so are roles whose conditions the request does not meet. A stop that was lifted does not explain a denial, so only those count that
// still block a parent: what lies behind them gives nothing since they were placed. A stored link with limits counts while a path leads from
// its role to the permission, and from the principal to its pass.
type lostAccess struct {
	project   *fsm.Project // as it is now, without closed resources
	work      *rpc.Work
	who       fsm.Subject
	ancestry  pastAncestry
	limits    pastLimits
	paths     []string        // of the ancestry
	requested []fsm.Link      // the parents in the request that lead from them
	wanted    map[string]bool // the permission, and deleted ones of its name, by id
	current   *fsm.Permission // the one that exists now
	links     map[string]map[link]bool
	unplaced  map[link]bool // the stops whose events the search has not met yet
	// severed has the links to each record that a replay has deleted, by where they lead from. Undeleting the record brings them back.
	severed map[string]map[string][]link
}

// open is what links to the resources lead from that are not closed. Nobody has this name.
const open = "\x01open"

// inherits is what the stored links between resources lead from: each is a resourceLink. Nobody has this name.
const inherits = "\x01inherits"

// stopped is what the stops lead from: each to its principal and permission, on its resource. Nobody has this name.
const stopped = "\x01stopped"

// asserted marks a link to a group that the request names. It outlasts a deletion of the group, whose name can get grants again.
const asserted = "asserted"

// unmetConditions is the target of a link from each role whose conditions the request does not meet. Nobody has this name.
var unmetConditions = link{to: "\x01unmet"}

// anyConditions is like unmetConditions for all roles with conditions. Those give no pass, and pass nothing on through a link.
var anyConditions = link{to: "\x01conditional"}

// A loss is what took a permission from a subject.
type loss struct {
	event *historyv1.Event // with only the change; nil if the history has none
	// isDecisive says that the subject would have the permission today without that change.
	isDecisive bool
	// unblocks has the children of the links that would work again without it.
	unblocks []string
	// isOfPass says that the change took a pass, and not the permission or a link.
	isOfPass bool
}

// isDueTo reports whether the change has made a link block: it took the pass, narrowed the role, or replaced a wider link.
func (l loss) isDueTo(blocking *permissionsv1.Link) bool {
	change := onlyChange(l.event)
	if parent := change.GetRecord().GetParentUri(); parent != "" {
		_, hasExpired := expiredAt(l.event, change)
		return l.isDecisive && !hasExpired && change.ResourceUri == blocking.ResourceUri && parent == blocking.ParentUri
	}
	return slices.Contains(l.unblocks, blocking.ResourceUri)
}

// towardsRoot yields a resource and those above it, but not the root, which is never closed.
func towardsRoot(uri string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for ; len(uri) > 1 && yield(uri); uri = uri[:strings.LastIndexByte(uri, '/')] {
		}
	}
}

// A link leads to a group, by its name, or to a permission or role, by its id.
type link struct{ to, on string }

func (l link) isCondition() bool { return l == unmetConditions || l == anyConditions }

// A linkChange is what one change did to links.
type linkChange struct {
	event          *historyv1.Event
	change         *historyv1.Change
	from           string
	added, removed []link
	deletedRecord  string // to which no link leads any more
	createdRecord  string // a role or permission, which may have been deleted before
}

// newLostAccess returns the links of today.
func newLostAccess(v convert.View, w *rpc.Work, who fsm.Subject, ancestry pastAncestry, limits pastLimits, permission string) *lostAccess {
	l := &lostAccess{
		project: v.Project.AllOpen(), work: w, who: who, ancestry: ancestry, limits: limits, paths: ancestry.paths(),
		wanted: map[string]bool{permission: true}, links: map[string]map[link]bool{open: {}, inherits: {}, stopped: {}},
	}
	l.current, _ = v.Project.Permission(permission)
	for _, requested := range who.Parents.All() {
		if _, ok := slices.BinarySearch(l.paths, requested.Child); ok {
			l.requested = append(l.requested, requested)
		}
	}
	for _, above := range l.paths {
		for _, stored := range v.Project.LinksOf(above) {
			l.links[inherits][resourceLinkOf(v.Project, stored).asLink()] = true
		}
		if !v.Project.IsClosed(above) {
			l.links[open][link{above, ""}] = true
		}
		if v.Project.ResourceStopCount() > 0 && !index.Covers(above, ancestry[0]) {
			l.addStops(above)
		}
	}
	l.unplaced = maps.Clone(l.links[stopped])
	return l
}

// addStops adds the stops on a resource that deny the subject the permission.
func (l *lostAccess) addStops(uri string) {
	for _, principal := range []string{l.who.Principal, fsm.Everyone} {
		stop := l.project.ResourceStop(principal, uri)
		if stop.All {
			l.links[stopped][link{principal, uri}] = true
		}
		if slices.Contains(stop.Permissions, l.current) {
			l.links[stopped][link{principal + "\n" + l.current.ID.String(), uri}] = true
		}
	}
}

// placedStops returns those of today's stops that a change has placed for the last time.
func (l *lostAccess) placedStops(change *historyv1.Change) (placed []link) {
	principal := convert.PrincipalOf(change)
	all := convert.All(change.Permissions, func(p *historyv1.NamedRecord) link { return link{principal + "\n" + p.Id, change.ResourceUri} })
	if len(all) == 0 {
		all = []link{{principal, change.ResourceUri}}
	}
	for _, stop := range all {
		if change.Action == historyv1.Action_STOPPED && l.unplaced[stop] {
			placed = append(placed, stop)
			delete(l.unplaced, stop)
		}
	}
	return placed
}

// find searches the history for what took the permission of this name.
func (l *lostAccess) find(permission string, history *historySearch) loss {
	var changes []linkChange // the latest first
	next := 1                // how many there are when it is worth to look at them
	for event, change := range history.changes() {
		if change.Action == historyv1.Action_RESTORED {
			break // what was before led to another state
		}
		c, ok := l.linkChangeOf(change, permission)
		if !ok {
			continue
		}
		c.event, c.change = event, change
		l.apply(c.from, c.removed, c.added)
		if changes = append(changes, c); len(changes) < next {
			continue
		}
		if lost, isLatest := l.replay(changes); isLatest {
			return l.decisiveChange(lost, changes)
		}
		if next *= 2; len(changes) >= maxLinkChanges {
			break
		}
	}
	lost, _ := l.replay(changes)
	return l.decisiveChange(lost, changes)
}

// decisiveChange looks for a change of an event without which the subject would have the permission today. Later changes, such as closing
// the resource, can have made all of them irrelevant. It returns the event as it is if it finds none.
func (l *lostAccess) decisiveChange(lost *historyv1.Event, changes []linkChange) loss {
	if lost == nil {
		return loss{}
	}
	tried := 0
	for _, c := range changes {
		if c.event.Revision != lost.Revision {
			continue
		}
		tried++
		if tried > maxCandidates && !proto.Equal(c.change, onlyChange(lost)) {
			continue
		}
		isSame := func(other linkChange) bool { return other.change == c.change }
		if l.isAllowedWithout(changes, isSame) {
			return l.decisiveLoss(c, changes, isSame)
		}
	}
	// Removing a group takes both its members and its grants, and neither would suffice.
	isOfEvent := func(c linkChange) bool { return c.event.Revision == lost.Revision }
	for _, c := range changes {
		if isOfEvent(c) && (c.deletedRecord != "" || c.change.Cause != nil) {
			if l.isAllowedWithout(changes, isOfEvent) {
				return l.decisiveLoss(c, changes, isOfEvent)
			}
			break
		}
	}
	return loss{event: lost}
}

// decisiveLoss describes a change that is among some without which the subject would have the permission today.
func (l *lostAccess) decisiveLoss(c linkChange, changes []linkChange, isSkipped func(linkChange) bool) loss {
	unblocks := l.unblockedWithout(changes, isSkipped)
	isOfPass := len(unblocks) > 0 && c.change.Type == historyv1.RecordType_GRANT
	return loss{event: withOnly(c.event, c.change), isDecisive: true, unblocks: unblocks, isOfPass: isOfPass}
}

// isAllowedWithout replays all changes but some.
func (l *lostAccess) isAllowedWithout(changes []linkChange, isSkipped func(linkChange) bool) bool {
	defer l.beginReplay()()
	l.playAll(changes, isSkipped)
	return l.isAllowed()
}

func (l *lostAccess) playAll(changes []linkChange, isSkipped func(linkChange) bool) {
	for _, c := range slices.Backward(changes) {
		if !isSkipped(c) {
			l.play(c)
		}
	}
}

// beginReplay makes the search work on a copy of its links, until the function that it returns is called.
func (l *lostAccess) beginReplay() (end func()) {
	before := l.links
	l.links = make(map[string]map[link]bool, len(before))
	for from, links := range before {
		l.links[from] = maps.Clone(links)
	}
	l.severed = map[string]map[string][]link{}
	return func() { l.links = before }
}

// play applies a change forwards.
func (l *lostAccess) play(c linkChange) {
	l.apply(c.from, c.added, c.removed)
	if c.deletedRecord != "" {
		l.delete(c.deletedRecord)
	}
	for from, links := range l.severed[c.createdRecord] {
		l.apply(from, links, nil)
	}
}

// replay applies changes again, and returns the event that cut the last path. It is the latest for sure if nothing was
// deleted after it: only older changes tell what was in that.
func (l *lostAccess) replay(changes []linkChange) (lost *historyv1.Event, isLatest bool) {
	defer l.beginReplay()()
	had := l.isAllowed()
	for _, c := range slices.Backward(changes) {
		l.play(c)
		if c.deletedRecord != "" {
			isLatest = false
		}
		canLose := len(c.removed) > 0 || c.deletedRecord != "" || slices.ContainsFunc(c.added, link.isCondition) || c.from == stopped
		canGain := len(c.added) > 0 || c.createdRecord != "" || slices.ContainsFunc(c.removed, link.isCondition)
		if had && !canLose || !had && !canGain {
			continue
		}
		has := l.isAllowed()
		if had && !has && c.from == stopped { // lifting it would give nothing back, since the path is gone by now
			lost, isLatest = nil, true
		} else if had && !has {
			lost, isLatest = withOnly(c.event, c.change), true
		}
		had = has
	}
	if had || l.work.Err() != nil {
		return nil, false
	}
	return lost, isLatest
}

// linkChangeOf reports whether a change concerns links, and how.
func (l *lostAccess) linkChangeOf(change *historyv1.Change, permission string) (c linkChange, ok bool) {
	links := func(on string, records ...[]*historyv1.NamedRecord) []link {
		return convert.All(slices.Concat(records...), func(r *historyv1.NamedRecord) link { return link{r.Id, on} })
	}
	deleted, onlyExpiry := change.Action == historyv1.Action_DELETED, change.Action == historyv1.Action_UPDATED
	switch change.Type {
	case historyv1.RecordType_GRANT:
		if !onlyExpiry && l.ancestry.isCoveredBy(change.ResourceUri) {
			c.from, c.added = convert.PrincipalOf(change), links(change.ResourceUri, change.Permissions, change.Roles)
		}
	case historyv1.RecordType_MEMBERSHIP, historyv1.RecordType_PROVIDER_MEMBERSHIP:
		if !onlyExpiry {
			c.from, c.added = change.PrincipalId, []link{{change.GetRecord().GetName(), ""}}
		}
	case historyv1.RecordType_RESOURCE:
		if l.ancestry.isCoveredBy(change.ResourceUri) {
			c.from, c.added = open, []link{{change.ResourceUri, ""}}
		}
	case historyv1.RecordType_LINK, historyv1.RecordType_LIMITED_LINK:
		if r := change.Record; !onlyExpiry && l.ancestry.isCoveredBy(change.ResourceUri) {
			stored := resourceLink{child: change.ResourceUri, parent: r.GetParentUri(), pass: r.GetHoldersOf().GetId(), role: r.GetUpTo().GetId()}
			c.from, c.added = inherits, []link{stored.asLink()}
		}
	case historyv1.RecordType_RESOURCE_STOP:
		c.from, c.added = stopped, l.placedStops(change)
	case historyv1.RecordType_ROLE:
		before, after := l.conditionLinks(change.Before.GetConditions()), l.conditionLinks(change.Record.GetConditions())
		c.from = change.Id
		if deleted {
			c.deletedRecord, c.removed = change.Id, after
			return c, true
		}
		c.added, c.removed = links("", change.Permissions, change.Roles), links("", change.RemovedPermissions, change.RemovedRoles)
		c.added = append(c.added, linksBeyond(after, before)...)
		c.removed = append(c.removed, linksBeyond(before, after)...)
		if change.Action == historyv1.Action_CREATED {
			c.createdRecord = change.Id
			return c, true
		}
	case historyv1.RecordType_GROUP, historyv1.RecordType_PROVIDER_GROUP:
		return linkChange{deletedRecord: change.GetRecord().GetName()}, deleted
	case historyv1.RecordType_PERMISSION:
		if change.Action == historyv1.Action_CREATED {
			return linkChange{createdRecord: change.Id}, l.wanted[change.Id]
		}
		if deleted && change.GetRecord().GetName() == permission {
			l.wanted[change.Id] = true
		}
		return linkChange{deletedRecord: change.Id}, deleted
	}
	if change.Action == historyv1.Action_REVOKED || change.Action == historyv1.Action_CLOSED || change.Action == historyv1.Action_UNLINKED {
		c.added, c.removed = nil, c.added
	}
	return c, len(c.added)+len(c.removed) > 0
}

// conditionLinks returns the links that stand for the conditions of a role.
func (l *lostAccess) conditionLinks(conditions []string) (all []link) {
	if !l.who.Meets(conditions) {
		all = append(all, unmetConditions)
	}
	if len(conditions) > 0 && l.limits.exist() {
		all = append(all, anyConditions)
	}
	return all
}

// linksBeyond returns those of some links that are not among others.
func linksBeyond(some, others []link) []link {
	return slices.DeleteFunc(slices.Clone(some), func(l link) bool { return slices.Contains(others, l) })
}

// apply changes the links from a principal or role.
func (l *lostAccess) apply(from string, added, removed []link) {
	if from == "" {
		return
	}
	links := l.from(from)
	for _, to := range added {
		links[to] = true
	}
	for _, to := range removed {
		delete(links, to)
	}
}

// delete removes all links from and to something.
func (l *lostAccess) delete(record string) {
	l.links[record] = map[link]bool{}
	for _, severed := range l.severed { // a deleted group does not get a role back
		delete(severed, record)
	}
	l.severed[record] = map[string][]link{}
	for from, links := range l.links {
		for to := range links {
			if to.to == record && to.on != asserted {
				delete(links, to)
				l.severed[record][from] = append(l.severed[record][from], to)
			}
		}
	}
}

// from returns the links from a principal or role. At first, they are those of today.
func (l *lostAccess) from(name string) map[link]bool {
	links, known := l.links[name]
	if known {
		return links
	}
	links = map[link]bool{}
	l.links[name] = links
	if _, isID := fsm.ParseID(name); isID {
		if role, ok := l.project.Role(name); ok {
			for _, included := range l.project.IncludedRoles(role) {
				links[link{included.ID.String(), ""}] = true
			}
			for _, condition := range l.conditionLinks(convert.ConditionTexts(role)) {
				links[condition] = true
			}
			for _, past := range l.limits.passes {
				if pass, exists := l.project.Permission(past.ID.String()); exists && role.HasOwn(pass) {
					links[link{pass.ID.String(), ""}] = true
				}
			}
			if role.HasOwn(l.current) {
				for id := range l.wanted {
					links[link{id, ""}] = true
				}
			}
			return links
		}
	}
	for group := range l.project.GroupsNear(name, l.ancestry...) {
		links[link{group, ""}] = true
	}
	if name == l.who.Principal {
		if !fsm.IsGroup(name) {
			links[link{fsm.Everyone, ""}] = true
		}
		for _, group := range l.who.Groups {
			links[link{group, asserted}] = true
		}
	}
	for granted := range l.ancestry.grantsOf(l.project, name) {
		for _, p := range granted.Permissions {
			links[link{p.ID.String(), granted.URI}] = true
		}
		for _, role := range granted.Roles {
			links[link{role.ID.String(), granted.URI}] = true
		}
	}
	return links
}

// projectThen returns the project with the closed resources of this point of a replay.
func (l *lostAccess) projectThen() *fsm.Project {
	closed := slices.DeleteFunc(slices.Clone(l.paths), func(above string) bool { return l.links[open][link{above, ""}] })
	return l.project.WithClosed(closed)
}

// applicable returns a test of whether a grant on a pattern applies to the resource at this point of a replay. Redacted ancestors do not
// count: to name the unlink from one would tell what was granted there.
func (l *lostAccess) applicable() func(pattern string) bool {
	then := l.projectThen()
	parents := slices.Concat(l.requested, l.workingLinks(then))
	for stop := range l.links[stopped] {
		parents = slices.DeleteFunc(parents, func(to fsm.Link) bool { return l.work.Spend(1) && index.Covers(stop.on, to.Parent) })
	}
	ancestors := then.AncestorsThrough(l.ancestry[0], parents)
	return func(pattern string) bool {
		return then.Applies(pattern, l.ancestry[0]) ||
			slices.ContainsFunc(ancestors, func(uri string) bool { return l.work.Spend(1) && then.Applies(pattern, uri) })
	}
}

// isAllowed reports whether a path leads from the principal to the permission. The state has no earlier groups or roles, so this follows
// the links itself, and asks fsm about closed resources and conditions. The tests named TestWhatTookAccessAgrees… compare it with checks.
func (l *lostAccess) isAllowed() bool {
	return l.leadsTo(l.who.Principal, l.wanted, unmetConditions, l.applicable())
}

// leadsTo reports whether a path leads from a principal or role to one of some permissions. It takes only the grants that apply, and no role
// that has the barrier among its links.
func (l *lostAccess) leadsTo(start string, permissions map[string]bool, barrier link, applies func(pattern string) bool) bool {
	seen, search := map[string]bool{}, []string{start}
	for len(search) > 0 {
		name := search[len(search)-1]
		search = search[:len(search)-1]
		if permissions[name] {
			return true
		}
		if seen[name] {
			continue
		}
		seen[name] = true
		links := l.from(name)
		if !l.work.Spend(1 + len(links)) {
			return false
		}
		if links[barrier] {
			continue
		}
		for to := range links {
			if isGrant := strings.HasPrefix(to.on, "/"); !isGrant || applies(to.on) {
				search = append(search, to.to)
			}
		}
	}
	return false
}
