package remit

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/registry"
	"github.com/remit-io/remit/proto/revision"
)

// A world has gRPC servers that answer as a test says, in virtual time. Real nodes are in scripts/tests/clients.
type world struct {
	t *testing.T

	mu        sync.Mutex
	listeners map[string]*bufconn.Listener
	hosts     map[string][]string
	answer    func(seen) (proto.Message, error)
	seen      []seen
}

// seen is a call as a node sees it.
type seen struct {
	ctx     context.Context
	node    string
	request proto.Message
	headers metadata.MD
}

func (s seen) hang() (proto.Message, error) {
	<-s.ctx.Done()
	return nil, s.ctx.Err()
}

func tokenAt(epoch byte, number uint64) string {
	return revision.Token{Cluster: [16]byte{1}, Epoch: [16]byte{epoch}, Revision: number}.String()
}

// yes is what a node says by default.
func yes(s seen) (proto.Message, error) {
	switch s.request.(type) {
	case *changesv1.ApplyRequest:
		return &changesv1.ApplyResponse{Token: tokenAt(0, 10)}, nil
	case *historyv1.AwaitChangeRequest:
		return s.hang()
	}
	return &permissionsv1.CheckPermissionResponse{Passed: true, Token: tokenAt(0, 20)}, nil
}

var threeNodes = []string{"127.0.0.1:1", "127.0.0.2:1", "127.0.0.3:1"}

func inWorld(t *testing.T, test func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, listeners: map[string]*bufconn.Listener{}, answer: yes}
		for _, address := range threeNodes {
			server := grpc.NewServer(grpc.MaxHeaderListSize(16<<10),
				grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error { return w.serve(address, stream) }))
			w.listeners[address] = bufconn.Listen(1 << 16)
			go server.Serve(w.listeners[address])
			t.Cleanup(server.Stop)
		}
		test(t, w)
	})
}

func (w *world) serve(node string, stream grpc.ServerStream) error {
	name, _ := grpc.MethodFromServerStream(stream)
	method, _ := registry.Files.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(name[1:], "/", ".")))
	kind, _ := registry.Types.FindMessageByName(method.(protoreflect.MethodDescriptor).Input().FullName())
	s := seen{ctx: stream.Context(), node: node, request: kind.New().Interface()}
	s.headers, _ = metadata.FromIncomingContext(s.ctx)
	if err := stream.RecvMsg(s.request); err != nil {
		return err
	}
	w.mu.Lock()
	answer := w.answer
	if _, follows := s.request.(*historyv1.AwaitChangeRequest); !follows {
		w.seen = append(w.seen, s)
	}
	w.mu.Unlock()
	message, err := answer(s)
	if err != nil {
		return err
	}
	return stream.SendMsg(message)
}

func (w *world) answers(answer func(seen) (proto.Message, error)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.answer = answer
}

// calls returns those since the last time, without those of a cache's follower.
func (w *world) calls() (all []seen) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all, w.seen = w.seen, nil
	return all
}

func (w *world) name(host string, addresses ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hosts = map[string][]string{host: addresses}
}

func (w *world) client(config Config) *Client {
	if config.Addresses == nil {
		config.Addresses = threeNodes
	}
	config.Key, config.Insecure = "secret", true
	config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
		if listener := w.listeners[address]; listener != nil {
			return listener.DialContext(ctx)
		}
		return nil, errors.New("connection refused")
	})}
	c, err := New(config)
	if err != nil {
		w.t.Fatal(err)
	}
	c.nodes.lookupHost = func(_ context.Context, host string) ([]string, error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.hosts[host] == nil {
			return nil, fmt.Errorf("no such host %s", host)
		}
		return append([]string{}, w.hosts[host]...), nil
	}
	w.t.Cleanup(func() { c.Close() })
	return c
}

// check returns how long a check takes, and why it fails.
func (w *world) check(c *Client, options ...QuestionOption) (time.Duration, error) {
	started := time.Now()
	allowed, err := c.Check(w.t.Context(), Principal("anna"), "read", "/a", options...)
	if allowed != (err == nil) {
		w.t.Errorf("allowed is %t, with the error %v", allowed, err)
	}
	return time.Since(started), err
}

func (w *world) mustCheck(c *Client, options ...QuestionOption) time.Duration {
	w.t.Helper()
	took, err := w.check(c, options...)
	if err != nil {
		w.t.Fatal(err)
	}
	return took
}
