// Package access implements AccessService: batch checks, explanations, lists of who has what, groups and stops.
package access

import (
	"sync/atomic"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// A Service says who has what where and why, and has groups.
type Service struct {
	*rpc.Reader
	*rpc.Writer
	versions *rpc.Versions
	peers    *rpc.Peers
	censuses atomic.Int32 // how many are being taken
}

var _ accessv1.AccessServiceServer = (*Service)(nil)

// New returns the service.
func New(p *rpc.Pipeline) *Service {
	return &Service{Reader: p.Reader, Writer: p.Writer, versions: p.Versions, peers: p.Peers}
}

// Operations declares the methods of the service.
func (s *Service) Operations() rpc.Operations {
	return rpc.Operations{
		"BatchCheck":            {Prepare: prepareBatch, Pairs: rpc.PairsOf(func(r *accessv1.BatchCheckRequest) int { return len(r.Checks) })},
		"Filter":                {Pairs: rpc.PairsOf(func(r *accessv1.FilterRequest) int { return len(r.ResourceUris) })},
		"Explain":               {Needs: rpc.ProjectWork, Decides: true},
		"GetListFilter":         {Needs: rpc.ProjectWork, Pairs: rpc.OnePair, Class: rpc.AsManagement},
		"ListHolders":           {Needs: rpc.Project, Decides: true},
		"ListPeople":            {Needs: rpc.ProjectWork},
		"ListResources":         {Needs: rpc.Project, Pairs: rpc.OnePair, Class: rpc.AsManagement},
		"ListHeldPermissions":   {Needs: rpc.Project, Pairs: rpc.OnePair, Class: rpc.AsManagement},
		"DescribeGrants":        {Needs: rpc.ProjectWork, Prepare: prepareDescribe},
		"Search":                {Needs: rpc.ProjectWork},
		"ListChildResources":    {Needs: rpc.Project},
		"DescribeResources":     {Needs: rpc.Project},
		"ListLinks":             {Needs: rpc.Project},
		"ListStoppedPrincipals": {Needs: rpc.ProjectWork},
		"ListResourceStops":     {Needs: rpc.Project},
		"GetGroup":              {Needs: rpc.Project},
		"ListGroups":            {Needs: rpc.Project},
		"ListGroupMembers":      {Needs: rpc.Project},
		"ListScopedRoles":       {Needs: rpc.ProjectWork},
		"ListScopedGroups":      {Needs: rpc.Project},
		"DescribePrincipals":    {Needs: rpc.Project},
		"GetResourceTypes":      {Needs: rpc.ProjectWork},
		"ParseConditions":       {Needs: rpc.Project},
		"ListStoredTypeErrors":  {Needs: rpc.Project},
		"ListEndings":           {Needs: rpc.ProjectWork},

		"SignReview":            {Change: rpc.AsChange("sign_review", s.SignReview), Replay: rpc.ReplayToken},
		"SplitPermission":       {Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replaySplitPermission), Share: shareOfSplit},
		"SetRoleConditions":     {Change: rpc.AsChange("set_role_conditions", s.SetRoleConditions), Replay: rpc.ReplayToken},
		"StopPrincipal":         {Change: rpc.AsChange("stop_principal", s.StopPrincipal), Replay: rpc.ReplayToken, Finish: s.confirmStop},
		"StartPrincipal":        {Change: rpc.AsChange("start_principal", s.StartPrincipal), Replay: rpc.ReplayToken, Removes: rpc.Removing(started)},
		"StopOnResource":        {Change: rpc.AsChange("stop_on_resource", s.StopOnResource), Replay: rpc.ReplayToken, Finish: s.confirmResourceStop},
		"StartOnResource":       {Change: rpc.AsChange("start_on_resource", s.StartOnResource), Replay: rpc.ReplayToken, Removes: rpc.Removing(startedOn)},
		"UpdatePermissionRules": {Change: rpc.AsChange("update_permission_rules", s.UpdatePermissionRules), Replay: rpc.ReplayToken, Weigh: weighPermissionRules},
		"SetResourceTypes":      {Change: rpc.AsChange("set_resource_types", s.SetResourceTypes), Replay: rpc.ReplayToken},
		"CreateGroup":           {Change: rpc.AsChange("create_group", s.CreateGroup), Replay: rpc.ReplayWith(replayCreateGroup)},
		"CreateScopedRole": {
			Change: rpc.AsChange("create_scoped_role", s.CreateScopedRole), Replay: rpc.ReplayWith(replayCreateScopedRole), Weigh: rpc.WeighRole,
		},
		"CreateScopedGroup":  {Change: rpc.AsChange("create_scoped_group", s.CreateScopedGroup), Replay: rpc.ReplayWith(replayCreateScopedGroup)},
		"DeleteGroup":        {Change: rpc.AsChange("delete_group", s.DeleteGroup), Sweeps: true, Replay: rpc.ReplayToken},
		"AddGroupMembers":    {Change: rpc.AsChange("add_members", s.AddGroupMembers), Replay: rpc.ReplayToken},
		"RemoveGroupMembers": {Change: rpc.AsChange("remove_members", s.RemoveGroupMembers), Replay: rpc.ReplayToken},
	}
}
