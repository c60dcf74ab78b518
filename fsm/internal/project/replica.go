package project

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/delta"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/membership"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/schema"
	"github.com/remit-io/remit/index"
)

// A Replica is an immutable copy of what checks read in one project. nil is the empty replica.
type Replica struct {
	project Project
	deleted int // permissions and roles, since the last sweep
}

// Check is Project.CheckWithin.
func (r *Replica) Check(b *Budget, who Subject, uris, permissions []string, used func(holder, uri string)) (Decision, error) {
	return r.project.CheckWithin(b, who, uris, permissions, used)
}

// CheckTypes is Project.CheckTypes.
func (r *Replica) CheckTypes(who *Subject, uris ...string) *schema.TypeError {
	return r.project.CheckTypes(who, uris...)
}

// Schema is Project.Schema.
func (r *Replica) Schema() *schema.Schema { return r.project.Schema() }

// EnforcesTypes is Project.EnforcesTypes.
func (r *Replica) EnforcesTypes() bool { return r.project.EnforcesTypes() }

// Grants returns the number of grants.
func (r *Replica) Grants() int { return r.project.grants.Len() }

// A ReplicaUpdate applies the chunks of one Delta to a copy of a replica.
type ReplicaUpdate struct {
	before *Replica
	Replica
	grants      indexUpdate
	memberships membershipUpdate
	stops       *indexUpdate  // on resources; nil if none has changed
	rules       *requirements // likewise
	directories map[*Provider]*indexUpdate
	links       eval.LinkLoader
	linked      map[Link]bool // whether each changed link exists
	// These say which parts are the update's own copies.
	ownsCatalogues, ownsClosed bool
}

// Update begins an update. The replica does not change.
func (r *Replica) Update() *ReplicaUpdate {
	u := &ReplicaUpdate{before: r, linked: map[Link]bool{}}
	if r != nil {
		u.Replica = *r
		u.grants.builder, u.memberships.builder = r.project.grants.Build(), r.project.groups.memberships.Build()
	}
	u.project.ID, u.project.providers = ID{}, nil // each delta has them
	return u
}

// Add applies a chunk. It fails with ErrUpgrade for an unknown level, with ErrReload, or for malformed data. Discard the update then.
func (u *ReplicaUpdate) Add(chunk []byte) error { return delta.Read(chunk, u.add) }

var errMalformed = errors.New("its fields are invalid or out of order")

func (u *ReplicaUpdate) add(kind delta.Kind, f *delta.Fields) error {
	p := &u.project
	if (kind == delta.Project) != (p.ID == ID{}) {
		return errMalformed
	}
	switch kind {
	case delta.Project:
		return u.begin(f)
	case delta.Scopes:
		p.roles.order = ByScope
	case delta.Provider:
		u.addProvider(f)
	case delta.DropItem, delta.Created, delta.Permission, delta.Role, delta.Undeleted:
		return u.addItem(kind, f)
	case delta.DropProvisioned, delta.Provisioned, delta.Deactivated:
		return u.addProvisioned(kind, f)
	case delta.DropGroup:
		return cmp.Or(u.grants.drop(f[0]), u.memberships.drop(f[0]))
	case delta.Grant:
		if _, _, err := parseSet(f[2]); err != nil || !strings.HasPrefix(f[1], "/") {
			return errMalformed
		}
		return u.grants.set(f[0], f[1], f[2], f[2] != "")
	case delta.Membership:
		return u.memberships.set(f[0], f[1], f[2] != "")
	case delta.Link:
		return u.addLink(f)
	case delta.LimitedLink:
		return u.addLimitedLink(f)
	case delta.Closed:
		return u.addClosed(f)
	case delta.Requirement:
		return u.addRequirement(&delta.Fields{f[0], f[1], f[2]})
	case delta.Alternative:
		return u.addRequirement(f)
	case delta.ResourceStop:
		return u.addResourceStop(f)
	case delta.ResourceTypes:
		types, err := newResourceTypes(f[0], f[1] != "")
		p.types = types
		return base.OrNil(err)
	case delta.Stopped:
		if isStopped := f[1] != ""; p.HasStop(f[0]) != isStopped {
			p.stopped = p.stopped.with(strings.Clone(f[0]), isStopped)
		}
	}
	return nil
}

