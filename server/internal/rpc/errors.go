package rpc

import (
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/proto/reason"
)

// StatusOf is the one place where errors become gRPC's, each with a reason. REST derives its
// own from them.
func StatusOf(err error) error {
	if err == nil {
		return nil
	}
	var open *AttemptError
	var rejected *fsm.Error
	var invalid *index.URIError
	switch {
	case errors.As(err, &open):
		return open.status()
	case errors.As(err, &rejected):
		name := rejected.Reason()
		if name == "" { // the state remembers it from an older release
			name = reason.OfCode(codes.Code(rejected.Code))
		}
		return reason.Error(codes.Code(rejected.Code), name, rejected.Error(), rejected.Metadata())
	case errors.As(err, &invalid):
		return reason.Error(codes.InvalidArgument, "INVALID_RESOURCE_URI", err.Error(),
			map[string]string{"resource": invalid.URI, "problem": string(invalid.Problem), "value": invalid.Value})
	}
	return reason.Ensure(err)
}

// MessageOf is an error's text, without the frame that a gRPC status puts around it.
func MessageOf(err error) string {
	if s, ok := status.FromError(err); ok {
		return s.Message()
	}
	return err.Error()
}
