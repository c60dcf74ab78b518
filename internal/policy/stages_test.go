package policy

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/scripts/framework/testsize"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// applyInSteps applies a file one change at a time, in the order of a large one. No step may allow what neither end does.
func (s testProject) applyInSteps(text string) {
	s.Helper()
	f, wrong := read("f", []byte(text))
	l := newLooker(s.context(), s.conn, s.project)
	now, err := l.project, l.look(f, true)
	if err != nil || len(wrong) > 0 {
		s.Fatal(wrong, err)
	}
	var questions []*accessv1.Question
	for _, who := range words.people {
		for _, permission := range words.permissions {
			for _, on := range []string{"/w", "/w/1", "/w/1/2", "/w/3"} {
				for _, amount := range []string{"0", "2", "4", "9"} {
					questions = append(questions, &accessv1.Question{
						PrincipalId: who, Permission: permission, ResourceUri: on, Values: map[string]string{"amount": amount},
					})
				}
			}
		}
	}
	p := newPlan(f, now, true, time.Now())
	changes := slices.Concat(inCalls(p.strays, p.comparison.Order(p.differences).All(), 0)...)
	states := [][]bool{s.check(questions)}
	for _, change := range changes {
		request := &changesv1.ApplyRequest{ProjectName: s.project, Changes: []*changesv1.Change{change}}
		if _, err := changesv1.NewChangesServiceClient(s.conn).Apply(s.context(), request); err != nil {
			s.Fatalf("%s\n%v: %v", text, change, err)
		}
		states = append(states, s.check(questions))
	}
	for step, state := range states {
		for i, isAllowed := range state {
			if isAllowed && !states[0][i] && !states[len(changes)][i] {
				s.Fatalf("%s\nafter %v it allows %v", text, changes[step-1], questions[i])
			}
		}
	}
	if stdout, _, err := s.run("diff", text, "--prune"); err != nil {
		s.Fatalf("%s\nleft: %s%v", text, stdout, err)
	}
}

func TestStagesAllowNoMoreThanTheEnds_Long(t *testing.T) {
	testsize.Slow(t)
	s := newSession(t).in(t, "stages")
	const begin = "owns: [permissions, roles, groups, /]\npermissions: {read: , write: , share: }\n"
	s.apply(begin)
	for _, text := range []string{
		"roles: {a: [write], b: {includes: a}}\ngrants: {/w: {anna: b}}",
		"roles: {a: {permissions: [write], if: amount <= 3}}\ngrants: {/w: {ben: a}}", // while a role that goes includes it
		"roles: {a: {permissions: [write, share], if: amount >= 1}}\ngrants: {/w: {carl: a}}",
		"roles: {a: [write, read], b: {includes: a}}\ngrants: {/w: {anna: b}}",
		"roles: {a: {permissions: [write, read], if: amount < 3}, b: {includes: a, permissions: [read]}}\ngrants: {/w: {ben: b}}",
		"roles: {a: {permissions: [write, read], if: amount > 3}, b: {includes: a, permissions: [write]}}\ngrants: {/w: {carl: b}}",
		"roles: {a: [write], b: {includes: a}, c: {includes: d}, d: [share]}\ngrants: {/w: {anna: b}}",
		"managed_elsewhere: {role: c}\ngrants: {/w: {ben: c}}", // which loses d
	} {
		s.applyInSteps(begin + text)
	}
	rng := rand.New(rand.NewPCG(50, 1))
	for range 8 {
		s.applyInSteps(randomFile(rng))
	}
}

// A large file whose last call fails: the command says what is left, and what was made so far widens nothing.
func TestInterruptedApply_Long(t *testing.T) {
	testsize.Slow(t)
	s := newSession(t).in(t, "interrupted")
	s.apply("owns: /w\npermissions: {read: , write: }\nroles: {r: [read]}\ngrants: {/w: {leaver: r}}")
	var large strings.Builder
	large.WriteString("owns: /w\nroles: {r: [read, write]}\ngrants:\n")
	for i := range maxBytes/1500 + 1 {
		fmt.Fprintf(&large, "  ? /w/%d%s\n  : {anna: r}\n", i, strings.Repeat("x", 1500))
	}
	large.WriteString("  /w/last: {key:6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11: r}\n") // only the node sees that there is none
	_, _, err := s.run("apply", large.String(), "--prune", "-o", "json")
	failed, ok := err.(*cli.Failure)
	if !ok || !strings.Contains(failed.Message, "only partly updated: request 2 of 2 failed") || !strings.Contains(failed.Hint, "create role: 1)") || strings.Contains(failed.Hint, "revoke") {
		t.Errorf("%+v", failed)
	}
	if s.allows("leaver", "read", "/w") || s.allows("leaver", "write", "/w") {
		t.Error("the failure held back a revocation")
	}
	if first := "/w/0" + strings.Repeat("x", 1500); !s.allows("anna", "read", first) || s.allows("anna", "write", first) {
		t.Error("the role is to be widened after all grants")
	}
}