func parseSet(text string) (packed.Set, number, error) {
	if text == "" {
		return "", 0, nil
	}
	return packed.Parse(text)
}

func parseNumber(text string) (number, error) {
	n, err := strconv.ParseUint(text, 10, 32)
	return number(n), err
}

func rawID(text string) (id ID) {
	copy(id[:], text)
	return id
}

func (u *ReplicaUpdate) begin(f *delta.Fields) (err error) {
	if level, err := parseNumber(f[0]); err != nil || level > base.MaxLevel {
		return fmt.Errorf("unsupported level %q (the highest supported is %d): %w", base.Excerpt(f[0]), base.MaxLevel, base.ErrUpgrade)
	}
	if u.project.ID = rawID(f[1]); u.before != nil && u.before.project.ID != u.project.ID {
		return ErrReload
	}
	u.project.nextNumber, err = parseNumber(f[2])
	return err
}

func (u *ReplicaUpdate) addItem(kind delta.Kind, f *delta.Fields) error {
	p, id := &u.project, rawID(f[0])
	if !u.ownsCatalogues {
		p.permissions, p.roles.ids, p.roles.numbers = p.permissions.copy(), p.roles.ids.Copy(), p.roles.numbers.Copy()
		p.roleIndexes, u.ownsCatalogues = p.roleIndexes.copy(), true
	}
	switch kind {
	case delta.Undeleted:
		return u.forget(f[0], f[1])
	case delta.DropItem:
		if x, ok := p.permissions.ByID(id); ok {
			if p.permissions.remove(x); p.requirements != nil { // Finish has to validate them, even if it is only required
				u.editRules().set(x.number, nil)
			}
		}
		if r, ok := p.roles.ids.Delete(base.MapKey(id)); ok {
			p.roles.numbers.Delete(r.number)
			p.indexRole(r.number, r, &Role{})
		}
		u.deleted++ // until it is put back
		return nil
	case delta.Created:
		n, err := parseNumber(f[0])
		if u.before != nil && n/2 < u.before.project.nextNumber { // an undelete below level 24, which comes without its grants
			return ErrReload
		}
		return err
	case delta.Permission:
		u.deleted = max(u.deleted-1, 0)
		n, err := parseNumber(f[2])
		p.permissions.put(&Permission{ID: id, Name: strings.Clone(f[1]), number: n})
		return err
	}
	u.deleted = max(u.deleted-1, 0)
	return u.addRole(id, f)
}

// forget removes undeleted numbers from all roles, grants and links, some of which may have lost them on the node while they were deleted.
func (u *ReplicaUpdate) forget(scope, set string) error {
	numbers, _, err := parseSet(set)
	if err != nil || u.before == nil {
		return errMalformed
	}
	p, isGone := &u.project, among(numbers.Numbers())
	for link := range p.linksWithRoles(cmp.Or(scope, "/"), isGone) {
		u.linked[link] = false
	}
	p.grants = u.grants.index()
	roles, grants := p.having(scope, numbers.Numbers())
	for _, old := range slices.Collect(roles) {
		role := old.swept(isGone)
		p.roles.ids.Set(base.MapKey(role.ID), role)
		p.roles.numbers.Set(role.number, role)
		p.indexRole(role.number, old, role)
	}
	for g := range grants {
		left := slices.DeleteFunc(NumbersIn(g), isGone)
		err = cmp.Or(err, u.grants.set(g.Principal, g.Pattern, string(packed.Make(left)), len(left) > 0))
	}
	return err
}

// addRole stores no name: checks find a role by its number.
func (u *ReplicaUpdate) addRole(id ID, f *delta.Fields) error {
	p := &u.project
	n, badNumber := parseNumber(f[1])
	own, _, badOwn := parseSet(f[2])
	includes, _, badIncludes := parseSet(f[3])
	conditions, badCondition := parseConditions(strings.FieldsFunc(strings.Clone(f[4]), func(r rune) bool { return r == '\n' }), base.MaxLevel)
	if err := cmp.Or(badNumber, badOwn, badIncludes, base.OrNil(badCondition)); err != nil {
		return err
	}
	role := &Role{ID: id, number: n, own: own.Numbers(), includes: includes.Numbers(), conditions: conditions}
	sameID := p.roles.ids.Set(base.MapKey(id), role)
	if sameNumber := p.roles.numbers.Set(n, role); sameID || sameNumber || !n.IsRole() {
		return errMalformed
	}
	p.indexRole(n, &Role{}, role)
	return nil
}

