package fsm

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/history"
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// tenantWriter draws commands for a few tenants. Some of them fail.
type tenantWriter struct {
	*rand.Rand
	scope Scope
}

const writtenTenants = 12

var writtenPermission, writtenRole = ID{0xa0}, ID{0xa1}

func (w tenantWriter) setUp(m *machine, scoped bool) {
	m.must(&PutPermission{Scope: w.scope, ID: writtenPermission, Name: "written"})
	m.must(&PutRole{Scope: w.scope, ID: writtenRole, Name: "standard"})
	m.must(&PutGroup{Scope: w.scope, Name: "group:shared"})
	for t := range writtenTenants {
		role := PutRole{Scope: w.scope, ID: ID{0xb0, byte(t)}, Name: fmt.Sprint("r@/ws/", t), Includes: &IncludedRoles{}}
		group := PutGroup{Scope: w.scope, Name: fmt.Sprint("group:g@/ws/", t)}
		if scoped {
			m.apply((*PutScopedRole)(&role), (*PutScopedGroup)(&group))
		} else {
			m.apply(&role, &group)
		}
	}
}

func (w tenantWriter) path(t int) string {
	return fmt.Sprintf([]string{"/ws/%d", "/ws/%d/a", "/ws/%d/a/b", "/ws/%d/c", "/ws/%d/*/b", "/ws/%d/1/2/3/4/5/6/7/8/9"}[w.IntN(6)], t)
}

func (w tenantWriter) grant(t int) (principal, uri string, roles []ID) {
	principal = []string{fmt.Sprint("group:g@/ws/", t), "group:shared", Everyone, fmt.Sprint("user", w.IntN(40))}[min(w.IntN(8), 3)]
	if w.IntN(40) == 0 {
		return principal, []string{"/", "/ws", "/ws/*/a"}[w.IntN(3)], []ID{writtenRole}
	}
	return principal, w.path(t), []ID{[]ID{writtenRole, {0xb0, byte(t)}}[w.IntN(2)]}
}

func (w tenantWriter) command() Body {
	t := w.IntN(writtenTenants)
	principal, uri, roles := w.grant(t)
	user, plain := fmt.Sprint("user", w.IntN(40)), strings.ReplaceAll(uri, "*", "a")
	group := []string{fmt.Sprint("group:g@/ws/", t), "group:shared"}[w.IntN(5)/4]
	switch w.IntN(16) {
	case 0:
		many := &ChangeGrants{Scope: w.scope}
		for range 20 + w.IntN(80) {
			if principal, uri, roles := w.grant(w.IntN(writtenTenants)); !IsGroup(principal) || strings.Count(uri, "/") > 2 && uri != "/ws/*/a" {
				many.Rights = append(many.Rights, SharedRights{Roles: roles, Until: int64(w.IntN(3)) * 1_000_000})
				many.Grants = append(many.Grants, GrantChange{principal, uri, len(many.Rights) - 1})
			}
		}
		return many
	case 1:
		return &Transaction{[]*Command{
			{Body: &RemoveResource{w.scope, fmt.Sprintf("/ws/%d/a", t)}}, {Body: &RemovePrincipal{w.scope, user}}, {Body: &RemoveResource{w.scope, fmt.Sprintf("/ws/%d/1", t)}},
		}}
	case 2:
		return &MoveResource{w.scope, plain, fmt.Sprintf("/ws/%d/moved%d", t, w.IntN(99))}
	case 3:
		return &RemovePrincipalFrom{w.scope, user, plain}
	case 4, 5:
		return &AddMembers{w.scope, group, []string{[]string{user, "group:shared"}[w.IntN(6)/5]}}
	case 6:
		return &RemoveMembers{Scope: w.scope, Group: group, Members: []string{user}}
	case 7, 8:
		return &CloseResource{w.scope, plain, w.IntN(2) == 0}
	case 9:
		role := &UpdateRole{Scope: w.scope, ID: ID{0xb0, byte(t)}, Name: fmt.Sprint("r@/ws/", t), Permissions: []ID{writtenPermission}[:w.IntN(2)]}
		if w.IntN(8) == 0 {
			role.ID, role.Name = writtenRole, "standard"
		}
		return role
	case 10:
		return &Stop{w.scope, user, w.IntN(2) == 0}
	case 11:
		return &Revoke{Scope: w.scope, Principal: principal, URI: uri, Roles: roles}
	}
	return &PutGrant{Scope: w.scope, Principal: principal, URI: uri, Roles: roles}
}

