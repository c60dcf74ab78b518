package mapping

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"
)

// Sources binds the tables that fit the catalog, and omits the others.
func (m *Mapping) Sources(catalog Catalog) (all []*Source) {
	for _, t := range m.Tables {
		if s, err := m.Bind(t, catalog); err == nil {
			all = append(all, s)
		}
	}
	return all
}

// identityFindings says where the database, the mapping and the SDKs can have different names for one row or user. The conflicts are nil if
// the resource types are unknown.
func identityFindings(sources []*Source, conflicts []Declaration) (all Findings) {
	uses := usesOf(sources)
	for _, u := range uses {
		for _, d := range u.doubts(uses, conflicts) {
			f := Finding{problem: d.problem, remedy: d.remedy, line: u.rule.line, cause: d.cause, topic: d.topic, rules: []ruleID{u.ruleID}}
			if d.evidence != "" {
				f.evidence = u.exampleSQL(d.evidence)
			}
			all = append(all, u.weigh(f, d.reach, uses)...)
		}
	}
	return all
}

// weigh makes a finding unsafe once for each restriction that the other name escapes.
func (u use) weigh(f Finding, r reach, uses []use) (all Findings) {
	if r != unknownReach && u.isRestricted(u) {
		f.Severity = Unsafe
		if r == anyRule {
			return append(Findings{f}, u.missedPeers(f, uses)...)
		}
		return Findings{f}
	}
	for _, other := range uses {
		if r == anyRule && u.isRestricted(other) {
			escape := f
			escape.Severity = Unsafe
			escape.rules = []ruleID{u.ruleID, other.ruleID}
			escape.problem += fmt.Sprintf(", and such a name escapes the %s rule of %s", other.rule.Kind, other.source.Name)
			all = append(all, escape)
		}
	}
	return append(all, f)
}

// missedPeers repeats a restriction's finding for each rule that normalizes the same names. While both keep the stored spelling, the
// restriction works for rows that agree. So normalizing only the other rule lifts it, and must not pass for a deployed finding.
func (u use) missedPeers(f Finding, uses []use) (all Findings) {
	for _, peer := range u.peers(uses) {
		if peer.rule.restricts() || !peer.isRestricted(u) || !peer.isNormalized() {
			continue
		}
		missed := f
		missed.rules = []ruleID{u.ruleID, peer.ruleID}
		missed.problem += fmt.Sprintf(", so it misses the normalized names of the %s rule of %s", peer.rule.Kind, peer.source.Name)
		all = append(all, missed)
	}
	return all
}

// isNormalized reports whether it has one spelling for values that its columns' types can store in several.
func (u use) isNormalized() bool {
	return slices.ContainsFunc(u.inputs, func(in input) bool {
		isTrimmed := in.result == padded && !u.value.isColumn()
		return in.fold != "" || in.result != in.spelling() || isTrimmed
	})
}

// isRestricted reports whether another use, or this one, says what a restriction applies to, and can name the same thing.
func (u use) isRestricted(by use) bool {
	switch {
	case !by.rule.restricts():
		return false
	case by.rule.kind == planner.Role: // a grant or an inclusion of another spelling names no role at all
		return u.rule.kind == planner.Role && u.template.slot == roleSlot && by.template.slot == roleSlot && u.mayEqual(by)
	case u.isUser():
		return by.isUser() && u.mayEqual(by)
	}
	return u.isPeer(by)
}

func (u use) mayEqual(other use) bool {
	return u.template == other.template || fsm.ExpressionsOverlap(u.template.pattern(), other.template.pattern())
}

func (u use) exampleSQL(evidence string) string {
	if i, ok := u.source.ifs[u.rule]; ok && !u.rule.restricts() { // for a restriction, the warning comes before the row needs it
		evidence = u.source.outputs[i].sql + " AND (" + evidence + ")"
	}
	rows := fmt.Sprintf("SELECT %s AS value, %s AS is_evidence FROM %s t%s LIMIT $1",
		textSQL(u.value.sql), evidence, u.source.Watches[0].Relation.SQL(), u.source.joins)
	return "SELECT value FROM (" + rows + ") r WHERE is_evidence AND value <> '' LIMIT 1"
}

// FindExample runs a query for evidence on up to maxRows, and returns the empty string if there is none. The transaction needs Settings.
func (m *Mapping) FindExample(ctx context.Context, tx pgx.Tx, sql string, maxRows int64) (example string, err error) {
	err = m.Times.query(ctx, tx, func(rows pgx.Rows) error {
		_, err := pgx.ForEachRow(rows, []any{&example}, func() error { return nil })
		return err
	}, sql, maxRows)
	const insufficientPrivilege = "42501"
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == insufficientPrivilege { // a user for monitoring need not read rows
		return "", nil
	}
	if isDataError(err) { // which the relay reports as a bad row
		return "", nil
	}
	return example, err
}
