package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const killInterval = 5 * time.Second

// killOften kills the leader again and again. Meanwhile clients write, and read what they have written. No call may fail.
func (c *cluster) killOften(ctx context.Context, all troupe, duration time.Duration) (string, error) {
	if err := all.play(func(p *puppet) { // until there is a leader
		p.open(c.settings())
		p.must(writeOf("revoke", "nobody"))
	}); err != nil {
		return "", err
	}
	var (
		over          atomic.Bool
		writes, reads atomic.Int64
		kills         = int(duration / killInterval)
		killed        = make(chan error, 1)
	)
	go func() {
		defer over.Store(true)
		killed <- c.killEach(ctx, kills)
	}()
	err := all.play(func(p *puppet) {
		person, written := p.name+"-kills", 0
		ask := mayWrite(person)
		for ; !over.Load() && p.err == nil; written++ {
			if written%50 == 0 { // with and without a cache
				s := c.settings()
				s.CacheMs = int64(written / 50 % 2 * 3000)
				p.open(s)
			}
			op, allowed := "revoke", []string{}
			if written%2 == 0 {
				op, allowed = "grant", []string{ask.Resource}
			}
			p.must(countedWrite(person, strconv.Itoa(written), writeOf(op, person).Changes...))
			p.want(ask, op == "grant")
			p.want(command{Op: "filter", question: ask.question, Resources: []string{"/other", ask.Resource}}, allowed)
			p.want(command{Op: "where", question: ask.question, Resources: []string{"/other", ask.Resource}}, allowed)
			p.want(command{Op: "check_many", Questions: []question{mayBobWrite.question, mayWrite("bob").question, ask.question}}, []bool{true, false, op == "grant"})
			writes.Add(1)
			reads.Add(4)
			_ = harness.Sleep(ctx, 20*time.Millisecond) // the nodes need processors, too
		}
		if p.err == nil {
			c.wantEvents(p, person, written)
		}
	})
	return fmt.Sprintf("%d kills, %d writes each made once, %d answers with the last own write, no error", kills, writes.Load(), reads.Load()),
		cmp.Or(<-killed, err)
}

func (c *cluster) killEach(ctx context.Context, kills int) error {
	for range kills {
		next := time.Now().Add(killInterval)
		leader, err := c.leader(ctx)
		if err != nil {
			return err
		}
		leader.Kill()
		if err := cmp.Or(c.nodes.Start(ctx), harness.Sleep(ctx, time.Until(next))); err != nil {
			return err
		}
	}
	return nil
}

// killWatched kills nodes while clients wait for events, and writes while the leader is down.
func (c *cluster) killWatched(ctx context.Context, all troupe) (string, error) {
	const person = "watched"
	writer, err := all[0].start(ctx)
	if err != nil {
		return "", err
	}
	defer writer.end()
	writer.open(c.settings())
	after, _ := writer.must(countedWrite(person, "earlier")).(string)
	watched := make(chan error, 1)
	go func() {
		watched <- all.play(func(p *puppet) {
			p.open(c.settings())
			p.want(command{Op: "watch", Token: after, origin: origin{OnBehalfOf: person, Reason: "last"}}, []string{"first", "down", "last"})
		})
	}()
	writer.must(countedWrite(person, "first"))
	var leader *harness.Node
	for _, node := range c.nodes { // without a write, a poll stays on its node until that is killed
		node.Kill()
		if leader, err = c.leader(ctx); err != nil {
			return "", err
		}
	}
	leader.Kill()
	writer.must(countedWrite(person, "down"))
	_, err = c.leader(ctx)
	writer.must(countedWrite(person, "last"))
	return "each event arrives once, in order", cmp.Or(err, writer.err, <-watched)
}
