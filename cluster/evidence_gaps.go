package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/google/uuid"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/gossip"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

const (
	// maxGaps is how many gaps the record keeps. Every period ends now, so one that includes a dropped gap also includes later ones.
	maxGaps = 500
	// gapsKept is longer than any usage stats are kept.
	gapsKept = 91 * 24 * time.Hour
)

// namesOf returns the members for the next record. The address book forgets a node when it is removed.
func (b *boundsRegister) namesOf(members []uuid.UUID, old *nodev1.BoundsRecord) map[string]string {
	names := make(map[string]string, len(members))
	for _, id := range members {
		known, _ := b.addresses.Get(id)
		names[id.String()] = cmp.Or(known.Name, old.GetMembers()[id.String()])
	}
	return names
}

// gapsOf returns the gaps of a record, and one for each node that has been removed since it was written. The record is stored before
// each membership change, so no member goes unnoticed, however briefly it stays.
func (b *boundsRegister) gapsOf(record *nodev1.BoundsRecord, members map[string]string) []*nodev1.EvidenceGap {
	now := time.Now()
	gaps := slices.DeleteFunc(slices.Clone(record.GetGaps()), func(gap *nodev1.EvidenceGap) bool {
		return now.Sub(time.UnixMilli(gap.GetUntilMs())) > gapsKept
	})
	for id, name := range record.GetMembers() {
		if _, isMember := members[id]; isMember {
			continue
		}
		lastContact := now
		if heard, isReaped := b.lastHeard.Load(id); isReaped {
			lastContact = heard.(time.Time)
		}
		bound := record.GetBounds()[id]
		until := lastContact.Add(withDrift(bound)) // it may only be cut off
		gaps = withoutGap(gaps, id, bound.GetDeclaredNs())
		gaps = append(gaps, &nodev1.EvidenceGap{NodeId: id, Name: name, Process: bound.GetDeclaredNs(), UntilMs: until.UnixMilli()})
	}
	return gaps[max(len(gaps)-maxGaps, 0):]
}

// withoutGap removes the gap of one process. Those of earlier processes with the same node ID stay.
func withoutGap(gaps []*nodev1.EvidenceGap, id string, process int64) []*nodev1.EvidenceGap {
	return slices.DeleteFunc(gaps, func(gap *nodev1.EvidenceGap) bool { return gap.GetNodeId() == id && gap.GetProcess() == process })
}

// endGaps records that a node serves no more.
func endGaps(gaps []*nodev1.EvidenceGap, id string, now time.Time) {
	for i, gap := range gaps {
		if gap.GetNodeId() == id && gap.GetUntilMs() > now.UnixMilli() {
			gaps[i] = proto.CloneOf(gap) // records are immutable
			gaps[i].UntilMs = now.UnixMilli()
		}
	}
}

// recordLostMembers gives a survivor without a record, such as a disposable replica, one that names the nodes that it knew. They become
// gaps once it leads.
func (n *Node) recordLostMembers() error {
	if hasRecord, err := n.folder.Has(boundsFile); hasRecord || err != nil {
		return err
	}
	addresses := gossip.OpenAddressBook(n.folder.File(disk.AddressesFile), n.log)
	defer addresses.Close()
	record := &nodev1.BoundsRecord{Term: 1, Members: map[string]string{}} // older than that of any leader
	for _, known := range addresses.All() {
		record.Members[known.ID.String()] = known.Name
	}
	content, err := proto.Marshal(record)
	if err != nil {
		return err
	}
	return n.folder.Write(boundsFile, content)
}

// EvidenceGaps returns the former members that have not handed over their evidence. It needs no leader. If no majority of the voters
// responds before the context ends, there may be more gaps, and silent has the voters that did not.
func (n *Node) EvidenceGaps(ctx context.Context) (gaps []*nodev1.EvidenceGap, silent []string) {
	b := n.reads.bounds
	record, silent := b.newestRecord(ctx)
	members := b.namesOf(n.members(), record)
	gaps = b.gapsOf(record, members)
	for id := range members {
		// A process that was only cut off has brought its evidence back.
		if process := record.GetBounds()[id].GetDeclaredNs(); process != 0 {
			gaps = withoutGap(gaps, id, process)
		}
	}
	return gaps, silent
}

// newestRecord reads the record from a majority of the voters, or else returns those that did not respond.
func (b *boundsRegister) newestRecord(ctx context.Context) (newest *nodev1.BoundsRecord, silent []string) {
	type response struct {
		voter  uuid.UUID
		record *nodev1.BoundsRecord
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	servers, _ := b.configuration()
	voters := voterIDs(servers)
	responses := make(chan response, len(voters))
	for _, id := range voters {
		if id == b.id {
			responses <- response{voter: id, record: b.local.record.Load()}
			continue
		}
		go func() {
			loaded, err := b.nodeClient(id).LoadBounds(ctx, &nodev1.LoadBoundsRequest{AnyTerm: true})
			responses <- response{id, loaded.GetRecord(), err}
		}()
	}
	records := 0
	for range voters {
		r := <-responses
		if r.err != nil {
			silent = append(silent, r.voter.String())
		}
		if r.record != nil {
			records++
		}
		if compareRecords(r.record, newest) > 0 {
			newest = r.record
		}
		if records > len(voters)/2 {
			return newest, nil
		}
	}
	return newest, silent
}
