package mapping

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// A Transition is installed with a file while a deployment replaces the previous one. The changed sources are then watched and evaluated
// in both versions. ledger.Frontier decides which version counts for each record.
type Transition struct {
	From    *File          `json:"from"`
	Changes []SourceChange `json:"changes"`
	Precautions
}

// Precautions interrupt access, so a transition takes only those that a preview of its rows calls for.
type Precautions struct {
	// NarrowsFirst are the tenants, sorted, in which nobody gains access before everybody has lost theirs. A request with an actor depends
	// on two users, so switching one user after the other could allow what neither version does.
	NarrowsFirst []string `json:"narrows_first,omitempty"`
	// HoldsBroken makes the requests that depend on a broken source wait until it has been read. No trigger tells when its old records end.
	HoldsBroken bool `json:"holds_broken,omitempty"`
	// Linked is a ledger.Linked. With any, all tenants are switched together, so that a link which is made later is covered too.
	Linked []string `json:"linked,omitempty"`
}

// BrokenSources returns the names of those whose old rules cannot be evaluated.
func (t *Transition) BrokenSources() (names []string) {
	for _, c := range t.Changes {
		if c.IsBroken {
			names = append(names, c.Source)
		}
	}
	return names
}

// A SourceChange is a source that a deployment adds, removes or changes.
type SourceChange struct {
	// Source is the name in the ledger and the markers.
	Source string `json:"source"`
	// From and To name its table in each version. Either can be empty. They differ for a renamed table.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// IsBroken means that the old rules no longer fit the tables, as after a migration has dropped a column.
	IsBroken bool `json:"broken,omitempty"`
	// IsSuccessor is for the new name of a renamed table. The source with the old name makes the transition, and this one then takes over.
	IsSuccessor bool `json:"successor,omitempty"`
}

// Retires reports whether the new version lacks the source.
func (c SourceChange) Retires() bool { return c.Source != c.To }

// ReadsOld reports whether the old rules are evaluated.
func (c SourceChange) ReadsOld() bool { return c.From != "" && !c.IsBroken }

// IsUnbound reports whether neither version has rules to evaluate.
func (c SourceChange) IsUnbound() bool { return !c.ReadsOld() && c.To == "" }

// A NeedsLoad error says why there is no transition between two mappings.
type NeedsLoad struct{ Why string }

func (e *NeedsLoad) Error() string { return e.Why }

// A Version is a mapping with the catalog of its tables.
type Version struct {
	*Mapping
	Catalog Catalog
}

// NewTransition compares two versions. The new one must fit its catalog. isBroken names the tables whose old rules cannot be evaluated.
func NewTransition(from, to Version, isBroken map[string]bool) (*Transition, error) {
	if from.TenantPattern != to.TenantPattern {
		return nil, &NeedsLoad{"the path of the tenants has changed"}
	}
	t := &Transition{From: from.File, Changes: []SourceChange{}}
	isPaired := map[string]bool{}
	for _, table := range to.Tables {
		old := from.Table(table.Name)
		if old == nil {
			old = renamedTo(table, from, to, isPaired)
		}
		if old == nil {
			t.Changes = append(t.Changes, SourceChange{Source: table.Name, To: table.Name})
			continue
		}
		isPaired[old.Name] = true
		if !slices.Equal(from.rowIdentity(old), to.rowIdentity(table)) {
			return nil, &NeedsLoad{fmt.Sprintf("the key or the table of %s has changed", table.Name)}
		}
		if !isBroken[old.Name] && hasSameRules(from, old, to, table) {
			continue
		}
		t.Changes = append(t.Changes, SourceChange{Source: old.Name, From: old.Name, To: table.Name, IsBroken: isBroken[old.Name]})
		if old.Name != table.Name {
			t.Changes = append(t.Changes, SourceChange{Source: table.Name, To: table.Name, IsSuccessor: true})
		}
	}
	for _, old := range from.Tables {
		if !isPaired[old.Name] {
			t.Changes = append(t.Changes, SourceChange{Source: old.Name, From: old.Name, IsBroken: isBroken[old.Name]})
		}
	}
	return t, nil
}

// renamedTo returns the old table that has the same rows under a name that the new version lacks, or nil.
func renamedTo(table *Table, from, to Version, isPaired map[string]bool) *Table {
	for _, old := range from.Tables {
		if to.Table(old.Name) == nil && !isPaired[old.Name] && slices.Equal(from.rowIdentity(old), to.rowIdentity(table)) {
			return old
		}
	}
	return nil
}

// rowIdentity returns the current names of a table and of its key's columns, with their foldings.
func (v Version) rowIdentity(t *Table) []string {
	identity := []string{v.RelationName(t.Name)}
	for _, name := range t.Key {
		identity = append(identity, string(t.Foldings["."+name]))
		if relation := v.Catalog[t.Name]; relation != nil {
			if c, err := relation.find(name); err == nil {
				name = c.Name
			}
		}
		identity = append(identity, name)
	}
	return identity
}

