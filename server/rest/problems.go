package rest

import (
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/proto/reason"
)

// This file words the errors of requests that are no call of the API.
var (
	unknownPath  = reason.New(codes.NotFound, "UNKNOWN_PATH", "unknown path %q", "path")
	emptySegment = reason.New(codes.NotFound, "UNKNOWN_PATH",
		"unknown path %q: there is nothing between two slashes, or after the last one: leave that slash out, or put a name there", "path")
	slashInName = reason.New(codes.NotFound, "UNKNOWN_PATH",
		"unknown path %q: in a name, write a slash as %%2F, and let proxies pass that on as it is", "path")
	// Two services have access in their paths, and callers may have meant the other one.
	unknownAccessPath = reason.New(codes.NotFound, "UNKNOWN_PATH", "unknown path %q: the calls of AuthZEN are below /access/v1", "path")
	unreadable        = reason.New(codes.InvalidArgument, "MALFORMED_REQUEST", "the request cannot be read: %s", "")
	pathWrong         = reason.New(codes.InvalidArgument, "INVALID_PATH", "path segment %q %s", "segment", "")

	headerUnsupported = reason.New(codes.InvalidArgument, "INVALID_HEADER",
		"header %s is %q, which remit does not do: leave it out, and the request is a simple %s", "header", "", "")
	// With HTTP/1.0, half an answer looks like all of it.
	protocolOld       = reason.New(codes.InvalidArgument, "OLD_PROTOCOL", "JSON lines need HTTP/1.1, and not %s: set proxy_http_version 1.1 in nginx", "protocol")
	queryWrong        = reason.New(codes.InvalidArgument, "INVALID_QUERY", "query: %s", "")
	queryWithBody     = reason.New(codes.InvalidArgument, "UNKNOWN_PARAMETER", "unknown query parameter %s: %s takes its fields from the body", "parameters", "method")
	linesUndeclared   = reason.New(codes.InvalidArgument, "INVALID_HEADER", "JSON lines need the header Content-Type: application/x-ndjson, and not %q", "content_type")
	parameterUnknown  = reason.New(codes.InvalidArgument, "UNKNOWN_PARAMETER", "unknown query parameter %s: this call takes %s", "parameters", "")
	parameterRepeated = reason.New(codes.InvalidArgument, "INVALID_PARAMETER", "query parameter %s is given %s times", "parameter", "")
	parameterWrong    = reason.New(codes.InvalidArgument, "INVALID_PARAMETER", "query parameter %s takes %s, not %q", "parameter", "", "value")
	parameterNoText   = reason.New(codes.InvalidArgument, "INVALID_PARAMETER", "query parameter %s: %q is not valid UTF-8", "parameter", "value")
	plusInAddress     = reason.New(codes.InvalidArgument, "INVALID_PARAMETER",
		"query parameter %s has an address with +, which means a blank in a query: write + as %%2B, and a blank as %%20", "parameter")

	bodyNotTaken    = reason.New(codes.InvalidArgument, "INVALID_BODY", "%s takes its fields from the query, not from a body", "method")
	bodyWrong       = reason.New(codes.InvalidArgument, "INVALID_BODY", "body: %s", "")
	bodyNoText      = reason.New(codes.InvalidArgument, "INVALID_BODY", "the body is not valid UTF-8: send it as UTF-8")
	tooManyStrings  = reason.New(codes.InvalidArgument, "REQUEST_TOO_LARGE", "the body has %s strings, %s at most: split the request", "count", "limit")
	lineNoObject    = reason.New(codes.InvalidArgument, "INVALID_BODY", "the line is no JSON object: %q", "")
	linesJoined     = reason.New(codes.InvalidArgument, "INVALID_BODY", "there are several objects in one line: send the ends of lines, too, as curl --data-binary does")
	linesWhole      = reason.New(codes.InvalidArgument, "INVALID_PARAMETER", "JSON lines have all rows, and no definitions: leave out limit, cursor and with_definitions, or ask for application/json")
	endWrong        = reason.New(codes.InvalidArgument, "INVALID_END", "%q %s: give a day such as 2027-01-05, or a time such as 2027-01-05T17:00Z", "until", "")
	bodyContradicts = reason.New(codes.InvalidArgument, "INVALID_BODY", "%s is %q in the body and %q in the path", "field", "", "")

	restrictionsNotExported = reason.New(codes.FailedPrecondition, "RESTRICTIONS_NOT_EXPORTED", "%q is %s, which JSON lines leave out, so a copy "+
		"would allow more: set accept_restrictions to export anyway; with application/json, that lists them all", "name", "restriction")
)

// Bodies that are JSON, but not of the form that a call takes.
var (
	fieldUnknown    = reason.New(codes.InvalidArgument, "INVALID_BODY", "unknown field %q: there are %s", "field", "")
	fieldWrong      = reason.New(codes.InvalidArgument, "INVALID_BODY", "%s takes %s, not %s", "field", "", "")
	notInPagination = reason.New(codes.InvalidArgument, "INVALID_BODY",
		`%s stands in pagination: {"pagination": {"%s": …}}`, "field", "")
)
