package fsm

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/remit-io/remit/fsm/history"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A snapshotLoader builds a state from the records of a snapshot.
type snapshotLoader struct {
	state         State
	organisations *loader
	old, young    []request // that are remembered
	history       *historyRecord
	entries       []*history.Chunk
}

// A loader builds organisations from the records of a snapshot. Each record belongs to the last organisation, provider or project before it.
type loader struct {
	level        uint32
	loaded       []*Organisation
	ids          map[ID]bool     // of the loaded organisations
	providerKeys map[string]bool // of the loaded providers
	keys         map[ID][]*Key   // by the project's ID
	organisation *Organisation
	provider     *Provider
	project      *Project
	grants       *index.Loader // of the project
	memberships  *index.Loader
	closed       []string
	links        eval.LinkLoader
	lastLinked   string
	expiries     expiryLoader
	grantIndex   chan index.Index // not nil once all grants of the project were read
	backlog      backlog
	inStep       bool      // there is no backlog, so that memory in use tells how much was read
	lastDeletion *deletion // of the project
}

// newLoader returns a loader for a snapshot of a level. With inStep, it loads each record before it returns.
func newLoader(level uint32, inStep bool) *loader {
	return &loader{level: level, inStep: inStep, ids: map[ID]bool{}, providerKeys: map[string]bool{}, keys: map[ID][]*Key{}}
}

// addKey adds an API key for its project. Keys precede the first organisation.
func (b *loader) addKey(k *Key) { b.keys[k.ProjectID] = append(b.keys[k.ProjectID], k) }

// hasOrganisation reports whether the first organisation has begun.
func (b *loader) hasOrganisation() bool { return b.organisation != nil }

// finish returns all organisations.
func (b *loader) finish() ([]*Organisation, error) {
	if err := b.catchUp(); err != nil {
		return nil, err
	}
	return b.loaded, b.finishOrganisation()
}

// recordLoaders has a row for each kind of record that belongs to an organisation.
var recordLoaders = [...]struct {
	load      func(b *loader, data []byte) error
	inProject bool // it belongs to the project before it
}{
	recordOrganisation:          {decoding((*loader).addOrganisation), false},
	recordProject:               {decoding((*loader).addProject), false},
	recordPermission:            {decoding((*loader).addPermission), true},
	recordRole:                  {(*loader).loadRole, true},
	recordGrant:                 {(*loader).loadGrant, true},
	recordGroup:                 {(*loader).loadGroup, true},
	recordMembership:            {(*loader).loadMember, true},
	recordClosed:                {decoding((*loader).addClosed), true},
	recordStopped:               {decoding((*loader).addStopped), true},
	recordProvider:              {decoding((*loader).addProvider), false},
	recordProvisioned:           {decoding((*loader).addProvisioned), false},
	recordProvisionedMembership: {decoding((*loader).addProvisionedMembership), false},
	recordDeletions:             {decoding((*loader).addDeletions), true},
	recordDeletedGroup:          {decoding((*loader).addDeletedGroup), true},
	recordLinks:                 {decoding((*loader).addLinks), true},
	recordDisplayName:           {decoding((*loader).addDisplayName), true},
	recordCursor:                {decoding((*loader).addCursor), true},
}

// stateLoaders has the kinds of records that belong to no organisation.
var stateLoaders = [...]func(*snapshotLoader, []byte) error{
	recordCluster:  decoding((*snapshotLoader).addCluster),
	recordKey:      decoding((*snapshotLoader).addKey),
	recordRequests: decoding((*snapshotLoader).addRequests),
	recordUpload:   decoding((*snapshotLoader).addUpload),
	recordChunk:    decoding((*snapshotLoader).addChunk),
	recordHistory:  decoding((*snapshotLoader).addHistory),
	recordEntries:  decoding((*snapshotLoader).addEntries),
}

func (b *snapshotLoader) add(kind recordKind, data []byte) error {
	switch {
	case int(kind) < len(stateLoaders) && stateLoaders[kind] != nil:
		return stateLoaders[kind](b, data)
	case kind == recordOrganisation && b.state.organisations.tree == nil:
		return fmt.Errorf("an organisation precedes the cluster record")
	}
	return b.organisations.add(kind, data)
}

