// Package mappedrecord converts the records that rows can yield to and from messages, for the nodes and for the relay.
package mappedrecord

import (
	"github.com/remit-io/remit/fsm"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
)

// Messages returns one for each record.
func Messages(records []fsm.MappedRecord) (all []*mappingsv1.MappedRecord) {
	for _, r := range records {
		message := &mappingsv1.MappedRecord{
			Kind: string(r.Kind), PrincipalId: r.Principal, ResourceUri: r.Resource, Name: r.Name, IsRole: r.IsRole,
			HoldersOf: r.HoldersOf, UpTo: r.UpTo,
		}
		if r.Principal == fsm.Everyone {
			message.PrincipalId = ""
			message.Everyone = true
		}
		all = append(all, message)
	}
	return all
}

// FromMessages is the inverse of Messages.
func FromMessages(messages []*mappingsv1.MappedRecord) (all []fsm.MappedRecord) {
	for _, m := range messages {
		r := fsm.MappedRecord{
			Kind: fsm.MappedKind(m.Kind), Principal: m.PrincipalId, Resource: m.ResourceUri, Name: m.Name, IsRole: m.IsRole,
			HoldersOf: m.HoldersOf, UpTo: m.UpTo,
		}
		if m.Everyone {
			r.Principal = fsm.Everyone
		}
		all = append(all, r)
	}
	return all
}
