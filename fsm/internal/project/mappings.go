package project

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/mapped"
)

// These are part of LevelOfMappings, so they never change.
const (
	MaxMappings           = 100
	MaxMappingReportBytes = 64 << 10
	// MaxRedirects limits those of one mapping. MaxLastingRedirects limits those of them that rename a role or permission, or extend it.
	MaxRedirects        = 100_000
	MaxLastingRedirects = 1000
	// maxSources bounds the search for a record's earlier names.
	maxSources = 256

	// mappingBytes includes the largest report, so that no quota keeps a relay from reporting.
	mappingBytes = 1000 + 2*MaxMappingReportBytes
	// expressionFactor is the size of a compiled expression for each of its bytes.
	expressionFactor = 150
	redirectBytes    = 500
)

// These are part of LevelOfWriters.
const (
	// MaxHandMade and MaxHandMadeBytes limit the hand-made records of a mapping, and the length of all their texts.
	MaxHandMade      = 10_000
	MaxHandMadeBytes = 2 << 20
	handMadeBytes    = 250
)

// MappingCursor is the cursor of a mapping without a name. That of any other has a dash and the name after it.
const MappingCursor = "mapping"

// A MappingRecord is what a project knows of a mapping.
type MappingRecord struct {
	// Cursor is the name of the cursor that each of its transactions sets last. It is also the value of its claims.
	Cursor string `msgpack:"cursor"`
	Digest string `msgpack:"digest"`
	// Owned is the expression of its patterns. They cover every record that its relays have written.
	Owned string `msgpack:"owned"`
	// HandMade are records that Owned matches, but that were there before, and that no row yields. They await a confirmation.
	HandMade []mapped.Record `msgpack:"hand_made,omitempty"`
	// Report is the relay's latest, which only the server decodes. ReportedAt is in Unix milliseconds.
	Report     []byte     `msgpack:"report,omitempty"`
	ReportedAt int64      `msgpack:"reported_at,omitempty"`
	Lag        MappingLag `msgpack:"lag,omitempty"`
	// The other fields are from level 33. LatestRedirect is a number, even if that redirect has been dropped.
	LatestRedirect uint64 `msgpack:"latest_redirect,omitempty"`
	// StoresAliases means that its relay tells the database of redirects. It has done so up to the number AcknowledgedRedirect.
	StoresAliases        bool   `msgpack:"stores_aliases,omitempty"`
	AcknowledgedRedirect uint64 `msgpack:"acknowledged_redirect,omitempty"`
}

// A Mapping makes a project follow the tables of a database. It is immutable.
type Mapping struct {
	MappingRecord
	owned      mapped.Owned
	isHandMade map[mapped.Record]bool

	// The other fields are from level 33.
	patterns  mapped.Patterns
	redirects base.OrderedMap[*mapped.Redirect] // by redirectKey
	// lasting are those that MaxLastingRedirects limits, and extending is an index of the same.
	lasting       []*mapped.Redirect
	extending     mapped.Redirects
	redirectBytes int64
}

// Name is the one in the mapping's file, which can be empty.
func (m *Mapping) Name() string { return strings.TrimPrefix(m.Cursor[len(MappingCursor):], "-") }

// Title names the mapping in messages.
func (m *Mapping) Title() string { return TitleOfMapping(m.Name()) }

// TitleOfMapping is Title for a name.
func TitleOfMapping(name string) string { return strings.TrimSpace("the mapping " + name) }

// Patterns returns the stored ones.
func (m *Mapping) Patterns() mapped.Owned { return m.owned }

// Has reports whether the mapping owns a record. Whose a restriction is, only its claim tells.
func (m *Mapping) Has(r mapped.Record) bool { return m.owned.HasThrough(r, &m.extending) }

// TablesOf returns the tables whose rules could yield a record, as far as they are known.
func (m *Mapping) TablesOf(r mapped.Record) []string { return m.owned.TablesOf(r) }

// IsHandMade reports whether a record is among HandMade.
func (m *Mapping) IsHandMade(r mapped.Record) bool { return m.isHandMade[r] }

