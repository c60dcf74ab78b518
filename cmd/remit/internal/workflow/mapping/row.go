package mapping

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/server/conditions"
)

// A Row is what one row of a source yields.
type Row struct {
	// Tenant is empty if the row can affect any.
	Tenant  string
	Records map[planner.Record]Value
	// Probes are what it has looked up, whether or not that exists.
	Probes map[Probe]bool
	// Err makes it a bad row. Holds means that a restriction may be missing because of that.
	Err   error
	Holds bool
	// Stops is the principal of that restriction. It is empty if it could apply to anybody.
	Stops string
	// LacksLabels means that it was read without its labels, and without what it looks up for those.
	LacksLabels bool
}

// A Probe is a value that a lookup has searched for.
type Probe struct{ Lookup, Key string }

// Add merges a record with those that the row has.
func (r *Row) Add(record planner.Record, v Value) {
	if r.Records == nil {
		r.Records = map[planner.Record]Value{}
	}
	r.Records[record] = r.Records[record].Merge(record.Kind, v)
}

// reset keeps the memory of the maps.
func (r *Row) reset() {
	clear(r.Records)
	clear(r.Probes)
	*r = Row{Records: r.Records, Probes: r.Probes}
}

// hold notes that a restriction of a user may be missing, or of anybody if that is empty.
func (r *Row) hold(who string) {
	if r.Holds && r.Stops != who {
		who = ""
	}
	r.Holds = true
	r.Stops = who
}

// FailClosed makes a bad row give no access, and keep the restrictions that it had before. Its roles and groups continue to exist, because
// deleting them would also delete grants that are not the mapping's.
func (r *Row) FailClosed(before map[planner.Record]Value) {
	if r.Err == nil {
		return
	}
	for record, v := range before {
		if _, exists := r.Records[record]; !exists {
			r.Add(record, v)
		}
	}
	maps.DeleteFunc(r.Records, func(record planner.Record, _ Value) bool {
		return record.Kind == planner.Grant || record.Kind == planner.Membership || record.Kind == planner.Link ||
			(record.Kind == planner.Role || record.Kind == planner.Group) && before[record].Until == 0
	})
	for record := range r.Records {
		if record.Kind == planner.Role {
			r.Records[record] = voidRole
		}
	}
}

// A result is one row of a source's query. A row of the table has several if a lookup matches several.
type result struct {
	*Source
	fields []pgconn.FieldDescription
	types  *pgtype.Map
	values [][]byte
}

func (r *result) value(name string) []byte { return r.values[r.placeholders[name]] }

func (r *result) addTo(byKey map[string]*Row) {
	row := byKey[string(r.values[0])]
	isFirst := row == nil
	if isFirst {
		row = &Row{Probes: map[Probe]bool{}}
		byKey[string(r.values[0])] = row
	}
	r.merge(row, isFirst)
}

func (r *result) merge(row *Row, isFirst bool) {
	row.LacksLabels = r.lacksLabels
	var tenant string
	var tenantErr error
	if r.tenant != nil {
		tenant, tenantErr = r.tenant.render(r.value)
	}
	if isFirst && len(tenant) <= MaxTenantBytes {
		row.Tenant = tenant
	} else if row.Tenant != tenant {
		row.Tenant = ""
	}
	for _, w := range r.Watches[1:] {
		if r.hasSearched(w) {
			row.Probes[Probe{w.Lookup, string(r.values[w.probe])}] = true
		}
	}
	for _, rule := range r.rules {
		record, v, err := r.yield(rule)
		switch {
		case err != nil && !rule.kind.IsName():
			row.Err = cmp.Or(row.Err, fmt.Errorf("%s: %w", rule.Kind, err))
			// If the tenant is NULL or empty, no request can name the path that the restriction would be on.
			if rule.restricts() && tenantErr == nil {
				r.noteMissingRestriction(row, rule)
			}
		case err == nil && v.Until > 0:
			row.Add(record, v)
		}
	}
}

// noteMissingRestriction makes a bad row hold those whom a rule could have restricted.
func (r *result) noteMissingRestriction(row *Row, rule *rule) {
	if !rule.has(principalSlot) {
		row.hold("")
		return
	}
	for _, t := range rule.templates[principalSlot] {
		if who, isKnown := t.fill(r.value); isKnown {
			if who != "" && len(who) <= maxElementBytes { // which no request can name either
				row.hold(who)
			}
			return
		}
		if slices.ContainsFunc(t.parts, func(p part) bool { return r.dependsOnMiss(r.placeholders[p.name]) }) {
			row.hold("")
			return
		}
	}
	// The user's identifier is NULL, so no request can name that user.
}

// dependsOnMiss reports whether an output reads a lookup that has searched for a value in vain.
func (r *result) dependsOnMiss(position int) bool {
	return slices.ContainsFunc(r.outputs[position].reads, func(c reference) bool {
		if c.of.Lookup == "" || r.values[c.of.found] != nil {
			return false
		}
		return r.hasSearched(c.of) || slices.ContainsFunc(c.of.values, r.dependsOnMiss)
	})
}

func (r *result) hasSearched(w *Watch) bool {
	return !slices.ContainsFunc(w.values, func(at int) bool { return r.values[at] == nil })
}

