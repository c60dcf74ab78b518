package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"regexp"
	"runtime/debug"
	"strings"

	"google.golang.org/grpc"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// echoPrefix is what the echo prints before the address it serves on.
const echoPrefix = "echo serves on "

// echo answers every call at once. It has the generated stubs and gRPC's own
// server, as any Go service, and nothing else.
type echo struct {
	permissionsv1.UnimplementedPermissionsServiceServer
	write harness.Call // before it answers a grant; may be nil
}

// echoToken is as long as a token.
var echoToken = strings.Repeat("t", 60)

// Check answers what a check that passes does.
func (echo) Check(context.Context, *permissionsv1.CheckPermissionRequest) (*permissionsv1.CheckPermissionResponse, error) {
	return &permissionsv1.CheckPermissionResponse{Passed: true, Token: echoToken}, nil
}

// GrantUserPermissionsAndRolesOnResource answers what a grant does.
func (e echo) GrantUserPermissionsAndRolesOnResource(ctx context.Context, _ *permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest) (*permissionsv1.GrantUserPermissionsAndRolesOnResourceResponse, error) {
	if e.write != nil {
		if err := e.write(ctx, 0, 0); err != nil {
			return nil, err
		}
	}
	return &permissionsv1.GrantUserPermissionsAndRolesOnResourceResponse{Token: echoToken}, nil
}

// serveEcho serves the echo until the context ends. With a folder, grants go through Raft alone, which keeps them there.
// The addresses are that of this node, and then those of all voters if it is to begin their cluster.
func serveEcho(ctx context.Context, folder string, addresses []string) error {
	var e echo
	var options []grpc.ServerOption
	if folder != "" {
		write, end, err := runRaft(folder, addresses[0], addresses[1:]...)
		if err != nil {
			return err
		}
		defer end()
		e.write, options = write, []grpc.ServerOption{grpc.NumStreamWorkers(256)}
		debug.SetGCPercent(1600) // about as much room for garbage as remit takes
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	s := grpc.NewServer(options...)
	permissionsv1.RegisterPermissionsServiceServer(s, e)
	context.AfterFunc(ctx, s.Stop)
	fmt.Println(echoPrefix + listener.Addr().String())
	return s.Serve(listener)
}

// startEcho runs this program as the echo, with more variables and flags.
func startEcho(ctx context.Context, key string, env []string, flags ...string) (*node, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	n := newNode(self, "", key, env...)
	n.Log = os.Stderr
	if err := n.LaunchCommand(ctx, append([]string{"-echo"}, flags...)...); err != nil {
		return nil, err
	}
	match, err := n.AwaitOutput(ctx, regexp.MustCompile(echoPrefix+`(\S+)\n`))
	if err != nil {
		n.Kill()
		return nil, err
	}
	n.GRPC = match[1]
	return n, n.Connect()
}

// syncs writes and syncs a small file again and again: what the disk itself takes.
func syncs(ctx context.Context, dir string, load harness.Load) (harness.Latencies, error) {
	file, err := os.CreateTemp(dir, "sync-")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	block := make([]byte, 4096)
	result, err := load.Run(ctx, func(context.Context, int, int) error {
		if _, err := file.WriteAt(block, 0); err != nil {
			return err
		}
		return file.Sync()
	})
	return result.Latencies, err
}