// CanNameRole reports whether a rule could name a role, or a hand-made link does. Unlike a grant, such a link can have any name.
func (m *Mapping) CanNameRole(name string) bool {
	return m.owned.CanNameRole(name) || slices.ContainsFunc(m.HandMade, func(r mapped.Record) bool { return r.UpTo == name })
}

// CanNamePermission is the same for a permission.
func (m *Mapping) CanNamePermission(name string) bool {
	return m.owned.CanNamePermission(name) || slices.ContainsFunc(m.HandMade, func(r mapped.Record) bool { return r.HoldersOf == name })
}

// Matches reports whether the mapping's rules could yield a record with such a line.
func (m *Mapping) Matches(line string, work *mapped.Work) bool { return m.patterns.Match(line, work) }

// Owns is Has as level 33 applies it, with a budget.
func (m *Mapping) Owns(r mapped.Record, work *mapped.Work) bool {
	return slices.ContainsFunc(m.extending.Sources(r, maxSources), func(s mapped.Step) bool { return m.Matches(s.Record.Line(), work) })
}

// MayStop reports whether a mapping's rules could stop a principal, anywhere and under any of its names. Once the work is exhausted, it
// assumes so.
func MayStop(m *Mapping, principal string, work *mapped.Work) bool {
	names := m.extending.Sources(mapped.Record{Kind: mapped.Stop, Principal: principal}, maxSources)
	return slices.ContainsFunc(names, func(s mapped.Step) bool {
		name := s.Record.Principal
		matches := func(kind mapped.Kind) bool { return mapped.MatchPrincipal(m.patterns, kind, name, work) }
		return matches(mapped.Stop) || matches(mapped.ResourceStop) || work.IsExhausted()
	})
}

// Redirects yields those after a number, in order.
func (m *Mapping) Redirects(after uint64) iter.Seq[mapped.Redirect] {
	return base.Mapped(m.redirects.After(redirectKey(after)), func(x *mapped.Redirect) mapped.Redirect { return *x })
}

// HasRedirectTo reports whether a rename or split that is not yet migrated has led to the role or permission of a record.
func (m *Mapping) HasRedirectTo(r mapped.Record) bool {
	return slices.ContainsFunc(m.lasting, func(x *mapped.Redirect) bool {
		return x.IsOfName() && x.To == r.Name && r.NamesRole() == (x.Kind == mapped.RoleRenamed)
	})
}

// IsLatestRedirect reports whether its latest redirect already says all that another does.
func (m *Mapping) IsLatestRedirect(x mapped.Redirect) bool {
	latest, exists := m.redirects.Get(redirectKey(m.LatestRedirect))
	if !exists {
		return false
	}
	x.Number = latest.Number
	x.Extends = x.Extends || latest.Extends
	return x == *latest
}

// RedirectCount returns how many it has, without the announcements.
func (m *Mapping) RedirectCount() (n int) {
	for x := range m.redirects.After("") {
		if !x.IsAnnouncement() {
			n++
		}
	}
	return n
}

func redirectKey(number uint64) string { return string(binary.BigEndian.AppendUint64(nil, number)) }

func bytesOfRedirect(x *mapped.Redirect) int64 {
	return redirectBytes + TextBytes(x.From) + TextBytes(x.To)
}

// BytesOfMapping returns what a mapping counts as in quotas. It may be nil.
func BytesOfMapping(m *Mapping) int64 {
	if m == nil {
		return 0
	}
	return mappingBytes + expressionFactor*int64(len(m.Owned)) + handMadeBytes*int64(len(m.HandMade)) + int64(bytesOf(m.HandMade)) + m.redirectBytes
}

func bytesOf(records []mapped.Record) (bytes int) {
	for _, r := range records {
		bytes += r.Bytes()
	}
	return bytes
}

