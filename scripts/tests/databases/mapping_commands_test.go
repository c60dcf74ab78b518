package databases

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	_ "github.com/remit-io/remit/proto/cluster/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	_ "github.com/remit-io/remit/proto/identity/v1"
	_ "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/proto/registry"
	"github.com/remit-io/remit/server/signin/signintest"
)

const commandsMapping = `
tenant: /ws/{ws}
tables:
  members:
    - grant: {to: "corp/u{id}", role: viewer, on: ./root}
    - stop: {who: "corp/u{id}", on: ., if: flag}
    - principal_name: {of: "corp/u{id}", is: "User {id}"}
  writers:
    - grant: {to: "corp/u{id}", permission: write, on: "./doc/{other}"}
    - stop: {who: "corp/u{id}", permission: write, on: "./doc/{other}", if: flag, safe_in_lists: true}
  bans:
    - stop: {who: "corp/u{id}", if: flag}
  docs:
    - close: {on: "./doc/{id}", if: flag, safe_in_lists: true}
    - display_name: {of: "./doc/{id}", is: "Doc {other}"}
  boards:
    - link: {from: "/boards/{id}", to: /shared}
  teams:
    - group: {name: "group:{other}@/teams"}
    - member: {who: "corp/u{id}", of: "group:{other}@/teams"}
    - role: {name: "role:{other}@/teams", permissions: [write], includes: [viewer]}
    - grant: {to: "group:{other}@/teams", role: "role:{other}@/teams", on: "/teams/{other}"}
`

var commandsTables = []string{"members", "writers", "bans", "docs", "boards", "teams"}

// A commandMixer changes the tables at random, and between that tries to change the mapped records by every call. Whatever it grants by
// hand is owned, and whatever it restricts by hand it lifts again. So nothing may be left once the tables are empty.
type commandMixer struct {
	*mappingRig
	r       *rand.Rand
	running syncRelay
	names   int
	scimKey string
	// people are the IDs of the provider's users, by name.
	people map[string]string
}

