package tenantrestore

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
)

// A plan has the steps of a restore, and the report about them.
type plan struct {
	report
	desired planner.State
	steps   []*planner.Difference // safe to interrupt after each
	// roleIDs has those of the shared roles of grants and links by name, so that a concurrent rename cannot substitute another.
	roleIDs map[string]string
	// readAt is when the tenant was read, with the token.
	readAt time.Time
	token  string
	// isAbandoned says that no principal has anything in the tenant now, as after its removal.
	isAbandoned bool
}

// An obstacle is why a record is left out.
type obstacle struct{ reason, message string }

func missing(kind, name string) *obstacle {
	return &obstacle{"MISSING", "the " + kind + " " + cli.Name(name) + " no longer exists here"}
}

var (
	expired     = &obstacle{"EXPIRED", "it has expired"}
	isAbove     = &obstacle{"OUTSIDE", "it is above the tenant"}
	crossesOver = &obstacle{"OTHER_TENANT", "it links to or from a resource outside the tenant"}
)

// A builder derives the desired state from the source.
type builder struct {
	*shared
	*plan
	types   api.Types // only if they are enforced
	clock   planner.Expiry
	present map[string]bool         // the principals that have something in the tenant now
	hidden  map[planner.Record]bool // the stored restrictions that only a mapping has placed
	// isHistoryShort says that the history that this key can read does not go back to the source.
	isHistoryShort bool
}

func (r *restore) plan(from *source) (*plan, error) {
	p := &plan{report: report{Tenant: string(r.tenant), Source: from.description, IsMove: from.isMove, Readmit: r.Readmit, Reopen: r.Reopen,
		DryRun: r.DryRun}, desired: planner.NewState(), roleIDs: map[string]string{}, readAt: time.Now()}
	now, err := r.readContents()
	if err != nil {
		return nil, err
	}
	inbound, err := r.readInboundLinks()
	if err != nil {
		return nil, err
	}
	types, err := r.c.ReadTypes(r.cmd.Context(), api.Freshness{Consistency: fullyConsistent})
	if err != nil {
		return nil, err
	}
	b := &builder{shared: newShared(r, from, now), plan: p, clock: planner.ExpiryAt(p.readAt)}
	if p.token = now.Token; types.AreEnforced() {
		b.types = types
	}
	if err := b.readMappings(); err != nil {
		return nil, err
	}
	if p.Notes, err = b.compareDefinitions(b.clock); err != nil {
		return nil, err
	}
	if err := b.hideMapped(); err != nil {
		return nil, err
	}
	b.keepMapped()
	b.addRecords()
	if err := b.keepDeclaredRoles(); err != nil {
		return nil, err
	}
	b.addNames()
	if err := b.keepClosedByMapping(); err != nil {
		return nil, err
	}
	trail := b.traceStops()
	b.withhold(trail)
	b.addStops(trail)
	b.keepNeededByMapped()
	b.keepUntouched()
	b.noteOutside(inbound)
	if b.err != nil {
		return nil, b.err
	}
	comparison := &planner.Comparison{
		Stored: now.State, Desired: b.desired, UsesRequirements: now.UsesRequirements,
		Boundary: func(record planner.Record) bool { return record.Kind != planner.Link || r.tenant.has(record.Resource) },
	}
	p.steps = comparison.Order(comparison.Differences()).All()
	p.OtherTenants = effectsOnOthers(comparison, p.steps, inbound, r.tenant)
	b.noteSteps()
	b.noteLiftedLimits()
	b.noteRelays()
	return p, nil
}

// noteRelays names the relays that fed the source's project, and do not feed this one. Their cursors do not show for which tenants.
func (b *builder) noteRelays() {
	for name := range b.from.project.CursorNames() {
		kind, _, _ := strings.Cut(name, "-")
		if kind == fsm.MappingCursor("") && !b.placers.HasMapping(name) {
			b.note("a relay (" + cli.Name(name) + ") fed the source's project, so its records are restored too: the tenant's later revocations " +
				"do not arrive here until a relay delivers its rows to this project")
		}
	}
}

