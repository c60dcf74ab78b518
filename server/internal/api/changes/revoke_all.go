package changes

import (
	"context"
	"errors"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// addRevokeAll makes revoke_all the last part of a transaction. It is authorized like a revocation on its resource.
func (s *Service) addRevokeAll(ctx context.Context, c *rpc.Call, t *transaction, req *changesv1.ApplyRequest) error {
	all := req.RevokeAll
	revoke := &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
		UserId: all.PrincipalId, Everyone: all.Everyone, ResourceUri: all.ResourceUri,
	}
	change := &changesv1.Change{Until: all.Until, Change: &changesv1.Change_Revoke{Revoke: revoke}}
	p, err := s.part(c, t, &changesv1.ApplyRequest{ProjectName: req.ProjectName, Changes: []*changesv1.Change{change}}, 0)
	if err != nil {
		return err
	}
	_, err = rpc.AsChange("revoke", writeRevokeAll).Run(rpc.WithCall(ctx, p.call), all)
	if !errors.Is(err, errDryRun) {
		return err
	}
	p.call.Op = nil // it has no result
	t.parts = append(t.parts, p)
	return nil
}

func writeRevokeAll(ctx context.Context, all *changesv1.RevokeAll) (*changesv1.Result, error) {
	c, v := rpc.InProject(ctx)
	_, _, err := c.Part.Write(c, &fsm.RevokeAll{Scope: v.Scope(), Principal: all.PrincipalId, URI: all.ResourceUri, Below: all.Below})
	return nil, err
}
