package access

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// UpdatePermissionRules adds and removes requirements of a permission, and marks it as reserved or not.
func (s *Service) UpdatePermissionRules(ctx context.Context, req *accessv1.UpdatePermissionRulesRequest) (*accessv1.UpdatePermissionRulesResponse, error) {
	c, v := rpc.InProject(ctx)
	permission, err := v.FindPermission(req.Permission)
	if named := weighPermissionRules(req).Names; named > fsm.MaxCallRights { // no more were authorized
		return nil, problem.TooManyNamed.With(named, "requirements", fsm.MaxCallRights)
	}
	add, addErr := requiredPermissions(v, req.AddRequirements, conditions.NewRequirementOf)
	remove, removeErr := requiredPermissions(v, req.RemoveRequirements, conditions.RequirementOf)
	if err := cmp.Or(requirePermission(req.Permission), err, addErr, removeErr); err != nil {
		return nil, err
	}
	result, token, err := s.Write(ctx, c, &fsm.UpdateRules{Scope: v.Scope(), Permission: permission.ID, Add: add, Remove: remove, Reserved: req.Reserved})
	if err != nil {
		return nil, err
	}
	resp := &accessv1.UpdatePermissionRulesResponse{Permission: v.PermissionMessage(result.Permission), Changed: new(len(result.Changes) > 0), Token: token}
	resp.Permission.Requirements = convert.RequirementMessages(result.Requirements)
	if result.Reservation > 0 {
		resp.Warnings = s.warnOfDirectGrants(ctx, c, v, permission, result.Reservation)
	}
	return resp, nil
}

// warnOfDirectGrants names the tenants that have direct grants of a newly reserved permission. Each further one in a transaction
// gets a smaller share of the work. The change stands whatever this finds, so it never fails.
func (s *Service) warnOfDirectGrants(ctx context.Context, c *rpc.Call, v convert.View, permission *fsm.Permission, nth int) (warnings []string) {
	const maxNamed = 10
	w := s.Work(ctx, c)
	defer w.Done()
	found, isComplete := v.Project.WithBudget(w.Budget).TenantsGranted(permission, maxNamed, 4*rpc.PageSteps/nth)
	tenants := slices.DeleteFunc(slices.Clone(found), func(uri string) bool { return !c.Caller.ReadsGrantsOn(v.Project, uri) })
	if len(tenants) > 0 {
		warnings = append(warnings, fmt.Sprintf(
			"permission %q is granted directly in %s: these grants stay, but a tenant's key can no longer revoke, extend or move them",
			permission.Name, strings.Join(tenants, ", ")))
	}
	if !isComplete || len(tenants) < len(found) {
		warnings = append(warnings, fmt.Sprintf("more tenants may have direct grants of permission %q: list its holders to review them", permission.Name))
	}
	return warnings
}

func requiredPermissions(
	v convert.View, requested []*permissionsv1.Requirement, parse func(*permissionsv1.Requirement) (conditions.Requirement, error),
) (all []fsm.RequiredPermission, err error) {
	for _, m := range requested {
		r, err := parse(m)
		if err != nil {
			return nil, problem.RequirementInvalid.With(err.Error())
		}
		for i, a := range r {
			if len(a.Conditions) == 0 {
				ids, err := v.PermissionIDs([]string{a.Name})
				if err != nil {
					return nil, err
				}
				r[i] = fsm.Alternative{ID: ids[0], On: a.On}
			}
		}
		all = append(all, fsm.AnyOf(r...))
	}
	return all, nil
}

// weighPermissionRules counts the requirements, each of which is authorized like a permission.
func weighPermissionRules(request any) rpc.Weight {
	req := request.(*accessv1.UpdatePermissionRulesRequest)
	all := slices.Concat(req.AddRequirements, req.RemoveRequirements)
	return rpc.Weight{Names: max(len(all), len(conditions.Permissions(all...)))}
}
