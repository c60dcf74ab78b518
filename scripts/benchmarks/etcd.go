package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// openEtcd starts a cluster of etcd with its default settings, and puts keys at its leader.
func openEtcd(ctx context.Context, s settings, dir string, voters int) (_ harness.Call, _ func(), err error) {
	addresses, err := freeAddresses(2 * voters)
	if err != nil {
		return nil, nil, err
	}
	var members []string
	for i, peer := range addresses[voters:] {
		members = append(members, fmt.Sprintf("node%d=http://%s", i, peer))
	}
	var nodes harness.Cluster[*node]
	end := func() {
		nodes.Kill()
		_ = os.RemoveAll(dir)
	}
	defer func() {
		if err != nil {
			end()
		}
	}()
	for i := range voters {
		n := newNode(s.etcd, "", "")
		n.GRPC, n.Log, nodes = addresses[i], os.Stderr, append(nodes, n)
		client, peer := "http://"+n.GRPC, "http://"+addresses[voters+i]
		err := n.LaunchCommand(ctx, "--name", fmt.Sprintf("node%d", i), "--data-dir", filepath.Join(dir, fmt.Sprint(i)), "--log-level", "error",
			"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", strings.Join(members, ","))
		if err != nil {
			return nil, nil, fmt.Errorf("%w: make measure builds it", err)
		}
	}
	var leader *node
	err = harness.Until(ctx, harness.Timeout, 50*time.Millisecond, "etcd has no leader", func() (bool, error) {
		leader = etcdLeader(ctx, nodes)
		return leader != nil, nil
	})
	if err != nil {
		return nil, nil, err
	}
	return leader.put, end, leader.Connect()
}

// etcdLeader returns the node that leads, if all nodes know one.
func etcdLeader(ctx context.Context, nodes []*node) (leader *node) {
	for _, n := range nodes {
		var status struct {
			Header struct {
				Member string `json:"member_id"`
			}
			Leader string
		}
		body, err := harness.Request(ctx, n.Web, http.MethodPost, "http://"+n.GRPC+"/v3/maintenance/status", "", "{}")
		if err != nil || json.Unmarshal([]byte(body), &status) != nil || status.Leader == "" || status.Leader == "0" {
			return nil
		}
		if status.Leader == status.Header.Member {
			leader = n
		}
	}
	return leader
}

// put stores in etcd what grant says, under a key of its own. etcd's own stubs are not needed: a
// request has the key as field 1, and the value as field 2.
func (n *node) put(ctx context.Context, caller, i int) error {
	principal, uri := granted(caller, i)
	var request, answer emptypb.Empty
	var raw bytes.Buffer
	for field, value := range []string{principal + uri, permission} {
		raw.Write(protowire.AppendString(protowire.AppendTag(nil, protowire.Number(field+1), protowire.BytesType), value))
	}
	request.ProtoReflect().SetUnknown(raw.Bytes())
	return n.Invoke(ctx, "/etcdserverpb.KV/Put", &request, &answer)
}
