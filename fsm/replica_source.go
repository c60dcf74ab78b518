package fsm

import (
	"cmp"
	"errors"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/fsm/internal/delta"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// ErrReload means that a replica cannot be brought up to date with changes, and has to load the project again.
var ErrReload = errors.New("the replica has to load the project again")

// maxDeltaKeys bounds the memory of a delta. A replica that is further behind reloads.
const maxDeltaKeys = 50_000

// A Delta is what a Replica needs to reach one version of a project. The history only says which records were touched. Their values
// come from that version, so a replica repeats none of the logic of commands.
type Delta struct{ records deltaRecords }

// deltaRecords names the records of a project that a replica has to receive.
type deltaRecords struct {
	project *Project
	level   uint32
	isWhole bool
	touched map[deltaKey]struct{}
	// undeleted has the numbers of undeleted permissions and roles, by scope.
	undeleted map[string][]number
}

// newDeltaRecords returns all records of a project, or else none.
func newDeltaRecords(p *Project, level uint32, isWhole bool) deltaRecords {
	return deltaRecords{p, level, isWhole, map[deltaKey]struct{}{}, map[string][]number{}}
}

// isTooLarge reports whether a replica should reload instead.
func (d *deltaRecords) isTooLarge() bool { return len(d.touched) > maxDeltaKeys }

// has reports whether a record was touched.
func (d *deltaRecords) has(kind delta.Kind, a, b string) bool {
	_, ok := d.touched[deltaKey{kind, a, b}]
	return ok
}

// undelete notes that a permission or role was undeleted, if it still exists.
func (d *deltaRecords) undelete(id ID) {
	if x, ok := d.project.permissions.byID(id); ok {
		d.undeleted[""] = append(d.undeleted[""], x.number)
	} else if r, ok := d.project.roles.byID(id); ok {
		scope := d.project.ScopeOf(r.Name)
		d.undeleted[scope] = append(d.undeleted[scope], r.number)
	}
}

// touchHolders touches whatever has an undeleted permission or role, and reports whether that fits.
func (d *deltaRecords) touchHolders(budget *Budget) (ok bool) {
	for scope, numbers := range d.undeleted {
		if !d.noteHolders(d.project.WithBudget(budget), scope, numbers) {
			return false
		}
	}
	return true
}

type deltaKey struct {
	kind delta.Kind
	a, b string
}

// WholeDelta returns the delta for an empty replica.
func (s *State) WholeDelta(p *Project) *Delta {
	return &Delta{newDeltaRecords(p, s.Level, true)}
}

// DeltaSince returns the delta for a replica of an earlier state. It fails with ErrReload, or with the error of the budget.
func (s *State) DeltaSince(organisation ID, p *Project, since Since, budget *Budget) (*Delta, error) {
	entries, complete := s.HistoryAfter(since.Epoch, since.Revision)
	if since.Epoch != s.Epoch || since.Revision > s.Revision || !complete {
		return nil, ErrReload
	}
	d := &Delta{newDeltaRecords(p, s.Level, false)}
	for e := range entries {
		if budget.Spend(1) && e.Organisation() != organisation {
			continue
		}
		if !budget.Spend(entrySteps + e.Bytes()/entryStepBytes) {
			return nil, budget.Err()
		}
		changes := e.Read().Changes
		for i := range changes {
			if c := &changes[i]; (c.Project == p.ID || c.Type.IsOfProvider()) && !d.note(c) || d.records.isTooLarge() {
				return nil, ErrReload
			}
		}
	}
	if !d.records.touchHolders(budget) {
		return nil, ErrReload
	}
	return d, budget.Err()
}

// noteHolders touches the roles and grants that have undeleted numbers, and reports whether they fit. A replica cannot know them: it does
// not follow what happens to the numbers of deleted permissions and roles.
func (d *deltaRecords) noteHolders(p *Project, scope string, numbers []number) (ok bool) {
	roles, grants := p.having(scope, slices.Sorted(slices.Values(numbers)))
	for r := range roles {
		d.touch(delta.DropItem, r.ID.mapKey(), "")
		if d.touch(delta.Role, r.ID.mapKey(), ""); d.isTooLarge() {
			return false
		}
	}
	for g := range grants {
		if d.touch(delta.Grant, g.Principal, g.Pattern); d.isTooLarge() {
			return false
		}
	}
	return true
}

// having yields the roles and grants that have one of some sorted numbers. For the roles of a scope, it reads nothing outside that scope.
func (p *Project) having(scope string, numbers []number) (iter.Seq[*Role], iter.Seq[index.Grant]) {
	hasAny := func(all []number) bool {
		return p.budget.Spend(1+len(all)/16) && slices.ContainsFunc(all, among(numbers))
	}
	roles, grants := p.roles.ids.from(""), p.grants.Grants(index.Grant{})
	if scope != "" {
		var includers []*Role
		for _, n := range numbers {
			for includer := range metered(p, 1, p.includersOf(n)) {
				includers = append(includers, must(p.roles.byNumber(includer)))
			}
		}
		roles, grants = slices.Values(includers), withinAfter(p.grants, scope, index.Grant{Pattern: scope})
	}
	return where(metered(p, 0, roles), func(r *Role) bool { return hasAny(r.own) || hasAny(r.includes) }),
		where(metered(p, 0, grants), func(g index.Grant) bool { return hasAny(numbersIn(g)) })
}

func among(sorted []number) func(number) bool {
	return func(n number) bool {
		_, found := slices.BinarySearch(sorted, n)
		return found
	}
}

// touch adds a record.
func (d *deltaRecords) touch(kind delta.Kind, a, b string) {
	d.touched[deltaKey{kind, a, b}] = struct{}{}
}

// IsEmpty reports whether no record has changed.
func (d *Delta) IsEmpty() bool { return d.records.isEmpty() }

// isEmpty reports whether there are no records.
func (d *deltaRecords) isEmpty() bool { return !d.isWhole && len(d.touched) == 0 }

// note reports false if a change affects records that it does not name. That is the safe default for a new record type.
func (d *Delta) note(c *Change) (ok bool) {
	touch := d.records.touch
	switch c.Type {
	case TypePermission, TypeRole:
		id := c.ID.mapKey()
		switch {
		case isUndeleted(c):
			d.records.undelete(c.ID)
		case c.Action == Created && d.records.has(delta.DropItem, id, ""):
			return false // an undelete below level 24; ReplicaUpdate detects one whose deletion was earlier
		case c.Action == Created:
			touch(delta.Created, id, "")
		}
		touch(delta.DropItem, id, "")
		touch(delta.Role, id, "")
	case TypeGrant:
		touch(delta.Grant, c.Grant.Principal, c.Grant.URI)
		return c.Action != Swept
	case TypeGroup:
		if c.Action == Deleted {
			touch(delta.DropGroup, c.Name, "")
		}
	case TypeMembership:
		touch(delta.Membership, c.Grant.Principal, c.Name)
	case TypeLink:
		touch(delta.Link, c.Grant.URI, c.Parent)
	case TypeResource:
		touch(delta.Closed, c.Grant.URI, "")
	case TypePrincipal:
		touch(delta.Stopped, c.Grant.Principal, "")
	case TypePushedMembership:
		touch(delta.Provisioned, c.Grant.Principal, c.Name)
	case TypePushedUser, TypePushedGroup:
		for _, name := range [...]string{c.Name, cmp.Or(c.Before.Name, c.Name)} {
			if touch(delta.DropProvisioned, name, ""); c.Type == TypePushedUser {
				touch(delta.Deactivated, name, "")
			}
		}
	case TypeKey, TypeReview, TypeDisplayName: // checks do not read them
	default:
		return false
	}
	return true
}

// Encode hands all chunks but the last to flush, and returns the last. They have only what checks read: no keys, secrets or descriptions.
func (d *Delta) Encode(flush func(chunk []byte) error) (last []byte, err error) {
	return d.records.encode(flush)
}

// encode passes the current values of the records to flush in chunks, and returns the last chunk.
func (d *deltaRecords) encode(flush func(chunk []byte) error) (last []byte, err error) {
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
	w.Add(delta.Project, decimal(level), w.p.ID.mapKey(), decimal(w.p.nextNumber))
	for _, provider := range w.p.providers.all() {
		becoming := ""
		if r := provider.renaming; r != nil && r.Deactivated {
			becoming = provider.Principal(&Pushed{PushedFields: *r.Becoming})
		}
		w.Add(delta.Provider, provider.Name, delta.Flag(provider.UsersByExternalID), becoming)
	}
}

func (w *deltaWriter) permission(x *Permission) bool {
	return w.Add(delta.Permission, x.ID.mapKey(), x.Name, decimal(x.number))
}

func (w *deltaWriter) role(r *Role) bool {
	own, includes := packed.Make(slices.Clone(r.own)), packed.Make(slices.Clone(r.includes))
	return w.Add(delta.Role, r.ID.mapKey(), decimal(r.number), string(own), string(includes), r.content().Conditions)
}

func (w *deltaWriter) whole() {
	p, yes := w.p, delta.Flag(true)
	p.Permissions("")(w.permission)
	p.Roles("")(w.role)
	p.grants.Grants(index.Grant{})(func(g index.Grant) bool {
		return p.isDeletedGroup(g.Principal) || w.Add(delta.Grant, g.Principal, g.Pattern, g.Value)
	})
	if p.groups != nil {
		p.groups.memberships.Grants(index.Grant{})(func(m index.Grant) bool {
			return p.isDeletedGroup(m.Principal) || p.isDeletedGroup(m.Pattern) || w.Add(delta.Membership, m.Principal, m.Pattern, yes)
		})
	}
	p.LinksFrom("/", Link{})(func(l Link) bool { return w.Add(delta.Link, l.Child, l.Parent, yes) })
	p.ClosedBelow("/", "")(func(uri string) bool { return w.Add(delta.Closed, uri, yes) })
	p.Stopped("")(func(principal string) bool { return w.Add(delta.Stopped, principal, yes) })
	for _, provider := range p.providers.all() {
		provider.memberships.Grants(index.Grant{})(func(m index.Grant) bool { return w.Add(delta.Provisioned, m.Principal, m.Pattern, yes) })
		provider.deactivated.from("")(func(principal string) bool { return w.Add(delta.Deactivated, principal, yes) })
	}
}

// current writes what a record is now.
func (w *deltaWriter) current(key deltaKey) {
	p, a, b := w.p, key.a, key.b
	switch key.kind {
	case delta.DropItem:
		w.Add(key.kind, a)
	case delta.Created:
		if x, ok := p.permissions.ids.get(a); ok {
			w.Add(key.kind, decimal(x.number))
		} else if r, ok := p.roles.ids.get(a); ok {
			w.Add(key.kind, decimal(r.number))
		}
	case delta.Role:
		if x, ok := p.permissions.ids.get(a); ok {
			w.permission(x)
		}
		if r, ok := p.roles.ids.get(a); ok {
			w.role(r)
		}
	case delta.DropGroup: // an undo of its creation keeps its grants. Later memberships have their own keys
		w.Add(key.kind, a)
		p.grantsOf(a).Held(a, "")(func(pattern, value string) bool { return w.Add(delta.Grant, a, pattern, value) })
	case delta.Grant:
		value, _ := p.grantsOf(a).Get(a, b)
		w.Add(key.kind, a, b, value)
	case delta.Membership:
		exists := false
		if p.groups != nil && !p.isDeletedGroup(a) && !p.isDeletedGroup(b) {
			_, exists = p.groups.memberships.Get(a, b)
		}
		w.Add(key.kind, a, b, delta.Flag(exists))
	case delta.Link:
		w.Add(key.kind, a, b, delta.Flag(p.HasLink(Link{Child: a, Parent: b})))
	case delta.Closed:
		w.Add(key.kind, a, delta.Flag(p.IsClosed(a)))
	case delta.Stopped:
		w.Add(key.kind, a, delta.Flag(p.HasStop(a)))
	default:
		w.provisioned(p.providers.of(a), key) // it exists, or the replica would reload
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
