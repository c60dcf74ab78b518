package project

import (
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// These limits and sizes are part of level 16, so they never change.
const (
	MaxPushedUsers     = 100_000 // per provider; its groups are limited by MaxGroups
	MaxPushedMembers   = 10_000  // that one command adds and removes
	MaxAttributesBytes = 8 << 10
	provisionedBytes   = 650 // the memory of a user or group, excluding its strings
)

// Pushed is a user or a group that a provider has provisioned. The API calls it an entry.
type Pushed struct {
	ID      ID   `msgpack:"id"`
	IsGroup bool `msgpack:"is_group"`
	PushedFields
	Created int64 `msgpack:"created"` // Unix milliseconds, like the next one
	Updated int64 `msgpack:"updated"`
	Version int64 `msgpack:"version"` // grows with each change of its fields
	// Becoming has the new fields during a rename, while the grants move to the new name.
	Becoming *PushedFields `msgpack:"becoming,omitempty"`
}

// PushedFields are the fields of a user or group that its provider sets.
type PushedFields struct {
	Name        string `msgpack:"name"`
	ExternalID  string `msgpack:"external_id"`
	Deactivated bool   `msgpack:"deactivated"`
	Attributes  string `msgpack:"attributes"` // opaque: only the provider reads them
}

func (e *Pushed) bytes() int64 {
	return e.PushedFields.bytes() + e.Becoming.bytes()
}

// bytes returns the memory of the fields, including their map entries. f may be nil.
func (f *PushedFields) bytes() int64 {
	if f == nil {
		return 0
	}
	return provisionedBytes + 3*TextBytes(f.Name) + 2*TextBytes(f.ExternalID) + TextBytes(f.Attributes)
}

// A directory is what a provider has provisioned.
type directory struct {
	users, groups directoryMaps
	deactivated   stops
	memberships   index.Index // as in groups
	bytes         int64       // of the users and groups
	renaming      *Pushed     // the one that has Becoming, or nil
}

type directoryMaps struct{ byID, byName, byExternalID base.OrderedMap[*Pushed] }

func (d *directory) of(isGroup bool) *directoryMaps {
	if isGroup {
		return &d.groups
	}
	return &d.users
}

// foldASCII converts A to Z to lower case. It leaves other letters, because the Unicode tables change with the toolchain.
func foldASCII(name string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			r += 'a' - 'A'
		}
		return r
	}, name)
}

// Count returns how many users or groups there are.
func (d *directory) Count(isGroup bool) int { return d.of(isGroup).byID.Len() }

// Pushed yields the users or groups in order of ID, skipping the first ones.
func (d *directory) Pushed(isGroup bool, skip int) iter.Seq[*Pushed] {
	if skip >= d.Count(isGroup) {
		return none
	}
	byID := d.of(isGroup).byID
	first := byID.KeyAt(skip)
	return byID.From(first)
}

// entries yields all users, and then all groups, in order of ID.
func (d *directory) entries() iter.Seq[*Pushed] {
	return base.Chained(d.Pushed(false, 0), d.Pushed(true, 0))
}

// PushedWithID returns the user or group with an ID.
func (d *directory) PushedWithID(isGroup bool, id ID) (*Pushed, bool) {
	return d.of(isGroup).byID.Get(base.MapKey(id))
}

// PushedNamed returns the user or group with a name, ignoring ASCII case.
func (d *directory) PushedNamed(isGroup bool, name string) (*Pushed, bool) {
	return d.of(isGroup).byName.Get(foldASCII(name))
}

// PushedWithExternalID returns the user or group with an external ID.
func (d *directory) PushedWithExternalID(isGroup bool, id string) (*Pushed, bool) {
	return d.of(isGroup).byExternalID.Get(id)
}

func (p *Provider) isByExternalID(isGroup bool) bool {
	return isGroup && p.GroupsByExternalID || !isGroup && p.UsersByExternalID
}

// Principal returns the name that a user or group has in grants.
func (p *Provider) Principal(e *Pushed) string {
	name := e.Name
	if p.isByExternalID(e.IsGroup) {
		name = e.ExternalID
	}
	if e.IsGroup {
		return p.Group(name)
	}
	return p.Person(name)
}