// add loads a record. It fails with ErrUpgrade for an unknown kind.
func (b *loader) add(kind recordKind, data []byte) error {
	switch {
	case int(kind) >= len(recordLoaders) || recordLoaders[kind].load == nil:
		return fmt.Errorf("unknown record kind %d: %w", kind, ErrUpgrade)
	case recordLoaders[kind].inProject && b.project == nil:
		return fmt.Errorf("a record of kind %d precedes the first project", kind)
	case b.postpone(kind, data):
		return nil
	case !recordLoaders[kind].inProject:
		if err := b.catchUp(); err != nil {
			return err
		}
	}
	return recordLoaders[kind].load(b, data)
}

// decoding returns a function that decodes a record and adds it.
func decoding[L, T any](add func(L, *T) error) func(L, []byte) error {
	return func(b L, data []byte) error {
		var r T
		if err := codec.Decode(data, &r); err != nil {
			return err
		}
		return add(b, &r)
	}
}

func (b *loader) loadGrant(data []byte) error {
	if r, ok := readGrantRecord(data); ok {
		return b.addGrant(&r)
	}
	return decoding((*loader).addGrant)(b, data)
}

func (b *loader) loadMember(data []byte) error {
	if r, ok := readMembershipRecord(data); ok {
		return b.addMembership(&r)
	}
	return decoding((*loader).addMembership)(b, data)
}

func (b *loader) loadRole(data []byte) error {
	if r, ok := readRoleRecord(data); ok {
		r.Name, r.Description = strings.Clone(r.Name), strings.Clone(r.Description)
		return b.addRole(&r)
	}
	return decoding((*loader).addRole)(b, data)
}

func (b *loader) loadGroup(data []byte) error {
	if r, ok := readGroupRecord(data); ok {
		return b.addGroup(&groupRecord{strings.Clone(r.Name), strings.Clone(r.Description)})
	}
	return decoding((*loader).addGroup)(b, data)
}

func (b *snapshotLoader) addCluster(r *clusterRecord) error {
	if b.state.organisations.tree != nil {
		return fmt.Errorf("duplicate cluster record")
	}
	if r.Sum != 0 && b.state.Level < levelOfSums {
		return fmt.Errorf("level %d does not support a running checksum", b.state.Level)
	}
	b.state.Cluster, b.state.Secret, b.state.operators, b.state.keySweep, b.state.sum = r.Cluster, r.Secret, r.Operators, r.KeySweep, r.Sum
	var err error
	if b.state.rateLimits, err = loadRateLimits(b.state.Level, r.RateLimits); err != nil {
		return err
	}
	b.state.organisations = b.state.organisations.copy()
	b.state.sweeps = b.state.sweeps.copy()
	b.state.expiring = b.state.expiring.copy()
	b.state.keys = b.state.keys.copy()
	return nil
}

func (b *snapshotLoader) addKey(r *keyRecord) error {
	if b.state.organisations.tree == nil || b.organisations.hasOrganisation() {
		return fmt.Errorf("a key record is not between the cluster and the organisations")
	}
	if err := ValidateKeyName(r.Name, b.state.Level); err != nil {
		return err
	}
	if _, ok := b.state.keys.ids.get(r.ID.mapKey()); ok {
		return fmt.Errorf("duplicate key %s", r.ID)
	}
	if _, ok := b.state.keys.hashes.get(string(r.Hash[:])); ok && !r.Invalidated {
		return fmt.Errorf("key %s has the same secret as another key", r.ID)
	}
	limits, err := loadRateLimits(b.state.Level, r.RateLimits)
	if err != nil {
		return err
	}
	if err := validateStoredExpiry(b.state.Level, r.Until); err != nil {
		return err
	}
	if r.Actor != "" && (b.state.Level < levelOfActors || r.Project == BuiltInProject || ValidatePrincipal(r.Actor, b.state.Level) != nil) {
		return fmt.Errorf("key %s cannot be bound to %q", r.ID, excerpt(r.Actor))
	}
	k := &Key{r.ID, r.Name, r.Hash, r.Organisation, r.Project, r.ProjectID, r.Created, r.Invalidated, limits, r.Until, r.Actor}
	b.state.keys.add(k)
	b.organisations.addKey(k)
	return nil
}

