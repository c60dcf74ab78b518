package rest

import (
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/proto/reason"
)

// This file words the errors of requests that are no call of the API.
var (
	unknownPath  = reason.New(codes.NotFound, "UNKNOWN_PATH", "unknown path %q", "path")
	emptySegment = reason.New(codes.NotFound, "UNKNOWN_PATH",
		"unknown path %q: it has an empty segment or a trailing slash: remove that slash, or add the missing name", "path")
	slashInName = reason.New(codes.NotFound, "UNKNOWN_PATH",
		"unknown path %q: encode a slash in a name as %%2F, and make sure that proxies forward it unchanged", "path")
	// Two services have access in their paths, and callers may have meant the other one.
	unknownAccessPath = reason.New(codes.NotFound, "UNKNOWN_PATH", "unknown path %q: the AuthZEN endpoints are under /access/v1", "path")
	unreadable        = reason.New(codes.InvalidArgument, "MALFORMED_REQUEST", "malformed request: %s", "")
	pathWrong         = reason.New(codes.InvalidArgument, "INVALID_PATH", "path segment %q %s", "segment", "")

	headerUnsupported = reason.New(codes.InvalidArgument, "INVALID_HEADER",
		"unsupported header %s: %q; omit it to send a plain %s request", "header", "", "")
	// With HTTP/1.0, half an answer looks like all of it.
	protocolOld = reason.New(codes.InvalidArgument, "OLD_PROTOCOL",
		"JSON Lines requires HTTP/1.1, not %s: in nginx, set proxy_http_version 1.1", "protocol")
	queryWrong      = reason.New(codes.InvalidArgument, "INVALID_QUERY", "invalid query string: %s", "")
	queryWithBody   = reason.New(codes.InvalidArgument, "UNKNOWN_PARAMETER", "unknown query parameter %s: %s takes its fields from the body", "parameters", "method")
	linesUndeclared = reason.New(codes.InvalidArgument, "INVALID_HEADER",
		"JSON Lines requires the header Content-Type: application/x-ndjson, not %q", "content_type")
	parameterUnknown  = reason.New(codes.InvalidArgument, "UNKNOWN_PARAMETER", "unknown query parameter %s: this endpoint accepts %s", "parameters", "")
	parameterRepeated = reason.New(codes.InvalidArgument, "INVALID_PARAMETER", "query parameter %s appears %s times: send it once", "parameter", "")
	parameterWrong    = reason.New(codes.InvalidArgument, "INVALID_PARAMETER", "invalid query parameter %s: expected %s, got %q", "parameter", "", "value")
	parameterNoText   = reason.New(codes.InvalidArgument, "INVALID_PARAMETER", "query parameter %s: %q is not valid UTF-8", "parameter", "value")
	plusInAddress     = reason.New(codes.InvalidArgument, "INVALID_PARAMETER",
		"query parameter %s contains an email address with +, which means a space in a query string: encode + as %%2B, and a space as %%20", "parameter")

	bodyNotTaken   = reason.New(codes.InvalidArgument, "INVALID_BODY", "%s takes its fields from the query string, not from a body", "method")
	bodyWrong      = reason.New(codes.InvalidArgument, "INVALID_BODY", "invalid request body: %s", "")
	bodyNoText     = reason.New(codes.InvalidArgument, "INVALID_BODY", "the body is not valid UTF-8: send it as UTF-8")
	tooManyStrings = reason.New(codes.InvalidArgument, "REQUEST_TOO_LARGE",
		"the body has %s strings, which exceeds the limit of %s: split the request", "count", "limit")
	lineNoObject = reason.New(codes.InvalidArgument, "INVALID_BODY", "the line is not a JSON object: %q", "")
	linesJoined  = reason.New(codes.InvalidArgument, "INVALID_BODY", "the line contains several objects: preserve the newlines, as curl --data-binary does")
	linesWhole   = reason.New(codes.InvalidArgument, "INVALID_PARAMETER",
		"a JSON Lines export contains all rows and no definitions: omit limit, cursor and with_definitions, or request application/json")
	endWrong = reason.New(codes.InvalidArgument, "INVALID_END",
		"%q %s: expected a date such as 2027-01-05, or a time such as 2027-01-05T17:00Z", "until", "")
	bodyContradicts = reason.New(codes.InvalidArgument, "INVALID_BODY", "%s is %q in the body but %q in the path", "field", "", "")

	restrictionsNotExported = reason.New(codes.FailedPrecondition, "RESTRICTIONS_NOT_EXPORTED",
		"%q is %s, which JSON Lines cannot represent, so a copy would allow more access: set accept_restrictions to export anyway; "+
			"with application/json, the export then lists all restrictions", "name", "restriction")
)

// Bodies that are JSON, but not of the form that a call takes.
var (
	fieldUnknown = reason.New(codes.InvalidArgument, "INVALID_BODY", "unknown field %q: the valid fields are %s", "field", "")
	fieldWrong   = reason.New(codes.InvalidArgument, "INVALID_BODY", "invalid %s: expected %s, got %s", "field", "", "")
	limitNull    = reason.New(codes.InvalidArgument, "INVALID_LINK",
		"%s is null: give it a value, or omit the field for a link without that limit", "field")
	notInPagination = reason.New(codes.InvalidArgument, "INVALID_BODY",
		`%s belongs in pagination: {"pagination": {"%s": …}}`, "field", "")
)
