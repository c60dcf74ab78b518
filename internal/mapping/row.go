package mapping

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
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
	// ChangesAt is when the first of its restrictions expires, or zero. Nodes cannot expire those, so the row must be evaluated again then.
	ChangesAt planner.Expiry

	// roles are not yet among the records.
	roles map[planner.Record]*planner.Definition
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
	maps.DeleteFunc(r.Records, func(record planner.Record, v Value) bool {
		isNewDefinition := (record.Kind == planner.Role || record.Kind == planner.Group) && !before[record].Exists()
		givesAccess := record.Kind == planner.Grant || record.Kind == planner.Membership || record.Kind == planner.Link
		restricts := record.Kind == planner.Role && (v == voidRole || len(v.Role().Conditions) > 0) // what other rows add to the role
		return givesAccess || isNewDefinition && !restricts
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
		if !r.isInPass(rule) {
			continue
		}
		err := r.add(row, rule)
		if err == nil || rule.kind.IsName() {
			continue
		}
		row.Err = cmp.Or(row.Err, fmt.Errorf("%s: %w", rule.Kind, err))
		switch {
		case !rule.restricts() || errors.As(err, new(containedError)):
		case errors.Is(err, errList) && r.Watches[0].user == nil:
			row.hold("")
		case tenantErr == nil || errors.Is(err, errList): // if the tenant is NULL or empty, no request can name the restriction's path
			r.noteMissingRestriction(row, rule)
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

// test evaluates the rule's if.
func (r *result) test(rule *rule) (isTrue, isUnknown bool) {
	position, hasIf := r.ifs[rule]
	if !hasIf {
		return true, false
	}
	return string(r.values[position]) == "t", r.values[position] == nil
}

// add gives a row the record that a rule yields, if any.
func (r *result) add(row *Row, rule *rule) error {
	if rule.kind == planner.Role {
		return r.addRole(row, rule)
	}
	if err := r.checkLists(rule); err != nil {
		return err
	}
	isTrue, isUnknown := r.test(rule)
	applies := isTrue || isUnknown && rule.restricts()
	if !applies || r.lacksElement(r.listsOf[rule], rule.restricts()) {
		return nil
	}
	if err := r.checkElements(rule); err != nil {
		return err
	}
	record, err := r.identify(rule)
	if errors.Is(err, errNull) && (rule.Optional || !rule.kind.IsRestriction()) {
		return nil
	}
	if err != nil {
		return err
	}
	v := Value{Until: planner.Never}
	switch {
	case rule.kind.IsName():
		label, _ := r.first(rule, labelSlot) // NULL is no label
		v.Content = fsm.CleanDisplayName(label, fsm.MaxLevel)
		if v.Content == "" {
			return nil
		}
	case rule.hasTimer():
		return r.addUntilExpired(row, rule, record)
	case rule.has(untilSlot):
		v.Until, err = r.expiry(rule)
	}
	if err == nil && v.Exists() {
		row.Add(record, v)
	}
	return err
}

// nowSQL is never later than the snapshot, in which somebody may have extended a restriction.
const nowSQL = "floor(extract(epoch FROM now()) * 1000)::bigint"

// A containedError makes a row bad, but leaves no restriction missing.
type containedError struct{ error }

func (r *result) addUntilExpired(row *Row, rule *rule, record planner.Record) error {
	until := planner.Never
	text, err := r.first(rule, untilSlot)
	if err == nil {
		until, err = ParseExpiry(text, r.mapping.zone)
	}
	now, _ := strconv.ParseInt(string(r.values[r.nowAt]), 10, 64)
	if err == nil && until <= planner.Expiry(now) {
		return nil
	}
	row.Add(record, Value{Until: planner.Never})
	switch {
	case errors.Is(err, errNull):
	case err != nil:
		return containedError{fmt.Errorf("it does not expire: %w", err)}
	case until != planner.Never:
		row.ChangesAt = min(cmp.Or(row.ChangesAt, until), until)
	}
	return nil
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
		record, err = r.mapping.canonical(record)
	}
	// remit would reject even the removal of the first two, which would hold the tenant for good.
	switch {
	case err != nil:
	case len(record.Name) > index.MaxURIBytes:
		err = fmt.Errorf("the name that starts with %.50q is too long", record.Name)
	case namesProviderGroup(record):
		err = errors.New("a group with a slash in its name is left to identity providers")
	case r.mapping.declared[record.Kind] && !r.mapping.ownPatterns.Has(planner.Mapped(record)):
		err = fmt.Errorf("owns does not cover %s", Describe(&planner.Difference{Record: record}))
	}
	return record, err
}

// canonical is Canonical, which does not know the roles without a scope.
func (m *Mapping) canonical(record planner.Record) (planner.Record, error) {
	if record.Kind == planner.Role && api.ScopeInName(record.Name) == "" && m.mayYieldUnscoped(record.Name) {
		return record, messageOf(fsm.ValidateRoleName(record.Name, fsm.MaxLevel))
	}
	return Canonical(record)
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
		return ParseExpiry(text, r.mapping.zone)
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