func (b *loader) addOrganisation(r *organisationRecord) error {
	if b.ids[r.ID] {
		return fmt.Errorf("duplicate organisation %s", r.ID)
	}
	if err := ValidateOrganisationName(r.Name, b.level); err != nil {
		return err
	}
	if err := b.finishOrganisation(); err != nil {
		return err
	}
	b.organisation = &Organisation{ID: r.ID, Name: r.Name, Created: r.Created, Updated: r.Updated, deletedProjects: r.DeletedProjects, usage: emptyOrganisation}
	b.organisation.estimate = estimateAt(b.level)
	if r.Quotas != nil {
		if err := r.Quotas.validate(); err != nil {
			return err
		}
		if b.level < levelOfQuotas {
			return fmt.Errorf("level %d does not support quotas", b.level)
		}
		b.organisation.quotas = *r.Quotas
	}
	var err error
	if b.organisation.rateLimits, err = loadRateLimits(b.level, r.RateLimits); err != nil {
		return err
	}
	b.organisation.projects, b.organisation.names = b.organisation.projects.copy(), b.organisation.names.copy()
	b.loaded, b.ids[r.ID] = append(b.loaded, b.organisation), true
	return nil
}

func (b *loader) addProject(r *projectRecord) error {
	if b.organisation == nil {
		return fmt.Errorf("project %q precedes the first organisation", r.Name)
	}
	if err := b.finishProject(); err != nil {
		return err
	}
	if _, ok := b.organisation.Project(r.Name); ok {
		return fmt.Errorf("duplicate project %q", excerpt(r.Name))
	}
	if _, ok := b.organisation.names.get(r.ID.mapKey()); ok {
		return fmt.Errorf("project %q has the same ID as another project", excerpt(r.Name))
	}
	p := *newBuiltInProject(r.ID, r.Created)
	if r.Name != BuiltInProject {
		if err := ValidateProjectName(r.Name); err != nil {
			return err
		}
		p = Project{ID: r.ID, Name: r.Name, Created: r.Created, nextNumber: r.NextNumber, sweep: r.Sweep}
		if r.Scopes {
			if b.level < levelOfScopes {
				return fmt.Errorf("level %d does not support scopes", b.level)
			}
			p.useScopes()
		}
		if err := b.loadDeleted(&p, r); err != nil {
			return fmt.Errorf("project %q: %w", r.Name, err)
		}
	}
	if len(b.keys[p.ID]) > 0 {
		p.keys = p.keys.copy()
	}
	for _, k := range b.keys[p.ID] {
		if k.Organisation == b.organisation.ID && k.Project == p.Name {
			p.keys.put(k)
			if !k.Invalidated {
				b.expiries.add(keyExpiry(k), k.Until)
			}
		}
	}
	b.project, b.grants = &p, new(index.Loader)
	b.memberships = new(index.Loader)
	return nil
}

// given reports whether the number was already given out. If it was not, a later permission could
// get it, and whoever has the number would have that permission.
func (b *loader) given(n number) bool { return n/2 < b.project.nextNumber }

func (b *loader) addPermission(r *permissionRecord) error {
	if b.project.IsBuiltIn() {
		return fmt.Errorf("the built-in project cannot have the permission %q", r.Name)
	}
	if err := firstOf(ValidatePermissionName(r.Name), ValidateDescription(r.Description)); err != nil {
		return err
	}
	if r.Number.IsRole() || !b.given(r.Number) {
		return fmt.Errorf("permission %q has the invalid number %d", r.Name, r.Number)
	}
	if r.Sensitive && b.level < levelOfHistory {
		return fmt.Errorf("level %d does not support sensitive permissions", b.level)
	}
	permission := &Permission{r.ID, r.Name, r.Description, r.Sensitive, r.Number}
	if err := b.project.permissions.load(permission); err != nil {
		return err
	}
	b.project.sensitive = withNumber(b.project.sensitive, r.Number, r.Sensitive)
	return nil
}