// WithRecord returns a mapping with another record. The old one may be nil.
func WithRecord(old *Mapping, r MappingRecord) (*Mapping, *Error) {
	name, isNamed := strings.CutPrefix(r.Cursor, MappingCursor+"-")
	invalid := func(why string) *Error { return base.MappingInvalid.With(base.Excerpt(r.Cursor), why) }
	switch {
	case r.Cursor != MappingCursor && (!isNamed || name == ""), CursorRecord{r.Cursor, r.Digest}.Validate(0) != nil:
		return nil, invalid("its name or digest is not short, printable ASCII")
	case !r.Lag.isValid():
		return nil, invalid(fmt.Sprintf("its lag bound must be between %d and %d seconds", MinMaxLagSeconds, MaxMaxLagSeconds))
	case len(r.Report) > MaxMappingReportBytes:
		return nil, invalid(fmt.Sprintf("its report exceeds %d bytes", MaxMappingReportBytes))
	case len(r.HandMade) > MaxHandMade || bytesOf(r.HandMade) > MaxHandMadeBytes:
		return nil, invalid(fmt.Sprintf("it has more than %d hand-made records, or %d bytes of them", MaxHandMade, MaxHandMadeBytes))
	}
	next := new(Mapping)
	if old != nil {
		*next = *old
	}
	if !slices.Equal(next.HandMade, r.HandMade) {
		next.isHandMade = setOf(r.HandMade)
	}
	next.MappingRecord = r
	if old != nil && old.Owned == r.Owned {
		return next, nil
	}
	patterns, err := mapped.Compile(r.Owned)
	if err != nil {
		return nil, invalid("its expression is invalid: " + err.Error())
	}
	next.patterns = patterns
	next.owned, _ = mapped.ParseOwned(r.Owned) // level 33 accepted any expression, but no relay has sent another kind
	return next, nil
}

func setOf(records []mapped.Record) map[mapped.Record]bool {
	set := make(map[mapped.Record]bool, len(records))
	for _, r := range records {
		set[r] = true
	}
	return set
}

// ChangeHandMade returns a mapping's hand-made records without some, and then with those of some others that it lacks.
func ChangeHandMade(all, dropped, added []mapped.Record) []mapped.Record {
	if len(dropped)+len(added) == 0 {
		return all
	}
	isDropped := setOf(dropped)
	next := slices.DeleteFunc(slices.Clone(all), func(r mapped.Record) bool { return isDropped[r] })
	isListed := setOf(next)
	for _, r := range added {
		if !isListed[r] {
			isListed[r] = true
			next = append(next, r)
		}
	}
	if len(next) == 0 { // as a snapshot would load it
		return nil
	}
	return next
}

// WithRedirect returns a mapping with a further redirect, or fails if it has too many. Each part of a large move adds the same one. That
// is stored once if it extends the mapping. Any other needs a new number, because the relay may be about to drop the earlier one.
func WithRedirect(old *Mapping, x mapped.Redirect) (*Mapping, *Error) {
	if x.Extends && old.IsLatestRedirect(x) {
		return old, nil
	}
	if old.redirects.Len() >= MaxRedirects || x.IsLasting() && len(old.lasting) >= MaxLastingRedirects {
		return nil, base.TooManyRedirects.With(old.Title(), base.Excerpt(x.From))
	}
	next := *old
	next.LatestRedirect++
	x.Number = next.LatestRedirect
	next.redirects = old.redirects.Copy()
	next.redirects.Set(redirectKey(x.Number), &x)
	next.redirectBytes += bytesOfRedirect(&x)
	if x.IsLasting() {
		next.setLasting(append(slices.Clip(old.lasting), &x))
	}
	return &next, nil
}

// WithoutRedirects returns a mapping without those of some numbers.
func WithoutRedirects(old *Mapping, numbers []uint64) *Mapping {
	if len(numbers) == 0 {
		return old
	}
	next := *old
	next.redirects = old.redirects.Copy()
	for _, number := range numbers {
		if x, existed := next.redirects.Delete(redirectKey(number)); existed {
			next.redirectBytes -= bytesOfRedirect(x)
		}
	}
	next.setLasting(slices.DeleteFunc(slices.Clone(old.lasting), func(x *mapped.Redirect) bool {
		_, remains := next.redirects.Get(redirectKey(x.Number))
		return !remains
	}))
	return &next
}

