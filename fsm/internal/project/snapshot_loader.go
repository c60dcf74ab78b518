package project

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/membership"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A Loader builds organisations from the records of a snapshot. Each record belongs to the last organisation, provider or project before it.
type Loader struct {
	level          uint32
	loaded         []*Organisation
	ids            map[ID]bool     // of the loaded organisations
	providerKeys   map[string]bool // of the loaded providers
	keys           map[ID][]*Key   // by the project's ID
	organisation   *Organisation
	provider       *Provider
	project        *Project
	grants         *index.Loader // of the project
	memberships    *membership.Loader
	closed         []string
	links          linkLoader
	principalNames *index.Loader // nil if the project has none
	expiries       expiryLoader
	rules          ruleLoader
	grantIndex     chan index.Index // not nil once all grants of the project were read
	backlog        backlog
	inStep         bool      // disables the backlog, so that the memory in use reflects how much was read
	lastDeletion   *Deletion // of the project
}

// NewLoader returns a loader for a snapshot of a level. With inStep, it loads each record before it returns.
func NewLoader(level uint32, inStep bool) *Loader {
	return &Loader{level: level, inStep: inStep, ids: map[ID]bool{}, providerKeys: map[string]bool{}, keys: map[ID][]*Key{}}
}

// AddKey adds an API key for its project. Keys precede the first organisation.
func (b *Loader) AddKey(k *Key) { b.keys[k.ProjectID] = append(b.keys[k.ProjectID], k) }

// HasOrganisation reports whether the first organisation has begun.
func (b *Loader) HasOrganisation() bool { return b.organisation != nil }

// Finish returns all organisations.
func (b *Loader) Finish() ([]*Organisation, error) {
	if err := b.catchUp(); err != nil {
		return nil, err
	}
	return b.loaded, b.finishOrganisation()
}

// The parts of an organisation that a record can belong to.
const (
	outsideProject = iota
	inCatalogue    // of the current project; the backlog can load it
	inIndex        // of the current project's grants or memberships
)

// recordLoaders has a row for each kind of record that belongs to an organisation.
var recordLoaders = [...]struct {
	load func(b *Loader, data []byte) error
	part int
}{
	codec.RecordOrganisation:          {codec.Decoding((*Loader).addOrganisation), outsideProject},
	codec.RecordProject:               {codec.Decoding((*Loader).addProject), outsideProject},
	codec.RecordPermission:            {codec.Decoding((*Loader).addPermission), inCatalogue},
	codec.RecordRole:                  {fastDecoding(readRoleRecord, (*Loader).addRole), inCatalogue},
	codec.RecordGrant:                 {fastDecoding(readGrantRecord, (*Loader).addGrant), inIndex},
	codec.RecordGroup:                 {fastDecoding(readGroupRecord, (*Loader).addGroup), inCatalogue},
	codec.RecordMembership:            {fastDecoding(readMembershipRecord, (*Loader).addMembership), inIndex},
	codec.RecordClosed:                {codec.Decoding((*Loader).addClosed), inCatalogue},
	codec.RecordStopped:               {codec.Decoding((*Loader).addStopped), inCatalogue},
	codec.RecordProvider:              {codec.Decoding((*Loader).addProvider), outsideProject},
	codec.RecordProvisioned:           {codec.Decoding((*Loader).addProvisioned), outsideProject},
	codec.RecordProvisionedMembership: {codec.Decoding((*Loader).addProvisionedMembership), outsideProject},
	codec.RecordDeletions:             {codec.Decoding((*Loader).addDeletions), inCatalogue},
	codec.RecordDeletedGroup:          {codec.Decoding((*Loader).addDeletedGroup), inCatalogue},
	codec.RecordLinks:                 {codec.Decoding((*Loader).addLinks), inCatalogue},
	codec.RecordDisplayName:           {codec.Decoding((*Loader).addDisplayName), inCatalogue},
	codec.RecordCursor:                {codec.Decoding((*Loader).addCursor), inCatalogue},
	codec.RecordRequirement:           {codec.Decoding((*Loader).addRequirement), inCatalogue},
	codec.RecordResourceStop:          {codec.Decoding((*Loader).addResourceStop), inCatalogue},
	codec.RecordStopCopy:              {codec.Decoding((*Loader).addStopCopy), inCatalogue},
	codec.RecordResourceTypes:         {codec.Decoding((*Loader).addResourceTypes), inCatalogue},
	codec.RecordPrincipalName:         {codec.Decoding((*Loader).addPrincipalName), inCatalogue},
	codec.RecordMapping:               {codec.Decoding((*Loader).addMapping), inCatalogue},
	codec.RecordRedirect:              {codec.Decoding((*Loader).addRedirect), inCatalogue},
	codec.RecordDeployment:            {codec.Decoding((*Loader).addDeployment), inCatalogue},
	codec.RecordDeclaration:           {codec.Decoding((*Loader).addDeclaration), inCatalogue},
}

