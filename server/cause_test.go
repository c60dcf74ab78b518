package server

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// applyJSON applies changes that are written as in a REST request.
func (api *apiClient) applyJSON(changes string) {
	api.t.Helper()
	request := new(changesv1.ApplyRequest)
	if err := protojson.Unmarshal([]byte(`{"changes": [`+changes+`]}`), request); err != nil {
		api.t.Fatal(err)
	}
	api.apply(request.Changes...)
}

// explainJSON explains a check whose fields are written as in a REST request.
func (api *apiClient) explainJSON(fields string) *accessv1.ExplainResponse {
	api.t.Helper()
	request := new(accessv1.ExplainRequest)
	if err := protojson.Unmarshal([]byte("{"+fields+"}"), request); err != nil {
		api.t.Fatal(err)
	}
	request.ProjectName = project
	return api.explainInTime(request)
}

// explainInTime repeats a call whose search of the history a busy machine may have cut short.
func (api *apiClient) explainInTime(request *accessv1.ExplainRequest) (resp *accessv1.ExplainResponse) {
	api.t.Helper()
	await(api.t, "an explanation within the time limit of its history search", func() bool {
		started := time.Now()
		resp = do(api, accessv1.NewAccessServiceClient(api.conn).Explain, request)
		return time.Since(started) < 500*time.Millisecond
	})
	return resp
}

const wikiOfCauses = `{"create_permission": {"name": "read"}}, {"create_permission": {"name": "pass"}},
	{"create_role": {"name": "viewer", "permissions": ["read"]}}, {"create_group": {"name": "group:hr"}},
	{"set_principal_name": {"principal_id": "user:7", "display_name": "Mia"}},
	{"set_display_name": {"resource_uri": "/ws/1/hr", "display_name": "HR only"}},
	{"grant": {"user_id": "user:9", "permissions": ["read"], "resource_uri": "/other"}}`

