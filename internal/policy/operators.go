package policy

import (
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// This file has what a deployment does with the changes that others have made to its records.

// leaveOperatorsRestrictions marks each restriction that somebody has placed before the file had it, so that no rollback lifts it. The first
// deployment takes those for its own, because they are from remit apply, and so does one that takes a record over. Stops and closed
// resources have their claims for that.
func (d *Deployment) leaveOperatorsRestrictions(stored planner.State) {
	earlier, peers := d.target.Earlier, d.target.Peers
	for one := range declarationsOf(stored) {
		if !d.Declares[one] || !one.isRestriction() || isClaimable(one.Record) {
			continue
		}
		definition := Declaration{Record: one.Record}
		if one.Kind == planner.Requirement || one.Kind == planner.Reserved {
			definition.Record = planner.Record{Kind: planner.Permission, Name: one.Name}
		}
		mark := one.operatorsMark()
		isNew := !earlier[one] && !peers.has(one) && earlier[definition]
		if isNew || earlier[mark] || peers.has(mark) {
			d.Declares[mark] = true
		}
	}
}

// keepOthersConditions adds to each desired role the conditions that somebody else has added to the stored one.
func (d *Deployment) keepOthersConditions(stored, desired planner.State) {
	for _, role := range d.file.roles {
		record := planner.Record{Kind: planner.Role, Name: role.text}
		was := stored.Role(role.text)
		if was == nil {
			continue
		}
		wanted := desired.Role(role.text)
		for _, text := range was.Conditions.Minus(wanted.Conditions) {
			part := Declaration{record, conditionPart + text}
			if !d.target.Earlier[part] {
				wanted.Conditions = planner.SetOf(wanted.Conditions, []string{text})
				d.Others = append(d.Others, subject(record)+": "+cli.Printable(part.Part))
			}
		}
	}
}

// addHandAdded finds what roles lose because somebody else had added it.
func (d *Deployment) addHandAdded() {
	for _, difference := range d.plan.differences {
		was, wanted := difference.StoredDefinition, difference.Definition
		if difference.Kind != planner.Role || was == nil || wanted == nil {
			continue
		}
		lost := &planner.Definition{Permissions: was.Permissions.Minus(wanted.Permissions), Includes: was.Includes.Minus(wanted.Includes)}
		for _, part := range PartsOf(difference.Record, lost) {
			if !d.target.Earlier[part] && !d.namesDeleted(part) {
				d.HandAdded = append(d.HandAdded, subject(part.Record)+": "+cli.Printable(part.Part))
			}
		}
	}
	slices.Sort(d.HandAdded)
}

// namesDeleted reports whether a part of a role goes with a dropped definition.
func (d *Deployment) namesDeleted(part Declaration) bool {
	named, namesOne := part.Names()
	return namesOne && d.target.Earlier[Declaration{Record: named}] && !d.Declares[Declaration{Record: named}]
}

// keepOthersLimits keeps an earlier expiry, and a permission's being sensitive, unless a deployment has declared that.
func (d *Deployment) keepOthersLimits(stored, desired planner.State) {
	for r, wanted := range desired.Records {
		was, exists := stored.Records[r]
		if !exists {
			continue
		}
		limit, hasLimit := limitOf(r, was)
		if !hasLimit || d.target.Earlier[limit] || d.target.Peers.has(limit) {
			continue
		}
		switch {
		case was.Until < wanted.Until:
			wanted.Until = was.Until
		case r.Kind == planner.Permission && !wanted.Definition.Sensitive:
			wanted.Definition.Sensitive = true
		default:
			continue
		}
		desired.Records[r] = wanted
		d.Others = append(d.Others, subject(r)+": "+limit.Part)
	}
}

// addLostLimits finds those of others that go with their records, or that the file replaces. The first deployment cannot tell them apart.
func (d *Deployment) addLostLimits() {
	for _, difference := range d.plan.differences {
		was, exists := d.plan.comparison.Stored.Records[difference.Record]
		isLost := difference.Action == planner.Remove || difference.Action == planner.Shorten
		if !exists || !isLost || d.target.Earlier == nil {
			continue
		}
		if limit, hasLimit := limitOf(difference.Record, was); hasLimit && !d.target.Earlier[limit] {
			d.Unrestorable = append(d.Unrestorable, subject(difference.Record)+": "+limit.Part)
		}
	}
}

// addAdopted omits what the first deployment takes over from remit apply, except restrictions, which may be an operator's.
func (d *Deployment) addAdopted(stored planner.State) {
	earlier := d.target.Earlier
	for one := range d.Declares {
		isClaimed := isClaimable(one.Record) && (earlier != nil || d.claims[one.Record].holder != "")
		isKeptApart := isClaimed || d.Declares[one.operatorsMark()]
		isListed := earlier != nil || one.isRestriction()
		if one.Part == "" && !earlier[one] && !d.target.Peers.has(one) && stored.Has(one.Record) && isListed && !isKeptApart {
			d.Adopted = append(d.Adopted, subject(one.Record))
		}
	}
	slices.Sort(d.Adopted)
}