// Add loads a record. It fails with ErrUpgrade for an unknown kind.
func (b *Loader) Add(kind codec.RecordKind, data []byte) error {
	switch {
	case int(kind) >= len(recordLoaders) || recordLoaders[kind].load == nil:
		return fmt.Errorf("unknown record kind %d: %w", kind, base.ErrUpgrade)
	case recordLoaders[kind].part != outsideProject && b.project == nil:
		return fmt.Errorf("a record of kind %d precedes the first project", kind)
	case b.postpone(kind, data):
		return nil
	case recordLoaders[kind].part == outsideProject:
		if err := b.catchUp(); err != nil {
			return err
		}
	}
	return recordLoaders[kind].load(b, data)
}

func (b *Loader) addOrganisation(r *OrganisationRecord) error {
	if b.ids[r.ID] {
		return fmt.Errorf("duplicate organisation %s", r.ID)
	}
	if err := base.ValidateOrganisationName(r.Name, b.level); err != nil {
		return err
	}
	if err := b.finishOrganisation(); err != nil {
		return err
	}
	b.organisation = &Organisation{ID: r.ID, Name: r.Name, Created: r.Created, Updated: r.Updated, deletedProjects: r.DeletedProjects, usage: emptyOrganisation}
	b.organisation.estimate = EstimateAt(b.level)
	if r.Quotas != nil {
		if err := ValidateQuotas(*r.Quotas); err != nil {
			return err
		}
		if b.level < base.LevelOfQuotas {
			return fmt.Errorf("level %d does not support quotas", b.level)
		}
		b.organisation.quotas = *r.Quotas
	}
	var err error
	if b.organisation.rateLimits, err = LoadRateLimits(b.level, r.RateLimits); err != nil {
		return err
	}
	b.organisation.projects, b.organisation.names = b.organisation.projects.Copy(), b.organisation.names.Copy()
	b.loaded, b.ids[r.ID] = append(b.loaded, b.organisation), true
	return nil
}

func (b *Loader) addProject(r *ProjectRecord) error {
	if b.organisation == nil {
		return fmt.Errorf("project %q precedes the first organisation", r.Name)
	}
	if err := b.finishProject(); err != nil {
		return err
	}
	if _, ok := b.organisation.Project(r.Name); ok {
		return fmt.Errorf("duplicate project %q", base.Excerpt(r.Name))
	}
	if _, ok := b.organisation.names.Get(base.MapKey(r.ID)); ok {
		return fmt.Errorf("project %q has the same ID as another project", base.Excerpt(r.Name))
	}
	p := *newBuiltInProject(r.ID, r.Created)
	if r.Name != base.BuiltInProject {
		if err := base.ValidateProjectName(r.Name); err != nil {
			return err
		}
		p = Project{ID: r.ID, Name: r.Name, Created: r.Created, nextNumber: r.NextNumber, sweep: r.Sweep}
		if r.Scopes {
			if b.level < base.LevelOfScopes {
				return fmt.Errorf("level %d does not support scopes", b.level)
			}
			p.roles.order = ByScope
		}
		if err := b.loadDeleted(&p, r); err != nil {
			return fmt.Errorf("project %q: %w", r.Name, err)
		}
	}
	p.setJobs(nil, r.Split)
	if len(b.keys[p.ID]) > 0 {
		p.keys = p.keys.copy()
	}
	for _, k := range b.keys[p.ID] {
		if k.Organisation == b.organisation.ID && k.Project == p.Name {
			p.keys.put(k)
			if !k.Invalidated {
				b.expiries.add(KeyExpiry(k), k.Until)
			}
		}
	}
	b.project, b.grants = &p, new(index.Loader)
	b.memberships = new(membership.Loader)
	return nil
}

// given reports whether the number was already assigned. Otherwise a later permission could get it, and whoever has the number would gain
// that permission.
func (b *Loader) given(n number) bool { return n/2 < b.project.nextNumber }

