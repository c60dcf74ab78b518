package fsm

import (
	"cmp"
	"iter"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// FindProvider returns the provider of an organisation that has a name, or whose person or group a principal is.
func (s *State) FindProvider(organisation ID, nameOrPrincipal string) (*Provider, bool) {
	o, ok := s.Organisation(organisation)
	if !ok {
		return nil, false
	}
	p := cmp.Or(project.ProviderOf(o, nameOrPrincipal), project.ProvidersOf(o).Named(nameOrPrincipal))
	return p, p != nil
}

// A providerName is what the state keeps to find a provider before its organisation is known.
type providerName struct {
	organisation ID
	name         string
}

// ProviderOf returns the provider that takes the tokens of an issuer for an audience.
func (s *State) ProviderOf(issuer, audience string) (*Provider, bool) {
	found, ok := s.providers.Get(project.AudienceKey(issuer, audience))
	if !ok {
		return nil, false
	}
	return s.FindProvider(found.organisation, found.name)
}

// ProvidersNamed yields the providers of all organisations that have a name, or all if it is empty.
func (s *State) ProvidersNamed(name string) iter.Seq[*Provider] {
	return func(yield func(*Provider) bool) { // authentication calls this, and the generic iterators would allocate
		for found := range s.providers.From("name\n" + name) { // which are the last keys
			if name != "" && found.name != name || !yield(base.Must(s.FindProvider(found.organisation, found.name))) {
				return
			}
		}
	}
}

// reindex replaces how a provider is found. Either may be nil.
func (s *State) reindex(old, next *Provider) {
	s.providers = s.providers.Copy()
	if old != nil {
		for _, key := range project.ProviderKeys(old) {
			s.providers.Delete(key)
		}
	}
	if next != nil {
		for _, key := range project.ProviderKeys(next) {
			s.providers.Set(key, providerName{next.Organisation, next.Name})
		}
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

func (c *PutProvider) within() Scope { return Scope{Organisation: c.Organisation} }

func (c *DeleteProvider) within() Scope { return Scope{Organisation: c.Organisation} }

// owned returns the draft of an organisation whose providers the caller may change. Who names an issuer can be anybody.
func (b *batch) owned(organisation ID) (*project.OrganisationDraft, *Error) {
	o, err := b.organisationDraft(organisation)
	return o, base.FirstOf(err, b.requireLevel(base.LevelOfPeople), b.requireAll(ManagementURI(organisation), project.Ownership))
}

func (c *PutProvider) apply(b *batch) Result {
	o, err := b.owned(c.Organisation)
	// A provider does not expire, and whoever sets it up can be any of its owners.
	if err := base.FirstOf(err, project.ValidateSettings(&c.Settings), b.mayGiveUntil(ManagementURI(c.Organisation), project.Ownership)); err != nil {
		return failed(err)
	}
	old, next := project.ProvidersOf(&o.Organisation).Named(c.Settings.Name), NewProvider(o.ID, c.Settings)
	if old != nil {
		if project.KeepDirectory(next, old); c.KeepSecret && next.Issuer == old.Issuer && next.ClientID == old.ClientID {
			next.ClientSecret = old.ClientSecret
		}
	}
	growth := project.SubtractUsage(project.ProviderUsage(next), project.ProviderUsage(old))
	if err := base.FirstOf(b.mayReplace(o, old, next, c.SamePeople), b.checkQuotas(o, growth)); err != nil {
		return failed(err)
	}
	change := providerChange(&o.Organisation, Created, TypeProvider, project.ContentOf(next))
	if change.Escalation = true; old != nil {
		change.Action, change.Before = Updated, project.ContentOf(old)
	}
	if change.Content != change.Before || next.ClientSecret != old.ClientSecret || next.CLIClientSecret != old.CLIClientSecret {
		b.changed(change)
	}
	o.ReplaceProvider(old, next)
	b.state.reindex(old, next)
	return Result{}
}

// providerChange returns a change that counts in all projects.
func providerChange(o *Organisation, action Action, kind RecordType, content Content) Change {
	return Change{Action: action, Type: kind, Scope: Scope{Organisation: o.ID, Project: base.Must(o.Project(BuiltInProject)).ID}, Content: content}
}

// mayReplace fails if a provider cannot have these settings. The old one may be nil.
func (b *batch) mayReplace(o *project.OrganisationDraft, old, next *Provider, samePeople bool) *Error {
	if old == nil {
		if len(project.ProvidersOf(&o.Organisation)) == MaxProviders {
			return base.TooManyProviders.With(MaxProviders)
		}
		old, samePeople = &Provider{}, false
	}
	for _, audience := range next.AllAudiences() {
		if other, ok := b.state.providers.Get(project.AudienceKey(next.Issuer, audience)); ok && other != (providerName{o.ID, next.Name}) {
			return base.IssuerTaken.With(next.Issuer, audience)
		}
	}
	// What was granted to somebody else must not go to whoever has that name at the issuer.
	if !samePeople && (next.Issuer != old.Issuer || next.SubjectClaim != old.SubjectClaim) {
		if p, principal := o.FirstUsing(next); p != nil && old.Name == "" {
			return base.NameInUse.With(next.Name, principal, p.Name)
		} else if p != nil {
			return base.OtherPeople.With(next.Name, principal, p.Name)
		}
	}
	users, groups := old.Count(false), old.Count(true)
	if users+groups > 0 && next.SCIMKey == (ID{}) ||
		users > 0 && next.UsersByExternalID != old.UsersByExternalID || groups > 0 && next.GroupsByExternalID != old.GroupsByExternalID {
		return base.ProviderHasPushed.With(next.Name, users, groups)
	}
	if next.SCIMKey != old.SCIMKey && next.SCIMKey != (ID{}) {
		key, ok := b.validKey(next.SCIMKey)
		if _, isTaken := o.PushingProvider(next.SCIMKey); isTaken || !ok || key.Organisation != o.ID || key.Project != BuiltInProject || key.Backup {
			return base.ScimKeyWrong.With(next.SCIMKey)
		}
	}
	return nil
}

func (c *DeleteProvider) apply(b *batch) Result {
	o, err := b.owned(c.Organisation)
	if err != nil {
		return failed(err)
	}
	old := project.ProvidersOf(&o.Organisation).Named(c.Name)
	if old == nil {
		return Result{}
	}
	if b.cascade(o, project.PrincipalsOf(old), "") {
		return Result{More: true}
	}
	b.changed(providerChange(&o.Organisation, Deleted, TypeProvider, project.ContentOf(old)))
	o.ReplaceProvider(old, nil)
	b.state.reindex(old, nil)
	return Result{}
}
