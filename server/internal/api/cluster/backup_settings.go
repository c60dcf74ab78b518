package cluster

import (
	"fmt"
	"slices"
	"strings"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

// backupNotes say how a member's backup settings differ from those of the others, or why its backup fails.
func backupNotes(m *clusterv1.Member, members []*clusterv1.Member) []string {
	if !m.Reached {
		return nil
	}
	if m.GetDisposable() { // it never leads
		return nil
	}
	if m.Backup == nil && slices.ContainsFunc(members, func(other *clusterv1.Member) bool { return other.Backup != nil }) {
		return []string{"has no --backup-url, unlike other nodes: nothing is backed up while it is the leader"}
	}
	for _, leader := range members {
		if leader.Leader && leader.Backup != nil && leader.Backup.Url != m.Backup.GetUrl() {
			return []string{fmt.Sprintf("its --backup-url %q is not the leader's %q: give all nodes the same", m.Backup.GetUrl(), leader.Backup.Url)}
		}
		if problem := m.Backup.GetProblem(); leader.Leader && problem != "" && (m.Leader || problem != leader.Backup.GetProblem()) {
			return []string{"backup: " + problem}
		}
	}
	return nil
}

// otherBackupNotes name the other members whose backup settings differ, for a status that shows only one.
func otherBackupNotes(self *clusterv1.Member, members []*clusterv1.Member) []string {
	var names []string
	for _, m := range members {
		if m.Id != self.Id && len(backupNotes(m, members)) > 0 {
			names = append(names, fmt.Sprintf("%q", m.Name))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"other nodes with a backup problem, which remit members shows: " + strings.Join(names, ", ")}
}
