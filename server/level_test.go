package server

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// oldNode is a node whose state is of the first level.
func oldNode(t *testing.T) *node {
	n := newNodeAt(t, 1)
	n.cluster.change(func(f *fakeCluster) {
		for i := range f.members {
			f.members[i].SupportedLevel = fsm.MaxLevel
		}
	})
	return n
}

// The level rises when the last node was upgraded, and not before.
func TestLevelRises(t *testing.T) { synctest.Test(t, testLevelRises) }

func testLevelRises(t *testing.T) {
	n := oldNode(t)
	n.cluster.change(func(f *fakeCluster) {
		f.members[1].SupportedLevel = 1
		f.members[2].Reached = false
	})
	look := func(want string) {
		t.Helper()
		reason, err := n.server.jobs.Levels.RaiseOnce(t.Context())
		if err != nil || !strings.Contains(reason, want) || (want == "") != (reason == "") {
			t.Errorf("%q, %v, want %q", reason, err, want)
		}
	}
	look(`node "b" (` + idB + `) only supports up to level 1: upgrade it`)
	n.cluster.change(func(f *fakeCluster) { f.members[1].SupportedLevel = fsm.MaxLevel })
	look(`cannot ask node "c" (` + idC + `)`)
	if got := n.store.State().Level; got != 1 || len(n.log.commands(t)) > 0 {
		t.Fatalf("level %d, commands %v", got, n.log.commands(t))
	}
	n.cluster.change(func(f *fakeCluster) { f.members[2].Reached = true })
	n.run()
	await(t, "the level has risen", func() bool { return n.store.State().Level == fsm.MaxLevel })
	await(t, "it is logged", func() bool { return strings.Contains(n.output.String(), "level raised") })
	if c := n.log.last(t); c.Envelope.Key != (fsm.ID{}) {
		t.Errorf("the command is %+v", c)
	}
	api := n.client(serviceName)
	_, err := api.operate().AddMember(api.ctx, &clusterv1.AddMemberRequest{Id: "old", SupportedLevel: 1})
	wantReason(t, err, "LEVEL_TOO_LOW")
}

// A node that does not support the next level does not propose it, nor does one
// that does not lead.
func TestLevelStays(t *testing.T) {
	n := oldNode(t)
	n.server.jobs.Levels.Highest = 1
	if reason, err := n.server.jobs.Levels.RaiseOnce(t.Context()); err != nil || reason != "" {
		t.Errorf("%q, %v", reason, err)
	}
	n.server.jobs.Levels.Highest = fsm.MaxLevel
	for _, log := range []rpc.Log{followerLog{n.log, nil, nil}, followerLog{n.log, nil, errors.New("no leader")}} {
		n.server.pipeline.States.Log = log
		if reason, err := n.server.jobs.Levels.RaiseOnce(t.Context()); err != nil || reason != "" {
			t.Errorf("%q, %v", reason, err)
		}
	}
	if len(n.log.commands(t)) > 0 || n.store.State().Level != 1 {
		t.Errorf("commands %v", n.log.commands(t))
	}
}

// What waits is logged once, and what fails is tried again.
func TestLevelRisesLater(t *testing.T) { synctest.Test(t, testLevelRisesLater) }

func testLevelRisesLater(t *testing.T) {
	n := oldNode(t)
	n.log.hook(func(l *memoryLog) { l.before = failing(1, errors.New("the disk is full")) })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.server.jobs.Levels.Raise(ctx)
	}()
	await(t, "the level has risen", func() bool { return n.store.State().Level == fsm.MaxLevel })
	cancel()
	select {
	case <-ended:
	case <-time.After(20 * time.Second):
		t.Fatal("the loop goes on")
	}
	if lines := n.output.String(); strings.Count(lines, "the disk is full") != 1 {
		t.Errorf("logged %s", lines)
	}
}

func TestAdmitReplica(t *testing.T) {
	current, older := newNode(t).ready().server, newNodeAt(t, 30).server
	_, err := older.AdmitReplica("a", fsm.MaxLevel, 0)
	wantReason(t, err, "LEVEL_TOO_LOW")
	_, err = current.AdmitReplica("a", fsm.MaxLevel-1, 0)
	wantReason(t, err, "LEVEL_TOO_LOW")
	_, err = current.AdmitReplica("a", fsm.MaxLevel, 1000)
	wantReason(t, err, "NODE_TOO_SMALL")
	done, err := current.AdmitReplica("a", fsm.MaxLevel, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	done()
}