// yield returns the zero value if the rule does not apply.
func (r *result) yield(rule *rule) (record planner.Record, v Value, err error) {
	isUnknown := false
	if i, ok := r.ifs[rule]; ok {
		if isUnknown = r.values[i] == nil; string(r.values[i]) == "f" || isUnknown && !rule.restricts() {
			return record, v, nil
		}
	}
	if record, err = r.identify(rule); errors.Is(err, errNull) && (rule.Optional || !rule.kind.IsRestriction()) {
		return record, v, nil
	} else if err != nil {
		return record, v, err
	}
	label, _ := r.first(rule, labelSlot) // NULL is no label
	switch v.Until = planner.Never; {
	case rule.kind.IsName():
		if v.Content = fsm.CleanDisplayName(label, fsm.MaxLevel); v.Content == "" {
			v.Until = 0
		}
	case rule.kind == planner.Role:
		role := &planner.Definition{Description: fsm.CleanDescription(label)}
		if err = r.define(rule, role); isUnknown { // only its conditions apply
			role.Permissions, role.Includes = nil, nil
		}
		v = RoleValue(role)
	case rule.has(untilSlot):
		v.Until, err = r.expiry(rule)
	}
	return record, v, err
}

func (r *result) identify(rule *rule) (record planner.Record, err error) {
	record = planner.Record{Kind: rule.kind, IsRole: rule.kind == planner.Grant && rule.has(roleSlot)}
	for s := range untilSlot {
		if !rule.has(s) {
			continue
		}
		text, invalid := r.first(rule, s)
		if *field(&record, s), err = text, cmp.Or(err, invalid); errors.Is(invalid, errNull) {
			return record, invalid
		}
	}
	if err == nil {
		record, err = syncing.Canonical(record)
	}
	// remit would reject even the removal of the first two, which would hold the tenant for good.
	switch {
	case err != nil:
	case len(record.Name) > index.MaxURIBytes:
		err = fmt.Errorf("the name that starts with %.50q is too long", record.Name)
	case namesProviderGroup(record):
		err = errors.New("a group with a slash in its name is left to identity providers")
	case r.mapping.declared[record.Kind] && !r.mapping.covers(record):
		err = fmt.Errorf("owns does not cover %s", syncing.Describe(&planner.Difference{Record: record}))
	}
	return record, err
}

// first renders the first alternative without a NULL. It never skips an invalid one.
func (r *result) first(rule *rule, s slot) (text string, err error) {
	for _, t := range rule.templates[s] {
		if text, err = t.render(r.value); !errors.Is(err, errNull) {
			break
		}
	}
	return text, err
}

func (r *result) expiry(rule *rule) (planner.Expiry, error) {
	text, err := r.first(rule, untilSlot)
	if err == nil {
		return syncing.ParseExpiry(text)
	} else if !errors.Is(err, errNull) {
		return 0, err
	}
	for _, t := range rule.templates[untilSlot] {
		for _, p := range t.parts {
			for _, c := range r.outputs[r.placeholders[p.name]].reads {
				if c.of.Lookup != "" && r.values[c.of.found] == nil && !rule.Optional {
					return 0, fmt.Errorf("the expiry is unknown, because lookup %s has found no row", c.of.Lookup)
				}
			}
		}
	}
	return planner.Never, nil
}

func (r *result) define(rule *rule, role *planner.Definition) (err error) {
	if role.Permissions, err = r.list(rule, permissionsSlot); err != nil {
		return err
	}
	if role.Includes, err = r.list(rule, includesSlot); err != nil {
		return err
	}
	texts, err := r.list(rule, conditionsSlot)
	for _, text := range texts {
		comparisons, invalid := conditions.Parse(text)
		for _, c := range comparisons {
			role.Conditions = planner.SetOf(role.Conditions, []string{c.Text})
		}
		err = cmp.Or(err, invalid)
	}
	return err
}

// list renders each template, once for each element if its first placeholder is an array.
func (r *result) list(rule *rule, s slot) (all planner.Set, err error) {
	for _, t := range rule.templates[s] {
		array, elements := "", []*string{nil}
		if len(t.parts) > 0 && r.isArray(t.parts[0]) && r.value(t.parts[0].name) != nil {
			array = t.parts[0].name
			if err := r.types.Scan(pgtype.TextArrayOID, pgtype.TextFormatCode, r.value(array), &elements); err != nil {
				return nil, fmt.Errorf("%s: %w", array, err)
			}
		}
		for _, element := range elements {
			text, err := t.render(func(name string) []byte {
				if name != array {
					return r.value(name)
				} else if element != nil {
					return []byte(*element)
				}
				return nil
			})
			switch {
			case len(all) == fsm.MaxCallRights || len(text) > maxElementBytes:
				return nil, fmt.Errorf("%s yields more than %d elements, or one of over %d bytes", t.text, fsm.MaxCallRights, maxElementBytes)
			case err == nil:
				all = append(all, text)
			case !errors.Is(err, errNull) || s == conditionsSlot && !rule.Optional:
				return nil, err
			}
		}
	}
	return planner.SetOf(all), nil
}

// maxElementBytes is above the longest valid name or condition.
const maxElementBytes = 8 << 10