func (u *ReplicaUpdate) editRules() *requirements {
	if u.rules == nil {
		u.rules = u.project.requirements.copy()
	}
	return u.rules
}

func (u *ReplicaUpdate) addRequirement(f *delta.Fields) error {
	n, badNumber := parseNumber(f[0])
	required, badRequired := parseNumber(f[1])
	if badNumber != nil || badRequired != nil || !u.editRules().load(&RequirementRecord{n, required, strings.Clone(f[2]), strings.Clone(f[3]), f[4] != ""}) {
		return errMalformed
	}
	return nil
}

func (u *ReplicaUpdate) addResourceStop(f *delta.Fields) error {
	if u.stops == nil {
		if u.stops = new(indexUpdate); u.before != nil {
			u.stops.builder = ViewOf(&u.project).ResourceStopIndex().Build()
		}
	}
	permissions, _, badSet := parseSet(f[3])
	if uri, err := index.ParseURI(f[1]); badSet != nil || err != nil || uri != f[1] || uri == "/" {
		return errMalformed
	}
	stop := eval.Stop{All: f[2] != "", Permissions: permissions}
	return u.stops.set(f[0], f[1], stop.Value(), !stop.IsEmpty())
}

// finishRules gives the replica its requirements and its stops on resources. It does not count which permissions stops name: only commands
// ask for that.
func (u *ReplicaUpdate) finishRules() error {
	p := &u.project
	if u.stops != nil {
		if p.resourceStops = (&resourceStops{index: u.stops.index()}); p.resourceStops.index.Len() == 0 {
			p.resourceStops = nil
		}
	}
	if u.rules == nil {
		return nil
	}
	return p.deriveRequirements(u.rules)
}

func (u *ReplicaUpdate) addClosed(f *delta.Fields) error {
	p := &u.project
	if !u.ownsClosed {
		p.closed, u.ownsClosed = p.closed.Clone(), true
	}
	switch uri, err := index.ParseURI(f[0]); {
	case err != nil || uri == "/":
		return errMalformed
	case f[1] != "":
		p.closed = p.closed.Add(strings.Clone(uri))
	case p.closed.Has(uri):
		p.closed = p.closed.Remove(uri)
	}
	return nil
}

// deactivatedUser returns the directory entry for a principal. A replica's directory has no other entries.
func deactivatedUser(principal string) *Pushed {
	_, name, _ := strings.Cut(strings.Clone(principal), "/")
	return &Pushed{PushedFields: PushedFields{Name: name, ExternalID: name, Deactivated: true}}
}

func (u *ReplicaUpdate) addProvider(f *delta.Fields) {
	provider := &Provider{ProviderSettings: ProviderSettings{Name: strings.Clone(f[0]), UsersByExternalID: f[1] != ""}}
	if u.before != nil {
		provider.directory = cmp.Or(u.before.project.providers.all().Named(f[0]), provider).directory
	}
	if provider.renaming = nil; f[2] != "" {
		provider.renaming = deactivatedUser(f[2])
		provider.renaming.Becoming = &provider.renaming.PushedFields
	}
	u.project.providers = append(u.project.providers.all(), provider).shared()
}

func (u *ReplicaUpdate) addProvisioned(kind delta.Kind, f *delta.Fields) error {
	provider := u.project.providers.Of(f[0])
	if provider == nil {
		return errMalformed
	}
	if kind == delta.Deactivated {
		var next *Pushed
		if f[1] != "" {
			next = deactivatedUser(f[0])
		}
		old, _ := provider.PushedAs(f[0])
		ReplacePushed(provider, old, next)
		return nil
	}
	if u.directories == nil {
		u.directories = map[*Provider]*indexUpdate{}
	}
	if u.directories[provider] == nil {
		u.directories[provider] = &indexUpdate{builder: provider.memberships.Build()}
	}
	if kind == delta.DropProvisioned {
		return u.directories[provider].drop(f[0])
	}
	return u.directories[provider].set(f[0], f[1], "", f[2] != "")
}