// noteSteps points out what is easy to overlook among the steps.
func (b *builder) noteSteps() {
	var granted []string
	replaces := false
	for _, d := range b.steps {
		if d.Kind == planner.Grant && d.IsRole && !d.Restricts() {
			granted = append(granted, d.Name)
		}
		if d.Action == planner.Open || d.Action == planner.Extend || d.Action == planner.Widen {
			b.Lifted = append(b.Lifted, plantext.ChangeOf(d))
		}
		replaces = replaces || d.Action == planner.Remove
	}
	if replaces && !b.from.isOwnProject {
		b.Notes = append(b.Notes, cli.Name(b.Tenant)+" has other records here, which the move removes: check that it is the same tenant")
	}
	if !b.from.isOwnProject {
		return
	}
	// Such a role can stand for a cancelled plan, but also for an ordinary job that meets a requirement.
	for _, name := range planner.SetOf(granted) {
		for _, permission := range cli.Names(b.roles[name].GetPermissions()) {
			if then, exists := b.from.project.Permission(permission); exists && then.Reserved {
				b.Notes = append(b.Notes, "grants of the shared role "+cli.Name(name)+" return, and it has the reserved permission "+cli.Name(permission))
			}
		}
	}
}

// addRecords adds all but stops and display names, under their current names.
func (b *builder) addRecords() {
	for _, r := range b.from.sorted() {
		if b.isMapped(r) {
			continue
		}
		switch v := b.from.Records[r]; r.Kind {
		case planner.Role:
			b.desired.Put(r, b.translateRole(r, v.Definition))
		case planner.Group:
			b.desired.Add(r, v)
		case planner.Closed:
			if b.wasOnlyMapped(r) && !b.now.Has(r) { // what is closed on both sides stays closed
				b.leaveToRelay(r)
			} else {
				b.desired.Add(r, v)
			}
		case planner.Link:
			b.addLink(r, v)
		case planner.Grant, planner.Membership:
			b.addAccess(r, v)
		}
	}
	b.dropInherited()
}

// add adds a record that gives access. With an obstacle, it keeps what is stored of it and no more.
func (b *builder) add(r planner.Record, v planner.Value, why *obstacle) {
	if stored := b.now.Records[r].Until; why != nil && v.Until > stored {
		b.leaveOut(r, v.Until, why)
		v.Until = stored
	}
	if v.Until != 0 {
		b.desired.Add(r, v)
	}
}

func (b *builder) addAccess(r planner.Record, v planner.Value) {
	if v.Until <= b.clock {
		b.leaveOut(r, v.Until, expired)
		return
	}
	who := b.principal(r.Principal)
	name, isReserved, gone := r.Name, false, who.obstacle
	switch {
	case r.Kind == planner.Membership:
		if b.staysMissing(planner.Group, r.Name) {
			name = ""
			gone = missing("group", r.Name)
		}
	case r.IsRole:
		if name = b.roleName(r.Name); name == "" {
			gone = missing("role", r.Name)
		}
	default:
		permission := b.permission(r.Name)
		if name, isReserved = permission.GetName(), permission.GetReserved(); name == "" {
			gone = missing("permission", r.Name)
		}
	}
	if name == "" || who.name == "" {
		b.leaveOut(r, v.Until, gone)
		return
	}
	r.Principal, r.Name = who.name, name
	if b.isMapped(r) { // under its current names
		b.leaveOut(r, v.Until, ownedNow)
		return
	}
	why := who.obstacle
	if r.Kind == planner.Grant {
		why = cmp.Or(why, b.misfit(func() *fsm.TypeError { return b.types.CheckPath(r.Resource) }))
	}
	// The product has had its say about this project's reserved grants since. In another project it has not, so they move with the tenant.
	if isReserved && b.from.isOwnProject {
		why = &obstacle{"RESERVED", "grants of reserved permissions stay as they are"}
	}
	b.add(r, v, why)
}

// roleName returns the current name of a role of the source, or nothing.
func (b *builder) roleName(name string) string {
	if b.staysMissing(planner.Role, name) {
		return ""
	}
	if b.from.ownsRole(name) {
		return name
	}
	role := b.role(name)
	if role != nil {
		b.roleIDs[role.Name] = role.Id
	}
	return role.GetName()
}

// translateRole returns a role of the tenant without what it can no longer have.
func (b *builder) translateRole(r planner.Record, then *planner.Definition) *planner.Definition {
	var permissions, includes []string
	for _, name := range then.Permissions {
		switch permission := b.permission(name); {
		case permission == nil:
			b.leaveOutOfRole(r, "permission", name, missing("permission", name))
		case permission.GetReserved():
			b.leaveOutOfRole(r, "permission", name, &obstacle{"RESERVED", "a scoped role cannot list a reserved permission"})
		default:
			permissions = append(permissions, permission.Name)
		}
	}
	for _, name := range then.Includes {
		if current := b.roleName(name); current != "" {
			includes = append(includes, current)
		} else {
			b.leaveOutOfRole(r, "role", name, missing("role", name))
		}
	}
	role := *then
	role.Permissions, role.Includes = planner.SetOf(permissions), planner.SetOf(includes)
	return &role
}

