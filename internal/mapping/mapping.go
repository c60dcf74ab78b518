package mapping

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/lazyregexp"
)

// syntaxes has the fields of each kind of rule. Exactly one of each entry in required must be set.
var syntaxes = map[string]struct {
	kind     planner.Kind
	slots    map[string]slot
	required []string
}{
	"grant": {
		planner.Grant, map[string]slot{"to": principalSlot, "role": roleSlot, "permission": permissionSlot, "on": resourceSlot, "until": untilSlot},
		[]string{"to or everyone", "role or permission", "on"},
	},
	"role": {
		planner.Role,
		map[string]slot{"name": roleSlot, "permissions": permissionsSlot, "includes": includesSlot, "conditions": conditionsSlot, "description": labelSlot},
		[]string{"name"},
	},
	"stop": {
		planner.StoppedOn, map[string]slot{"who": principalSlot, "on": resourceSlot, "permission": permissionSlot, "until": untilSlot},
		[]string{"who or everyone"},
	},
	"link": {
		planner.Link,
		map[string]slot{"from": resourceSlot, "to": parentSlot, "holders_of": permissionSlot, "up_to": roleSlot, "until": untilSlot},
		[]string{"from", "to"},
	},
	"group":          {planner.Group, map[string]slot{"name": groupSlot}, []string{"name"}},
	"member":         {planner.Membership, map[string]slot{"who": principalSlot, "of": groupSlot, "until": untilSlot}, []string{"who", "of"}},
	"close":          {planner.Closed, map[string]slot{"on": resourceSlot, "until": untilSlot}, []string{"on"}},
	"display_name":   {planner.DisplayName, map[string]slot{"of": resourceSlot, "is": labelSlot}, []string{"of", "is"}},
	"principal_name": {planner.PrincipalName, map[string]slot{"of": principalSlot, "is": labelSlot}, []string{"of", "is"}},
}

// MaxTenantBytes keeps a tenant within an index entry. The records of a longer one count as global.
const MaxTenantBytes = 512

// A Mapping is a file whose templates are valid.
type Mapping struct {
	*File
	// TenantPattern captures the tenant at the start of a path. It is empty without tenants.
	TenantPattern string
	// LinksTenants means that a link can lead into another tenant.
	LinksTenants bool

	// linksOut means that the parent of a link can be outside its row's tenant.
	linksOut bool
	// zone is that of an expiry without an offset.
	zone *time.Location

	rules   map[*Table][]*rule
	tenants map[*Table]*template
	// tenant has a pattern for each segment of a tenant. It is nil for one that is just a column, which is much quicker to match.
	tenant []*regexp.Regexp
	// owned are the patterns in owns, and the rules of the kinds that have none there.
	owned    map[planner.Kind][]*rule
	declared map[planner.Kind]bool
	// unscopedRoles match the names of those that its rules can yield.
	unscopedRoles []*regexp.Regexp

	// ownPatterns are those of its own version. patterns are the same, except during a transition.
	ownPatterns, patterns fsm.OwnedPatterns
	// previous is set by WithTransition.
	previous *Mapping
}

type rule struct {
	*Rule
	kind      planner.Kind
	templates [slotCount][]*template
	patterns  [slotCount][]*regexp.Regexp
}

var validName = lazyregexp.New(`^[a-z0-9_-]{0,63}$`)

// New validates what needs no database.
func New(f *File) (*Mapping, error) {
	m := &Mapping{File: f, rules: map[*Table][]*rule{}, tenants: map[*Table]*template{}, owned: map[planner.Kind][]*rule{}, declared: map[planner.Kind]bool{}}
	var all []error
	if !validName.MatchString(f.Name) {
		all = append(all, fmt.Errorf("invalid name %q: expected up to 63 lowercase letters, digits, - and _", f.Name))
	}
	zone, err := loadZone(f.Times.Zone)
	m.zone = zone
	all = append(all, err, checkDateOrder(f.Times.Order))
	anyTenant := ""
	for _, t := range f.Tables {
		all, anyTenant = append(all, at(t.line, m.addTenant(t))), max(anyTenant, t.Tenant)
		all = append(all, t.checkListNames())
	}
	for _, written := range f.Owns {
		r, err := newRule(written, anyTenant)
		if r.If != "" || r.kind.IsRestriction() {
			err = errors.New("owns cannot have if, stop or close: a mapping owns the restrictions that it has placed")
		}
		if r.hasLimits() {
			err = errors.New("owns cannot have holders_of or up_to: a pattern covers all links between two resources, so remove the limit")
		}
		all, m.owned[r.kind], m.declared[r.kind] = append(all, at(r.line, err)), append(m.owned[r.kind], r), true
	}
	for _, t := range f.Tables {
		for _, written := range t.Rules {
			r, err := newRule(written, t.Tenant)
			if err == nil {
				err = r.validate()
			}
			if all, m.rules[t] = append(all, at(r.line, err)), append(m.rules[t], r); !m.declared[r.kind] {
				m.owned[r.kind] = append(m.owned[r.kind], r)
			}
			m.addUnscopedRoles(r)
			m.LinksTenants = m.LinksTenants || r.kind == planner.Link && (!r.isWithin(resourceSlot, t.Tenant) || !r.isWithin(parentSlot, t.Tenant))
			m.linksOut = m.linksOut || r.kind == planner.Link && !r.isWithin(parentSlot, t.Tenant)
		}
	}
	if err := errors.Join(all...); err != nil {
		return m, err
	}
	return m, m.addPatterns()
}