// mappedCommands has a step for each call that can change a mapped record.
var mappedCommands = map[string]func(*commandMixer) error{
	"GrantUserPermissionsAndRolesOnResource": func(m *commandMixer) error {
		return m.call("GrantUserPermissionsAndRolesOnResource", "%s", m.grant())
	},
	"RevokeUserPermissionsAndRolesOnResource": func(m *commandMixer) error {
		return m.call("RevokeUserPermissionsAndRolesOnResource", "%s", m.grant())
	},
	"Apply": func(m *commandMixer) error {
		return m.call("Apply", `"changes": [{"grant": {%s}, "until": "2101-01-01T00:00:00Z"}, {"revoke": {%s}, "until": "2100-01-01T00:00:00Z"}]`, m.grant(), m.grant())
	},
	"ApplySequence": func(m *commandMixer) error {
		return m.call("ApplySequence", `"transactions": [{"changes": [{"grant": {%s}}, {"set_cursor": {"name": %q, "value": "1"}}]}]`, m.grant(), m.newName("queue"))
	},
	"Import": func(m *commandMixer) error {
		return m.cli("import " + m.csv(fmt.Sprintf("principal,resource,role\n%s,%s/root,viewer\n", m.user(), m.tenant())))
	},
	"Undo":       (*commandMixer).undo,
	"UpdateRole": (*commandMixer).renameRole,
	"UpdatePermission": func(m *commandMixer) error {
		return m.call("UpdatePermission", `"name": "write", "new_name": %q`, m.newName("edit"))
	},
	"SplitPermission": func(m *commandMixer) error {
		return m.call("SplitPermission", `"permission": "write", "new_name": %q`, m.newName("copy"))
	},
	"CreateRole": func(m *commandMixer) error {
		return m.call("CreateRole", `"name": %q, "permissions": ["read"]`, m.newName("reader"))
	},
	"CreatePermission": func(m *commandMixer) error { return m.call("CreatePermission", `"name": %q`, m.newName("edit")) },
	"CreateScopedRole": func(m *commandMixer) error {
		return m.call("CreateScopedRole", `"scope": "/teams", "name": "role:%d", "permissions": ["read"]`, m.number())
	},
	"SetRoleConditions": func(m *commandMixer) error {
		return m.call("SetRoleConditions", `"role": %q, "conditions": ["plan = pro"]`, m.teamRole())
	},
	"DeleteRole":       func(m *commandMixer) error { return m.call("DeleteRole", `"id": %q`, m.teamRole()) },
	"DeletePermission": func(m *commandMixer) error { return m.deleteAndUndo("DeletePermission", `"name": "read"`) },
	"Undelete":         (*commandMixer).undelete,
	"CreateGroup":      func(m *commandMixer) error { return m.call("CreateGroup", `"name": %q`, m.team()) },
	"CreateScopedGroup": func(m *commandMixer) error {
		return m.call("CreateScopedGroup", `"scope": "/teams", "name": "group:%d"`, m.number())
	},
	"DeleteGroup": func(m *commandMixer) error { return m.call("DeleteGroup", `"name": %q`, m.team()) },
	"AddGroupMembers": func(m *commandMixer) error {
		return m.call("AddGroupMembers", `"name": %q, "members": [%q]`, m.team(), m.user())
	},
	"RemoveGroupMembers": func(m *commandMixer) error {
		return m.call("RemoveGroupMembers", `"name": %q, "members": [%q]`, m.team(), m.user())
	},
	"StopPrincipal": func(m *commandMixer) error {
		return m.restrict("StopPrincipal", "StartPrincipal", fmt.Sprintf(`"principal_id": %q`, m.user()))
	},
	"StartPrincipal":  func(m *commandMixer) error { return m.call("StartPrincipal", `"principal_id": %q`, m.user()) },
	"StopOnResource":  func(m *commandMixer) error { return m.restrict("StopOnResource", "StartOnResource", m.stop()) },
	"StartOnResource": func(m *commandMixer) error { return m.call("StartOnResource", "%s", m.stop()) },
	"CloseResource": func(m *commandMixer) error {
		return m.restrict("CloseResource", "OpenResource", fmt.Sprintf(`"resource_uri": %q`, m.doc()))
	},
	"OpenResource":    func(m *commandMixer) error { return m.call("OpenResource", `"resource_uri": %q`, m.doc()) },
	"RemovePrincipal": func(m *commandMixer) error { return m.call("RemovePrincipal", `"principal_id": %q`, m.user()) },
	"RemovePrincipalFromResource": func(m *commandMixer) error {
		return m.call("RemovePrincipalFromResource", `"principal_id": %q, "resource_uri": %q`, m.user(), m.tenant())
	},
	"RemoveResource": func(m *commandMixer) error {
		return m.call("RemoveResource", `"resource_uri": %q, "remove_stops": true`, m.oneOf(m.tenant(), m.doc(), "/teams"))
	},
	"MoveResource": func(m *commandMixer) error {
		place := []func() string{m.tenant, m.doc}[m.r.IntN(2)]
		return m.call("MoveResource", `"resource_uri": %q, "new_resource_uri": %q`, place(), place())
	},
	"LinkResource": func(m *commandMixer) error {
		return m.call("LinkResource", `"resource_uri": "/boards/%d", "parent_uri": "/shared"`, m.number())
	},
	"UnlinkResource": func(m *commandMixer) error {
		return m.call("UnlinkResource", `"resource_uri": "/boards/%d", "parent_uri": "/shared"`, m.number())
	},
	"PutLink": func(m *commandMixer) error {
		return m.call("PutLink", `"resource_uri": "/boards/%d", "parent_uri": "/shared", "up_to": "viewer"`, m.number())
	},
	"DeleteLink": func(m *commandMixer) error {
		return m.call("DeleteLink", `"resource_uri": "/boards/%d", "parent_uri": "/shared"`, m.number())
	},
	"SetDisplayName": func(m *commandMixer) error {
		return m.call("SetDisplayName", `"resource_uri": %q, "display_name": %q`, m.doc(), m.oneOf("", "Other"))
	},
	"SetPrincipalName": func(m *commandMixer) error {
		return m.call("SetPrincipalName", `"principal_id": %q, "display_name": %q`, m.user(), m.oneOf("", "Other"))
	},
	"PushEntry":      (*commandMixer).renameUser,
	"DeleteEntry":    (*commandMixer).deleteUser,
	"DeleteProvider": (*commandMixer).replaceProvider,
	"CommitRestore":  (*commandMixer).restore,
}