// dropInherited removes the permissions that a role now gets from a shared role. An export omits these, so they would always differ.
func (b *builder) dropInherited() {
	var names []string
	for r := range b.desired.Records {
		if r.Kind == planner.Role {
			names = append(names, r.Name)
		}
	}
	inherited := planner.Roles(func(name string) *planner.Definition {
		return cmp.Or(b.desired.Role(name), definitionNow(b.roles[name]))
	}).Inherited(names)
	for _, name := range names {
		role := b.desired.Role(name)
		role.Permissions = role.Permissions.Minus(inherited[name])
	}
}

func (b *builder) linkObstacle(link planner.Record) *obstacle {
	if !b.restore.tenant.has(link.Name) {
		return crossesOver
	}
	return b.misfit(func() *fsm.TypeError { return b.types.CheckLinks(fsm.Link{Child: link.Resource, Parent: link.Name}) })
}

// misfit runs a check if the project enforces resource types.
func (b *builder) misfit(check func() *fsm.TypeError) *obstacle {
	if b.types.Schema == nil {
		return nil
	}
	if message := b.types.Misfit(check()); message != "" {
		return &obstacle{"TYPE_MISMATCH", cli.InShellWords(message)}
	}
	return nil
}

func (b *builder) addNames() {
	for _, uri := range slices.Sorted(maps.Keys(b.from.Names)) {
		if b.isMapped(planner.Record{Kind: planner.DisplayName, Resource: uri}) {
			continue
		}
		name := b.from.Names[uri]
		if why := b.misfit(func() *fsm.TypeError { return b.types.CheckPath(uri) }); why != nil && name != b.now.Names[uri] {
			b.leaveOut(planner.Record{Kind: planner.DisplayName, Resource: uri}, 0, why)
			name = b.now.Names[uri]
		}
		b.desired.Names[uri] = name
	}
}

// keepUntouched adds the stored records that a restore never removes or shortens.
func (b *builder) keepUntouched() {
	for _, r := range b.now.sorted() {
		v := b.now.Records[r]
		isReserved := r.IsDirectGrant() && b.now.Reserved[r.Name]
		if r.Kind != planner.StoppedOn && !isReserved || b.isMapped(r) {
			continue
		}
		if isReserved && b.desired.Records[r].Until < v.Until {
			b.keep(r, v.Until, &obstacle{"RESERVED", "grants of reserved permissions stay as they are"})
		} else if !isReserved && !b.from.Has(r) {
			b.keep(r, v.Until, stopsStay)
		}
		b.desired.Add(r, v)
	}
	holders := map[string]bool{}
	for r := range b.desired.Records {
		if r.Kind == planner.Grant || r.Kind == planner.Membership {
			holders[r.Principal] = true
		}
	}
	for _, r := range b.now.sorted() {
		if r.Kind == planner.Group && !b.desired.Has(r) && holders[r.Name] {
			b.keep(r, 0, &obstacle{"IN_USE", "deleting it would revoke grants that stay, so it only loses its members"})
			b.desired.Add(r, b.now.Records[r])
		}
	}
}

// noteOutside names what the source has around the tenant, and the cluster does not.
func (b *builder) noteOutside(inbound []planner.Record) {
	for link := range b.from.project.LinksTo(b.Tenant, fsm.Link{}) {
		r := linkRecord(b.from.project, link)
		if _, exists := slices.BinarySearchFunc(inbound, r, planner.Record.Compare); !exists && !b.restore.tenant.has(link.Child) {
			b.leaveOut(r, 0, crossesOver)
		}
	}
	for _, uri := range b.from.Restrictions.ClosedResources {
		if !slices.Contains(b.now.Restrictions.ClosedResources, uri) {
			b.leaveOut(planner.Record{Kind: planner.Closed, Resource: uri}, 0, isAbove)
		}
	}
	if b.from.UsesScopes && !b.now.UsesScopes {
		for r := range b.desired.Records {
			if r.Kind == planner.Role || r.Kind == planner.Group {
				b.Notes = append(b.Notes, "the tenant's roles and groups turn scopes on for this project, permanently")
				break
			}
		}
	}
}
