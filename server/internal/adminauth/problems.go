package adminauth

import (
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/proto/reason"
)

// NotAllowed is the error of a method that has no rule.
var NotAllowed = reason.New(codes.PermissionDenied, "METHOD_NOT_ALLOWED", "Permission denied: method '%s' is not available to any caller", "method")

// Confined is fsm.Denied with an explanation for a caller whose admin permissions cover only a part of a project.
var Confined = reason.New(codes.PermissionDenied, "PERMISSION_MISSING", "Permission denied: missing required permission '%s' on resource '%s'",
	"permission", "resource")

// Unverified is UNAVAILABLE, so that relays and identity providers retry.
var Unverified = reason.New(codes.Unavailable, "CALLER_UNVERIFIED",
	"a restore may have undone the removal of this key or user, which can therefore only take access away until remit recover revocations "+
		"has run: retry after that, or use the key that the recovery was given or has printed")

var (
	operatorRequired = reason.New(codes.PermissionDenied, "OPERATOR_REQUIRED", "Permission denied: %s requires a cluster key", "method")
	otherProject     = reason.New(codes.PermissionDenied, "API_KEY_OF_OTHER_PROJECT",
		"Permission denied: the API key is of project %[1]q and cannot be used outside it: use an organisation key", "project_name", "required")
	scimKeyConfined = reason.New(codes.PermissionDenied, "METHOD_NOT_ALLOWED",
		"Permission denied: a SCIM key can only provision its provider's users and groups: use another API key for %s", "method")
	backupKeyConfined = reason.New(codes.PermissionDenied, "METHOD_NOT_ALLOWED",
		"Permission denied: a backup key can only take snapshots, verify the cluster and read its status: use another API key for %s", "method")
	targetTooLong = reason.New(codes.InvalidArgument, "INVALID_NAME", "%q exceeds the maximum length of a name or resource", "name")
)
