package ingress

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A pipes is a listener whose connections are made within the process.
type pipes struct {
	net.Listener
	coming chan net.Conn
}

func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p pipes) Accept() (net.Conn, error) { return <-p.coming, nil }

// A visitor is one end of a connection, with what the listener made of the other.
type visitor struct {
	net.Conn
	accepted net.Conn
}

func (v visitor) caller() Caller { return v.accepted.RemoteAddr().(Caller) }

type house struct {
	t *testing.T
	*Listener
	inner pipes
}

// newHouse has places for 3 strangers who say nothing, 3 who speak, 2 who call without a key, and 4 clients.
func newHouse(t *testing.T) house {
	return newRoom(t, &Places{All: 12, Clients: 4, KeylessCalls: 3, Logger: slog.New(slog.DiscardHandler)})
}

func newRoom(t *testing.T, places *Places) house {
	inner := pipes{coming: make(chan net.Conn, 1)}
	return house{t, NewListener(inner, Limits{Strangers: 3, Keyless: 2}, places), inner}
}

func (h house) visit() visitor {
	h.t.Helper()
	near, far := net.Pipe()
	h.inner.coming <- far
	accepted, err := h.Accept()
	if err != nil {
		h.t.Fatal(err)
	}
	return visitor{near, accepted}
}

// clients have keys of these organisations.
func (h house) clients(of ...[16]byte) (all []visitor) {
	for _, organisation := range of {
		v := h.visit()
		v.caller().Known(organisation)
		all = append(all, v)
	}
	return all
}

// open says which of the visitors still have their connection.
func open(all ...visitor) string {
	var text strings.Builder
	for _, v := range all {
		_ = v.SetReadDeadline(time.Now().Add(time.Millisecond))
		if _, err := v.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			text.WriteByte('o')
		} else {
			text.WriteByte('-')
		}
	}
	return text.String()
}

var acme, globex = [16]byte{1}, [16]byte{2}

// The oldest of a group gives way, and never to another group.
func TestOldestGivesWay(t *testing.T) {
	tests := []struct {
		name string
		do   func(h house) []visitor
		want string
	}{
		{"who says nothing", func(h house) []visitor {
			return []visitor{h.visit(), h.visit(), h.visit(), h.visit(), h.visit()}
		}, "--ooo"},
		{"who speaks stays", func(h house) []visitor {
			speaks := h.visit()
			go speaks.Write([]byte{1})
			if _, err := speaks.accepted.Read(make([]byte, 1)); err != nil {
				h.t.Error(err)
			}
			return []visitor{speaks, h.visit(), h.visit(), h.visit(), h.visit()}
		}, "o-ooo"},
		{"callers with keys stay", func(h house) []visitor {
			known := h.visit()
			known.caller().Known(acme)
			return []visitor{known, h.visit(), h.visit(), h.visit(), h.visit()}
		}, "o-ooo"},
		{"health checks stay, and the latest of them longest", func(h house) []visitor {
			first, second, third := h.visit(), h.visit(), h.visit()
			first.caller().Begin()
			second.caller().Begin()
			first.caller().Answered()
			second.caller().Begin()
			third.caller().Begin()
			return []visitor{first, second, third, h.visit(), h.visit(), h.visit()}
		}, "o-oooo"},
		{"whoever has most loses the newest", func(h house) []visitor {
			return h.clients(acme, globex, globex, globex, acme)
		}, "ooo-o"},
		{"whoever has most gets no more", func(h house) []visitor {
			return h.clients(acme, globex, globex, globex, globex, globex)
		}, "oooo--"},
		{"a key is not forgotten", func(h house) []visitor {
			known := h.clients(acme)[0]
			known.caller().Answered()
			first, second, third := h.visit(), h.visit(), h.visit()
			for _, v := range []visitor{first, second, third} {
				v.caller().Answered()
			}
			return []visitor{known, first, second, third}
		}, "o-oo"},
		{"who has gone takes no place", func(h house) []visitor {
			gone := h.visit()
			gone.accepted.Close()
			gone.caller().Known(acme)
			gone.caller().Begin()
			return []visitor{gone, h.visit(), h.visit(), h.visit()}
		}, "-ooo"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHouse(t)
				if got := open(tt.do(h)...); got != tt.want {
					t.Errorf("open are %s, want %s", got, tt.want)
				}
			})
		})
	}
}

