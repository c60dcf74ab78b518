package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/protobuf/proto"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// authorization is the tenant's key as a header.
func (t *tenant) authorization() hpack.HeaderField {
	return hpack.HeaderField{Name: "authorization", Value: "Bearer " + t.Key}
}

// largest is the size of the largest message that a node takes.
const largest = 4 << 20

// An unfinished message is all but the last byte of the largest one, and then nothing
// until its context ends.
type unfinished struct {
	ctx  context.Context
	head io.Reader
	left int
}

func newUnfinished(ctx context.Context) io.ReadCloser {
	return io.NopCloser(&unfinished{ctx, strings.NewReader("\x00\x00\x40\x00\x00"), largest - 1})
}

func (u *unfinished) Read(b []byte) (int, error) {
	if n, err := u.head.Read(b); err == nil {
		return n, nil
	}
	if u.left == 0 {
		<-u.ctx.Done()
		return 0, u.ctx.Err()
	}
	n := min(len(b), u.left)
	clear(b[:n])
	u.left -= n
	return n, nil
}

// send makes calls on several connections and returns at once. They go on until the
// attackers leave.
func (on *siege) send(ctx context.Context, connections, calls int, method, key string, body func(ctx context.Context) io.ReadCloser) error {
	sending, stop := context.WithCancel(ctx)
	on.join(closer(stop))
	for range connections {
		transport := &http.Transport{Protocols: new(http.Protocols), DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			if err == nil {
				on.join(conn)
			}
			return conn, err
		}}
		transport.Protocols.SetUnencryptedHTTP2(true)
		for range calls {
			request, err := http.NewRequestWithContext(sending, http.MethodPost, "http://"+on.node.GRPC+method, body(sending))
			if err != nil {
				return err
			}
			request.Header.Set("Content-Type", "application/grpc")
			request.Header.Set("TE", "trailers")
			if key != "" {
				request.Header.Set("Authorization", "Bearer "+key)
			}
			go func() {
				if answer, err := transport.RoundTrip(request); err == nil {
					_, _ = io.Copy(io.Discard, answer.Body)
					_ = answer.Body.Close()
				}
			}()
		}
	}
	return ctx.Err()
}

// closer is a function that ends something, as an io.Closer.
type closer func()

// Close calls the function.
func (c closer) Close() error {
	c()
	return nil
}

// attackMessages sends requests of 4 MiB that do not end, with a key.
func attackMessages(ctx context.Context, s *scene) error {
	connections, calls := 10, s.size(100, 30)
	s.sent = fmt.Sprintf("%d checks of 4 MiB, all but the last byte, with a key", connections*calls)
	return s.besiegeWithKey(ctx, s.node(), func(ctx context.Context, on *siege, hostile *tenant) error {
		return errors.Join(on.send(ctx, connections, calls, checkMethod, hostile.Key, newUnfinished), on.linger(ctx))
	})
}

// attackUnfinished is attackMessages without a key.
func attackUnfinished(ctx context.Context, s *scene) error {
	connections, calls := 10, s.size(100, 30)
	s.sent = fmt.Sprintf("%d health checks of 4 MiB, all but the last byte", connections*calls)
	return s.besiege(ctx, s.node(), strangersMemory, func(ctx context.Context, on *siege) error {
		return errors.Join(on.send(ctx, connections, calls, healthMethod, "", newUnfinished), on.linger(ctx))
	})
}

// attackEmptyNames sends requests whose two million empty names take eight times as much
// memory as on the wire.
func attackEmptyNames(ctx context.Context, s *scene) error {
	connections, calls := 10, s.size(40, 10)
	s.sent = fmt.Sprintf("%d checks of 4 MiB of empty names, with a key", connections*calls)
	const emptyName = "\x1a\x00" // a resource_uri
	message := append(binary.BigEndian.AppendUint32([]byte{0}, largest), strings.Repeat(emptyName, largest/len(emptyName))...)
	return s.besiegeWithKey(ctx, s.node(), func(ctx context.Context, on *siege, hostile *tenant) error {
		return errors.Join(on.send(ctx, connections, calls, checkMethod, hostile.Key, func(context.Context) io.ReadCloser {
			return io.NopCloser(bytes.NewReader(message))
		}), on.linger(ctx))
	})
}

// attackAnswers asks for large answers and takes none.
func attackAnswers(ctx context.Context, s *scene) error {
	calls := s.size(4000, 1000)
	s.sent = fmt.Sprintf("%d lists of roles with 1000 permissions each, answers not taken, with a key", calls)
	return s.besiegeWithKey(ctx, s.node(), func(ctx context.Context, on *siege, hostile *tenant) error {
		if err := hostile.createRoles(ctx, 10); err != nil {
			return err
		}
		request, err := proto.Marshal(&permissionsv1.ListRolesRequest{ProjectName: project})
		if err != nil {
			return err
		}
		return errors.Join(on.flood(ctx, calls/streams, streams, gently, func(c *rawConn) error {
			return c.call(permissionsv1.PermissionsService_ListRoles_FullMethodName, request, hostile.authorization())
		}), on.linger(ctx))
	})
}

// attackConnections opens connections with a key, each with a check, and then silent ones, until the
// node has no more files.
func attackConnections(ctx context.Context, s *scene) error {
	const files, connections, silent = 1024, 1500, 300
	s.sent = fmt.Sprintf("%d connections with a key and a check each, and %d silent ones to each of the 4 ports, to a node that may open %d files", connections, silent, files)
	n := s.node()
	n.files = files
	return s.besiegeWithKey(ctx, n, func(ctx context.Context, on *siege, hostile *tenant) error {
		request, err := hostile.encodedCheck()
		if err != nil {
			return err
		}
		err = on.flood(ctx, connections, 1, gently, func(c *rawConn) error {
			return c.call(checkMethod, request, hostile.authorization())
		})
		on.beSilent(ctx, silent)
		return errors.Join(err, on.linger(ctx))
	})
}