// startAudits are the steps after which the relay compares everything, which would hide what it has missed before.
var startAudits = []string{
	"DeleteRole", "DeletePermission", "Undelete", "CommitRestore", "RemoveResource", "CreateScopedRole", "Undo",
	"CreateRole", "CreatePermission", "DeleteProvider",
}

// harmlessCalls cannot change a mapped record while its project exists. SetCursor and the calls for mappings are the relay's own.
var harmlessCalls = regexp.MustCompile(`^(Get|List|Describe|Check|BatchCheck|Watch|Poll|Await)|^(Filter|Explain|Search|Export|ParseConditions|TryToken|WhoAmI|` +
	`SignReview|UpdatePermissionRules|SetResourceTypes|ConfigureProvider|SetCursor|UpdateDeployment|SetMapping|SetMaxLag|DeleteMapping|FollowMapping|UpdateHistoryLimits|` +
	`CreateOrganisation|UpdateOrganisation|DeleteOrganisation|CreateProject|DeleteProject|UpdateQuotas|UpdateRateLimits|` +
	`CreateAPIKey|CreateActorKey|CreateBackupKey|InvalidateAPIKey|` +
	`Join|AddMember|Leave|RemoveMember|TransferLeadership|Promote|Demote|SaveSnapshot|BeginRestore|RestoreChunk|Verify|HoldCluster|ReleaseCluster|` +
	`ConfirmRepair)$`)

// apiMethods returns those of the public services by name.
func apiMethods() map[string]protoreflect.MethodDescriptor {
	all := map[string]protoreflect.MethodDescriptor{}
	registry.Files.RangeFiles(func(f protoreflect.FileDescriptor) bool {
		isPublic := strings.HasPrefix(f.Path(), "proto/") && !regexp.MustCompile(`^proto/(node|replica|permio)/`).MatchString(f.Path())
		for i := 0; isPublic && i < f.Services().Len(); i++ {
			methods := f.Services().Get(i).Methods()
			for j := range methods.Len() {
				all[string(methods.Get(j).Name())] = methods.Get(j)
			}
		}
		return true
	})
	return all
}

func TestMappingCommandsAreComplete(t *testing.T) {
	methods := apiMethods()
	for name := range methods {
		if _, isMixed := mappedCommands[name]; isMixed == harmlessCalls.MatchString(name) {
			t.Errorf("%s must be either in mappedCommands or, if it cannot change a mapped record, in harmlessCalls", name)
		}
	}
	for name := range mappedCommands {
		if methods[name] == nil {
			t.Errorf("there is no call %s", name)
		}
	}
}

