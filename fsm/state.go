package fsm

import (
	"fmt"
	"iter"

	"github.com/remit-io/remit/fsm/history"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// BootstrapOrganisation is the name of the first organisation. BuiltInProject is the name of the
// project, in every organisation, that holds the rights to manage it.
const (
	BootstrapOrganisation = "default"
	BuiltInProject        = "remit"
)

// A State is everything that the cluster stores, as of one revision. It never changes, so any
// number of goroutines may read it without a lock. A new node has an empty state with revision 0.
type State struct {
	Cluster  ID     // set once, by Init
	Epoch    ID     // changes when a backup replaces the data, so that old tokens are refused
	Level    uint32 // which formats and semantics the cluster uses
	Revision uint64 // Raft index of the last command
	// Secret signs values that clients send back, such as cursors.
	Secret [32]byte

	organisations orderedMap[*Organisation] // by id
	keys          keyring
	// operators are the ids of the API keys that may run the cluster, in ascending order.
	operators []ID
	providers orderedMap[providerName] // by Provider.keys
	sweeps    orderedMap[Scope]        // the projects that need Sweep commands now or later
	expiring  orderedMap[Scope]        // the projects in which something expires, by their earliest expiry
	keySweep  keySweep
	requests  idempotencyRecords // so that a request sent again is not applied again
	upload    *upload            // of a backup that is being restored; may be nil
	history   history.Log        // from level 5 on
	bytes     int64              // the memory that all organisations take
	sum       uint64

	historyLimits HistoryLimits // 0 where the default applies
	retention     retention     // from level 17 on
	rateLimits    RateLimits    // of keys without others

	ignores func(*Entry) bool // which writes conflict with nothing in one read; nil in a published state
}

// An Organisation has projects, API keys and quotas. It cannot see other organisations.
type Organisation struct {
	ID              ID
	Name            string
	Created         int64                // Unix milliseconds
	Updated         int64                // Unix milliseconds
	projects        orderedMap[*Project] // by name
	names           orderedMap[string]   // of the projects, by their id
	owners          int                  // how many valid API keys own it
	deletedProjects []string             // their URIs, while there are still grants on them
	usage           Usage
	estimate        index.Estimate // of usage.Bytes; it follows from the level
	quotas          Quotas         // 0 where the default applies
	rateLimits      RateLimits     // of keys without others
	providers       providers
}

// A Project has permissions, roles and grants.
type Project struct {
	ID            ID
	Name          string
	Created       int64 // Unix milliseconds
	keys          keyList
	permissions   catalogue[*Permission]
	roles         catalogue[*Role]
	sensitive     []number // its sensitive permissions, ascending
	grants        index.Index
	groups        *groups            // nil if there never were any
	deletions     *deletions         // nil if there are none
	expiries      *expiries          // nil if there never were any
	closed        *eval.Closed       // nil if no resource is closed
	links         *eval.Links        // nil if there are none
	displayNames  orderedMap[string] // by canonical URI
	cursors       []cursorRecord     // by name
	resourceBytes int64              // what closed resources, display names and cursors count as in quotas
	nextNumber    number             // the next that is free
	toEveryone    bool               // whether everyone was granted something
	stopped       stops
	providers     *providers // of its organisation; nil if it has none
	sweep         sweep
	budget        *eval.Budget  // limits one read; nil in a published state
	members       *memberFilter // of one read; nil in a published state
	redaction     *Redaction    // likewise
	roleIndexes
}

// A Permission allows one kind of action, such as document.read.
type Permission struct {
	ID          ID
	Name        string
	Description string
	Sensitive   bool // to give it to somebody is an escalation
	number      number
}

// A Role is a named set of permissions.
type Role struct {
	ID          ID
	Name        string
	Description string
	number      number
	own         []number // its permissions without those of included roles, ascending; some may be deleted
	includes    []number // roles, ascending; some may be deleted
	conditions  []eval.Condition
}

// A Grant is what one principal was granted on one resource.
type Grant struct {
	Principal   string
	URI         string // canonical, maybe with wildcards
	Permissions []*Permission
	Roles       []*Role
}

// InEpoch returns the state as the first one of a new epoch, so that tokens from before are refused.
func (s *State) InEpoch(epoch Epoch) (*State, error) {
	if s.Cluster == (ID{}) {
		return nil, fmt.Errorf("there is nothing to recover: this node's log and snapshots contain no state")
	}
	state := *s
	state.Epoch = epoch
	if state.Level >= levelOfHistory {
		state.history = state.history.Begin(history.Position{Epoch: epoch, Revision: state.Revision})
	}
	return &state, nil
}

// Organisation returns the organisation with this id.
func (s *State) Organisation(id ID) (*Organisation, bool) { return s.organisations.get(id.mapKey()) }

// Project returns the organisation's project with this name.
func (o *Organisation) Project(name string) (*Project, bool) { return o.projects.get(name) }

// ProjectByID returns the organisation's project with this id.
func (o *Organisation) ProjectByID(id ID) (*Project, bool) {
	name, ok := o.names.get(id.mapKey())
	if !ok {
		return nil, false
	}
	return o.Project(name)
}

// projectIn returns the project of a scope, or an empty one if the scope has none.
func (s *State) projectIn(scope Scope) *Project {
	if o, ok := s.Organisation(scope.Organisation); ok {
		if p, ok := o.ProjectByID(scope.Project); ok {
			return p
		}
	}
	return &Project{}
}

// needsSweep reports whether a project needs Sweep commands now or later.
func (o *Organisation) needsSweep(p *Project) bool {
	return p.sweep.isRunning() || p.deletions != nil || p.hasDeletedGroups() || p.IsBuiltIn() && len(o.deletedProjects) > 0
}

// Organisations yields the organisations in order of id, starting after the given one.
func (s *State) Organisations(after ID) iter.Seq[*Organisation] {
	return s.organisations.after(after.mapKey())
}

// Projects yields the projects in order of name, starting after the given name.
func (o *Organisation) Projects(after string) iter.Seq[*Project] { return o.projects.after(after) }

// Keys yields the project's API keys, invalid ones too, in order of KeyPlace, starting after the
// given place.
func (p *Project) Keys(after string) iter.Seq[*Key] { return p.keys.after(after) }

// Permission returns the permission with this name or id.
func (p *Project) Permission(nameOrID string) (*Permission, bool) {
	return p.permissions.find(nameOrID)
}

// RoleNamed returns the role with this name.
func (p *Project) RoleNamed(name string) (*Role, bool) { return p.roles.byName(name) }

// Role returns the role with this id or name.
func (p *Project) Role(idOrName string) (*Role, bool) { return p.roles.find(idOrName) }

// Permissions yields the permissions in order of name, starting after the given name.
func (p *Project) Permissions(after string) iter.Seq[*Permission] {
	return p.permissions.after(after)
}

// Roles yields the roles in order of name, starting after the given name. Scoped roles come last, in order of scope.
func (p *Project) Roles(after string) iter.Seq[*Role] { return p.roles.after(after) }

// RolePermissions returns the permissions of a role, sorted by name.
// It leaves out ConditionalPermissions, so that a copy of the result never gives more than the role.
func (p *Project) RolePermissions(r *Role) []*Permission {
	all := p.unconditionalNumbers(r)
	if !p.budget.Spend(resolveSteps * len(all)) {
		return nil
	}
	return p.permissions.existing(all)
}

// Grant returns what the principal was granted on exactly this canonical URI. It is empty if
// that is nothing.
func (p *Project) Grant(principal, uri string) Grant {
	value, _ := p.grantsOf(principal).Get(principal, uri)
	return p.grant(principal, uri, packed.Set(value))
}

// HasGrant reports whether a grant is stored, even if all its permissions and roles were deleted.
func (p *Project) HasGrant(principal, uri string) bool {
	_, ok := p.grants.Get(principal, uri)
	return ok
}

// Grants yields the principal's grants in order of URI, starting after the given
// canonical URI.
func (p *Project) Grants(principal, after string) iter.Seq[Grant] {
	return holding(p.AllGrants(principal, "/", after))
}

// AllGrants yields the principal's grants, including those that are empty because all of
// their permissions and roles were deleted. So a list with a budget can stop at any of them. It
// skips many grants that do not concern the canonical URI below, or anything under it.
// index.ReachesBelow finds the others.
func (p *Project) AllGrants(principal, below, after string) iter.Seq[Grant] {
	return p.resolved(principal, p.grantsOf(principal).HeldBelow(principal, below, nil, after))
}

// Reaching yields the principal's grants that apply to the canonical URI: those on it and on
// resources above it, wildcards included, and then those that it inherits through stored links. If there were too many to look at, the
// last one has no URI.
func (p *Project) Reaching(principal, uri string) iter.Seq[Grant] {
	return holding(p.resolved(principal, p.walk(principal, uri)))
}

func (p *Project) resolved(principal string, entries iter.Seq2[string, string]) iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		for uri, value := range entries {
			if a := p.grant(principal, uri, packed.Set(value)); p.budget.Err() != nil || !yield(a) {
				return
			}
		}
	}
}

