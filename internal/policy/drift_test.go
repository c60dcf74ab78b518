package policy

import (
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/scripts/framework/testsize"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A testProject is a project of its own on the node of a session.
type testProject struct {
	*session
	project string
}

// in creates a project.
func (s *session) in(t *testing.T, project string) testProject {
	t.Helper()
	own := &session{t, s.node, t.TempDir(), s.conn}
	if _, err := organisationv1.NewOrganisationServiceClient(s.conn).CreateProject(own.context(), &organisationv1.CreateProjectRequest{Name: project}); err != nil {
		t.Fatal(err)
	}
	return testProject{own, project}
}

// change makes changes as an application would, each in a call of its own. They are written as in JSON, without the outer braces.
func (s testProject) change(changes ...string) {
	s.Helper()
	for _, text := range changes {
		request := &changesv1.ApplyRequest{}
		if err := protojson.Unmarshal([]byte(`{"changes": [{`+strings.ReplaceAll(text, "'", `"`)+`}]}`), request); err != nil {
			s.Fatal(text, err)
		}
		request.ProjectName = s.project
		if _, err := changesv1.NewChangesServiceClient(s.conn).Apply(s.context(), request); err != nil {
			s.Fatal(text, err)
		}
	}
}

// run runs diff or apply with a policy file.
func (s testProject) run(command, text string, flags ...string) (stdout, stderr string, err error) {
	s.Helper()
	return s.remit(append([]string{command, "-f", s.write(text), "--project", s.project}, flags...)...)
}

func (s testProject) apply(text string, flags ...string) {
	s.Helper()
	if stdout, stderr, err := s.run("apply", text, flags...); err != nil {
		s.Fatalf("%s\n%s%s%v", text, stdout, stderr, err)
	}
}

func (s testProject) allows(who, permission, on string) bool {
	s.Helper()
	return s.check([]*accessv1.Question{{PrincipalId: who, Permission: permission, ResourceUri: on}})[0]
}

func (s testProject) check(questions []*accessv1.Question) (allowed []bool) {
	s.Helper()
	answer, err := accessv1.NewAccessServiceClient(s.conn).BatchCheck(s.context(), &accessv1.BatchCheckRequest{
		ProjectName: s.project, Checks: questions, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
	})
	if err != nil {
		s.Fatal(err)
	}
	for _, result := range answer.Results {
		allowed = append(allowed, result.Allowed)
	}
	return allowed
}

// converges checks that diff --prune shows a line, and that nothing is left after apply --prune.
func (s testProject) converges(text, line string) {
	s.Helper()
	if stdout, stderr, err := s.run("diff", text, "--prune"); !errors.Is(err, cli.ErrDiffers) || !strings.Contains(stdout, line+"\n") {
		s.Errorf("diff does not show %q:\n%s%s%v", line, stdout, stderr, err)
	}
	s.apply(text, "--prune")
	if stdout, stderr, err := s.run("diff", text, "--prune"); err != nil || stderr != "" {
		s.Errorf("left after %q:\n%s%s%v", line, stdout, stderr, err)
	}
}

func granting(who, role, on string) string {
	return "'grant': {'user_id': '" + who + "', 'roles': ['" + role + "'], 'resource_uri': '" + on + "'}"
}

func joining(who, group string) string {
	return "'add_members': {'name': 'group:" + group + "', 'members': ['" + who + "']}"
}

func closing(uri string) string { return "'close_resource': {'resource_uri': '" + uri + "'}" }
func opening(uri string) string { return "'open_resource': {'resource_uri': '" + uri + "'}" }

const everything = `
owns: [permissions, roles, groups, /w]
permissions:
  read: Reads
  write: {sensitive: true}
roles:
  empty:
  reader:
    description: Reads all
    permissions:
      - read
  editor:
    permissions: [write]
    includes:
      - reader
  small:
    permissions: [write]
    if:
      - amount <= 5
groups:
  team:
    description: Works
    members: [{member: anna, until: "2099-01-01T10:00:00.123456Z"}]
closed: [/w/s]
everyone:
  /w/press: reader
grants:
  /w:
    bot: [small, empty]
    group:directory: editor
    ben: {role: reader, until: "2099-01-01T10:00:00.123456Z"}
`

// Whatever is changed by hand in what a file owns, diff --prune shows it, and apply --prune takes it back.
func TestDrift_Long(t *testing.T) {
	testsize.Slow(t)
	s := newSession(t).in(t, "drift")
	s.apply(everything)
	s.change("'stop_principal': {'principal_id': 'bot'}") // its grants are stored all the same
	for _, flags := range [][]string{{"--prune"}, nil} {
		if stdout, stderr, err := s.run("diff", everything, flags...); err != nil || stderr != "" {
			t.Fatal(stdout, stderr, err)
		}
	}
	for line, change := range map[string]string{
		"- bot: role small on /w/1":                 granting("bot", "small", "/w/1"),
		"- bot: role empty on /w/*/1":               granting("bot", "empty", "/w/*/1"),
		"- everyone: role reader on /w":             "'grant': {'everyone': true, 'roles': ['reader'], 'resource_uri': '/w'}",
		"~ bot: role small on /w without expiry":    "'until': '2098-01-01', 'revoke': {'user_id': 'bot', 'roles': ['small'], 'resource_uri': '/w'}",
		"- closed /w/t":                             closing("/w/t"),
		"+ closed /w/s":                             opening("/w/s"),
		"- bot in group:team":                       joining("bot", "team"),
		"~ group:team: description":                 "'create_group': {'name': 'group:team'}",
		"- group:other":                             "'create_group': {'name': 'group:other'}",
		"- group:directory, but not its grants":     "'create_group': {'name': 'group:directory'}",
		"~ permission write: sensitive: true":       "'create_permission': {'name': 'write', 'sensitive': false}",
		"~ permission write: description":           "'create_permission': {'name': 'write', 'description': 'x'}",
		"~ role empty: - write":                     "'create_role': {'name': 'empty', 'permissions': ['write']}",
		"~ role small: + if 'amount <= 5'":          "'set_role_conditions': {'role': 'small', 'always': true}",
		"~ role editor: - if 'amount <= 5'":         "'set_role_conditions': {'role': 'editor', 'conditions': ['amount <= 5']}",
		"+ group:directory: role editor on /w":      "'delete_group': {'name': 'group:directory'}",
		"~ ben: role reader on /w until " + benEnds: granting("ben", "reader", "/w"),
	} {
		s.change(change)
		s.converges(everything, line)
	}

	// The last item of a list is deleted from the file, with or without its key.
	for _, edit := range [][2]string{
		{"      - read\n", "~ role reader: - read"},
		{"      - reader\n", "~ role editor: - role reader"},
		{"    includes:\n      - reader\n", "~ role editor: - role reader"},
		{"      - amount <= 5\n", "~ role small: - if 'amount <= 5'"},
		{"    if:\n      - amount <= 5\n", "~ role small: - if 'amount <= 5'"},
		{"    description: Reads all\n", "~ role reader: description"},
		{"    description: Works\n", "~ group:team: description"},
		{" Reads", "~ permission read: description"},
		{" {sensitive: true}", "~ permission write: sensitive: false"},
		{"  /w/press: reader\n", "- everyone: role reader on /w/press"},
		{everything[strings.Index(everything, "  /w:\n"):], "- bot: role small on /w"},
		{everything[strings.Index(everything, "  team:\n"):strings.Index(everything, "closed:")], "- group:team"},
	} {
		s.converges(strings.Replace(everything, edit[0], "", 1), edit[1])
		s.apply(everything, "--prune")
	}
}

const benEnds = "2099-01-01T10:00:00.123Z"

// A group that the file only grants to loses its members, and its name keeps its grants, also those that the file does not own.
func TestStrayGroup(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "stray")
	s.apply(everything)
	s.change("'create_group': {'name': 'group:directory'}", joining("mallory", "directory"), granting("group:directory", "reader", "/app"))
	if _, _, err := s.run("diff", strings.Replace(everything, "groups, ", "", 1), "--prune"); err != nil {
		t.Errorf("a file that does not own groups: %v", err)
	}
	s.apply(everything, "--prune", "--max-deletions", "2") // the membership and the group
	if s.allows("mallory", "write", "/w") || !s.allows("group:directory", "write", "/w") || !s.allows("group:directory", "read", "/app") {
		t.Error("the member has to lose access, and the name to keep it")
	}
}

