package policy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/scripts/framework/testsize"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func (s testProject) exported() (text string, notes []string) {
	s.Helper()
	e, l := NewExport("/"), newLooker(s.context(), s.conn, s.project)
	_, err := l.export(&changesv1.ExportRequest{WithDefinitions: true}, 0, nil, func(page *changesv1.ExportResponse) (bool, error) {
		e.Add(page)
		return false, nil
	})
	var out bytes.Buffer
	if err == nil {
		notes, err = e.Write(&out)
	}
	if err != nil {
		s.Fatal(err)
	}
	return out.String(), notes
}

func (s testProject) isEnforced() bool {
	s.Helper()
	answer, err := accessv1.NewAccessServiceClient(s.conn).GetResourceTypes(s.context(), &accessv1.GetResourceTypesRequest{
		ProjectName: s.project, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
	})
	if err != nil {
		s.Fatal(err)
	}
	return answer.GetEnforced()
}

func TestTypesRoundTrip(t *testing.T) {
	t.Parallel()
	node := newSession(t)
	s, copied := node.in(t, "original"), node.in(t, "copy")
	s.converges(typedSample, "+ type team: /ws/{workspace_id:int}/team/{id:int}\n+ request value mfa: bool")
	text, notes := s.exported()
	copied.converges(text, "+ display name of user:1: 'Anna Berg'\n~ enforce types: true")
	if again, _ := copied.exported(); again != text || len(notes) > 0 || !copied.isEnforced() {
		t.Errorf("%s\nbecame\n%s%q", text, again, notes)
	}
	for _, same := range []string{typedSample, text} {
		if stdout, stderr, err := copied.run("diff", same, "--prune"); err != nil || stderr != "" {
			t.Error(stdout, stderr, err)
		}
	}
}

