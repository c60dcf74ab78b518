package revocations

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// A removal is one that was lost.
type removal struct {
	Revision     uint64 `json:"revision"`
	Organisation string `json:"organisation_id"`
	Project      string `json:"project,omitempty"`
	Description  string `json:"description"`
	IsRepeated   bool   `json:"repeated"`
	// IsMapped means that a mapping owns the record, so its relay removes it unless a row yields it.
	IsMapped bool `json:"mapped,omitempty"`
	// Problem says why it is not repeated.
	Problem string `json:"problem,omitempty"`

	// ofOrganisation follows the project's name in a run for several.
	ofOrganisation string
	changes        []*changesv1.Change
	// role is what a narrowed role was when the plan was made.
	role *permissionsv1.GetRoleResponse
	// hasNewOwner means that an owner key was created to make room for it.
	hasNewOwner bool
}

func (r *removal) hasProblem() bool { return r.Problem != "" }

func (r *removal) isMapped() bool { return r.IsMapped }

func (r *removal) isPending() bool { return !r.hasProblem() && !r.IsRepeated && !r.IsMapped }

func (r *removal) String() string {
	text := fmt.Sprintf("revision %d: %s", r.Revision, r.Description)
	if r.Project != "" {
		text += " (project " + cli.Name(r.Project) + r.ofOrganisation + ")"
	}
	if r.hasProblem() {
		text += ": " + cli.Printable(r.Problem)
	}
	return text
}

func (r *repair) plan() error {
	r.loss.applyRequests()
	r.loss.followMoves()
	names := map[string]string{}
	for _, o := range r.organisations {
		names[o.Id] = o.Name
		if err := r.stopProviderUsers(o.Id); err != nil {
			return err
		}
	}
	for in := range r.loss.relayDecisions() {
		r.loss.in(in)
	}
	byName := func(a, b scope) int {
		return cmp.Or(cmp.Compare(a.organisation, b.organisation), cmp.Compare(a.project, b.project))
	}
	for _, in := range slices.SortedFunc(maps.Keys(r.loss.decisions), byName) {
		p := &projectPlan{
			repair: r, scope: in, decisions: r.loss.decisions[in], now: planner.ExpiryAt(time.Now()), causes: map[planner.Record]decision{},
			roles: map[string]*permissionsv1.GetRoleResponse{}, permissions: map[string]*permissionsv1.GetPermissionResponse{},
			extents: map[subject][]decision{},
		}
		p.organisationName, p.isCovered = names[in.organisation]
		if err := p.plan(); err != nil {
			return err
		}
	}
	if r.loss.byRelays != nil {
		r.Notes = append(r.Notes, "a mapping's changes were lost too, and its relay repeats those: wait for that with remit sync status --wait")
	}
	if len(r.Except) > 0 && r.From == "" {
		r.Notes = append(r.Notes, "below level 33, only a backup in --from has the removals that found nothing because of the excepted changes")
	}
	for _, name := range slices.Sorted(maps.Keys(r.loss.splits)) {
		r.Notes = append(r.Notes, "the split that created "+cli.Name(name)+" was lost too: after you repeat it, run this command again")
	}
	return nil
}

// A projectPlan finds the removals in one project.
type projectPlan struct {
	*repair
	scope
	decisions map[subject]decision
	now       planner.Expiry
	// isCovered means that its organisation is one of the run's, and so has a name.
	isCovered        bool
	organisationName string
	// causes has the decisions by their records, under the current names.
	causes map[planner.Record]decision
	// extents has the removals of each extent.
	extents map[subject][]decision
	// lostIDs has the IDs in the lost changes by name, once idsOf needs them.
	lostIDs map[string][]string
	// roles and permissions cache lookups by ID or name. After an error, err is set.
	roles       map[string]*permissionsv1.GetRoleResponse
	permissions map[string]*permissionsv1.GetPermissionResponse
	err         error
}

func (p *projectPlan) add(d decision, description, problem string) *removal {
	r := &removal{Revision: d.at.Revision, Organisation: p.organisation, Project: p.project, Description: description, Problem: problem}
	if len(p.organisations) > 1 {
		r.ofOrganisation = " of organisation " + cli.Name(p.organisationName)
	}
	p.Removals = append(p.Removals, r)
	return r
}

