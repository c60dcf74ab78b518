package project

import "slices"

// This file gives the external tests, which build projects by commands, access to private details.

const (
	LookupsBefore  = lookupsBefore
	MaxCachedNames = maxCachedNames
	MaxSurveyed    = maxSurveyed
)

func (c catalogue[T]) HasCachedNames() bool { return c.nameCache.names.Load() != nil }

func (c catalogue[T]) AllByNumber() (all []T) {
	for _, t := range c.numbers.All {
		all = append(all, t)
	}
	return all
}

func (d *deletions) All() []*Deletion { return d.all() }

func (p View) SetNextNumber(n number) { p.nextNumber = n }

func (p View) SweepState() sweep { return p.sweep }

func (p View) DeletedGroups() []string { return slices.Collect(p.deletedGroups()) }

func (p View) HasFewComposed() bool { return p.hasFewComposed() }

func (p View) Flattened() map[number][]number { return p.flattened }

// FlattenedFromScratch returns what Flattened must be.
func (p View) FlattenedFromScratch() map[number][]number {
	fresh := *p.Project
	fresh.flattenAll()
	return fresh.flattened
}

// SubtreeWithin returns a subtree whose survey has at most so many records.
func (p View) SubtreeWithin(uri string, most int) *Subtree { return &Subtree{uri, p.survey(uri, most)} }

// WithRecords returns a copy of the project that has a deleted permission and a deleted role again.
func (p View) WithRecords(permission *Permission, role *Role) *Project {
	again := *p.Project
	again.permissions, again.roles = p.permissions.copy(), p.roles.copy()
	again.permissions.put(permission)
	again.roles.put(role)
	return &again
}