func (b *Loader) addPermission(r *PermissionRecord) error {
	if b.project.IsBuiltIn() {
		return fmt.Errorf("the built-in project cannot have the permission %q", r.Name)
	}
	if err := base.FirstOf(base.ValidatePermissionName(r.Name), base.ValidateDescription(r.Description)); err != nil {
		return err
	}
	if r.Number.IsRole() || !b.given(r.Number) {
		return fmt.Errorf("permission %q has the invalid number %d", r.Name, r.Number)
	}
	if r.Sensitive && b.level < base.LevelOfHistory {
		return fmt.Errorf("level %d does not support sensitive permissions", b.level)
	}
	if r.Reserved && b.level < base.LevelOfRules {
		return fmt.Errorf("level %d does not support reserved permissions", b.level)
	}
	permission := &Permission{r.ID, r.Name, r.Description, r.Sensitive, r.Reserved, r.Number}
	if err := b.project.permissions.load(permission); err != nil {
		return err
	}
	b.project.sensitive = withNumber(b.project.sensitive, r.Number, r.Sensitive)
	return nil
}

func (b *Loader) addRole(r RoleRecord) error {
	if b.project.IsBuiltIn() {
		return fmt.Errorf("the built-in project cannot have the role %q", r.Name)
	}
	if err := base.FirstOf(base.ValidateRoleName(r.Name, b.level), base.ValidateDescription(r.Description)); err != nil {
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
		if b.level < base.LevelOfGroups {
			return fmt.Errorf("level %d does not support included roles", b.level)
		}
		role.includes = r.Includes
	}
	if len(r.Conditions) > 0 && b.level < base.LevelOfActors {
		return fmt.Errorf("level %d does not support roles with conditions", b.level)
	}
	conditions, err := parseConditions(r.Conditions, b.level)
	if err != nil {
		return err
	}
	role.conditions = conditions
	if r.TenantGrantable && b.level < base.LevelOfConfinement {
		return fmt.Errorf("level %d does not support tenant-grantable roles", b.level)
	}
	role.TenantGrantable = r.TenantGrantable
	if err := b.project.roles.load(role); err != nil {
		return err
	}
	b.project.indexRole(role.number, &Role{}, role) // finishRoles flattens it
	return nil
}

// load is put for a record of a snapshot. It fails if the ID, name or number is taken, and leaves the catalogue unusable then.
func (c *catalogue[T]) load(t T) error {
	if c.ids.IsZero() { // a project without records needs no trees
		*c = c.copy()
		c.nameCache = new(nameCache[T])
	}
	id, name, n := t.identity()
	sameID := c.ids.Set(base.MapKey(id), t)
	_, sameName := c.names.Load(c.order.key(name), t)
	sameNumber := c.numbers.Set(n, t)
	c.bytes += c.sizeOf(t)
	if sameID || sameName || sameNumber {
		return fmt.Errorf("%q has a duplicate ID, name or number", name)
	}
	return nil
}

// addGrant must not retain the strings of the record, like addMembership: see snapshot_fast.go.
func (b *Loader) addGrant(r GrantRecord) error {
	if err := ValidateGrantee(b.project, r.Principal, b.level); err != nil {
		return err
	}
	uri, err := index.ParsePattern(r.URI)
	if err != nil {
		return err
	}
	if uri != r.URI {
		return fmt.Errorf("the URI %q is not canonical", base.Excerpt(r.URI))
	}
	if b.grantIndex != nil || !b.grants.IsBefore(r.Principal, uri) {
		return fmt.Errorf("the grants are out of order: %q on %q", r.Principal, base.Excerpt(uri))
	}
	value, highest, err := packed.Parse(string(r.Rights))
	if err != nil {
		return err
	}
	if !b.given(highest) {
		return fmt.Errorf("the grant to %q on %q has the invalid number %d", r.Principal, base.Excerpt(uri), highest)
	}
	b.grants.Add(r.Principal, uri, string(value))
	if len(r.Ends) > 0 {
		return b.addExpiries(&r, value.Numbers())
	}
	return nil
}

