// Package access implements AccessService: batch checks, explanations, lists of who has what, groups and stops.
package access

import (
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// A Service says who has what where and why, and has groups.
type Service struct {
	*rpc.Reader
	*rpc.Writer
	versions *rpc.Versions
	peers    *rpc.Peers
}

var _ accessv1.AccessServiceServer = (*Service)(nil)

// New returns the service.
func New(p *rpc.Pipeline) *Service {
	return &Service{Reader: p.Reader, Writer: p.Writer, versions: p.Versions, peers: p.Peers}
}

// Operations declares the methods of the service.
func (s *Service) Operations() rpc.Operations {
	return rpc.Operations{
		"BatchCheck":            {Prepare: prepareBatch, Class: rpc.AsChecks(func(r *accessv1.BatchCheckRequest) int { return len(r.Checks) })},
		"Filter":                {Class: rpc.AsChecks(func(r *accessv1.FilterRequest) int { return len(r.ResourceUris) })},
		"Explain":               {Needs: rpc.ProjectWork},
		"GetListFilter":         {Needs: rpc.ProjectWork},
		"ListHolders":           {Needs: rpc.Project},
		"ListResources":         {Needs: rpc.Project},
		"ListHeldPermissions":   {Needs: rpc.Project},
		"DescribeGrants":        {Needs: rpc.ProjectWork, Prepare: prepareDescribe},
		"Search":                {Needs: rpc.ProjectWork},
		"ListChildResources":    {Needs: rpc.Project},
		"DescribeResources":     {Needs: rpc.Project},
		"ListLinks":             {Needs: rpc.Project},
		"ListStoppedPrincipals": {Needs: rpc.ProjectWork},
		"GetGroup":              {Needs: rpc.Project},
		"ListGroups":            {Needs: rpc.Project},
		"ListGroupMembers":      {Needs: rpc.Project},
		"ListScopedRoles":       {Needs: rpc.ProjectWork},
		"ListScopedGroups":      {Needs: rpc.Project},
		"ListEndings":           {Needs: rpc.ProjectWork},

		"SignReview": {Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken},
		"SetRoleConditions": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replaySetRoleConditions),
			Change: rpc.AsChange("set_role_conditions", s.SetRoleConditions),
		},
		"StopPrincipal": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken, Change: rpc.AsChange("stop_principal", s.StopPrincipal), Finish: s.confirmStop,
		},
		"StartPrincipal": {Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken, Change: rpc.AsChange("start_principal", s.StartPrincipal)},
		"CreateGroup": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replayCreateGroup), Change: rpc.AsChange("create_group", s.CreateGroup),
		},
		"CreateScopedRole": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replayCreateScopedRole), Weigh: rpc.WeighRole,
			Change: rpc.AsChange("create_scoped_role", s.CreateScopedRole),
		},
		"CreateScopedGroup": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replayCreateScopedGroup), Change: rpc.AsChange("create_scoped_group", s.CreateScopedGroup),
		},
		"DeleteGroup": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Sweeps: true, Replay: rpc.ReplayToken, Change: rpc.AsChange("delete_group", s.DeleteGroup),
		},
		"AddGroupMembers":    {Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken, Change: rpc.AsChange("add_members", s.AddGroupMembers)},
		"RemoveGroupMembers": {Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken, Change: rpc.AsChange("remove_members", s.RemoveGroupMembers)},
	}
}
