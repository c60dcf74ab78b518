// Package permissions implements PermissionsService: permissions, roles, grants and checks.
package permissions

import (
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/usage"
)

// A Service has permissions, roles, grants and checks.
type Service struct {
	*rpc.Reader
	*rpc.Writer
	usage *usage.Recorder
}

var _ permissionsv1.PermissionsServiceServer = (*Service)(nil)

// New returns the service.
func New(p *rpc.Pipeline) *Service {
	return &Service{Reader: p.Reader, Writer: p.Writer, usage: p.Peers.Usage}
}

// Operations declares the methods of the service.
func (s *Service) Operations() rpc.Operations {
	return rpc.Operations{
		"GetPermission":                        {Needs: rpc.Project},
		"ListPermissions":                      {Needs: rpc.ProjectWork},
		"GetRole":                              {Needs: rpc.Project},
		"ListRoles":                            {Needs: rpc.ProjectWork},
		"GetUserPermissionsAndRolesOnResource": {Needs: rpc.ProjectWork, Patterns: patternsOf},
		"ListPrincipals":                       {Needs: rpc.ProjectWork},
		"GetAllAssignmentsForPrincipal":        {Patterns: patternsOf},
		"Check":                                {Class: rpc.AsChecks(func(r *permissionsv1.CheckPermissionRequest) int { return len(r.ResourceUris) * len(r.Permissions) })},

		"CreatePermission": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replayCreatePermission), Change: rpc.AsChange("create_permission", s.CreatePermission),
		},
		"UpdatePermission": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replayUpdatePermission), Change: rpc.AsChange("update_permission", s.UpdatePermission),
		},
		"DeletePermission": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Sweeps: true, Replay: rpc.ReplayToken, Change: rpc.AsChange("delete_permission", s.DeletePermission),
		},
		"CreateRole": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replayCreateRole), Change: rpc.AsChange("create_role", s.CreateRole), Weigh: rpc.WeighRole,
		},
		"UpdateRole": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayWith(replayUpdateRole), Change: rpc.AsChange("update_role", s.UpdateRole), Weigh: rpc.WeighRole,
		},
		"DeleteRole": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Sweeps: true, Replay: rpc.ReplayToken, Change: rpc.AsChange("delete_role", s.DeleteRole),
		},
		"GrantUserPermissionsAndRolesOnResource": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken, Change: rpc.AsChange("grant", s.GrantUserPermissionsAndRolesOnResource),
			Patterns: patternsOf,
		},
		"RevokeUserPermissionsAndRolesOnResource": {
			Runs: rpc.AsWrite, Needs: rpc.Project, Replay: rpc.ReplayToken, Change: rpc.AsChange("revoke", s.RevokeUserPermissionsAndRolesOnResource),
			Patterns: patternsOf,
		},
	}
}