// hasSameRules includes owns, because a record outside its patterns makes a row bad.
func hasSameRules(from Version, old *Table, to Version, table *Table) bool {
	if from.Times.withoutDefaults() != to.Times.withoutDefaults() {
		return false
	}
	for _, name := range old.Reads() {
		if from.IsRenamed(name) {
			return false
		}
	}
	before, _ := json.Marshal([]any{old.withoutStatements(), from.File.Owns, from.relationsOf(old)}) // they have only strings, booleans and containers
	after, _ := json.Marshal([]any{table.withoutStatements(), to.File.Owns, to.relationsOf(table)})
	return bytes.Equal(before, after)
}

// Table returns the one with a name, or nil.
func (m *Mapping) Table(name string) *Table {
	for _, t := range m.Tables {
		if t.Name == name {
			return t
		}
	}
	return nil
}

func (m *Mapping) relationsOf(t *Table) (names []string) {
	for _, written := range t.Reads() {
		names = append(names, m.RelationName(written))
	}
	return names
}

// WithTransition returns a mapping that has both versions. Until it is switching, it owns only what the old one does.
func (m *Mapping) WithTransition(t *Transition, isSwitching bool) (*Mapping, error) {
	previous, err := New(t.From)
	if err != nil {
		return nil, err
	}
	file := *m.File
	file.Transition = t
	both := *m
	both.File = &file
	both.previous = previous
	both.LinksTenants = m.LinksTenants || previous.LinksTenants || len(t.Linked) > 0
	both.linksOut = m.linksOut || previous.linksOut
	both.patterns = previous.patterns
	if isSwitching {
		both.patterns = previous.patterns.With(m.patterns)
	}
	return &both, nil
}

// WithLinkedTenants returns what a mapping with a transition becomes under that precaution.
func (m *Mapping) WithLinkedTenants() *Mapping {
	linking := *m
	linking.LinksTenants = true
	return &linking
}

// Previous returns the old version of a transition, or nil.
func (m *Mapping) Previous() *Mapping { return m.previous }

// Changes returns the sources of a transition.
func (m *Mapping) Changes() []SourceChange {
	if m.previous == nil {
		return nil
	}
	return m.Transition.Changes
}

// ChangeOf returns what a transition does to a source.
func (m *Mapping) ChangeOf(source string) (_ SourceChange, isChanging bool) {
	for _, c := range m.Changes() {
		if c.Source == source {
			return c, true
		}
	}
	return SourceChange{}, false
}

// ChangingTable returns a table that has the name of a changing source, and the rules of both versions.
func (m *Mapping) ChangingTable(c SourceChange) *Table {
	t := &Table{Name: c.Source}
	if c.From != "" {
		t.Rules = slices.Clone(m.previous.Table(c.From).Rules)
	}
	if c.To != "" {
		t.Rules = append(t.Rules, m.Table(c.To).Rules...)
	}
	return t
}

// RelationsOf returns the current names of the tables that a changing source reads.
func (m *Mapping) RelationsOf(c SourceChange) (names []string) {
	if c.ReadsOld() {
		names = m.previous.relationsOf(m.previous.Table(c.From))
	}
	if c.To != "" {
		names = append(names, m.relationsOf(m.Table(c.To))...)
	}
	return names
}

// A Pair has the two versions of a changing source. Either is nil if that version has nothing to evaluate.
type Pair struct{ From, To *Source }

// Sources returns those that are not nil.
func (p Pair) Sources() []*Source {
	return slices.DeleteFunc([]*Source{p.From, p.To}, func(s *Source) bool { return s == nil })
}

// WithoutLabels returns the pair that stands in while a label cannot be read. It is empty if neither version has any.
func (p Pair) WithoutLabels() Pair {
	if !slices.ContainsFunc(p.Sources(), func(s *Source) bool { return s.withoutLabels != nil }) {
		return Pair{}
	}
	standIn := func(s *Source) *Source {
		if s != nil && s.withoutLabels != nil {
			return s.withoutLabels
		}
		return s
	}
	return Pair{From: standIn(p.From), To: standIn(p.To)}
}

// BindChange binds both versions of a source. The markers of both have the source's name.
func (m *Mapping) BindChange(c SourceChange, previous, catalog Catalog) (p Pair, _ error) {
	var oldErr, newErr error
	if c.ReadsOld() {
		p.From, oldErr = m.previous.Bind(m.previous.Table(c.From), previous)
	}
	if c.To != "" {
		p.To, newErr = m.Bind(m.Table(c.To), catalog)
	}
	if err := errors.Join(oldErr, newErr); err != nil {
		return Pair{}, err
	}
	// A request traces all markers of a source in the same way, which depends on whether that can restrict.
	restricts := slices.ContainsFunc(p.Sources(), (*Source).Restricts)
	for _, s := range p.Sources() {
		for _, w := range s.Watches {
			w.Source = c.Source
			w.InsertRevokes = w.InsertRevokes || restricts && s.AffectsAccess()
			if c.IsBroken { // the old rules may have named another one
				w.user = nil
			}
		}
	}
	return p, nil
}