// queriesFor returns queries that must each find a change.
func queriesFor(e *Entry, c *Change) map[string]*HistoryQuery {
	all, q := map[string]*HistoryQuery{}, NewHistoryQuery(e.Organisation)
	path := c.Grant.URI
	if _, scope := index.SplitScopedName(c.Name); scope != "" {
		path = scope
	}
	if path != "" {
		plain := strings.ReplaceAll(path, "*", "x")
		all["on"], all["above"] = q.New().On(path), q.New().Above(strings.TrimSuffix(plain, "/")+"/below")
		for above := plain; len(above) > 1; above = above[:strings.LastIndexByte(above, '/')] {
			all["near "+above] = q.New().Near(above)
		}
	}
	if c.Grant.Principal != "" {
		if all["principal"] = q.New().Principal(c.Grant.Principal); path != "" {
			all["both"] = q.New().Both(all["principal"], all["on"])
		}
	}
	for _, r := range c.Grant.Roles {
		all["uses"], all["role name"] = q.New().Uses(r.ID), q.New().RoleName(r.Name)
	}
	if c.Type == TypeMembership {
		all["members"] = q.New().Members(c.Name)
	}
	if journal.TypeInfo(c.Type).Identifier == journal.ByID {
		all["record"] = q.New().Record(c.ID)
	}
	if c.Type != TypeGrant {
		all["type"] = q.New().Unscoped(c.Type).Scoped(c.Type)
	}
	return all
}

// checkHistoryIndex fails unless every query for a change finds it, with its cause. It tries about so many changes of each entry.
func checkHistoryIndex(t *testing.T, s *State, samples int) (narrowed int) {
	t.Helper()
	causeOf := func(e *Entry, i int) (c Cause) {
		if cause := e.CauseOf(i); cause != nil {
			c = Cause{Kind: cause.Kind, Project: cause.Project, From: cause.From, To: cause.To, More: cause.More}
		}
		return c
	}
	for stored := range s.HistoryBefore(Epoch{}, 0, 0) {
		whole := stored.Read()
		every := len(whole.Changes)/samples + 1
		for i := int(whole.Revision) % every; i < len(whole.Changes); i += every {
			for name, q := range queriesFor(whole, &whole.Changes[i]) {
				found := false
				for hit := range s.SearchBefore(q, whole.Epoch, whole.Revision+1, 0, nil) {
					e := hit.Read()
					for j := range e.Changes {
						found = found || e.Revision == whole.Revision && e.Changes[j].Grant.Principal == whole.Changes[i].Grant.Principal &&
							reflect.DeepEqual(e.Changes[j], whole.Changes[i]) && causeOf(e, j) == causeOf(whole, i)
					}
					if len(e.Changes) < len(whole.Changes) {
						narrowed++
					}
					break
				}
				if !found {
					t.Fatalf("the query %q does not find change %d of revision %d: %+v", name, i, whole.Revision, whole.Changes[i])
				}
			}
		}
	}
	return narrowed
}

func TestSearchFindsEveryChange(t *testing.T) {
	m := newMachine(t)
	w := tenantWriter{rand.New(rand.NewPCG(1, 1)), m.scope}
	w.setUp(m, true)
	for range 150 {
		m.apply(w.command())
	}
	if narrowed := checkHistoryIndex(t, m.store.State(), 20); narrowed < 200 {
		t.Errorf("only %d searches read a part of an entry", narrowed)
	}
	m.restart()
	checkHistoryIndex(t, m.store.State(), 5)
	for _, s := range goldenSnapshots(t) {
		checkHistoryIndex(t, s, 2)
	}
}

// The tests for conflicts come to the same with the index as when they read everything.
func TestConflictsAgreeWithScan(t *testing.T) {
	everything := func(of ID) *HistoryQuery { return NewHistoryQuery(of).Everything() }
	for seed := range testsize.Of[uint64](2, 10) {
		m := newMachine(t)
		w := tenantWriter{rand.New(rand.NewPCG(seed, 2)), m.scope}
		w.setUp(m, seed%2 == 0)
		conflicts := 0
		for range sized(500, 1000) {
			s, body := m.store.State(), w.command()
			if trial, err := s.Try(byCluster(body)); err == nil {
				since := Since{s.Epoch, s.Revision - uint64(w.IntN(20))}
				got, want := s.Unchanged(since, trial.Changes(), nil), base.OrNil(s.unchanged(since, trial.Changes(), false, nil))
				gotEffect, wantEffect := trial.EffectUnchanged(since, []Body{body}, nil), trial.effectUnchanged(since, []Body{body}, everything, nil)
				if fmt.Sprint(got, gotEffect) != fmt.Sprint(want, wantEffect) {
					t.Fatalf("seed %d, %+v: got %v and %v, want %v and %v", seed, body, got, gotEffect, want, wantEffect)
				}
				if fmt.Sprint(want) != fmt.Sprint(wantEffect) {
					conflicts++
				}
			}
			m.apply(body)
		}
		if conflicts < 10 {
			t.Errorf("seed %d: only %d effects had conflicts of their own", seed, conflicts)
		}
	}
}

