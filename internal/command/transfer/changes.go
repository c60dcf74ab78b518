package transfer

import (
	"cmp"
	"time"

	"github.com/remit-io/remit/internal/planner"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// maxMembers is how many members one change can add.
const maxMembers = 1000

// record identifies what an entry is about. If that is a role and a permission, it is the role.
func (e entry) record() planner.Record {
	switch {
	case e.isStop:
		return planner.Record{Kind: planner.StoppedOn, Principal: e.principal, Resource: e.resource, Name: e.permission}
	case e.parent != "":
		return e.limits.between(e.resource, e.parent)
	case e.namesPrincipal():
		return planner.Record{Kind: planner.PrincipalName, Principal: e.principal}
	case e.name != "":
		return planner.Record{Kind: planner.DisplayName, Resource: e.resource}
	case e.resource == "":
		return planner.Record{Kind: planner.Membership, Principal: e.principal, Name: e.group}
	}
	return planner.Record{Kind: planner.Grant, IsRole: e.role != "", Principal: e.principal, Resource: e.resource, Name: cmp.Or(e.role, e.permission)}
}

// changesFor returns a change for each entry, except that it combines the members of a group.
func changesFor(entries []entry) (changes []*changesv1.Change) {
	type members struct {
		group string
		until time.Time
	}
	open := map[members]*changesv1.Change{}
	for _, e := range entries {
		d, key := planner.Difference{Action: planner.Add, Record: e.record(), DisplayName: e.name}, members{e.group, e.until}
		if e.group != "" && open[key] != nil && len(open[key].GetAddMembers().Members) < maxMembers {
			planner.AddTo(open[key], d.Record)
			continue
		}
		d.KeepsLimits = e.keepsLimits
		switch {
		case e.isStop && e.revoked:
			d.Action = planner.Start
		case e.isStop:
			d.Action = planner.Stop
		case e.revoked:
			d.Action, d.DisplayName = planner.Remove, ""
		}
		if e.parent != "" { // a link that expires takes other calls
			d.Until = planner.ExpiryAt(e.until)
			d.Stored = planner.ExpiryAt(e.stored)
		}
		change := d.Change()
		if !e.until.IsZero() {
			change.Until = new(e.until.Format(time.RFC3339Nano))
		}
		if e.group != "" {
			open[key] = change
		} else if e.role != "" && e.permission != "" {
			planner.AddTo(change, planner.Record{Name: e.permission})
		}
		changes = append(changes, change)
	}
	return changes
}
