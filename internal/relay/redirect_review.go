package relay

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

// maxRedirectSteps bounds the search for what one record may have been.
const maxRedirectSteps = 2000

// A RedirectReview says what to change before a relay migrates the redirects of an earlier release, so that nobody's access changes.
type RedirectReview struct {
	Redirects []ListedRedirect       `json:"redirects"`
	Rules     []mapping.OutdatedRule `json:"rules"`
	// Rows omits those that only need one of the rules to change.
	Rows []OutdatedRow `json:"rows"`
}

// A ListedRedirect is a rename, split or move.
type ListedRedirect struct {
	Kind fsm.RedirectKind `json:"kind"`
	From string           `json:"from"`
	To   string           `json:"to"`
}

// An OutdatedRow yields another record than remit has for it. Without a table, it stands for the records that no row accounts for.
type OutdatedRow struct {
	Table string `json:"table,omitempty"`
	// Key has the values of its key as a JSON array.
	Key    string `json:"key,omitempty"`
	Record string `json:"record,omitempty"`
	// Revoked and Added are what the migration would change. Detached are restrictions that would stay as an operator's.
	Revoked  []string `json:"revoked,omitempty"`
	Added    []string `json:"added,omitempty"`
	Detached []string `json:"detached,omitempty"`
}

// ReviewRedirects compares what the rows yield with what remit has at either end of a redirect. It writes to neither side.
func ReviewRedirects(ctx context.Context, db *store.Database, project *remote.Project) (*RedirectReview, error) {
	state, err := db.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	if err := VerifyPairing(ctx, db, project, state); err != nil {
		return nil, err
	}
	m, err := state.MappingInForce()
	if err != nil {
		return nil, err
	}
	registration, err := project.ReadRegistration(ctx, m.Name)
	if err != nil {
		return nil, err
	}
	r := newRedirectReviewer(m, &registration.Ownership, planner.ExpiryAt(time.Now()))
	if r.index.IsEmpty() {
		return r.review(), nil
	}
	stored, err := project.ReadAll(ctx)
	if err != nil {
		return nil, err
	}
	r.stored = stored.State
	err = db.EvaluateAll(ctx, m, func(table, key string, row *mapping.Row) error {
		row.FailClosed(nil)
		r.addRow(table, key, row.Records)
		return nil
	})
	if err != nil {
		return nil, err
	}
	for record := range r.stored.Records {
		if !record.Kind.IsRestriction() || len(r.sourcesOf(record)) == 0 {
			continue
		}
		r.isClaimed[record], err = project.HasSoleClaim(ctx, m.Name, record, stored.Token)
		if err != nil {
			return nil, err
		}
	}
	return r.review(), nil
}

// A redirectReviewer does no I/O.
type redirectReviewer struct {
	mapping   *mapping.Mapping
	ownership *ledger.Ownership
	// redirects and their index have no announcements.
	redirects []*fsm.Redirect
	index     fsm.Redirects
	now       planner.Expiry
	stored    planner.State
	// isClaimed has the stored restrictions that only the mapping has placed.
	isClaimed map[planner.Record]bool
	yielded   map[planner.Record]mapping.Value
	// origins are the rows of each role, and of each record at the source of a redirect.
	origins map[planner.Record][]store.Origin

	rules []mapping.OutdatedRule
	rows  map[store.Origin]*OutdatedRow
}

func newRedirectReviewer(m *mapping.Mapping, ownership *ledger.Ownership, now planner.Expiry) *redirectReviewer {
	r := &redirectReviewer{
		mapping:   m,
		ownership: ownership,
		now:       now,
		isClaimed: map[planner.Record]bool{},
		yielded:   map[planner.Record]mapping.Value{},
		origins:   map[planner.Record][]store.Origin{},
		rules:     []mapping.OutdatedRule{},
		rows:      map[store.Origin]*OutdatedRow{},
	}
	for _, x := range ownership.Redirects {
		if !x.IsAnnouncement() {
			r.redirects = append(r.redirects, x)
			r.index.Add(x)
		}
	}
	return r
}

func (r *redirectReviewer) addRow(table, key string, records map[planner.Record]mapping.Value) {
	for record, v := range records {
		if v.Until <= r.now || record.Kind.IsName() {
			continue
		}
		r.yielded[record] = r.yielded[record].Merge(record.Kind, v)
		if record.Kind == planner.Role || r.isAtSource(record) {
			r.origins[record] = append(r.origins[record], store.Origin{Record: ledger.Record{Record: record}, Table: table, Key: key})
		}
	}
}

func (r *redirectReviewer) isAtSource(record planner.Record) bool {
	return len(r.index.Targets(planner.Mapped(record), 2)) > 1
}

// sourcesOf returns what may have become a record, other than itself.
func (r *redirectReviewer) sourcesOf(record planner.Record) []fsm.RedirectStep {
	return r.index.Sources(planner.Mapped(record), maxRedirectSteps)[1:]
}

