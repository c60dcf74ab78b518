// Package impact describes what going back to a backup does: the access that returns, and what is destroyed.
//
// It compares states in memory, in time that is linear in their records and in the history since the backup.
package impact

import (
	"cmp"
	"maps"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server"
)

// maxListed is how many records of each kind Report.Lifted has, as in the response of a node.
const maxListed = 200

// States are the two sides of a restore or a recovery.
type States struct {
	// Current is the newest state, whose history explains the differences.
	Current *fsm.State
	// Backup is the state that is restored, and After is the result, with whatever that keeps of Current.
	Backup, After *fsm.State
	// AddedKey is the hash of the operator's key, which works afterwards even if After lacks it.
	AddedKey [32]byte
}

// A Report is the result of a comparison. Its zero value has no findings.
type Report struct {
	// Lifted has the first records of each kind that give access back, and the totals.
	Lifted *clusterv1.LiftedRestrictions `json:"-"`
	// Returning has the same access by the change that took it away, the smallest group first.
	Returning []*Group `json:"returning,omitempty"`
	// Destroyed is what somebody has to replace.
	Destroyed []Loss `json:"destroyed,omitempty"`
	// LostRecords counts the other differences that take access away.
	LostRecords []ProjectLoss `json:"lost_records,omitempty"`
	// KeptKeys are the owner keys that still work although the backup lacks them.
	KeptKeys []Loss `json:"kept_keys,omitempty"`

	epoch         string            // of the current state
	organisations map[string]string // the names, by ID
}

// Compare returns what changes between the current state and the one after the restore.
func Compare(s States) *Report {
	r := Unknown(s.After)
	r.epoch = s.Current.Epoch.String()
	r.Lifted = server.DescribeLifted(s.Current, s.After)
	r.addReturning(s)
	r.addLosses(s)
	return r
}

// Unknown returns an empty report, for a backup that could not be compared with the current state.
func Unknown(backup *fsm.State) *Report {
	r := &Report{organisations: map[string]string{}}
	for o := range backup.Organisations(fsm.ID{}) {
		r.organisations[o.ID.String()] = o.Name
	}
	return r
}

// Confirm adds what a node reports of a finished restore, and the comparison did not see: the cluster may have changed in between.
// lifted is nil in the response to a repeated request.
func (r *Report) Confirm(lifted *clusterv1.LiftedRestrictions) {
	if lifted == nil {
		return
	}
	isKnown := map[Record]bool{}
	for _, restriction := range r.Lifted.GetRestrictions() {
		isKnown[recordOf(restriction)] = true
	}
	late := newGroup("changes that the comparison did not see", maxListed)
	late.listsFirst = true
	for _, restriction := range lifted.Restrictions {
		if record := recordOf(restriction); !isKnown[record] {
			late.add(record)
		}
	}
	for kind, total := range lifted.Totals {
		late.countAtLeast(fsm.RestrictionKind(kind), int(total-r.Lifted.GetTotals()[kind]))
	}
	if late.size() > 0 {
		r.Returning = append([]*Group{late}, r.Returning...)
	}

	// A node does not report the grants, memberships, links and permissions that return.
	complete := &clusterv1.LiftedRestrictions{Restrictions: lifted.Restrictions, Totals: map[string]int32{}}
	maps.Copy(complete.Totals, lifted.Totals)
	for _, restriction := range r.Lifted.GetRestrictions() {
		if lifted.Totals[restriction.Kind] == 0 {
			complete.Restrictions = append(complete.Restrictions, restriction)
			complete.Totals[restriction.Kind] = r.Lifted.Totals[restriction.Kind]
		}
	}
	r.Lifted = complete
}

func (r *Report) organisationName(id string) string { return cmp.Or(r.organisations[id], id) }
