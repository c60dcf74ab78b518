package fsm

import (
	"fmt"

	"github.com/remit-io/remit/index"
)

// In a snapshot, the providers follow their organisation. Each has its users and groups behind it, and then their memberships.

func (w *snapshotWriter) provider(p *Provider) {
	w.record(recordProvider, &p.ProviderSettings)
	for _, isGroup := range [...]bool{false, true} {
		for e := range p.Pushed(isGroup, 0) {
			w.record(recordProvisioned, e)
		}
	}
	for m := range p.memberships.Grants(index.Grant{}) {
		w.record(recordProvisionedMembership, &membershipRecord{Member: m.Principal, Group: m.Pattern})
	}
}

func (b *loader) addProvider(settings *ProviderSettings) error {
	b.finishProvider()
	if b.level < levelOfPeople || b.organisation == nil || b.project != nil || len(b.organisation.providers) == MaxProviders {
		return fmt.Errorf("provider %q is misplaced, or the level does not support providers", excerpt(settings.Name))
	}
	if err := settings.validate(); err != nil {
		return err
	}
	b.provider, b.memberships = NewProvider(b.organisation.ID, *settings), new(index.Loader)
	for _, key := range b.provider.keys() {
		if b.providerKeys[key] {
			return fmt.Errorf("provider %q has the same name or audience as another provider", settings.Name)
		}
	}
	return nil
}

func (b *loader) addProvisioned(e *Pushed) error {
	if b.provider == nil || b.provider.SCIMKey == (ID{}) {
		return fmt.Errorf("%q does not follow a provider that uses SCIM", excerpt(e.Name))
	}
	if _, ok := b.provider.PushedWithID(e.IsGroup, e.ID); ok {
		return fmt.Errorf("%q has a duplicate ID", excerpt(e.Name))
	}
	if err := b.provider.validateEntry(e, b.level); err != nil {
		return err
	}
	if e.Becoming != nil && b.provider.renaming != nil {
		return fmt.Errorf("%q is renamed together with another entry", excerpt(e.Name))
	}
	b.provider.replace(nil, e)
	return nil
}

func (b *loader) addProvisionedMembership(r *membershipRecord) error {
	isProvisioned := func(principal string) bool {
		e, ok := b.provider.PushedAs(principal)
		return ok && b.provider.Principal(e) == principal
	}
	if b.provider == nil || IsGroup(r.Member) || !IsGroup(r.Group) || !isProvisioned(r.Member) || !isProvisioned(r.Group) || r.Until != 0 {
		return fmt.Errorf("invalid or misplaced membership of %q in %q", excerpt(r.Member), excerpt(r.Group))
	}
	return b.loadMembership(r)
}

func (b *loader) finishProvider() {
	if p := b.provider; p != nil {
		p.memberships, b.provider = b.memberships.Index(), nil
		b.organisation.replaceProvider(nil, p)
		for _, key := range p.keys() {
			b.providerKeys[key] = true
		}
	}
}

func (d digest) provider(p *Provider) {
	d.add("provider", []byte(p.Name), []byte(p.String()), []byte(p.ClientSecret), []byte(p.CLIClientSecret))
	for _, isGroup := range [...]bool{false, true} {
		for e := range p.Pushed(isGroup, 0) {
			d.add("pushed", e.ID[:], []byte(p.Principal(e)), []byte(e.Name), []byte(e.ExternalID), []byte(e.Attributes),
				number64(e.Created), number64(e.Updated), number64(e.Version))
		}
	}
	if r := p.renaming; r != nil {
		d.add("renaming", r.ID[:], fmt.Appendf(nil, "%+q %+q %+q %t", r.Becoming.Name, r.Becoming.ExternalID, r.Becoming.Attributes, r.Becoming.Deactivated))
	}
	for principal := range p.deactivated.from("") {
		d.add("deactivated", []byte(principal))
	}
	for m := range p.memberships.Grants(index.Grant{}) {
		d.add("member", []byte(m.Principal), []byte(m.Pattern))
	}
}
