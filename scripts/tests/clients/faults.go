package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// mayBobWrite asks about what letBobWrite stores.
var mayBobWrite = command{Op: "check", question: question{Principal: "bob", Permission: "document.write", Resource: "/project/456/documents/7"}}

// writeOf grants to a principal, or revokes, what mayWrite asks about.
func writeOf(op, principal string) command {
	return command{Op: op, Changes: []change{{Kind: op, Principal: principal, Resource: "/notes", Permissions: []string{"document.write"}}}}
}

func mayWrite(principal string) command {
	return command{Op: "check", question: question{Principal: principal, Permission: "document.write", Resource: "/notes/1"}}
}

// countedWrite leaves an event in the history each time that it is made.
func countedWrite(person, reason string, changes ...change) command {
	trace := slices.Concat(writeOf("grant", person+"-trace").Changes, writeOf("revoke", person+"-trace").Changes)
	return command{Op: "apply", Changes: append(trace, changes...), origin: origin{OnBehalfOf: person, Reason: reason}}
}

// wantEvents counts the writes for a person.
func (c *cluster) wantEvents(p *puppet, person string, want int) {
	var history struct{ Events []struct{} }
	if err := c.operator().query(p.ctx, &history, "history", "--for", person, "--limit", strconv.Itoa(want+1), "--consistent"); err != nil {
		p.fail("%w", err)
	} else if len(history.Events) != want {
		p.fail("%d writes have left %d events", want, len(history.Events))
	}
}

func (t trial) playFaults(ctx context.Context, dir string, kinds []kind) error {
	c, err := newCluster(ctx, dir)
	defer c.nodes.Kill()
	if err != nil {
		return err
	}
	if err := c.operator().letBobWrite(ctx); err != nil {
		return err
	}
	if err := c.catchUp(ctx); err != nil {
		return err
	}
	all, err := startAll(ctx, kinds)
	if err != nil {
		return err
	}
	defer all.end()
	for _, fault := range []struct {
		what string
		play func(context.Context, troupe) (found string, err error)
	}{
		{"a node hangs", c.hang},
		{"the answers of a node are lost", c.loseWrites},
		{"a key reaches its rate limit", c.limitRate},
		{"caches hear of changes", c.tellCaches},
		{"caches hear nothing", c.deafenCaches},
		{"nodes are killed during a watch", c.killWatched},
		{"a backup is restored", func(ctx context.Context, all troupe) (string, error) { return c.restore(ctx, all, dir+".backup") }},
		{"a node is cut off", c.cutOff},
		{"the leader is killed every five seconds", func(ctx context.Context, all troupe) (string, error) { return c.killOften(ctx, all, t.kills) }},
	} {
		started := time.Now()
		found, err := fault.play(ctx, all)
		if err != nil {
			return fmt.Errorf("%s: %w", fault.what, err)
		}
		fmt.Printf("clients: %s: %s, in %.0f s\n", fault.what, found, time.Since(started).Seconds())
	}
	return nil
}

// slowest returns how long the slowest of some calls took, for a new client.
func (p *puppet) slowest(s settings) (slowest time.Duration) {
	p.open(s)
	for range 2 * nodes {
		started := time.Now()
		p.want(mayBobWrite, true)
		slowest = max(slowest, time.Since(started))
	}
	return slowest
}

// loseSecond wants that no call takes a second. A busy machine may add to that, so the best of several tries counts.
func (all troupe) loseSecond(s settings) (string, error) {
	took := make([]time.Duration, len(all))
	err := all.play(func(p *puppet) {
		best := &took[slices.Index(all, p)]
		p.until(patience/3, "a call still takes a second", func() bool {
			*best = p.slowest(s)
			return *best < time.Second
		})
	})
	return fmt.Sprint("the slowest check takes ", slices.Max(took).Round(time.Millisecond)), err
}

func (c *cluster) hang(ctx context.Context, all troupe) (string, error) {
	leader, err := c.leader(ctx)
	if err != nil {
		return "", err
	}
	// A runtime's first call loads its classes. On a busy machine, the attempts at the healthy nodes would time out too.
	if err := all.play(func(p *puppet) { p.slowest(c.settings()) }); err != nil {
		return "", err
	}
	follower := c.nodes.Without(leader)[1]
	if err := follower.Pause(); err != nil {
		return "", err
	}
	found, err := all.loseSecond(c.settings())
	return found, cmp.Or(err, follower.Resume())
}

