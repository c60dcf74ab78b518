package project

import (
	"iter"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// An Organisation has projects, API keys and quotas. It cannot see other organisations.
type Organisation struct {
	ID              ID
	Name            string
	Created         int64                     // Unix milliseconds
	Updated         int64                     // Unix milliseconds
	projects        base.OrderedMap[*Project] // by name
	names           base.OrderedMap[string]   // of the projects, by their ID
	owners          int                       // how many valid API keys own it
	deletedProjects []string                  // their URIs, while they still have grants
	usage           Usage
	estimate        index.Estimate // of usage.Bytes; it follows from the level
	quotas          Quotas         // 0 where the default applies
	rateLimits      RateLimits     // of keys that have none of their own
	providers       providers
}

// A Project has permissions, roles and grants.
type Project struct {
	ID             ID
	Name           string
	Created        int64 // Unix milliseconds
	keys           keyList
	permissions    catalogue[*Permission]
	roles          catalogue[*Role]
	sensitive      []number // its sensitive permissions, ascending
	grants         index.Index
	groups         *groups                       // nil if there never were any
	deletions      *deletions                    // nil if there are none
	expiries       *expiries                     // nil if there never were any
	closed         *eval.Closed                  // nil if no resource is closed
	links          *eval.Links                   // nil if there are none
	displayNames   base.OrderedMap[string]       // by canonical URI
	principalNames *index.Index                  // display names, as values on "/"; nil if there are none
	types          *resourceTypes                // nil if there are none
	cursors        base.OrderedMap[CursorRecord] // by name
	resourceBytes  int64                         // what closed resources, display names, cursors, mappings and deployments count as in quotas
	nextNumber     number                        // the next free one
	toEveryone     bool                          // whether everyone was granted something
	stopped        stops
	resourceStops  *resourceStops // nil if there are none
	jobs           *jobs          // one pointer, since projectBytes limits the size of a project
	requirements   *requirements  // nil if there are none
	providers      *providers     // of its organisation; nil if it has none
	mappings       *mappings      // nil if there are none
	deployments    *deployments   // nil if there are none
	sweep          sweep
	budget         *eval.Budget  // limits one read; nil in a published state
	members        *memberFilter // of one read; nil in a published state
	redaction      *Redaction    // likewise
	barrier        *barrier      // likewise
	roleIndexes
}

// A Permission allows one kind of action, such as document.read.
type Permission struct {
	ID          ID
	Name        string
	Description string
	Sensitive   bool // granting it is an escalation
	Reserved    bool // tenants cannot put it into their roles, or grant it directly
	number      number
}

// A Role is a named set of permissions.
type Role struct {
	ID          ID
	Name        string
	Description string
	// TenantGrantable lets tenants grant and include the role even if it has reserved permissions.
	TenantGrantable bool

	number     number
	own        []number // its permissions without those of included roles, ascending; some may be deleted
	includes   []number // roles, ascending; some may be deleted
	conditions []eval.Condition
}

// A Grant is what one principal was granted on one resource.
type Grant struct {
	Principal   string
	URI         string // canonical, maybe with wildcards
	Permissions []*Permission
	Roles       []*Role
}

// Project returns the organisation's project with this name.
func (o *Organisation) Project(name string) (*Project, bool) { return o.projects.Get(name) }

// ProjectByID returns the organisation's project with this ID.
func (o *Organisation) ProjectByID(id ID) (*Project, bool) { return o.Project(ProjectNameOf(o, id)) }

// Projects yields the projects in order of name, starting after the given name.
func (o *Organisation) Projects(after string) iter.Seq[*Project] { return o.projects.After(after) }

// SelectProjects yields the project with a name, if it exists, or all projects for an empty name.
func (o *Organisation) SelectProjects(name string) iter.Seq[*Project] {
	if name == "" {
		return o.Projects("")
	}
	return base.While(o.projects.From(name), func(p *Project) bool { return p.Name == name })
}

// Keys yields the project's API keys, invalid ones too, in order of KeyPlace, starting after the
// given place.
func (p *Project) Keys(after string) iter.Seq[*Key] { return p.keys.After(after) }

// Permission returns the permission with this name or ID.
func (p *Project) Permission(nameOrID string) (*Permission, bool) {
	return p.permissions.find(nameOrID)
}

// RoleNamed returns the role with this name.
func (p *Project) RoleNamed(name string) (*Role, bool) { return p.roles.ByName(name) }

// Role returns the role with this ID or name.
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
	if !p.budget.Spend(ResolveSteps * len(all)) {
		return nil
	}
	return p.permissions.Existing(all)
}

