package project

import (
	"fmt"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/membership"
	"github.com/remit-io/remit/index"
)

// In a snapshot, the providers follow their organisation. Each is followed by its users and groups, and then by their memberships.

func writeProvider(w *codec.RecordWriter, p *Provider) {
	w.Record(codec.RecordProvider, &p.ProviderSettings)
	for e := range p.entries() {
		w.Record(codec.RecordProvisioned, e)
	}
	for m := range p.memberships.Grants(index.Grant{}) {
		w.Record(codec.RecordProvisionedMembership, &MembershipRecord{Member: m.Principal, Group: m.Pattern})
	}
}

func (b *Loader) addProvider(settings *ProviderSettings) error {
	b.finishProvider()
	if b.level < base.LevelOfPeople || b.organisation == nil || b.project != nil || len(b.organisation.providers) == MaxProviders {
		return fmt.Errorf("provider %q is misplaced, or the level does not support providers", base.Excerpt(settings.Name))
	}
	if err := ValidateSettings(settings); err != nil {
		return err
	}
	b.provider, b.memberships = NewProvider(b.organisation.ID, *settings), new(membership.Loader)
	for _, key := range ProviderKeys(b.provider) {
		if b.providerKeys[key] {
			return fmt.Errorf("provider %q has the same name or audience as another provider", settings.Name)
		}
	}
	return nil
}

func (b *Loader) addProvisioned(e *Pushed) error {
	if b.provider == nil || b.provider.SCIMKey == (ID{}) {
		return fmt.Errorf("%q does not follow a provider that uses SCIM", base.Excerpt(e.Name))
	}
	if _, ok := b.provider.PushedWithID(e.IsGroup, e.ID); ok {
		return fmt.Errorf("%q has a duplicate ID", base.Excerpt(e.Name))
	}
	if err := ValidatePushed(b.provider, e, b.level); err != nil {
		return err
	}
	if e.Becoming != nil && b.provider.renaming != nil {
		return fmt.Errorf("%q is renamed together with another entry", base.Excerpt(e.Name))
	}
	ReplacePushed(b.provider, nil, e)
	return nil
}

func (b *Loader) addProvisionedMembership(r *MembershipRecord) error {
	isProvisioned := func(principal string) bool {
		e, ok := b.provider.PushedAs(principal)
		return ok && b.provider.Principal(e) == principal
	}
	if b.provider == nil || IsGroup(r.Member) || !IsGroup(r.Group) || !isProvisioned(r.Member) || !isProvisioned(r.Group) || r.Until != 0 {
		return fmt.Errorf("invalid or misplaced membership of %q in %q", base.Excerpt(r.Member), base.Excerpt(r.Group))
	}
	return b.loadMembership(r)
}

func (b *Loader) finishProvider() {
	if p := b.provider; p != nil {
		p.memberships, b.provider = b.memberships.Index(), nil
		b.organisation.replaceProvider(nil, p)
		for _, key := range ProviderKeys(p) {
			b.providerKeys[key] = true
		}
	}
}
