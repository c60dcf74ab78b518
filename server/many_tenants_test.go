package server

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/seed"
)

func numberedTenant(i int) string {
	return uuid.NewSHA1(uuid.Nil, fmt.Append(nil, "tenant", i)).String()
}

func numberedKey(i int) fsm.ID { return fsm.ID(uuid.NewSHA1(uuid.Nil, fmt.Append(nil, "key", i))) }

// withTenantKeys returns a project whose tenants each have a user, and a key that is bound to a bot.
func withTenantKeys(t *testing.T, tenants int) *apiClient {
	n := newNode(t).ready()
	scope, load, read := n.scope(), &bulkLoad{node: n}, seed.NewID()
	load.add(&fsm.PutPermission{Scope: scope, ID: read, Name: "read"}, 0)
	for i := range tenants {
		tenant := numberedTenant(i)
		load.add(&fsm.PutGrant{Scope: scope, Principal: numberedUser(i), URI: "/ws/" + tenant + "/docs", Permissions: []fsm.ID{read}}, 0)
		load.add(&fsm.CreateKey{Scope: scope, ID: numberedKey(i), Name: tenant, Hash: sha256.Sum256([]byte(tenant)), Actor: "bot:" + tenant}, 0)
	}
	load.apply()
	return n.localClient()
}

func TestLookupsDoNotReadOtherTenants(t *testing.T) {
	const tenants, maxSteps = 9000, 3000
	api, tenant := withTenantKeys(t, tenants), numberedTenant(7)
	keys := func(resp proto.Message) (names []string) {
		for _, key := range resp.(*organisationv1.ListAPIKeysResponse).ApiKeys {
			names = append(names, key.Name)
		}
		return names
	}
	lookAlikes := func(resp proto.Message) []string {
		return resp.(*permissionsv1.GetUserPermissionsAndRolesOnResourceResponse).LookAlikes
	}
	children := func(resp proto.Message) []string { return resp.(*accessv1.ListChildResourcesResponse).ResourceUris }
	grantOn := func(tenant string) proto.Message {
		return &permissionsv1.GetUserPermissionsAndRolesOnResourceRequest{
			ProjectName: project, UserId: "ada", ResourceUri: "/ws/" + tenant + "/docs", IncludeLookAlikes: true,
		}
	}
	childrenLike := func(tenant string) proto.Message {
		return &accessv1.ListChildResourcesRequest{ProjectName: project, ResourceUri: "/ws", Search: &tenant, LookAlikesOnly: true}
	}
	for _, test := range []struct {
		name    string
		request proto.Message
		read    func(proto.Message) []string
		want    []string
	}{
		{"a key by ID", &organisationv1.ListAPIKeysRequest{ProjectName: project, Id: new(numberedKey(7).String())}, keys, []string{tenant}},
		{"a key by name", &organisationv1.ListAPIKeysRequest{ProjectName: project, Name: new(strings.ToUpper(tenant))}, keys, []string{tenant}},
		{"a key by actor", &organisationv1.ListAPIKeysRequest{ProjectName: project, ActorId: new("bot:" + tenant)}, keys, []string{tenant}},
		{"the keys of a user", &organisationv1.ListAPIKeysRequest{ProjectName: project, ActorId: new("ada")}, keys, nil},
		{"a mistyped tenant", grantOn(strings.ToUpper(tenant)), lookAlikes, []string{"/ws/" + tenant}},
		{"a new tenant", grantOn(numberedTenant(-1)), lookAlikes, nil},
		{"a child", childrenLike(tenant), children, []string{"/ws/" + tenant}},
		{"a part of a child", childrenLike(tenant[:8]), children, nil},
	} {
		var got []string
		steps := api.stepsOf(func() { got = test.read(api.respond(test.request)) })
		if !slices.Equal(got, test.want) || steps > maxSteps {
			t.Errorf("%s: %q in %d steps, want %q", test.name, got, steps, test.want)
		}
	}

	after := api.server.pipeline.States.TokenOf(api.store.State())
	api.revoke(numberedUser(1), "/ws/"+numberedTenant(1)+"/docs", []string{"read"}, nil)
	api.grant("bot:"+tenant, "/ws/"+tenant, []string{"read"}, nil)
	var events []*historyv1.Event
	steps := api.stepsOf(func() {
		events = api.respond(&historyv1.PollEventsRequest{After: after, PrincipalId: "ada"}).(*historyv1.PollEventsResponse).Events
	})
	if len(events) != 1 || events[0].Changes[0].PrincipalId != "bot:"+tenant || steps > maxSteps {
		t.Errorf("a poll: %v in %d steps", events, steps)
	}
}

