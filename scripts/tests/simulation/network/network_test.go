package network

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

var here, there = netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")

const (
	address = "10.0.0.2:80"
	silence = 2 * time.Second
)

// A pair is two processes with a connection.
type pair struct {
	*Network
	client, server *Process
	caller, called net.Conn
}

func connect(t *testing.T, seed uint64) pair {
	n := New(seed, time.Millisecond)
	p := pair{Network: n, client: n.Start(here), server: n.Start(there)}
	l, err := p.server.Listen(address)
	if err == nil {
		p.caller, err = p.client.Dial(t.Context(), address, silence)
	}
	if err == nil {
		p.called, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// wantRead reads until the connection ends, or for a time.
func wantRead(t *testing.T, c net.Conn, within time.Duration, text string, end error) {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(within))
	if got, err := io.ReadAll(c); string(got) != text || !errors.Is(err, end) {
		t.Errorf("read %q, %v; want %q, %v", got, err, text, end)
	}
}

func write(t *testing.T, c net.Conn, messages ...string) {
	t.Helper()
	for _, message := range messages {
		if _, err := io.WriteString(c, message); err != nil {
			t.Error(err)
		}
	}
}

func TestConnections(t *testing.T) {
	for name, test := range map[string]func(*testing.T, pair){
		"bytes keep their order on a bad link": func(t *testing.T, p pair) {
			p.Spoil(here, there, time.Second, 0.5)
			for _, b := range []byte("abcdefgh") {
				p.caller.Write([]byte{b})
			}
			p.caller.Close()
			wantRead(t, p.called, time.Minute, "abcdefgh", nil)
		},
		"a cut holds one way back until it heals": func(t *testing.T, p pair) {
			p.Cut(here, there)
			io.WriteString(p.caller, "held")
			io.WriteString(p.called, "passes")
			wantRead(t, p.caller, silence/4, "passes", os.ErrDeadlineExceeded)
			wantRead(t, p.called, silence/4, "", os.ErrDeadlineExceeded)
			p.Heal()
			wantRead(t, p.called, time.Minute, "held", os.ErrDeadlineExceeded)
			wantRead(t, p.caller, time.Minute, "", os.ErrDeadlineExceeded)
		},
		"a held message holds up what follows it, in one direction": func(t *testing.T, p pair) {
			p.Hold(func(m Message) bool { return m.From == here && m.To == there && string(m.Data) == "held" })
			write(t, p.caller, "first ", "held", " behind")
			write(t, p.called, "held")
			wantRead(t, p.caller, time.Minute, "held", os.ErrDeadlineExceeded)
			wantRead(t, p.called, time.Minute, "first ", os.ErrDeadlineExceeded)
			if held := p.Release(false); held != 1 {
				t.Errorf("%d messages were held", held)
			}
			write(t, p.caller, " ", "held")
			wantRead(t, p.called, time.Minute, "held behind held", os.ErrDeadlineExceeded)
		},
		"healing releases a held message": func(t *testing.T, p pair) {
			p.Hold(func(Message) bool { return true })
			write(t, p.caller, "held")
			wantRead(t, p.called, time.Minute, "", os.ErrDeadlineExceeded)
			p.Heal()
			wantRead(t, p.called, time.Minute, "held", os.ErrDeadlineExceeded)
		},
		"a break loses a held message": func(t *testing.T, p pair) {
			p.Hold(func(Message) bool { return true })
			write(t, p.caller, "lost")
			wantRead(t, p.called, time.Minute, "", os.ErrDeadlineExceeded)
			p.Break(here, there)
			p.Heal()
			wantRead(t, p.called, time.Minute, "", syscall.ECONNRESET)
		},
		"a long cut ends it for the one who sent": func(t *testing.T, p pair) {
			io.WriteString(p.caller, "lost")
			p.Cut(here, there)
			wantRead(t, p.caller, 2*silence, "", syscall.ETIMEDOUT)
			p.Heal()
			wantRead(t, p.called, time.Minute, "", os.ErrDeadlineExceeded)
		},
		"a break loses what is on its way": func(t *testing.T, p pair) {
			io.WriteString(p.caller, "lost")
			p.Break(there, here)
			wantRead(t, p.called, time.Minute, "", syscall.ECONNRESET)
			wantRead(t, p.caller, time.Minute, "", syscall.ECONNRESET)
		},
		"a kill is told": func(t *testing.T, p pair) {
			io.WriteString(p.called, "last")
			p.server.Kill()
			wantRead(t, p.caller, time.Minute, "last", syscall.ECONNRESET)
			if _, err := p.client.Dial(t.Context(), address, 0); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("dial: %v", err)
			}
		},
		"a loss of power shows at the first write after it": func(t *testing.T, p pair) {
			io.WriteString(p.called, "lost")
			p.server.PowerOff()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if _, err := p.client.Dial(ctx, address, 0); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("dial: %v", err)
			}
			p.Start(there)
			wantRead(t, p.caller, time.Minute, "", os.ErrDeadlineExceeded)
			io.WriteString(p.caller, "anybody?")
			wantRead(t, p.caller, time.Minute, "", syscall.ECONNRESET)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, connect(t, 1)) })
		})
	}
}

func TestPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, 1)
		from, _ := p.client.ListenPacket("10.0.0.1:80")
		to, _ := p.server.ListenPacket(address)
		p.Cut(here, there)
		from.WriteTo([]byte("cut"), to.LocalAddr())
		p.Heal()
		p.Spoil(here, there, 0, 1)
		from.WriteTo([]byte("lost"), to.LocalAddr())
		p.Heal()
		time.Sleep(time.Second)
		from.WriteTo([]byte("arrives"), to.LocalAddr())
		b := make([]byte, 10)
		if n, sender, err := to.ReadFrom(b); string(b[:n]) != "arrives" || sender.String() != "10.0.0.1:80" {
			t.Errorf("read %q from %v: %v", b[:n], sender, err)
		}
	})
}

// How long a message takes depends on the seed, and not on what other links carry.
func TestDelays(t *testing.T) {
	takes := func(seed uint64, others int) (took time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			p := connect(t, seed)
			for range others {
				io.WriteString(p.called, "other way")
			}
			began := time.Now()
			io.WriteString(p.caller, "x")
			p.called.Read(make([]byte, 1))
			took = time.Since(began)
		})
		return took
	}
	if alone, beside, other := takes(1, 0), takes(1, 5), takes(2, 0); alone != beside || alone == other {
		t.Errorf("%s alone, %s beside others, %s with another seed", alone, beside, other)
	}
}
