package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/proto"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	reflectionMethod = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
	healthMethod     = "/grpc.health.v1.Health/Check"
	watchMethod      = "/grpc.health.v1.Health/Watch"
	checkMethod      = permissionsv1.PermissionsService_Check_FullMethodName

	// streams is how many calls attackers make on a connection, of those that stay open.
	streams = 100
)

// gently is slow enough that the node is never busy with the attack's calls alone.
var gently = pace{32, 10 * time.Millisecond}

// attackReflection asks for descriptions of the API and takes none of the answers.
func attackReflection(ctx context.Context, s *scene) error {
	request, err := proto.Marshal(&reflectionpb.ServerReflectionRequest{
		MessageRequest: &reflectionpb.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: permissionsv1.PermissionsService_ServiceDesc.ServiceName},
	})
	if err != nil {
		return err
	}
	connections := s.size(100, 40)
	const questions = 4
	s.sent = fmt.Sprintf("%d reflection streams of %d questions, answers not taken", connections*streams, questions)
	return s.besiegeWithFlood(ctx, connections, streams, gently, func(c *rawConn) error {
		stream, err := c.open(reflectionMethod, false)
		for range questions {
			err = errors.Join(err, c.message(stream, request, false))
		}
		return err
	})
}

// attackTimeouts makes calls that are refused, and may take 11,000 years.
func attackTimeouts(ctx context.Context, s *scene) error {
	calls := s.size(200_000, 60_000)
	s.sent = fmt.Sprintf("%d calls without a key, with `grpc-timeout: 99999999H`", calls)
	return s.besiegeWithFlood(ctx, 100, calls/100, pace{100, 5 * time.Millisecond}, func(c *rawConn) error {
		_, err := c.open(checkMethod, true, hpack.HeaderField{Name: "grpc-timeout", Value: "99999999H"})
		return err
	})
}

// attackRefusals makes calls without a key as fast as the node refuses them.
func attackRefusals(ctx context.Context, s *scene) error {
	calls := s.size(400_000, 50_000)
	s.sent = fmt.Sprintf("%d calls without a key, as fast as they are refused", calls)
	return s.besiegeWithFlood(ctx, 100, calls/100, pace{}, func(c *rawConn) error {
		_, err := c.open(checkMethod, true)
		return err
	})
}

// attackResets makes calls and takes them back at once.
func attackResets(ctx context.Context, s *scene) error {
	calls := s.size(400_000, 50_000)
	s.sent = fmt.Sprintf("%d health checks, each reset at once", calls)
	return s.besiegeWithFlood(ctx, 100, calls/100, pace{}, func(c *rawConn) error {
		stream, err := c.open(healthMethod, false)
		return errors.Join(err, c.framer.WriteRSTStream(stream, http2.ErrCodeCancel))
	})
}

// attackHeaders makes calls whose message does not come: on one connection, and on many.
func attackHeaders(ctx context.Context, s *scene) error {
	s.sent = "headers of 800 health checks, and no message: 400 on one connection, 400 on others"
	return s.besiege(ctx, s.node(), strangersMemory, func(ctx context.Context, on *siege) error {
		call := func(c *rawConn) error {
			_, err := c.open(healthMethod, false)
			return err
		}
		return errors.Join(
			on.flood(ctx, 1, 400, gently, call),
			on.flood(ctx, 400, 1, gently, call),
			harness.Sleep(ctx, time.Second),
		)
	})
}

var largeHeader = hpack.HeaderField{Name: "x-bin", Value: base64.RawStdEncoding.EncodeToString(bytes.Repeat([]byte("remit"), 500))}

// attackMetadata makes long calls with headers that take a byte on the wire and 3 KB in
// memory, since both sides remember the last ones.
func attackMetadata(ctx context.Context, s *scene) error {
	connections := s.size(100, 40)
	fields := slices.Repeat([]hpack.HeaderField{largeHeader}, 17)
	s.sent = fmt.Sprintf("%d health watches with %d KiB of headers, in %d bytes each", connections*streams, len(fields)*len(largeHeader.Value)>>10, len(fields)+30)
	return s.besiegeWithFlood(ctx, connections, streams, gently, func(c *rawConn) error {
		return c.call(watchMethod, nil, fields...)
	})
}

// attackCrumbs sends messages byte by byte, a frame each.
func attackCrumbs(ctx context.Context, s *scene) error {
	calls := s.size(200, 50)
	const crumbs = 60_000 // less than the window of a stream
	s.sent = fmt.Sprintf("%d health checks of 4 MiB, of which %d bytes come, each in a frame of its own", calls, crumbs)
	return s.besiegeWithFlood(ctx, calls/10, 10, gently, func(c *rawConn) error {
		stream, err := c.open(healthMethod, false)
		err = errors.Join(err, c.announce(stream, 4<<20))
		for range crumbs {
			if err == nil {
				err = c.framer.WriteData(stream, false, []byte{0})
			}
		}
		return err
	})
}
