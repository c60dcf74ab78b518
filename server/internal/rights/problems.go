package rights

import (
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/proto/reason"
)

// NotAllowed is the error of a method that has no rule.
var NotAllowed = reason.New(codes.PermissionDenied, "METHOD_NOT_ALLOWED", "Permission denied: method '%s' is not open to anyone", "method")

var (
	operatorRequired = reason.New(codes.PermissionDenied, "OPERATOR_REQUIRED", "Permission denied: %s needs a cluster key", "method")
	otherProject     = reason.New(codes.PermissionDenied, "API_KEY_OF_OTHER_PROJECT",
		"Permission denied: the API key is of project %[1]q and acts on that project only: use an organisation key", "project_name", "required")
	scimKeyConfined = reason.New(codes.PermissionDenied, "METHOD_NOT_ALLOWED",
		"Permission denied: a SCIM key can only provision its provider's users and groups: use another API key for %s", "method")
	targetTooLong = reason.New(codes.InvalidArgument, "INVALID_NAME", "%q is longer than any name or resource may be", "name")
)
