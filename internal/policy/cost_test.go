package policy

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/internal/planner/stored"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// numbered returns a list in brackets.
func numbered(prefix string, count int) string {
	items := make([]string, count)
	for i := range items {
		items[i] = fmt.Sprint(prefix, i)
	}
	return "[" + strings.Join(items, ",") + "]"
}

func TestManyQuestions(t *testing.T) {
	entry := fmt.Sprintf("- {who: %s, may: %s, on: %s}\n", numbered("u", 25), numbered("p", 20), numbered("/", 20))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, wrong := read("f", []byte("tests:\n"+strings.Repeat(entry, 100)))
	runtime.ReadMemStats(&after)
	if spent := after.TotalAlloc - before.TotalAlloc; len(wrong) > 0 || spent > 20<<20 {
		t.Errorf("a million questions: %v, with %d MiB", wrong, spent>>20)
	}

	r := &reader{file: newFile("f"), asked: maxAllQuestions - maxQuestions}
	r.root(r.parse([]byte("tests:\n" + strings.Repeat(entry, 3))))
	if len(r.mistakes) != 1 || r.mistakes[0].at.line != 3 || !strings.Contains(r.mistakes[0].text, "more than 100000000 assertions") {
		t.Errorf("too many questions: %v", r.mistakes)
	}
}

func TestOwnedResources(t *testing.T) {
	f, wrong := read("f", []byte("owns: [/z, /a/b/c, /a-b, /a/b, {exactly: [/e, /a/b/*, /m/*/x]}]"))
	spans := f.spans()
	if len(wrong) > 0 || !slices.Equal(spans, []span{{"/a-b", ""}, {"/a/b", ""}, {"/e", "/e"}, {"/m", "/m/*/x"}, {"/z", ""}}) {
		t.Errorf("%v, %v", spans, wrong)
	}
	if got := spansWith(namesOf([]string{"/m/*/x", "/a/b/*/d", "/a/b"}), spans); !slices.Equal(got, []span{spans[1], spans[3]}) || commonTop(spans) != "/" {
		t.Errorf("%v", got)
	}
	for resource, want := range map[string]bool{
		"/z": true, "/z/1/2": true, "/a/b/*/d": true, "/e": true, "/m/*/x": true, "/": false, "/a": false, "/a/bc": false, "/e/1": false, "/m/1/x": false,
	} {
		if f.owns(resource) != want {
			t.Errorf("owns %s: %t", resource, !want)
		}
	}
}

// A plan that fits one call stays atomic. A larger one creates roles in smaller calls.
func TestCallsWithManyRoles(t *testing.T) {
	for roles, want := range map[int]int{maxChanges: 1, maxChanges + 1: 5} {
		f := newFile("f")
		for i := range roles {
			f.roles = append(f.roles, role{name: name{text: fmt.Sprint("r@/", i)}, scope: fmt.Sprint("/", i)})
		}
		if parts := newPlan(f, &project{}, false, time.Now()).parts(); len(parts) != want || len(slices.Concat(parts...)) != roles {
			t.Errorf("%d roles take %d calls", roles, len(parts))
		}
	}
}

func TestCallsWithManyDeletions(t *testing.T) {
	now := &project{Project: *stored.NewProject(), roles: map[string]*permissionsv1.Role{}}
	for i := range maxChanges + 1 {
		now.roles[fmt.Sprint("r", i)] = &permissionsv1.Role{Name: fmt.Sprint("r", i)}
	}
	if parts := newPlan(&file{ownsRoles: true}, now, true, time.Now()).parts(); len(parts) != 5 {
		t.Errorf("%d deletions take %d calls", len(now.roles), len(parts))
	}
}

// With many roles that the file does not define, the model is built only once the project is known to have them.
func TestManyOutsideRoles(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	roles := numbered("r", maxMistakes+1)
	invalid := "owns: /w\npermissions: {a b: }\ngrants: {/w: {anna: " + roles + "}}"
	if _, stderr, err := s.remit("diff", "-f", s.write(invalid)); err == nil || !strings.Contains(stderr, "has no role r0") {
		t.Error(stderr, err)
	}
	// On a busy machine, one write of all can exceed the node's timeout.
	for some := range slices.Chunk(strings.Split(strings.Trim(roles, "[]"), ","), 100) {
		if _, stderr, err := s.remit("apply", "-f", s.write("roles: {"+strings.Join(some, ",")+"}")); err != nil {
			t.Fatal(stderr, err)
		}
	}
	if _, stderr, err := s.remit("apply", "-f", s.write(invalid)); err == nil || !strings.Contains(stderr, "rights.yaml:2:15: ") {
		t.Error(stderr, err)
	}
}
