package fsm

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
)

// levelOfPeople is the level from which on organisations have identity providers, and people can call.
const levelOfPeople = 16

// providerBytes is what a provider takes, beside its texts. It is a part of level 16.
const providerBytes = 2500

// A Provider is an identity provider of an organisation. It never changes: each command makes a new one.
type Provider struct {
	ProviderSettings
	Organisation ID
	Fingerprint  uint64 // of the settings, for Person
	directory
}

// NewProvider returns one that has provisioned nothing.
func NewProvider(organisation ID, settings ProviderSettings) *Provider {
	return &Provider{ProviderSettings: settings, Organisation: organisation, Fingerprint: settings.fingerprint()}
}

// usage returns what a provider adds to that of its organisation. It may be nil.
func (p *Provider) usage() Usage {
	if p == nil {
		return Usage{}
	}
	texts := textBytes(p.String()) + textBytes(p.ClientSecret) + textBytes(p.CLIClientSecret) + int64(len(p.AllAudiences()))*2*textBytes(p.Issuer)
	return Usage{Grants: int64(p.memberships.Len()), Bytes: providerBytes + 2*texts + p.bytes + p.deactivated.bytes + p.memberships.Bytes()}
}

// providers are those of an organisation, by name. Each of its projects has them, too, but not its draft: reads see what providers have
// provisioned, and commands about a project do not.
type providers []*Provider

// shared returns what a project keeps: a pointer, because the size of a project is fixed by projectBytes.
func (ps providers) shared() *providers {
	if len(ps) == 0 {
		return nil
	}
	return new(ps)
}

// all returns the list, which may be nil.
func (ps *providers) all() providers {
	if ps == nil {
		return nil
	}
	return *ps
}

// of returns the provider whose person or group a principal is, or nil.
func (ps *providers) of(principal string) *Provider {
	if len(ps.all()) == 0 {
		return nil
	}
	name, rest, _ := strings.Cut(strings.TrimPrefix(principal, GroupPrefix), "/")
	if rest == "" {
		return nil
	}
	return ps.named(name)
}

func (ps providers) named(name string) *Provider {
	for _, p := range ps {
		if p.Name == name {
			return p
		}
	}
	return nil
}

// Providers returns the organisation's identity providers, by name. Do not change the list.
func (o *Organisation) Providers() []*Provider { return o.providers }

// PushingProvider returns the provider that provisions with a key.
func (o *Organisation) PushingProvider(key ID) (*Provider, bool) {
	i := slices.IndexFunc(o.providers, func(p *Provider) bool { return p.SCIMKey == key && key != ID{} })
	if i < 0 {
		return nil, false
	}
	return o.providers[i], true
}

// IsOfProvider reports whether a principal is a person or a group of one of the organisation's providers.
func (o *Organisation) IsOfProvider(principal string) bool { return o.providers.of(principal) != nil }

// FindProvider returns the provider of an organisation that has a name, or whose person or group a principal is.
func (s *State) FindProvider(organisation ID, nameOrPrincipal string) (*Provider, bool) {
	o, ok := s.Organisation(organisation)
	if !ok {
		return nil, false
	}
	p := cmp.Or(o.providers.of(nameOrPrincipal), o.providers.named(nameOrPrincipal))
	return p, p != nil
}

// A providerName is what the state keeps to find a provider before its organisation is known.
type providerName struct {
	organisation ID
	name         string
}

func audienceKey(issuer, audience string) string { return "audience\n" + issuer + "\n" + audience }

func (p *Provider) keys() (all []string) {
	for _, audience := range p.AllAudiences() {
		all = append(all, audienceKey(p.Issuer, audience))
	}
	return append(all, "name\n"+p.Name+"\n"+p.Organisation.mapKey())
}

// ProviderOf returns the provider that takes the tokens of an issuer for an audience.
func (s *State) ProviderOf(issuer, audience string) (*Provider, bool) {
	found, ok := s.providers.get(audienceKey(issuer, audience))
	if !ok {
		return nil, false
	}
	return s.FindProvider(found.organisation, found.name)
}

