package fsm

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/index"
)

// A plainMap is what checks are compared with: the fastest solution that comes to mind. It has no
// wildcards, no roles, no order and no older versions. It looks up the URI and each of its
// ancestors.
type plainMap map[plainKey]map[string]struct{}

type plainKey struct{ principal, uri string }

func (m plainMap) check(principal, uri, permission string) bool {
	_, ok := m[plainKey{principal, "/"}][permission]
	for i := 1; i < len(uri); i++ {
		if uri[i] == '/' {
			_, here := m[plainKey{principal, uri[:i]}][permission]
			ok = ok || here
		}
	}
	_, here := m[plainKey{principal, uri}][permission]
	return ok || here
}

// A population is a state of many grants, each of one role of ten permissions.
type population struct {
	grants        int
	grant         grantPattern
	state         *State
	scope         Scope
	bytesPerGrant float64 // heap that the state takes

	once    sync.Once // for the rest, which only checks need
	plain   plainMap  // the same grants
	allowed []question
	denied  []question // of principals with as many grants elsewhere
}

type question struct{ principal, uri, permission string }

// A grantPattern returns grant i of n.
type grantPattern func(r *rand.Rand, i, n int) (principal, uri string)

// tenEach gives a principal ten grants, on URIs of four segments.
func tenEach(r *rand.Rand, i, n int) (principal, uri string) {
	return fmt.Sprintf("user:%06d", i/10), fmt.Sprintf("/project/%d/documents/%d", r.IntN(n/100), r.IntN(100_000))
}

// tenEachWild has a wildcard in half of them.
func tenEachWild(r *rand.Rand, i, n int) (principal, uri string) {
	if i%2 == 0 {
		return fmt.Sprintf("user:%06d", i/10), fmt.Sprintf("/project/*/documents/%d", r.IntN(100_000))
	}
	return tenEach(r, i, n)
}

// one gives all of them to one principal.
func one(r *rand.Rand, i, n int) (principal, uri string) {
	return "service:everything", fmt.Sprintf("/project/%d/documents/%d", i/100, r.IntN(100_000))
}

// oneWild has a wildcard in half of them.
func oneWild(r *rand.Rand, i, n int) (principal, uri string) {
	if i%2 == 0 {
		return "service:everything", fmt.Sprintf("/project/*/documents/%d", i)
	}
	return one(r, i, n)
}

const benchRoles = 8

func populate(n int, grant grantPattern) *population {
	p := &population{grants: n, grant: grant, scope: productionScope}
	apply := func(b *batch, body Body) {
		if r := b.apply(&Command{Body: body}, 0); r.Err != nil {
			panic(r.Err)
		}
	}
	before := basetest.HeapBytes()
	b := newBatch(&State{})
	apply(b, &Init{Cluster: ID{9}, CreateOrganisation: CreateOrganisation{
		Organisation: p.scope.Organisation, Name: BootstrapOrganisation, BuiltIn: remitID, Project: p.scope.Project, ProjectName: "production", Key: rootID, KeyName: "root",
	}})
	for role := range benchRoles {
		var ids []ID
		for i := range 10 {
			ids = append(ids, ID{1, byte(role), byte(i)})
			apply(b, &PutPermission{p.scope, ids[i], benchPermission(role, i), "", nil})
		}
		apply(b, &PutRole{p.scope, ID{2, byte(role)}, fmt.Sprint("role ", role), "", ids, nil, nil})
	}
	p.each(func(i int, principal, uri string) {
		apply(b, &PutGrant{p.scope, principal, uri, nil, []ID{{2, byte(i % benchRoles)}}})
		if i%1000 == 999 { // as a log does: with many states between
			b = newBatch(b.finish(uint64(i)))
		}
	})
	p.state = b.finish(uint64(n))
	p.bytesPerGrant = float64(basetest.HeapBytes()-before) / float64(n)
	return p
}

func benchPermission(role, i int) string { return fmt.Sprintf("resource%d.action%d", role, i) }

// each yields the grants. They are the same every time.
func (p *population) each(yield func(i int, principal, uri string)) {
	r := rand.New(rand.NewPCG(7, 7))
	for i := range p.grants {
		principal, uri := p.grant(r, i, p.grants)
		yield(i, principal, uri)
	}
}