// haveOneName gives a name two addresses, of which one takes calls and never answers. Only the puppets see that name.
func (n *tlsNode) haveOneName(ctx context.Context, dir string, kinds []kind) error {
	hosts := filepath.Join(dir, "hosts")
	if err := os.WriteFile(hosts, []byte("127.0.0.2 "+nodeName+"\n127.0.0.3 "+nodeName+"\n"), 0o644); err != nil {
		return err
	}
	apart := withHosts(hosts)
	if _, err := harness.Exec(ctx, "", apart[0], append(apart[1:], "true")...); err != nil {
		fmt.Printf("clients: SKIPPED one name with several addresses: unshare cannot mount here: %s\n", err)
		return nil
	}
	if err := n.letBobWrite(ctx); err != nil {
		return err
	}
	all, err := startAll(ctx, slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return k.plain }), apart...)
	if err != nil {
		return err
	}
	defer all.end()
	patient := n.settings
	patient.TimeoutMs = patience.Milliseconds() / 2
	err = all.play(func(p *puppet) { // on a busy machine, a JVM's first call can take longer than the default timeout
		p.open(patient)
		p.must(mayBobWrite)
	})
	if err != nil {
		return err
	}
	var named [2]string
	for i, address := range []string{n.http, n.grpc} {
		_, port, _ := net.SplitHostPort(address)
		named[i] = net.JoinHostPort(nodeName, port)
		for _, host := range []string{"127.0.0.2", "127.0.0.3"} {
			g, err := newGate(net.JoinHostPort(host, port), address)
			if err != nil {
				return err
			}
			defer g.shut()
			if host == "127.0.0.2" {
				g.hide()
			}
		}
	}
	s := n.settings
	s.URLs, s.Addresses = []string{"https://" + named[0]}, named[1:]
	found, err := all.loseSecond(s)
	if err != nil {
		return err
	}
	fmt.Printf("clients: one of the addresses of a name hangs: %s\n", found)
	// The certificate does not have this address.
	s.URLs, s.Addresses = []string{strings.Replace(s.URLs[0], nodeName, "127.0.0.3", 1)}, []string{strings.Replace(named[1], nodeName, "127.0.0.3", 1)}
	s.TimeoutMs = 500
	return all.play(func(p *puppet) {
		p.open(s)
		p.refuse(mayBobWrite, "NO_ANSWER")
	})
}

func (c *cluster) loseWrites(_ context.Context, all troupe) (string, error) {
	return "no write is made twice", all.play(func(p *puppet) {
		e, err := c.open()
		if err != nil {
			p.fail("%w", err)
			return
		}
		defer e.shut(0, 1, 2)
		p.open(e.settings())
		for range nodes { // so the client is connected to all; after checks, it could avoid the first node as slow
			p.must(writeOf("grant", p.name+"-connected"))
		}
		e.hideAnswers(0)
		person := p.name + "-lost"
		for i := range nodes {
			p.must(countedWrite(person, strconv.Itoa(i)))
		}
		c.wantEvents(p, person, nodes)

		// Without any answer, the caller gets what it needs to repeat the write.
		e.hideAnswers(1, 2)
		write := countedWrite(person, "unknown")
		r := p.do(write)
		if r.reason() != "OUTCOME_UNKNOWN" || r.Error.Metadata["request_id"] == "" {
			p.fail("a write without an answer gives %s", asJSON(r))
			return
		}
		p.open(c.settings())
		write.RequestID = r.Error.Metadata["request_id"]
		p.must(write)
		c.wantEvents(p, person, nodes+1)
	})
}

// newKey creates a key that can only check.
func (c *cluster) newKey(p *puppet) (id, secret string) {
	var created createdKey
	if err := c.operator().query(p.ctx, &created, "key", "create", p.name); err != nil {
		p.fail("%w", err)
	}
	return created.Key.ID, created.Key.Key
}

// operate runs the command line for a puppet.
func (c *cluster) operate(p *puppet, args ...string) {
	if _, err := c.operator().remit(p.ctx, rootKey, args...); err != nil {
		p.fail("%w", err)
	}
}

func (c *cluster) limitRate(_ context.Context, all troupe) (string, error) {
	return "calls wait for their turn, within their deadline", all.play(func(p *puppet) {
		s, id := c.settings(0), ""
		id, s.Key = c.newKey(p)
		c.operate(p, "limits", "--key-id", id, "--checks", "30") // one in two seconds
		s.TimeoutMs = 900
		p.open(s)
		p.until(patience, "the limit is not reached", func() bool { return p.do(mayBobWrite).reason() == "RATE_LIMIT_EXCEEDED" })
		s.TimeoutMs = 0
		p.open(s)
		p.want(mayBobWrite, true)
	})
}

// warm asks until the cache answers: many answers come with next to nothing from the nodes.
func (e *entrance) warm(p *puppet, ask command) {
	told := func() (bytes int) {
		e.each([]int{0, 1, 2}, func(g *gate) { bytes += g.bytesTold() })
		return bytes
	}
	p.until(patience, "the cache does not answer", func() bool {
		before := told()
		for range 20 {
			p.want(ask, true)
		}
		return told() == before
	})
}

