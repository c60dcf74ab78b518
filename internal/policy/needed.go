package policy

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// This file finds the dropped definitions that a deployment must keep.

// keepNeeded takes those of some definitions that must stay out of the removals, and keeps them declared.
func (d *Deployment) keepNeeded(definitions []planner.Record, stored planner.State, isRemoved map[planner.Record]bool) error {
	reasons, err := d.reasonsToKeep(definitions, isRemoved)
	if err != nil {
		return err
	}
	rules := map[string][]planner.Record{} // by permission
	for r := range stored.Records {
		if r.Kind == planner.Requirement || r.Kind == planner.Reserved {
			rules[r.Name] = append(rules[r.Name], r)
		}
	}
	earlierParts := map[planner.Record][]Declaration{}
	for earlier := range d.target.Earlier {
		if earlier.Part != fsm.UsedPart && earlier.Part != fsm.ReleasedPart && isRemoved[earlier.Record] {
			earlierParts[earlier.Record] = append(earlierParts[earlier.Record], earlier)
		}
	}
	var keep func(r planner.Record, why string)
	keepRequiredBy := func(rule planner.Record) {
		if rule.Kind != planner.Requirement {
			return
		}
		for _, required := range rule.RequiredNames() {
			keep(planner.Record{Kind: planner.Permission, Name: required}, cli.Name(rule.Name)+" requires it")
		}
	}
	keep = func(r planner.Record, why string) {
		if !isRemoved[r] {
			return
		}
		isRemoved[r] = false
		for _, part := range earlierParts[r] {
			d.Declares[part] = true
		}
		delete(d.Declares, UseOf(r))
		d.Others = append(d.Others, subject(r)+", because "+why)
		if r.Kind != planner.Permission {
			return
		}
		for _, rule := range rules[r.Name] { // it stays as restricted as it is
			if isRemoved[rule] {
				isRemoved[rule] = false
				d.Declares[Declaration{Record: rule}] = true
			}
			keepRequiredBy(rule)
		}
	}
	for _, r := range definitions {
		if why := reasons[r]; why != "" {
			keep(r, why)
		}
	}
	for _, permission := range sorted(rules) {
		for _, rule := range rules[permission] {
			if !isRemoved[rule] && !isRemoved[planner.Record{Kind: planner.Permission, Name: permission}] {
				keepRequiredBy(rule)
			}
		}
	}
	return nil
}

// reasonsToKeep has one for each of some definitions that must stay, whatever becomes of the others.
func (d *Deployment) reasonsToKeep(definitions []planner.Record, isRemoved map[planner.Record]bool) (map[planner.Record]string, error) {
	used, grantees := d.file.references(), d.file.principals()
	isUsed := map[planner.Kind]map[string]bool{
		planner.Permission: setOfNames(used.permissions), planner.Role: setOfNames(used.roles), planner.Group: setOfNames(used.groups),
	}
	reasons := map[planner.Record]string{}
	var permissions []string
	for _, r := range definitions {
		switch {
		case isUsed[r.Kind][r.Name]:
			reasons[r] = "the file still uses it"
		case r.Kind == planner.Group && grantees[r.Name]:
			reasons[r] = "the file still grants to it"
		case d.target.Reviewed != nil && !d.target.Reviewed.Removes(r):
			reasons[r] = "the plan has not shown its deletion"
		case r.Kind == planner.Group:
			why, err := d.whyGroupIsKept(r.Name)
			if err != nil {
				return nil, err
			}
			reasons[r] = why
		case r.Kind == planner.Permission:
			permissions = append(permissions, r.Name)
		}
	}
	stays := func(r planner.Record) bool { return !isRemoved[r] && !d.target.MappingRemoves(r) }
	passes, err := d.looker.findPasses(planner.SetOf(permissions), stays)
	if err != nil {
		return nil, err
	}
	for permission, link := range passes {
		reasons[planner.Record{Kind: planner.Permission, Name: permission}] = "the " + subject(link) + " needs it"
	}
	stopped, err := d.looker.findStops(planner.SetOf(permissions), stays)
	for permission, resource := range stopped {
		reasons[planner.Record{Kind: planner.Permission, Name: permission}] = "a stop on " + cli.Name(resource) + " names it"
	}
	return reasons, err
}

// whyGroupIsKept also postpones a deletion until the mapping has removed its records of the group.
func (d *Deployment) whyGroupIsKept(group string) (why string, _ error) {
	records, err := d.looker.mappedRecordsOf(group)
	if len(slices.DeleteFunc(records, d.target.MappingRemoves)) > 0 {
		why = "a mapping has members in it or grants to it"
	}
	return why, err
}