// addExpiries adds the expiries of a grant that has these numbers.
func (b *Loader) addExpiries(r *GrantRecord, numbers []number) error {
	for i, end := range r.Ends {
		_, held := slices.BinarySearch(numbers, end.Number)
		if err := ValidateStoredExpiry(b.level, end.Until); err != nil {
			return err
		}
		if end.Until == 0 || !held || i > 0 && end.Number <= r.Ends[i-1].Number {
			return fmt.Errorf("number %d in the grant to %q on %q has the invalid expiry %d", end.Number, r.Principal, base.Excerpt(r.URI), end.Until)
		}
		b.expiries.addGrant(r.Principal, r.URI, end.Number, end.Until)
	}
	return nil
}

func (b *Loader) addGroup(r GroupRecord) error {
	if b.level < base.LevelOfGroups || b.project.IsBuiltIn() {
		return fmt.Errorf("group %q is in a project or level that does not support groups", r.Name)
	}
	if err := base.FirstOf(ValidateGroup(r.Name, b.level), base.ValidateDescription(r.Description)); err != nil {
		return err
	}
	p := b.project
	if p.groups == nil {
		p.groups = newGroups()
	}
	before := p.groups.records.Len()
	if p.groups.put(p.roles.order, &Group{r.Name, r.Description}); p.groups.records.Len() == before || p.isDeletedGroup(r.Name) {
		return fmt.Errorf("duplicate group %q", r.Name)
	}
	return nil
}

func (b *Loader) addMembership(r MembershipRecord) error {
	if err := base.FirstOf(base.ValidatePrincipal(r.Member, b.level), base.ValidatePrincipal(r.Group, b.level)); err != nil {
		return err
	}
	b.endGrants()
	if err := cmp.Or(b.loadMembership(&r), ValidateStoredExpiry(b.level, r.Until)); err != nil {
		return err
	}
	if r.Until != 0 {
		b.expiries.add(MembershipExpiry(r.Member, r.Group), r.Until)
	}
	return nil
}

// validateMemberships fails if a membership names a group that does not exist. It looks each group up once, not for each member.
func (p *Project) validateMemberships(memberships *index.Index) error {
	exists := make(map[string]bool, p.groupRecords().Len()) // the records are in another order than the memberships
	for g := range p.Groups("") {
		exists[g.Name] = true
	}
	isMissing := func(name string) bool { return !exists[name] && !p.isDeletedGroup(name) }
	for group := range memberships.Patterns("") {
		if isMissing(group) {
			members, _ := base.Take(memberships.On(group, ""), 1)
			return missingGroup(strings.Join(members, ""), group, group)
		}
	}
	for member := range memberships.Principals("group") { // just before GroupPrefix
		if member > base.GroupPrefix && !IsGroup(member) {
			break
		}
		if IsGroup(member) && isMissing(member) {
			groups, _ := base.Take(base.KeysOf(memberships.Held(member, "")), 1)
			return missingGroup(member, strings.Join(groups, ""), member)
		}
	}
	return nil
}

func missingGroup(member, group, missing string) error {
	return fmt.Errorf("%q is a member of %q, but group %q does not exist", member, group, missing)
}

func (b *Loader) loadMembership(r *MembershipRecord) error {
	if !b.memberships.IsBefore(r.Member, r.Group) {
		return fmt.Errorf("the memberships are out of order: %q in %q", r.Member, r.Group)
	}
	b.memberships.Add(r.Member, r.Group, "")
	return nil
}

func (b *Loader) addClosed(r *ClosedRecord) error {
	if b.level < base.LevelOfEveryone || b.project.IsBuiltIn() {
		return fmt.Errorf("%q is closed in a project or level that does not support closed resources", base.Excerpt(r.URI))
	}
	uri, err := index.ParseURI(r.URI)
	if err != nil || uri != r.URI || uri == "/" || len(b.closed) > 0 && uri <= b.closed[len(b.closed)-1] {
		return fmt.Errorf("invalid or misplaced closed resource %q", base.Excerpt(r.URI))
	}
	b.closed, b.project.resourceBytes = append(b.closed, uri), b.project.resourceBytes+BytesOfClosed(uri)
	return nil
}

func (b *Loader) addDisplayName(r *DisplayNameRecord) error {
	p := b.project
	if b.level < base.LevelOfLinks || p.IsBuiltIn() {
		return fmt.Errorf("%q has a display name in a project or level that does not support them", base.Excerpt(r.URI))
	}
	if err := base.ValidateDisplayNameAt(r.Name, b.level); err != nil {
		return err
	}
	if p.displayNames.IsZero() {
		p.displayNames = p.displayNames.Copy()
	}
	uri, err := index.ParseURI(r.URI)
	if _, isDuplicate := p.displayNames.Load(r.URI, r.Name); err != nil || uri != r.URI || isDuplicate {
		return fmt.Errorf("invalid or duplicate named resource %q", base.Excerpt(r.URI))
	}
	p.resourceBytes += NamedResource{r.URI, r.Name}.bytes()
	return nil
}