// prepare makes the plain map and draws the questions. Their strings are new, as those of a request
// are.
func (p *population) prepare() {
	p.plain = plainMap{}
	sets := make([]map[string]struct{}, benchRoles)
	for role := range sets {
		sets[role] = map[string]struct{}{}
		for i := range 10 {
			sets[role][benchPermission(role, i)] = struct{}{}
		}
	}
	keys := make([]plainKey, p.grants)
	p.each(func(i int, principal, uri string) {
		keys[i] = plainKey{principal, uri}
		set := sets[i%benchRoles]
		if held, ok := p.plain[keys[i]]; ok { // seldom: a second role
			set = maps.Clone(set)
			maps.Copy(set, held)
		}
		p.plain[keys[i]] = set
	})
	r := rand.New(rand.NewPCG(8, 8))
	for range min(p.grants, 200_000) {
		i := r.IntN(p.grants)
		below := strings.ReplaceAll(keys[i].uri, "*", "4711") + "/comments"
		p.allowed = append(p.allowed, question{strings.Clone(keys[i].principal), below, benchPermission(i%benchRoles, r.IntN(10))})
		elsewhere := fmt.Sprintf("/project/%d/documents/%d/comments", r.IntN(p.grants/100), 100_000+r.IntN(100_000))
		p.denied = append(p.denied, question{strings.Clone(keys[i].principal), elsewhere, benchPermission(i%benchRoles, r.IntN(10))})
	}
}

// Each population is built when a benchmark first needs it. Benchmarks that write come before those
// that check, because the garbage collector would also have to mark the plain map.
var (
	tenThousand  = sync.OnceValue(func() *population { return populate(10_000, tenEach) })
	million      = sync.OnceValue(func() *population { return populate(aMillion(), tenEach) })
	wild         = sync.OnceValue(func() *population { return populate(100_000, tenEachWild) })
	bigPrincipal = sync.OnceValue(func() *population { return populate(100_000, one) })
	bigWild      = sync.OnceValue(func() *population { return populate(100_000, oneWild) })
	// tenThousandClosed also has as many closed resources as a project can have, beside the grants.
	tenThousandClosed = sync.OnceValue(func() *population {
		p := populate(10_000, tenEach)
		p.state.Level = base.LevelOfEveryone
		b := newBatch(p.state)
		for i := range MaxClosed {
			if r := b.apply(&Command{Body: &CloseResource{p.scope, fmt.Sprintf("/project/%d/payroll/%d", i%100, i), false}}, 0); r.Err != nil {
				panic(r.Err)
			}
		}
		p.state = b.finish(uint64(p.grants) + 1)
		return p
	})
)

// aMillion is less in a short run, whose figures nobody reads.
func aMillion() int {
	if testing.Short() {
		return 10_000
	}
	return 1_000_000
}

// BenchmarkApply applies grants to a state with a million, in batches. One operation is one grant:
// decode, apply, and publish its share of the state. Level 2 remembers requests, and its records
// are full. Level 3 checks quotas.
func BenchmarkApply(b *testing.B) {
	for _, level := range []uint32{1, 2, 3, base.LevelOfExactUndo - 1, base.LevelOfExactUndo} {
		for _, size := range []int{1, 64} {
			b.Run(fmt.Sprintf("level=%d/batch=%d", level, size), func(b *testing.B) {
				p := million()
				m := &machine{t: b, store: newStore(b), scope: p.scope, index: p.state.Revision}
				r := rand.New(rand.NewPCG(uint64(size), uint64(b.N)))
				state := *p.state
				if state.Level = level; level >= base.LevelOfClusters {
					state.requests = fullIdempotencyRecords(r)
				}
				m.store.publish(&state)
				logs := make([]LogEntry, b.N)
				for i := range logs {
					principal, uri := tenEach(r, r.IntN(1_000_000), 1_000_000)
					c := by(rootID, &PutGrant{p.scope, principal, uri, nil, []ID{{2, byte(i % benchRoles)}}})
					c.Envelope.Request = randomID(r)
					logs[i] = m.log(c)
				}
				b.ReportAllocs()
				b.ResetTimer()
				for batch := range slices.Chunk(logs, size) {
					m.store.ApplyBatch(batch)
				}
			})
		}
	}
}