// withCache opens a client with a cache and a key without rights, behind gates of its own.
func (c *cluster) withCache(p *puppet, bound, timeout time.Duration, play func(e *entrance, key string)) {
	if p.small {
		return
	}
	e, err := c.open()
	if err != nil {
		p.fail("%w", err)
		return
	}
	defer e.shut(0, 1, 2)
	s, id := e.settings(), ""
	id, s.Key = c.newKey(p)
	s.CacheMs, s.TimeoutMs = bound.Milliseconds(), timeout.Milliseconds()
	p.open(s)
	play(e, id)
	s.CacheMs = 0
	p.open(s) // which closes the client with the cache, and so ends its polls
}

func (c *cluster) tellCaches(_ context.Context, all troupe) (string, error) {
	return "they are emptied long before their bound", all.play(func(p *puppet) {
		c.withCache(p, time.Hour, 0, func(e *entrance, key string) {
			ask := mayWrite(p.name + "-cached")
			c.operate(p, "grant", ask.Principal, "--permission", "document.write", "--on", "/notes")
			if err := c.catchUp(p.ctx); err != nil {
				p.fail("%w", err)
			}
			p.until(patience, "the grant does not arrive", func() bool { return p.must(ask) == true })
			e.warm(p, ask)
			c.operate(p, "revoke", ask.Principal, "--permission", "document.write", "--on", "/notes")
			p.until(patience, "the cache does not hear of a revoke", func() bool { return p.must(ask) == false })
			e.warm(p, mayBobWrite)
			c.operate(p, "key", "invalidate", key)
			p.until(patience, "the cache answers for a key that has ended", func() bool { return p.do(mayBobWrite).reason() == "API_KEY_INVALID" })
		})
	})
}

func (c *cluster) deafenCaches(ctx context.Context, all troupe) (string, error) {
	const bound = time.Second
	return "they do not answer after their bound", all.play(func(p *puppet) {
		c.withCache(p, bound, 2*time.Second, func(e *entrance, _ string) {
			e.warm(p, mayBobWrite)
			e.hideAnswers(0, 1, 2)
			for deaf := time.Now(); p.err == nil; _ = harness.Sleep(ctx, 10*time.Millisecond) {
				asked := time.Now()
				if p.do(mayBobWrite).Error != nil {
					return
				}
				if asked.Sub(deaf) > bound {
					p.fail("the cache answers %v after it has last heard of a node", asked.Sub(deaf))
				}
			}
		})
	})
}

func (c *cluster) restore(ctx context.Context, all troupe, backup string) (string, error) {
	if _, err := c.operator().remit(ctx, rootKey, "snapshot", "save", backup); err != nil {
		return "", err
	}
	tokens := make([]string, len(all))
	err := all.play(func(p *puppet) {
		s := c.settings()
		s.CacheMs = time.Hour.Milliseconds()
		p.open(s)
		tokens[slices.Index(all, p)], _ = p.must(writeOf("grant", p.name+"-restored")).(string)
		for range 20 {
			p.want(mayWrite(p.name+"-restored"), true)
		}
	})
	if err != nil {
		return "", err
	}
	if _, err := c.operator().remit(ctx, rootKey, "snapshot", "restore", backup, "--yes"); err != nil {
		return "", err
	}
	err = all.play(func(p *puppet) {
		p.until(patience, "the client does not notice the hold", func() bool {
			return p.do(mayWrite(p.name+"-restored")).reason() == "NODE_ON_HOLD"
		})
	})
	_, releaseErr := c.operator().remit(ctx, rootKey, "release", "--accept-restored-access") // in any case, for the later faults
	if err := cmp.Or(err, releaseErr); err != nil {
		return "", err
	}
	return "clients and caches go on after the hold, also with old tokens", all.play(func(p *puppet) {
		ask := mayWrite(p.name + "-restored")
		isDenied := func() bool { return p.do(ask).Result == false } // a node may not have the release yet
		p.until(patience, "the client does not notice", isDenied)
		ask.Token = tokens[slices.Index(all, p)]
		p.want(ask, false)
		p.open(c.settings()) // which has no token of its own
		p.until(patience, "a node does not have the backup", isDenied)
		p.must(writeOf("grant", ask.Principal))
		p.want(ask, true)
	})
}

// cutOff: a token does not let a node answer that knows nothing new for too long.
func (c *cluster) cutOff(ctx context.Context, all troupe) (string, error) {
	err := all.play(func(p *puppet) {
		s := c.settings(0)
		s.TimeoutMs = 3000
		p.open(s)
		p.must(writeOf("grant", p.name+"-alone"))
		p.want(mayWrite(p.name+"-alone"), true)
	})
	if err := cmp.Or(err, c.nodes[1].Pause(), c.nodes[2].Pause()); err != nil {
		return "", err
	}
	err = all.play(func(p *puppet) {
		p.until(patience, "it still answers", func() bool { return p.do(mayWrite(p.name+"-alone")).reason() == "STATE_TOO_OLD" })
	})
	return "it stops to answer, also to clients with a token", cmp.Or(err, c.nodes[1].Resume(), c.nodes[2].Resume())
}