func (p *projectPlan) plan() error {
	if err := p.adoptRelayDecisions(); err != nil {
		return err
	}
	var subjects []subject
	for s, d := range p.decisions {
		if d.until != planner.Never {
			subjects = append(subjects, s)
		}
	}
	slices.SortFunc(subjects, func(a, b subject) int {
		return cmp.Or(p.decisions[a].at.compare(p.decisions[b].at), a.Compare(b.Record), cmp.Compare(a.part, b.part))
	})
	listed := len(p.Removals)
	problem := "only a run during a hold, or with an owner's key of the organisation " + p.organisation + ", can check and repeat this"
	switch {
	case len(subjects) == 0, p.coversAll && !p.isCovered: // an organisation that does not exist gives nothing
		return nil
	case p.isCovered, p.project == "" && p.me.Operator: // the deletion of an organisation
		err := p.compare(subjects)
		if reason.Of(err) == "PROJECT_NOT_FOUND" && p.me.ProjectName == api.AdminProject { // so it gives nothing
			p.Removals, p.Notes = p.Removals[:listed], append(p.Notes, "there is no project "+cli.Name(p.project)+": if you create it, run this command again")
			return nil
		} else if !api.IsDenied(err) && status.Code(err) != codes.NotFound {
			return err
		}
		p.Removals, problem = p.Removals[:listed], status.Convert(err).Message()
	case !p.me.Operator: // only an operator answers for all organisations
		p.Notes = slices.Compact(append(p.Notes, "the organisation "+cli.Name(p.organisation)+" has lost changes too, and needs a run with its own key"))
		return nil
	}
	for _, s := range subjects {
		p.add(p.decisions[s], p.describe(s), problem)
	}
	return nil
}

// describe is for a subject that cannot be compared with the cluster.
func (p *projectPlan) describe(s subject) string {
	if s.hasID() {
		s.Name = p.loss.names[s.Name]
	}
	if s.HoldersOf != "" {
		s.HoldersOf = cmp.Or(p.loss.names[s.HoldersOf], s.HoldersOf)
	}
	if s.UpTo != "" {
		s.UpTo = cmp.Or(p.loss.names[s.UpTo], s.UpTo)
	}
	switch s.aspect {
	case providerUser:
		return "deactivate " + cli.Name(p.loss.names[s.part])
	case wholeRecord:
		if s.Kind.IsRestriction() {
			return "add " + plantext.RecordOf(s.Record, 0).String()
		}
		return "remove or shorten " + plantext.RecordOf(s.Record, 0).String()
	case allAccess:
		return "remove all grants and memberships of " + cli.Name(s.Principal) + " on " + cli.Name(cmp.Or(s.Resource, "/"))
	case allOnResource:
		return "remove resource " + cli.Name(s.Resource)
	case grantsOn:
		return fmt.Sprintf("revoke all grants of %s on %s", cli.Holder(s.Principal), cli.Name(s.Resource))
	case grantsBelow:
		return fmt.Sprintf("revoke all grants of %s on %s and below it", cli.Holder(s.Principal), cli.Name(s.Resource))
	case allBetween:
		return "remove all links from " + cli.Name(s.Resource) + " to " + cli.Name(s.Principal)
	case unrecorded:
		return "repeat the call, which had too many removals that found nothing to record them all"
	case apiKey:
		return "invalidate key " + cli.Name(p.loss.names[s.part]) + " (" + cli.Name(s.part) + ")"
	case unrepeatable:
		return s.part
	}
	return "narrow role " + cli.Name(s.Name) + " (" + cli.Name(cmp.Or(p.loss.names[s.part], s.part)) + ")"
}

func (s subject) hasID() bool {
	return s.Name != "" && s.Kind != planner.Membership && s.Kind != planner.Link && s.Kind != planner.Group
}

func (p *projectPlan) compare(subjects []subject) error {
	parts := map[planner.Record][]subject{}
	var keys []subject
	for _, s := range subjects {
		switch d := p.decisions[s]; s.aspect {
		case providerUser:
		case allAccess, allOnResource, grantsOn, grantsBelow, allBetween:
			e := extent(s.aspect, s.Principal, s.Resource)
			p.extents[e] = append(p.extents[e], d)
		case apiKey:
			keys = append(keys, s)
		case unrepeatable, unrecorded:
			p.add(d, p.describe(s), "do this yourself")
		default:
			r, exists := p.resolve(s)
			if exists && r.Kind == planner.Role && s.aspect != wholeRecord {
				parts[r], d.until = append(parts[r], s), planner.Never
			}
			if old, isKnown := p.causes[r]; exists && (!isKnown || d.until <= old.until) {
				p.causes[r] = d
			}
		}
	}
	if p.project == "" {
		return nil
	}
	current, err := p.readStored()
	if err != nil {
		return err
	}
	mappings, err := p.separateMapped(current)
	if err != nil {
		return err
	}
	maps.DeleteFunc(p.causes, func(r planner.Record, d decision) bool { return d.isByRelay && mappings.Keeps(r) })
	maps.DeleteFunc(current.Records, func(r planner.Record, _ planner.Value) bool {
		_, hasCause := p.causes[r]
		return !hasCause
	})
	c := &planner.Comparison{Stored: current.State, Desired: planner.NewState()}
	for r, d := range p.causes {
		if v, isStored := current.Records[r]; r.Kind.IsRestriction() {
			c.Desired.Put(r, nil)
		} else if v.Until = min(v.Until, d.until); isStored && d.until > p.now {
			v.Definition = p.narrow(v.Definition, parts[r])
			c.Desired.Add(r, v)
		}
	}
	c.Boundary = mappings.Keeps
	for _, d := range c.Differences() {
		p.add(p.causes[d.Record], plantext.ChangeOf(d).String(), "").IsMapped = true
	}
	c.Boundary = func(r planner.Record) bool { return !mappings.Keeps(r) }
	for _, d := range c.Order(c.Differences()).All() {
		r := p.add(p.causes[d.Record], plantext.ChangeOf(d).String(), p.obstacle(d))
		if r.changes, _ = planner.Changes([]*planner.Difference{d}, nil); d.Action == planner.Narrow {
			if r.role = p.getRole(d.Name); len(d.StoredDefinition.Conditions) > 0 && !slices.Equal(d.StoredDefinition.Conditions, d.Definition.Conditions) {
				p.Notes = append(p.Notes, "the role "+cli.Name(d.Name)+" keeps its old conditions too: remove any that the new ones had replaced")
			}
		}
	}
	return cmp.Or(p.err, p.compareKeys(keys))
}