func TestMappingWithCommands(t *testing.T) {
	t.Parallel()
	seed := setting(t, "REMIT_TEST_SEED", rand.IntN(1e9))
	passes := setting(t, "REMIT_TEST_PASSES", max(1, 10*setting(t, "REMIT_NIGHTLY", 0)))
	t.Logf("REMIT_TEST_SEED=%d", seed)
	rig := newMappingRig(t, newPostgres(t, memoryDir(t), "fsync=off"), startRemit(t, "REMIT_PRIVATE_ISSUERS=127.0.0.1/32").node)
	m := &commandMixer{mappingRig: rig, r: rand.New(rand.NewPCG(uint64(seed), 0))}
	for _, table := range commandsTables {
		m.exec(`CREATE TABLE ` + table + ` (ws int, id int, other int NOT NULL, flag boolean NOT NULL, PRIMARY KEY (ws, id))`)
	}
	defer m.logHistoryIfFailed()
	m.addProvider()
	m.install(commandsMapping)
	m.running = m.relay(noRepairs)
	all := slices.Sorted(maps.Keys(mappedCommands))
	withoutAudits := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(startAudits, name) })
	for range passes {
		for range 60 {
			m.write()
		}
		m.catchUp()
		m.mix(all)
		m.mix(withoutAudits)
		for _, table := range commandsTables {
			m.exec(`DELETE FROM ` + table)
		}
		m.gets()
		m.requireNoClaims()
	}
}

// logHistoryIfFailed shows how the deliveries and the commands have interleaved, which the seed does not decide.
func (m *commandMixer) logHistoryIfFailed() {
	if m.t.Failed() {
		m.t.Log(m.prints("", "history --revisions --changes 0 --limit 1000"))
	}
}

