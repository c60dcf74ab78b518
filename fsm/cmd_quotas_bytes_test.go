package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/project"
)

// TestBytes_Long compares State.Bytes with the heap, for states that commands made and for states from a
// snapshot. It must never be less, and at most about twice as much.
func TestBytes_Long(t *testing.T) {
	id := func(i int) ID { return ID{byte(i), byte(i >> 8), byte(i >> 16), 0xff} }
	long := func(i int) string { return fmt.Sprintf("%09d", i) + strings.Repeat("n", MaxNameBytes-9) }
	description := strings.Repeat("d", MaxDescriptionBytes)
	permissions := func(m *machine, n int) (all []ID) {
		for i := range n {
			all = append(all, id(i))
			m.must(&PutPermission{m.scope, id(i), fmt.Sprint("p", i), "", nil})
		}
		return all
	}
	var held []ID
	for _, c := range []struct {
		name    string
		most    float64 // how many times the heap
		n       int
		prepare func(m *machine)
		make    func(m *machine, i int) Body
	}{
		{"organisations", 2.1, 2000, nil, func(m *machine, i int) Body {
			return &CreateOrganisation{id(i), "o", ID{1, byte(i), byte(i >> 8)}, ID{2, byte(i), byte(i >> 8)}, "default", id(i), "k", [32]byte{byte(i), byte(i >> 8), 9}}
		}},
		// A project that was never changed has no maps yet.
		{"projects", 2.7, 5000, nil, func(m *machine, i int) Body {
			return &CreateProject{Scope{m.scope.Organisation, id(i)}, fmt.Sprint("p", i)}
		}},
		{"keys", 2.1, 9000, nil, func(m *machine, i int) Body {
			return &CreateKey{m.scope, id(i), "ci", [32]byte{byte(i), byte(i >> 8), 9}, ID{}, false, ""}
		}},
		{"keys with long names", 2.1, 9000, nil, func(m *machine, i int) Body {
			return &CreateKey{m.scope, id(i), long(i), [32]byte{byte(i), byte(i >> 8), 9}, ID{}, false, ""}
		}},
		{"keys with a role", 2.1, 9000, nil, func(m *machine, i int) Body {
			return &CreateKey{builtInScope, id(i), "ci", [32]byte{byte(i), byte(i >> 8), 9}, roleViewer, false, ""}
		}},
		{"permissions", 2.1, 10_000, nil, func(m *machine, i int) Body {
			return &PutPermission{m.scope, id(i), fmt.Sprint("doc.read", i), "", nil}
		}},
		{"described permissions", 2.1, 3000, nil, func(m *machine, i int) Body { return &PutPermission{m.scope, id(i), long(i), description, nil} }},
		{"roles", 2.1, 10_000, nil, func(m *machine, i int) Body { return &PutRole{m.scope, id(i), fmt.Sprint("editor", i), "", nil, nil} }},
		{"roles of 1,000 permissions", 2.1, 500, func(m *machine) { held = permissions(m, 1000) }, func(m *machine, i int) Body {
			return &PutRole{m.scope, id(5000 + i), fmt.Sprint("editor", i), "", held, nil}
		}},
		{"roles that include 20 others", 2.1, 5000, func(m *machine) {
			held = nil
			for i := range MaxIncludedRoles {
				held = append(held, m.must(&PutRole{m.scope, id(1e6 + i), fmt.Sprint("standard", i), "", nil, nil}).Role.ID)
			}
		}, func(m *machine, i int) Body {
			return &PutRole{m.scope, id(i), fmt.Sprint("editor", i), "", nil, &IncludedRoles{held}}
		}},
		{"scoped roles", 2.1, 5000, nil, func(m *machine, i int) Body {
			return &PutScopedRole{m.scope, id(i), "r@/" + long(i)[:MaxNameBytes-3], "", nil, nil}
		}},
		{"scoped groups", 2.1, 5000, nil, func(m *machine, i int) Body {
			return &PutScopedGroup{m.scope, "group:g@/" + long(i)[:MaxNameBytes-9], ""}
		}},
		{"deleted roles", 2.1, 20_000, nil, func(m *machine, i int) Body {
			if i%2 == 1 {
				return &DeleteRole{m.scope, id(i - 1)}
			}
			return &PutScopedRole{m.scope, id(i), fmt.Sprint("r@/ws/", i), "", nil, nil}
		}},
		{"one permission in each project", 2.1, 3000, func(m *machine) {
			for i := range 3000 {
				m.must(&CreateProject{Scope{m.scope.Organisation, id(i)}, fmt.Sprint("p", i)})
			}
		}, func(m *machine, i int) Body {
			return &PutPermission{Scope{m.scope.Organisation, id(i)}, id(i), "doc.read", "", nil}
		}},
		{"one grant in each project", 2.1, 3000, func(m *machine) {
			for i := range 3000 {
				m.must(&CreateProject{Scope{m.scope.Organisation, id(i)}, fmt.Sprint("p", i)})
				m.must(&PutPermission{Scope{m.scope.Organisation, id(i)}, id(i), "doc.read", "", nil})
			}
		}, func(m *machine, i int) Body {
			return &PutGrant{Scope{m.scope.Organisation, id(i)}, "u", "/a", []ID{id(i)}, nil}
		}},
		{"pushed users", 2.1, 5000, func(m *machine) {
			m.must(&CreateKey{builtInScope, goldenProvider.SCIMKey, "scim", [32]byte{7, 7}, ID{}, false, ""})
			m.must(&PutProvider{Organisation: m.scope.Organisation, Settings: goldenProvider})
		}, func(m *machine, i int) Body {
			fields := &PushedFields{fmt.Sprint("User", i, "@example.com"), id(i).String(), i%2 == 0, fmt.Sprintf(`{"title":"%0200d"}`, i)}
			return &Push{Organisation: m.scope.Organisation, ID: id(i), IsNew: true, Fields: fields}
		}},
		{"grants", 2.1, 20_000, func(m *machine) { held = permissions(m, 3) }, func(m *machine, i int) Body {
			return &PutGrant{m.scope, fmt.Sprint("user:", i/10), fmt.Sprint("/project/", i%100, "/documents/", i), held, nil}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			before := int64(heapBytes())
			m := newMachine(t)
			if c.prepare != nil {
				c.prepare(m)
			}
			var bodies []Body
			for i := range c.n {
				body := c.make(m, i)
				if _, ok := body.(*Push); ok {
					m.mustBy(by(goldenProvider.SCIMKey, body))
					continue
				}
				bodies = append(bodies, body)
				if len(bodies) == 64 || i == c.n-1 {
					for _, r := range m.apply(bodies...) {
						if r.Err != nil {
							t.Fatal(r.Err)
						}
					}
					clear(bodies)
					bodies = bodies[:0]
				}
			}
			check := func(how string, taken int64, s *State) {
				said := s.Bytes() + s.HistoryBytes()/8*9 + s.HistoryIndexBytes()
				ratio := float64(said) / float64(taken)
				t.Logf("%s: %d bytes each, %.2f of them", how, taken/int64(c.n), ratio)
				if ratio < 1 || ratio > c.most {
					t.Errorf("%s: %d bytes are said to be %d", how, taken, said)
				}
			}
			check("by commands", int64(heapBytes())-before, m.store.State())
			all := m.store.State().Bytes()
			data := snapshotOf(t, m.store.State())
			m.store = nil
			before = int64(heapBytes())
			s := readBack(t, data)
			check("from a snapshot", int64(heapBytes())-before, s)
			if s.Bytes() != all {
				t.Errorf("%d bytes, and from a snapshot %d", all, s.Bytes())
			}
			runtime.KeepAlive(data)
		})
	}
}

