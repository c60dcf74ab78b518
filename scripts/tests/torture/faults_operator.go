package main

import (
	"context"
	"slices"
	"syscall"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// wipe gives a member an empty disk. It joins again: a disposable replica by itself, and any other through the operator.
func (e *episode) wipe() (string, error) {
	n := e.victims()[0]
	if e.openChange() != "" || !e.take(n.folder) {
		return "", nil
	}
	n.stop(syscall.SIGKILL)
	e.afterwards(n.release)
	if !n.isDisposable() {
		e.change(e.ctx, n.Name+" joins again", e.join(n))
	}
	return n.Name, n.wipe()
}

// changeMembers adds a node, removes one, or takes its vote for a while. Three voters always stay.
func (e *episode) changeMembers() (string, error) {
	members, choice := e.permanentVictims(), e.random.IntN(4)
	if e.openChange() != "" {
		return "", nil
	}
	n, what := members[0], ""
	switch {
	case len(members) == minNodes || choice < 2 && len(members) < maxNodes:
		n = e.nodes[slices.IndexFunc(e.nodes, func(n *node) bool { return !slices.Contains(members, n) })]
		if !e.take(n.folder) {
			return "", nil
		}
		if err := n.wipe(); err != nil {
			return "", err
		}
		e.mu.Lock()
		e.members = append(e.members, n)
		e.mu.Unlock()
		n.install(e.Program.Current)
		n.release()
		what = n.Name + " joins"
		e.change(e.ctx, what, e.join(n))
	case choice == 3:
		what = n.Name + " is a replica for a while"
		e.change(e.ctx, what, e.setVote(n, false), func(ctx context.Context) error { return harness.Sleep(ctx, 2*e.lasts) }, e.setVote(n, true))
	default:
		what = n.Name + " leaves"
		e.change(e.ctx, what, e.leave(n))
	}
	return what, nil
}

// meanwhile does something at any moment of the episode. It tries until that has worked, or the episode is over.
func (e *episode) meanwhile(counted string, do func(context.Context) error) {
	done, wait := make(chan struct{}), e.between(0, e.lasts)
	e.afterwards(func() { <-done })
	go func() {
		defer close(done)
		ctx, cancel := context.WithTimeout(e.ctx, e.lasts+callTimeout)
		defer cancel()
		for ; harness.Sleep(ctx, wait) == nil; wait = retryPause {
			if do(ctx) == nil {
				e.count(counted, 1)
				return
			}
		}
	}()
}

func (e *episode) handover() (string, error) {
	members := e.victims()
	through := members[0]
	candidates := slices.DeleteFunc(members[1:], (*node).isDisposable)
	to := pick(e.random, []string{"", candidates[0].Name})
	e.meanwhile("handovers that worked", func(ctx context.Context) error {
		return e.operate(ctx, through, commandTime, func(ctx context.Context, api clusterv1.ClusterServiceClient) error {
			_, err := api.TransferLeadership(ctx, &clusterv1.TransferLeadershipRequest{Node: to})
			return err
		})
	})
	return "asked of " + through.Name, nil
}

// restore restores the last backup, which may be of the same episode or minutes old.
func (e *episode) restore() (string, error) {
	anew := e.random.IntN(4) > 0
	if !e.take("restore") {
		return "", nil
	}
	if anew {
		e.meanwhile("backups that worked", func(ctx context.Context) error { return e.clients.Backup(ctx, e.anyMember().Node) })
	}
	e.meanwhile("restores that worked", func(ctx context.Context) error { return e.clients.Restore(ctx, e.anyMember().Node) })
	return "through any member", nil
}
