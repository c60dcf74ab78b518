package fsm

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

const (
	benchGroups      = 1000
	benchMemberships = 10 // of each member
)

// withGroups is a million grants with 1,000 groups. Every tenth principal is in ten of them, and each group has ten
// grants, too.
var withGroups = sync.OnceValue(func() *population {
	p := *million()
	b := newBatch(p.state)
	b.state.Level = MaxLevel
	apply := func(body Body) {
		if r := b.apply(&Command{Body: body}, 0); r.Err != nil {
			panic(r.Err)
		}
	}
	r := rand.New(rand.NewPCG(9, 9))
	members := make([][]string, benchGroups)
	for i := range p.grants / 100 {
		for j := range benchMemberships {
			group := (i + j*benchGroups/benchMemberships) % benchGroups
			members[group] = append(members[group], fmt.Sprintf("user:%06d", i*10))
		}
	}
	for i, all := range members {
		name := benchGroup(i)
		apply(&PutGroup{p.scope, name, ""})
		if len(all) > 0 {
			apply(&AddMembers{p.scope, name, all[:min(len(all), MaxCallMembers)]})
		}
		for range 10 {
			apply(&PutGrant{p.scope, name, fmt.Sprintf("/project/%d/documents/%d", r.IntN(100), r.IntN(100_000)), nil, []ID{{2, byte(i % benchRoles)}}})
		}
		apply(&PutGrant{p.scope, name, fmt.Sprint("/team/", i), nil, []ID{{2, byte(i % benchRoles)}}})
	}
	p.state = b.finish(p.state.Revision + 1)
	return &p
})

func benchGroup(i int) string { return fmt.Sprintf("group:%04d", i) }

// BenchmarkCheckGroups checks principals in no group and in ten. What comes through groups comes through the last of
// the ten.
func BenchmarkCheckGroups(b *testing.B) {
	people := withGroups().grants / 100
	for _, q := range []struct {
		name    string
		p       *population
		offset  int // 0 for those who are in groups
		allowed bool
	}{
		{"project-without-groups/denied", million(), 3, false},
		{"no-groups/denied", withGroups(), 3, false},
		{"ten-groups/denied", withGroups(), 0, false},
		{"ten-groups/allowed", withGroups(), 0, true},
	} {
		b.Run(q.name, func(b *testing.B) {
			project := base.Must(base.Must(q.p.state.Organisation(q.p.scope.Organisation)).Project("production"))
			r := rand.New(rand.NewPCG(10, 10))
			questions := make([]question, 1<<16)
			for i := range questions {
				person := r.IntN(people)
				last := 0
				for j := range benchMemberships { // groups come in order of their names
					last = max(last, (person+j*benchGroups/benchMemberships)%benchGroups)
				}
				if !q.allowed {
					last = benchGroups
				}
				questions[i] = question{fmt.Sprintf("user:%06d", person*10+q.offset), fmt.Sprintf("/team/%d/plan", last), benchPermission(last%benchRoles, 3)}
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				asked := &questions[i%len(questions)]
				if d, err := project.Check(asked.principal, []string{asked.uri}, []string{asked.permission}); err != nil || d.Passed != q.allowed {
					b.Fatal(asked, d, err)
				}
			}
		})
	}
}