func TestCauses(t *testing.T) {
	t.Parallel()
	const (
		mia       = `"principal_id": "user:7", "permission": "read", "resource_uri": "/ws/1/hr/doc"`
		inFolder  = `"principal_id": "user:7", "permission": "read", "resource_uri": "/ws/1/doc", "parents": [{"parent_uri": "/ws/1/hr"}]`
		onHR      = `{"user_id": "user:7", "roles": ["viewer"], "resource_uri": "/ws/1/hr"}`
		onAll     = `{"grant": {"user_id": "user:7", "roles": ["viewer"], "resource_uri": "/ws/1"}}`
		member    = `{"name": "group:hr", "members": ["user:7"]}`
		toGroup   = `{"grant": {"user_id": "group:hr", "roles": ["viewer"], "resource_uri": "/ws/1"}}`
		closeHR   = `{"close_resource": {"resource_uri": "/ws/1/hr"}}`
		link      = `{"resource_uri": "/ws/1/hr/doc", "parent_uri": "/ws/1/shared"}`
		inOffice  = `{"set_role_conditions": {"role": "viewer", "conditions": ["floor <= 5"]}}`
		needsPass = `{"update_permission_rules": {"permission": "read", "add_requirements": [{"permission": "pass"}]}}`
		until     = `, "until": "2090-01-01T00:00:00Z"}`
		expire    = "expire"
		undo      = "undo"
		generic   = "You do not have permission to do this."
	)
	for _, c := range []struct {
		name    string
		steps   []string
		check   string
		code    string
		message string
		remedy  string
		advice  string
		public  string
	}{
		{name: "known by her name alone", check: mia, code: "NOT_GRANTED", message: "Mia does not have read on /ws/1/hr/doc.", remedy: "GRANT"},
		{
			name: "misspelled principal", check: `"principal_id": "User:9", "permission": "read", "resource_uri": "/a"`,
			code: "UNKNOWN_PRINCIPAL", message: "Project production has no record of User:9.", advice: "Did you mean user:9?",
		},
		{
			name: "known from the history alone", check: `"principal_id": "user:8", "permission": "read", "resource_uri": "/a"`,
			steps: []string{`{"grant": {"user_id": "user:8", "roles": ["viewer"], "resource_uri": "/b"}}`, `{"remove_principal": {"principal_id": "user:8"}}`},
			code:  "NOT_GRANTED", message: "user:8 does not have read on /a.", remedy: "GRANT",
		},
		{
			name: "misspelled permission", check: `"principal_id": "user:7", "permission": "reed", "resource_uri": "/a"`,
			code: "NO_SUCH_PERMISSION", message: "Project production has no permission reed.", advice: "Did you mean read?",
		},
		{
			name: "others have it on a parent", check: inFolder, steps: []string{`{"grant": {"user_id": "ben", "roles": ["viewer"], "resource_uri": "/ws/1/hr"}}`},
			code: "NOT_GRANTED", message: `Mia does not have read on /ws/1/doc or its parent "HR only".`, remedy: "GRANT",
		},
		{
			name: "revoked", check: mia, steps: []string{`{"grant": ` + onHR + `}`, `{"revoke": ` + onHR + `}`},
			code: "GRANT_REVOKED", message: `The grant of role viewer on "HR only" to Mia was revoked.`, remedy: "GRANT",
		},
		{
			name: "expired in a closed folder", check: mia, steps: []string{onAll, closeHR, `{"grant": ` + onHR + until, expire},
			code: "GRANT_EXPIRED", message: `The grant of role viewer on "HR only" to Mia expired at 2090-01-01T00:00:00Z.`, remedy: "GRANT",
			public: "Your access has expired.",
		},
		{
			name: "left a group", check: mia, steps: []string{toGroup, `{"add_members": ` + member + `}`, `{"remove_members": ` + member + `}`},
			code: "LEFT_GROUP", message: "Mia is no longer in group:hr, which gives read.", remedy: "GRANT",
		},
		{
			name: "membership expired", check: mia, steps: []string{toGroup, `{"add_members": ` + member + until, expire},
			code: "MEMBERSHIP_EXPIRED", message: "The membership of Mia in group:hr expired at 2090-01-01T00:00:00Z.", remedy: "GRANT",
			public: "Your access has expired.",
		},
		{
			name: "left a group that would not help now", check: mia,
			steps: []string{toGroup, `{"add_members": ` + member + `}`, `{"remove_members": ` + member + `}`, closeHR},
			code:  "NOT_GRANTED", message: "Mia does not have read on /ws/1/hr/doc.", remedy: "GRANT",
		},
		{
			name: "group deleted", check: mia, steps: []string{toGroup, `{"add_members": ` + member + `}`, `{"delete_group": {"name": "group:hr"}}`},
			code: "GROUP_DELETED", message: "Mia had read through group:hr, which was deleted.", remedy: "GRANT",
		},
		{
			name: "role narrowed", check: mia, steps: []string{onAll, `{"update_role": {"id": "viewer", "permissions": ["pass"]}}`},
			code: "ROLE_CHANGED", message: "Mia had read through role viewer, which no longer gives it.", remedy: "GRANT",
		},
		{
			name: "role deleted", check: mia, steps: []string{onAll, `{"delete_role": {"id": "viewer"}}`},
			code: "ROLE_DELETED", message: "Mia had read through role viewer, which was deleted.", remedy: "GRANT",
		},
		{
			name: "revoked after its role was undeleted", check: mia,
			steps: []string{`{"grant": ` + onHR + `}`, `{"delete_role": {"id": "viewer"}}`, undo, `{"revoke": ` + onHR + `}`},
			code:  "GRANT_REVOKED", message: `The grant of role viewer on "HR only" to Mia was revoked.`, remedy: "GRANT",
		},
		{
			name: "permission created again", check: mia,
			steps: []string{onAll, `{"delete_permission": {"name": "read"}}`, `{"create_permission": {"name": "read"}}`},
			code:  "PERMISSION_DELETED", message: "Mia had an earlier permission named read, which was deleted.", remedy: "GRANT",
		},
		{
			name: "unlinked", check: mia,
			steps: []string{`{"grant": {"user_id": "user:7", "roles": ["viewer"], "resource_uri": "/ws/1/shared"}}`, `{"link_resource": ` + link + `}`, `{"unlink_resource": ` + link + `}`},
			code:  "UNLINKED", message: "Mia had read through /ws/1/shared, from which /ws/1/hr/doc was unlinked.", remedy: "GRANT",
		},
		{
			name: "closed", check: mia, steps: []string{closeHR, onAll},
			code: "CLOSED", message: `"HR only" is closed, which blocks the grant of role viewer on /ws/1 to Mia.`, remedy: "GRANT",
		},
		{
			name: "stopped", check: mia, steps: []string{onAll, `{"stop_principal": {"principal_id": "user:7"}}`},
			code: "STOPPED", message: "Mia is stopped in the whole project.", remedy: "START", public: "Your account is suspended.",
		},
		{
			name: "everyone is stopped", check: mia,
			steps: []string{onAll, `{"stop_on_resource": {"everyone": true, "resource_uri": "/ws/1/hr", "permissions": ["read", "pass"]}}`},
			code:  "STOPPED_ON_RESOURCE", message: `Everyone is stopped on "HR only" for read.`, remedy: "START",
		},
		{
			name: "condition", check: mia + `, "values": {"floor": "top floor"}`, steps: []string{onAll, inOffice},
			code:    "CONDITION_NOT_MET",
			message: `Role viewer on /ws/1 applies only if floor <= 5, and floor is "top floor", which is not a number such as 300 or 12.50.`,
		},
		{
			name: "everyone's condition", check: mia, steps: []string{inOffice, `{"grant": {"everyone": true, "roles": ["viewer"], "resource_uri": "/ws"}}`},
			code:    "CONDITION_NOT_MET",
			message: "Mia does not have read on /ws/1/hr/doc: everyone's role viewer applies only if floor <= 5, and the request has no value for floor.",
		},
		{
			name: "not a reader of a restricted parent", check: inFolder,
			steps: []string{onAll, needsPass, `{"grant": {"user_id": "ben", "permissions": ["pass"], "resource_uri": "/ws/1/hr"}}`},
			code:  "REQUIREMENT_NOT_MET", message: `read requires pass, but Mia does not have pass on "HR only".`, remedy: "GRANT",
		},
		{
			name: "neither a grant nor a reserved requirement", check: mia,
			steps: []string{needsPass, `{"update_permission_rules": {"permission": "pass", "reserved": true}}`},
			code:  "NOT_GRANTED", message: "Mia does not have read on /ws/1/hr/doc.", advice: "A grant alone would not help: read also requires pass.",
		},
		{name: "the next numeric ID", check: `"principal_id": "user:8", "permission": "read", "resource_uri": "/a"`,
			code: "UNKNOWN_PRINCIPAL", message: "Project production has no record of user:8.", remedy: "GRANT"},
		{
			name: "a public link has expired", check: mia, steps: []string{`{"grant": {"everyone": true, "roles": ["viewer"], "resource_uri": "/ws/1"}` + until, expire},
			code: "GRANT_EXPIRED", message: "The grant of role viewer on /ws/1 to everyone expired at 2090-01-01T00:00:00Z.", remedy: "GRANT",
		},
		{
			name: "a pass from a parent has expired", check: inFolder,
			steps: []string{onAll, needsPass, `{"grant": {"user_id": "user:7", "permissions": ["pass"], "resource_uri": "/ws/1/hr"}` + until, expire},
			code:  "GRANT_EXPIRED", message: `read requires pass, but the grant of pass on "HR only" to Mia expired at 2090-01-01T00:00:00Z.`,
		},
		{
			name: "moved", check: mia, steps: []string{`{"grant": ` + onHR + `}`, `{"move_resource": {"resource_uri": "/ws/1/hr", "new_resource_uri": "/ws/1/people"}}`},
			code: "RESOURCE_MOVED", message: `/ws/1/hr was moved with its grants to "HR only".`,
		},
		{
			name: "offboarded", check: mia, steps: []string{onAll, `{"remove_principal": {"principal_id": "user:7"}}`},
			code: "PRINCIPAL_REMOVED", message: "user:7 was removed from the project.",
		},
		{
			name: "the nearer of two conditional roles", check: mia + `, "values": {"floor": "7"}`,
			steps: []string{inOffice, onAll, `{"create_role": {"name": "with_mfa", "permissions": ["read"]}},
				{"set_role_conditions": {"role": "with_mfa", "conditions": ["floor <= 9", "mfa = true"]}},
				{"grant": {"user_id": "user:7", "roles": ["with_mfa"], "resource_uri": "/ws/1"}}`},
			code: "CONDITION_NOT_MET", message: "Role with_mfa on /ws/1 applies only if mfa = true, and the request has no value for mfa.",
		},
		{
			name: "confidential", check: mia + `, "values": {"secret": "yes"}`,
			steps: []string{onAll, `{"update_permission_rules": {"permission": "read", "add_requirements": [{"any": [{"conditions": ["secret = no"]}, {"permission": "pass"}]}]}}`},
			code:  "REQUIREMENT_NOT_MET", message: "read requires (secret = no) or pass, but secret is yes, and Mia does not have pass on /ws/1/hr/doc.",
		},
		{
			name: "several ancestors have readers", check: inFolder,
			steps: []string{onAll, needsPass, `{"link_resource": {"resource_uri": "/ws/1/hr", "parent_uri": "/org"}},
				{"grant": {"user_id": "ben", "permissions": ["pass"], "resource_uri": "/ws/1/hr"}},
				{"grant": {"user_id": "boss", "permissions": ["pass"], "resource_uri": "/org"}}`},
			code: "REQUIREMENT_NOT_MET", message: `read requires pass, but Mia does not have pass on "HR only" or /org.`,
		},
		{
			name: "only a far ancestor has readers", check: inFolder,
			steps: []string{onAll, needsPass, `{"link_resource": {"resource_uri": "/ws/1/hr", "parent_uri": "/org/top"}},
				{"grant": {"user_id": "boss", "permissions": ["pass"], "resource_uri": "/org"}}`},
			code: "REQUIREMENT_NOT_MET", message: `read requires pass, but Mia does not have pass on /org/top.`,
		},
		{
			name: "stopped for a requirement", check: mia,
			steps: []string{onAll, needsPass, `{"stop_on_resource": {"principal_id": "user:7", "resource_uri": "/ws/1", "permissions": ["pass"]}}`},
			code:  "STOPPED_ON_RESOURCE", message: "read requires pass, but Mia is stopped on /ws/1 for pass.", remedy: "START",
		},
		{
			name: "only the actor", check: `"acting": {"principal_id": "user:7", "actor_id": "user:9"}, "permission": "read", "resource_uri": "/ws/1"`,
			steps: []string{onAll}, code: "NOT_GRANTED", message: "The actor user:9 does not have read on /ws/1.", remedy: "GRANT",
			public: "This application does not have permission to do this for you.",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			api := newNode(t).run().localClient()
			api.applyJSON(wikiOfCauses)
			for _, step := range c.steps {
				switch step {
				case expire:
					api.log.put(t, &fsm.EndAccess{Scope: api.scope(), Time: time.Date(2091, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()})
				case undo:
					events := api.events(api.ctx, &historyv1.ListEventsRequest{ProjectName: project})
					latest := slices.MaxFunc(events, func(a, b *historyv1.Event) int { return cmp.Compare(a.Revision, b.Revision) })
					do(api, changesv1.NewChangesServiceClient(api.conn).Undo, &changesv1.UndoRequest{ProjectName: project, Revisions: []uint64{latest.Revision}})
				default:
					api.applyJSON(step)
				}
			}
			if c.public == "" {
				c.public = generic
			}
			resp := api.explainJSON(c.check)
			got := resp.GetCause()
			if got.GetCode() != c.code || got.GetMessage() != c.message || got.GetRemedy() != c.remedy || got.GetAdvice() != c.advice || got.GetPublicMessage() != c.public {
				t.Errorf("the cause is %v, want %+v", got, c)
			}
			if got.GetRemedy() == "GRANT" && got.Facts.RequiredBy != "" && got.Facts.ResourceUri != "/ws/1/hr" {
				t.Errorf("the remedy goes around the restricted parent: %v", got)
			}
			if similar := resp.GetDenial().GetSimilarPrincipals(); len(similar) > 0 && c.code != "UNKNOWN_PRINCIPAL" {
				t.Errorf("a known principal gets the suggestions %q", similar)
			}
		})
	}
}