// ProvidersNamed yields the providers of all organisations that have a name, or all if it is empty.
func (s *State) ProvidersNamed(name string) iter.Seq[*Provider] {
	return func(yield func(*Provider) bool) {
		for found := range s.providers.from("name\n" + name) { // which are the last keys
			if name != "" && found.name != name || !yield(must(s.FindProvider(found.organisation, found.name))) {
				return
			}
		}
	}
}

// reindex replaces how a provider is found. Either may be nil.
func (s *State) reindex(old, next *Provider) {
	s.providers = s.providers.copy()
	if old != nil {
		for _, key := range old.keys() {
			s.providers.tree.Delete(key)
		}
	}
	if next != nil {
		for _, key := range next.keys() {
			s.providers.tree.Set(key, providerName{next.Organisation, next.Name})
		}
	}
}

// replaceProvider replaces a provider of an organisation that is not published yet. Either may be nil.
func (o *Organisation) replaceProvider(old, next *Provider) {
	o.providers = slices.DeleteFunc(slices.Clone(o.providers), func(p *Provider) bool { return p == old })
	if next != nil {
		o.providers = append(o.providers, next)
		slices.SortFunc(o.providers, func(a, b *Provider) int { return strings.Compare(a.Name, b.Name) })
	}
	o.usage = o.usage.plus(next.usage()).minus(old.usage())
}

func (o *organisationDraft) replaceProvider(old, next *Provider) {
	o.Organisation.replaceProvider(old, next)
	o.hasNewProviders = true
}

// shareProviders gives each project the providers that the organisation has now.
func (o *organisationDraft) shareProviders() {
	if !o.hasNewProviders {
		return
	}
	shared := o.providers.shared()
	for _, p := range slices.Collect(o.Projects("")) {
		next := *p
		next.providers = shared
		o.projects.tree.Set(p.Name, &next)
	}
}

// PutProvider adds a provider, or replaces its settings.
type PutProvider struct {
	Organisation ID               `msgpack:"organisation"`
	Settings     ProviderSettings `msgpack:"settings"`
	// KeepSecret leaves the client's secret as it is, unless the issuer or the client changes.
	KeepSecret bool `msgpack:"keep_secret"`
	// SamePeople says that another issuer or subject claim names the same people.
	SamePeople bool `msgpack:"same_people"`
}

// DeleteProvider deletes a provider, once all that its people and groups have is gone. Until then, it removes some of that.
type DeleteProvider struct {
	Organisation ID     `msgpack:"organisation"`
	Name         string `msgpack:"name"`
}

func (c *PutProvider) within() Scope    { return Scope{Organisation: c.Organisation} }
func (c *DeleteProvider) within() Scope { return Scope{Organisation: c.Organisation} }

// owned returns the draft of an organisation whose providers the caller may change. Who names an issuer can be anybody.
func (b *batch) owned(organisation ID) (*organisationDraft, *Error) {
	o, err := b.organisationDraft(organisation)
	return o, firstOf(err, b.requireLevel(levelOfPeople), b.requireAll(ManagementURI(organisation), ownership))
}

func (c *PutProvider) apply(b *batch) Result {
	o, err := b.owned(c.Organisation)
	// A provider does not expire, and whoever sets it up can be any of its owners.
	if err := firstOf(err, c.Settings.validate(), b.mayGiveUntil(ManagementURI(c.Organisation), ownership)); err != nil {
		return failed(err)
	}
	old, next := o.providers.named(c.Settings.Name), NewProvider(o.ID, c.Settings)
	if old != nil {
		if keepDirectory(next, old); c.KeepSecret && next.Issuer == old.Issuer && next.ClientID == old.ClientID {
			next.ClientSecret = old.ClientSecret
		}
	}
	if err := firstOf(b.mayReplace(o, old, next, c.SamePeople), b.checkQuotas(o, next.usage().minus(old.usage()))); err != nil {
		return failed(err)
	}
	change := providerChange(&o.Organisation, Created, TypeProvider, next.content())
	if change.Escalation = true; old != nil {
		change.Action, change.Before = Updated, old.content()
	}
	if change.Content != change.Before || next.ClientSecret != old.ClientSecret || next.CLIClientSecret != old.CLIClientSecret {
		b.changed(change)
	}
	o.replaceProvider(old, next)
	b.state.reindex(old, next)
	return Result{}
}