// However many keys the changes have, the index takes a bounded amount of memory, and still finds them.
func TestIndexOfManyKeys(t *testing.T) {
	m := newMachine(t)
	rights := SharedRights{}
	for i := range 300 {
		rights.Permissions = append(rights.Permissions, ID{0xc0, byte(i), byte(i >> 8)})
		m.must(&PutPermission{Scope: m.scope, ID: rights.Permissions[i], Name: fmt.Sprint("p", i)})
	}
	before, many := m.store.State(), &ChangeGrants{Scope: m.scope, Rights: []SharedRights{rights}}
	for i := range 300 {
		many.Grants = append(many.Grants, GrantChange{Principal: "u", URI: fmt.Sprint("/", 1000+i)})
	}
	m.must(many)
	s := m.store.State()
	if grown, added := s.HistoryIndexBytes()-before.HistoryIndexBytes(), s.HistoryBytes()-before.HistoryBytes(); grown > maxIndexFactor*added {
		t.Errorf("the index takes %d bytes for an entry of %d", grown, added)
	}
	checkHistoryIndex(t, s, 3)
}

// FuzzEntryIndex indexes any bytes, as the loader of a snapshot does before they are validated. If they are an entry, its parts are its
// changes.
func FuzzEntryIndex(f *testing.F) {
	m := newMachine(f)
	w := tenantWriter{rand.New(rand.NewPCG(3, 3)), m.scope}
	w.setUp(m, true)
	for range 40 {
		m.apply(w.command())
	}
	for e := range m.store.State().HistoryBefore(Epoch{}, 0, 0) {
		f.Add(e.record.Data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var indexer journal.EntryIndexer
		s := &State{history: history.Log{}.Begin(history.Position{Epoch: ID{1}}).Append(1, 0, data).Indexed(&indexer, &indexer.Parts)}
		whole, err := journal.ParseEntry(history.Record{Data: data})
		if err != nil || len(whole.Changes) == 0 {
			return
		}
		for e := range s.SearchBefore(NewHistoryQuery(whole.Organisation).Principal(whole.Changes[0].Grant.Principal), Epoch{}, 0, 0, nil) {
			for _, c := range e.Read().Changes {
				if !slices.ContainsFunc(whole.Changes, func(other Change) bool { return reflect.DeepEqual(c, other) }) {
					t.Fatalf("a part has a change that the entry has not: %+v", c)
				}
			}
		}
	})
}

// BenchmarkHistoryIndex compares indexing a history with validating it, which the loader of a snapshot does at the same time.
func BenchmarkHistoryIndex(b *testing.B) {
	for name, rows := range map[string]int{"single grants": 1, "imports": 5000} {
		const grants = 200_000
		r, log := rand.New(rand.NewPCG(4, 4)), history.Log{}.Begin(history.Position{Epoch: ID{1}})
		uuid := func() string { return fmt.Sprintf("%018x%018x", r.Uint64(), r.Uint64()) }
		for revision := range uint64(grants / rows) {
			e := &Entry{Organisation: ID{1}, Time: 1 << 40, Call: KindGrant, Key: ID{2}, KeyName: "backend", Peer: "10.0.0.1:50000"}
			for range rows {
				e.Changes = append(e.Changes, Change{
					Action: Granted, Type: TypeGrant, Scope: Scope{ID{1}, ID{3}}, ProjectName: "production",
					Grant: Grant{Principal: uuid(), URI: fmt.Sprint("/ws/", r.IntN(100_000), "/doc/", uuid()), Roles: []*Role{{ID: ID{4}, Name: "editor"}}},
				})
			}
			log = log.Append(revision+1, 0, journal.AppendEntry(e, nil, MaxLevel))
		}
		b.Run(name+"/index", func(b *testing.B) {
			var indexer journal.EntryIndexer
			for b.Loop() {
				b.ReportMetric(float64(log.Indexed(&indexer, &indexer.Parts).IndexBytes())/float64(log.Bytes()), "index/history")
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*grants), "ns/grant")
		})
		b.Run(name+"/validate", func(b *testing.B) {
			for b.Loop() {
				for record := range log.Before(history.Position{}, 0) {
					if _, err := journal.ParseEntry(record); err != nil {
						b.Fatal(err)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*grants), "ns/grant")
		})
	}
}