// PushedAs returns the user or group for one of the provider's principals. Its own principal may differ in ASCII case.
func (p *Provider) PushedAs(principal string) (*Pushed, bool) {
	_, name, _ := strings.Cut(principal, "/")
	if isGroup := IsGroup(principal); !p.isByExternalID(isGroup) {
		return p.PushedNamed(isGroup, name)
	}
	return p.PushedWithExternalID(IsGroup(principal), name)
}

// Related yields the principals of a group's members, or of a user's groups, in order, starting after the given one.
func (p *Provider) Related(principal, after string) iter.Seq[string] {
	if IsGroup(principal) {
		return p.memberships.On(principal, after)
	}
	return base.KeysOf(p.memberships.Held(principal, after))
}

// ValidatePushed fails if a user or group is invalid, or conflicts with another one of the provider.
func ValidatePushed(p *Provider, e *Pushed, level uint32) *Error {
	if err := base.ValidateText("name", e.Name, level); err != nil {
		return err
	}
	if e.ExternalID != "" || p.isByExternalID(e.IsGroup) {
		if err := base.ValidateText("external id", e.ExternalID, level); err != nil {
			return err
		}
	}
	if len(e.Attributes) > MaxAttributesBytes || !utf8.ValidString(e.Attributes) {
		return base.AttributesWrong.With(len(e.Attributes), MaxAttributesBytes)
	}
	if e.IsGroup && e.Deactivated {
		return base.GroupNotDeactivated.With(e.Name)
	}
	if other, ok := p.PushedNamed(e.IsGroup, e.Name); ok && other.ID != e.ID {
		return base.PushedExists.With(other.ID, e.Name)
	}
	if other, ok := p.PushedWithExternalID(e.IsGroup, e.ExternalID); ok && other.ID != e.ID {
		return base.PushedExists.With(other.ID, e.ExternalID)
	}
	return base.ValidatePrincipal(p.Principal(e), level)
}

// ReplacePushed replaces a user or group of a provider that is not published yet, without its memberships. Either may be nil.
func ReplacePushed(p *Provider, old, next *Pushed) {
	if old != nil {
		m := p.edit(old.IsGroup)
		m.byID.Delete(base.MapKey(old.ID))
		m.byName.Delete(foldASCII(old.Name))
		m.byExternalID.Delete(old.ExternalID)
		if p.bytes -= old.bytes(); old.Becoming != nil {
			p.renaming = nil
		}
	}
	if next != nil {
		m := p.edit(next.IsGroup)
		m.byID.Set(base.MapKey(next.ID), next)
		m.byName.Set(foldASCII(next.Name), next)
		if next.ExternalID != "" {
			m.byExternalID.Set(next.ExternalID, next)
		}
		if p.bytes += next.bytes(); next.Becoming != nil {
			p.renaming = next
		}
	}
	if old != nil && old.Deactivated {
		p.deactivated = p.deactivated.with(p.Principal(old), false)
	}
	if next != nil && next.Deactivated {
		p.deactivated = p.deactivated.with(p.Principal(next), true)
	}
}

func (d *directory) edit(isGroup bool) *directoryMaps {
	m := d.of(isGroup)
	*m = directoryMaps{m.byID.Copy(), m.byName.Copy(), m.byExternalID.Copy()}
	return m
}

// MovePushedMemberships gives the memberships of a user or group to another principal, or removes them if that is empty.
func MovePushedMemberships(p *Provider, from, to string) {
	next := p.memberships.Build()
	for other := range p.Related(from, "") {
		old, moved := [2]string{from, other}, [2]string{to, other}
		if IsGroup(from) {
			old, moved = [2]string{other, from}, [2]string{other, to}
		}
		if next.Delete(old[0], old[1]); to != "" {
			next.Put(moved[0], moved[1], "")
		}
	}
	p.memberships = next.Index()
}

// IsProvisioned reports whether a principal is a user or a group of an identity provider.
func (p *Project) IsProvisioned(principal string) bool { return p.providers.Of(principal) != nil }