// BenchmarkSnapshot writes and reads the snapshot of a million grants.
func BenchmarkSnapshot(b *testing.B) {
	b.Run("write", func(b *testing.B) {
		p := million()
		var size countingWriter
		if err := p.state.WriteSnapshot(&size); err != nil {
			b.Fatal(err)
		}
		b.SetBytes(int64(size))
		b.ReportAllocs()
		for b.Loop() {
			if err := p.state.WriteSnapshot(io.Discard); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("read", func(b *testing.B) {
		var data bytes.Buffer
		if err := million().state.WriteSnapshot(&data); err != nil {
			b.Fatal(err)
		}
		b.SetBytes(int64(data.Len()))
		b.ReportAllocs()
		for b.Loop() {
			if _, err := ReadSnapshot(bytes.NewReader(data.Bytes())); err != nil {
				b.Fatal(err)
			}
		}
	})
}

type countingWriter int64

func (n *countingWriter) Write(p []byte) (int, error) {
	*n += countingWriter(len(p))
	return len(p), nil
}

// BenchmarkLists takes pages of ten from a state of a million grants.
func BenchmarkLists(b *testing.B) {
	p := million()
	o, _ := p.state.Organisation(p.scope.Organisation)
	project, _ := o.Project("production")
	run := func(name, about string, of int, list func(about string, yield func() bool)) {
		b.Run(name, func(b *testing.B) {
			r := rand.New(rand.NewPCG(9, 9))
			questions := make([]string, min(b.N, 10_000))
			for i := range questions {
				questions[i] = fmt.Sprintf(about, r.IntN(of))
			}
			b.ReportAllocs()
			b.ResetTimer()
			found := 0
			for i := range b.N {
				n := 0
				list(questions[i%len(questions)], func() bool { n++; return n < 10 })
				found += n
			}
			b.ReportMetric(float64(found)/float64(b.N), "entries/op")
		})
	}
	wanted, _ := project.Permission(benchPermission(3, 3))
	held := func(principal string, grant index.Grant, uri string) bool {
		_, ok := project.Holdings(Subject{}, uri, wanted).Of(principal, grant)
		return ok
	}
	run("holders-in-a-project", "/project/%d", p.grants/100, func(uri string, yield func() bool) {
		for g := range project.GranteesNear(uri, true, true, wanted, Grantee{}) {
			if held(g.Principal, g.Grant, uri) && !yield() {
				return
			}
		}
	})
	run("resources-of-a-principal", "user:%06d", p.grants/10, func(principal string, yield func() bool) {
		for grant := range project.GrantsOf(Subject{Principal: principal}, "/", wanted, index.Grant{}) {
			if held(principal, grant, "/") && !yield() {
				return
			}
		}
	})
	run("assignments-of-a-principal", "user:%06d", p.grants/10, func(principal string, yield func() bool) {
		for range project.Grants(principal, "") {
			if !yield() {
				return
			}
		}
	})
	run("principals", "user:%06d", p.grants/10, func(after string, yield func() bool) {
		for range project.Principals(after) {
			if !yield() {
				return
			}
		}
	})
}

// BenchmarkCheck runs State.Check for one permission on a URI of five segments, in turns with the
// plain map. x-plain-map is the median of their ratios.
func BenchmarkCheck(b *testing.B) {
	for _, c := range []struct {
		name     string
		p        func() *population
		allowed  bool
		hasPlain bool
	}{
		{"grants=10k/allowed", tenThousand, true, true},
		{"grants=10k/denied", tenThousand, false, true},
		{"grants=10k-closed=10k/allowed", tenThousandClosed, true, true},
		{"grants=10k-closed=10k/denied", tenThousandClosed, false, true},
		{"grants=1M/allowed", million, true, true},
		{"grants=1M/denied", million, false, true},
		{"grants=100k-wildcards/allowed", wild, true, false},
		{"grants=100k-wildcards/denied", wild, false, false},
		{"grants=100k-of-one/allowed", bigPrincipal, true, true},
		{"grants=100k-of-one/denied", bigPrincipal, false, true},
		{"grants=100k-of-one-wildcards/allowed", bigWild, true, false},
		{"grants=100k-of-one-wildcards/denied", bigWild, false, false},
	} {
		b.Run(c.name, func(b *testing.B) {
			p := c.p()
			p.once.Do(p.prepare)
			questions := p.allowed
			if !c.allowed {
				questions = p.denied
			}
			b.ReportAllocs()
			p.race(b, questions, c.allowed, c.hasPlain)
			b.ReportMetric(p.bytesPerGrant, "bytes/grant")
		})
	}
}

// race answers b.N questions in both ways. The order of the turns is state, map, map, state, so
// that neither has an advantage.
func (p *population) race(b *testing.B, questions []question, allowed, hasPlain bool) {
	const turn = 250
	var ours, theirs time.Duration
	ratios := make([]float64, 0, b.N/turn+1)
	check := func(questions []question) time.Duration {
		start := time.Now()
		for i := range questions {
			q := &questions[i]
			uris, permissions := [1]string{q.uri}, [1]string{q.permission}
			d, err := p.state.Check(p.scope.Organisation, "production", q.principal, uris[:], permissions[:])
			if err != nil || d.Passed != allowed {
				b.Fatalf("%+v: %+v, %v", *q, d, err)
			}
		}
		return time.Since(start)
	}
	plain := func(questions []question) time.Duration {
		if !hasPlain {
			return 0
		}
		start := time.Now()
		for i := range questions {
			if q := &questions[i]; p.plain.check(q.principal, q.uri, q.permission) != allowed {
				b.Fatalf("the plain map answers %+v otherwise", *q)
			}
		}
		return time.Since(start)
	}
	at := 0
	b.ResetTimer()
	next := func(n int) []question {
		if at+n > len(questions) {
			at = 0
		}
		at += n
		return questions[at-n : at]
	}
	for left := b.N; left > 0; {
		first := next(min(left, turn))
		a, z := check(first), plain(first)
		left -= len(first)
		if second := next(min(left, turn)); len(second) > 0 {
			z += plain(second)
			a += check(second)
			left -= len(second)
		}
		ours, theirs, ratios = ours+a, theirs+z, append(ratios, float64(a)/float64(max(z, 1)))
	}
	b.ReportMetric(float64(ours.Nanoseconds())/float64(b.N), "ns/op")
	if hasPlain {
		slices.Sort(ratios)
		b.ReportMetric(float64(theirs.Nanoseconds())/float64(b.N), "plain-map-ns/op")
		b.ReportMetric(ratios[len(ratios)/2], "x-plain-map")
	}
}

// BenchmarkCheckActing checks for somebody who acts for somebody else, in turns with the same question without. x-alone is the median of
// their ratios.
func BenchmarkCheckActing(b *testing.B) {
	p := tenThousand()
	p.once.Do(p.prepare)
	o, _ := p.state.Organisation(p.scope.Organisation)
	project, _ := o.Project("production")
	for _, c := range []struct {
		name      string
		questions []question
	}{{"allowed", p.allowed}, {"denied", p.denied}} {
		b.Run(c.name, func(b *testing.B) {
			const turn = 250
			check := func(at int, isActing bool) time.Duration {
				start := time.Now()
				for i := range turn {
					q := &c.questions[(at+i)%len(c.questions)]
					uris, permissions, who := [1]string{q.uri}, [1]string{q.permission}, Subject{Principal: q.principal}
					if isActing {
						who.Actor = q.principal // who may as much
					}
					if d, err := project.CheckUsing(who, uris[:], permissions[:], nil); err != nil || d.Passed != (c.name == "allowed") {
						b.Fatalf("%+v: %+v, %v", who, d, err)
					}
				}
				return time.Since(start)
			}
			var ratios []float64
			b.ReportAllocs()
			for at := 0; at < b.N; at += 2 * turn {
				alone, both := check(at, false), check(at, true)
				both += check(at+turn, true)
				alone += check(at+turn, false)
				ratios = append(ratios, float64(both)/float64(alone))
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "x-alone")
		})
	}
}

// BenchmarkTry tries a grant on a state of a million.
func BenchmarkTry(b *testing.B) {
	p := million()
	r := rand.New(rand.NewPCG(4, 4))
	commands := make([]*Command, 10_000)
	for i := range commands {
		principal, uri := tenEach(r, r.IntN(1_000_000), 1_000_000)
		commands[i] = byCluster(&PutGrant{p.scope, principal, uri, nil, []ID{{2, byte(i % benchRoles)}}})
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if _, err := p.state.Try(commands[i%len(commands)]); err != nil {
			b.Fatal(err)
		}
	}
}