func (m *Mapping) setLasting(all []*mapped.Redirect) {
	m.lasting = all
	m.extending = mapped.Redirects{}
	for _, x := range all {
		m.extending.Add(x)
	}
}

// mappings are in the order of their cursors. A project points to them, because projectBytes limits its size.
type mappings struct{ all []*Mapping }

func (p *Project) mappingList() []*Mapping {
	if p.mappings == nil {
		return nil
	}
	return p.mappings.all
}

// HasMappings reports whether a relay has registered one.
func (p *Project) HasMappings() bool { return p.mappings != nil }

// Mappings yields them in the order of their names.
func (p *Project) Mappings() iter.Seq[*Mapping] { return slices.Values(p.mappingList()) }

// Mapping returns the one with a cursor, or nil.
func (p *Project) Mapping(cursor string) *Mapping {
	all := p.mappingList()
	if i := slices.IndexFunc(all, func(m *Mapping) bool { return m.Cursor == cursor }); i >= 0 {
		return all[i]
	}
	return nil
}

// HasRoomForMapping reports whether it has fewer than MaxMappings.
func (d *Draft) HasRoomForMapping() bool { return len(d.mappingList()) < MaxMappings }

// SetMapping replaces the mapping with a cursor, or deletes it if the next one is nil.
func (d *Draft) SetMapping(cursor string, next *Mapping) { d.setMapping(cursor, next) }

func (p *Project) setMapping(cursor string, next *Mapping) {
	p.resourceBytes += BytesOfMapping(next) - BytesOfMapping(p.Mapping(cursor))
	all := slices.DeleteFunc(slices.Clone(p.mappingList()), func(m *Mapping) bool { return m.Cursor == cursor })
	if next != nil {
		all = append(all, next)
	}
	slices.SortFunc(all, func(a, b *Mapping) int { return strings.Compare(a.Cursor, b.Cursor) })
	p.mappings = nil
	if len(all) > 0 {
		p.mappings = &mappings{all}
	}
}

// writeMappings writes each mapping before its redirects.
func writeMappings(w *codec.RecordWriter, p *Project) {
	for m := range p.Mappings() {
		w.Record(codec.RecordMapping, &m.MappingRecord)
		for x := range m.Redirects(0) {
			w.Record(codec.RecordRedirect, &x)
		}
	}
}

func (b *Loader) addMapping(r *MappingRecord) error {
	all := b.project.mappingList()
	isInOrder := len(all) == 0 || all[len(all)-1].Cursor < r.Cursor
	m, err := WithRecord(nil, *r)
	hasRoom := b.level >= base.LevelOfMappings && !b.project.IsBuiltIn() && len(all) < MaxMappings
	isOfLevel := len(r.HandMade) == 0 && r.Lag.IsZero() || b.level >= base.LevelOfWriters
	if err != nil || !hasRoom || !isInOrder || !isOfLevel {
		return fmt.Errorf("invalid or misplaced mapping %q", base.Excerpt(r.Cursor))
	}
	m.redirects = m.redirects.Copy()
	b.project.setMapping(r.Cursor, m)
	return nil
}

// addRedirect adds to the latest mapping, which nobody shares yet.
func (b *Loader) addRedirect(x *mapped.Redirect) error {
	invalid := fmt.Errorf("invalid or misplaced redirect of %q", base.Excerpt(x.From))
	all := b.project.mappingList()
	if len(all) == 0 {
		return invalid
	}
	m := all[len(all)-1]
	key := redirectKey(x.Number)
	isInOrder := x.Number > 0 && x.Number <= m.LatestRedirect && key > m.redirects.KeyAt(m.redirects.Len()-1)
	isFull := m.redirects.Len() == MaxRedirects || x.IsLasting() && len(m.lasting) == MaxLastingRedirects
	if !x.IsValid() || !isInOrder || isFull {
		return invalid
	}
	m.redirects.Load(key, x)
	m.redirectBytes += bytesOfRedirect(x)
	b.project.resourceBytes += bytesOfRedirect(x)
	if x.IsLasting() {
		m.lasting = append(m.lasting, x)
		m.extending.Add(x)
	}
	return nil
}
