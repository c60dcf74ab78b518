package project

import (
	"cmp"
	"errors"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/delta"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// ErrReload means that a replica cannot be brought up to date with changes, and has to load the project again.
var ErrReload = errors.New("the replica has to load the project again")

// maxDeltaKeys bounds the memory of a delta. A replica that is further behind reloads.
const maxDeltaKeys = 50_000

// DeltaRecords names the records of a project that a replica has to receive.
type DeltaRecords struct {
	project *Project
	level   uint32
	isWhole bool
	touched map[deltaKey]struct{}
	// undeleted has the numbers of undeleted permissions and roles, by scope.
	undeleted map[string][]number
}

type deltaKey struct {
	kind delta.Kind
	a, b string
}

// NewDeltaRecords returns all records of a project if isWhole is true, and otherwise an empty set.
func NewDeltaRecords(p *Project, level uint32, isWhole bool) DeltaRecords {
	return DeltaRecords{p, level, isWhole, map[deltaKey]struct{}{}, map[string][]number{}}
}

// Touch adds a record.
func (d *DeltaRecords) Touch(kind delta.Kind, a, b string) {
	d.touched[deltaKey{kind, a, b}] = struct{}{}
}

// IsEmpty reports whether there are no records.
func (d *DeltaRecords) IsEmpty() bool { return !d.isWhole && len(d.touched) == 0 }

// IsTooLarge reports whether a replica should reload instead.
func (d *DeltaRecords) IsTooLarge() bool { return len(d.touched) > maxDeltaKeys }

// Has reports whether a record was touched.
func (d *DeltaRecords) Has(kind delta.Kind, a, b string) bool {
	_, ok := d.touched[deltaKey{kind, a, b}]
	return ok
}

// Undelete notes that a permission or role was undeleted, if it still exists.
func (d *DeltaRecords) Undelete(id ID) {
	if x, ok := d.project.permissions.ByID(id); ok {
		d.undeleted[""] = append(d.undeleted[""], x.number)
	} else if r, ok := d.project.roles.ByID(id); ok {
		scope := d.project.ScopeOf(r.Name)
		d.undeleted[scope] = append(d.undeleted[scope], r.number)
	}
}

// TouchHolders touches the roles, grants, links and stops that have an undeleted or split permission or role, and reports whether they
// fit. A replica cannot know them: it does not track the numbers of deleted permissions and roles.
func (d *DeltaRecords) TouchHolders(budget *Budget) (ok bool) {
	for scope, numbers := range d.undeleted {
		p, sorted := d.project.WithBudget(budget), slices.Sorted(slices.Values(numbers))
		roles, grants := p.having(scope, sorted)
		for link := range p.linksWithRoles(cmp.Or(scope, "/"), among(sorted)) {
			d.Touch(delta.Link, link.Child, link.Parent)
			if d.IsTooLarge() {
				return false
			}
		}
		for r := range roles {
			d.Touch(delta.DropItem, base.MapKey(r.ID), "")
			if d.Touch(delta.Role, base.MapKey(r.ID), ""); d.IsTooLarge() {
				return false
			}
		}
		for g := range grants {
			if d.Touch(delta.Grant, g.Principal, g.Pattern); d.IsTooLarge() {
				return false
			}
		}
	}
	stopped := slices.DeleteFunc(slices.Clone(d.undeleted[""]), func(n number) bool { return d.project.stopsNaming(n) == 0 })
	if len(stopped) == 0 {
		return true
	}
	for g := range d.project.resourceStops.index.Grants(index.Grant{}) {
		if slices.ContainsFunc(stopped, eval.StopIn(g.Value).Permissions.Has) {
			d.Touch(delta.ResourceStop, g.Principal, g.Pattern)
		}
		if d.IsTooLarge() || !budget.Spend(len(stopped)*(1+len(g.Value)/16)) {
			return false
		}
	}
	return true
}

// having yields the roles and grants that have one of some sorted numbers. For the roles of a scope, it reads nothing outside that scope.
func (p *Project) having(scope string, numbers []number) (iter.Seq[*Role], iter.Seq[index.Grant]) {
	hasOne := func(all []number) bool {
		return p.budget.Spend(1+len(all)/16) && slices.ContainsFunc(all, among(numbers))
	}
	roles, grants := p.roles.ids.From(""), p.grants.Grants(index.Grant{})
	if scope != "" {
		var includers []*Role
		for _, n := range numbers {
			for includer := range Metered(p, 1, p.includersOf(n)) {
				includers = append(includers, base.Must(p.roles.ByNumber(includer)))
			}
		}
		roles, grants = slices.Values(includers), withinAfter(p.grants, scope, index.Grant{Pattern: scope})
	}
	return base.Where(Metered(p, 0, roles), func(r *Role) bool { return hasOne(r.own) || hasOne(r.includes) }),
		base.Where(Metered(p, 0, grants), func(g index.Grant) bool { return hasOne(NumbersIn(g)) })
}

// Encode passes the current values of the records to flush in chunks, and returns the last chunk.
func (d *DeltaRecords) Encode(flush func(chunk []byte) error) (last []byte, err error) {
	w := deltaWriter{delta.Writer{Flush: flush}, d.project}
	if w.header(d.level); d.isWhole {
		w.whole()
	}
	for _, scope := range slices.Sorted(maps.Keys(d.undeleted)) {
		w.Add(delta.Undeleted, scope, string(packed.Make(slices.Clone(d.undeleted[scope]))))
	}
	for _, key := range slices.SortedFunc(maps.Keys(d.touched), func(x, y deltaKey) int {
		return cmp.Or(cmp.Compare(x.kind, y.kind), strings.Compare(x.a, y.a), strings.Compare(x.b, y.b))
	}) {
		w.current(key)
	}
	return w.Chunk, w.Err
}

type deltaWriter struct {
	delta.Writer
	p *Project
}

func decimal[N ~uint32](n N) string { return strconv.FormatUint(uint64(n), 10) }

// header is in every delta, because the history does not record when a rename begins.
func (w *deltaWriter) header(level uint32) {
	w.Add(delta.Project, decimal(level), base.MapKey(w.p.ID), decimal(w.p.nextNumber))
	if w.p.UsesScopes() && level >= base.LevelOfTenantLimits {
		w.Add(delta.Scopes)
	}
	for _, provider := range w.p.providers.all() {
		becoming := ""
		if r := provider.renaming; r != nil && r.Deactivated {
			becoming = provider.Principal(&Pushed{PushedFields: *r.Becoming})
		}
		w.Add(delta.Provider, provider.Name, delta.Flag(provider.UsersByExternalID), becoming)
	}
}

func (w *deltaWriter) permission(x *Permission) bool {
	ok := w.Add(delta.Permission, base.MapKey(x.ID), x.Name, decimal(x.number))
	for _, r := range w.p.requirements.directOf(x.number) {
		for i, a := range r {
			if r.isPlain() {
				ok = w.Add(delta.Requirement, decimal(x.number), decimal(a.permission), a.on)
			} else {
				ok = w.Add(delta.Alternative, decimal(x.number), decimal(a.permission), a.on, a.conditions.String(), delta.Flag(i > 0))
			}
		}
	}
	return ok
}

func (w *deltaWriter) resourceStop(s StoredStop) bool {
	return w.Add(delta.ResourceStop, s.Principal, s.URI, delta.Flag(s.All), string(s.Permissions))
}

func (w *deltaWriter) link(l Link) bool {
	if l.Limits.IsZero() {
		return w.Add(delta.Link, l.Child, l.Parent, delta.Flag(true))
	}
	return w.Add(delta.LimitedLink, l.Child, l.Parent, l.Limits.String())
}

func (w *deltaWriter) role(r *Role) bool {
	own, includes := packed.Make(slices.Clone(r.own)), packed.Make(slices.Clone(r.includes))
	return w.Add(delta.Role, base.MapKey(r.ID), decimal(r.number), string(own), string(includes), r.content().Conditions)
}

func (w *deltaWriter) resourceTypes() {
	c := ViewOf(w.p).TypesContent()
	w.Add(delta.ResourceTypes, c.Types, delta.Flag(c.Enforced))
}

func (w *deltaWriter) whole() {
	p, yes := w.p, delta.Flag(true)
	p.Permissions("")(w.permission)
	p.Roles("")(w.role)
	if p.types != nil {
		w.resourceTypes()
	}
	p.grants.Grants(index.Grant{})(func(g index.Grant) bool {
		return p.isDeletedGroup(g.Principal) || w.Add(delta.Grant, g.Principal, g.Pattern, g.Value)
	})
	p.memberships().Grants(index.Grant{})(func(m index.Grant) bool {
		return p.isDeletedGroup(m.Principal) || p.isDeletedGroup(m.Pattern) || w.Add(delta.Membership, m.Principal, m.Pattern, yes)
	})
	p.LinksFrom("/", Link{})(w.link)
	p.ClosedBelow("/", "")(func(uri string) bool { return w.Add(delta.Closed, uri, yes) })
	p.Stopped("")(func(principal string) bool { return w.Add(delta.Stopped, principal, yes) })
	base.Mapped(ViewOf(p).ResourceStopIndex().Grants(index.Grant{}), storedStop)(w.resourceStop)
	for _, provider := range p.providers.all() {
		provider.memberships.Grants(index.Grant{})(func(m index.Grant) bool { return w.Add(delta.Provisioned, m.Principal, m.Pattern, yes) })
		provider.deactivated.From("")(func(principal string) bool { return w.Add(delta.Deactivated, principal, yes) })
	}
}

// current writes the current value of a record.
func (w *deltaWriter) current(key deltaKey) {
	p, a, b := w.p, key.a, key.b
	switch key.kind {
	case delta.DropItem:
		w.Add(key.kind, a)
	case delta.Created:
		if x, ok := p.permissions.ids.Get(a); ok {
			w.Add(key.kind, decimal(x.number))
		} else if r, ok := p.roles.ids.Get(a); ok {
			w.Add(key.kind, decimal(r.number))
		}
	case delta.Role:
		if x, ok := p.permissions.ids.Get(a); ok {
			w.permission(x)
		}
		if r, ok := p.roles.ids.Get(a); ok {
			w.role(r)
		}
	case delta.DropGroup: // an undo of its creation keeps its grants. Later memberships have their own keys
		w.Add(key.kind, a)
		p.grantsOf(a).Held(a, "")(func(pattern, value string) bool { return w.Add(delta.Grant, a, pattern, value) })
	case delta.Grant:
		value, _ := p.grantsOf(a).Get(a, b)
		w.Add(key.kind, a, b, value)
	case delta.Membership:
		_, isStored := p.memberships().Get(a, b)
		w.Add(key.kind, a, b, delta.Flag(isStored && !p.isDeletedGroup(a) && !p.isDeletedGroup(b)))
	case delta.Link:
		w.Add(key.kind, a, b, delta.Flag(p.HasLink(Link{Child: a, Parent: b})))
		for _, link := range p.LinksBetween(a, b) {
			if !link.Limits.IsZero() {
				w.link(link)
			}
		}
	case delta.Closed:
		w.Add(key.kind, a, delta.Flag(p.IsClosed(a)))
	case delta.Stopped:
		w.Add(key.kind, a, delta.Flag(p.HasStop(a)))
	case delta.ResourceStop:
		w.resourceStop(StoredStop{a, b, ViewOf(p).StopOn(a, b)})
	case delta.ResourceTypes:
		w.resourceTypes()
	default:
		w.provisioned(p.providers.Of(a), key) // it exists, or the replica would reload
	}
}

func (w *deltaWriter) provisioned(provider *Provider, key deltaKey) {
	switch key.kind {
	case delta.DropProvisioned:
		w.Add(key.kind, key.a)
		provider.Related(key.a, "")(func(other string) bool {
			if IsGroup(key.a) {
				return w.Add(delta.Provisioned, other, key.a, delta.Flag(true))
			}
			return w.Add(delta.Provisioned, key.a, other, delta.Flag(true))
		})
	case delta.Provisioned:
		_, exists := provider.memberships.Get(key.a, key.b)
		w.Add(key.kind, key.a, key.b, delta.Flag(exists))
	case delta.Deactivated:
		user, ok := provider.PushedAs(key.a)
		w.Add(key.kind, key.a, delta.Flag(ok && user.Deactivated))
	}
}
