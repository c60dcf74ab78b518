// Package declarations converts the declarations of deployments to and from messages.
package declarations

import (
	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// Messages returns nil for none.
func Messages(all []fsm.Declaration) (messages []*changesv1.Declaration) {
	for _, d := range all {
		m := &changesv1.Declaration{
			Kind: d.Kind, Name: d.Name, Part: d.Part, PrincipalId: d.Principal, ResourceUri: d.Resource, IsRole: d.IsRole,
			HoldersOf: d.HoldersOf, UpTo: d.UpTo,
		}
		if d.Principal == fsm.Everyone {
			m.PrincipalId = ""
			m.Everyone = true
		}
		messages = append(messages, m)
	}
	return messages
}

// FromMessages is the inverse of Messages.
func FromMessages(messages []*changesv1.Declaration) (all []fsm.Declaration) {
	for _, m := range messages {
		d := fsm.Declaration{
			Kind: m.GetKind(), Name: m.GetName(), Part: m.GetPart(), Principal: m.GetPrincipalId(), Resource: m.GetResourceUri(), IsRole: m.GetIsRole(),
			HoldersOf: m.GetHoldersOf(), UpTo: m.GetUpTo(),
		}
		if m.GetEveryone() {
			d.Principal = fsm.Everyone
		}
		all = append(all, d)
	}
	return all
}
