package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

var defaultQuotas = new(Organisation).Quotas()

// recount returns an organisation's usage by counting everything again.
func recount(o *Organisation) Usage {
	const organisationBytes, projectBytes, cursorBytes, expiriesBytes, deletionIndexBytes = 500, 1100, 288, 400, 250
	u, estimate := Usage{Bytes: organisationBytes}, estimateOf(o)
	for _, p := range o.Providers() {
		again, memberships := NewProvider(o.ID, p.ProviderSettings), index.Loader{}
		for _, isGroup := range []bool{false, true} {
			for e := range p.Pushed(isGroup, 0) {
				project.ReplacePushed(again, nil, e)
			}
		}
		for m := range field[index.Index](p, "memberships").Grants(index.Grant{}) {
			memberships.Add(m.Principal, m.Pattern, m.Value)
		}
		*field[index.Index](again, "memberships") = memberships.Index()
		u = project.AddUsage(u, project.ProviderUsage(again))
	}
	for p := range o.Projects("") {
		u.Projects++
		u.Bytes += projectBytes
		for k := range p.Keys("") {
			u.Bytes += project.BytesOf(k)
			if !k.Invalidated {
				u.Keys++
			}
		}
		if !p.IsBuiltIn() {
			for x := range p.Permissions("") {
				u.Bytes += project.BytesOf(x)
			}
			keyBytes := func(name string) int64 {
				if !p.UsesScopes() {
					return 0
				}
				return project.ByScope.KeyBytes(name)
			}
			composed, includes := 0, 0
			for r := range p.Roles("") {
				u.Bytes += project.BytesOf(r) + keyBytes(r.Name)
				composed, includes = composed+min(len(project.RuleOf(r).Includes), 1), includes+len(project.RuleOf(r).Includes)
			}
			u.Bytes += inclusionBytes(composed, includes) + deletionIndexBytes*int64(max(0, project.ViewOf(p).KeptDeletions().Len()-base.MaxDeletions))
			for g := range p.Groups("") {
				u.Bytes += project.BytesOf(g) + keyBytes(g.Name)
			}
			if project.ViewOf(p).KeptDeletions() != nil {
				for _, d := range keptDeletions(p) {
					if u.Bytes += 32; d.Role != nil {
						u.Bytes += 64 + 5*int64(len(d.Role.Own)+len(d.Role.Includes)) + project.TextBytes(d.Role.Scope)
						for _, condition := range d.Role.Conditions {
							u.Bytes += 16 + int64(len(condition)+len(condition)/8)
						}
					}
				}
			}
		}
		for uri := range p.ClosedBelow("/", "") {
			u.Bytes += project.BytesOfClosed(uri)
		}
		for r := range p.NamedResources("/", "") {
			u.Bytes += project.BytesOf(r)
		}
		u.Bytes += cursorBytes * int64(len(slices.Collect(project.ViewOf(p).Cursors())))
		for _, d := range p.Deployments() {
			u.Bytes += 2000
			for declaration := range d.Declarations("") {
				u.Bytes += 64 + project.TextBytes(declaration.Key())
			}
		}
		for m := range p.Mappings() {
			for _, r := range m.HandMade {
				u.Bytes += 250 + int64(r.Bytes())
			}
			u.Bytes += 1000 + 2*MaxMappingReportBytes + 150*int64(len(m.Owned))
			for x := range m.Redirects(0) {
				u.Bytes += 500 + project.TextBytes(x.From) + project.TextBytes(x.To)
			}
		}
		var names index.Loader
		for named := range p.NamedPrincipals("") {
			names.Add(named.Principal, "/", named.Name)
		}
		if u.Bytes += new(names.Index()).BytesBy(estimate); p.Schema() != nil {
			u.Bytes += 1000 + 40*int64(len(project.ViewOf(p).TypesContent().Types))
		}
		var links, limited index.Loader
		stored := project.ViewOf(p).LinkIndex()
		for child := range stored.ChildrenBelow("/", "") {
			for _, parent := range stored.Parents(child) {
				value := ""
				if all := stored.Between(child, parent); !all[len(all)-1].Limits.IsZero() {
					value = string(make([]byte, 8*len(all)))
					limited.Add(child, parent, value)
				}
				links.Add(child, parent, value)
			}
		}
		u.Bytes += new(links.Index()).BytesBy(estimate)
		if stored.HasLimited() {
			u.Bytes += new(limited.Index()).BytesBy(estimate)
		}
		for principal := range p.Stopped("") {
			u.Bytes += 100 + int64(len(principal)+len(principal)/8)
		}
		var stops index.Loader
		for s := range project.ViewOf(p).ResourceStopIndex().Grants(index.Grant{}) {
			stops.Add(s.Principal, s.Pattern, s.Value)
		}
		u.Bytes += new(stops.Index()).BytesBy(estimate)
		for x := range p.Permissions("") {
			for i, r := range p.Requirements(x) {
				for _, a := range r.Alternatives() {
					u.Bytes += 50 + project.TextBytes(a.On) + requiredConditionBytes(a.Conditions)
				}
				if i == 0 {
					u.Bytes += 3000
				}
			}
		}
		if p.HasEnds() {
			u.Bytes += expiriesBytes
			for e := range project.ViewOf(p).Expiries().Due(project.MaxExpiry) {
				u.Bytes += e.Bytes()
			}
		}
		all := []*index.Index{project.ViewOf(p).GrantIndex()}
		if memberships := project.ViewOf(p).Memberships(); memberships != nil {
			all = append(all, &memberships.Index)
		}
		for _, x := range all {
			var counted index.Loader
			for a := range x.Grants(index.Grant{}) {
				u.Grants++
				counted.Add(a.Principal, a.Pattern, a.Value)
			}
			again := counted.Index()
			u.Bytes += again.BytesBy(estimate)
		}
	}
	return u
}

