package project_test

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// TestBytes_Long compares State.Bytes with the heap, for states that commands made and for states from a
// snapshot. It must never be less, and at most about twice as much.
func TestBytes_Long(t *testing.T) {
	testsize.Slow(t)
	id := func(i int) ID { return ID{byte(i), byte(i >> 8), byte(i >> 16), 0xff} }
	long := func(i int) string { return fmt.Sprintf("%09d", i) + strings.Repeat("n", base.MaxNameBytes-9) }
	description := strings.Repeat("d", base.MaxDescriptionBytes)
	permissions := func(m *Machine, n int) (all []ID) {
		for i := range n {
			all = append(all, id(i))
			m.Must(&fsm.PutPermission{Scope: m.Scope, ID: id(i), Name: fmt.Sprint("p", i)})
		}
		return all
	}
	provider := project.ProviderSettings{
		Name: "corp", Issuer: "https://login.example.com", Audiences: []string{"api"}, ClientID: "console", ClientSecret: "secret", CLIClientID: "cli",
		CLIClientSecret: "open", Scopes: []string{"openid"}, SubjectClaim: "oid", NameClaim: "email", GroupsClaim: "groups",
		RequiredClaims: []string{"hd=example.com"}, SCIMKey: ID{0x41}, UsersByExternalID: true,
	}
	builtIn := func(m *Machine) base.Scope {
		return base.Scope{Organisation: m.Scope.Organisation, Project: base.Must(m.Organisation().Project(base.BuiltInProject)).ID}
	}
	viewer := base.Must(project.Management.Roles.ByName(project.RoleViewer)).ID
	var held []ID
	for _, c := range []struct {
		name    string
		most    float64 // how many times the heap
		n       int
		prepare func(m *Machine)
		make    func(m *Machine, i int) fsm.Body
	}{
		{"organisations", 2.1, 2000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.CreateOrganisation{
				Organisation: id(i), Name: "o", BuiltIn: ID{1, byte(i), byte(i >> 8)}, Project: ID{2, byte(i), byte(i >> 8)}, ProjectName: "default",
				Key: id(i), KeyName: "k", KeyHash: [32]byte{byte(i), byte(i >> 8), 9},
			}
		}},
		// A project that was never changed has no maps yet.
		{"projects", 2.7, 5000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.CreateProject{Scope: base.Scope{Organisation: m.Scope.Organisation, Project: id(i)}, Name: fmt.Sprint("p", i)}
		}},
		{"keys", 2.1, 9000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.CreateKey{Scope: m.Scope, ID: id(i), Name: "ci", Hash: [32]byte{byte(i), byte(i >> 8), 9}}
		}},
		{"keys with long names", 2.1, 9000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.CreateKey{Scope: m.Scope, ID: id(i), Name: long(i), Hash: [32]byte{byte(i), byte(i >> 8), 9}}
		}},
		{"keys with a role", 2.1, 9000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.CreateKey{Scope: builtIn(m), ID: id(i), Name: "ci", Hash: [32]byte{byte(i), byte(i >> 8), 9}, Role: viewer}
		}},
		{"permissions", 2.1, 10_000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.PutPermission{Scope: m.Scope, ID: id(i), Name: fmt.Sprint("doc.read", i)}
		}},
		{"described permissions", 2.1, 3000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.PutPermission{Scope: m.Scope, ID: id(i), Name: long(i), Description: description}
		}},
		{"roles", 2.1, 10_000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.PutRole{Scope: m.Scope, ID: id(i), Name: fmt.Sprint("editor", i)}
		}},
		{"roles of 1,000 permissions", 2.1, 500, func(m *Machine) { held = permissions(m, 1000) }, func(m *Machine, i int) fsm.Body {
			return &fsm.PutRole{Scope: m.Scope, ID: id(5000 + i), Name: fmt.Sprint("editor", i), Permissions: held}
		}},
		{"roles that include 20 others", 2.1, 5000, func(m *Machine) {
			held = nil
			for i := range base.MaxIncludedRoles {
				held = append(held, m.Must(&fsm.PutRole{Scope: m.Scope, ID: id(1e6 + i), Name: fmt.Sprint("standard", i)}).Role.ID)
			}
		}, func(m *Machine, i int) fsm.Body {
			return &fsm.PutRole{Scope: m.Scope, ID: id(i), Name: fmt.Sprint("editor", i), Includes: &project.IncludedRoles{Roles: held}}
		}},
		{"scoped roles", 2.1, 5000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.PutScopedRole{Scope: m.Scope, ID: id(i), Name: "r@/" + long(i)[:base.MaxNameBytes-3]}
		}},
		{"scoped groups", 2.1, 5000, nil, func(m *Machine, i int) fsm.Body {
			return &fsm.PutScopedGroup{Scope: m.Scope, Name: "group:g@/" + long(i)[:base.MaxNameBytes-9]}
		}},
		{"deleted roles", 2.1, 20_000, nil, func(m *Machine, i int) fsm.Body {
			if i%2 == 1 {
				return &fsm.DeleteRole{Scope: m.Scope, ID: id(i - 1)}
			}
			return &fsm.PutScopedRole{Scope: m.Scope, ID: id(i), Name: fmt.Sprint("r@/ws/", i)}
		}},
		{"one permission in each project", 2.1, 3000, func(m *Machine) {
			for i := range 3000 {
				m.Must(&fsm.CreateProject{Scope: base.Scope{Organisation: m.Scope.Organisation, Project: id(i)}, Name: fmt.Sprint("p", i)})
			}
		}, func(m *Machine, i int) fsm.Body {
			return &fsm.PutPermission{Scope: base.Scope{Organisation: m.Scope.Organisation, Project: id(i)}, ID: id(i), Name: "doc.read"}
		}},
		{"one grant in each project", 2.1, 3000, func(m *Machine) {
			for i := range 3000 {
				m.Must(&fsm.CreateProject{Scope: base.Scope{Organisation: m.Scope.Organisation, Project: id(i)}, Name: fmt.Sprint("p", i)})
				m.Must(&fsm.PutPermission{Scope: base.Scope{Organisation: m.Scope.Organisation, Project: id(i)}, ID: id(i), Name: "doc.read"})
			}
		}, func(m *Machine, i int) fsm.Body {
			return &fsm.PutGrant{Scope: base.Scope{Organisation: m.Scope.Organisation, Project: id(i)}, Principal: "u", URI: "/a", Permissions: []ID{id(i)}}
		}},
		{"pushed users", 2.1, 5000, func(m *Machine) {
			m.Must(&fsm.CreateKey{Scope: builtIn(m), ID: provider.SCIMKey, Name: "scim", Hash: [32]byte{7, 7}})
			m.Must(&fsm.PutProvider{Organisation: m.Scope.Organisation, Settings: provider})
		}, func(m *Machine, i int) fsm.Body {
			fields := &project.PushedFields{fmt.Sprint("User", i, "@example.com"), id(i).String(), i%2 == 0, fmt.Sprintf(`{"title":"%0200d"}`, i)}
			return &fsm.Push{Organisation: m.Scope.Organisation, ID: id(i), IsNew: true, Fields: fields}
		}},
		{"stops on resources", 2.1, 20_000, func(m *Machine) { held = permissions(m, 3) }, func(m *Machine, i int) fsm.Body {
			return &fsm.StopOnResource{Scope: m.Scope, Principal: fmt.Sprint("user:", i/10), URI: fmt.Sprint("/project/", i%100, "/documents/", i), Permissions: held}
		}},
		{"permissions with the most requirements", 2.1, 4000, func(m *Machine) { held = permissions(m, base.MaxRequirements) }, func(m *Machine, i int) fsm.Body {
			if i%2 == 0 {
				return &fsm.PutPermission{Scope: m.Scope, ID: id(100 + i), Name: fmt.Sprint("doc.read", i)}
			}
			c := &fsm.UpdateRules{Scope: m.Scope, Permission: id(99 + i)}
			for j, required := range held {
				c.Add = append(c.Add, fsm.RequiredPermission{ID: required, On: fmt.Sprint("/", j, "/*")})
			}
			return c
		}},
		{"grants", 2.1, 20_000, func(m *Machine) { held = permissions(m, 3) }, func(m *Machine, i int) fsm.Body {
			return &fsm.PutGrant{Scope: m.Scope, Principal: fmt.Sprint("user:", i/10), URI: fmt.Sprint("/project/", i%100, "/documents/", i), Permissions: held}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			before := int64(basetest.HeapBytes())
			m := NewMachine(t)
			if c.prepare != nil {
				c.prepare(m)
			}
			var bodies []fsm.Body
			for i := range c.n {
				body := c.make(m, i)
				if _, ok := body.(*fsm.Push); ok {
					push := ByCluster(body)
					push.Envelope.Key, push.Envelope.Caller = provider.SCIMKey, project.KeyPrincipal(provider.SCIMKey)
					if err := m.Play(push)[0].Err; err != nil {
						t.Fatal(err)
					}
					continue
				}
				bodies = append(bodies, body)
				if len(bodies) == 64 || i == c.n-1 {
					m.Must(bodies...)
					clear(bodies)
					bodies = bodies[:0]
				}
			}
			check := func(how string, taken int64, s *fsm.State) {
				said := s.Bytes() + s.HistoryBytes()/8*9 + s.HistoryIndexBytes()
				ratio := float64(said) / float64(taken)
				t.Logf("%s: %d bytes each, %.2f of them", how, taken/int64(c.n), ratio)
				if ratio < 1 || ratio > c.most {
					t.Errorf("%s: %d bytes are said to be %d", how, taken, said)
				}
			}
			check("by commands", int64(basetest.HeapBytes())-before, m.State())
			all := m.State().Bytes()
			data := snapshotOf(t, m.State())
			m.Store = nil
			before = int64(basetest.HeapBytes())
			s, err := fsm.ReadSnapshot(bytes.NewReader(data))
			if err != nil {
				t.Fatal(err)
			}
			check("from a snapshot", int64(basetest.HeapBytes())-before, s)
			if s.Bytes() != all {
				t.Errorf("%d bytes, and from a snapshot %d", all, s.Bytes())
			}
			runtime.KeepAlive(data)
		})
	}
}