// Each step applies a file with --prune to what the earlier ones left.
func TestChangesOfTypes_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	s := newSession(t).in(t, "types")
	const (
		begin   = "owns: [roles, /]\npermissions: {read: }\n"
		doc     = begin + "types:\n  doc: /doc/{id:int}\n"
		roles   = "roles: {r: [read], old: {permissions: [read], if: size < 9}}\n"
		grants  = "grants:\n  /doc/1: {anna: r}\n"
		legacy  = "  /old/1: {anna: r, ben: r}\n"
		misfit  = `the path "/old/1" fits no resource type`
		narrow  = "roles: {r: [read], old: {permissions: [read], if: [size < 9, mfa = true]}}\n"
		withMFA = doc + "request_values: {mfa: bool}\n"
	)
	for _, step := range []struct {
		name, file, stdout, stderr string
		isRejected, isEnforced     bool
	}{
		{name: "nothing to enforce", file: "enforce_types: true", stderr: "1:16: project types has no types to enforce", isRejected: true},
		{name: "old data", file: begin + roles + grants + legacy, stdout: "+ ben: role r on /old/1"},
		{name: "first types", file: "enforce_types: false\ntypes: {doc: '/doc/{id:int}'}", stdout: "+ type doc: /doc/{id:int}",
			stderr: "warning: 3 stored records would not fit the types:\n  role old: the condition"},
		{name: "reported", file: begin + roles + grants + legacy + "  /old/2: {carl: r}", stdout: "+ carl", stderr: "6:3: warning: " + misfit},
		{name: "enforced by the file", file: doc + "enforce_types: true\n" + roles + grants + legacy, stderr: "9:3: " + misfit, isRejected: true},
		{name: "enforced beside old data", file: "enforce_types: true", stdout: "~ enforce types: true", isEnforced: true,
			stderr: "4 stored records would not fit the types, and checks"},
		{name: "enforced by the project", file: begin + roles + grants + "  /old/1: {dora: r}", stderr: "6:3: " + misfit, isRejected: true, isEnforced: true},
		{name: "revoked beside old data", file: doc + "enforce_types: true\n" + roles + grants + "  /old/1: {anna: {role: r, until: 2099-01-01}}",
			stdout: "- ben: role r on /old/1", stderr: "warning: " + misfit, isEnforced: true},
		{name: "extended", file: doc + roles + grants + "  /old/1: {anna: r}", stderr: "8:3: " + misfit, isRejected: true, isEnforced: true},
		{name: "stopped where it is used", file: "owns: {exactly: /old}\nstops: {principal: anna, on: /old}", stdout: "+ stop anna", stderr: "warning: the path", isEnforced: true},
		{name: "stopped elsewhere", file: "owns: /dco\nstops: {principal: anna, on: /dco}", stderr: `2:30: the path "/dco" fits no resource type: did you mean "/doc"?`,
			isRejected: true, isEnforced: true},
		{name: "narrowed by a new value", file: withMFA + narrow + grants + "stops: []", stdout: "+ request value mfa: bool",
			stderr: "warning: 1 stored record would not fit", isEnforced: true},
		{name: "misfit role deleted", file: withMFA + "roles: {r: [read]}\n" + grants, stdout: "- role old", isEnforced: true},
		{name: "type changed and used", isEnforced: true,
			file: begin + "types: {dir: '/dir/{id}', doc: {path: '/doc/{id}', links: dir, values: {v: '{v}'}, permissions: read}}\nroles: {r: [read]}\n" +
				"links: {/doc/1: /dir/a}\n" + grants + "  /dir/a: {ben: r}",
			stdout: "+ type dir: /dir/{id}\n~ type doc: path /doc/{id:int} -> /doc/{id}, + link to dir, + value v {v}, + permission read\n- request value mfa\n"},
		{name: "type removed, not its data", file: doc + "roles: {r: [read]}\n" + grants + "  /dir/a: {ben: r}\nlinks: {}", stderr: `8:3: the path "/dir/a"`,
			isRejected: true, isEnforced: true},
		{name: "type removed with its data", file: doc + "roles: {r: [read]}\nlinks: {}\n" + grants, stdout: "- type dir", isEnforced: true},
		{name: "reported again", file: begin + "enforce_types: false\nroles: {r: [read]}\n" + grants + legacy, stdout: "~ enforce types: false", stderr: "warning: " + misfit},
		{name: "cleaned and enforced", file: begin + "enforce_types: true\nroles: {r: [read]}\n" + grants, stdout: "~ enforce types: true", isEnforced: true},
		{name: "no types", file: begin + "types: {}\nroles: {r: [read]}\n" + grants + "links: {}", stdout: "- type doc\n~ enforce types: false\n"},
	} {
		stdout, stderr, err := s.run("apply", step.file, "--prune")
		if (err != nil) != step.isRejected || !strings.Contains(stdout, step.stdout) || !strings.Contains(stderr, step.stderr) ||
			step.stderr == "" && strings.Contains(stderr, "warning") || s.isEnforced() != step.isEnforced {
			t.Fatalf("%s:\n%s%s%v", step.name, stdout, stderr, err)
		}
		exported, _ := s.exported()
		for _, text := range []string{exported, step.file} {
			if stdout, stderr, err := s.run("diff", text, "--prune"); err != nil && (text == exported || !step.isRejected) {
				t.Fatalf("left after %s:\n%s\n%s%s%v", step.name, text, stdout, stderr, err)
			}
		}
	}
}

func TestFirstTypes(t *testing.T) {
	t.Parallel()
	node := newSession(t)
	const types = "types: {page: '/page/{id:int}'}\n"
	const begin = "owns: [groups, /]\npermissions: {read: }\n"
	for name, c := range map[string]struct {
		before, file, failure string
		isEnforced            bool
	}{
		"empty":      {file: types + begin + "grants: {/page/1: {anna: {permission: read}}}", isEnforced: true},
		"no-grants":  {before: begin + "groups: {eng: [anna]}\nstops: {principal: ben, on: /page, permissions: [read]}", file: types, isEnforced: true},
		"misfit":     {file: types + begin + "grants: {/page/007: {anna: {permission: read}}}", failure: "fits no resource type"},
		"reporting":  {file: types + "enforce_types: false"},
		"has-types":  {before: "types: {a: /a}\nenforce_types: false", file: types},
		"has-grants": {before: begin + "grants: {/page/1: {anna: {permission: read}}}", file: types, failure: "must say whether to enforce"},
		"public":     {before: begin + "everyone: {/: {permission: read}}", file: types, failure: "must say whether to enforce"},
		"stated":     {before: begin + "everyone: {/: {permission: read}}", file: types + "enforce_types: true", isEnforced: true},
	} {
		s := node.in(t, name)
		if c.before != "" {
			s.apply(c.before)
		}
		_, stderr, err := s.run("apply", c.file)
		if (err != nil) != (c.failure != "") || !strings.Contains(fmt.Sprint(stderr, err), c.failure) || s.isEnforced() != c.isEnforced {
			t.Errorf("%s: enforced is %t after %s%v", name, s.isEnforced(), stderr, err)
		}
		if c.failure != "" {
			continue
		}
		if stdout, _, err := s.run("diff", types); err != nil {
			t.Errorf("%s: a file without enforce_types differs: %s%v", name, stdout, err)
		}
		if text, _ := s.exported(); !strings.Contains(text, fmt.Sprintf("enforce_types: %t", c.isEnforced)) {
			t.Errorf("%s: the export is\n%s", name, text)
		}
	}
}