// mix runs some steps in a random order, each until remit accepts it or rejects it for a mapped record. Afterwards, remit must agree with the tables.
func (m *commandMixer) mix(names []string) {
	m.r.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for _, name := range names {
		m.eventually(func() error {
			m.write()
			if err := mappedCommands[name](m); err != nil && !isMappedRecord(err) {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		})
		m.write()
	}
	m.eventually(func() error { return m.cli("sync diff") })
}

// isMappedRecord also recognizes the output of remit import.
func isMappedRecord(err error) bool {
	return reason.Of(err) == "MAPPED_RECORD" || strings.Contains(err.Error(), "a mapping owns this record")
}

func (m *commandMixer) catchUp() { m.awaitValue("false", `SELECT pending FROM remit_sync.freshness()`) }

func (m *commandMixer) write() {
	table := m.oneOf(commandsTables...)
	if m.r.IntN(4) == 0 {
		m.exec(`DELETE FROM `+table+` WHERE id = $1`, m.number())
		return
	}
	m.exec(`INSERT INTO `+table+` VALUES ($1, $2, $3, $4) ON CONFLICT (ws, id) DO UPDATE SET other = $3, flag = $4`, m.number(), m.number(), m.number(), m.r.IntN(2) == 0)
}

func (m *commandMixer) number() int                { return 1 + m.r.IntN(4) }
func (m *commandMixer) oneOf(all ...string) string { return all[m.r.IntN(len(all))] }
func (m *commandMixer) user() string               { return fmt.Sprint("corp/u", m.number()) }
func (m *commandMixer) tenant() string             { return fmt.Sprint("/ws/", m.number()) }
func (m *commandMixer) doc() string                { return fmt.Sprint(m.tenant(), "/doc/", m.number()) }
func (m *commandMixer) team() string               { return fmt.Sprintf("group:%d@/teams", m.number()) }
func (m *commandMixer) teamRole() string           { return fmt.Sprintf("role:%d@/teams", m.number()) }

func (m *commandMixer) newName(prefix string) string {
	m.names++
	return fmt.Sprint(prefix, m.names)
}

func (m *commandMixer) grant() string {
	return m.oneOf(
		fmt.Sprintf(`"user_id": %q, "resource_uri": "%s/root", "roles": ["viewer"]`, m.user(), m.tenant()),
		fmt.Sprintf(`"user_id": %q, "resource_uri": %q, "permissions": ["write"]`, m.user(), m.doc()))
}

func (m *commandMixer) stop() string {
	return m.oneOf(
		fmt.Sprintf(`"principal_id": %q, "resource_uri": %q`, m.user(), m.tenant()),
		fmt.Sprintf(`"principal_id": %q, "resource_uri": %q, "permissions": ["write"]`, m.user(), m.doc()))
}

func (s *mappingRig) csv(content string) string {
	path := filepath.Join(s.t.TempDir(), "grants.csv")
	must(s.t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (m *commandMixer) cli(line string) error {
	output, err := m.command(m.t.Context(), line).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", line, err, output)
	}
	return nil
}

func (m *commandMixer) call(name, fields string, args ...any) error {
	_, err := m.invoke(m.node.Key, name, fmt.Sprintf(fields, args...))
	return err
}

// invoke takes the fields of a request as JSON, and returns the response as JSON.
func (m *commandMixer) invoke(key, name, fields string) (string, error) {
	method := apiMethods()[name]
	request := dynamicpb.NewMessage(method.Input())
	must(m.t, protojson.Unmarshal([]byte("{"+fields+"}"), request))
	if field := method.Input().Fields().ByName("project_name"); field != nil {
		request.Set(field, protoreflect.ValueOfString(m.node.Project))
	}
	var response proto.Message = dynamicpb.NewMessage(method.Output())
	client := m.node.Client
	client.Key = key
	err := client.Invoke(m.t.Context(), "/"+string(method.Parent().FullName())+"/"+name, request, response)
	if err == nil {
		m.t.Log(name, fields)
	}
	return protojson.Format(response), err
}

var idField = regexp.MustCompile(`"id":\s*"([^"]+)"`)

func (m *commandMixer) idOf(key, name, fields string) string {
	response, err := m.invoke(key, name, fields)
	must(m.t, err)
	return idField.FindStringSubmatch(response)[1]
}

// restrict lets the rows change while an operator's restriction exists.
func (m *commandMixer) restrict(place, lift, fields string) error {
	if err := m.call(place, "%s", fields); err != nil {
		return err
	}
	for range 5 {
		m.write()
	}
	m.catchUp()
	if err := m.call(lift, "%s", fields); err != nil && !isMappedRecord(err) { // which also withdraws the operator's
		m.t.Fatal(err)
	}
	return nil
}

func (m *commandMixer) renameRole() error {
	if m.r.IntN(3) == 0 {
		return m.call("UpdateRole", `"id": %q, "name": "%s@/teams", "permissions": ["read"]`, m.teamRole(), m.newName(m.oneOf("role:", "crew")))
	}
	return m.call("UpdateRole", `"id": "viewer", "name": %q, "permissions": ["read"]`, m.newName("reader"))
}

// events returns the latest of which every change meets a condition.
func (s *mappingRig) events(isWanted func(*historyv1.Change) bool) []*historyv1.Event {
	page, err := historyv1.NewHistoryServiceClient(s.node).ListEvents(s.t.Context(), &historyv1.ListEventsRequest{ProjectName: s.node.Project})
	must(s.t, err)
	return slices.DeleteFunc(page.Events, func(e *historyv1.Event) bool {
		return slices.ContainsFunc(e.Changes, func(c *historyv1.Change) bool { return !isWanted(c) })
	})
}

// undo tries a move, or a change that has lifted no restriction: that one would come back as an operator's.
func (m *commandMixer) undo() error {
	events := m.events(func(c *historyv1.Change) bool {
		return c.Type == historyv1.RecordType_GRANT || c.Type == historyv1.RecordType_MEMBERSHIP || c.Action == historyv1.Action_STOPPED ||
			c.GetCause().GetType() == historyv1.CauseType_RESOURCE_MOVED
	})
	if len(events) == 0 {
		return errors.New("there is nothing to undo")
	}
	return m.call("Undo", `"revisions": [%d], "skip_conflicts": true`, events[m.r.IntN(len(events))].Revision)
}

func (m *commandMixer) deleteAndUndo(name, fields string) error {
	if err := m.call(name, "%s", fields); err != nil {
		return err
	}
	m.write()
	deletion := m.events(func(c *historyv1.Change) bool { return c.Type == historyv1.RecordType_PERMISSION })[0]
	must(m.t, m.call("Undo", `"revisions": [%d]`, deletion.Revision))
	return nil
}

// undelete would bring back a role with the grants of rows that were deleted meanwhile.
func (m *commandMixer) undelete() error {
	id := m.idOf(m.node.Key, "GetRole", `"id": "viewer"`)
	must(m.t, m.call("DeleteRole", `"id": %q`, id))
	m.exec(`DELETE FROM members WHERE id = $1`, m.number())
	m.awaitValue("0", `SELECT count(*) FROM remit_sync.mapping_markers`)
	err := m.call("Undelete", `"id": %q`, id)
	if err == nil {
		m.t.Fatal("a role that a rule names was undeleted")
	}
	must(m.t, m.call("CreateRole", `"name": "viewer", "permissions": ["read"]`))
	return err
}

func (m *commandMixer) restore() error {
	m.catchUp()
	restore := m.backUp()
	for range 10 {
		m.write()
	}
	m.catchUp()
	restore()
	return nil
}

func (m *commandMixer) addProvider() {
	m.prints("", "login configure corp --cli-client-id app --issuer "+signintest.New(m.t).URL)
	m.scimKey = regexp.MustCompile(`remit_\S+`).FindString(m.prints("", "login scim corp"))
	m.people = map[string]string{}
	for n := range 4 {
		m.provision(fmt.Sprint("u", n+1))
	}
}

func (m *commandMixer) provision(name string) {
	m.people[name] = m.idOf(m.scimKey, "PushEntry", fmt.Sprintf(`"kind": "USER", "entry": {"name": %q}`, name))
}

func (m *commandMixer) person() string { return m.oneOf(slices.Sorted(maps.Keys(m.people))...) }

// renameUser gives the user her name back. The restrictions that a rename copies are an operator's, so it lifts them.
func (m *commandMixer) renameUser() error {
	name := m.person()
	interim := m.newName(m.oneOf("u10", "x"))
	for _, next := range []string{interim, name} {
		_, err := m.invoke(m.scimKey, "PushEntry", fmt.Sprintf(`"kind": "USER", "id": %q, "entry": {"name": %q}`, m.people[name], next))
		must(m.t, err)
		m.write()
		m.catchUp()
	}
	stored, _ := m.stored()
	for f := range stored {
		if f.kind == "stop" && (f.who == "corp/"+name || f.who == "corp/"+interim) {
			m.liftOperatorsStop(f)
		}
	}
	return nil
}

// liftOperatorsStop ignores errors, because a row can yield the same stop.
func (m *commandMixer) liftOperatorsStop(f fact) {
	line := "start " + f.who
	if f.on != "" {
		line += " --on " + f.on
	}
	if f.name != "" {
		line += " --permission " + f.name
	}
	_ = m.cli(line)
}

func (m *commandMixer) deleteUser() error {
	name := m.person()
	_, err := m.invoke(m.scimKey, "DeleteEntry", fmt.Sprintf(`"kind": "USER", "id": %q`, m.people[name]))
	must(m.t, err)
	if !slices.Contains(m.stoppedPrincipals(""), "corp/"+name) {
		m.t.Fatalf("the deleted user %s is not stopped", name)
	}
	m.write()
	m.provision(name)
	return nil
}

func (m *commandMixer) replaceProvider() error {
	must(m.t, m.running.Stop()) // a provider cannot take a name that has grants
	m.prints("", "login delete corp --yes")
	m.addProvider()
	m.running = m.relay(noRepairs)
	return nil
}

func (m *commandMixer) requireNoClaims() {
	for user := range 4 {
		for tenant := range 4 {
			name := fsm.ClaimName(fmt.Sprint("corp/u", user+1), fmt.Sprint("/ws/", tenant+1), "")
			claim, err := changesv1.NewChangesServiceClient(m.node).GetCursor(m.t.Context(), &changesv1.GetCursorRequest{ProjectName: m.node.Project, Name: name})
			must(m.t, err)
			if claim.Value != "" {
				m.t.Errorf("a claim is left for user %d in tenant %d", user+1, tenant+1)
			}
		}
	}
}