// directoryOf returns the memberships of the provider whose person or group a principal is, or nil.
func (p *Project) directoryOf(principal string) *index.Index {
	if provider := p.providers.Of(principal); provider != nil {
		return &provider.memberships
	}
	return nil
}

// HasDeactivated reports whether a principal is a user whom a provider has deactivated, however an application spells the name. That
// includes the name to which the user's grants are moving.
func (ps *providers) HasDeactivated(principal string) bool {
	provider := ps.Of(principal)
	if provider == nil || provider.deactivated.IsEmpty() {
		return false
	}
	if r := provider.renaming; r != nil && r.Deactivated && provider.Principal(&Pushed{PushedFields: *r.Becoming}) == principal {
		return true
	}
	user, ok := provider.PushedAs(principal)
	return ok && user.Deactivated
}

// RequireSpelling fails if a provider has provisioned a principal in a different case. Grants to this spelling would apply to nobody.
func RequireSpelling(o *Organisation, principal string) *Error {
	if provider := o.providers.Of(principal); provider != nil {
		if e, ok := provider.PushedAs(principal); ok && provider.Principal(e) != principal {
			return base.SpelledOtherwise.With(principal, provider.Principal(e))
		}
	}
	return nil
}

// KeepDirectory gives a new version of a provider the users and groups of the old one.
func KeepDirectory(next, old *Provider) { next.directory = old.directory }

// WithDeactivationsOf returns a copy of a provider, which may be nil, that also has the deactivations of another version of it.
func WithDeactivationsOf(to, from *Provider) *Provider {
	if to == nil || from.deactivated.IsEmpty() {
		return to
	}
	next := *to
	for principal := range from.deactivated.From("") {
		for _, old := range MatchUser(&next, base.Must(from.PushedAs(principal))) {
			user := *old
			if user.Deactivated = true; old.Becoming != nil {
				user.Becoming = new(*old.Becoming)
				user.Becoming.Deactivated = true
			}
			if !old.Deactivated {
				user.Version++
			}
			ReplacePushed(&next, old, &user)
		}
	}
	return &next
}

// ChangePushedMembers removes and then adds members of a provisioned group, and returns the actual changes. The provider must not be
// published yet.
func ChangePushedMembers(p *Provider, group string, join, leave []ID) (joined, left []string, err *Error) {
	next := p.memberships.Build()
	for i, id := range slices.Concat(leave, join) {
		user, ok := p.PushedWithID(false, id)
		if !ok {
			continue
		}
		member := p.Principal(user)
		switch _, isIn := next.Get(member, group); {
		case isIn && i < len(leave):
			next.Delete(member, group)
			left = append(left, member)
		case !isIn && i >= len(leave):
			if _, room := base.Take(p.Related(member, ""), base.MaxMemberships); room == 0 && !slices.Contains(left, member) {
				return nil, nil, base.TooManyMemberships.With(member, base.MaxMemberships)
			}
			next.Put(member, group, "")
			joined = append(joined, member)
		}
	}
	p.memberships = next.Index()
	return joined, left, nil
}

// GivesEscalation reports whether a principal has an admin permission or a sensitive permission, or too many grants to tell.
func (o *OrganisationDraft) GivesEscalation(principal string) bool {
	inspected := 0
	for p := range o.Current() {
		if !p.IsBuiltIn() && len(p.sensitive) == 0 {
			continue
		}
		for _, value := range p.grants.Held(principal, "") {
			numbers := packed.Set(value).Numbers()
			if inspected += 1 + len(numbers); inspected > base.MaxInspected || ViewOf(p).Escalates(numbers) {
				return true
			}
		}
	}
	return false
}

// MatchUser returns the provider's counterparts of a user of another state: the same user, whatever its name is, and whoever has its
// external ID or its name.
func MatchUser(p *Provider, user *Pushed) (same []*Pushed) {
	add := func(e *Pushed, ok bool) {
		if ok && !slices.Contains(same, e) {
			same = append(same, e)
		}
	}
	add(p.PushedWithID(false, user.ID))
	add(p.PushedWithExternalID(false, user.ExternalID))
	if len(same) == 0 {
		add(p.PushedNamed(false, user.Name))
	}
	return same
}