func (p *Provider) content() Content { return Content{Name: p.Name, Description: p.String()} }

// providerChange returns a change that counts in all projects.
func providerChange(o *Organisation, action Action, kind RecordType, content Content) Change {
	return Change{Action: action, Type: kind, Scope: Scope{o.ID, must(o.Project(BuiltInProject)).ID}, Content: content}
}

// mayReplace fails if a provider cannot have these settings. The old one may be nil.
func (b *batch) mayReplace(o *organisationDraft, old, next *Provider, samePeople bool) *Error {
	if old == nil {
		if len(o.providers) == MaxProviders {
			return tooManyProviders.with(MaxProviders)
		}
		old, samePeople = &Provider{}, false
	}
	for _, audience := range next.AllAudiences() {
		if other, ok := b.state.providers.get(audienceKey(next.Issuer, audience)); ok && other != (providerName{o.ID, next.Name}) {
			return issuerTaken.with(next.Issuer, audience)
		}
	}
	// What was granted to somebody else must not go to whoever has that name at the issuer.
	if !samePeople && (next.Issuer != old.Issuer || next.SubjectClaim != old.SubjectClaim) {
		if p, principal := o.firstUsing(next); p != nil && old.Name == "" {
			return nameInUse.with(next.Name, principal, p.Name)
		} else if p != nil {
			return otherPeople.with(next.Name, principal, p.Name)
		}
	}
	users, groups := old.Count(false), old.Count(true)
	if users+groups > 0 && next.SCIMKey == (ID{}) ||
		users > 0 && next.UsersByExternalID != old.UsersByExternalID || groups > 0 && next.GroupsByExternalID != old.GroupsByExternalID {
		return providerHasPushed.with(next.Name, users, groups)
	}
	if next.SCIMKey != old.SCIMKey && next.SCIMKey != (ID{}) {
		key, ok := b.validKey(next.SCIMKey)
		if _, isTaken := o.PushingProvider(next.SCIMKey); isTaken || !ok || key.Organisation != o.ID || key.Project != BuiltInProject {
			return scimKeyWrong.with(next.SCIMKey)
		}
	}
	return nil
}

// firstUsing is firstHolding for the names of a provider, and also looks at the groups that projects have.
func (o *organisationDraft) firstUsing(provider *Provider) (*Project, string) {
	prefix := provider.Group("")
	for p := range o.current() {
		for g := range p.Groups(prefix) {
			if strings.HasPrefix(g.Name, prefix) {
				return p, g.Name
			}
			break
		}
		for name := range p.deletedGroups() {
			if strings.HasPrefix(name, prefix) {
				return p, name
			}
		}
	}
	return o.firstHolding(provider.names())
}

// names are the principals of the provider's people and groups.
func (p *Provider) names() names {
	return func(x *index.Index) iter.Seq[string] {
		return func(yield func(string) bool) {
			for _, prefix := range [...]string{p.Person(""), p.Group("")} {
				for principal := range withPrefix(x, prefix) {
					if !yield(principal) {
						return
					}
				}
			}
		}
	}
}

func (c *DeleteProvider) apply(b *batch) Result {
	o, err := b.owned(c.Organisation)
	if err != nil {
		return failed(err)
	}
	old := o.providers.named(c.Name)
	if old == nil {
		return Result{}
	}
	if b.cascade(o, old.names(), "") {
		return Result{More: true}
	}
	b.changed(providerChange(&o.Organisation, Deleted, TypeProvider, old.content()))
	o.replaceProvider(old, nil)
	b.state.reindex(old, nil)
	return Result{}
}
