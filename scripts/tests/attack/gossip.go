package main

import (
	"bytes"
	"compress/lzw"
	"context"
	"encoding/binary"
	"fmt"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// How messages of gossip begin, as memberlist numbers them.
const (
	gossipState      = 6
	gossipMessage    = 8
	gossipCompressed = 9
	gossipEncrypted  = 10
)

// gossip sends the same on many connections to the gossip port, all of which stay.
func (on *siege) gossip(ctx context.Context, connections int, message []byte) error {
	return harness.Each(ctx, 32, connections, func(ctx context.Context, _ int) error {
		conn, err := dial(ctx, on.node.Gossip)
		if err != nil {
			return ctx.Err()
		}
		on.join(conn)
		_, _ = conn.Write(message)
		return nil
	})
}

// attackGossip sends encrypted states that nobody can decrypt.
func attackGossip(ctx context.Context, s *scene) error {
	connections := s.size(200, 50)
	const size = 20 << 20 // the most that memberlist takes
	s.sent = fmt.Sprintf("%d states of 20 MiB without the gossip key", connections)
	n := s.node()
	n.Env = append(n.Env, "REMIT_GOSSIP_KEY="+harness.NewGossipKey())
	state := append(binary.BigEndian.AppendUint32([]byte{gossipEncrypted}, size), make([]byte, size-1)...)
	return s.besiege(ctx, n, strangersMemory, func(ctx context.Context, on *siege) error { return on.gossip(ctx, connections, state) })
}

// attackGossipNodes announces states of a million nodes to a node without a gossip key.
func attackGossipNodes(ctx context.Context, s *scene) error {
	connections := s.size(200, 50)
	head, err := msgpack.Marshal(map[string]any{"Nodes": 1 << 20, "UserStateLen": 0, "Join": false})
	if err != nil {
		return err
	}
	s.sent = fmt.Sprintf("%d states of a million nodes, in %d bytes each, without a gossip key on either side", connections, len(head)+1)
	return s.besiege(ctx, s.node(), strangersMemory, func(ctx context.Context, on *siege) error {
		return on.gossip(ctx, connections, append([]byte{gossipState}, head...))
	})
}

// attackGossipLength sends one message that claims to be as long as a number can say.
func attackGossipLength(ctx context.Context, s *scene) error {
	head, err := msgpack.Marshal(map[string]any{"UserMsgLen": 1 << 62})
	if err != nil {
		return err
	}
	s.sent = "1 gossip message that says it has 2^62 bytes, without a gossip key on either side"
	return s.besiege(ctx, s.node(), strangersMemory, func(ctx context.Context, on *siege) error {
		return on.gossip(ctx, 1, append([]byte{gossipMessage}, head...))
	})
}

// attackGossipBomb sends a few compressed messages that are a thousand times as large
// in the node's memory.
func attackGossipBomb(ctx context.Context, s *scene) error {
	const connections, size = 4, 1 << 30
	var packed bytes.Buffer
	packer := lzw.NewWriter(&packed, lzw.LSB, 8)
	for zeros := make([]byte, 1<<20); packed.Len() < size/1400; {
		if _, err := packer.Write(zeros); err != nil {
			return err
		}
	}
	if err := packer.Close(); err != nil {
		return err
	}
	message, err := msgpack.Marshal(map[string]any{"Algo": 0, "Buf": packed.Bytes()})
	if err != nil {
		return err
	}
	s.sent = fmt.Sprintf("%d compressed gossip messages of %d KiB, without a gossip key on either side", connections, packed.Len()>>10)
	return s.besiege(ctx, s.node(), strangersMemory, func(ctx context.Context, on *siege) error {
		return on.gossip(ctx, connections, append([]byte{gossipCompressed}, message...))
	})
}