func (t *Table) checkListNames() error {
	for _, l := range t.Each {
		isTaken := slices.ContainsFunc(slices.Concat(t.With, t.Let), func(d Definition) bool { return d.Name == l.Name })
		if isTaken || strings.Contains(l.Name, ".") {
			return at(l.line, fmt.Errorf("invalid name %q under each: expected one without a dot that with and let do not have", l.Name))
		}
	}
	return nil
}

func (m *Mapping) addUnscopedRoles(r *rule) {
	for i, t := range r.templates[roleSlot] {
		if r.kind == planner.Role && t.isUnscoped() {
			m.unscopedRoles = append(m.unscopedRoles, r.patterns[roleSlot][i])
		}
	}
}

func (m *Mapping) addTenant(t *Table) error {
	if t.Tenant == "" {
		return nil
	}
	tenant, err := parseTemplate(t.Tenant, resourceSlot, "")
	if err != nil {
		return err
	}
	pattern := "^(" + tenant.pattern() + ")(?:/|$)"
	switch t.Tenant = tenant.text; {
	case len(tenant.parts) == 0 || strings.Contains(t.Tenant, ":path}") || strings.Contains(t.Tenant, "*"):
		return fmt.Errorf("invalid tenant %q: expected a path with a column, such as /ws/{workspace_id}", t.Tenant)
	case m.TenantPattern != "" && m.TenantPattern != pattern:
		return fmt.Errorf("the tenant %q must differ from the others only in its columns", t.Tenant)
	}
	segments := strings.Split(placeholder.ReplaceAllString(t.Tenant, "{}"), "/")[1:]
	m.tenants[t], m.TenantPattern, m.tenant = tenant, pattern, make([]*regexp.Regexp, len(segments))
	for i := 0; i < len(segments) && err == nil; i++ {
		if segments[i] != "{}" {
			m.tenant[i], err = regexp.Compile("^" + strings.ReplaceAll(regexp.QuoteMeta(segments[i]), `\{\}`, ".+") + "$")
		}
	}
	return err
}

func newRule(written *Rule, tenant string) (*rule, error) {
	syntax, known := syntaxes[written.Kind]
	r := &rule{Rule: written, kind: syntax.kind}
	for _, name := range slices.Sorted(maps.Keys(r.Fields)) {
		s, knownField := syntax.slots[name]
		if !known || !knownField {
			return r, fmt.Errorf("unknown field %s of %s: upgrade remit", name, r.Kind)
		}
		for _, text := range r.Fields[name] {
			t, err := parseTemplate(text, s, tenant)
			if err != nil {
				return r, err
			}
			pattern, err := regexp.Compile("^" + t.pattern() + "$")
			if err != nil {
				return r, fmt.Errorf("invalid template %q: %w", text, err)
			}
			r.templates[s], r.patterns[s] = append(r.templates[s], t), append(r.patterns[s], pattern)
		}
	}
	if r.kind == planner.StoppedOn && !r.has(resourceSlot) {
		r.kind = planner.Stopped
	}
	return r, nil
}

func (r *rule) has(s slot) bool { return len(r.templates[s]) > 0 }

func (r *rule) validate() error {
	for _, required := range syntaxes[r.Kind].required {
		set := slices.DeleteFunc(strings.Split(required, " or "), func(name string) bool { return r.Fields[name] == nil && (name != "everyone" || !r.Everyone) })
		if len(set) == 0 {
			return fmt.Errorf("%s needs the field %s", r.Kind, required)
		} else if len(set) > 1 {
			return fmt.Errorf("%s can have %s, but not both", r.Kind, required)
		}
	}
	switch {
	case r.kind == planner.Stopped && (r.Everyone || r.has(permissionSlot)):
		return errors.New("a stop of everyone or of one permission needs the field on")
	case r.Everyone && r.kind != planner.Grant && r.kind != planner.StoppedOn:
		return fmt.Errorf("%s cannot have the field everyone", r.Kind)
	case r.kind == planner.Role && slices.ContainsFunc(r.templates[roleSlot], lacksScopeAndPrefix):
		return errors.New(`a role needs a scope, as in "{name}@.", or a prefix with a colon, as in "role:{id}", which keeps it apart from the policy's roles`)
	}
	for _, name := range r.Except {
		if err := messageOf(fsm.ValidatePermissionName(strings.ReplaceAll(name, "*", "any"))); err != nil {
			return fmt.Errorf("except: %w", err)
		}
	}
	return nil
}

