package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const healthy, unreachable = "healthy", "unreachable"

func health(m *clusterv1.Member) string {
	switch {
	case m.Healthy:
		return healthy
	case m.Version == "":
		return unreachable
	}
	return "unhealthy: " + strings.Join(m.Problems, "; ")
}

// leaderOf returns the name of the leader, or "".
func leaderOf(members []*clusterv1.Member) string {
	if i := slices.IndexFunc(members, (*clusterv1.Member).GetLeader); i >= 0 {
		return members[i].Name
	}
	return ""
}

// watch prints what changes among the members. It asks the same node for as long as that responds, because nodes can disagree.
func (c *cluster) watch(ctx context.Context) {
	var asked *node
	var before []*clusterv1.Member
	for ; exists(c.dir); _ = harness.Sleep(ctx, 300*time.Millisecond) {
		var now []*clusterv1.Member
		wasReachable := asked != nil
		if wasReachable {
			now = asked.members(ctx)
		}
		if now == nil {
			asked, now = c.reachable(ctx)
		}
		switch {
		case ctx.Err() != nil:
			return
		case now != nil:
			printChanges(before, now)
			before = now
		case wasReachable:
			fmt.Println("no node is reachable")
		}
	}
	fmt.Println("the cluster was removed")
}

func printChanges(before, now []*clusterv1.Member) {
	say := func(name, event string) { fmt.Println("node", strings.TrimPrefix(name, "node"), event) }
	for _, m := range now {
		role, change := "replica", "demoted"
		if m.Suffrage == "voter" {
			role, change = "voter", "promoted"
		}
		was := healthy
		switch i := slices.IndexFunc(before, func(old *clusterv1.Member) bool { return old.Id == m.Id }); { // a wiped node has a new ID
		case before == nil:
			say(m.Name, "is a "+role)
		case i < 0:
			say(m.Name, "is now a "+role)
		default:
			if was = health(before[i]); before[i].Suffrage != m.Suffrage {
				say(m.Name, "was "+change+" to a "+role)
			}
		}
		if is := health(m); is != was && is == healthy {
			say(m.Name, "is healthy again")
		} else if is != was {
			say(m.Name, "is "+is)
		}
	}
	for _, old := range before {
		if !slices.ContainsFunc(now, func(m *clusterv1.Member) bool { return m.Name == old.Name }) {
			say(old.Name, "left the cluster")
		}
	}
	switch leader := leaderOf(now); {
	case before != nil && leader == leaderOf(before):
	case leader == "":
		fmt.Println("there is no leader")
	default:
		say(leader, "is the leader")
	}
}