func (b *loader) addRole(r *roleRecord) error {
	if b.project.IsBuiltIn() {
		return fmt.Errorf("the built-in project cannot have the role %q", r.Name)
	}
	if err := firstOf(ValidateRoleName(r.Name, b.level), ValidateDescription(r.Description)); err != nil {
		return err
	}
	if !r.Number.IsRole() || !b.given(r.Number) {
		return fmt.Errorf("role %q has the invalid number %d", r.Name, r.Number)
	}
	for i, n := range r.Permissions {
		if i > 0 && n <= r.Permissions[i-1] {
			return fmt.Errorf("the permissions of role %q are out of order", r.Name)
		}
		if n.IsRole() || !b.given(n) {
			return fmt.Errorf("role %q has the invalid permission number %d", r.Name, n)
		}
	}
	for i, n := range r.Includes {
		if !n.IsRole() || !b.given(n) || i > 0 && n <= r.Includes[i-1] {
			return fmt.Errorf("role %q includes the invalid role number %d", r.Name, n)
		}
	}
	role := &Role{ID: r.ID, Name: r.Name, Description: r.Description, number: r.Number, own: r.Permissions}
	if len(r.Includes) > 0 {
		if b.level < levelOfGroups {
			return fmt.Errorf("level %d does not support included roles", b.level)
		}
		role.includes = r.Includes
	}
	if len(r.Conditions) > 0 && b.level < levelOfActors {
		return fmt.Errorf("level %d does not support roles with conditions", b.level)
	}
	conditions, err := parseConditions(r.Conditions, b.level)
	if err != nil {
		return err
	}
	role.conditions = conditions
	if err := b.project.roles.load(role); err != nil {
		return err
	}
	b.project.indexRole(role.number, &Role{}, role) // finishRoles flattens it
	return nil
}

// load is put for a record of a snapshot. It fails if the id, name or number is taken, and leaves the catalogue unusable then.
func (c *catalogue[T]) load(t T) error {
	if c.numbers == nil { // a project without records needs no trees
		*c = c.copy()
		c.nameCache = new(nameCache[T])
	}
	id, name, n := t.identity()
	_, sameID := c.ids.tree.Set(id.mapKey(), t)
	_, sameName := c.names.tree.Load(c.order.key(name), t)
	_, sameNumber := c.numbers.Set(n, t)
	c.bytes += c.sizeOf(t)
	if sameID || sameName || sameNumber {
		return fmt.Errorf("%q has a duplicate ID, name or number", name)
	}
	return nil
}

// addGrant keeps no text of the record, like addMembership: see snapshot_fast.go.
func (b *loader) addGrant(r *grantRecord) error {
	if err := validateGrantee(b.project, r.Principal, b.level); err != nil {
		return err
	}
	uri, err := index.ParsePattern(r.URI)
	if err != nil {
		return err
	}
	if uri != r.URI {
		return fmt.Errorf("the URI %q is not canonical", excerpt(r.URI))
	}
	if b.grantIndex != nil || !b.grants.IsBefore(r.Principal, uri) {
		return fmt.Errorf("the grants are out of order: %q on %q", r.Principal, excerpt(uri))
	}
	value, highest, err := packed.Parse(string(r.Rights))
	if err != nil {
		return err
	}
	if !b.given(highest) {
		return fmt.Errorf("the grant to %q on %q has the invalid number %d", r.Principal, excerpt(uri), highest)
	}
	b.grants.Add(r.Principal, uri, string(value))
	if len(r.Ends) > 0 {
		return b.addExpiries(r, value.Numbers())
	}
	return nil
}