func lacksScopeAndPrefix(t *template) bool { return !strings.Contains(t.text, "@") && !t.isUnscoped() }

// AffectsAccess is false if it yields only display names.
func (t *Table) AffectsAccess() bool {
	return slices.ContainsFunc(t.Rules, func(r *Rule) bool { return !syntaxes[r.Kind].kind.IsName() })
}

// HasTimers reports whether a restriction of either version can expire.
func (m *Mapping) HasTimers() bool {
	for _, rules := range m.rules {
		if slices.ContainsFunc(rules, (*rule).hasTimer) {
			return true
		}
	}
	return m.previous != nil && m.previous.HasTimers()
}

func (r *rule) hasTimer() bool { return r.kind.IsRestriction() && r.has(untilSlot) }

// restricts reports whether a new row can take access away.
func (r *rule) restricts() bool { return r.kind.IsRestriction() || r.has(conditionsSlot) }

// placeSlot is the one whose path or scope decides the tenant of a record.
func (r *rule) placeSlot() slot {
	switch r.kind {
	case planner.Role:
		return roleSlot
	case planner.Group, planner.Membership:
		return groupSlot
	}
	return resourceSlot
}

func (r *rule) isWithin(s slot, tenant string) bool {
	return r.has(s) && !slices.ContainsFunc(r.templates[s], func(t *template) bool { return !t.isWithin(tenant) })
}

// MayHaveGlobalParents reports whether a link can lead to a resource outside the tenants.
func (m *Mapping) MayHaveGlobalParents() bool { return m.linksOut }

// TenantAt returns the tenant that a path is in. It is empty for a global one.
func (m *Mapping) TenantAt(path string) string {
	end := 0
	for _, pattern := range m.tenant {
		segment, _, _ := strings.Cut(path[min(end+1, len(path)):], "/")
		if end += 1 + len(segment); segment == "" || segment == index.Wildcard || end > MaxTenantBytes || pattern != nil && !pattern.MatchString(segment) {
			return ""
		}
	}
	return path[:end]
}

// TenantOf is TenantAt for the resource or the scope of a record.
func (m *Mapping) TenantOf(r planner.Record) string { return m.TenantAt(PlaceOf(r)) }

// namesProviderGroup reports whether a record would change or nest a group whose name has a slash, as those of identity providers do.
func namesProviderGroup(r planner.Record) bool {
	is := func(name string) bool { return fsm.IsGroup(name) && strings.Contains(api.LocalName(name), "/") }
	return (r.Kind == planner.Group || r.Kind == planner.Membership) && (is(r.Name) || is(r.Principal))
}

// field returns where a record has one of the slots before untilSlot.
func field(r *planner.Record, s slot) *string {
	switch {
	case s == principalSlot:
		return &r.Principal
	case s == resourceSlot:
		return &r.Resource
	case s == permissionSlot && r.Kind == planner.Link:
		return &r.HoldersOf
	case s == roleSlot && r.Kind == planner.Link:
		return &r.UpTo
	}
	return &r.Name
}

// Names returns the roles and permissions that the rules name without a placeholder, other than patterns and roles that rows yield.
func (m *Mapping) Names() (roles, permissions planner.Set) {
	literals := func(slots ...slot) (all []string) {
		for _, r := range slices.Concat(slices.Collect(maps.Values(m.rules))...) {
			for _, t := range slices.Concat(r.templates[slots[0]], r.templates[slots[1]]) {
				if len(t.parts) == 0 && api.ScopeInName(t.text) == "" && !r.leavesOpen(t) && !(t.isScopable && m.mayYieldUnscoped(t.text)) {
					all = append(all, t.text)
				}
			}
		}
		return planner.SetOf(all)
	}
	permissions = literals(permissionSlot, permissionsSlot)
	for _, rules := range m.rules {
		for _, r := range rules { // a misspelt exception would give what it was meant to withhold
			permissions = planner.SetOf(permissions, slices.DeleteFunc(slices.Clone(r.Except), func(name string) bool { return strings.Contains(name, "*") }))
		}
	}
	return literals(roleSlot, includesSlot), permissions
}

// leavesOpen reports whether a template is a pattern.
func (r *rule) leavesOpen(t *template) bool {
	return r.Patterns && t.slot == permissionsSlot && strings.Contains(t.text, "*")
}