func (b *Loader) addStopped(r *StoppedRecord) error {
	if err := base.ValidatePrincipal(r.Principal, b.level); err != nil {
		return err
	}
	if b.level < base.LevelOfActors || IsGroup(r.Principal) || b.project.IsStopped(r.Principal) {
		return fmt.Errorf("invalid or misplaced stopped principal %q", base.Excerpt(r.Principal))
	}
	b.project.stopped.add(r.Principal)
	return nil
}

func (b *Loader) addCursor(r *CursorRecord) error {
	p := b.project
	if p.cursors.IsZero() {
		p.cursors = p.cursors.Copy()
	}
	last := p.cursors.KeyAt(p.cursors.Len() - 1)
	if b.level < base.LevelOfCursors || r.validateStored(b.level) != nil || r.Value == "" || r.Name <= last || !p.hasRoomForCursor(b.level) {
		return fmt.Errorf("invalid or misplaced cursor %q", base.Excerpt(r.Name))
	}
	p.cursors.Load(r.Name, *r)
	p.resourceBytes += cursorBytes
	return nil
}

func (b *Loader) finishProject() error {
	if b.finishProvider(); b.project == nil {
		return nil
	}
	p := b.project
	if err := cmp.Or(p.finishRoles(), b.finishRules(), b.validateSplit()); err != nil {
		return err
	}
	if err := b.finishIndexes(); err != nil {
		return err
	}
	if err := p.validatePasses(); err != nil {
		return err
	}
	b.organisation.add(p)
	b.project = nil
	return nil
}

// endGrants starts to build the index of the project's grants, which takes longest, on another core.
func (b *Loader) endGrants() {
	if b.grantIndex == nil {
		grants, done := b.grants, make(chan index.Index, 1)
		go func() { done <- grants.Index() }()
		b.grantIndex = done
	}
}

// largeIndex is the number of grants from which a garbage collection costs less than the fresh memory that it saves.
const largeIndex = 1_000_000

// finishIndexes gives the project its grants, memberships, expiries, closed resources and links.
func (b *Loader) finishIndexes() error {
	b.endGrants()
	p := b.project
	var loading sync.WaitGroup
	defer loading.Wait()
	loading.Go(func() {
		b.expiries.places = append(b.expiries.places, b.links.expiries.places...)
		p.expiries, b.expiries = b.expiries.expiries(), expiryLoader{}
		p.closed, b.closed = eval.LoadClosed(b.closed), nil
		p.links, b.links = b.links.links.Links(), linkLoader{}
		if b.principalNames != nil {
			p.principalNames, b.principalNames = new(b.principalNames.Index()), nil
		}
	})
	p.grants, b.grantIndex = <-b.grantIndex, nil
	p.toEveryone = p.grants.Has(base.Everyone)
	if p.grants.Len() >= largeIndex {
		runtime.GC() // so that the rest reuses the memory in which the grants were sorted
	}
	memberships := b.memberships.Set()
	if p.groups != nil {
		p.groups.memberships = memberships
	}
	return p.validateMemberships(&memberships.Index)
}

func (b *Loader) finishOrganisation() error {
	if err := b.finishProject(); err != nil || b.organisation == nil {
		return err
	}
	p, ok := b.organisation.Project(base.BuiltInProject)
	if !ok {
		return fmt.Errorf("organisation %s lacks the built-in project", b.organisation.ID)
	}
	root := ManagementURI(b.organisation.ID)
	lasting := map[ID]bool{} // the valid keys that do not expire
	for _, k := range b.keys[p.ID] {
		lasting[k.ID] = !k.Invalidated && k.Until == 0 && !ViewOf(p).IsStoppedKey(k)
	}
	for principal := range p.grants.On(root, "") {
		value, _ := p.grants.Get(principal, root)
		if id, isKey := KeyOfPrincipal(principal); isKey && lasting[id] && slices.Contains(packed.Set(value).Numbers(), Management.Owner.number) &&
			p.expiries.Of(GrantExpiry(principal, root, Management.Owner.number)) == 0 {
			b.organisation.owners++
		}
	}
	return nil
}
