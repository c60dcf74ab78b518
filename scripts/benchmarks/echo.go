package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"

	"google.golang.org/grpc"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// An echo is an empty server, the baseline for checks. It decodes each request and allows it, with the libraries' default settings.
type echo struct {
	permissionsv1.UnimplementedPermissionsServiceServer
}

// echoPrefix is what an echo prints before its address.
const echoPrefix = "echo serves on "

// echoToken is as long as a real token.
var echoToken = strings.Repeat("t", 60)

type jsonCheck struct {
	Project     string   `json:"project_name"`
	Principal   string   `json:"principal_id"`
	Resources   []string `json:"resource_uris"`
	Permissions []string `json:"permissions"`
}

type jsonDecision struct {
	Passed  bool     `json:"passed"`
	Missing []string `json:"missing_permissions"`
	Token   string   `json:"token"`
}

// Check allows a gRPC check.
func (echo) Check(context.Context, *permissionsv1.CheckPermissionRequest) (*permissionsv1.CheckPermissionResponse, error) {
	return &permissionsv1.CheckPermissionResponse{Passed: true, Token: echoToken}, nil
}

// ServeHTTP allows a REST check.
func (echo) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := json.NewDecoder(r.Body).Decode(new(jsonCheck)); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(jsonDecision{true, []string{}, echoToken}) // the client notices a failure
}

// serveEcho serves "grpc" or "rest" until the context is cancelled.
func serveEcho(ctx context.Context, protocol string) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	fmt.Println(echoPrefix + listener.Addr().String())
	if protocol == "rest" {
		return (&http.Server{Handler: echo{}}).Serve(listener)
	}
	server := grpc.NewServer()
	permissionsv1.RegisterPermissionsServiceServer(server, echo{})
	return server.Serve(listener)
}

// startEcho runs this binary as an echo. The caller stops it unless there is an error.
func (s settings) startEcho(ctx context.Context, protocol string, env ...string) (_ *cluster, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c := &cluster{}
	defer c.stopOnError(&err)
	if c.leader, err = c.add(self, s.dir, harness.NewKey(), env...); err != nil {
		return nil, err
	}
	if err := c.leader.LaunchCommand(ctx, "-echo", protocol); err != nil {
		return nil, err
	}
	match, err := c.leader.AwaitOutput(ctx, regexp.MustCompile(echoPrefix+`(\S+)\n`))
	if err != nil {
		return nil, err
	}
	c.leader.GRPC, c.leader.HTTP = match[1], match[1]
	return c, c.leader.Connect()
}