func TestCauseNamesTheMappingOfAStop(t *testing.T) {
	t.Parallel()
	api := newNode(t).run().localClient()
	api.applyJSON(wikiOfCauses)
	api.registerMapping()
	claim := strconv.Quote(fsm.ClaimName("user:7", "/ws/1", ""))
	api.applyJSON(`{"set_cursor": {"name": ` + claim + `, "value": "mapping-app"}},
		{"stop_on_resource": {"principal_id": "user:7", "resource_uri": "/ws/1"}},
		{"set_cursor": {"name": "mapping-app", "expected_value": "1", "value": "2"}}`)

	got := api.explainJSON(`"principal_id": "user:7", "permission": "read", "resource_uri": "/ws/1/doc"`).GetCause()
	if got.GetMessage() != "Mia is stopped on /ws/1, by a row of the mapping app." || got.GetRemedy() != "CHANGE_ROW" || got.GetFacts().GetMapping() != "app" {
		t.Errorf("the cause is %v", got)
	}

	const byHand = `{"user_id": "staff:ann", "roles": ["viewer"], "resource_uri": "/office"}`
	api.applyJSON(`{"grant": ` + byHand + `}`)
	api.applyJSON(`{"revoke": ` + byHand + `}`)
	if got := api.explainJSON(`"principal_id": "staff:ann", "permission": "read", "resource_uri": "/office"`).GetCause(); got.GetRemedy() != "GRANT" {
		t.Errorf("for a grant that no row has made, the cause is %v", got)
	}
}