func (r *redirectReviewer) review() *RedirectReview {
	r.findRules()
	for record, v := range r.stored.Records {
		if planner.Mapped(record).Kind != "" && v.Until > max(r.now, r.yielded[record].Until) {
			r.noteSurplus(record)
		}
	}
	resolver := r.mapping.NewResolver(r.stored, func(role string) bool { return r.yielded[roleNamed(role).Record].Exists() })
	for record := range r.origins {
		if !r.stored.Has(record) {
			r.noteMissing(record)
		} else if record.Kind == planner.Role {
			resolved, _ := resolver.Resolve(record.Kind, r.yielded[record])
			r.compareRole(record, resolved.Role())
		}
	}

	review := &RedirectReview{Redirects: []ListedRedirect{}, Rules: r.rules, Rows: []OutdatedRow{}}
	for _, x := range r.redirects {
		review.Redirects = append(review.Redirects, ListedRedirect{Kind: x.Kind, From: x.From, To: x.To})
	}
	for _, row := range r.rows {
		row.Revoked = planner.SetOf(row.Revoked)
		row.Added = planner.SetOf(row.Added)
		row.Detached = planner.SetOf(row.Detached)
		review.Rows = append(review.Rows, *row)
	}
	slices.SortFunc(review.Rows, func(a, b OutdatedRow) int {
		return cmp.Or(cmp.Compare(a.Table, b.Table), cmp.Compare(a.Key, b.Key), cmp.Compare(a.Record, b.Record))
	})
	return review
}

// findRules also finds those that no row uses yet.
func (r *redirectReviewer) findRules() {
	for _, x := range r.redirects {
		if !x.IsOfName() {
			continue
		}
		kind := planner.Permission
		if x.Kind == fsm.RedirectOfRole {
			kind = planner.Role
		}
		exists := func(name string) bool { return r.stored.Has(planner.Record{Kind: kind, Name: name}) }
		for _, step := range r.index.Targets(grantOf(kind, x.From), maxRedirectSteps)[1:] {
			s := mapping.Succession{Kind: kind, From: x.From, To: step.Record.Name}
			isNameReused := step.Via[0].Kind != fsm.RedirectOfSplit && exists(s.From)
			s.IsReplaced = exists(s.To) && !isNameReused && !slices.Contains(r.mapping.ExplicitPermissions, s.To)
			for _, rule := range r.mapping.OutdatedRules(s) {
				if !slices.Contains(r.rules, rule) {
					r.rules = append(r.rules, rule)
				}
			}
		}
	}
}

// grantOf returns a record that only the redirects of a role or permission apply to.
func grantOf(kind planner.Kind, name string) fsm.MappedRecord {
	return planner.Mapped(planner.Record{Kind: planner.Grant, IsRole: kind == planner.Role, Name: name})
}

// isLackedByRule reports whether one of a table's rules has been listed for lacking a name.
func (r *redirectReviewer) isLackedByRule(table, name string) bool {
	return slices.ContainsFunc(r.rules, func(rule mapping.OutdatedRule) bool { return rule.Table == table && rule.Lacks == name })
}

func (r *redirectReviewer) rowOf(o store.Origin) *OutdatedRow {
	if r.rows[o] == nil {
		r.rows[o] = &OutdatedRow{Table: o.Table, Key: o.Key}
		if !o.Record.IsZero() {
			r.rows[o].Record = o.Record.String()
		}
	}
	return r.rows[o]
}

// noteSurplus takes a stored record that no row yields, or not for as long.
func (r *redirectReviewer) noteSurplus(record planner.Record) {
	sources := r.sourcesOf(record)
	if len(sources) == 0 {
		return
	}
	isOurs := r.isClaimed[record] || !record.Kind.IsRestriction() && r.ownership.Has(record)
	if !isOurs {
		return
	}
	var origins []store.Origin
	hasRow := false
	for _, step := range sources {
		source := planner.Unmapped(step.Record)
		if r.yielded[source].Until <= r.yielded[record].Until {
			continue
		}
		hasRow = true
		differsInName := source.Principal == record.Principal && source.Resource == record.Resource
		for _, o := range r.origins[source] {
			if !differsInName || !r.isLackedByRule(o.Table, record.Name) {
				origins = append(origins, o)
			}
		}
	}
	if !hasRow {
		origins = []store.Origin{{}}
	}
	described := ledger.Record{Record: record}.String()
	for _, o := range origins {
		row := r.rowOf(o)
		if record.Kind.IsRestriction() {
			row.Detached = append(row.Detached, described)
		} else {
			row.Revoked = append(row.Revoked, described)
		}
	}
}

// noteMissing takes a yielded record that remit lacks. If a redirect has taken it away, it would come back under its old name or path.
func (r *redirectReviewer) noteMissing(record planner.Record) {
	named := planner.Record{Kind: planner.Permission, Name: record.Name}
	if record.IsRole {
		named.Kind = planner.Role
	}
	cannotExist := record.Kind == planner.Grant && !r.stored.Has(named) && !r.yielded[named].Exists()
	if cannotExist || record.Kind.IsRestriction() || !r.isAtSource(record) {
		return
	}
	for _, o := range r.origins[record] {
		row := r.rowOf(o)
		row.Added = append(row.Added, row.Record)
	}
}

// compareRole notes the renamed and split parts that a stored role would lose or gain.
func (r *redirectReviewer) compareRole(role planner.Record, yielded *planner.Definition) {
	stored := r.stored.Role(role.Name)
	for _, o := range r.origins[role] {
		redirected := func(kind planner.Kind, names planner.Set) (all []string) {
			for _, name := range names {
				if len(r.index.Sources(grantOf(kind, name), 2)) > 1 && !r.isLackedByRule(o.Table, name) {
					all = append(all, kind.Noun()+" "+name+" in the role")
				}
			}
			return all
		}
		revoked := slices.Concat(
			redirected(planner.Permission, stored.Permissions.Minus(yielded.Permissions)),
			redirected(planner.Role, stored.Includes.Minus(yielded.Includes)))
		added := redirected(planner.Permission, yielded.Permissions.Minus(stored.Permissions))
		if len(revoked)+len(added) > 0 {
			row := r.rowOf(o)
			row.Revoked = append(row.Revoked, revoked...)
			row.Added = append(row.Added, added...)
		}
	}
}
