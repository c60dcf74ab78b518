package main

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/scripts/tests/simulation/network"
)

type streamLayer struct {
	net.Listener
	process *network.Process
}

func (s streamLayer) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	return s.process.Dial(context.Background(), string(address), 0)
}

// TestKindOf notices when Raft changes how it encodes messages.
func TestKindOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := network.New(1, time.Millisecond)
		var got []messageKind
		n.Hold(func(m network.Message) bool {
			got = append(got, kindOf(m.Data))
			return false
		})
		open := func(i int) *raft.NetworkTransport {
			process := n.Start(nodeAddress(i))
			t.Cleanup(process.Kill)
			listener, err := process.Listen(nodeAddress(i).String() + ":1")
			if err != nil {
				t.Fatal(err)
			}
			return raft.NewNetworkTransport(streamLayer{listener, process}, 1, time.Second, io.Discard)
		}
		caller, called := open(0), open(1)
		defer caller.Close()
		defer called.Close()
		vote, preVote, ack := &raft.RequestVoteResponse{}, &raft.RequestPreVoteResponse{}, &raft.AppendEntriesResponse{}
		go func() {
			for _, response := range []any{*preVote, *vote, *ack, *ack, *ack} {
				rpc := <-called.Consumer()
				rpc.Respond(response, nil)
			}
		}()
		to := called.LocalAddr()
		err := errors.Join(
			caller.RequestPreVote("", to, &raft.RequestPreVoteRequest{}, preVote),
			caller.RequestVote("", to, &raft.RequestVoteRequest{}, vote),
			caller.AppendEntries("", to, &raft.AppendEntriesRequest{Term: 1}, ack),
			caller.AppendEntries("", to, &raft.AppendEntriesRequest{Term: 1, Entries: []*raft.Log{{Index: 1}}}, ack),
			caller.AppendEntries("", to, &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1}, ack),
		)
		want := []messageKind{voteRequests, voteResponses, voteRequests, voteResponses, heartbeats, acks, appends, acks, appends, acks}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	})
}
