package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// startEtcd starts an etcd cluster with default settings. The caller stops it unless there is an error.
func (s settings) startEtcd(ctx context.Context, voters int) (_ *cluster, err error) {
	c := &cluster{}
	defer c.stopOnError(&err)
	var members []string
	for range voters {
		n, err := c.add(s.etcd, s.dir, "")
		if err != nil {
			return nil, err
		}
		if err := n.Reserve(); err != nil {
			return nil, err
		}
		members = append(members, n.Name+"=http://"+n.Raft)
	}
	for _, n := range c.nodes {
		client, peer := "http://"+n.GRPC, "http://"+n.Raft
		n.Log = os.Stderr
		err := n.LaunchCommand(ctx, "--name", n.Name, "--data-dir", n.Data, "--log-level", "error",
			"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", strings.Join(members, ","))
		if err != nil {
			return nil, fmt.Errorf("%w: make measure builds it", err)
		}
	}
	err = harness.Until(ctx, harness.Timeout, 50*time.Millisecond, "etcd has no leader", func() (bool, error) {
		c.leader = etcdLeader(ctx, c.nodes)
		return c.leader != nil, nil
	})
	if err != nil {
		return nil, err
	}
	return c, c.leader.Connect()
}

// etcdLeader returns the node that leads, if all nodes know one.
func etcdLeader(ctx context.Context, nodes []*harness.Node) (leader *harness.Node) {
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

// put stores the equivalent of a grant in etcd. It needs none of etcd's stubs: the key is field 1 of the request, and the value field 2.
func put(ctx context.Context, n *harness.Node, caller, i int) error {
	principal, uri := granted(caller, i)
	var request, response emptypb.Empty
	var raw []byte
	for field, value := range []string{principal + uri, permission} {
		raw = protowire.AppendString(protowire.AppendTag(raw, protowire.Number(field+1), protowire.BytesType), value)
	}
	request.ProtoReflect().SetUnknown(raw)
	return n.Invoke(ctx, "/etcdserverpb.KV/Put", &request, &response)
}