func requiredConditionBytes(texts []string) int64 {
	bytes := 2 * project.TextBytes(strings.Join(texts, "\n"))
	for _, text := range texts {
		c, _ := ParseCondition(text)
		bytes += 100 + project.TextBytes(c.Name+c.Other) + project.TextBytes(strings.Join(c.Operands, "")) + 30*int64(len(c.Operands))
		if strings.Contains(text, " within ") {
			bytes += 30 * int64(len(c.Operands))
		}
	}
	return bytes
}

func estimateOf(o *Organisation) index.Estimate { return *field[index.Estimate](o, "estimate") }

// inclusionBytes is what roles count for including others: their flattened lists, and in a project with too many for that, the index.
func inclusionBytes(composed, includes int) int64 {
	flattened := 5 * MaxRolePermissions * int64(min(composed, MaxComposedRoles))
	if composed > MaxComposedRoles {
		return max(flattened, 30*int64(composed+includes))
	}
	return flattened
}

// checkUsage fails if the usage is not what recount returns.
func checkUsage(s *State) error {
	bytes := int64(s.upload.bytes())
	for o := range s.Organisations(ID{}) {
		if estimateOf(o) != project.EstimateAt(s.Level) {
			return fmt.Errorf("organisation %s has the estimate %d at level %d", o.ID, estimateOf(o), s.Level)
		}
		if got, want := o.Usage(), recount(o); got != want {
			return fmt.Errorf("organisation %s is said to use %+v, and uses %+v", o.ID, got, want)
		}
		bytes += o.Usage().Bytes
	}
	if s.Bytes() != bytes {
		return fmt.Errorf("the state is said to take %d bytes, and takes %d", s.Bytes(), bytes)
	}
	return nil
}

// quotaProblems has the problem of each stat.
var quotaProblems = map[string]*base.Problem{
	"grants": base.GrantQuotaExceeded, "bytes of memory": base.BytesQuotaExceeded, "valid keys": base.KeyQuotaExceeded, "projects": base.ProjectQuotaExceeded,
}

// stats returns the stats of a usage or of quotas, by name.
func stats(u Usage) map[string]int64 {
	return map[string]int64{"grants": u.Grants, "bytes of memory": u.Bytes, "valid keys": u.Keys, "projects": u.Projects}
}

