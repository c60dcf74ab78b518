package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
)

func benchUUID(kind, n int) string {
	r := rand.NewPCG(uint64(kind), uint64(n))
	var id ID
	for i := range id {
		id[i] = byte(r.Uint64())
	}
	return id.String()
}

// In the benchmarks of links, a tenant has a root with 20 chains of five folders, and five groups with grants on five other folders each.
const chainsPerTenant, chainLength, groupsPerTenant = 20, 5, 5

func benchFolder(tenant, n int) string {
	return "/ws/" + benchUUID(0, tenant) + "/folder/" + benchUUID(10+tenant, n)
}

func linkedTenants(b *testing.B, tenants int) *machine {
	m := newFixture(b)
	var links []Link
	var all []Body
	for t := range tenants {
		root, reader, outsider := "/ws/"+benchUUID(0, t)+"/root", benchUUID(1, t), benchUUID(2, t)
		bodies := []Body{&PutGrant{m.scope, reader, root, nil, []ID{viewerID}}, &CloseResource{m.scope, benchFolder(t, -1), false}}
		for n := range chainsPerTenant * chainLength {
			parent := root
			if n%chainLength > 0 {
				parent = benchFolder(t, n-1)
			}
			links = append(links, Link{Child: benchFolder(t, n), Parent: parent})
		}
		for g := range groupsPerTenant {
			group := GroupPrefix + benchUUID(3+g, t)
			bodies = append(bodies, &PutGroup{m.scope, group, ""}, &AddMembers{m.scope, group, []string{outsider}})
			for n := range 5 {
				bodies = append(bodies, &PutGrant{m.scope, group, benchFolder(t, 1000+5*g+n), nil, []ID{viewerID}})
			}
		}
		if all = append(all, bodies...); t%500 == 0 || t == tenants-1 {
			m.apply(all...)
			all = nil
		}
	}
	// The links are loaded as from a snapshot, since a million commands take a minute.
	var loader eval.LinkLoader
	for _, link := range slices.SortedFunc(slices.Values(links), Link.Compare) {
		loader.Add(link)
	}
	next := newBatch(m.store.State())
	_, p, _ := next.project(m.scope)
	*field[*eval.Links](p.Project, "links") = loader.Links()
	m.store.publish(next.finish(m.index))
	return m
}

// BenchmarkCheckThroughLinks checks folders that are five links below their root, among 1,000,000 links. Each check is for a random
// tenant. With few different requests, what they read stays in the CPU's cache; with many, it does not.
func BenchmarkCheckThroughLinks(b *testing.B) {
	tenants := 10_000
	if testing.Short() {
		tenants = 10
	}
	before := basetest.HeapBytes()
	p := linkedTenants(b, tenants).project()
	b.Logf("%d links; the project takes %d MiB of heap, and its links count as %d bytes each",
		p.LinkCount(), (basetest.HeapBytes()-before)>>20, project.ViewOf(p).LinkIndex().Bytes(project.EstimateAt(MaxLevel))/int64(p.LinkCount()))
	for kind, name := range []string{"direct grant", "denial with five groups"} {
		r, permissions := rand.New(rand.NewPCG(1, 2)), []string{"doc.read"}
		requests := make([][2]string, 1<<16)
		for i := range requests {
			t := r.IntN(tenants)
			requests[i][0], requests[i][1], _ = strings.Cut(benchUUID(1+kind, t)+" "+benchFolder(t, (1+r.IntN(chainsPerTenant))*chainLength-1), " ")
		}
		for _, different := range []int{64, len(requests)} {
			b.Run(fmt.Sprintf("%s/requests=%d", name, different), func(b *testing.B) {
				for i := 0; b.Loop(); i++ {
					q := &requests[i%different]
					if d, err := p.Check(q[0], q[1:], permissions); err != nil || d.Passed != (kind == 0) {
						b.Fatal(d, err)
					}
				}
			})
		}
		if kind == 0 {
			benchParentsInMap(b, p, requests)
		}
	}
}

// benchParentsInMap is the baseline: it only follows the same five links in a Go map, and looks at no grant.
func benchParentsInMap(b *testing.B, p *Project, requests [][2]string) {
	parents := make(map[string]string, p.LinkCount())
	for link := range p.LinksFrom("/", Link{}) {
		parents[link.Child] = strings.Clone(link.Parent)
	}
	b.Run(fmt.Sprint("plain map/requests=", len(requests)), func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			uri := requests[i%len(requests)][1]
			for range chainLength {
				uri = parents[uri]
			}
			if !strings.HasSuffix(uri, "/root") {
				b.Fatal(uri)
			}
		}
	})
}

// BenchmarkMoveByLink compares moving a folder that has 100,000 descendants with one grant, each as a batch of its own.
func BenchmarkMoveByLink(b *testing.B) {
	descendants := 100_000
	if testing.Short() {
		descendants = 1000
	}
	m := linkedTenants(b, 100)
	const top = 10_000
	parents := [2]string{benchFolder(0, chainLength-1), benchFolder(0, 2*chainLength-1)}
	bodies := []Body{&LinkResource{m.scope, benchFolder(0, top), parents[0], nil, false}}
	for n := range descendants {
		child := benchFolder(0, top+1+n)
		bodies = append(bodies, &LinkResource{m.scope, child, benchFolder(0, top+n/10), nil, false}, &PutGrant{m.scope, benchUUID(9, n), child, nil, []ID{viewerID}})
	}
	m.apply(bodies...)
	folder, users := benchFolder(0, top), 0
	b.Run("move", func(b *testing.B) {
		for b.Loop() {
			m.must(&LinkResource{m.scope, folder, parents[1], &parents[0], false})
			parents[0], parents[1] = parents[1], parents[0]
		}
	})
	b.Run("grant", func(b *testing.B) {
		for b.Loop() {
			users++
			m.must(&PutGrant{m.scope, fmt.Sprint("user", users), folder, nil, []ID{viewerID}})
		}
	})
}