func TestAHintReadsFewDisplayNames(t *testing.T) {
	api := withTenantKeys(t, 0)
	load := &bulkLoad{node: api.node}
	for i := range 30_000 {
		load.add(&fsm.SetPrincipalName{Scope: api.scope(), Principal: numberedUser(i), Name: "Zoe Miller"}, 0)
	}
	load.apply()
	var found *accessv1.SearchResponse
	request := &accessv1.SearchRequest{ProjectName: project, Search: "nobody", NamedPrincipalsOnly: true}
	if steps := api.stepsOf(func() { found = api.respond(request).(*accessv1.SearchResponse) }); steps > 20_000 || !found.More {
		t.Errorf("%v in %d steps", found, steps)
	}
}

func TestKeyFilters(t *testing.T) {
	api := withTenantKeys(t, 0)
	for i, key := range []struct{ name, actor string }{{"bot", "a"}, {"Bot", "a"}, {"bot", "b"}, {"bot 2", "a"}, {"bots", ""}, {"bot", "a"}} {
		api.log.put(t, &fsm.CreateKey{Scope: api.scope(), ID: fsm.ID{byte(1 + i)}, Name: key.name, Hash: [32]byte{1, byte(i)}, Actor: key.actor})
	}
	api.log.put(t, &fsm.InvalidateKey{Scope: api.scope(), ID: fsm.ID{6}})
	client := organisationv1.NewOrganisationServiceClient(api.conn)
	own := api.respond(&organisationv1.WhoAmIRequest{}).(*organisationv1.WhoAmIResponse).ApiKey
	for _, test := range []struct {
		request *organisationv1.ListAPIKeysRequest
		want    []byte
	}{
		{&organisationv1.ListAPIKeysRequest{Name: new("bot")}, []byte{2, 1, 3, 6}},
		{&organisationv1.ListAPIKeysRequest{ActorId: new("a")}, []byte{2, 1, 6, 4}},
		{&organisationv1.ListAPIKeysRequest{ActorId: new("a"), Name: new("BOT")}, []byte{2, 1, 6}},
		{&organisationv1.ListAPIKeysRequest{ActorId: new("a"), Search: new("2")}, []byte{4}},
		{&organisationv1.ListAPIKeysRequest{Id: new(fsm.ID{6}.String())}, []byte{6}},
		{&organisationv1.ListAPIKeysRequest{Id: new(fsm.ID{6}.String()), ActorId: new("b")}, nil},
		{&organisationv1.ListAPIKeysRequest{Id: &own.Id}, nil}, // of another project
	} {
		test.request.ProjectName = project
		test.request.Pagination = &paginationv1.PaginationRequest{Limit: new(int32(1))}
		var got []byte
		for {
			page := api.respond(test.request).(*organisationv1.ListAPIKeysResponse)
			for _, key := range page.ApiKeys {
				id, _ := fsm.ParseID(key.Id)
				got = append(got, id[0])
			}
			if page.Pagination.GetNextCursor() == "" {
				break
			}
			test.request.Pagination.Cursor = new(page.Pagination.GetNextCursor())
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%v: got the keys %v, want %v", test.request, got, test.want)
		}
	}
	_, err := client.ListAPIKeys(api.ctx, &organisationv1.ListAPIKeysRequest{ProjectName: project, Id: new("bot")})
	if status.Code(err) != codes.InvalidArgument {
		t.Errorf("a name as an ID: got %v", err)
	}
}
