package project

import (
	"cmp"
	"iter"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/index"
)

// A Placer is somebody other than a mapping who can place a restriction. The values are stored.
type Placer string

// These are the placers.
const (
	// ByOperator is any caller but a relay or a tenant.
	ByOperator Placer = "operator"
	// ByProvider stops the name of a user whom an identity provider has deleted or renamed.
	ByProvider Placer = "provider"
	// ByTenant is a tenant. An operator who places the same restriction replaces it.
	ByTenant Placer = "tenant"
)

// Placers say why a restriction exists. It is lifted when none of them is left.
type Placers struct {
	// Mapping is the value of the restriction's claim.
	Mapping string
	Other   Placer
}

// And returns the placers of a restriction that two have become.
func (a Placers) And(b Placers) Placers {
	both := Placers{Mapping: cmp.Or(a.Mapping, b.Mapping), Other: cmp.Or(a.Other, b.Other)}
	if b.Other == ByOperator {
		both.Other = ByOperator
	}
	return both
}

// OfCopy returns the placers of a restriction's copy under another name or path. No row yields the copy, so a relay would lift it.
func (a Placers) OfCopy(level uint32) Placers {
	if a.Mapping != "" && level >= base.LevelOfWriters {
		return Placers{Other: ByOperator}
	}
	return a
}

// OtherPlacerSuffix turns the name of a claim into that of the cursor with Placers.Other. A restriction with neither is an operator's.
// It is not printable, so no caller can set that cursor.
const OtherPlacerSuffix = "\t"

// TenantPlacersCursor exists once a tenant has placed a restriction. Until then, a project without a mapping spends nothing on placers.
const TenantPlacersCursor = claimPrefix + "tenants" + OtherPlacerSuffix

// HasTenantPlacers reports whether a tenant has ever placed a restriction.
func (p View) HasTenantPlacers() bool { return p.Cursor(TenantPlacersCursor) != "" }

// TracksPlacers reports whether a restriction can have another placer than an operator.
func (p View) TracksPlacers() bool { return p.HasMappings() || p.HasTenantPlacers() }

// IsOnlyTenants reports whether nobody but tenants has placed a restriction.
func (p View) IsOnlyTenants(r mapped.Record) bool {
	return p.storedPlacers(r) == Placers{Other: ByTenant}
}

func claimOf(r mapped.Record) string { return ClaimName(r.Principal, r.Resource, r.Name) }

func (p *Project) storedPlacers(r mapped.Record) Placers {
	name := claimOf(r)
	return Placers{Mapping: p.Cursor(name), Other: Placer(p.Cursor(name + OtherPlacerSuffix))}
}

// StoredPlacers returns what the cursors say about a restriction. Unlike PlacersOf, it assumes no operator.
func (p View) StoredPlacers(r mapped.Record) Placers { return p.storedPlacers(r) }

// PlacersOf returns those of a restriction that exists.
func (p View) PlacersOf(r mapped.Record) Placers {
	return cmp.Or(p.storedPlacers(r), Placers{Other: ByOperator})
}

// Claimant returns the mapping that has placed a restriction, or nil.
func (p *Project) Claimant(r mapped.Record) *Mapping {
	if !p.HasMappings() {
		return nil
	}
	return p.Mapping(p.Cursor(claimOf(r)))
}

// IsOnlyMapped reports whether a restriction would end with its row, because nobody but a mapping has placed it.
func (p *Project) IsOnlyMapped(r mapped.Record) bool {
	return p.Claimant(r) != nil && p.storedPlacers(r).Other == ""
}

// SetPlacers stores those of a restriction. A claim that names no mapping of the project cannot be shared, and is dropped then.
func (d *Draft) SetPlacers(r mapped.Record, placers Placers) {
	if placers.Other != "" && d.Mapping(placers.Mapping) == nil {
		placers.Mapping = ""
	}
	if placers == (Placers{Other: ByOperator}) {
		placers = Placers{}
	}
	if placers.Other == ByTenant {
		d.putCursor(TenantPlacersCursor, string(ByTenant))
	}
	name := claimOf(r)
	d.putCursor(name, placers.Mapping)
	d.putCursor(name+OtherPlacerSuffix, string(placers.Other))
}

// HasRestriction reports whether a restriction exists.
func (p View) HasRestriction(r mapped.Record) bool {
	switch r.Kind {
	case mapped.Closed:
		return p.IsClosed(r.Resource)
	case mapped.Stop:
		return p.HasStop(r.Principal)
	}
	stop := p.StopOn(r.Principal, r.Resource)
	if r.Name == "" {
		return stop.All
	}
	permission, exists := p.permissions.Named(r.Name)
	return exists && stop.Permissions.Has(permission.number)
}

// RestrictionsIn returns the stop of all permissions, and that of each single one.
func (p View) RestrictionsIn(s StoredStop) (all []mapped.Record) {
	record := mapped.Record{Kind: mapped.ResourceStop, Principal: s.Principal, Resource: s.URI}
	if s.All {
		all = append(all, record)
	}
	for _, permission := range p.permissions.Existing(s.Permissions.Numbers()) {
		record.Name = permission.Name
		all = append(all, record)
	}
	return all
}

// RestrictionsNaming yields the stops of a single permission. It examines all stops on resources.
func (p View) RestrictionsNaming(permission *Permission) iter.Seq[mapped.Record] {
	stops := p.resourceStops.orEmpty()
	return func(yield func(mapped.Record) bool) {
		for g := range stops.index.Grants(index.Grant{}) {
			record := mapped.Record{Kind: mapped.ResourceStop, Principal: g.Principal, Resource: g.Pattern, Name: permission.Name}
			if eval.StopIn(g.Value).Permissions.Has(permission.number) && !yield(record) {
				return
			}
		}
	}
}

// KeepPlacers is KeepClaims for a project that tracks placers. A stop that the backup has too keeps the placers of both. The function returns
// the names that a principal has in the backup, where a permission can have another name too.
func (d *Draft) KeepPlacers(before, backup *Project, level uint32, namesOf func(principal string) []string) {
	kept := map[mapped.Record]Placers{}
	keep := func(source mapped.Record, permission string) {
		for _, principal := range namesOf(source.Principal) {
			r := mapped.Record{Kind: source.Kind, Principal: principal, Resource: source.Resource, Name: permission}
			placers := ViewOf(before).PlacersOf(source)
			if r != source {
				placers = placers.OfCopy(level)
			}
			placers = kept[r].And(placers)
			if ViewOf(backup).HasRestriction(r) {
				placers = placers.And(ViewOf(backup).PlacersOf(r))
			}
			kept[r] = placers
			d.SetPlacers(r, placers)
		}
	}
	for principal := range before.Stopped("") {
		keep(mapped.Record{Kind: mapped.Stop, Principal: principal}, "")
	}
	for g := range ViewOf(before).ResourceStopIndex().Grants(index.Grant{}) {
		for _, r := range ViewOf(before).RestrictionsIn(storedStop(g)) {
			if r.Name == "" {
				keep(r, "")
			} else if same, exists := SameRecord(d.permissions, base.Must(before.permissions.Named(r.Name))); exists {
				keep(r, same.Name)
			}
		}
	}
}

// IsStoppedOnlyByProvider reports whether a principal is stopped, and only because an identity provider has given up that name.
func (p *Project) IsStoppedOnlyByProvider(principal string) bool {
	return p.HasStop(principal) && p.storedPlacers(mapped.Record{Kind: mapped.Stop, Principal: principal}) == Placers{Other: ByProvider}
}
