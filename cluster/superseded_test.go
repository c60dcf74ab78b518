package cluster

import (
	"testing"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/gossip"
)

func TestSuccessorOf(t *testing.T) {
	own := logID{uuid.New(), uuid.New()}
	voter, replica, other := uuid.New(), uuid.New(), uuid.New()
	node := func(id uuid.UUID, address string, epoch uuid.UUID) gossip.Node {
		return gossip.Node{Address: gossip.Address{ID: id, GossipAddr: address}, Cluster: own.cluster, Epoch: epoch, HasState: true}
	}
	for name, c := range map[string]struct {
		seen          []gossip.Node
		foreign, want uuid.UUID
	}{
		"all voters are down":            {},
		"an empty node at the seed":      {seen: []gossip.Node{{Address: gossip.Address{GossipAddr: "seed"}}}},
		"a replica of an older log":      {seen: []gossip.Node{node(replica, "elsewhere", other)}},
		"an older log beside a voter":    {seen: []gossip.Node{node(other, "seed", other), node(voter, "elsewhere", own.epoch)}},
		"another cluster beside a voter": {seen: []gossip.Node{node(voter, "seed", own.epoch)}, foreign: other},
		"a recovered voter":              {seen: []gossip.Node{node(voter, "seed", other), node(replica, "elsewhere", own.epoch)}, want: own.cluster},
		"another cluster":                {seen: []gossip.Node{node(replica, "elsewhere", own.epoch)}, foreign: other, want: other},
	} {
		if got := successorOf(own, []uuid.UUID{voter}, []string{"seed"}, c.seen, c.foreign); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