// Otherwise an interruption would leave types that the same file never enforces.
func TestDefaultEnforcementComesWithTheTypes(t *testing.T) {
	f, _ := read("f", []byte("types: {a: /a}\ngroups: {g: "+numbered("u", maxNames+1)+"}"))
	parts := newPlan(f, &project{}, false, time.Now()).parts()
	first := parts[0][0].GetSetResourceTypes()
	if len(parts) < 2 || first.GetResourceTypes() == nil || !first.GetEnforced() {
		t.Errorf("%d calls, from %v", len(parts), first)
	}
}

func TestExportOfWhatCannotBeCopied(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "old")
	s.apply("owns: /\nenforce_types: false\npermissions: {read: , gone: }\ntypes: {doc: {path: /doc, permissions: gone}}\ngrants: {/old: {anna: {permission: read}}}")
	s.change("'delete_permission': {'name': 'gone'}", "'set_resource_types': {'enforced': true}")
	text, notes := s.exported()
	if len(notes) != 2 || !strings.Contains(notes[0], `"/old"`) || !strings.HasSuffix(notes[1], "type doc: gone") {
		t.Errorf("%q", notes)
	}
	if stdout, stderr, err := s.run("diff", text, "--prune"); err != nil || !strings.Contains(stderr, "warning: there is no permission gone") {
		t.Error(stdout, stderr, err)
	}
}

func TestPlansWithTypes(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "plans")
	s.apply("types: {a: /a, b: /b}\nenforce_types: false")
	path := s.dir + "/plan.json"
	save := func() {
		if _, stderr, err := s.run("diff", "owns: permissions\ntypes: {a: /a}\nenforce_types: true", "--prune", "--out", path); !errors.Is(err, cli.ErrDiffers) {
			t.Fatal(stderr, err)
		}
	}
	save()
	s.apply("types: {a: /a, b: /b, c: /c}")
	if _, _, err := s.remit("apply", path); err == nil || !strings.Contains(err.Error(), "conflicts") {
		t.Error("a stale plan:", err)
	}
	save()
	if _, _, err := s.remit("apply", path, "--max-deletions", "1"); err == nil || !strings.HasSuffix(err.Error(), ": 2 types") {
		t.Error(err)
	}
	if _, stderr, err := s.remit("apply", path); err != nil || !s.isEnforced() {
		t.Error(stderr, err)
	}
}

func TestPrincipalNames(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "names")
	var many strings.Builder
	for i := range maxDescribed + 1 {
		fmt.Fprintf(&many, "u%d: U, ", i)
	}
	s.converges("principal_names: {"+many.String()+"anna: Anna}", "+ display name of anna: Anna")
	s.converges("owns: /w\nprincipal_names: {anna: Berg}", "~ display name of anna: Berg")
	for _, text := range []string{"owns: /", "owns: /w\nprincipal_names: {}"} {
		if stdout, stderr, err := s.run("diff", text, "--prune"); err != nil {
			t.Error(text, stdout, stderr, err)
		}
	}
	const owning = "owns: /\nprincipal_names: {u1: U}"
	if _, _, err := s.run("apply", owning, "--prune", "--max-deletions", "9"); err == nil || !strings.HasSuffix(err.Error(), "501 display names") {
		t.Error(err)
	}
	s.converges(owning, "- display name of anna: Berg")
}