// holding leaves out empty grants.
func holding(all iter.Seq[Grant]) iter.Seq[Grant] {
	return where(all, func(g Grant) bool { return g.URI == "" || g.HoldsAnything() })
}

// HoldsAnything reports whether the grant has any permission or role that still exists.
func (a Grant) HoldsAnything() bool { return len(a.Permissions)+len(a.Roles) > 0 }

// IsUsed reports whether there is a grant on the canonical URI or below it. A wildcard counts
// as text.
func (p *Project) IsUsed(uri string) bool {
	for range p.grants.Within(uri) {
		return true
	}
	return false
}

// Children yields the canonical URIs one segment below the given one for which IsUsed is true,
// starting after the given child.
func (p *Project) Children(uri, after string) iter.Seq[string] {
	return metered(p, childSteps, p.grants.Children(uri, after))
}

// childSteps is the cost of skipping everything below a URI.
const childSteps = 12

// Resources yields the canonical URIs of all grants, in order, starting after the given one.
func (p *Project) Resources(after string) iter.Seq[string] {
	return metered(p, resourceSteps, p.grants.Patterns(after))
}

// resourceSteps is the cost of one of them.
const resourceSteps = 4

// IsGranted reports whether anybody holds anything on the canonical URI or below it. If it is too much to look at all
// grants there, it says yes.
func (p *Project) IsGranted(uri string) bool {
	looked := 0
	for pattern, principal := range p.grants.Within(uri) {
		if looked++; looked > maxEmpty || p.Grant(principal, pattern).HoldsAnything() {
			return true
		}
	}
	return false
}

