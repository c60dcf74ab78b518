package revocations

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
)

// A newOwner is a key that replaces an organisation's last owner key.
type newOwner struct {
	Organisation string `json:"organisation_id"`
	ID           string `json:"id"`
	Key          string `json:"key"`
}

// findOrganisations finds those that the run covers: all for a cluster key during a hold, and otherwise the caller's own.
func (r *repair) findOrganisations() error {
	own := r.me.Organisation
	r.organisations = []*organisationv1.Organisation{own}
	if !r.me.Operator {
		return nil
	}
	client := organisationv1.NewOrganisationServiceClient(r.c.Node())
	listed, err := api.Collect(r.cmd.Context(), newest(), client.ListOrganisations, &organisationv1.ListOrganisationsRequest{})
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(listed.GetOrganisations(), func(o *organisationv1.Organisation) bool { return o.Id == own.Id })
	all := append([]*organisationv1.Organisation{own}, others...)
	last := all[len(all)-1].Id
	guest, err := client.WhoAmI(actingIn(r.cmd.Context(), last), &organisationv1.WhoAmIRequest{
		Pagination: api.Page(1), Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	})
	if why := reason.Of(err); why == "HOLD_REQUIRED" || why == "LEVEL_TOO_LOW" {
		return nil
	}
	if err != nil {
		return err
	}
	if guest.Organisation.GetId() == last { // a node of the previous release ignores the metadata
		r.organisations = all
		r.coversAll = true
	}
	return nil
}

func actingIn(ctx context.Context, organisation string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "remit-organisation", organisation)
}

// contextIn returns the context for calls about one of the run's organisations.
func (r *repair) contextIn(organisation string) context.Context {
	if !r.coversAll {
		return r.cmd.Context()
	}
	return actingIn(r.cmd.Context(), organisation)
}

// replaceLastOwner creates an owner key, because the one that had replaced the organisation's last was lost.
func (r *repair) replaceLastOwner(organisation string) error {
	client := organisationv1.NewOrganisationServiceClient(r.c.Node())
	created, err := client.CreateAPIKey(r.contextIn(organisation), &organisationv1.CreateAPIKeyRequest{
		ProjectName: api.AdminProject, Name: "recovered owner", Role: fsm.RoleOwner,
	})
	if err != nil {
		return err
	}
	key := created.GetApiKey()
	r.NewOwners = append(r.NewOwners, newOwner{Organisation: organisation, ID: key.GetId(), Key: key.GetKey()})
	about := "created a key for the owner of the organisation " + organisation + ", whose current one was lost. Its secret is shown only once: "
	return r.say(about + key.GetKey())
}

// confirm tells the cluster that an organisation's removals have been repeated, as far as the sources have them.
func (r *repair) confirm(organisation string) error {
	if !r.needsRepair || len(r.Gaps) > 0 {
		return nil
	}
	_, err := clusterv1.NewHoldServiceClient(r.c.Node()).ConfirmRepair(r.contextIn(organisation), &clusterv1.ConfirmRepairRequest{
		Epoch: r.loss.here.Epoch.String(), LostEpoch: r.LostEpoch,
	})
	if api.IsDenied(err) || reason.Of(err) == "CALLER_UNVERIFIED" {
		r.cmd.PrintErrln("note: this key cannot confirm the repair, so remit release still needs a run with a cluster key")
		return nil
	}
	if err != nil {
		return fmt.Errorf("record the repair of the organisation %s: %w", organisation, err)
	}
	r.Repaired = append(r.Repaired, organisation)
	return nil
}

// say prints lines, unless the output is JSON.
func (r *repair) say(lines ...string) error {
	if r.c.Output == cli.AsJSON {
		return nil
	}
	return cli.WriteLines(r.cmd, lines)
}