// A tenant's key sees no display name of a principal, and cannot tell a user of another tenant from a name that nobody has.
func TestCauseForATenant(t *testing.T) {
	t.Parallel()
	api := newNode(t).run().localClient()
	api.applyJSON(wikiOfCauses)
	api.applyJSON(`{"create_scoped_group": {"name": "group:team", "scope": "/ws/1"}}`)
	key := (&scopedTenants{apiClient: api}).keyOf(1)
	for _, principal := range []string{"user:7", "user:9", "user:10"} {
		resp := api.as(key).explainJSON(`"principal_id": "` + principal + `", "permission": "read", "resource_uri": "/ws/1/hr"`)
		if got := resp.GetCause(); got.GetCode() != "NOT_GRANTED" || got.GetMessage() != principal+` does not have read on "HR only".` {
			t.Errorf("the cause is %v", got)
		}
		if text := resp.String(); strings.Contains(text, "Mia") || strings.Contains(text, "/other") {
			t.Errorf("the response tells too much: %s", text)
		}
	}
}

func TestATenantIsNotToldToLiftTheProjectsStop(t *testing.T) {
	t.Parallel()
	api := newNode(t).run().localClient()
	api.applyJSON(wikiOfCauses + `, {"create_scoped_group": {"name": "group:team", "scope": "/ws/1"}}, {"stop_principal": {"principal_id": "user:7"}},
		{"stop_on_resource": {"principal_id": "user:9", "resource_uri": "/ws"}}`)
	tenant := api.as((&scopedTenants{apiClient: api}).keyOf(1))
	for _, principal := range []string{"user:7", "user:9"} {
		got := tenant.explainJSON(`"principal_id": "` + principal + `", "permission": "read", "resource_uri": "/ws/1/hr"`).GetCause()
		if !strings.HasPrefix(got.GetCode(), "STOPPED") || got.GetRemedy() != "" {
			t.Errorf("the cause is %v", got)
		}
	}
}

func TestAMetRequirementIsNotBlamed(t *testing.T) {
	t.Parallel()
	api := newNode(t).run().localClient()
	api.applyJSON(wikiOfCauses + `, {"update_permission_rules": {"permission": "read", "add_requirements": [{"permission": "pass"}]}},
		{"grant": {"everyone": true, "permissions": ["pass"], "resource_uri": "/ws/*/gate"}},
		{"grant": {"user_id": "user:7", "roles": ["viewer"], "resource_uri": "/ws/1/team/1"}}`)
	const check = `"principal_id": "user:7", "permission": "read", "resource_uri": "/ws/1/issue/8"`

	if d := api.explainJSON(check).GetDenial(); d.GetUnmetRequirement() != "pass" {
		t.Errorf("without the gate, the denial is %v", d)
	}
	d := api.explainJSON(check + `, "parents": [{"parent_uri": "/ws/1/gate/0"}]`).GetDenial()
	if d.UnmetRequirement != nil || strings.Contains(d.GetCause().String(), "pass") {
		t.Errorf("with the gate, the denial is %v", d)
	}
}
