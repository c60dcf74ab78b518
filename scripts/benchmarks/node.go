package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	project    = harness.Project
	permission = harness.Permission
	// connections is how many of them the callers of a node share.
	connections = 2
	// retryDelay is how long a client waits after an error.
	retryDelay = 10 * time.Millisecond
)

// A node is a remit, or a server that is compared with it.
type node struct {
	harness.Node
	heap *harness.Heap // with harness.TraceHeap, after restart
}

func newNode(binary, data, key string, env ...string) *node {
	return &node{Node: harness.Node{
		Binary: binary, Data: data, Env: env, Flags: []string{"--log-level", "warn"}, Connections: connections, Client: harness.NewClient(key),
	}}
}

// transient reports whether a call may succeed if it is repeated.
func transient(err error) bool {
	return status.Code(err) == codes.Unavailable || status.Code(err) == codes.DeadlineExceeded
}

// granted returns one of many grants, each on a resource of its own.
func granted(caller, i int) (principal, uri string) {
	return fmt.Sprintf("usr_%03d", i%1000), fmt.Sprintf("/folder/%02d/document/%07d", caller, i)
}

func (n *node) grant(ctx context.Context, caller, i int) error {
	principal, uri := granted(caller, i)
	return n.Grant(ctx, principal, uri)
}

func (n *node) revoke(ctx context.Context, caller, i int) error {
	principal, uri := granted(caller, i)
	return n.Revoke(ctx, principal, uri)
}

// check asks whether what was granted holds, on a resource below it.
func (n *node) check(ctx context.Context, caller, i int, consistency permissionsv1.Consistency, token string) error {
	principal, uri := granted(caller, i)
	request := n.CheckRequest(principal, uri+"/page/1")
	request.Consistency, request.Token = consistency, token
	return n.Check(ctx, request)
}

// from shifts the numbers of calls, so that they write what no earlier load has.
func from(first int, call harness.Call) harness.Call {
	return func(ctx context.Context, caller, i int) error { return call(ctx, caller, first+i) }
}

// disk returns how many bytes the node's log and its snapshots take.
func (n *node) disk() (log, snapshots int64, err error) {
	info, err := os.Stat(filepath.Join(n.Data, "raft.db"))
	if err != nil {
		return 0, 0, err
	}
	err = filepath.WalkDir(filepath.Join(n.Data, "snapshots"), func(_ string, entry os.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			var file os.FileInfo
			if file, err = entry.Info(); err == nil {
				snapshots += file.Size()
			}
		}
		if errors.Is(err, os.ErrNotExist) {
			err = nil // an older snapshot that is being removed
		}
		return err
	})
	return info.Size(), snapshots, err
}

// newestSnapshot returns the revision and the file of the newest complete snapshot, 0 if there is none.
func (n *node) newestSnapshot() (revision uint64, file string) {
	dirs, _ := filepath.Glob(filepath.Join(n.Data, "snapshots", "*-*-*")) // Raft names them by term, index and time
	for _, dir := range dirs {
		if index, _ := strconv.ParseUint(strings.Split(filepath.Base(dir), "-")[1], 10, 64); index > revision && filepath.Ext(dir) == "" {
			revision, file = index, filepath.Join(dir, "state.bin")
		}
	}
	return revision, file
}