// grown returns the names of the stats that are larger after than before.
func grown(before, after Usage) (all []string) {
	now := stats(after)
	for name, n := range stats(before) {
		if now[name] > n {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}

// withQuotas returns the state with other quotas for an organisation.
func withQuotas(s *State, organisation ID, q Quotas) *State {
	b := newBatch(s)
	o, err := b.organisationDraft(organisation)
	if err != nil {
		panic(err)
	}
	o.SetQuotas(q)
	return b.finish(s.Revision)
}

// TestQuotas tries each command with quotas that are just enough and just too small. Commands that
// need nothing more work with any quotas.
func TestQuotas(t *testing.T) {
	m := newFixtureWithKeys(t)
	doomed := Scope{Organisation: m.scope.Organisation, Project: ID{61}}
	m.must(&CreateProject{doomed, "doomed"})
	m.must(&PutGrant{m.scope, "usr_3", "/a", []ID{readID}, nil})
	m.must(&PutPermission{m.scope, ID{70}, "doc.old", "", nil})
	m.must(&PutGrant{m.scope, "usr_4", "/a", []ID{{70}}, nil})
	m.must(&DeletePermission{m.scope, ID{70}})
	for _, c := range []struct {
		name  string
		body  Body
		grows string
	}{
		{"grant", &PutGrant{m.scope, "usr_9", "/a", []ID{readID}, nil}, "bytes of memory, grants"},
		{"grant more on the same resource", &PutGrant{m.scope, "usr_3", "/a", []ID{writeID}, nil}, "bytes of memory"},
		{"grant the same again", &PutGrant{m.scope, "usr_3", "/a", []ID{readID}, nil}, ""},
		{"grant beside deleted rights", &PutGrant{m.scope, "usr_4", "/a", []ID{readID}, nil}, "bytes of memory"},
		{"grant a management right", &PutGrant{builtInScope, "usr_9", own("role"), nil, []ID{roleViewer}}, "bytes of memory, grants"},
		{"revoke", &Revoke{m.scope, "usr_3", "/a", []ID{readID}, nil}, ""},
		{"create a permission", &PutPermission{m.scope, newID, "doc.print", "", nil}, "bytes of memory"},
		{"describe a permission", &PutPermission{m.scope, newID, "doc.write", "Write", nil}, "bytes of memory"},
		{"describe a permission in fewer words", &PutPermission{m.scope, newID, "doc.read", "R", nil}, ""},
		{"update a permission", &UpdatePermission{m.scope, writeID, "", "Write", nil}, "bytes of memory"},
		{"rename a permission", &UpdatePermission{m.scope, writeID, "document.write.everywhere", "", nil}, "bytes of memory"},
		{"clear a description", &UpdatePermission{m.scope, readID, "", "", nil}, ""},
		{"delete a permission", &DeletePermission{m.scope, readID}, ""},
		{"create a role", &PutRole{m.scope, newID, "printer", "", nil, nil, nil}, "bytes of memory"},
		{"replace a role by a larger one", &PutRole{m.scope, newID, "viewer", "", []ID{readID, writeID}, nil, nil}, "bytes of memory"},
		{"replace a role by a smaller one", &PutRole{m.scope, newID, "viewer", "", nil, nil, nil}, ""},
		{"update a role", &UpdateRole{m.scope, viewerID, "", "", []ID{readID, writeID}, nil, nil}, "bytes of memory"},
		{"take permissions from a role", &UpdateRole{m.scope, editorID, "", "", []ID{readID}, nil, nil}, ""},
		{"delete a role", &DeleteRole{m.scope, editorID}, ""},
		{"create a key", newKey(m.scope, newID, ID{}), "bytes of memory, valid keys"},
		{"create a key with a role", newKey(m.scope, newID, roleViewer), "bytes of memory, grants, valid keys"},
		{"invalidate a key", &InvalidateKey{builtInScope, editorKey}, ""},
		{"create a project", &CreateProject{Scope{Organisation: m.scope.Organisation, Project: newID}, "new"}, "bytes of memory, projects"},
		{"delete a project", &DeleteProject{doomed}, ""},
		{"rename the organisation", &UpdateOrganisation{m.scope.Organisation, strings.Repeat("n", MaxNameBytes)}, ""},
		{"sweep", &Sweep{m.scope, 1000, true}, ""},
		{"sweep keys", &SweepKeys{1000}, ""},
		{"grant in another organisation", &PutGrant{acmeBuiltIn, "u", ManagementURI(acmeScope.Organisation), nil, []ID{roleViewer}}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			free := m.store.State()
			at := func(q Quotas, level uint32) *machine {
				s := *withQuotas(free, m.scope.Organisation, q)
				s.Level = level
				tight := &machine{t: t, store: newStore(t), scope: m.scope, index: s.Revision}
				tight.store.publish(&s)
				return tight
			}
			unlimited := at(Quotas{}, 3)
			unlimited.must(c.body)
			before, after := m.organisation().Usage(), unlimited.organisation().Usage()
			if got := strings.Join(grown(before, after), ", "); got != c.grows {
				t.Fatalf("it makes %q grow, want %q", got, c.grows)
			}
			at(Quotas{Grants: 1, Bytes: 1, Keys: 1, Projects: 1}, 2).must(c.body) // quotas do not apply before their level
			if c.grows == "" {
				at(Quotas{Grants: 1, Bytes: 1, Keys: 1, Projects: 1}, 3).must(c.body)
				return
			}
			for _, name := range grown(before, after) {
				quota := func(n int64) Quotas {
					return map[string]Quotas{"grants": {Grants: n}, "bytes of memory": {Bytes: n}, "valid keys": {Keys: n}, "projects": {Projects: n}}[name]
				}
				has, needs := stats(before)[name], stats(after)[name]
				at(quota(needs), 3).must(c.body)
				for _, n := range []int64{needs - 1, has, 1} {
					at(quota(n), 3).refuses(byCluster(c.body), because(quotaProblems[name], has, needs-has, n))
				}
			}
		})
	}
}

func TestSetQuotas(t *testing.T) {
	m := newFixtureWithKeys(t)
	if got := m.organisation().Quotas(); got != (Quotas{Grants: 10_000_000, Bytes: 4 << 30, Keys: 100_000, Projects: 10_000}) {
		t.Errorf("the default is %+v", got)
	}
	acme := acmeScope.Organisation
	set := by(rootID, &SetQuotas{acme, Quotas{Keys: 2, Bytes: 1}}) // less than it has
	set.Envelope.Time = 77
	r := m.mustBy(set)
	want := Quotas{Grants: 10_000_000, Bytes: 1, Keys: 2, Projects: 10_000}
	for range 2 {
		o := base.Must(m.store.State().Organisation(acme))
		if o.Quotas() != want || r.Organisation.Quotas() != want || r.Organisation.Usage() != recount(o) || r.Organisation.ID != acme || o.Updated != 77 {
			t.Errorf("%+v, answered %+v", o, r.Organisation)
		}
		m.refuses(byCluster(&CreateProject{Scope{Organisation: acme, Project: newID}, "new"}), because(base.BytesQuotaExceeded, 1))
		m.restart()
	}
	before := m.store.State().Digest()
	m.must(&SetQuotas{acme, Quotas{}})
	if got := base.Must(m.store.State().Organisation(acme)).Quotas(); got != defaultQuotas || m.store.State().Digest() == before {
		t.Errorf("back to the default, and they are %+v", got)
	}
	m.refuses(by(acmeKey, &SetQuotas{acme, Quotas{}}), because(base.OperatorRequired))
	m.refuses(by(rootID, &SetQuotas{newID, Quotas{}}), because(base.OrganisationNotFound, newID))
	m.refuses(by(rootID, &SetQuotas{acme, Quotas{Keys: 1, Projects: -5}}), because(base.QuotaNegative))
}

// TestDeletionsGiveBack: a deletion frees the usage at once.
func TestDeletionsGiveBack(t *testing.T) {
	m := newFixtureWithKeys(t)
	all, before := m.store.State().Bytes(), m.organisation().Usage()
	scope := Scope{Organisation: m.scope.Organisation, Project: ID{61}}
	for _, body := range []Body{
		&CreateProject{scope, "large"}, &PutPermission{scope, readID, "doc.read", "", nil}, newKey(scope, newID, ID{}), &PutGrant{scope, "u", "/", []ID{readID}, nil},
	} {
		m.must(body)
	}
	if got := project.SubtractUsage(m.organisation().Usage(), before); got.Projects != 1 || got.Keys != 1 || got.Grants != 1 {
		t.Errorf("a project with a key and a grant adds %+v", got)
	}
	m.must(&DeleteProject{scope})
	if got := m.organisation().Usage(); got != before || m.store.State().Bytes() != all {
		t.Errorf("%+v, was %+v", got, before)
	}
	// Also if all happens in one batch.
	m.apply(&CreateProject{scope, "large"}, newKey(scope, ID{98}, ID{}), &DeleteProject{scope})
	m.apply(&CreateOrganisation{ID{80}, "brief", ID{81}, ID{82}, "default", ID{83}, "k", hashOf(ID{83})}, &DeleteOrganisation{ID{80}})
	if got := m.organisation().Usage(); got != before || m.store.State().Bytes() != all {
		t.Errorf("%+v, was %+v", got, before)
	}
	acme := base.Must(m.store.State().Organisation(acmeScope.Organisation)).Usage().Bytes
	m.must(&DeleteOrganisation{acmeScope.Organisation})
	if got := m.store.State().Bytes(); got != all-acme {
		t.Errorf("%d bytes, want %d", got, all-acme)
	}
}

// TestTry: a dry run has the state that the command leads to, and does not change the
// state that it is tried on.
func TestTry(t *testing.T) {
	m := newFixtureWithKeys(t)
	for _, body := range []Body{
		&PutGrant{m.scope, "usr_9", "/a", []ID{readID}, nil}, &PutGrant{m.scope, "usr_9", "/a", []ID{readID}, nil}, &Revoke{m.scope, "usr_9", "/a", []ID{readID}, nil},
		&CreateOrganisation{ID{80}, "new", ID{81}, ID{82}, "default", ID{83}, "k", hashOf(ID{83})}, &DeleteOrganisation{ID{80}},
		&BeginRestore{ID{90}, 100}, &RestoreChunk{ID{90}, 0, make([]byte, 60)}, &Checkpoint{},
	} {
		before := m.store.State()
		was := whole(t, before)
		trial, err := before.Try(byCluster(body))
		if err != nil {
			t.Fatalf("%T: %v", body, err)
		}
		growth, next := trial.Growth(), trial.Next()
		if next.Revision != before.Revision || !bytes.Equal(whole(t, before), was) {
			t.Errorf("%T was tried, and the state changed", body)
		}
		m.must(body)
		if growth != next.Bytes()-before.Bytes() {
			t.Errorf("%T%+v takes %d bytes, and the states differ by %d", body, body, growth, next.Bytes()-before.Bytes())
		}
		if after := m.store.State(); next.Bytes() != after.Bytes() || !bytes.Equal(content(t, next), content(t, after)) {
			t.Errorf("%T%+v leads to another state than when it is tried", body, body)
		}
	}
}

// TestQuotasInHistories_Long plays random commands with random quotas that are nearly reached. The same
// command without quotas shows what the result should be.
func TestQuotasInHistories_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	refused, passed := 0, 0
	for seed := range uint64(100) {
		m, model, h := startClusterHistory(t, seed)
		r := rand.New(rand.NewPCG(seed, 78))
		for op := range 80 {
			h.current = true
			s := h.next(model)
			before := m.store.State()
			o := pick(r, sorted(model.organisations)).id
			usage := base.Must(before.Organisation(o)).Usage()
			near := func(n int64, by int) int64 { return max(1, n+int64(r.IntN(by)-by/3)) }
			quotas := Quotas{Grants: near(usage.Grants, 3), Bytes: near(usage.Bytes, 600), Keys: near(usage.Keys, 3), Projects: near(usage.Projects, 3)}
			tight := newBatch(withQuotas(before, o, quotas))

			s.apply(model)
			entry := m.log(s.Command)
			want := *m.store.Apply(entry)
			c, err := DecodeCommand(entry.Command)
			if err != nil {
				t.Fatal(err)
			}
			got := tight.apply(c, m.index)
			beyond := false
			if after, ok := m.store.State().Organisation(o); ok && before.Level >= 3 {
				for _, name := range grown(usage, after.Usage()) {
					beyond = beyond || stats(after.Usage())[name] > stats(Usage(quotas))[name]
				}
			}
			switch limited := got.Err != nil && got.Err.Reason() == "QUOTA_EXCEEDED"; {
			case limited != beyond:
				t.Fatalf("history %d, operation %d: %T%+v comes to %v with %+v of %+v", seed, op, c.Body, c.Body, got.Err, usage, quotas)
			case limited:
				refused++
			case !reflect.DeepEqual(got.Err, want.Err):
				t.Fatalf("history %d, operation %d: %T%+v comes to %v, without quotas to %v", seed, op, c.Body, c.Body, got.Err, want.Err)
			default:
				passed++
			}
			if err := checkUsage(tight.finish(m.index)); err != nil {
				t.Fatalf("history %d, operation %d: %T%+v: %v", seed, op, c.Body, c.Body, err)
			}
		}
	}
	t.Logf("%d commands refused, %d not", refused, passed)
	if refused < 200 || passed < 200 {
		t.Errorf("%d commands refused, %d not: they say little", refused, passed)
	}
}