// obstacle says which lost change must be repeated first, because the removal would destroy what that needs.
func (p *projectPlan) obstacle(d *planner.Difference) string {
	if to := p.causes[d.Record].movedTo; to != "" {
		return "it went with a move or rename to " + cli.Name(to) + ": repeat that first"
	}
	for created, like := range p.loss.splits {
		if d.Kind == planner.Permission && like == d.Name && p.getPermission(created) == nil {
			return "repeat the split that created " + cli.Name(created) + " first"
		}
	}
	return ""
}

// resolve returns a subject's record under its current name.
func (p *projectPlan) resolve(s subject) (r planner.Record, exists bool) {
	if s.HasLimits() {
		return p.resolveLimits(s.Record)
	}
	if r = s.Record; !s.hasID() {
		return r, true
	}
	name, isSame := p.nameOf(s.Name, s.IsRole || s.Kind == planner.Role)
	switch isDeletion := s.aspect == wholeRecord && (s.Kind == planner.Role || s.Kind == planner.Permission); {
	case name == "" && s.Kind.IsRestriction() && !p.isDeleted(s.Name):
		p.add(p.decisions[s], p.describe(s), "its permission does not exist: create it, and run the command again")
	case name != "" && !isSame && isDeletion:
		p.add(p.decisions[s], p.describe(s), "another one has its name now: check whether that should go too")
		return r, false
	}
	r.Name = name
	return r, name != ""
}

// resolveLimits is resolve for a link. Without its pass or role it does not exist, and must not be taken for a link with fewer limits.
func (p *projectPlan) resolveLimits(lost planner.Record) (link planner.Record, exists bool) {
	link = lost
	if lost.HoldersOf != "" {
		link.HoldersOf, _ = p.nameOf(lost.HoldersOf, false)
	}
	if lost.UpTo != "" {
		link.UpTo, _ = p.nameOf(lost.UpTo, true)
	}
	return link, len(link.LimitedBy()) == len(lost.LimitedBy())
}

func (p *projectPlan) isDeleted(permission string) bool {
	d, exists := p.decisions[subject{Record: planner.Record{Kind: planner.Permission, Name: permission}}]
	return exists && d.until == 0
}

// nameOf finds a role or permission by its ID or, since a relay or a policy file may have created a lost one again, by its name.
func (p *projectPlan) nameOf(id string, isRole bool) (name string, isSame bool) {
	find := func(text string) (id, name string) {
		if isRole {
			return p.getRole(text).GetId(), p.getRole(text).GetName()
		}
		return p.getPermission(text).GetId(), p.getPermission(text).GetName()
	}
	if _, name = find(id); name != "" || p.loss.names[id] == "" {
		return name, true
	}
	if other, name := find(p.loss.names[id]); p.loss.names[other] == "" { // otherwise it only had the name before
		return name, false
	}
	return "", false
}

// narrow returns a copy of a role with the restrictions of its parts.
func (p *projectPlan) narrow(role *planner.Definition, parts []subject) *planner.Definition {
	for _, s := range parts {
		role = new(*role)
		switch s.aspect {
		case roleCondition:
			role.Conditions = planner.SetOf(role.Conditions, []string{s.part})
		case roleWithheld:
			role.TenantGrantable = false
		case includedRole:
			name, _ := p.nameOf(s.part, true)
			role.Includes = role.Includes.Minus(planner.Set{name})
		default:
			name, _ := p.nameOf(s.part, false)
			role.Permissions = role.Permissions.Minus(planner.Set{name})
		}
	}
	return role
}
