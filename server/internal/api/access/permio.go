package access

import (
	"github.com/remit-io/remit/server/internal/rpc"
)

// Permio has the access queries and group calls that the SDKs of perms.io make. Unlike those of AccessService, its lists read each page
// from the current state: the SDKs do not know how to restart a list whose version has expired.
type Permio struct{ service *Service }

// NewPermio returns the adapter.
func NewPermio(s *Service) *Permio { return &Permio{s} }

// Operations declares the methods of the adapter.
func (p *Permio) Operations() rpc.Operations {
	return rpc.Operations{
		"ListAccess":               {Needs: rpc.ProjectWork, Decides: true},
		"ListPrincipalsWithAccess": {Needs: rpc.ProjectWork, Decides: true},
		"GetGroup":                 {Needs: rpc.Project, Prepare: prefixGroup},
		"ListGroups":               {Needs: rpc.ProjectWork},
		"ListGroupMembers":         {Needs: rpc.ProjectWork, Prepare: prefixGroup},
		"ListGroupsForPrincipal":   {Needs: rpc.ProjectWork},

		"CreateGroup": {Runs: rpc.AsWrite, Needs: rpc.Project, Prepare: prefixGroup, Replay: rpc.ReplayWith(replayPutGroup)},
		"UpdateGroup": {Runs: rpc.AsWrite, Needs: rpc.Project, Prepare: prefixGroup, Replay: rpc.ReplayWith(replayPutGroup)},
		"DeleteGroup": {Runs: rpc.AsWrite, Needs: rpc.Project, Prepare: prefixGroup, Replay: rpc.ReplayToken, Sweeps: true},
		"AddGroupMembers": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Prepare: prefixGroup, Replay: rpc.ReplayWith(replayAddMembers), Weigh: weighMembers,
		},
		"RemoveGroupMembers": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Prepare: prefixGroup, Replay: rpc.ReplayWith(replayRemoveMembers), Weigh: weighMembers,
		},
	}
}