// maxEmpty is how many grants IsGranted looks at, of which a deleted role left nothing.
const maxEmpty = 100

// Principals yields the principals with grants, in order, starting after the given one.
func (p *Project) Principals(after string) iter.Seq[string] {
	return where(p.AllPrincipals(after), p.HoldsAnything)
}

// AllPrincipals yields the same and also principals whose grants are all empty.
func (p *Project) AllPrincipals(after string) iter.Seq[string] {
	return p.grants.Principals(after)
}

// HoldsAnything reports whether one of AllPrincipals has any permission or role that still exists.
func (p *Project) HoldsAnything(principal string) bool {
	if !p.sweep.isRunning() && p.deletions == nil && !p.hasDeletedGroups() {
		return true
	}
	for _, value := range p.grantsOf(principal).Held(principal, "") {
		n := number(0)
		for r := packed.Set(value); r != ""; {
			if !p.budget.Spend(1) {
				return false
			}
			if n, r = r.Next(n); !p.isDeleted(n) {
				return true
			}
		}
	}
	return false
}

// resolveSteps is the cost of finding a permission or role by its number, and of sorting it.
const resolveSteps = 4

func (p *Project) grant(principal, uri string, r packed.Set) Grant {
	a := Grant{Principal: principal, URI: uri}
	if !p.budget.Spend(1 + resolveSteps*len(r)) {
		return a
	}
	all := r.Numbers()
	a.Permissions = p.permissions.existing(all)
	a.Roles = p.roles.existing(all)
	return a
}

func (p *Permission) identity() (ID, string, number) { return p.ID, p.Name, p.number }
func (r *Role) identity() (ID, string, number)       { return r.ID, r.Name, r.number }
