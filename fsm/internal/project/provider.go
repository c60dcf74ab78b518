package project

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/index"
)

// providerBytes is the memory of a provider, excluding its strings. It is part of level 16.
const providerBytes = 2500

// A Provider is an identity provider of an organisation. It never changes: each command makes a new one.
type Provider struct {
	ProviderSettings
	Organisation ID
	Fingerprint  uint64 // of the settings, for Person
	directory
}

// NewProvider returns a provider with an empty directory.
func NewProvider(organisation ID, settings ProviderSettings) *Provider {
	return &Provider{ProviderSettings: settings, Organisation: organisation, Fingerprint: fingerprintOf(&settings)}
}

// ProviderUsage returns what a provider, which may be nil, adds to the usage of its organisation.
func ProviderUsage(p *Provider) Usage {
	if p == nil {
		return Usage{}
	}
	texts := TextBytes(p.String()) + TextBytes(p.ClientSecret) + TextBytes(p.CLIClientSecret) + int64(len(p.AllAudiences()))*2*TextBytes(p.Issuer)
	return Usage{Grants: int64(p.memberships.Len()), Bytes: providerBytes + 2*texts + p.bytes + p.deactivated.bytes + p.memberships.Bytes()}
}

// providers are the identity providers of an organisation, by name. Each project has them, too, but a project's draft does not: reads see
// provisioned users and groups, and commands on a project do not.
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

// Of returns the provider whose person or group a principal is, or nil.
func (ps *providers) Of(principal string) *Provider {
	if len(ps.all()) == 0 {
		return nil
	}
	name, rest, _ := strings.Cut(strings.TrimPrefix(principal, base.GroupPrefix), "/")
	if rest == "" {
		return nil
	}
	return ps.Named(name)
}

// Named returns the provider with a name, or nil.
func (ps providers) Named(name string) *Provider {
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
func (o *Organisation) IsOfProvider(principal string) bool { return o.providers.Of(principal) != nil }

// AudienceKey returns the key of an issuer and an audience in the cluster's index of providers.
func AudienceKey(issuer, audience string) string { return "audience\n" + issuer + "\n" + audience }

// ProviderKeys returns the keys of a provider in the cluster's index: one for each audience, and one for its name.
func ProviderKeys(p *Provider) (all []string) {
	for _, audience := range p.AllAudiences() {
		all = append(all, AudienceKey(p.Issuer, audience))
	}
	return append(all, "name\n"+p.Name+"\n"+base.MapKey(p.Organisation))
}

// replaceProvider replaces a provider of an organisation that is not published yet. Either may be nil.
func (o *Organisation) replaceProvider(old, next *Provider) {
	o.providers = slices.DeleteFunc(slices.Clone(o.providers), func(p *Provider) bool { return p == old })
	if next != nil {
		o.providers = append(o.providers, next)
		slices.SortFunc(o.providers, func(a, b *Provider) int { return strings.Compare(a.Name, b.Name) })
	}
	o.usage = SubtractUsage(AddUsage(o.usage, ProviderUsage(next)), ProviderUsage(old))
}

// ReplaceProvider replaces a provider. Either may be nil.
func (o *OrganisationDraft) ReplaceProvider(old, next *Provider) {
	o.Organisation.replaceProvider(old, next)
	o.hasNewProviders = true
}

// shareProviders gives each project the providers that the organisation has now.
func (o *OrganisationDraft) shareProviders() {
	if !o.hasNewProviders {
		return
	}
	shared := o.providers.shared()
	for _, p := range slices.Collect(o.Projects("")) {
		next := *p
		next.providers = shared
		o.projects.Set(p.Name, &next)
	}
}

func (p *Provider) content() Content { return Content{Name: p.Name, Description: p.String()} }

// A PrincipalSet yields those of its principals that are in an index.
type PrincipalSet func(*index.Index) iter.Seq[string]

// PrincipalsOf returns the principals of a provider's users and groups.
func PrincipalsOf(p *Provider) PrincipalSet {
	return func(x *index.Index) iter.Seq[string] {
		return base.Chained(base.WithPrefix(x, p.Person("")), base.WithPrefix(x, p.Group("")))
	}
}

// FirstHolding returns the first project in which one of the principals has a grant, a membership or a display name, and that principal, or
// nil.
func (o *OrganisationDraft) FirstHolding(these PrincipalSet) (*Project, string) {
	for p := range o.Current() {
		for principal := range base.Chained(these(&p.grants), base.Chained(these(p.memberships()), these(p.names()))) {
			return p, principal
		}
	}
	return nil, ""
}

// FirstUsing is FirstHolding for the principals of a provider, and also searches the groups of each project.
func (o *OrganisationDraft) FirstUsing(provider *Provider) (*Project, string) {
	prefix := provider.Group("")
	for p := range o.Current() {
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
	return o.FirstHolding(PrincipalsOf(provider))
}

// MayMerge fails if a principal would have too many admin grants after receiving those of another. from may be empty.
func (o *OrganisationDraft) MayMerge(from, to string) *Error {
	if from == "" {
		return nil
	}
	p := o.current(base.Must(o.Project(base.BuiltInProject)))
	moving, room := base.Take(base.KeysOf(p.grants.Held(from, "")), base.MaxBuiltInGrants)
	if there, _ := base.Take(base.KeysOf(p.grants.Held(to, "")), base.MaxBuiltInGrants); len(moving) > 0 && len(there) > room {
		return base.TooManyGrants.With(base.Excerpt(to), base.MaxBuiltInGrants, base.BuiltInProject)
	}
	return nil
}