// grantsOf returns the index with the grants of a principal. It is empty for a deleted group.
func (p *Project) grantsOf(principal string) *index.Index {
	if p.isDeletedGroup(principal) {
		return new(index.Index)
	}
	return &p.grants
}

// Grant returns what the principal was granted on exactly this canonical URI, which may be nothing.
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

// GrantsWithin yields the principal's grants on the canonical URI and below it, in order, starting after the given pattern. A wildcard
// counts as text. Like AllGrants, it yields empty ones too.
func (p *Project) GrantsWithin(principal, uri, after string) iter.Seq[Grant] {
	return p.resolved(principal, func(yield func(pattern, value string) bool) {
		grants, after := p.grantsOf(principal), after
		if uri != "/" {
			if value, ok := grants.Get(principal, uri); ok && uri > after && !yield(uri, value) {
				return
			}
			after = max(after, uri+"/")
		}
		for pattern, value := range grants.Held(principal, after) {
			if !index.Covers(uri, pattern) || !yield(pattern, value) {
				return
			}
		}
	})
}

// grantsWithin yields the stored grants on the canonical URI and below it, as long as the budget lasts. A wildcard counts as text.
func (p *Project) grantsWithin(uri string) iter.Seq[index.Grant] {
	if uri == "/" {
		return Metered(p, 1, p.grants.Grants(index.Grant{}))
	}
	return Metered(p, HoldingSteps, withValues(p.grants.Within(uri), p.grants.Get))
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
	return base.Where(all, func(g Grant) bool { return g.URI == "" || g.HoldsAnything() })
}

// HoldsAnything reports whether the grant has any permission or role that still exists.
func (a Grant) HoldsAnything() bool { return len(a.Permissions)+len(a.Roles) > 0 }

// IsUsed reports whether there is a grant on the canonical URI or below it. A wildcard counts
// as text.
func (p *Project) IsUsed(uri string) bool { return hasAny(base.KeysOf(p.grants.Within(uri))) }

// Children yields the canonical URIs one segment below the given one for which IsUsed is true,
// starting after the given child.
func (p *Project) Children(uri, after string) iter.Seq[string] {
	return Metered(p, childSteps, p.grants.Children(uri, after))
}

// childSteps is the cost of skipping everything below a URI.
const childSteps = 12

// Resources yields the canonical URIs of all grants, in order, starting after the given one.
func (p *Project) Resources(after string) iter.Seq[string] {
	return Metered(p, ResourceSteps, p.grants.Patterns(after))
}

// IsGranted reports whether anybody holds anything on the canonical URI or below it. It also returns true if there are too many grants to
// examine.
func (p *Project) IsGranted(uri string) bool {
	looked := 0
	for pattern, principal := range p.grants.Within(uri) {
		if looked++; looked > maxEmpty || p.Grant(principal, pattern).HoldsAnything() {
			return true
		}
	}
	return false
}

// maxEmpty limits how many empty grants, such as those of a deleted role, IsGranted examines.
const maxEmpty = 100

// Principals yields the principals with grants, in order, starting after the given one.
func (p *Project) Principals(after string) iter.Seq[string] {
	return base.Where(p.AllPrincipals(after), p.HoldsAnything)
}

// AllPrincipals is Principals, including those whose grants are all empty.
func (p *Project) AllPrincipals(after string) iter.Seq[string] {
	return p.grants.Principals(after)
}

// HasGrants reports whether a principal is one of AllPrincipals.
func (p *Project) HasGrants(principal string) bool { return p.grants.Has(principal) }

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

func (p *Project) grant(principal, uri string, r packed.Set) Grant {
	a := Grant{Principal: principal, URI: uri}
	if !p.budget.Spend(1 + ResolveSteps*len(r)) {
		return a
	}
	all := r.Numbers()
	a.Permissions = p.permissions.Existing(all)
	a.Roles = p.roles.Existing(all)
	return a
}

func (p *Permission) identity() (ID, string, number) { return p.ID, p.Name, p.number }

func (r *Role) identity() (ID, string, number) { return r.ID, r.Name, r.number }
