package organisation_test

import (
	"testing"

	"github.com/remit-io/remit/internal/testing/clitest"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

func TestConcurrentQuotaEdits(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	client := organisationv1.NewOrganisationServiceClient(f.Conn)
	me, err := client.WhoAmI(f.Ctx, &organisationv1.WhoAmIRequest{})
	if err != nil {
		t.Fatal(err)
	}
	id := me.GetOrganisation().GetId()
	f.Rejects = func(request any) error {
		if _, ok := request.(*organisationv1.UpdateQuotasRequest); !ok {
			return nil
		}
		f.Rejects = nil
		_, err := client.UpdateQuotas(f.Ctx, &organisationv1.UpdateQuotasRequest{Id: id, Keys: 77})
		return err
	}
	clitest.Stage(t, "organisation quotas "+id+" --projects 33")
	got, err := client.GetQuotas(f.Ctx, &organisationv1.GetQuotasRequest{Id: id})
	if err != nil || got.GetQuotas().GetKeys() != 77 || got.GetQuotas().GetProjects() != 33 {
		t.Errorf("the quotas are %v, %v", got.GetQuotas(), err)
	}
}