// addExpiries adds the expiries of a grant that has these numbers.
func (b *loader) addExpiries(r *grantRecord, numbers []number) error {
	for i, end := range r.Ends {
		_, held := slices.BinarySearch(numbers, end.Number)
		if err := validateStoredExpiry(b.level, end.Until); err != nil {
			return err
		}
		if end.Until == 0 || !held || i > 0 && end.Number <= r.Ends[i-1].Number {
			return fmt.Errorf("number %d in the grant to %q on %q has the invalid expiry %d", end.Number, r.Principal, excerpt(r.URI), end.Until)
		}
		b.expiries.addGrant(r.Principal, r.URI, end.Number, end.Until)
	}
	return nil
}

func (b *loader) addGroup(r *groupRecord) error {
	if b.level < levelOfGroups || b.project.IsBuiltIn() {
		return fmt.Errorf("group %q is in a project or level that does not support groups", r.Name)
	}
	if err := firstOf(ValidateGroup(r.Name, b.level), ValidateDescription(r.Description)); err != nil {
		return err
	}
	p := b.project
	if p.groups == nil {
		p.groups = newGroups()
	}
	before := p.groups.records.len()
	if p.groups.put(p.roles.order, &Group{r.Name, r.Description}); p.groups.records.len() == before || p.isDeletedGroup(r.Name) {
		return fmt.Errorf("duplicate group %q", r.Name)
	}
	return nil
}

func (b *loader) addMembership(r *membershipRecord) error {
	if err := firstOf(ValidatePrincipal(r.Member, b.level), ValidatePrincipal(r.Group, b.level)); err != nil {
		return err
	}
	b.endGrants()
	if err := cmp.Or(b.loadMembership(r), validateStoredExpiry(b.level, r.Until)); err != nil {
		return err
	}
	if r.Until != 0 {
		b.expiries.add(membershipExpiry(r.Member, r.Group), r.Until)
	}
	return nil
}

// validateMemberships fails if a membership names a group that does not exist. It looks each group up once, not for each member.
func (p *Project) validateMemberships(memberships *index.Index) error {
	exists := make(map[string]bool, p.groupRecords().len()) // the records are in another order than the memberships
	for g := range p.Groups("") {
		exists[g.Name] = true
	}
	isMissing := func(name string) bool { return !exists[name] && !p.isDeletedGroup(name) }
	for group := range memberships.Patterns("") {
		if isMissing(group) {
			members, _ := take(memberships.On(group, ""), 1)
			return missingGroup(strings.Join(members, ""), group, group)
		}
	}
	for member := range memberships.Principals("group") { // just before GroupPrefix
		if member > GroupPrefix && !IsGroup(member) {
			break
		}
		if IsGroup(member) && isMissing(member) {
			groups, _ := take(keysOf(memberships.Held(member, "")), 1)
			return missingGroup(member, strings.Join(groups, ""), member)
		}
	}
	return nil
}

func missingGroup(member, group, missing string) error {
	return fmt.Errorf("%q is a member of %q, but group %q does not exist", member, group, missing)
}

func (b *loader) loadMembership(r *membershipRecord) error {
	if !b.memberships.IsBefore(r.Member, r.Group) {
		return fmt.Errorf("the memberships are out of order: %q in %q", r.Member, r.Group)
	}
	b.memberships.Add(r.Member, r.Group, "")
	return nil
}

func (b *loader) addClosed(r *closedRecord) error {
	if b.level < levelOfEveryone || b.project.IsBuiltIn() {
		return fmt.Errorf("%q is closed in a project or level that does not support closed resources", excerpt(r.URI))
	}
	uri, err := index.ParseURI(r.URI)
	if err != nil || uri != r.URI || uri == "/" || len(b.closed) > 0 && uri <= b.closed[len(b.closed)-1] {
		return fmt.Errorf("invalid or misplaced closed resource %q", excerpt(r.URI))
	}
	b.closed, b.project.resourceBytes = append(b.closed, uri), b.project.resourceBytes+bytesOfClosed(uri)
	return nil
}

func (b *loader) addStopped(r *stoppedRecord) error {
	if err := ValidatePrincipal(r.Principal, b.level); err != nil {
		return err
	}
	if b.level < levelOfActors || IsGroup(r.Principal) || b.project.IsStopped(r.Principal) {
		return fmt.Errorf("invalid or misplaced stopped principal %q", excerpt(r.Principal))
	}
	b.project.stopped.add(r.Principal)
	return nil
}