// A file that takes several calls swaps a value and a type under enforcement, and no call admits a grant that the file revokes.
func TestTypesInSeveralCalls_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	s := newSession(t).in(t, "large")
	const begin = "owns: /\npermissions: {read: }\n"
	s.apply(begin + "enforce_types: false\ntypes: {doc: '/doc/{id}'}\nrequest_values: {a: int}\nroles: {r: {permissions: [read], if: a < 3}}\n" +
		"grants: {/new/1: {leaver: {permission: read}}}")
	s.apply("enforce_types: true")
	var large strings.Builder
	large.WriteString(begin + "types: {new: '/new/{id}'}\nrequest_values: {b: int}\nroles: {r: {permissions: [read], if: b < 3}}\nclosed: /new/2\ngrants:\n")
	for i := range maxBytes/1500 + 1 {
		fmt.Fprintf(&large, "  ? /new/%d%s\n  : {anna: r}\n", i, strings.Repeat("x", 1500))
	}
	f, _ := read("f", []byte(large.String()))
	l := newLooker(s.context(), s.conn, s.project)
	if err := errors.Join(l.look(f, true), l.lookAtTypes(f.types)); err != nil {
		t.Fatal(err)
	}
	parts := newPlan(f, l.project, true, time.Now()).parts()
	changes := slices.Concat(parts...)
	revoked := slices.IndexFunc(changes, func(c *changesv1.Change) bool { return c.GetRevoke() != nil })
	if typed := slices.IndexFunc(changes, func(c *changesv1.Change) bool { return c.GetSetResourceTypes().GetResourceTypes() != nil }); revoked > typed {
		t.Error("the types admit the old grant before it is revoked")
	}
	for i, part := range parts {
		if _, err := l.changes.Apply(s.context(), &changesv1.ApplyRequest{ProjectName: s.project, Changes: part}); err != nil || !s.isEnforced() {
			t.Fatalf("call %d of %d: %v", i+1, len(parts), err)
		}
	}
	if stdout, stderr, err := s.run("diff", large.String(), "--prune"); err != nil || len(parts) < 3 {
		t.Error(len(parts), stdout, stderr, err)
	}
}

// Suspending enforcement takes admin permissions that editing a role does not.
func TestRoleWithOldConditionIsNarrowedUnderEnforcement(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "narrowed")
	s.apply("permissions: {read: }\nroles: {r: {permissions: [read], if: size < 9}}")
	s.apply("types: {a: /a}\nrequest_values: {mfa: bool}\nenforce_types: true")
	const narrowed = "roles: {r: {permissions: [read], if: [size < 9, mfa = true]}}"
	f, _ := read("f", []byte(narrowed))
	l := newLooker(s.context(), s.conn, s.project)
	if err := errors.Join(l.look(f, false), l.lookAtTypes(f.types)); err != nil {
		t.Fatal(err)
	}
	if changes := newPlan(f, l.project, false, time.Now()).changes; len(changes) != 1 {
		t.Error(changes)
	}
	if _, stderr, err := s.run("apply", narrowed); err != nil {
		t.Error(stderr, err)
	}
}

func TestEnforcementComesLast(t *testing.T) {
	f, _ := read("f", []byte("types: {a: /a}\nenforce_types: true\ngroups: {g: "+numbered("u", maxNames+1)+"}"))
	parts := newPlan(f, &project{}, false, time.Now()).parts()
	changes := slices.Concat(parts...)
	first, last := changes[0].GetSetResourceTypes(), changes[len(changes)-1].GetSetResourceTypes()
	if len(parts) < 2 || first.GetResourceTypes() == nil || first.GetEnforced() || !last.GetEnforced() {
		t.Errorf("%d calls, from %v to %v", len(parts), first, last)
	}
}

// A refusingNode fails every call.
type refusingNode struct {
	grpc.ClientConnInterface
	code codes.Code
}

func (n refusingNode) Invoke(context.Context, string, any, any, ...grpc.CallOption) error {
	return status.Error(n.code, "refused")
}

func TestTypesThatCannotBeRead(t *testing.T) {
	for _, test := range []struct {
		code        codes.Code
		text, wrong string
	}{
		{codes.Unavailable, "roles: {}", "refused"},
		{codes.PermissionDenied, "roles: {}", ""},
		{codes.PermissionDenied, "enforce_types: false", "refused"},
	} {
		f, _ := read("f", []byte(test.text))
		l := newLooker(t.Context(), refusingNode{code: test.code}, "p")
		err := l.lookAtTypes(f.types)
		if (err == nil) != (test.wrong == "") || err != nil && !strings.Contains(err.Error(), test.wrong) {
			t.Errorf("%s, %q: %v", test.code, test.text, err)
		}
	}
}
