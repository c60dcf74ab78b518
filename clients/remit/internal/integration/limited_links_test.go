package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remittest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// limitedLinks has what the shared cases cannot show.
func (s scenario) limitedLinks() {
	s.apply("", reads("anna", "/team"), remit.LinkResource{Resource: "/page", Parent: "/space"},
		remit.PutLink{Resource: "/space", Parent: "/team", Limits: remit.UpTo("reader")})
	share := remit.StoredLink{Resource: "/space", Parent: "/team", UpTo: "reader"}
	plain := []remit.Link{{Resource: "/page", Parent: "/space"}}
	whole := []remit.StoredLink{{Resource: "/page", Parent: "/space"}, share}

	source := must(s.Explain(s.ctx, anna, "read", "/page")).Sources[0]
	s.equal([]any{source.Links, source.MoreLinks, source.LimitedChain}, []any{plain, true, whole})
	grant := must(s.ResourceGrants(s.ctx, "/page", remit.Inherited())).Items[0]
	s.equal([]any{grant.Links, grant.LimitedChain}, []any{plain, whole})

	empty := []remit.Change{remit.PutLink{Resource: "/space", Parent: "/team", Limits: remit.UpTo("")}}
	_, err := changesv1.NewChangesServiceClient(s.Conn()).Apply(s.ctx, &changesv1.ApplyRequest{Changes: remit.ChangeMessages(empty)})
	s.equal(err != nil, true)

	must(s.DeleteLink(s.ctx, remit.DeleteLink{Resource: share.Resource, Parent: share.Parent, Limits: share.Limits()}))
	s.equal(must(s.Check(s.ctx, anna, "read", "/page")), false)
}

func TestPlainLinksNeedNoNewerNode(t *testing.T) {
	changes := remit.ChangeMessages([]remit.Change{
		remit.PutLink{Resource: "/a", Parent: "/b"}, remit.DeleteLink{Resource: "/a", Parent: "/b"},
	})
	if changes[0].GetLinkResource() == nil || !changes[1].GetUnlinkResource().GetKeepLimited() {
		t.Errorf("got %v, want changes that an older node knows", changes)
	}
}

func TestLimitedLinksExpireInTheFake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := remittest.New(t, remit.Grant{Principal: "anna", Resource: "/team", Permissions: []string{"read"}},
			remit.PutLink{Resource: "/space", Parent: "/team", Until: time.Now().Add(time.Hour)})
		if !must(client.Check(t.Context(), anna, "read", "/space")) {
			t.Error("denied before the link has expired")
		}
		time.Sleep(time.Hour)
		if why := must(client.Explain(t.Context(), anna, "read", "/space")); why.Allowed || why.Cause.Code != "LINK_EXPIRED" {
			t.Errorf("after the link has expired: allowed is %t, and the cause %+v", why.Allowed, why.Cause)
		}
	})
}

func TestLimitedLinksInAReplica(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		restricted := remit.PutLink{Resource: "/docs/1", Parent: "/space", Limits: remit.HoldersOf("pass")}
		c.write(remit.CreatePermission{Name: "pass"}, remit.CreateRole{Name: "guest"}, reads("ben", "/space"), restricted)
		app := c.replica(appKey)
		c.expect(app, "ben", "false from the replica")

		capped := remit.PutLink{
			Resource: "/docs/1", Parent: "/space", Limits: restricted.Limits.AndUpTo("guest"), Until: time.Now().Add(time.Minute),
			Previous: &remit.PreviousLink{Parent: "/space", Limits: restricted.Limits},
		}
		for _, step := range []struct {
			change remit.Change
			want   string
		}{
			{remit.Grant{Principal: "ben", Resource: "/docs/1", Permissions: []string{"pass"}}, "true"},
			{capped, "false"},
			{remit.CreateRole{Name: "guest", Permissions: []string{"read"}}, "true"},
			{remit.DeleteRole{Name: "guest"}, "false"},
			{remit.PutLink{Resource: "/docs/1", Parent: "/space", Limits: remit.UpTo("reader"), Until: capped.Until}, "true"},
		} {
			c.await(app, c.write(step.change))
			c.expect(app, "ben", step.want+" from the replica")
		}
		time.Sleep(time.Minute + 10*time.Second)
		c.expect(app, "ben", "false from the replica")
		c.expectLoads(1)
	})
}