func (b *loader) finishProject() error {
	if b.finishProvider(); b.project == nil {
		return nil
	}
	p := b.project
	if err := p.finishRoles(); err != nil {
		return err
	}
	if err := b.finishIndexes(); err != nil {
		return err
	}
	b.organisation.add(p)
	b.project = nil
	return nil
}

// endGrants starts to build the index of the project's grants, which takes longest, on another core.
func (b *loader) endGrants() {
	if b.grantIndex == nil {
		grants, done := b.grants, make(chan index.Index, 1)
		go func() { done <- grants.Index() }()
		b.grantIndex = done
	}
}

// largeIndex is from how many grants on a garbage collection costs less than the fresh memory that it saves.
const largeIndex = 1_000_000

// finishIndexes gives the project its grants, memberships, expiries, closed resources and links.
func (b *loader) finishIndexes() error {
	b.endGrants()
	p := b.project
	var loading sync.WaitGroup
	defer loading.Wait()
	loading.Go(func() {
		p.expiries, b.expiries = b.expiries.expiries(), expiryLoader{}
		p.closed, b.closed = eval.LoadClosed(b.closed), nil
		p.links = b.links.Links()
		b.links, b.lastLinked = eval.LinkLoader{}, ""
	})
	p.grants, b.grantIndex = <-b.grantIndex, nil
	p.toEveryone = p.grants.Has(Everyone)
	if p.grants.Len() >= largeIndex {
		runtime.GC() // so that the rest reuses the memory in which the grants were sorted
	}
	memberships := b.memberships.Index()
	if p.groups != nil {
		p.groups.memberships = memberships
	}
	return p.validateMemberships(&memberships)
}

func (b *loader) finishOrganisation() error {
	if err := b.finishProject(); err != nil || b.organisation == nil {
		return err
	}
	p, ok := b.organisation.Project(BuiltInProject)
	if !ok {
		return fmt.Errorf("organisation %s lacks the built-in project", b.organisation.ID)
	}
	root := ManagementURI(b.organisation.ID)
	lasting := map[ID]bool{} // the valid keys that do not expire
	for _, k := range b.keys[p.ID] {
		lasting[k.ID] = !k.Invalidated && k.Until == 0 && !p.isStoppedKey(k)
	}
	for principal := range p.grants.On(root, "") {
		value, _ := p.grants.Get(principal, root)
		if id, isKey := keyOfPrincipal(principal); isKey && lasting[id] && slices.Contains(packed.Set(value).Numbers(), management.owner.number) &&
			p.expiries.of(grantExpiry(principal, root, management.owner.number)) == 0 {
			b.organisation.owners++
		}
	}
	return nil
}

// addOrganisation adds a loaded organisation to the state and its indexes.
func (b *snapshotLoader) addOrganisation(o *Organisation) {
	b.state.organisations.tree.Set(o.ID.mapKey(), o)
	b.state.bytes += o.Usage().Bytes
	for _, provider := range o.providers {
		b.state.reindex(nil, provider)
	}
	for p := range o.Projects("") {
		scope := Scope{o.ID, p.ID}
		if o.needsSweep(p) {
			b.state.sweeps.tree.Set(scope.mapKey(), scope)
		}
		if first := p.expiries.first(); first != 0 {
			b.state.expiring.tree.Set(queueKey(first, expiryName(scope.mapKey())), scope)
		}
	}
}

func (b *snapshotLoader) finish() (*State, error) {
	organisations, err := b.organisations.finish()
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	for _, o := range organisations {
		b.addOrganisation(o)
	}
	if b.state.organisations.tree == nil {
		return nil, fmt.Errorf("read snapshot: the cluster record is missing")
	}
	if err := b.finishHistory(); err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	b.state.requests.old.requests, b.state.requests.young.requests = tableOf(b.old), tableOf(b.young)
	return &b.state, nil
}
