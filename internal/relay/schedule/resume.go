package schedule

import (
	"slices"
	"time"
)

// ScheduleRepair makes the next repair due, and starts an unfinished one over. It holds nothing.
func (p *Progress) ScheduleRepair() {
	p.RepairBegan = time.Time{}
	p.RepairEnded = time.Time{}
	for name, scan := range p.Scans {
		if scan.IsSweep {
			delete(p.Scans, name)
		}
	}
}

// AdoptHandover makes the progress that of a copy. Its transaction IDs have nothing to do with the source's, and can be lower, so it looks
// at all markers again. The repair finds what the copy has changed without leaving one.
func (p *Progress) AdoptHandover(server string, current Fingerprint) {
	p.Handover = nil
	p.IsCopied = false
	p.Server = server
	p.Fingerprint.Database = current.Database
	p.Floor = 0
	p.Open = slices.DeleteFunc(p.Open, func(xid int64) bool { return xid > 0 }) // the others are the relay's own queues
	p.ScheduleRepair()
}

// IsScanning reports whether the ledger may lack changes of access for which there is no marker.
func (p *Progress) IsScanning() bool {
	for _, scan := range p.Scans {
		if scan.MayRevoke || scan.MayAdd {
			return true
		}
	}
	return p.Load != nil
}