func TestWarnsAboutWhatIsNotCompared(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "warnings")
	s.apply("owns: /\npermissions: {read: }\nroles: {reader: [read]}\ngroups: {admins: [anna], none: []}\nclosed: [/w/s, /app/s]")
	for text, want := range map[string]string{
		"groups: {admins: {}, none: }":               "",
		"owns: /w":                                   ": warning: the file has no closed list, so --prune leaves 1 resource closed, such as /w/s",
		"owns: [/v, /w]":                             ": warning: the file has no closed list, so --prune leaves 1 resource closed, such as /w/s",
		"owns: {exactly: /w}":                        "",
		"owns: permissions\nroles: {reader: [read]}": ":2:18: warning: the file uses permission read without defining it",
		"owns: [/x]\neveryone: {/x: reader}":         "",
	} {
		for _, command := range []string{"diff", "apply"} {
			_, stderr, err := s.run(command, text, "--prune")
			if err != nil && !errors.Is(err, cli.ErrDiffers) || !strings.Contains(stderr, want) || want == "" && stderr != "" {
				t.Errorf("%s %q: %s%v, want %q", command, text, stderr, err, want)
			}
		}
	}
}

// Following the advice about owns leaves the grants below the resource, and the grant of the file can be pruned.
func TestOwnsExactly(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "exactly")
	s.apply("owns: /\npermissions: {read: }\nroles: {reader: [read]}\ngrants: {/ws/1/doc: {cleo: reader}}\nclosed: /ws/2")
	const grants = "closed: []\ngrants: {/ws: {bot: reader}, /ws/*/doc: {ben: reader}}\n"
	_, stderr, _ := s.run("apply", grants, "--prune")
	var advised []string
	for _, rest := range strings.Split(stderr, ": add ")[1:] {
		advice, _, _ := strings.Cut(rest, " to owns")
		advised = append(advised, advice)
	}
	owns := "owns: " + inBrackets(advised) + "\n"
	s.converges(owns+grants, "+ bot: role reader on /ws")
	if !s.allows("cleo", "read", "/ws/1/doc") || !s.allows("ben", "read", "/ws/3/doc") || s.allows("bot", "read", "/ws/2") {
		t.Errorf("%s changed what is below", owns)
	}
	s.converges(owns, "- bot: role reader on /ws\n- ben: role reader on /ws/*/doc")
}