// begin begins calls without a key until one is refused, and returns how many were not.
func begin(v visitor, ends *[]func()) (begun int) {
	for {
		end, ok := v.caller().Begin()
		if !ok {
			return begun
		}
		begun++
		*ends = append(*ends, end)
	}
}

// A stranger has so many calls at a time on a connection. Clients have them with others of their organisation.
func TestCallsWithoutAKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHouse(t)
		var strangers, clients, others []func()
		if got := begin(h.visit(), &strangers); got != maxCalls {
			t.Errorf("a stranger has %d calls", got)
		}
		strangers[0]()
		strangers[1]()
		all := h.clients(acme, acme, globex)
		for i, want := range []int{ownCalls + 3, ownCalls} {
			if got := begin(all[i], &clients); got != want {
				t.Errorf("connection %d of one organisation has %d calls, want %d", i, got, want)
			}
		}
		if got := begin(all[2], &others); got != ownCalls+3 {
			t.Errorf("another organisation has %d calls", got)
		}
		wide := newRoom(t, &Places{All: 12, Clients: 4, KeylessCalls: 1000}).clients(acme)[0]
		if got := begin(wide, &others); got != mostCalls {
			t.Errorf("where an organisation may have many, a connection has %d calls", got)
		}
		for _, end := range clients {
			end()
		}
		if got := begin(all[1], &clients); got != ownCalls+3 {
			t.Errorf("%d calls after others have ended", got)
		}
	})
}

// A proxy sends what several clients watch on one connection, before the first of them shows its key.
func TestWatchesBeforeAKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		places := &Places{All: 12, Clients: 4, KeylessCalls: 100, Logger: slog.New(slog.DiscardHandler)}
		v := newRoom(t, places).visit()
		var refused atomic.Int32
		for range 2 * maxCalls {
			go func() {
				if _, ok := v.caller().Begin(); !ok {
					refused.Add(1)
				}
			}()
		}
		synctest.Wait()
		time.Sleep(queuedWhile / 2)
		v.caller().Known(acme)
		synctest.Wait()
		if got := refused.Load(); got > 0 || places.organisations[acme].calls.Load() != 2*maxCalls-ownCalls {
			t.Errorf("%d are refused, and %d count", got, places.organisations[acme].calls.Load())
		}
	})
}

// All listeners share the places, and strangers give theirs to clients.
func TestPlacesAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		places := &Places{All: 6, Clients: 4, Logger: slog.New(slog.DiscardHandler)}
		one, other := newRoom(t, places), newRoom(t, places)
		strangers := []visitor{one.visit(), one.visit(), one.visit()}
		clients := append(one.clients(acme, acme), other.clients(acme, acme, acme)...)
		if got := open(append(strangers, clients...)...); got != "--ooooo-" {
			t.Errorf("open are %s", got)
		}
		ones, _ := one.Count()
		others, silent := other.Count()
		if ones != 2 || others != 2 || silent != 0 {
			t.Errorf("%d and %d clients are counted, and %d strangers", ones, others, silent)
		}
	})
}

// Where no places are left, clients that are idle for long give way, and not one that is new.
func TestIdleClientsGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHouse(t)
		all := h.clients(acme, acme, acme, acme)
		for _, v := range all[:3] {
			v.caller().Idle(true)
		}
		time.Sleep(minIdle)
		all[1].caller().Idle(false)
		all[2].caller().Idle(true) // again, after a request
		if got := open(all...); got != "oooo" {
			t.Errorf("while there are places, open are %s", got)
		}
		all = append(all, h.clients(globex, globex)...)
		// For the second one there is no idle client left, so acme, who has most, loses the newest.
		if got := open(all...); got != "-oo-oo" {
			t.Errorf("open are %s", got)
		}
	})
}

// A stranger is read slowly, and a caller with a key at once.
func TestStrangersAreReadSlowly(t *testing.T) {
	const seconds = 10
	// What is read is counted afterwards, so the last part is not waited for.
	sent := make([]byte, strangerStart+advanceBytes+seconds*strangerRate+strangerPart)
	for name, tt := range map[string]struct {
		after time.Duration // he is known
		took  time.Duration
	}{
		"stranger": {time.Hour, seconds * time.Second},
		"known":    {0, 0},
		"in time":  {3 * time.Second, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newHouse(t).visit()
				known := time.AfterFunc(tt.after, func() { v.caller().Known(acme) })
				defer known.Stop()
				synctest.Wait()
				start := time.Now()
				go v.Write(sent)
				if _, err := io.ReadFull(v.accepted, make([]byte, len(sent))); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(start); took < tt.took-time.Second || took > tt.took+time.Second {
					t.Errorf("it took %v, want %v", took, tt.took)
				}
			})
		})
	}
}