func readBack(t testing.TB, snapshot []byte) *State {
	t.Helper()
	s, err := ReadSnapshot(bytes.NewReader(snapshot))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestBytesOfExpiries_Long compares what expiries count with the heap, alone: in a state, what expires itself would hide a mistake.
func TestBytesOfExpiries_Long(t *testing.T) {
	long := func(i, bytes int) string { return fmt.Sprintf("%09d", i) + strings.Repeat("n", bytes-9) }
	for _, c := range []struct {
		name string
		make func(i int) project.ExpiryName
	}{
		{"grants", func(i int) project.ExpiryName {
			return project.GrantExpiry(fmt.Sprint("user:", i/10), fmt.Sprint("/project/", i%100, "/documents/", i), 3)
		}},
		{"short grants", func(i int) project.ExpiryName { return project.GrantExpiry("u", "/", number(i)) }},
		{"long grants", func(i int) project.ExpiryName { return project.GrantExpiry(long(i, 256), "/"+long(i, 1000), 3) }},
		{"memberships", func(i int) project.ExpiryName { return project.MembershipExpiry(fmt.Sprint("user:", i), "group:a") }},
		{"keys", func(i int) project.ExpiryName {
			return project.KeyExpiry(&Key{ID: ID{byte(i), byte(i >> 8)}, Name: "ci"})
		}},
		{"keys with long names", func(i int) project.ExpiryName {
			return project.KeyExpiry(&Key{ID: ID{byte(i), byte(i >> 8)}, Name: long(i, MaxNameBytes)})
		}},
	} {
		for order, end := range map[string]func(i int) int64{
			"at once":     func(int) int64 { return project.MaxExpiry },
			"one by one":  func(i int) int64 { return int64(1 + i) },
			"out of turn": func(i int) int64 { return int64(1 + i*7919%10_007) },
		} {
			t.Run(c.name+" "+order, func(t *testing.T) {
				const n = 10_000
				before := int64(heapBytes())
				x := newExpiries()
				for i := range n {
					if i%64 == 0 { // a batch changes a copy
						x = &expiries{x.times.Copy(), x.queue.Copy(), x.bytes}
					}
					x.set(c.make(i), end(i))
				}
				for i := range n / 2 { // which leaves pages half empty
					x.set(c.make(2*i), 0)
				}
				taken := int64(heapBytes()) - before
				ratio := float64(x.bytes) / float64(taken)
				t.Logf("%d bytes each, %.2f of them", taken/(n/2), ratio)
				if ratio < 1 || ratio > 1.6 {
					t.Errorf("%d bytes are said to be %d", taken, x.bytes)
				}
				runtime.KeepAlive(x)
			})
		}
	}
}