// sweptPerDeletion amortizes a sweep, which reads all grants.
const sweptPerDeletion = 1000

// Finish returns the updated replica.
func (u *ReplicaUpdate) Finish() (*Replica, error) {
	p := &u.project
	if p.ID == (ID{}) {
		return nil, errors.New("the delta is empty")
	}
	if u.ownsCatalogues {
		if p.flattened = nil; p.hasFewComposed() { // otherwise checks follow includes, with a visited set
			if err := p.finishRoles(); err != nil {
				return nil, err
			}
		}
	}
	if err := u.finishRules(); err != nil {
		return nil, err
	}
	p.grants, p.groups = u.grants.index(), &groups{memberships: u.memberships.result()}
	if u.deleted*sweptPerDeletion > p.grants.Len() {
		u.sweep()
	}
	p.toEveryone = p.grants.Has(base.Everyone)
	for provider, memberships := range u.directories {
		provider.memberships = memberships.index()
	}
	u.finishLinks()
	return new(u.Replica), nil
}

// sweep frees the grants that have only deleted permissions and roles. A node's sweeps are not in the history.
func (r *Replica) sweep() {
	p := &r.project
	rest, exists := p.grants.Build(), func(n number) bool { return !p.isDeleted(n) }
	for g := range p.grants.Grants(index.Grant{}) {
		if !slices.ContainsFunc(packed.Set(g.Value).Numbers(), exists) {
			rest.Delete(g.Principal, g.Pattern)
		}
	}
	p.grants, r.deleted = rest.Index(), 0
}

// An indexUpdate changes an index or, without a builder, loads one from sorted entries.
type indexUpdate struct {
	builder *index.Builder
	loader  *index.Loader
}

func (x *indexUpdate) set(principal, pattern, value string, exists bool) error {
	if x.builder == nil && x.loader == nil {
		x.loader = new(index.Loader)
	}
	switch {
	case !isIndexKey(principal) || !isIndexKey(pattern):
		return errMalformed
	case x.builder != nil && exists:
		x.builder.Put(principal, pattern, value)
	case x.builder != nil:
		x.builder.Delete(principal, pattern)
	case exists && x.loader.IsBefore(principal, pattern):
		x.loader.Add(principal, pattern, value)
	default:
		return errMalformed
	}
	return nil
}

func isIndexKey(text string) bool { return text != "" && !strings.Contains(text, "\x00") }

// drop removes the entries that have a name on either side.
func (x *indexUpdate) drop(name string) error {
	if x.builder == nil {
		return errMalformed
	}
	dropName(x.builder.Index(), name, x.builder.Delete)
	return nil
}

func dropName(from index.Index, name string, remove func(principal, pattern string)) {
	for pattern := range from.Held(name, "") {
		remove(name, pattern)
	}
	for principal := range from.On(name, "") {
		remove(principal, name)
	}
}

func (x *indexUpdate) index() index.Index {
	switch {
	case x.builder != nil:
		return x.builder.Index()
	case x.loader != nil:
		return x.loader.Index()
	}
	return index.Index{}
}

// A membershipUpdate is an indexUpdate for the memberships in a project's own groups.
type membershipUpdate struct {
	builder *membership.Builder
	loader  membership.Loader
}

func (x *membershipUpdate) set(member, group string, exists bool) error {
	switch {
	case !isIndexKey(member) || !isIndexKey(group):
		return errMalformed
	case x.builder != nil && exists:
		x.builder.Put(member, group, "")
	case x.builder != nil:
		x.builder.Delete(member, group)
	case exists && x.loader.IsBefore(member, group):
		x.loader.Add(member, group, "")
	default:
		return errMalformed
	}
	return nil
}

func (x *membershipUpdate) drop(group string) error {
	if x.builder == nil {
		return errMalformed
	}
	dropName(x.builder.Index(), group, x.builder.Delete)
	return nil
}

func (x *membershipUpdate) result() membership.Set {
	if x.builder != nil {
		return x.builder.Set()
	}
	return x.loader.Set()
}
