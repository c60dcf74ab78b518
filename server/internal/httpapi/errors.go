package httpapi

import (
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/proto/reason"
)

// These are the problems of requests that are no call of any API.
var (
	MethodNotAllowed = reason.New(codes.Unimplemented, "UNKNOWN_METHOD", "method %q is not allowed on %q: use %s", "method", "path", "allowed")
	BodyTooLarge     = reason.New(codes.InvalidArgument, "BODY_TOO_LARGE", "the request body exceeds the limit of %s bytes: send less at a time", "limit")
	AddressTooLong   = reason.New(codes.InvalidArgument, "ADDRESS_TOO_LONG",
		"the URL exceeds the limit of %s bytes: send long lists in the body of a POST, which these endpoints also accept, or request less at a time", "limit")
	HeadersTooLarge = reason.New(codes.InvalidArgument, "HEADERS_TOO_LARGE",
		"the URL and headers exceed the limit of %s bytes: if the token is too long, configure the identity provider to include fewer groups; "+
			"otherwise send fewer or shorter headers, such as cookies, and put long lists in the body of a POST", "limit")
	BodyUnreadable = reason.New(codes.InvalidArgument, "INVALID_BODY", "cannot read the request body: %s", "")

	headerRepeated   = reason.New(codes.InvalidArgument, "INVALID_HEADER", "header %s appears %s times: send it once", "header", "")
	headerWrong      = reason.New(codes.InvalidArgument, "INVALID_HEADER", "header %s contains characters that are not printable ASCII", "header")
	headerNotEncoded = reason.New(codes.InvalidArgument, "INVALID_HEADER",
		"header %s contains characters that are not printable ASCII: percent-encode them as UTF-8", "header")
	keyWrong         = reason.New(codes.Unauthenticated, "API_KEY_MALFORMED", "header %s contains characters that are not printable ASCII", "header")
	contentTypeWrong = reason.New(codes.InvalidArgument, "INVALID_HEADER",
		"unsupported %s %q: send the header 'Content-Type: application/json'", "header", "content_type")

	codingUnknown = reason.New(codes.InvalidArgument, "UNKNOWN_CODING",
		"unsupported %s %q: use gzip, or send the body uncompressed", "header", "coding")

	bodyUTF16   = reason.New(codes.InvalidArgument, "INVALID_BODY", "the body is UTF-16: send it as UTF-8")
	bodyPacked  = reason.New(codes.InvalidArgument, "INVALID_BODY", "the body is gzip-compressed: send the header 'Content-Encoding: gzip'")
	lineTooLong = reason.New(codes.InvalidArgument, "LINE_TOO_LONG",
		"the line exceeds the limit of %s bytes: send one row per line and preserve the newlines, as curl --data-binary does", "limit")
	linesQuiet   = reason.New(codes.DeadlineExceeded, "IMPORT_QUIET", "no row was received for %s: send the rows again without pausing", "limit")
	bodyEmpty    = reason.New(codes.InvalidArgument, "INVALID_BODY", "the body is empty: expected a JSON object")
	bodyNoObject = reason.New(codes.InvalidArgument, "INVALID_BODY", "the body is not a JSON object: %q", "")
)

// statuses are the HTTP statuses of the gRPC codes that callers may meet. Every
// other code is a fault of ours and is answered as INTERNAL.
var statuses = map[codes.Code]int{
	codes.Canceled:           499, // nobody reads it; nginx's number for logs
	codes.InvalidArgument:    http.StatusBadRequest,
	codes.FailedPrecondition: http.StatusBadRequest,
	codes.OutOfRange:         http.StatusGone, // HISTORY_NOT_KEPT, LIST_EXPIRED
	codes.DeadlineExceeded:   http.StatusGatewayTimeout,
	codes.NotFound:           http.StatusNotFound,
	codes.AlreadyExists:      http.StatusConflict,
	codes.PermissionDenied:   http.StatusForbidden,
	codes.ResourceExhausted:  http.StatusTooManyRequests,
	codes.Unimplemented:      http.StatusNotImplemented,
	codes.Internal:           http.StatusInternalServerError,
	codes.Unavailable:        http.StatusServiceUnavailable,
	codes.Unauthenticated:    http.StatusUnauthorized,
}

// exactStatuses are those of problems for which HTTP has a status of its own.
var exactStatuses = map[*reason.Problem]int{
	MethodNotAllowed: http.StatusMethodNotAllowed,
	BodyTooLarge:     http.StatusRequestEntityTooLarge,
	AddressTooLong:   http.StatusRequestURITooLong,
	HeadersTooLarge:  http.StatusRequestHeaderFieldsTooLarge,
	codingUnknown:    http.StatusUnsupportedMediaType,
}

// Status is the HTTP status of an error, and its gRPC code. Every code that is not in the table is a fault of ours.
func Status(err error) (int, codes.Code) {
	for problem, exact := range exactStatuses {
		if problem.Is(err) {
			return exact, status.Code(err)
		}
	}
	if reason.Of(err) == "MAPPING_STALE" { // a gateway that passed on 400 would blame its user
		return http.StatusServiceUnavailable, status.Code(err)
	}
	if known, ok := statuses[status.Code(err)]; ok {
		return known, status.Code(err)
	}
	return http.StatusInternalServerError, codes.Internal
}