func TestTinyFailedCallsAreThrottled(t *testing.T) {
	const calls, size = 2000, 16
	for _, answered := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			v, start := newHouse(t).visit(), time.Now()
			go func() { _, _ = v.Write(make([]byte, calls*size)) }()
			for range calls {
				if _, err := io.ReadFull(v.accepted, make([]byte, size)); err != nil {
					t.Fatal(err)
				}
				end, _ := v.caller().Begin()
				if answered {
					v.caller().Answered()
				}
				end()
			}
			if rate := calls / time.Since(start).Seconds(); answered && rate < 1000 || !answered && (rate < 100 || rate > 200) {
				t.Errorf("answered %t: %.0f calls per second", answered, rate)
			}
		})
	}
}

func TestFloodDoesNotSlowAConnectionWithinItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, part := newHouse(t).visit(), make([]byte, 100)
		v.caller().conn.listener.waiting.Store(10 * few)
		go func() { _, _ = v.Write(make([]byte, 1000*len(part))) }()
		for range 1000 {
			time.Sleep(2 * timeFor(len(part)))
			start := time.Now()
			if _, err := io.ReadFull(v.accepted, part); err != nil || time.Since(start) > 0 {
				t.Fatalf("a read took %v: %v", time.Since(start), err)
			}
		}
	})
}

// New connections send their first call at once, however large its headers are. Strangers can do that only so often.
func TestAdvances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHouse(t)
		// atOnce counts the new connections whose first call is read without a wait, until one waits.
		atOnce := func(most int, valid bool) (count int) {
			for start := time.Now(); count < most; count++ {
				v, call := h.visit(), make([]byte, 3<<10+16<<10) // a handshake of TLS, and headers
				go v.Write(call)
				if _, err := io.ReadFull(v.accepted, make([]byte, len(call))); err != nil {
					t.Fatal(err)
				}
				if valid {
					v.caller().Known(acme)
				}
				v.accepted.Close()
				if time.Since(start) > 0 {
					break
				}
			}
			return count
		}
		if got := atOnce(3*advancesAtOnce, true); got != 3*advancesAtOnce {
			t.Errorf("after %d callers with valid tokens, one waited", got)
		}
		if got := atOnce(3*advancesAtOnce, false); got != advancesAtOnce {
			t.Errorf("%d strangers were read at once, want %d", got, advancesAtOnce)
		}
		time.Sleep(time.Second)
		if got := atOnce(3*advancesAtOnce, false); got < few || got > 2*few {
			t.Errorf("a second later, %d strangers were read at once, want about %d", got, few)
		}
	})
}

// Who does not read is not waited for.
func TestUnreadAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHouse(t)
		deaf := h.visit()
		deaf.caller().Known(acme)
		start := time.Now()
		if _, err := deaf.accepted.Write(make([]byte, 1)); err == nil || time.Since(start) != writeTimeout {
			t.Errorf("%v after %v, want an end after %v", err, time.Since(start), writeTimeout)
		}
		// A large answer goes on for as long as it is read.
		v := h.visit()
		large := slices.Repeat([]byte("0123456789abcdef"), 10*writePart/16)
		got := make(chan []byte)
		go func() {
			var all []byte
			for part := make([]byte, writePart); len(all) < len(large); time.Sleep(writeTimeout / 2) {
				n, err := io.ReadFull(v, part)
				if err != nil {
					break
				}
				all = append(all, part[:n]...)
			}
			got <- all
		}()
		if n, err := v.accepted.Write(large); n != len(large) || err != nil {
			t.Errorf("%d bytes of %d, %v", n, len(large), err)
		}
		if !slices.Equal(<-got, large) {
			t.Error("something else came")
		}
	})
}

// Messages of calls without a key can be large, so few come at a time on a connection.
func TestFewMessagesAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		caller := newHouse(t).visit().caller()
		var done func()
		for range maxReceiving {
			var ok bool
			if done, ok = caller.Receive(time.After(time.Second)); !ok {
				t.Fatal("one of the first messages may not come")
			}
		}
		if _, ok := caller.Receive(time.After(time.Second)); ok {
			t.Error("one more message comes beside them")
		}
		time.AfterFunc(time.Second, done)
		if _, ok := caller.Receive(time.After(time.Minute)); !ok {
			t.Error("no message comes after one is there")
		}
	})
}
