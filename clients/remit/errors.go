package remit

import (
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/proto/reason"
)

// An Error describes why a call failed. A denied check is not an error.
//
// Error deliberately does not carry a gRPC status. If it did, a service that returned it would tell its own
// callers that their credentials are invalid.
type Error struct {
	// Code is the gRPC status code, such as codes.NotFound.
	Code codes.Code
	// Reason is a stable, machine-readable identifier, such as ROLE_NOT_FOUND. The API reference lists them
	// all.
	Reason string
	// Message is the human-readable description.
	Message string
	// Metadata holds the values that the error refers to, keyed by name.
	Metadata map[string]string

	cause     error
	isOfProxy bool // or of gRPC itself: no node has sent it
}

// Reasons that the client reports when it stops retrying a call.
const (
	// NoAnswer means that no node responded before the deadline.
	NoAnswer = "NO_ANSWER"
	// OutcomeUnknown means that a write may have been applied. To retry it safely, pass the request_id from
	// the metadata to [RequestID].
	OutcomeUnknown = "OUTCOME_UNKNOWN"
)

// RemovalIncomplete means that a transaction was applied, but a removal or move in it was too large to
// finish. The client's method of the same name does the rest.
const RemovalIncomplete = "REMOVAL_INCOMPLETE"

// MappedRecord means that a mapping owns a record, so it changes only with its row. The metadata names the tables. If
// "committed" is "true" there, the write has done all else, as [Client.RemovePrincipal] does.
const MappedRecord = "MAPPED_RECORD"

// DeclaredRecord means that a deployment declares a definition, so only its policy file can rename or widen it. The metadata
// names the deployment and the record.
const DeclaredRecord = "DECLARED_RECORD"

// Reasons with which [Client.Who] fails rather than return a list that is not exact.
const (
	// StoppedResources means that a holder has exceptions. See [AcceptStops].
	StoppedResources = "STOPPED_RESOURCES"
	// ListIncomplete means that others may have access through groups. See [AcceptIncomplete].
	ListIncomplete = "LIST_INCOMPLETE"
)

func (e *Error) Error() string { return "remit: " + e.Message }

// Unwrap returns the context's error if the call was canceled or its deadline passed.
func (e *Error) Unwrap() error { return e.cause }

// Reason returns the reason of an [Error], or the empty string for any other error.
func Reason(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Reason
	}
	return ""
}

// errorOf returns what gRPC says. It has no reason unless it comes from a node.
func errorOf(err error) *Error {
	s := status.Convert(err)
	why := reason.Of(err)
	if why == "UNKNOWN_METHOD" {
		return olderNode()
	}
	return &Error{Code: s.Code(), Reason: why, Message: s.Message(), Metadata: reason.Metadata(err)}
}

// olderNode is the error for a call that a node does not know, or for a response that shows that it has ignored a field.
func olderNode() *Error {
	return &Error{Code: codes.Unimplemented, Reason: "UNIMPLEMENTED",
		Message: "the node runs an older release that does not support this request: upgrade every node"}
}

// transactionError explains the rejection of an empty change. The SDK builds none, but one that a node does not know looks empty to it.
func transactionError(err *Error) *Error {
	if err.Reason == "INCOMPLETE_REQUEST" && strings.Contains(err.Message, "the change is empty") {
		return olderNode()
	}
	return err
}

// with adds a value to the metadata.
func (e *Error) with(name, value string) *Error {
	if e.Metadata == nil {
		e.Metadata = map[string]string{}
	}
	e.Metadata[name] = value
	return e
}

func unexpected(format string, args ...any) *Error {
	return &Error{Code: codes.Internal, Reason: "UNEXPECTED_ANSWER", Message: "unexpected response, probably not from a remit node: " + fmt.Sprintf(format, args...)}
}

// asError keeps a nil *Error from becoming an error that is not nil.
func asError(e *Error) error {
	if e == nil {
		return nil
	}
	return e
}
