package api

import (
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/cli"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/server/conditions"
)

// featureOf names, in the plural, the newest feature that a request needs and that older nodes lack. It is empty for other requests.
func featureOf(request any) string {
	together, _ := request.(*changesv1.ApplyRequest)
	const scopes, rules, stops = "scopes", "requirements and reserved permissions", "stops on resources"
	const types, names = "resource types", "display names of principals"
	const backupKeys = "backup keys"
	switch request.(type) {
	case *organisationv1.CreateBackupKeyRequest:
		return backupKeys
	case *accessv1.GetResourceTypesRequest, *accessv1.SetResourceTypesRequest, *accessv1.ListStoredTypeErrorsRequest, *usagev1.GetTypeErrorsRequest:
		return types
	case *changesv1.SetPrincipalNameRequest, *accessv1.DescribePrincipalsRequest:
		return names
	case *accessv1.CreateScopedRoleRequest, *accessv1.CreateScopedGroupRequest, *accessv1.ListScopedRolesRequest, *accessv1.ListScopedGroupsRequest:
		return scopes
	case *clusterv1.HoldClusterRequest, *clusterv1.ReleaseClusterRequest:
		return "cluster-wide holds"
	case *accessv1.SplitPermissionRequest:
		return "splits of permissions"
	case *accessv1.UpdatePermissionRulesRequest:
		return rules
	case *accessv1.StopOnResourceRequest, *accessv1.StartOnResourceRequest, *accessv1.ListResourceStopsRequest:
		return stops
	}
	has := func(is func(*changesv1.Change) bool) bool { return slices.ContainsFunc(together.GetChanges(), is) }
	switch {
	case has(func(c *changesv1.Change) bool { return c.GetCreateBackupKey() != nil }):
		return backupKeys
	case has(func(c *changesv1.Change) bool { return c.GetSetResourceTypes() != nil }):
		return types
	case has(func(c *changesv1.Change) bool { return c.GetSetPrincipalName() != nil }):
		return names
	case has(func(c *changesv1.Change) bool { return c.GetUpdatePermissionRules() != nil }):
		return rules
	case has(func(c *changesv1.Change) bool { return c.GetStopOnResource() != nil || c.GetStartOnResource() != nil }):
		return stops
	case has(func(c *changesv1.Change) bool {
		return c.GetCreateScopedRole() != nil || c.GetCreateScopedGroup() != nil || c.GetRemovePrincipalFromResource() != nil
	}):
		return scopes
	}
	return ""
}

// explainTooOld explains that a node or cluster is too old for a feature, and reports whether that is the error.
func (c *Connection) explainTooOld(explained *cli.Failure, request any) bool {
	feature := featureOf(request)
	if feature == "" {
		return false
	}
	// An older node takes the text of such a requirement for a name.
	missing := &permissionsv1.Requirement{Permission: reason.Metadata(explained.Cause)["permission_name"]}
	if reason.Of(explained.Cause) == "PERMISSION_NOT_FOUND" && !conditions.IsPlain(missing) {
		explained.Message, explained.Hint = "this node is too old for requirements with conditions or alternatives", "upgrade all nodes"
		return true
	}
	_, isChange := request.(*changesv1.ApplyRequest)
	switch why, about := reason.Of(explained.Cause), reason.Metadata(explained.Cause); {
	case status.Code(explained.Cause) == codes.Unimplemented,
		why == "INCOMPLETE_REQUEST" && isChange && c.Project != "": // a change that a node does not know looks empty to it
		explained.Message = "the node does not support " + feature
		explained.Hint = fmt.Sprintf("the node at %s, or its leader, runs an older version: upgrade every node", c.Addr)
	case why == "LEVEL_TOO_LOW":
		explained.Message = fmt.Sprintf("%s require level %s, but the cluster is at level %s", feature, about["required"], about["level"])
		explained.Hint = "finish the upgrade: remit members shows which nodes run an older version, or hold the level with --max-level"
	default:
		return false
	}
	if isChange {
		explained.Message = "nothing changed: " + explained.Message
	}
	return true
}
